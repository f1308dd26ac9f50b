package members

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cluster"
	"weir/edge/reach"
)

type someFrontends struct {
	oneFrontend
	all []cluster.Frontend
}

func (s *someFrontends) AppendFrontends(to []cluster.Frontend) []cluster.Frontend {
	return append(to, s.all...)
}

// The operator hears of an autoscaled edge that has died under its viewers, and not of a scale-in.
func TestOnlyAnEdgeThatVanishesWithViewersIsAProblem(t *testing.T) {
	f := func(hasViewers bool, gossip func(*someFrontends), want int) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c := &someFrontends{all: []cluster.Frontend{{Name: "e1", Self: true, Public: "http://e1"}, {Name: "e2", Public: "http://e2", Autoscaled: true}}}
			dies := time.Now().Add(3 * time.Second)
			ping := func(context.Context, reach.EdgeSite) error {
				if time.Now().After(dies) {
					return errors.New("connection refused")
				}
				return nil
			}
			table := NewSteeringTable(SteeringOptions{Name: "e1", Cluster: c, Log: slog.New(slog.DiscardHandler), Ping: ping,
				Own:   func() Own { return Own{Load: 0.8, Ready: true} },
				Probe: func(ctx context.Context, at reach.EdgeSite) (bool, error) { return false, ping(ctx, at) }})
			run := func(d time.Duration) {
				for range d / steeringInterval {
					table.update(t.Context())
					time.Sleep(steeringInterval)
				}
			}
			run(2 * time.Second)
			if !table.Intake("e2").SegmentsOnly || table.Intake("e1").SegmentsOnly {
				t.Errorf("the status has %+v and %+v", table.Intake("e1"), table.Intake("e2"))
			}
			if hasViewers {
				table.Redirects().Others[0].Pulse.Await(t.Context())
			}
			run(2 * time.Second)
			gossip(c)
			run(3 * time.Second)
			c.all = c.all[:1]
			run(time.Second)
			if got := table.Warnings(); len(got) != want {
				t.Errorf("the warnings are %v", got)
			}
			time.Sleep(lossShown)
			run(time.Second)
			if got := table.Warnings(); len(got) > 0 {
				t.Errorf("later they are %v", got)
			}
		})
	}
	f(true, func(*someFrontends) {}, 1)
	f(false, func(*someFrontends) {}, 0)
	f(true, func(c *someFrontends) { c.all[1].Closed = true }, 0)
	f(true, func(c *someFrontends) { c.all = c.all[:1] }, 0)
}
