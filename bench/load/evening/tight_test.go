package evening

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/base/backoff"
)

// A regular is a subscriber who watches one channel, and tries again while it is refused.
type regular struct {
	channel  string
	recorded bool
	leave    context.CancelFunc
	left     chan struct{}
	admitted atomic.Pointer[time.Time] // when they first received media
	refusal  atomic.Pointer[refusal]   // the last one that names store.memory
}

// tightEvening gives weir too little memory for its channels, and then lowers the load.
func tightEvening(t *testing.T) {
	limit := memoryLimit(t)
	s := startService(t, fmt.Sprintf("GOMEMLIMIT=%dMiB", limit))
	s.say("weir has %d MiB for %d channels", limit, *channels)
	s.tasks.Go(func() { s.monitor(func(string) bool { return true }) })
	all := s.seatRegulars()
	time.Sleep(*length / 2)

	var admitted, refused []*regular
	for _, r := range all {
		if r.admitted.Load() != nil {
			admitted = append(admitted, r)
		} else {
			refused = append(refused, r)
		}
	}
	s.say("%d channels are on air, and %d are refused", len(admitted), len(refused))
	if len(admitted) < 2 || len(refused) == 0 {
		s.fail("the run needs some of each: choose another MEMORY, or more CHANNELS")
		s.report()
		return
	}
	for _, r := range refused {
		if r.refusal.Load() == nil {
			s.fail("%s does not play, and no response has named store.memory", r.channel)
		}
	}
	s.say("viewers receive %v", refused[0].refusal.Load())
	if now := s.status(); now.about("store.memory") == 0 || len(now.Problems) > maxLines {
		s.fail("weir status must name store.memory, in at most %d lines: %q", maxLines, now.Problems)
	}

	s.say("two thirds of the admitted channels lose their viewers")
	over := time.After(*length / 2)
	for _, r := range admitted[(len(admitted)+2)/3:] {
		s.dismiss(r)
	}
	s.awaitReturn(refused)
	<-over
	s.report()
	// The program's own pages are outside GOMEMLIMIT, and weir sets that a tenth below the limit of a cgroup.
	if peak, most := s.peakMemory(), float64(limit+max(limit/9, 64)); peak > most {
		s.fail("weir took %.0f MiB, and may take %.0f", peak, most)
	}
}

// maxLines is how many problems weir status may make of one cause and its consequences.
const maxLines = 4

// memoryLimit returns the MiB that the flag stands for. For half it measures the same load with ample memory.
// Resident memory would not say what weir needs, since caches take what there is.
func memoryLimit(t *testing.T) (limit int) {
	if *memory != "half" {
		if _, err := fmt.Sscanf(*memory, "%dMiB", &limit); err != nil {
			t.Fatalf("MEMORY is half, or a size such as 512MiB: %v", err)
		}
		return limit
	}
	measured := t.Run("need", func(t *testing.T) {
		ample := 256 + 40**channels
		s := startService(t, fmt.Sprintf("GOMEMLIMIT=%dMiB", ample))
		s.say("measuring the memory that %d channels need", *channels)
		s.tasks.Go(func() { s.monitor(func(string) bool { return true }) })
		all := s.seatRegulars()
		time.Sleep(30 * time.Second)
		s.report()
		for _, r := range all {
			if r.admitted.Load() == nil {
				s.fail("%s does not play with ample memory, so its need is not measured", r.channel)
			}
		}
		limit = int(s.samples[len(s.samples)-1].needed * float64(ample) / 2)
	})
	if !measured {
		t.FailNow()
	}
	return limit
}

// seatRegulars gives each channel a viewer, within ten seconds.
func (s *service) seatRegulars() (all []*regular) {
	for i := range *channels {
		ctx, leave := context.WithCancel(s.ctx)
		r := &regular{channel: channel(i), recorded: i%dvrEvery == 0, leave: leave, left: make(chan struct{})}
		p := plan{kind: "live, MPEG-TS", path: "/live/" + r.channel + "/index.ts", stay: 1000 * time.Hour}
		if i%3 == 0 {
			p.kind, p.path = "live, HLS", strings.Replace(p.path, ".ts", ".m3u8", 1)
		}
		p.begins = func() { r.admitted.CompareAndSwap(nil, new(time.Now())) }
		wait := 2 * time.Second // until the edge knows the subscriber
		if r.recorded {
			s.record(r.channel)
			wait = 5 * segment // it is not there before its first segment
		}
		a := s.subscribe(fmt.Sprint("viewer", i))
		s.tasks.Go(func() {
			defer close(r.left)
			for ; backoff.Sleep(ctx, wait); wait = 2 * time.Second {
				v := a.watch(ctx, p)
				no, refused := errors.AsType[*refusal](v.err)
				if refused && no.status == http.StatusServiceUnavailable && r.admitted.Load() == nil {
					if strings.Contains(no.text, "store.memory") {
						r.refusal.Store(no)
					}
					v.kind, v.err = "refused newcomers", nil
				}
				s.count(v)
			}
		})
		all = append(all, r)
		time.Sleep(10 * time.Second / time.Duration(*channels))
	}
	return all
}

// dismiss takes a channel's load away.
func (s *service) dismiss(r *regular) {
	r.leave()
	<-r.left
	if r.recorded {
		_, err := s.API.Stop(s.ctx, r.channel)
		s.must(err)
	}
}

// awaitReturn waits until each refused channel has played for a while. They may not all fit at once, so each then makes
// room for the next.
func (s *service) awaitReturn(refused []*regular) {
	for len(refused) > 0 {
		before := len(refused)
		returned := s.await(fmt.Sprintf("more of the %d refused channels play", before), 3*time.Minute, func() bool {
			refused = slices.DeleteFunc(refused, func(r *regular) bool {
				since := r.admitted.Load()
				if since == nil || time.Since(*since) < startWithin {
					return false
				}
				s.dismiss(r)
				return true
			})
			return len(refused) < before
		})
		if !returned {
			return
		}
	}
	s.say("all refused channels have returned")
}
