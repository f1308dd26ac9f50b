package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"weir/internal/format/units"
	"weir/internal/protocol/api"
)

type vodCmd struct {
	Add     vodAddCmd     `cmd:"" help:"Make videos of a file, a folder of files, or ready-made HLS."`
	Jobs    vodJobsCmd    `cmd:"" help:"Show the jobs that make videos."`
	Ignored vodIgnoredCmd `cmd:"" help:"List what is ignored in vod.library and vod.watch, with the reasons."`
	Cancel  vodCancelCmd  `cmd:"" help:"Cancel the job of a video."`
	Retry   vodRetryCmd   `cmd:"" help:"Go on with a job that failed by no fault of its file."`
	List    vodListCmd    `cmd:"" help:"List videos and assets."`
	Cut     vodCutCmd     `cmd:"" help:"Cut an asset out of a channel, between two times."`
	Remove  vodRemoveCmd  `cmd:"" help:"Remove a video or an asset."`

	Subtitles vodSubtitlesCmd `cmd:"" help:"List, add, replace, shift or remove the subtitles of a video."`
	Poster    vodPosterCmd    `cmd:"" help:"Give a video or a series a poster from a file."`

	Record     vodRecordCmd     `cmd:"" help:"Record a programme of a channel's EPG."`
	Recordings vodRecordingsCmd `cmd:"" help:"List recordings by the EPG, or cancel one."`
}

type vodListCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *vodListCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	all, err := client.AssetsAndFilms(ctx)
	if err != nil {
		return err
	}
	if c.JSON {
		return printJSON(e, all)
	}
	if all.FilmsUnknown {
		fmt.Fprintln(e.err, "Videos may be missing here: the origin has not read their list yet, and weir status says why.")
	}
	switch {
	case len(all.Assets)+len(all.Films) == 0:
		_, err := fmt.Fprintln(e.out, "No assets: weir vod cut makes one from a channel. No videos: weir vod add makes one from a file.")
		return err
	case len(all.Assets) == 0:
		return printFilms(e, all.Films)
	}
	if err := printAssets(e, all.Assets); err != nil || len(all.Films) == 0 {
		return err
	}
	fmt.Fprintln(e.out)
	return printFilms(e, all.Films)
}

func printFilms(e env, all []api.Film) error {
	now := time.Now()
	t := newTable("FILM", "LENGTH", "SIZE", "RENDITIONS", "LANGUAGES", "MADE")
	for _, f := range all {
		t.line(f.Name, span(f.Duration.Duration()), units.Size(f.Bytes), dash(strings.Join(f.Renditions, ",")), dash(strings.Join(f.Languages, ",")), ago(f.Made, now))
	}
	return t.print(e.out)
}

func printAssets(e env, all []api.Asset) error {
	now := time.Now()
	t := newTable("ASSET", "CHANNEL", "START", "LENGTH", "GAPS", "DISK", "RENDITIONS", "MADE")
	for _, a := range all {
		t.line(a.Name, a.Channel, a.Start.UTC().Format("2006-01-02 15:04:05Z"), span(a.Duration.Duration()), a.Gaps, units.Size(a.Bytes),
			strings.Join(a.Renditions, ","), ago(a.Made, now))
	}
	return t.print(e.out)
}

type vodCutCmd struct {
	Channel string `arg:"" channel:"" help:"The channel."`
	Asset   string `arg:"" help:"Name of the new asset: a-z, 0-9, - and _."`
	Start   when   `placeholder:"TIME" help:"Start: 2026-11-25T20:15:00Z, now, -2h (default: the oldest media that are kept)."`
	End     when   `placeholder:"TIME" help:"End (default: now)."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (vodCutCmd) Help() string {
	return `The programme plays at /vod/ASSET/index.m3u8 as soon as the command has returned. It starts and ends at
segment boundaries, and stays until it is removed. Media are shared with the channel's DVR, not copied,
unless --start lies in the archive.
The channel may still be live, or have ended. Times before now need a "=": --start=-2h.

Examples:
  weir vod cut news news-2026-11-25 --start 2026-11-25T20:00:00+01:00 --end 2026-11-25T20:30:00+01:00
  weir vod cut match-7 match-7 --start=-2h`
}

// Run implements the command.
func (c *vodCutCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	a, err := client.MakeAsset(ctx, api.AssetRequest{Asset: c.Asset, Channel: c.Channel, Start: c.Start.Time, End: c.End.Time})
	if err != nil {
		return err
	}
	if c.JSON {
		return printJSON(e, a)
	}
	if _, err := fmt.Fprintf(e.out, "%s is made: %s\n", a.Name, a.Path); err != nil {
		return err
	}
	return printAssets(e, []api.Asset{a})
}

type vodRemoveCmd struct {
	Asset   string `arg:"" name:"name" help:"The video or asset."`
	Version string `placeholder:"VERSION" help:"Remove it only if it has this version, as weir vod list --json shows it."`
	Yes     bool   `short:"y" help:"Confirm without being asked: required in a script."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (vodRemoveCmd) Help() string {
	return `The origin responds with 410 for its playlists at once, and deletes its media when viewers who are watching
have had time to finish. Edges and CDNs follow within seconds.
The command removes only the version that it finds. A job that was to replace that video then fails.

Examples:
  weir vod remove news-2026-11-25 --yes`
}

// Run implements the command.
func (c *vodRemoveCmd) Run(ctx context.Context, e env) error {
	if err := insist(e, c.Yes, "this removes "+c.Asset); err != nil {
		return err
	}
	client, err := c.client()
	if err != nil {
		return err
	}
	if err := c.remove(ctx, client); err != nil {
		return err
	}
	if c.JSON {
		return printJSON(e, map[string]string{"removed": c.Asset})
	}
	_, err = fmt.Fprintln(e.out, c.Asset+" is removed.")
	return err
}

func (c *vodRemoveCmd) remove(ctx context.Context, client *api.Client) error {
	version, err := client.VersionOf(ctx, c.Asset)
	switch {
	case err == nil:
		return client.RemoveVersion(ctx, c.Asset, cmp.Or(c.Version, version))
	case c.Version == "" && reasonOf(err) == "no_such_asset": // a video that is not listed
		return client.RemoveAsset(ctx, c.Asset)
	}
	return err
}

type vodJobsCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *vodJobsCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	all, err := client.Jobs(ctx)
	if err != nil {
		return err
	}
	if c.JSON {
		return printJSON(e, api.Jobs{Jobs: all})
	}
	if f, err := client.Folders(ctx, "limit=0"); err == nil && len(f.Folders) > 0 { // the jobs are listed also without it
		defer func() {
			fmt.Fprintln(e.err)
			if printFolders(e.err, f.Folders) == nil && f.Total > 0 {
				fmt.Fprintln(e.err, "weir vod ignored says what is ignored, and why.")
			}
		}()
	}
	if len(all) == 0 {
		_, err := fmt.Fprintln(e.out, "No jobs: weir vod add begins one.")
		return err
	}
	now := time.Now()
	t := newTable("FILM", "STATE", "DONE", "SPEED", "LEFT", "MACHINES", "ADDED", "FILE")
	var failures strings.Builder
	for _, j := range all {
		done, speed, left := "-", "-", "-"
		if !j.State.Ended() && j.State != api.JobQueued {
			done = wholePercent(j.Progress)
		}
		if j.Speed > 0 {
			speed = timesRealTime(j.Speed)
		}
		if j.Left > 0 {
			left = span(j.Left.Duration())
		}
		t.line(j.Film, j.State, done, speed, left, dash(strings.Join(j.Machines, ",")), ago(j.Added, now), j.File)
		if j.State == api.JobFailed {
			fmt.Fprintf(&failures, "\n%v\n", failureOf(j))
		}
	}
	if err := t.print(e.out); err != nil {
		return err
	}
	_, err = fmt.Fprint(e.out, failures.String())
	return err
}

type vodCancelCmd struct {
	Film string `arg:"" help:"The video, as weir vod jobs names it."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (vodCancelCmd) Help() string {
	return `The upload and all that is encoded are deleted. A video that the job was to replace stays.`
}

// Run implements the command.
func (c *vodCancelCmd) Run(ctx context.Context, e env) error {
	return c.changeJob(e, func(client *api.Client) (api.Job, error) { return client.Cancel(ctx, c.Film) })
}

type vodRetryCmd struct {
	Film    string `arg:"" help:"The video, as weir vod jobs names it."`
	Replace bool   `help:"Publish the job's video even if another was published, or it was removed, since the job was added."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (vodRetryCmd) Help() string {
	return `The origin keeps the work of a job for a day if its storage or FFmpeg failed, or if its video was changed
or removed meanwhile. Without --replace, a job never undoes such a change.`
}

// Run implements the command.
func (c *vodRetryCmd) Run(ctx context.Context, e env) error {
	err := c.changeJob(e, func(client *api.Client) (api.Job, error) { return client.Retry(ctx, c.Film, c.Replace) })
	if reasonOf(err) == "job_overtaken" {
		return fmt.Errorf("%w (--replace, or weir vod cancel)", err)
	}
	return err
}

// changeJob makes a request about a job, and prints its state.
func (f *operatorFlags) changeJob(e env, change func(*api.Client) (api.Job, error)) error {
	return callAPI(f, e, change, func(j api.Job) error {
		_, err := fmt.Fprintf(e.out, "The job of %s is %s.\n", j.Film, j.State)
		return err
	})
}
