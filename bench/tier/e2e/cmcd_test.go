package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/bench/tier/manual"
)

// A reportingPlayer is a player with one way to send CMCD, and what an edge can learn that way. Each has a channel of
// its own, so that the metrics tell them apart.
type reportingPlayer struct {
	name   string
	page   string // what plays: the query of cmcd.html, or that of testdata/judge.html after a slash
	edge   int
	starts bool // it reports its first frame
	length bool // and the length of a stall
	rate   bool // and its bitrate
	late   bool // and its latency
	during bool // it reports a stall only with the requests that it makes meanwhile
	errors int  // that it reports on a good day
}

func (p reportingPlayer) isWeirs() bool { return p.page[0] == '/' }

var reportingPlayers = []reportingPlayer{
	{name: "weir-hlsjs", page: "/?engine=hls", edge: 0, starts: true, length: true, rate: true, late: true},
	{name: "hlsjs-1-headers", page: "player=hls&version=1&headers", edge: 1, rate: true},
	{name: "hlsjs-2-events", page: "player=hls&version=2&events", edge: 0, starts: true, length: true, rate: true},
	{name: "shaka-2-events", page: "player=shaka&version=2&events", edge: 1, starts: true, length: true, rate: true, late: true},
	{name: "shaka-2-headers", page: "player=shaka&version=2&headers&debug", edge: 0, starts: true, rate: true, late: true, during: true},
	{name: "dashjs-style", page: "player=dash", edge: 0, starts: true, length: true, rate: true, late: true, errors: 1},
}

// nativePlayer is not throttled: Chromium's own player fails when its network is so slow.
var nativePlayer = reportingPlayer{name: "weir-native", page: "/?engine=native", edge: 1, starts: true}

// Real players watch through two edges and report by query, by header fields and, as docs/reference/audience.md has it, by events.
// The operator sees each of them once, with its first frame. Then their network is throttled until all stall:
// within 10 s after they play again, metrics, API and the operator's page have that stall of each, once.
func TestPlayersReportTheirStartAndAStall(t *testing.T) {
	story(t, tier.Players, tier.Docs, tier.Timing)
	recipes := map[string]string{
		"hls":   manual.Use(t, "docs/reference/audience.md", "js", "new Hls("),
		"shaka": manual.Use(t, "docs/reference/audience.md", "js", "player.configure("),
	}
	w := openWall(t, build(t, 2), recipes)
	for _, players := range [][]reportingPlayer{{nativePlayer}, reportingPlayers} {
		w.show(players...)
		for _, s := range w.agrees("the operator sees each start", w.start) {
			if s.starts {
				tier.AtMost(t, s.name+": error of the first frame, s", math.Abs(deref(s.api.Quality.FirstFrame)-s.own.FirstFrame), 0.25)
			}
		}
	}
	w.throttle(true)
	w.openOperatorsPage()
	w.waitUntilAllStall()
	w.agrees("a playlist's reload reports the stall", w.ongoingStall)
	w.throttle(false)
	w.waitUntilAllPlay()
	ended := time.Now()
	w.agrees("the operator sees each stall", w.stall)
	tier.AtMost(t, "from the end of the stalls until the operator sees all", time.Since(ended), 10*time.Second)

	// Players tell of a stall once more with their next segment, and audio and video each do.
	time.Sleep(time.Until(ended.Add(4 * time.Second)))
	var stalled, latency float64
	for _, s := range w.agrees("the operator still sees each stall once", w.stall) {
		if s.length {
			stalled = max(stalled, s.api.Quality.Stalled)
		}
		if s.late {
			latency = max(latency, *s.api.Quality.Latency)
		}
	}
	tier.AtMost(t, "most time stalled, s", stalled, 30)
	tier.AtMost(t, "highest latency, s", latency, 60)
	w.operator.screenshot("operator")
}

// shortestStall is for how long the players stall at least.
const shortestStall = time.Second

// quality is what the API says of the players of a channel.
type quality struct {
	Stalling   int      `json:"stalling"`
	Stalls     int      `json:"stalls"`
	Stalled    float64  `json:"stalled"`
	Errors     int      `json:"errors"`
	Starts     int      `json:"starts"`
	FirstFrame *float64 `json:"first_frame"`
	Bitrate    *float64 `json:"bitrate"`
	Latency    *float64 `json:"latency"`
}

type channelAudience struct {
	Channel string  `json:"channel"`
	Viewers int     `json:"viewers"`
	Quality quality `json:"quality"`
}

// A sighting is one player as it sees itself, and as the operator sees it.
type sighting struct {
	reportingPlayer
	own     screen
	api     channelAudience
	scraped string // the metrics of both edges
	red     bool   // the operator's page marks its channel
}

// metric returns a count of the player's channel, summed over the edges.
func (s sighting) metric(name string) (sum int) {
	for line := range strings.Lines(s.scraped) {
		if value, ok := strings.CutPrefix(line, fmt.Sprintf("%s{channel=%q} ", name, s.name)); ok {
			n, _ := strconv.Atoi(strings.TrimSpace(value))
			sum += n
		}
	}
	return sum
}

// agrees waits until check finds nothing wrong with any player, and returns what it saw then.
func (w *wall) agrees(what string, check func(sighting) error) (seen []sighting) {
	w.t.Helper()
	eventually(w.t, 20*time.Second, what, func() error {
		seen = nil
		var all struct{ Channels []channelAudience }
		text, err := w.h.viewersAPI("e2")
		if err == nil {
			err = json.Unmarshal([]byte(text), &all)
		}
		wrong := []error{err}
		scraped := ""
		for _, edge := range []string{"e1", "e2"} {
			text, err := w.h.get(w.h.admin[edge] + "/metrics")
			scraped, wrong = scraped+text, append(wrong, err)
		}
		red := w.redChannels()
		for i, own := range w.screens() { // last, so that no player knows less than was counted
			p := w.players[i]
			s := sighting{reportingPlayer: p, own: own, scraped: scraped, red: slices.Contains(red, p.name)}
			if at := slices.IndexFunc(all.Channels, func(c channelAudience) bool { return c.Channel == p.name }); at >= 0 {
				s.api = all.Channels[at]
			}
			seen = append(seen, s)
			if err := check(s); err != nil {
				said, _ := json.Marshal(s.api)
				wrong = append(wrong, fmt.Errorf("%s: %w; the player says %+v, the API %s", p.name, err, own, said))
			}
		}
		return errors.Join(wrong...)
	})
	return seen
}

// start checks a player that has begun.
func (w *wall) start(s sighting) error {
	q := s.api.Quality
	w.before[s.name] = s.metric("weir_player_stalls_total")
	switch {
	case s.rate && (q.Bitrate == nil || *q.Bitrate < 100e3 || *q.Bitrate > 400e3):
		return errors.New("no bitrate of about 200 kbit/s")
	case s.starts && !s.hasFirstFrame(deref(q.FirstFrame)):
		return errors.New("not its first frame")
	case q.Errors != s.errors || s.metric("weir_player_errors_total") != s.errors:
		return fmt.Errorf("want %d errors in API and metric", s.errors)
	}
	return s.counted()
}

// hasFirstFrame reports whether the player's first frame came after so many seconds. weir's player reports its own
// number, in milliseconds. Other players measure between other events than their page, and a busy machine parts those.
func (s sighting) hasFirstFrame(seconds float64) bool {
	own := s.own.FirstFrame
	if s.isWeirs() {
		return math.Abs(seconds-own) <= 0.002
	}
	return seconds >= own/10 && seconds <= own*10
}

// waits is how often the player can have reported a stall. It seeks by itself when it lacks processor time, and only
// weir's player never reports that as a stall.
func (s sighting) waits() int {
	if s.isWeirs() {
		return s.own.Stalls
	}
	return s.own.Stalls + s.own.Seeks
}

// ongoingStall checks a player that is still stalled.
func (w *wall) ongoingStall(s sighting) error {
	if s.during && s.metric("weir_player_stalls_total") <= w.before[s.name] {
		return errors.New("the metric lacks its stall")
	}
	return nil
}

// stall checks a player that has stalled.
func (w *wall) stall(s sighting) error {
	q := s.api.Quality
	switch {
	case q.Stalling != 1 || q.Stalls <= w.before[s.name]:
		return errors.New("not its stall")
	case !s.red:
		return errors.New("its stall is not on the operator's page")
	case s.length && (q.Stalled < 0.9*shortestStall.Seconds() || q.Stalled > w.age()):
		return errors.New("not the length of its stall")
	case s.late && (q.Latency == nil || *q.Latency < 2 || *q.Latency > w.age()):
		return errors.New("not its latency")
	}
	if n := s.metric("weir_player_stall_seconds_count"); s.length && (n <= w.before[s.name] || n > s.waits()) {
		return fmt.Errorf("the metric has the lengths of %v stalls", n)
	}
	return s.counted()
}

// counted checks that API and metrics have the player and its start once each, and no more stalls than it had. A busy
// machine may add stalls that are too short for a request to tell of them, and the API is up to 2 s behind the metric.
func (s sighting) counted() error {
	starts, q := 0, s.api.Quality
	if s.starts {
		starts = 1
	}
	frames, stalls := s.metric("weir_player_first_frame_seconds_count"), s.metric("weir_player_stalls_total")
	switch {
	case s.api.Viewers != 1:
		return errors.New("it is not one viewer")
	case q.Starts != starts || frames != starts:
		return fmt.Errorf("the metric has %d first frames, want %d there and in the API", frames, starts)
	case q.Stalls > stalls || stalls > s.waits():
		return fmt.Errorf("the metric has %d stalls", stalls)
	case len(s.own.Errors) > 0:
		return errors.New("it has failed")
	}
	return nil
}
