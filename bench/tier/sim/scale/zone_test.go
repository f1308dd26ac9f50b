package scale

import (
	"testing"
	"time"
)

// loseZone loses one of three zones, with the origin of the most popular channel, and returns the 40 s after that.
// The edges that are left have the planned load.
func loseZone(t *testing.T, player Player) Span {
	t.Helper()
	const viewers, loss = 20_000, 30 * time.Second
	d := sized(viewers)
	d.Edges, d.Link = 15, 16e9
	d.Party, d.Player = 20, player
	r := simulate(t, d, Scenario{
		Audience:   []Level{{0, 0}, {20 * time.Second, viewers}},
		Losses:     []Loss{{loss, Zone}},
		Silent:     true,
		Length:     loss + 40*time.Second,
		Thresholds: lostZoneThresholds(player, true),
	})
	checkStalls(t, r)
	s := r.Between(loss, r.Length)
	if s.Playing < 0.99*viewers {
		t.Errorf("%v viewers play at the end", s.Playing)
	}
	return s
}

// The viewers of a lost zone wait for one time-out, since the next edge of their manifest is in another zone. A few
// wait longer, so the bound is for nine stalls of ten.
func TestALostZoneCostsAStockPlayerOneTimeOut(t *testing.T) {
	s := loseZone(t, Stock)
	if p90 := quantile(s.Stalls, 0.9); s.OthersStalled == 0 || p90 > playerTimeout {
		t.Errorf("the p90 of the stalls is %v, and %d players stall on a channel that has not moved", p90, s.OthersStalled)
	}
}

// Viewers notice a lost zone only if their channel has to move to another origin.
func TestWeirsPlayerLeavesALostZoneWithoutAStall(t *testing.T) {
	s := loseZone(t, Weir)
	if longest := quantile(s.Stalls, 1); s.OthersStalled > 0 || longest > 3*segmentDuration {
		t.Errorf("players stall for up to %v, and %d of them watch a channel that has not moved", longest, s.OthersStalled)
	}
}
