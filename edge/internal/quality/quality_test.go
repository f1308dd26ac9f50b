package quality

import (
	"testing"
	"time"

	"weir/internal/protocol/threshold"
	"weir/token"
)

func TestACeilingLeavesTheLowestVideo(t *testing.T) {
	type q = token.Quality
	r := func(height int, bitrate int64, codecs string) Rendition {
		return Rendition{q{Height: height, Bitrate: bitrate}, codecs}
	}
	ladder := []Rendition{r(360, 800, ""), r(1080, 5000, ""), r(0, 96, "mp4a"), r(720, 2800, ""), r(720, 3200, "")}
	f := func(c Ceiling, own, want q, wantDepth int) {
		t.Helper()
		if got, depth := c.Limit(ladder, own); got != want || depth != wantDepth {
			t.Errorf("the limit is %+v with depth %d, want %+v with %d", got, depth, want, wantDepth)
		}
	}
	f(Ceiling{}, q{}, q{}, 2)
	f(Ceiling{Steps: 1}, q{}, q{Height: 720}, 2)
	f(Ceiling{Steps: 9}, q{}, q{Height: 360}, 2)
	f(Ceiling{Steps: 9, Floor: 480}, q{}, q{Height: 720}, 1)
	f(Ceiling{Height: 1}, q{}, q{Height: 360}, 0)
	f(Ceiling{Height: 900, Steps: 1}, q{}, q{Height: 360}, 1)
	f(Ceiling{Steps: 1}, q{Height: 480, Bitrate: 900}, q{Height: 480, Bitrate: 900}, 2)
	f(Ceiling{Steps: 1}, q{Height: 100}, q{Height: 100}, 0)

	ladder = []Rendition{r(2160, 9000, "hvc1"), r(720, 2800, "avc1"), r(360, 400, "hvc1")}
	f(Ceiling{Steps: 9}, q{}, q{Height: 720}, 1)
	ladder = []Rendition{r(720, 3000, ""), r(720, 2800, ""), r(720, 1200, ""), r(720, 1000, "")}
	f(Ceiling{Steps: 9}, q{}, q{Height: 720, Bitrate: 1200}, 1)
	ladder = []Rendition{r(0, 128, "mp4a"), r(0, 64, "mp4a")}
	f(Ceiling{Steps: 1}, q{}, q{}, 0)
}

// A model is an edge whose viewers take a segment every two seconds, and three when they start.
type model struct {
	window series // of sent
	Governor
	policy  Policy
	ladder  []int64 // bytes a second, the highest first
	link    int64
	every   int // one in so many viewers can switch
	viewers []viewer

	ticks   int
	sent    int64
	shedder rateMeter
	peak    float64
	falls   int // of the level
}

type viewer struct {
	rung     int
	switches bool
}

const ticksPerSecond = 4

// newModel returns one whose link carries so many viewers at the highest quality.
func newModel(viewers int64, ladder ...int64) *model {
	return &model{policy: Policy{Auto: true}, ladder: ladder, every: 2, link: viewers * ladder[0]}
}

func (m *model) rungOf(viewer int) int {
	steps := m.Ceiling("/live/match/index.ts", Group(viewer/m.every%groups)).Steps
	if steps > 0 {
		m.NoteDepth(len(m.ladder) - 1)
	}
	return min(steps, len(m.ladder)-1)
}

// run lets viewers arrive evenly over some seconds.
func (m *model) run(seconds, arrivals int) {
	before := len(m.viewers)
	for tick := range seconds * ticksPerSecond {
		for n := len(m.viewers); n < before+arrivals*(tick+1)/(seconds*ticksPerSecond); n++ {
			m.viewers = append(m.viewers, viewer{m.rungOf(n), n%m.every == 0})
			m.sent += 6 * m.ladder[m.rungOf(n)]
		}
		m.ticks++
		if m.ticks%(2*ticksPerSecond) == m.ticks/(2*ticksPerSecond)%3/2 { // every third is a tick late
			m.sendSegment()
		}
		now, level := time.Unix(0, 0).Add(time.Duration(m.ticks)*time.Second/ticksPerSecond), m.control.level
		first := m.window.add(now, float64(m.sent), 4*time.Second)
		rate := (float64(m.sent) - first.value) / 4
		m.Step(now, m.policy, rate, m.link)
		m.peak = max(m.peak, m.shedder.measure(now, rate, m.link).share)
		if m.control.level > level {
			m.falls++
		}
	}
}

func (m *model) sendSegment() {
	for i, v := range m.viewers {
		if v.switches {
			v.rung = m.rungOf(i)
		}
		m.sent += 2 * m.ladder[v.rung]
	}
}

// Half as many viewers again as the link carries arrive within a minute. None is refused, their quality does not flap,
// and it returns after the match.
func TestASurgeStaysBelowTheLoadThatRefusesViewers(t *testing.T) {
	for _, ladder := range [][]int64{{450, 240, 130}, {520, 310, 200}, {5000, 2800, 1400, 800}, {6000, 4500, 3000, 2000, 1100, 730, 365}} {
		m := newModel(60, ladder...)
		m.run(60, 90)
		m.run(20, 0)
		falls := m.falls
		m.run(3600, 0)
		t.Logf("%v: at most %.2f of the link, %.1f steps", ladder, m.peak, m.Steps())
		if m.peak >= threshold.QualityFull || m.falls != falls {
			t.Errorf("%v: the share has reached %.2f, and quality has fallen %d more times", ladder, m.peak, m.falls-falls)
		}
		m.viewers = m.viewers[:10]
		m.run(150, 0)
		if m.Active() {
			t.Errorf("%v: %.1f steps remain", ladder, m.Steps())
		}
	}
}

// Players that never switch give no bandwidth back, so only early steps, and no rise while they arrive, make room for all.
func TestAnOverloadOfPlayersThatKeepTheirQualityFits(t *testing.T) {
	f := func(percent, seconds int, ladder ...int64) {
		t.Helper()
		m := newModel(100, ladder...)
		m.every = 1000
		m.run(seconds, percent)
		m.run(10, 0)
		if m.peak >= threshold.RefuseNewViewers {
			t.Errorf("%d %% in %d s: the share has reached %.2f", percent, seconds, m.peak)
		}
	}
	for percent := 150; percent <= 200; percent += 10 {
		f(percent, 120, 5000, 2500, 1000)
		f(percent+140, 180, 1000, 330, 110)
	}
}

// The planned audience never loses the best quality if it takes a minute, and else gets it back for good.
func TestThePlannedAudienceEndsAtTheBestQuality(t *testing.T) {
	for _, ladder := range [][]int64{{520, 310, 200}, {1000, 330, 110}, {5000, 2800, 1400, 800}} {
		for _, every := range []int{1, 2, 7} {
			for _, seconds := range []int{2, 10, 30, 60, 300} {
				m := newModel(100, ladder...)
				m.every = every
				m.run(seconds, int(100*threshold.Planned))
				m.run(15, 0)
				falls := m.falls
				m.run(135, 0)
				if m.Active() || m.falls > falls || seconds >= 60 && falls > 0 {
					t.Errorf("%v, 1 in %d switches, %d s: %.1f steps after %d falls", ladder, every, seconds, m.Steps(), m.falls)
				}
			}
		}
	}
}

func TestQualityFallsOnlyWithoutAnotherRemedy(t *testing.T) {
	f := func(percent int, room, auto bool, want float64) {
		t.Helper()
		m := newModel(100, 500, 250, 100)
		m.RoomElsewhere, m.policy.Auto = func(int) bool { return room }, auto
		m.run(600, percent)
		if m.Steps() != want {
			t.Errorf("%.1f steps, want %.1f", m.Steps(), want)
		}
	}
	f(70, false, true, 0)
	f(76, false, true, 1)
	f(85, true, true, 0)
	f(95, true, true, 1)
	f(95, false, false, 0)
	f(900, false, true, 2)
}

// All edges fill at the same pace, so each would wait for the others.
func TestAnEdgeThatIsAsFullIsNoRemedyInASurge(t *testing.T) {
	m := newModel(100, 500, 250, 100)
	m.RoomElsewhere = func(below int) bool { return 65 < below }
	m.run(25, 68)
	if m.Steps() == 0 {
		t.Error("quality has not fallen")
	}
}

// One viewer's highest quality is all that it takes to fill this link.
func TestARiseThatFailsIsTriedEverMoreRarely(t *testing.T) {
	m := newModel(1, 500, 100)
	m.run(1, 1)
	m.run(3600, 0)
	if m.falls < 3 || m.falls > 12 {
		t.Errorf("quality has fallen %d times in an hour", m.falls)
	}
}

func TestASessionKeepsItsCeilingUntilItEnds(t *testing.T) {
	const mpd = "/live/match/index.mpd"
	m := newModel(1, 500)
	m.policy.Caps = map[string]int{"match": 720}
	m.run(1, 0)
	m.SessionCeiling(mpd, 1, false)
	m.policy.Caps = nil
	for range 20 {
		m.run(20, 0)
		if !m.Active() || m.SessionCeiling(mpd, 1, true).Height != 720 {
			t.Fatal("the session has lost its ceiling")
		}
	}
	m.run(121, 0)
	if m.Active() {
		t.Error("the session is still remembered")
	}
}
