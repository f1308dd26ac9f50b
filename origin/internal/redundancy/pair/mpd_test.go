package pair_test

import (
	"context"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/internal/output/mpd/mpdtest"
)

// An origin joins when the first segment of the period is long gone. A player of DASH changes to it without noticing, also
// when it takes over.
func TestBothOriginsHaveTheSamePeriods(t *testing.T) {
	tier.Unraced(t)
	for _, k := range []kind{fmp4, low} {
		t.Run(k.name, func(t *testing.T) {
			inWorld(t, origin.Channel{Window: 12 * time.Second, Retention: 14 * time.Second}, func(w *world) {
				w.a.start()
				time.Sleep(10 * time.Second)
				e := k.push(w, "c", 0, w.a, w.b)
				time.Sleep(7 * time.Second)
				if e.feed != nil {
					e.do(func(f *bench.Feed) { f.Restart(0) })
				}
				time.Sleep(time.Minute)
				w.b.start()
				time.Sleep(20*time.Second + polled)
				from := w.a
				p := &mpdtest.Player{T: w.T, Path: "/live/c/index.mpd", From: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
					return from.serve(ctx, req, func(p *process) web.Handler { return p.Viewers() })
				})}
				first := p.Load()
				from = w.b
				is(w, "the MPD of the follower", p.Load().Text, first.Text)
				is(w, "MPDs that the follower sent", w.b.metric("weir_origin_answers_total", "2xx", "mpd"), 1)
				w.a.kill()
				e.stop()
				k.push(w, "c", 3, w.b)
				for i := range 20 {
					time.Sleep(target)
					p.Load()
					if i == 3 { // Shaka requests all that it has seen, also a segment that was growing
						listed := first.Periods[len(first.Periods)-1].Representations[0].Segments
						status, _ := p.Get(listed[len(listed)-1].Path, "")
						is(w, "the status of the leader's last segment", status, map[bool]int{false: 200, true: 204}[k.name == low.name])
					}
				}
				is(w, "the channel goes on", p.Load().Published.Sub(first.Published) > 30*time.Second, true)
			})
		})
	}
}
