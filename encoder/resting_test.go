package encoder

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/encoder/ffmpeg"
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

func (o *countingOrigin) TargetDuration(string) time.Duration { return 0 }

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

// A viewer of a channel that has rested through a change of the settings gets the new ones.
func TestAnOutdatedChannelIsRenewedBeforeItOpens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		away := web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return nil, io.EOF })
		var e *Encoder
		var renewed []string
		next := Channel{Name: "watched", Segment: time.Second, Linger: time.Hour}
		renew := func(name string) {
			renewed = append(renewed, name)
			if !e.demanded(name).demand.openedAt().IsZero() || !slices.Contains(e.Awake(), name) {
				t.Error("the channel has opened already, or a further change would miss it")
			}
			if err := e.Replace([]string{name}, []Channel{next}); err != nil {
				t.Error(err)
			}
		}
		e, err := New(Options{Tools: &ffmpeg.Tools{}, Ingest: []web.Handler{away}, Origin: &countingOrigin{rests: map[string]int{}}, Renew: renew})
		if err == nil {
			err = e.Set([]Channel{{Name: "other", Segment: time.Second, Linger: time.Minute}, {Name: "watched", Segment: time.Second, Linger: time.Minute}})
		}
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go e.Run(ctx)
		e.Outdate()
		e.KeepOpen([]string{"watched"})
		time.Sleep(time.Second)
		if c := e.demanded("watched"); !slices.Equal(renewed, []string{"watched"}) || c.Linger != time.Hour || c.demand.openedAt().IsZero() {
			t.Errorf("%v were renewed, and the channel lingers for %v", renewed, c.Linger)
		}
	})
}

// A list of channels has each once, in the state that it has now.
func TestAnOutlineFollowsTheChannels(t *testing.T) {
	e, err := New(Options{Tools: &ffmpeg.Tools{}, Ingest: []web.Handler{web.HandlerFunc(nil)}, Origin: &countingOrigin{}})
	if err != nil {
		t.Fatal(err)
	}
	f := func(want string, list ...Channel) {
		t.Helper()
		for i := range list {
			list[i].Segment = time.Second
		}
		if err := e.Set(list); err != nil {
			t.Fatal(err)
		}
		others, resting := e.Outline(map[string]bool{"d": true, "unknown": true})
		var described []string
		for _, s := range others {
			described = append(described, s.Channel)
		}
		slices.Sort(described)
		if got := fmt.Sprint(described, resting[Idle], resting[Stopped]); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	idle := func(name string) Channel { return Channel{Name: name, Linger: time.Minute} }
	event := idle("c")
	event.End = time.Now().Add(time.Hour)
	f("[a d] [c e] [b]", idle("e"), idle("d"), idle("c"), Channel{Name: "b", Stopped: true}, Channel{Name: "a"})
	f("[c] [a b] []", event, idle("b"), idle("a"))
	f("[] [c] []", idle("c"))
}
