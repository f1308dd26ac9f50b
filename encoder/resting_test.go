package encoder

import (
	"context"
	"sync"
	"testing"
	"time"

	"weir/encoder/ffmpeg"
	"weir/internal/base/synctest"
	"weir/internal/transport/web"
)

// A countingOrigin counts how often each channel is withdrawn.
type countingOrigin struct {
	Origin
	mu      sync.Mutex
	running []string
	rests   map[string]int
}

func (o *countingOrigin) Rest(channel, _ string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.rests[channel]++
}

func (o *countingOrigin) RunningChannels() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.running
}

// Thousands of channels that nobody watches must take no time, and a late upload must not stay in a playlist.
func TestAnIdleChannelWakesOnlyWhileTheOriginHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &countingOrigin{rests: map[string]int{}}
		e, err := New(Options{Tools: &ffmpeg.Tools{}, Ingest: []web.Handler{web.HandlerFunc(nil)}, Origin: o})
		if err == nil {
			err = e.Set([]Channel{{Name: "never", Segment: time.Second, Linger: time.Minute}, {Name: "late", Segment: time.Second, Linger: time.Minute}})
		}
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go e.Run(ctx)
		time.Sleep(time.Hour + withdrawEvery/2)
		o.mu.Lock()
		o.running = []string{"late", "of-a-publisher"}
		o.mu.Unlock()
		time.Sleep(3 * withdrawRounds * withdrawEvery)
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.rests["never"] != 1 || o.rests["late"] != 1+withdrawRounds+2 || len(o.rests) != 2 {
			t.Errorf("the channels were withdrawn so often: %v", o.rests)
		}
	})
}
