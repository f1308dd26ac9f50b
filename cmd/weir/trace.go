package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"weir/internal/protocol/api"
)

const (
	tracePoll  = 250 * time.Millisecond
	traceTries = 5 // requests in a row that do not reach the origin
)

type traceCmd struct {
	Source   string        `arg:"" placeholder:"FILE|URL" help:"A capture on this machine, or the URL of a restream, which the origin opens."`
	Subjects string        `placeholder:"FILE" help:"File with the subjects of tokens that your back end signs, the IDs of links, or whole tokens, one a line."`
	Issuer   []string      `sep:"none" placeholder:"ISS" help:"Their issuer, or the ID of their key, if neither is in the edge's config any more."`
	From     time.Duration `default:"0s" placeholder:"DURATION" help:"Begin this far into a file."`
	Limit    time.Duration `default:"20m" placeholder:"DURATION" help:"Read at most this much video."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (traceCmd) Help() string {
	return `The origin reads the watermark until it is sure, and compares it with all subscribers, links and sessions. Only
the parts of a file that it reads are uploaded. The exit code is 0 if somebody is named, 4 if nobody is, and 1 if
the trace has failed.

Examples:
  weir trace capture.ts
  weir trace 'http://pirate.example/live/7.m3u8|User-Agent=VLC' --limit 10m
  weir trace capture.mp4 --from 1h20m --subjects customers.txt`
}

// Run implements the command.
func (c *traceCmd) Run(ctx context.Context, e env) error {
	r := api.TraceRequest{From: api.Seconds(c.From), Limit: api.Seconds(c.Limit), Issuers: c.Issuer}
	var file *os.File
	var err error
	if strings.Contains(c.Source, "://") {
		r.URL = c.Source
	} else {
		if file, r.Size, err = openCapture(c.Source); err != nil {
			return usageError{err}
		}
		defer file.Close()
		r.File = filepath.Base(c.Source)
	}
	if c.Subjects != "" {
		list, err := os.ReadFile(c.Subjects)
		if err != nil {
			return usageError{fmt.Errorf("--subjects: %w", err)}
		}
		r.SubjectsFile = base64.StdEncoding.EncodeToString(list)
	}
	c.timeout = time.Minute // for a long list of subjects
	client, err := c.client()
	if err != nil {
		return err
	}
	t, err := client.StartTrace(ctx, r)
	if err != nil {
		return err
	}
	if t, err = followTrace(ctx, e, client, t, file); err != nil {
		return err
	}
	return c.conclude(e, t)
}

func openCapture(name string) (_ *os.File, size int64, _ error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return nil, 0, err
	case !info.Mode().IsRegular():
		return nil, 0, fmt.Errorf("%s is no regular file: save the capture as one file", name)
	case info.Size() == 0:
		return nil, 0, fmt.Errorf("%s is empty", name)
	}
	file, err := os.Open(name)
	return file, info.Size(), err
}

// followTrace shows a trace's progress and sends it the pieces of its file, until it has ended. If it has to give up, or
// ctx is done, it cancels the trace.
func followTrace(ctx context.Context, e env, client *api.Client, t api.Trace, file *os.File) (api.Trace, error) {
	m := newMeter(e.err)
	defer m.clear()
	for failures := 0; t.State == api.TraceRunning; {
		m.show("trace", int(t.Read.Duration()/(30*time.Second)), t.Text)
		next, err := advanceTrace(ctx, client, t, file)
		_, unreachable := errors.AsType[*api.UnreachableError](err)
		switch {
		case err == nil:
			t = next
			failures = 0
		case unreachable && failures < traceTries && ctx.Err() == nil:
			t.Wanted = nil
			failures++
		case ctx.Err() != nil:
			return client.CancelTrace(context.WithoutCancel(ctx), t.ID)
		default:
			_, _ = client.CancelTrace(ctx, t.ID) // it also ends by itself, and err says more
			return t, err
		}
	}
	return t, nil
}

// advanceTrace sends the piece that a trace wants, or else waits a moment, and returns the trace.
func advanceTrace(ctx context.Context, client *api.Client, t api.Trace, file *os.File) (api.Trace, error) {
	if t.Wanted == nil || file == nil {
		select {
		case <-time.After(tracePoll):
		case <-ctx.Done():
		}
		return client.Trace(ctx, t.ID)
	}
	piece := make([]byte, min(max(t.Wanted.Size, 0), api.TracePiece))
	if _, err := file.ReadAt(piece, t.Wanted.Offset); err != nil {
		return t, fmt.Errorf("read %s: %w", file.Name(), err)
	}
	return client.SendTracePiece(ctx, t.ID, t.Wanted.Offset, piece)
}

// conclude prints a trace that has ended, and returns the error for its exit code.
func (c *traceCmd) conclude(e env, t api.Trace) error {
	hasFailed := t.State == api.TraceFailed || t.State == api.TraceCancelled
	var err error
	switch {
	case c.JSON:
		err = printJSON(e, t)
	case hasFailed:
		return errors.New(t.Text)
	default:
		err = printTrace(e, t)
	}
	switch {
	case err != nil:
		return err
	case hasFailed:
		return errFound
	case t.State != api.TraceNamed:
		return exitCode(exitNobody)
	}
	return nil
}

func printTrace(e env, t api.Trace) error {
	var lines []string
	if len(t.Suspects) != 1 {
		lines = append(lines, t.Text)
	}
	for _, s := range t.Suspects {
		lines = append(lines, strings.ReplaceAll(s.Text, ". Th", ".\nTh"), "The segments are at "+strings.Join(stretchesOf(s.Segments), ", ")+".")
	}
	_, err := fmt.Fprintln(e.out, strings.Join(append(lines, t.Notes...), "\n"))
	return err
}

// stretchesOf returns the times of segments, those that follow each other as one.
func stretchesOf(segments []api.TraceSegment) (all []string) {
	var from, to time.Duration
	for i, s := range segments {
		if i == 0 || s.At.Duration() > to+s.Duration.Duration()/2 {
			from = s.At.Duration()
			all = append(all, "")
		}
		to = (s.At + s.Duration).Duration()
		all[len(all)-1] = span(from) + " to " + span(to)
	}
	return all
}
