package members

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cluster"
	"weir/edge/reach"
)

// threeFrontends has two edges that steer, and one that has only joined.
type threeFrontends struct{ used uint8 }

func (c *threeFrontends) SetUsed(percent uint8)    { c.used = percent }
func (*threeFrontends) SetAddress(cluster.Address) {}

func (*threeFrontends) SetAutoscaled(bool) {}

func (*threeFrontends) AppendFrontends([]cluster.Frontend) []cluster.Frontend {
	return []cluster.Frontend{{Name: "e1", Self: true, Public: "https://e1"}, {Name: "e2", Public: "https://e2"},
		{Name: "e3", Address: cluster.Address{Host: "192.0.2.3", HTTP: 8090, HTTPS: 443}}}
}

func TestOnlyEdgesThatAreReachedGetViewers(t *testing.T) {
	f := func(want string, own Own, closed ...string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			own.Ready, own.Entrance.Public = true, "https://e1"
			c := new(threeFrontends)
			table := NewSteeringTable(SteeringOptions{Name: "e1", Cluster: c, Own: func() Own { return own }, Log: slog.New(slog.DiscardHandler),
				Probe: func(_ context.Context, target reach.EdgeSite) (bool, error) {
					if slices.Contains(closed, target.Site) {
						return false, errors.New("refused")
					}
					return false, nil
				}})
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_ = table.Run(ctx)
			var steered, redirected []string
			for _, e := range table.Edges() {
				steered = append(steered, e.Name)
			}
			for _, e := range table.Redirects().Others {
				redirected = append(redirected, e.Sites...)
			}
			if got := fmt.Sprint(steered, redirected, c.used); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
	f("[e1 e2] [https://e2 https://192.0.2.3 http://192.0.2.3:8090] 90", Own{Load: 0.88})
	f("[e1] [http://192.0.2.3:8090] 91", Own{Load: 0.82, Refuses: true}, "https://e2", "https://192.0.2.3")
	f("[e1 e2] [] 0", Own{Off: "a balancer"})

	// An edge that reaches not even itself steers as the operator has said, and knows if it lacks a certificate.
	all := []string{"https://e1", "https://e2", "https://192.0.2.3", "http://192.0.2.3:8090"}
	f("[e1 e2] [] 0", Own{}, all...)
	f("[e1 e2] [] 255", Own{Uncertified: true}, all...)
}
