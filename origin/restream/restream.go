// Package restream pushes live channels on to RTMP, RTMPS, SRT and UDP targets, without encoding them again.
//
// It promises that media leave at the pace of their timestamps, that a target which fails or blocks delays nothing but
// itself and is tried again, and that no key is in a status, a metric or the log.
package restream

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/loop"
	"weir/internal/media"
	"weir/internal/protocol/api"
)

// MaxOutputs is how many targets a channel may have.
const MaxOutputs = 32

// checkEvery is how often the options are asked what to push.
const checkEvery = 500 * time.Millisecond

// Options configures a [Restreamer].
type Options struct {
	Finder media.Finder // of the channels
	// Targets returns those of each channel that has any. The caller does not change them.
	Targets func() map[string][]string
	// Pushes reports whether it is this origin's turn to push a channel, rather than another's.
	Pushes     func(channel string) bool
	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// A Restreamer keeps the outputs of an origin running.
type Restreamer struct {
	o Options

	mu      sync.Mutex // guards outputs
	outputs map[string][]*output
}

// New returns a Restreamer that pushes nothing before Run.
func New(o Options) *Restreamer {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	r := &Restreamer{o: o}
	r.register()
	return r
}

// Run starts and stops outputs as the options say, until ctx is done.
func (r *Restreamer) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	r.update(ctx, &running)
	for range loop.Every(ctx, checkEvery) {
		r.update(ctx, &running)
	}
	return nil
}

// update leaves the outputs alone whose target has not changed.
func (r *Restreamer) update(ctx context.Context, running *sync.WaitGroup) {
	next := map[string][]*output{}
	for channel, targets := range r.o.Targets() {
		pushes := r.o.Pushes(channel)
		for _, text := range targets {
			out := &output{channel: channel, text: text, finder: r.o.Finder, log: r.o.Log}
			if i := slices.IndexFunc(r.outputs[channel], func(o *output) bool { return o.text == text }); i >= 0 {
				out = r.outputs[channel][i]
			}
			out.turn(ctx, running, pushes)
			next[channel] = append(next[channel], out)
		}
	}
	for channel, list := range r.outputs {
		for _, out := range list {
			if !slices.Contains(next[channel], out) {
				out.turn(ctx, running, false)
			}
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outputs = next
}

func (r *Restreamer) all() map[string][]*output {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.outputs // which update replaces, and never changes
}

// Status returns how the outputs of a channel are, in the order of its settings.
func (r *Restreamer) Status(channel string) (list []api.Output) {
	for _, out := range r.all()[channel] {
		list = append(list, out.status())
	}
	return list
}
