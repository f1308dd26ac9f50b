package demo

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/cmd/weir/internal/demo/artwork"
	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
)

// A library fills the running demo with videos and scheduled channels, by the API as an operator would.
type library struct {
	origin      *api.Client
	ffmpeg, dir string
}

// fillLibrary makes one title after the other, so that the live channel keeps most of the processors.
func (s *stage) fillLibrary(ctx context.Context, ffmpeg string) error {
	origin, err := api.New(api.Options{URL: "http://" + s.origins[0].config.Admin.Listen, Token: s.admin, Timeout: time.Minute})
	if err != nil {
		return err
	}
	l := &library{origin, ffmpeg, s.dir}
	if err := l.listChannel(ctx, Channel, houseScene(), "weir", api.Listing{}); err != nil {
		return err
	}
	if err := l.addTestCard(ctx); err != nil {
		return fmt.Errorf("add %s: %w", filmName, err)
	}
	if err := l.addEvent(ctx); err != nil {
		return fmt.Errorf("add %s: %w", eventName, err)
	}
	for i, v := range videos() {
		err := l.addVideo(ctx, v)
		if err == nil && v.station != nil {
			err = l.addStation(ctx, v, i+2)
		}
		if err != nil {
			return fmt.Errorf("add %s: %w", v.Title, err)
		}
	}
	return nil
}

func nameOf(title string) string { return strings.ReplaceAll(strings.ToLower(title), " ", "-") }

func (l *library) addTestCard(ctx context.Context) error {
	poster, err := houseScene().Poster("Test card")
	if err != nil {
		return err
	}
	file, err := shoot(ctx, l.ffmpeg, l.dir, "testsrc2=s=640x360:r=12,hue=h=12*t")
	if err != nil {
		return err
	}
	return l.upload(ctx, api.JobRequest{Film: filmName}, file, api.Details{}, sidecar(api.SidecarPoster, poster))
}

// addVideo adds a slow pan over the video's scene.
func (l *library) addVideo(ctx context.Context, v video) error {
	panorama, err := v.scene.Still(640+12*filmSeconds, 360)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(l.dir, "scene.png"), panorama, 0o600); err != nil {
		return err
	}
	camera, kind, title := shootSilent, api.SidecarPoster, v.Title
	if v.Series != "" {
		camera, kind, title = shoot, api.SidecarSeriesPoster, v.Series
	}
	file, err := camera(ctx, l.ffmpeg, l.dir, "movie=scene.png,format=yuv420p,loop=-1:1,settb=1/12,setpts=N,fps=12,crop=640:360:n:0:exact=1")
	if err != nil {
		return err
	}
	poster, err := v.scene.Poster(title)
	if err != nil {
		return err
	}
	return l.upload(ctx, api.JobRequest{Film: nameOf(v.Title), Ladder: "360p:600kbit/s"}, file, v.Details, sidecar(kind, poster))
}

func sidecar(kind api.SidecarKind, picture []byte) api.Sidecar {
	return api.Sidecar{Path: string(kind) + ".png", Kind: kind, Data: base64.StdEncoding.EncodeToString(picture)}
}

// upload has the origin turn a file into a title, as weir vod add does, and waits for that.
func (l *library) upload(ctx context.Context, r api.JobRequest, file []byte, details api.Details, poster api.Sidecar) error {
	r.Size, r.Fingerprint = int64(len(file)), r.Film
	job, err := l.origin.Submit(ctx, r)
	if err != nil {
		return err
	}
	if _, err := l.origin.SetSidecars(ctx, r.Film, api.Sidecars{Fingerprint: r.Fingerprint, Details: details, Sidecars: []api.Sidecar{poster}}); err != nil {
		return err
	}
	job, err = l.origin.Upload(ctx, job, bytes.NewReader(file))
	for err == nil && !job.State.Ended() {
		if !backoff.Sleep(ctx, 100*time.Millisecond) {
			return ctx.Err()
		}
		job, err = l.origin.Job(ctx, r.Film)
	}
	if err == nil && job.State != api.JobDone {
		return fmt.Errorf("its job is %s: %s", job.State, job.Error)
	}
	return err
}

// addStation airs a video in a loop, under an EPG like that of a real channel.
func (l *library) addStation(ctx context.Context, v video, number int) error {
	s, name := v.station, nameOf(v.station.title)
	schedule := api.ScheduleRequest{Schedule: []string{nameOf(v.Title)}, DVR: new(api.Seconds(day))}
	if _, err := l.origin.SetSchedule(ctx, name, schedule); err != nil {
		return err
	}
	if err := l.listChannel(ctx, name, v.scene, s.title, api.Listing{Title: &s.title, Number: &number, Tags: &[]string{s.group}}); err != nil {
		return err
	}
	for some := range slices.Chunk(s.guide(time.Now(), number), 200) { // a request has at most 64 KiB
		if _, err := l.origin.AddProgrammes(ctx, name, some...); err != nil {
			return err
		}
	}
	return nil
}

// listChannel changes a channel's listing, and gives it a logo with a scene and a word.
func (l *library) listChannel(ctx context.Context, name string, scene artwork.Scene, word string, listing api.Listing) error {
	logo, err := scene.Logo(word)
	if err != nil {
		return err
	}
	stored, err := l.origin.AddImage(ctx, logo)
	if err != nil {
		return fmt.Errorf("upload the logo of %s: %w", name, err)
	}
	listing.Logo = &stored.Path
	_, err = l.origin.EditListing(ctx, "channel", name, listing)
	return err
}

const day = 24 * time.Hour

// guide returns programmes for all the time that the EPG covers. With different seeds they start at different times.
func (s *station) guide(now time.Time, seed int) (all []api.Programme) {
	minutes := []time.Duration{60, 30, 90, 45, 45, 30, 75}
	for start := now.Truncate(time.Hour).Add(-day - time.Hour); start.Before(now.Add(8 * day)); seed++ {
		end := start.Add(minutes[seed%len(minutes)] * time.Minute)
		all = append(all, api.Programme{Title: s.programmes[seed%len(s.programmes)], Start: start, End: end,
			Description: "This programme is made up: " + s.title + " shows the same landscape all day."})
		start = end
	}
	return all
}
