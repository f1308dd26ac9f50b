package headroom

import (
	"fmt"
	"math"
	"slices"
	"time"

	"weir/internal/protocol/api"
)

// Shares of an edge's limits, as docs/capacity.md and edge/internal/overload have them.
const (
	plannedShare = 0.70
	refusesFrom  = 0.90
)

const (
	// cdnRemainder is the share of a CDN's bytes that edges still send, as playlists and for its pulls.
	cdnRemainder = 0.01
	// usualMPEGTS is the share of viewers that is taken to play endless MPEG-TS where IPTV apps can log in.
	usualMPEGTS = 0.33
	// A viewer has so many connections over HTTP/1.1.
	steadyConnections, lowLatencyConnections = 2, 4
)

// A model calculates how many viewers of one channel fit beside all else that the edges send.
type model struct {
	*edges
	origins int

	renditions   float64 // the bits a second of one copy of the channel
	connections  float64 // of a viewer who is on no CDN
	mpegts       float64 // the share of viewers whom no CDN takes
	length       time.Duration
	others       float64 // the bits a second that all edges send now, without this channel's viewers
	otherViewers int
}

func (j *judgement) newModel() *model {
	m := &model{edges: j.edges, renditions: j.stream.renditions, connections: steadyConnections, length: j.end.Sub(j.start)}
	if c := j.facts.Channel; c == nil || c.LowLatency || len(c.Renditions) == 0 && setting[bool](j.facts, "low_latency") {
		m.connections = lowLatencyConnections
	}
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
	rate  float64 // of a viewer, in bits a second
	share float64 // of each edge's limits
	cdns  bool    // they take what they can
}

// fullLoad is that at which edges refuse new viewers.
func (j *judgement) fullLoad() load { return load{rate: j.stream.rate, share: refusesFrom, cdns: true} }

// An outcome is how many viewers fit.
type outcome struct {
	viewers       int64
	lost          string // the zone that is left out, for people; "": none is
	byConnections bool   // an edge runs out of those before its bandwidth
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
	var bandwidth float64
	inZone := map[string]int{}
	for _, e := range m.counted {
		if remains(e) {
			bandwidth += e.usable()
			inZone[e.Zone]++
		}
	}
	var viewers, metered float64 // the latter count only while the CDNs' monthly limits last
	for _, e := range m.counted {
		if !remains(e) {
			continue
		}
		part := e.usable() / bandwidth
		bits := l.share*e.usable() - m.copies(e, inZone[e.Zone])*m.renditions - part*m.others
		sockets := l.share*float64(e.Connections) - part*float64(m.otherViewers)*steadyConnections
		byBits, bySockets := bits/l.rate, sockets/m.connections
		alone := min(byBits, bySockets)
		if l.cdns && bits > 0 && slices.ContainsFunc(e.CDNs, takesAnybody) {
			byBits, bySockets = bits/(l.rate*m.staying()), sockets/steadyConnections // a CDN's viewers have no low latency
		}
		out.byConnections = out.byConnections || bySockets < byBits
		viewers += alone
		if more := min(byBits, bySockets) - alone; slices.ContainsFunc(e.CDNs, isUnlimited) {
			viewers += more
		} else {
			metered += more
		}
	}
	viewers += min(metered, 8*m.bytesLeft()/(l.rate*m.length.Seconds()))
	out.viewers = int64(max(0, viewers) + 1e-6) // a whole number may have been rounded down
	return out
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

// staying returns the share of the audience's bytes that edges send beside a CDN.
func (m *model) staying() float64 { return m.mpegts + (1-m.mpegts)*cdnRemainder }

// checkRoom compares the capacity with the audience, and shows the sum.
func (j *judgement) checkRoom(room outcome) []finding {
	m := j.model
	if len(m.counted) == 0 {
		return []finding{{Check: "room", Status: api.FindingProblem, Found: "no edge can be counted",
			Advice: "Follow the findings about edges. If there are none, this origin hears from no edge: ask at an edge that has it in admin.origins."}}
	}
	f := finding{Check: "room", Status: api.FindingOK}
	f.Found = fmt.Sprintf("%s can carry %s", plural(len(m.counted), "edge"), plural(m.carry(j.fullLoad(), everyEdge).viewers, "viewer"))
	if room.lost != "" {
		f.Found += fmt.Sprintf(", and %s with %s lost", count(room.viewers), room.lost)
	}
	f.Why = fmt.Sprintf("Edges refuse new viewers from 90 %% of their limits. What they send now to %s is deducted (%s), "+
		"and so is this channel's traffic between the machines.", plural(m.otherViewers, "other viewer"), bitRate(m.others))
	planned := m.carry(load{rate: j.stream.rate, share: plannedShare, cdns: true}, everyEdge).viewers
	switch {
	case room.viewers < j.Viewers:
		f.Status = api.FindingProblem
		f.Advice, f.Fix = j.remedy(room), []string{"weir invite edge"}
	case planned < j.Viewers:
		f.Status = api.FindingNote
		f.Advice = fmt.Sprintf("Plan for 70 %%, which is %s, since edges may lower the quality from 75 %%. Join another edge for that.", plural(planned, "viewer"))
		f.Fix = []string{"weir invite edge"}
	}
	return []finding{f}
}

// remedy says what makes room for the viewers who do not fit.
func (j *judgement) remedy(room outcome) string {
	missing := j.Viewers - room.viewers
	uplink := float64(missing) * j.stream.rate / refusesFrom / usableShare
	where := ""
	if room.lost != "" {
		where = " outside " + room.lost + ", and check again for the other zones"
	}
	text := fmt.Sprintf("For the other %s, join edges with %s of uplink%s. A CDN for the overflow can take viewers too (weir cdn set).",
		count(missing), bitRate(uplink), where)
	if room.byConnections {
		text = "Raise limits.connections first, since edges run out of connections before their bandwidth. " + text
	}
	return text
}

// checkQuality says what lower renditions would carry, if the best one fills the edges beyond their planned share.
func (j *judgement) checkQuality(room outcome) []finding {
	planned := j.model.worstCase(load{rate: j.stream.rate, share: plannedShare, cdns: true})
	if len(j.model.counted) == 0 || planned.viewers >= j.Viewers || j.stream.isGuess {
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
		fits := j.model.worstCase(load{rate: v.rate, share: refusesFrom, cdns: true}).viewers
		if i > 0 {
			f.Found += ","
		}
		f.Found += fmt.Sprintf(" %s at %dp", count(fits), v.height)
		if fits < j.Viewers {
			continue
		}
		if room.viewers < j.Viewers {
			f.Advice, f.Fix = j.capAdvice(v.height)
		}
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
