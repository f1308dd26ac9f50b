package scale

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/transport/web"
)

// A Result is what happened in a run. Its times count from the first viewer.
type Result struct {
	Deployment
	Scenario
	Seconds  []Second
	Startups []Wait // from a player's first request to its first whole segment, or to the end of the run
	Stalls   []Wait
	Steps    []Step
	Refusals []time.Duration // when each player that was turned away was so first
	Real     int             // requests that players made of weir's edges

	EdgeUse, OriginUse []Use       // of the lasting edges, and of the origins
	History            HistoryCost // the caller measures it; zero: the report leaves the history out

	// When a zone was lost, these players used its edges, and so many used others. The value is true for weir's player.
	InZone    map[int]bool
	Elsewhere int

	began   time.Duration // on the world's clock
	scales  []float64     // by variant: how many bytes each byte of a segment stands for
	current Second
	fetches map[fetch]tally   // from origins
	copies  map[sending]tally // of segments, to peers
	details map[string]string // of the first time of each cause
	err     error
}

// A Second is the counts of one second, for all viewers and not only the modelled players.
type Second struct {
	Playing, Stalled, Starting float64 // viewers, at its end
	Bitrate                    float64 // the mean of the last segments of those who play, in bit/s
	Requests, Retried, Failed  float64 // of players. Failed: the retry failed too
	Failures                   map[string]float64
	Causes                     map[string]float64 // each try that failed, and the nodes' warnings
	Counts                     [counters]float64
	Leader                     string // the origin of the pair that leads the match at its end; "": none

	LostMachines int // edges and origins, from the start of the run to the end of this second

	OriginRequests, OriginBytes, PeerBytes float64
	MeanLoad, MostLoad                     float64 // as the edges that are alive measure it; 1 is overload.bandwidth
	CPU, MostCPU                           float64 // seconds of a core on all edges, and on the busiest
	MostOriginCPU                          float64 // the same on the busiest origin
}

// A Use is that of one machine's processor in a run.
type Use struct {
	Alive         time.Duration
	CPU           float64 // seconds of a core
	LastPlaybacks float64 // how many of them were for those
}

// A Wait is a time for which the viewers of one player saw no video.
type Wait struct {
	Player, Channel int
	From, Took      time.Duration
	app             app
	delayed         byDelay // the parts of it that no server can shorten
}

// A Step is a player's switch to a lower variant.
type Step struct {
	Player int
	At     time.Duration
}

// A fetch is an object as one zone fetches it. The versions of a playlist differ by their ETags.
type fetch struct {
	zone       int
	path, etag string
}

type sending struct {
	by, path string // by is a name, since a machine would keep its whole world in memory
}

// A tally is the times at which something happened, in whole seconds.
type tally []time.Duration

func note[K comparable](m map[K]tally, key K, second int) {
	m[key] = append(m[key], time.Duration(second)*time.Second)
}

func (t tally) between(from, to time.Duration) int {
	first, _ := slices.BinarySearch(t, from)
	end, _ := slices.BinarySearch(t, to)
	return end - first
}

func newResult(d Deployment, s Scenario) *Result {
	return &Result{Deployment: d, Scenario: s, fetches: map[fetch]tally{}, copies: map[sending]tally{}, details: map[string]string{}}
}

// start forgets the warm-up.
func (r *Result) start(now time.Duration) { r.began, r.current = now, Second{} }

func (r *Result) wait(p *player, from, to time.Duration) Wait {
	return Wait{p.id, p.channel, from - r.began, to - from, p.app, p.delayed}
}

func (r *Result) stepDown(player int, now time.Duration) {
	r.Steps = append(r.Steps, Step{player, now - r.began})
}

func (r *Result) refuse(p *player) {
	if !p.refused {
		p.refused = true
		r.Refusals = append(r.Refusals, p.w.now-r.began)
	}
}

// divide notes which players use the edges of a zone. Those on the CDN get their playlists there.
func (r *Result) divide(players []*player, zone int) {
	r.InZone, r.Elsewhere = map[int]bool{}, 0
	for _, p := range players {
		if e := cmp.Or(p.media.edge, p.entry.edge, p.site.edge); e != nil && e.zone == zone {
			r.InZone[p.id] = p.isWeir()
		} else {
			r.Elsewhere++
		}
	}
}

// request counts a player's request by its last answer.
func (r *Result) request(retried bool, a *answer) {
	s, n := &r.current, float64(r.Party)
	s.Requests += n
	if retried {
		s.Retried += n
	}
	if a.failure != "" {
		s.Failed += n
		if s.Failures == nil {
			s.Failures = map[string]float64{}
		}
		s.Failures[a.failure] += n
	}
}

func (r *Result) fromPeer(peer *machine, req *web.Request, resp *web.Response, bytes float64) {
	r.current.PeerBytes += bytes
	if isSegment(req.Path) && resp.Status == http.StatusOK {
		note(r.copies, sending{peer.name, req.Path}, len(r.Seconds))
	}
}

func (r *Result) fromOrigin(by *machine, req *web.Request, resp *web.Response, bytes float64) {
	r.current.OriginRequests++
	r.current.OriginBytes += bytes
	if req.Path == profile.Path {
		r.add(ProfileCalls, 1)
	}
	isMedia := strings.HasPrefix(req.Path, "/live/") && !strings.HasSuffix(req.Path, ".json") // an offer changes each second
	if req.Method == http.MethodGet && resp.Status/100 == 2 && isMedia {
		f := fetch{zone: by.zone, path: req.Path}
		if strings.HasSuffix(req.Path, ".m3u8") {
			f.etag = resp.Get("ETag")
		}
		note(r.fetches, f, len(r.Seconds))
	}
}

// parsedFor is for how many seconds parsed playlists are kept. Each viewer who starts on the CDN has one of their own.
const parsedFor = 20

// sample ends a second.
func (w *world) sample() {
	r, s, n := w.record, &w.record.current, float64(w.Party)
	for _, p := range w.players {
		switch {
		case p.until == 0:
			s.Starting += n
		case p.until < w.now:
			s.Stalled += n
		default:
			s.Playing += n
			s.Bitrate += n * w.ladder[p.loaded].bitrate
		}
	}
	s.Bitrate /= max(1, s.Playing)
	for _, m := range w.machines {
		if m.lost() {
			s.LostMachines++
		}
	}
	for _, o := range w.origins {
		s.MostOriginCPU, o.busy = max(s.MostOriginCPU, o.busy), 0
	}
	if leader := w.leader(); leader != nil {
		s.Leader = leader.name
	}
	if len(r.Seconds)%parsedFor == 0 {
		clear(w.parsed)
	}
	alive := 0.0
	for _, e := range w.edges {
		if e.lost() {
			continue
		}
		load := e.edge.Overload().Load
		alive, s.MeanLoad, s.MostLoad = alive+1, s.MeanLoad+load, max(s.MostLoad, load)
		s.CPU, s.MostCPU, e.busy = s.CPU+e.busy, max(s.MostCPU, e.busy), 0
		maps.DeleteFunc(e.cohorts, func(_ string, c *cohort) bool { return w.now-c.began >= cohortSpan })
	}
	s.MeanLoad /= max(1, alive)
	r.Seconds, r.current = append(r.Seconds, *s), Second{}
}

// A Span is the sums over a part of a run.
type Span struct {
	Second
	Startups []time.Duration // of the players that arrived in it, in order
	Stalls   []time.Duration // how long each player that stalled did so in all, in order

	stalledWith   byApp   // players
	Refused       int     // players that were turned away for the first time
	MostStalled   float64 // viewers at once
	OthersStalled int     // players that stalled on another channel than the most popular, whose origin the losses take
	SteppedDown   int     // players that did so at least once
	LeastBitrate  float64 // of any second in which viewers play

	// How often a zone fetched one object from an origin, at most.
	MostFetches, MostPlaylistFetches int
	MostCopies                       int // to how many peers one edge sent one segment
}

// Between sums up the time from one moment to another.
func (r *Result) Between(from, to time.Duration) Span {
	sum := Span{Second: Second{Failures: map[string]float64{}, Causes: map[string]float64{}}}
	within := func(t time.Duration) bool { return t >= from && t < to }
	for i, s := range r.Seconds {
		if !within(time.Duration(i) * time.Second) {
			continue
		}
		sum.Playing, sum.Stalled, sum.Starting = s.Playing, s.Stalled, s.Starting
		sum.MostStalled = max(sum.MostStalled, s.Stalled)
		sum.Bitrate = s.Bitrate
		sum.LostMachines, sum.Leader = s.LostMachines, s.Leader
		sum.MostOriginCPU = max(sum.MostOriginCPU, s.MostOriginCPU)
		for c, n := range s.Counts {
			sum.Counts[c] += n
		}
		if s.Playing > 0 {
			sum.LeastBitrate = min(cmp.Or(sum.LeastBitrate, s.Bitrate), s.Bitrate)
		}
		sum.Requests, sum.Retried, sum.Failed = sum.Requests+s.Requests, sum.Retried+s.Retried, sum.Failed+s.Failed
		sum.OriginRequests, sum.OriginBytes = sum.OriginRequests+s.OriginRequests, sum.OriginBytes+s.OriginBytes
		sum.PeerBytes, sum.CPU = sum.PeerBytes+s.PeerBytes, sum.CPU+s.CPU
		sum.MeanLoad, sum.MostLoad, sum.MostCPU = s.MeanLoad, max(sum.MostLoad, s.MostLoad), max(sum.MostCPU, s.MostCPU)
		for what, n := range s.Failures {
			sum.Failures[what] += n
		}
		for cause, n := range s.Causes {
			sum.Causes[cause] += n
		}
	}
	for _, w := range r.Startups {
		if within(w.From) {
			sum.Startups = append(sum.Startups, w.Took)
		}
	}
	slices.Sort(sum.Startups)
	sum.Refused = tally(r.Refusals).between(from, to)
	stalled := map[int]time.Duration{}
	for _, w := range r.Stalls {
		if !within(w.From) {
			continue
		}
		if stalled[w.Player] == 0 {
			sum.stalledWith[w.app]++
			sum.OthersStalled += min(w.Channel, 1)
		}
		stalled[w.Player] += w.Took
	}
	sum.Stalls = slices.Sorted(maps.Values(stalled))
	stepped := map[int]bool{}
	for _, s := range r.Steps {
		if within(s.At) {
			stepped[s.Player] = true
		}
	}
	sum.SteppedDown = len(stepped)
	for f, t := range r.fetches {
		if strings.HasSuffix(f.path, ".m3u8") {
			sum.MostPlaylistFetches = max(sum.MostPlaylistFetches, t.between(from, to))
		} else {
			sum.MostFetches = max(sum.MostFetches, t.between(from, to))
		}
	}
	for _, t := range r.copies {
		sum.MostCopies = max(sum.MostCopies, t.between(from, to))
	}
	return sum
}

// Served returns the share of the players' requests that succeeded, at once or at the retry.
func (s Span) Served() float64 { return 1 - s.Failed/max(1, s.Requests) }

// Started returns the share of the arrivals whose start-up took at most so long; 0 if there were none.
func (s Span) Started(within time.Duration) float64 {
	n, _ := slices.BinarySearch(s.Startups, within+1)
	return float64(n) / float64(max(1, len(s.Startups)))
}

// quantile returns the value below which a share of the sorted values lies; zero if there are none.
func quantile[T cmp.Ordered](sorted []T, share float64) (v T) {
	if len(sorted) == 0 {
		return v
	}
	return sorted[min(len(sorted)-1, int(share*float64(len(sorted))))]
}
