// Package demo is the whole system on this machine with no config: one origin or
// a pair, edges in a gossip cluster, a live channel in three renditions, videos, scheduled channels,
// tokens, the viewers' app and the operator's page.
//
// It promises that every part of it is the real one, over real sockets: what
// the demo shows is what weir does.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"syscall"
	"time"

	"weir/bench"
	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// Options configures a demo. A zero field has the default named beside it.
type Options struct {
	Origins  int           // 1, or 2 for a pair with two encoders. 0: 1
	Edges    int           // 0: 2
	Viewers  int           // simulated viewers beside the real ones; 0: none
	Duration time.Duration // after which the demo ends; 0: when ctx is done
	FFmpeg   string        // the encoder's program; "": ffmpeg. If it is missing a clip is looped
	// LowLatency has the encoder send segments while it makes them.
	LowLatency bool
	In         io.Reader    // each line names a part of a pair to stop or start; nil: none
	Out        io.Writer    // required: for links, and for what the parts of a pair do
	Log        *slog.Logger // nil: discard
	Version    string

	// portShift is added to the usual ports. A test that restarts parts needs ports that no other demo takes meanwhile.
	portShift int
	// fetchTimeout replaces the edges' timeouts for origins and peers, which a test on a busy machine would meet. 0: the defaults.
	fetchTimeout time.Duration
}

// Channel is the name of the demo's channel.
const Channel = "demo"

// playableWithin is how long the first playlist may take before the demo fails.
const playableWithin = 30 * time.Second

// Run runs the demo until ctx is done or its duration is over, neither of which
// is an error.
func Run(ctx context.Context, o Options) (err error) {
	if o.Out == nil {
		return errors.New("demo: Options.Out must be given")
	}
	if o.Origins == 0 {
		o.Origins = 1
	}
	if o.Origins != 1 && o.Origins != 2 {
		return fmt.Errorf("demo: Options.Origins is %d, and must be 1 or 2", o.Origins)
	}
	if o.Edges == 0 {
		o.Edges = 2
	}
	if o.FFmpeg == "" {
		o.FFmpeg = "ffmpeg"
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	began := time.Now()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	o.Log = slog.New(quietStop{o.Log.Handler(), func() bool { return ctx.Err() != nil }})
	stage, err := build(o)
	for try := 1; errors.Is(err, syscall.EADDRINUSE) && try < 5; try++ { // another demo that is starting took a port
		stage, err = build(o)
	}
	if err != nil {
		return err
	}
	if o.Duration > 0 {
		timer := time.AfterFunc(o.Duration, func() { cancel(nil) })
		defer timer.Stop()
	}
	var all sync.WaitGroup
	var swarm bench.Stats
	stage.start(ctx, &all, cancel)
	if stage.ffmpeg {
		fmt.Fprintf(o.Out, "encoder    %s\n", stage.encoder(ctx))
	} else {
		fmt.Fprintf(o.Out, "encoder    %s\n", describeClip(o.FFmpeg, o.LowLatency))
	}
	if err := stage.playable(ctx); err == nil {
		fmt.Fprintf(o.Out, "playable   %.1f s after the start\n\n", time.Since(began).Seconds())
		stage.startEncoder(ctx, 1, &all, cancel) // only now, or it might be on air first
		if err := stage.introduce(o.Out, o.Duration); err != nil {
			cancel(err)
		}
		if stage.dir != "" { // only now, so that the start does not wait for it
			all.Go(func() {
				if err := stage.fillLibrary(ctx, o.FFmpeg); err != nil {
					o.Log.Warn("the demo lacks some of its videos and channels", "error", err)
				}
			})
		}
		stage.swarm(ctx, &all, o.Viewers, &swarm)
		if stage.isPair() {
			stage.direct(ctx, o.In, o.Out)
		}
	} else if ctx.Err() == nil {
		cancel(err)
	}

	<-ctx.Done()
	all.Wait()
	stage.close()
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
		return cause
	}
	if r := swarm.Report(); o.Viewers > 0 {
		fmt.Fprintf(o.Out, "viewers    stalled %d times, and %d of their requests failed\n", r.Stalls, total(r.Failures)+total(r.Broken))
	}
	fmt.Fprintln(o.Out, "stopped")
	return nil
}

func total(counts map[string]int64) (n int64) {
	for _, count := range counts {
		n += count
	}
	return n
}

// playable waits until the first edge serves the channel's multivariant playlist. It does not ask the edge before
// the origin publishes: edges remember for a second that there is nothing.
func (s *stage) playable(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, playableWithin)
	defer cancel()
	path, err := s.path()
	if err != nil {
		return err
	}
	var last error
	for {
		err := s.play(ctx, path)
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			last = err
		}
		if !backoff.Sleep(ctx, 50*time.Millisecond) {
			return errors.Join(fmt.Errorf("nothing to play after %v: %w", playableWithin, last), s.failure())
		}
	}
}

// play requests the multivariant playlist once, if the origin has published all renditions.
func (s *stage) play(ctx context.Context, path string) error {
	x, err := s.origins[0].channel(ctx)
	if err != nil {
		return err
	}
	if len(x.Renditions) == 0 || slices.ContainsFunc(x.Renditions, func(r api.Rendition) bool { return r.LastPublished.IsZero() }) {
		return errors.New("the origin has published nothing yet")
	}
	resp, err := s.clients[0].Serve(ctx, &web.Request{Method: http.MethodGet, Path: path})
	if err != nil {
		return err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK {
		return fmt.Errorf("status %d", resp.Status)
	}
	return nil
}

// swarm starts n simulated viewers, one after the other.
func (s *stage) swarm(ctx context.Context, around *sync.WaitGroup, n int, stats *bench.Stats) {
	if n == 0 {
		return
	}
	around.Go(func() {
		var viewers sync.WaitGroup
		defer viewers.Wait()
		for i := range n {
			path, err := s.path()
			if err != nil {
				s.log.Error("no token for a simulated viewer", "error", err)
				return
			}
			edges := make([]web.Handler, len(s.clients))
			for j := range edges {
				edges[j] = s.clients[(i+j)%len(s.clients)]
			}
			v, err := bench.NewViewer(bench.ViewerOptions{Edges: edges, Path: path, Rung: i % 3, Stats: stats, CMCD: true})
			if err != nil {
				s.log.Error("a simulated viewer cannot start", "error", err)
				return
			}
			viewers.Go(func() {
				if err := v.Play(ctx); err != nil {
					s.log.Warn("a simulated viewer stopped", "error", err)
				}
			})
			if !backoff.Sleep(ctx, 2*time.Millisecond) {
				return
			}
		}
	})
}
