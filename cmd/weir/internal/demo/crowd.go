package demo

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"weir/edge/history"
)

// The generated crowd has these faults for a report to find.
const (
	stallingNetwork = "198.51.100.0/24"
	slowDevice      = "tv"
)

const (
	crowdSize   = 6000
	matchLength = 110 * time.Minute
	cdnName     = "example-cdn"
)

// A viewer is a made-up one.
type viewer struct {
	hash                           uint64
	country, network, device, form string
	reports                        bool // their player does
}

// A playback is a made-up one. One that was refused has no length.
type playback struct {
	*viewer
	title, edge, cdn string
	refusal          string
	start, end       time.Time
	bitrate          int64
	firstFrame       time.Duration
	tenth            int // of a video, in which it ended; -1: it is of a channel
}

// A crowd makes up who has watched the demo's titles.
type crowd struct {
	random                  *rand.Rand
	viewers                 []viewer
	channels, videos, edges []string
	arena                   string // the channel of the matches
	playbacks               []playback
}

func newCrowd(edges []string, hasLibrary bool) *crowd {
	c := &crowd{random: rand.New(rand.NewPCG(1, 2)), channels: []string{Channel}, edges: edges, arena: Channel}
	for range crowdSize {
		c.viewers = append(c.viewers, c.newViewer())
	}
	if !hasLibrary {
		return c
	}
	c.arena = eventName
	for _, v := range videos() {
		c.videos = append(c.videos, "/vod/"+nameOf(v.Title))
		if v.station != nil {
			c.channels = append(c.channels, nameOf(v.station.title))
		}
	}
	c.videos = append(c.videos, "/vod/"+filmName)
	return c
}

// rank returns a number below n, and the lower ones more often.
func (c *crowd) rank(n int) int { return int(math.Pow(float64(n+1), c.random.Float64())) - 1 }

func (c *crowd) pick(from ...string) string { return from[c.rank(len(from))] }

func (c *crowd) minutes(mean float64) time.Duration {
	return time.Duration(c.random.ExpFloat64() * mean * float64(time.Minute))
}

// newViewer takes networks from the ranges for documentation (RFC 5737, RFC 3849).
func (c *crowd) newViewer() viewer {
	v := viewer{hash: c.random.Uint64(), device: c.pick("tv", "phone", "iptv app", "computer", "tablet"), form: "hls"}
	n := c.rank(10)
	v.country = []string{"DE", "GB", "DE", "FR", "NL", "GB", "AT", "ES", "CH", "PL"}[n]
	v.network = cmp.Or(map[int]string{0: "192.0.2.0/24", 1: "203.0.113.0/24", 3: stallingNetwork}[n], fmt.Sprintf("2001:db8:%d::/48", n))
	v.reports = v.device != "iptv app"
	if !v.reports {
		v.form = c.pick("mpeg-ts", "hls")
	} else if v.device == "tv" {
		v.form = c.pick("hls", "dash")
	}
	return v
}

// watchDaily adds the playbacks of ordinary days, which have most viewers in the evening and at the weekend.
func (c *crowd) watchDaily(from, to time.Time) {
	startsByHour := []float64{70, 35, 20, 12, 12, 20, 55, 95, 100, 85, 80, 95, 130, 125, 105, 115, 150, 215, 310, 420, 480, 400, 260, 140}
	for at := from; at.Before(to); {
		late := float64(at.Minute()) / 60
		rate := (1-late)*startsByHour[at.Hour()] + late*startsByHour[(at.Hour()+1)%24]
		if at.Weekday() == time.Saturday || at.Weekday() == time.Sunday {
			rate *= 1.3
		}
		at = at.Add(c.minutes(60 / rate))
		if len(c.videos) > 0 && c.random.IntN(4) == 0 {
			c.watchVideo(at)
		} else {
			c.watch(c.pick(c.channels...), at, c.minutes(32))
		}
	}
}

// watchVideo adds a playback that is as a rule given up early or finished. Less popular videos are given up more often.
func (c *crowd) watchVideo(at time.Time) {
	rank, share := c.rank(len(c.videos)), 0.95
	if c.random.Float64() < 0.3+0.04*float64(rank) {
		share = 0.9 * math.Pow(c.random.Float64(), 2)
	}
	c.watch(c.videos[rank], at, time.Duration(share*float64(70*time.Minute))).tenth = int(share * history.Tenths)
}

// watchMatch adds viewers who come for the kick-off. Some take a break at half-time, and the CDN serves many who come late.
func (c *crowd) watchMatch(kickOff time.Time, viewers int) {
	for range viewers {
		start := kickOff.Add(c.minutes(5) - c.minutes(6))
		end := kickOff.Add(matchLength - 3*time.Minute + c.minutes(2))
		if c.random.IntN(5) == 0 {
			end = start.Add(c.minutes(40))
		}
		p := c.watch(c.arena, start, end.Sub(start))
		if start.After(kickOff) && p.form == "hls" && p.refusal == "" {
			p.cdn = cdnName
		}
		pause, back := kickOff.Add(46*time.Minute+c.minutes(1)), kickOff.Add(62*time.Minute-c.minutes(2))
		if c.random.IntN(3) == 0 && start.Before(pause) && pause.Before(back) && p.end.After(back) {
			second := *p
			p.end, second.start = pause, back
			c.playbacks = append(c.playbacks, second)
		}
	}
}

// watch adds a playback, and returns it until the next one is added.
func (c *crowd) watch(title string, start time.Time, length time.Duration) *playback {
	p := playback{viewer: &c.viewers[c.random.IntN(len(c.viewers))], title: title, edge: c.edges[c.random.IntN(len(c.edges))],
		start: start, end: start.Add(max(length, time.Second)), bitrate: 3_500_000 + c.random.Int64N(2_000_000), tenth: -1}
	p.firstFrame = time.Duration(math.Exp(0.5*c.random.NormFloat64()) * float64(750*time.Millisecond))
	if p.device == slowDevice {
		p.firstFrame *= 3
	}
	if p.device == "phone" || p.network == stallingNetwork {
		p.bitrate /= 2
	}
	if c.random.IntN(60) == 0 {
		p.refusal, p.end = c.pick("subscriber_streams", "subscriber_expired", "subscriber_package", "territory"), start
	}
	c.playbacks = append(c.playbacks, p)
	return &c.playbacks[len(c.playbacks)-1]
}

// inOrder returns the playbacks by their starts.
func (c *crowd) inOrder() []playback {
	slices.SortStableFunc(c.playbacks, func(a, b playback) int { return a.start.Compare(b.start) })
	return c.playbacks
}
