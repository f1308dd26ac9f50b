package transcode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/encoder/ffmpeg"
)

// A command is one run of FFmpeg or ffprobe on a source. It writes to pipes alone, never to a file.
type command struct {
	program string
	size    int64    // that the source must have; 0: any
	before  []string // options of the input
	after   []string
	stdout  func(io.Reader) error
	pipes   []func(io.Reader) error // each reads one output, in a goroutine of its own
	line    func(ffmpeg.Line)
	silent  time.Duration // for which the process may have nothing to write, beyond [Options.Patience]
}

// output adds an output with these options, and what reads it.
func (c *command) output(read func(io.Reader) error, args ...string) {
	c.after = append(append(c.after, args...), "-map_metadata", "-1", "-map_chapters", "-1", fmt.Sprint("pipe:", 3+len(c.pipes)))
	c.pipes = append(c.pipes, read)
}

// A refusal is a process's own report that it has failed, for which the file may be the cause.
type refusal struct{ error }

// run waits for the end of the process and of its readers. It returns the size of the source, and of several errors
// the one that caused the others.
func (c *command) run(ctx context.Context, src *Source, o *Options) (size int64, err error) {
	in, err := src.open(ctx)
	if err != nil {
		return 0, err
	}
	switch {
	case in.size == 0:
		err = bad("the file is empty")
	case c.size != 0 && in.size != c.size:
		err = bad("the file has changed: it had %d bytes and has %d now; add it again", c.size, in.size)
	default:
		err = c.runOn(ctx, in, o)
	}
	return in.size, cmp.Or(context.Cause(ctx), in.close(), err)
}

func (c *command) runOn(ctx context.Context, in *opened, o *Options) error {
	args := slices.Concat([]string{"-hide_banner", "-loglevel", "repeat+level+info"}, c.before, in.args(), c.after)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	patience := cmp.Or(o.Patience, 30*time.Minute) + c.silent
	hung := time.AfterFunc(patience, func() {
		cancel(fmt.Errorf("%s has written nothing for %v, and was ended", filepath.Base(c.program), patience.Round(time.Second)))
	})
	defer hung.Stop()
	alive := func() { hung.Reset(patience) }
	line := func(l ffmpeg.Line) {
		alive()
		if c.line != nil {
			c.line(l)
		}
	}
	p, err := ffmpeg.Start(ffmpeg.Options{Program: c.program, Args: args, Stdin: in.file, Nice: o.Nice, Pipes: len(c.pipes), Limits: o.Limits,
		Sandbox: o.Tools.Sandbox, Access: in.access(), Env: in.environment(), Secrets: []string{in.address()}, Line: line})
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, p.Kill)()
	reads := append([]func(io.Reader) error{c.stdout}, c.pipes...)
	unfinished := make([]error, len(reads))
	var readers sync.WaitGroup
	for i, pipe := range append([]*os.File{p.Out}, p.Pipes...) {
		readers.Go(func() {
			if reads[i] != nil {
				if err := reads[i](watched{pipe, alive}); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
					unfinished[i] = fmt.Errorf("FFmpeg's output ends early: %w", err) // the process may know why
				} else if err != nil {
					cancel(err)
				}
			}
			_, _ = io.Copy(io.Discard, pipe) // a full pipe would block the process
		})
	}
	readers.Wait()
	err = o.Tools.Explain(p.Wait())
	if err != nil && errors.Unwrap(err) == nil { // neither a signal nor weir's arguments
		err = refusal{errors.New(strings.ReplaceAll(err.Error(), "***: ", ""))}
	}
	return cmp.Or(context.Cause(ctx), err, cmp.Or(unfinished...))
}

// watched is a pipe that reports each read.
type watched struct {
	pipe io.Reader
	read func()
}

func (w watched) Read(b []byte) (int, error) {
	defer w.read()
	return w.pipe.Read(b)
}

func containsAny(s string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(p string) bool { return strings.Contains(s, p) })
}
