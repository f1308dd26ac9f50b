package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"reflect"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/origin/jobs"
)

// A treeResult is what weir vod add prints with --json for a folder of videos.
type treeResult struct {
	Jobs    []api.Job         `json:"jobs"`
	Ignored []api.IgnoredFile `json:"ignored"`
}

// addTree uploads all videos in a folder, and then follows their jobs. One that fails does not stop the others.
func (c *vodAddCmd) addTree(ctx context.Context, e env) error {
	if c.Name != "" {
		return usageError{fmt.Errorf("%s has no playlist (.m3u8), so each file in it becomes a video: leave out the name", c.File)}
	}
	t, err := jobs.ReadDir(ctx, c.File)
	if err != nil {
		return usageError{fmt.Errorf("%s: %w", c.File, err)}
	}
	for _, i := range t.Ignored {
		fmt.Fprintf(e.err, "ignored: %s: %s\n", i.Path, i.Reason)
	}
	if len(t.Videos) == 0 {
		return usageError{fmt.Errorf("%s has no playlist (.m3u8) and no video", c.File)}
	}
	client, err := c.client()
	if err != nil {
		return err
	}
	var started []*addition
	failed := 0
	// fails reports an error of one file, and returns an error that concerns all.
	fails := func(err error) error {
		if _, away := errors.AsType[*api.UnreachableError](err); away || ctx.Err() != nil || reasonOf(err) == "admin_token" {
			return err
		} else if err != nil {
			failed++
			fmt.Fprintln(e.err, "failed:", err)
		}
		return nil
	}
	for n, v := range t.Videos {
		fmt.Fprintf(e.err, "%d of %d: %q\n", n+1, len(t.Videos), v.Path)
		if v.Doubt != "" {
			fmt.Fprintln(e.err, "in doubt:", v.Doubt)
		}
		a, err := c.uploadOne(ctx, e, client, v)
		if err == nil && a != nil {
			started = append(started, a)
		} else if err := fails(err); err != nil {
			return err
		}
	}
	result := treeResult{Jobs: []api.Job{}, Ignored: t.Ignored}
	for _, a := range started {
		a.wait = !c.NoWait
		err := a.run(ctx)
		result.Jobs = append(result.Jobs, a.job)
		if reasonOf(err) == "no_such_job" { // a thousand others have ended since
			_, err = client.VersionOf(ctx, a.job.Film)
		} else if err == nil && c.JSON {
			err = failureOf(a.job)
		} else if err == nil {
			err = c.print(e, a.job)
		}
		if err := fails(err); err != nil {
			return err
		}
	}
	if c.JSON {
		err = printJSON(e, result)
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d videos were not added", failed, len(t.Videos))
	}
	return err
}

// uploadOne uploads a video of the folder once the queue has room. It returns nil if the video is a title already.
func (c *vodAddCmd) uploadOne(ctx context.Context, e env, client *api.Client, v api.TreeVideo) (*addition, error) {
	src, err := jobs.NewSource(filepath.Join(c.File, v.Path))
	if err != nil {
		return nil, err
	}
	a := &addition{client: client, src: src, patience: originAway, meter: newMeter(e.err)}
	for {
		if err = c.submit(ctx, a, c.File, v); reasonOf(err) != "queue_full" {
			break
		}
		a.meter.show("full", 0, "waiting for room in the origin's queue")
		if !backoff.Sleep(ctx, 2*time.Second) {
			return nil, errors.New("interrupted: the same command goes on with the other files")
		}
	}
	if reasonOf(err) == "film_exists" && a.sendSidecars(ctx, c.File, v) == nil { // it was made of this file
		fmt.Fprintln(e.err, v.Film, "is there already")
		if c.Encryption != "" {
			_, err := client.SetEncryption(ctx, "videos", v.Film, c.Encryption)
			return nil, err
		}
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return a, a.run(ctx)
}

// submit starts the job of a video in dir, and gives it the video's sidecars.
func (c *vodAddCmd) submit(ctx context.Context, a *addition, dir string, v api.TreeVideo) (err error) {
	a.job, err = a.client.Submit(ctx, api.JobRequest{Film: v.Film, File: v.Path, Size: a.src.Size, Fingerprint: a.src.Fingerprint,
		Ladder: c.Ladder, JobOptions: c.options(), Replace: c.Replace, Encryption: c.Encryption})
	if err != nil || len(v.Sidecars) == 0 && reflect.ValueOf(v.Details).IsZero() {
		return err
	}
	err = a.sendSidecars(ctx, dir, v)
	if _, away := errors.AsType[*api.UnreachableError](err); err != nil && !away && ctx.Err() == nil { // the video is encoded all the same
		a.meter.note([]string{"its name and the files beside it are left out: " + err.Error()})
		return nil
	}
	return err
}

func (a *addition) sendSidecars(ctx context.Context, dir string, v api.TreeVideo) error {
	s, unread := jobs.ReadSidecars(dir, v)
	s.Fingerprint = a.src.Fingerprint
	if !a.src.Folder {
		s.File = v.Path
	}
	left, err := a.client.SetSidecars(ctx, v.Film, s)
	a.meter.note(append(unread, left.Notes...))
	return err
}

type vodIgnoredCmd struct {
	Words string `arg:"" optional:"" help:"List only the files whose path or reason has these words."`

	operatorFlags `embed:""`
}

// Run implements the command.
func (c *vodIgnoredCmd) Run(ctx context.Context, e env) error {
	list := func(client *api.Client) (api.Folders, error) {
		return client.Folders(ctx, "q="+url.QueryEscape(c.Words))
	}
	return callAPI(&c.operatorFlags, e, list, func(all api.Folders) error {
		if len(all.Folders) == 0 {
			_, err := fmt.Fprintln(e.out, "This origin reads no folder: vod.library and vod.watch name one.")
			return err
		}
		if err := printFolders(e.out, all.Folders); err != nil || len(all.Ignored)+len(all.Doubts) == 0 {
			return err
		}
		t := newTable("FOLDER", "FILE", "REASON")
		for _, d := range all.Doubts {
			t.line("library", d.Path, d.Reason)
		}
		for _, i := range all.Ignored {
			t.line(i.Folder, i.Path, i.Reason)
		}
		fmt.Fprintln(e.out)
		return t.print(e.out)
	})
}

func printFolders(to io.Writer, all []api.Folder) error {
	for _, f := range all {
		state := fmt.Sprintf("%d published, %d waiting, %d ignored (%d with a problem)", f.Published, f.Waiting, f.Ignored, f.Problems)
		if f.Error != "" {
			state = f.Error
		} else if f.Scanned.IsZero() {
			state = "it is being read"
		}
		if _, err := fmt.Fprintf(to, "vod.%s %s: %s\n", f.Folder, f.Dir, state); err != nil {
			return err
		}
	}
	return nil
}
