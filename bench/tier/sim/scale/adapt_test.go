package scale

import (
	"slices"
	"testing"
	"time"
)

func TestTheLadderHasTheRatesOfTheNamedOnes(t *testing.T) {
	f := func(d Deployment, want ...variant) {
		t.Helper()
		if got := d.variants(); !slices.Equal(got, want) {
			t.Errorf("below %v bit/s: %v, want %v", d.Bitrate, got, want)
		}
	}
	f(Deployment{Bitrate: 5e6, Ladder: true}, variant{topName, 5e6}, variant{"720p", 3028e3}, variant{"480p", 1628e3},
		variant{"360p", 1078e3}, variant{"240p", 628e3}, variant{"160p", 188e3})
	f(Deployment{Bitrate: 700e3, Ladder: true}, variant{topName, 700e3}, variant{"160p", 188e3})
	f(Deployment{Bitrate: 5e6}, variant{topName, 5e6})
}

// oneChannel returns a deployment with one zone, origin and channel.
func oneChannel(viewers int) Deployment {
	d := sized(viewers)
	d.Zones, d.Origins, d.Channels = 1, 1, 1
	return d
}

// Viewers get the best picture that their line carries, and it does not stop.
func TestPlayersSettleOnTheVariantThatTheirLineCarries(t *testing.T) {
	f := func(line, want float64) {
		t.Helper()
		d := oneChannel(100)
		d.Line = line
		r := simulate(t, d, Scenario{Audience: []Level{{0, 0}, {5 * time.Second, 100}}, Length: 50 * time.Second})
		if s := r.Between(25*time.Second, r.Length); s.Playing != 100 || s.Bitrate != want || s.LeastBitrate != want || len(s.Stalls) > 0 {
			t.Errorf("on lines of %v bit/s, %v viewers play at %v to %v bit/s, and %d players stall", line, s.Playing, s.LeastBitrate, s.Bitrate, len(s.Stalls))
		}
	}
	f(20e6, 5e6)
	f(6e6, 3028e3)   // it would carry the top, but without the margin for switching up
	f(1.8e6, 1078e3) // it just carries the first variant, which leaves no margin
	f(1e6, 628e3)
	f(500e3, 188e3)
}

// One of two edges dies, and the other has the processor for only 60 % of the bytes. With a ladder, viewers see a worse
// picture. Without one, they all stall.
func TestPlayersStepDownOnACrowdedEdge(t *testing.T) {
	const viewers, loss = 1_400, 30 * time.Second
	play := func(ladder bool) Span {
		d := oneChannel(viewers)
		d.Edges, d.Cores, d.Ladder = 2, 2, ladder
		r := simulate(t, d, Scenario{Audience: []Level{{0, 0}, {20 * time.Second, viewers}}, Losses: []Loss{{loss, Edge}}, Length: loss + 40*time.Second})
		return r.Between(loss, r.Length)
	}
	players := viewers / *party
	if s := play(false); len(s.Stalls) < players*9/10 {
		t.Errorf("without a ladder only %d of %d players stall", len(s.Stalls), players)
	}
	s := play(true)
	if quantile(s.Stalls, 1) > 500*time.Millisecond || len(s.Stalls) > players/4 || s.SteppedDown < players/2 || s.Bitrate > 4e6 || s.Bitrate < 2e6 {
		t.Errorf("of %d players, %d stall for up to %v, and %d step down, to a mean of %.0f bit/s", players, len(s.Stalls), quantile(s.Stalls, 1), s.SteppedDown, s.Bitrate)
	}
}
