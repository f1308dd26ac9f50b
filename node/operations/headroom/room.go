package headroom

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"weir/internal/format/duration"
	"weir/internal/format/units"
	"weir/internal/protocol/api"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/threshold"
)

const (
	// cdnRemainder is the share of a CDN's bytes that edges still send, as playlists and for its pulls.
	cdnRemainder = 0.01
	// usualMPEGTS is the share of viewers that is taken to play endless MPEG-TS where IPTV apps can log in.
	usualMPEGTS = 0.33
	// A viewer has so many connections over HTTP/1.1.
	steadyConnections, lowLatencyConnections = 2, 4
)

// CPU times in seconds, from docs/capacity.md and the measurements behind it.
const (
	slowBitTime  = 4.4 / 8e9       // of a bit to a viewer with a slow connection
	fastBitTime  = slowBitTime / 4 // of one to a fast client
	playlistTime = 23e-6           // of a playlist with a CDN's URLs, of which a viewer loads about one a second

	lowLatencyTime = 1.0 / 1800 // of a viewer's parts and blocking reloads in a second
)

// A model calculates how many viewers of one channel fit beside all else that the edges send.
type model struct {
	*edges
	origins int

	renditions   float64 // the bits a second of one copy of the channel
	given        bool    // the operator has stated what the mean viewer loads
	lowLatency   bool
	mpegts       float64 // the share of viewers whom no CDN takes
	length       time.Duration
	segment      time.Duration
	others       float64 // the bits a second that all edges send now, without this channel's viewers
	otherViewers int
}

func (j *judgement) newModel() *model {
	m := &model{edges: j.edges, renditions: j.stream.renditions, given: j.BitRate > 0, length: j.end.Sub(j.start)}
	m.segment = segmentOf(j.facts)
	c := j.facts.Channel
	m.lowLatency = c == nil || c.LowLatency || len(c.Renditions) == 0 && setting[bool](j.facts, "low_latency")
	if j.MPEGTS != nil {
		m.mpegts = *j.MPEGTS
	} else if slices.ContainsFunc(j.edges.reporting, func(e *edge) bool { return e.Xtream }) {
		m.mpegts = usualMPEGTS
	}
	for _, machine := range j.facts.Machines {
		if slices.Contains(machine.Parts, api.PartOrigin) {
			m.origins++
		}
	}
	m.others, m.otherViewers = j.otherLoad()
	return m
}

// otherLoad returns what the edges send to the viewers of other titles. The channel's own are among those who are expected.
// Edges count no bytes by channel, so the larger of two estimates holds.
func (j *judgement) otherLoad() (rate float64, viewers int) {
	var sent float64
	for _, e := range j.edges.reporting {
		sent += float64(e.Sent)
	}
	now := &j.facts.Viewers
	i := slices.IndexFunc(now.Channels, func(c api.ChannelViewers) bool { return c.Channel == j.Channel })
	if i < 0 || now.Viewers == 0 {
		return sent, now.Viewers
	}
	own := min(now.Channels[i].Viewers, now.Viewers)
	byRate := sent - float64(own)*j.stream.rate
	byCount := sent * float64(now.Viewers-own) / float64(now.Viewers)
	return max(byRate, byCount), now.Viewers - own
}

// A load says how the edges are filled.
type load struct {
	rate    float64       // of a viewer, in bits a second
	best    bool          // edges that would lower the quality are filled only as far as they do not
	ramp    time.Duration // within which the viewers arrive
	bitTime float64       // the CPU time of a bit
	cdns    bool          // they take what they can
}

// fullLoad is that at which edges refuse new viewers.
func (j *judgement) fullLoad() load {
	return load{rate: j.stream.rate, ramp: j.Ramp, bitTime: fastBitTime, cdns: true}
}

// atBestQuality returns a load at which no viewer gets less than the best rendition.
func (j *judgement) atBestQuality(l load) load {
	l.best = len(j.stream.variants) != 1 // an unknown channel may have several
	return l
}

// promise returns how many viewers all edges carry at the best quality, of whom none is refused after the loss of a zone.
func (j *judgement) promise(l load) outcome {
	whole, rest := j.model.carry(j.atBestQuality(l), everyEdge), j.model.worstCase(l)
	if whole.viewers < rest.viewers {
		return whole
	}
	return rest
}

// roomAt returns the capacity at another bit rate.
func (j *judgement) roomAt(rate float64) int64 {
	l := j.fullLoad()
	l.rate = rate
	return j.promise(l).viewers
}

func (j *judgement) roomWithoutCDNs() int64 {
	l := j.fullLoad()
	l.cdns = false
	return j.promise(l).viewers
}

// An outcome is how many viewers fit.
type outcome struct {
	viewers int64
	lost    string          // the zone that is left out, for people; "": none is
	short   [resources]bool // some edge runs out of this first
}

func everyEdge(*edge) bool { return true }

// worstCase returns the outcome without the zone that is missed most, or that of all edges if there is only one zone.
func (m *model) worstCase(l load) outcome {
	if len(m.zones) < 2 {
		return m.carry(l, everyEdge)
	}
	worst := outcome{viewers: math.MaxInt64}
	for _, zone := range m.zones {
		if rest := m.carry(l, func(e *edge) bool { return e.Zone != zone }); rest.viewers < worst.viewers {
			worst = rest
			worst.lost = zoneName(zone)
		}
	}
	return worst
}

// carry returns the outcome for the edges that remain. They also take the other viewers of those that do not.
func (m *model) carry(l load, remains func(*edge) bool) (out outcome) {
	var total float64
	inZone := map[string]int{}
	for _, e := range m.counted {
		if remains(e) {
			total += e.limits[bandwidth]
			inZone[e.Zone]++
		}
	}
	var viewers, metered float64 // the latter count only while the CDNs' monthly limits last
	for _, e := range m.counted {
		if !remains(e) {
			continue
		}
		part := e.limits[bandwidth] / total
		bits := m.copies(e, inZone[e.Zone])*m.renditions + part*m.others
		taken := amounts{bits, bits * l.bitTime, 0}.plus(part*float64(m.otherViewers), m.overhead())
		alone, more, first := m.fill(e, amounts{}.plus(threshold.RefuseNewViewers, e.limits).plus(-1, taken), l)
		if e.isAutoscaled() { // lasting edges keep it at the planned load, and send the playlists of its viewers
			planned, _ := amounts{}.plus(threshold.Planned, e.limits).plus(-1, taken).fits(m.direct(l))
			alone = min(alone, planned) * (1 - cdnRemainder)
		}
		out.short[first] = true
		viewers += alone
		if slices.ContainsFunc(e.CDNs, isUnlimited) {
			viewers += more
		} else {
			metered += more
		}
	}
	viewers += min(metered, 8*m.bytesLeft()/(l.rate*m.length.Seconds()))
	out.viewers = int64(max(0, viewers) + 1e-6) // a whole number may have been rounded down
	return out
}

// fill returns how many viewers fit into the room of an edge, how many more do with its CDNs, and what runs out first.
func (m *model) fill(e *edge, room amounts, l load) (alone, more float64, first resource) {
	rate := l.rate * m.packaging(l.rate)
	direct := m.direct(l)
	all, first := room.fits(direct)
	alone = all
	if l.best && !e.KeepsQuality {
		best := room
		best[bandwidth] = m.bestBandwidth(room[bandwidth], e.limits[bandwidth], l.ramp)
		alone, first = best.fits(direct)
	}
	if !l.cdns || all <= 0 || !slices.ContainsFunc(e.CDNs, takesAnybody) {
		return alone, 0, first
	}
	early := 0.0 // viewers who have come before the overflow, and whom no CDN can take while they watch in low latency
	if m.lowLatency && !slices.ContainsFunc(e.CDNs, takesAllAtOnce) {
		early = all * threshold.Planned / threshold.RefuseNewViewers
	}
	bits := rate - l.rate*(1-m.mpegts)*(1-cdnRemainder)
	// Edges keep the quality while a CDN has room.
	late, first := room.plus(-early, direct).fits(amounts{bits, bits*l.bitTime + playlistTime, steadyConnections})
	return alone, max(0, early+late-alone), first
}

// direct returns what a viewer takes of the edge that sends their segments.
func (m *model) direct(l load) amounts {
	rate := l.rate * m.packaging(l.rate)
	return amounts{rate, rate * l.bitTime, 0}.plus(1, m.overhead())
}

// packaging returns how many times a measured bit rate the mean viewer loads, since MPEG-TS adds to it.
func (m *model) packaging(rate float64) float64 {
	if m.given {
		return 1
	}
	return 1 + m.mpegts*(float64(progressive.GrossRate(int64(rate)))/rate-1)
}

// overhead returns what a viewer takes beside their bits. Those of other channels are taken to have this one's latency.
func (m *model) overhead() amounts {
	if m.lowLatency {
		return amounts{cpu: lowLatencyTime, connections: lowLatencyConnections}
	}
	return amounts{connections: steadyConnections}
}

// copies returns how often an edge sends the channel to other nodes. Edges of a zone pass on about as much as they receive,
// and an origin on the same machine supplies the other zones and its peer.
func (m *model) copies(e *edge, inZone int) float64 {
	n := min(1, inZone-1)
	if e.hasOrigin {
		n += len(m.zones) - 1 + min(1, m.origins-1)
	}
	return float64(n)
}

// checkRoom compares the capacity with the audience, and shows the sum.
func (j *judgement) checkRoom(room outcome) []finding {
	m := j.model
	if len(m.counted) == 0 {
		f := finding{Check: "room", Status: api.FindingProblem, Found: "no edge can be counted", Advice: "Follow the findings about edges."}
		if len(m.leftOut) == 0 {
			f.Advice = "This node hears from no edge. Ask at an edge that has the origins in admin.origins."
		}
		return []finding{f}
	}
	f := finding{Check: "room", Status: api.FindingOK, Why: "Edges refuse new viewers from 90 % of their limits."}
	whole := m.carry(j.atBestQuality(j.fullLoad()), everyEdge).viewers
	f.Found = fmt.Sprintf("%s can carry %s", plural(len(m.counted), "edge"), plural(whole, "viewer"))
	if rest := m.worstCase(j.fullLoad()); rest.lost != "" && rest.viewers < whole {
		f.Found += fmt.Sprintf(", and %s with %s lost", count(rest.viewers), rest.lost)
	}
	if j.mayLower() {
		f.Why = fmt.Sprintf("Edges keep the best quality up to %.0f %% of their bandwidth if the viewers arrive within %s, "+
			"and refuse new viewers from 90 %% of any limit.", 100*j.filledShare(), duration.Format(j.Ramp))
	}
	if m.otherViewers > 0 || m.others >= j.stream.rate {
		f.Why += fmt.Sprintf(" They now send %s to %s and to each other, which is deducted.", units.BitRate(m.others), plural(m.otherViewers, "other viewer"))
	}
	if room.viewers < j.Viewers {
		f.Status = api.FindingProblem
		f.Advice, f.Fix = j.remedy(room), []string{"weir invite edge"}
		return []finding{f}
	}
	return slices.Concat([]finding{f}, j.checkSlowViewers(), j.checkAutoscaled())
}

// mayLower reports whether a full edge would lower the channel's quality.
func (j *judgement) mayLower() bool {
	return j.atBestQuality(load{}).best && slices.ContainsFunc(j.edges.counted, func(e *edge) bool { return !e.KeepsQuality })
}

// filledShare returns the share of an idle edge's bandwidth that the audience may fill.
func (j *judgement) filledShare() float64 {
	if !j.mayLower() {
		return threshold.RefuseNewViewers
	}
	return j.model.bestBandwidth(threshold.RefuseNewViewers, 1, j.Ramp)
}

// checkSlowViewers notes if the audience fits only as long as its connections are fast.
func (j *judgement) checkSlowViewers() []finding {
	l := j.fullLoad()
	l.bitTime = slowBitTime
	fits := j.promise(l).viewers
	if fits >= j.Viewers {
		return nil
	}
	return []finding{{Check: "room", Status: api.FindingNote, Found: "the edges' CPUs may be full from " + plural(fits, "viewer"),
		Why:    "Viewers with slow connections have taken 0.55 of a slow core for each Gbit/s. The answer counts a quarter of that, as for fast clients.",
		Advice: "Give the edges more cores, or measure yours by weir bench viewers."}}
}

// checkAutoscaled notes if the lasting edges are too small for the viewers whose streams cannot move.
func (j *judgement) checkAutoscaled() []finding {
	autoscaled := j.edges.names((*edge).isAutoscaled)
	l := j.fullLoad()
	l.cdns = false
	lasting := j.model.carry(l, func(e *edge) bool { return !e.isAutoscaled() }).viewers
	endless := int64(j.model.mpegts * float64(j.Viewers))
	if len(autoscaled) == 0 || endless <= lasting {
		return nil
	}
	return []finding{{Check: "room", Status: api.FindingNote,
		Found:  fmt.Sprintf("about %s of endless MPEG-TS will play from autoscaled edges: %s", plural(endless-lasting, "viewer"), list(autoscaled)),
		Why:    "Their streams end when such an edge is taken away. Other viewers load only their segments there, and play on.",
		Advice: "Join lasting edges for them, or scale in only after the event.", Fix: []string{"weir invite edge"}}}
}

// remedy says what makes room for the viewers who do not fit.
func (j *judgement) remedy(room outcome) string {
	var steps []string
	if len(j.edges.leftOut) > 0 {
		steps = append(steps, "Some edges are not counted, so follow the findings about them first.")
	}
	if room.short[cpu] {
		steps = append(steps, "Edges run out of CPU before their bandwidth, so give them more cores.")
	}
	if room.short[connections] {
		steps = append(steps, "Edges run out of connections before their bandwidth, so raise limits.connections, their limit of open files or their memory.")
	}
	missing, where := j.Viewers-room.viewers, ""
	if room.lost != "" {
		where = " outside " + room.lost + ", and check again for the other zones"
	}
	uplink := float64(missing) * j.stream.rate / j.filledShare() / usableShare
	if j.roomWithoutCDNs() < room.viewers { // the CDN takes a part of those too
		steps = append(steps, fmt.Sprintf("For the other %s, join edges with up to %s of uplink%s.", count(missing), units.BitRate(uplink), where))
	} else {
		steps = append(steps, fmt.Sprintf("For the other %s, join edges with %s of uplink%s.", count(missing), units.BitRate(uplink), where),
			"A CDN for the overflow can take viewers too (weir cdn set).")
	}
	return strings.Join(steps, " ")
}

// checkQuality says what lower renditions would carry, if the best one does not fit.
func (j *judgement) checkQuality(room outcome) []finding {
	if len(j.model.counted) == 0 || room.viewers >= j.Viewers || j.stream.isGuess {
		return nil
	}
	f := finding{Check: "quality", Status: api.FindingNote, Found: "the channel has no lower rendition"}
	lower := j.stream.lower()
	if len(lower) == 0 {
		f.Why, f.Advice = "Full edges can only refuse viewers.", "Transcode the channel, so that they can lower its quality first."
		return []finding{f}
	}
	f.Why = "Full edges lower the quality by themselves, unless quality.auto is off. The answer does not count on that, since some players keep their rendition."
	f.Found = "lower quality would carry"
	for i, v := range lower {
		fits := j.roomAt(v.rate)
		if i > 0 {
			f.Found += ","
		}
		f.Found += fmt.Sprintf(" %s at %dp", count(fits), v.height)
		if fits < j.Viewers {
			continue
		}
		f.Advice, f.Fix = j.capAdvice(v.height)
		break
	}
	return []finding{f}
}

// capAdvice has no command if other channels are capped, since a new value replaces the whole list.
func (j *judgement) capAdvice(height int) (advice string, fix []string) {
	entry := fmt.Sprintf("%s:%dp", j.Channel, height)
	if slices.ContainsFunc(j.edges.counted, func(e *edge) bool { return len(e.Caps) > 0 }) {
		return "To carry all viewers, put " + entry + " into the setting quality.caps, beside the other caps.", nil
	}
	return "To carry all viewers, cap the channel before the event.", []string{"weir settings set quality.caps=" + entry}
}
