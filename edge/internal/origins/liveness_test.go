package origins

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

func twoOrigins() *Stage {
	return New(Options{List: func() []request.Origin { return []request.Origin{{Name: "one"}, {Name: "two"}} }})
}

func TestAGoodProbeEndsSilence(t *testing.T) {
	o := twoOrigins()
	o.markSilent("one", time.Now())
	f := func(ok bool, want int) {
		t.Helper()
		o.recordProbe("one", ok, &o.opts.Probe)
		if up, _ := o.Up(time.Now()); up != want {
			t.Errorf("%d origins are up, want %d", up, want)
		}
	}
	f(false, 1)
	f(true, 2)
}

// Otherwise versions of two origins of a split would be stitched in turns.
func TestTheHomeIsAskedFirstForANewerVersion(t *testing.T) {
	o, r := twoOrigins(), &request.Request{Target: request.Target{Path: "/live/c/v/index.m3u8"}}
	o.settle(r.Path, "two")
	if all := o.Candidates(r, true, false); len(all) != 2 || all[0].Name != "two" || all[1].Name != "one" {
		t.Errorf("the candidates are %v", all)
	}
}

// Low-latency viewers send hardly any playlist request that is not held. A distant origin still gets the
// time for a new connection.
func TestTheSilenceLimitFollowsWhatIsKnown(t *testing.T) {
	var s originState
	now := time.Now()
	f := func(least, most time.Duration) {
		t.Helper()
		if got := s.silenceLimit(now); got < least || got > most {
			t.Errorf("the limit is %v, want %v to %v", got, least, most)
		}
	}
	f(maxSilence, maxSilence)
	s.liveness.took = 150 * time.Millisecond
	f(450*time.Millisecond, 450*time.Millisecond)
	for range headEnough {
		s.headTimes[headKind(cache.Segment)].add(200*time.Millisecond, now)
	}
	f(600*time.Millisecond, 720*time.Millisecond)
	for range headEnough {
		s.headTimes[headKind(cache.Playlist)].add(time.Millisecond, now)
	}
	f(minSilence, minSilence)
}

func TestOnlyARecheckThatEndsABackoffDelaysTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		status := http.StatusBadGateway
		one := request.Origin{Name: "one", Handler: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			return web.NewResponse(status, nil), nil
		})}
		o := New(Options{List: func() []request.Origin { return []request.Origin{one} }, Log: slog.New(slog.DiscardHandler)})
		f := func(after time.Duration, want bool) {
			t.Helper()
			time.Sleep(after)
			o.markFailed(one.Name, time.Now())
			if got := o.isBack(t.Context(), one, "/"); got != want {
				t.Errorf("after %v: back: %v, want %v", after, got, want)
			}
		}
		f(0, false)
		status = http.StatusNoContent
		f(maxSilence, true)
		f(maxSilence, false)
		f(recheckEvery, true)
	})
}
