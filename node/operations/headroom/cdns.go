package headroom

import (
	"fmt"
	"maps"
	"slices"

	"weir/internal/format/units"
	"weir/internal/protocol/api"
)

// takesAnybody reports whether an edge can send any viewer of HLS or DASH to a CDN.
func takesAnybody(c api.EdgeCDN) bool {
	return c.Ready && !c.Regional && !c.NoHTTPS && (c.BytesLeft == nil || *c.BytesLeft > 0)
}

func isUnlimited(c api.EdgeCDN) bool { return takesAnybody(c) && c.BytesLeft == nil }

func takesAllAtOnce(c api.EdgeCDN) bool { return takesAnybody(c) && c.Always }

// A cdn is what the counted edges say of one.
type cdn struct {
	api.EdgeCDN          // as the edge has it that leaves it the fewest bytes; Ready: at any edge
	failing     []string // the edges at which it has not passed its check
}

// cdns returns all that are not switched off, by name.
func (all *edges) cdns() map[string]*cdn {
	found := map[string]*cdn{}
	for _, e := range all.counted {
		for _, c := range e.CDNs {
			known := found[c.Name]
			if known == nil {
				known = &cdn{EdgeCDN: c}
				found[c.Name] = known
			}
			known.Ready = known.Ready || c.Ready
			if c.BytesLeft != nil && (known.BytesLeft == nil || *c.BytesLeft < *known.BytesLeft) {
				known.BytesLeft = c.BytesLeft
			}
			if !c.Ready {
				known.failing = append(known.failing, e.Name)
			}
		}
	}
	return found
}

// bytesLeft returns what the CDNs with a monthly limit may still send.
func (all *edges) bytesLeft() (sum float64) {
	for _, c := range all.cdns() {
		if takesAnybody(c.EdgeCDN) && c.BytesLeft != nil {
			sum += float64(*c.BytesLeft)
		}
	}
	return sum
}

// checkCDNs says what the CDNs are counted for, and names those that are not.
func (j *judgement) checkCDNs() (all []finding) {
	cdns := j.edges.cdns()
	var counted []string
	for _, name := range slices.Sorted(maps.Keys(cdns)) {
		if takesAnybody(cdns[name].EdgeCDN) {
			counted = append(counted, name)
		}
		all = append(all, j.checkCDN(cdns[name])...)
	}
	if len(counted) == 0 {
		return all
	}
	return append([]finding{j.cdnShare(counted)}, all...)
}

// cdnShare says how much rests on the CDNs, whose own limits weir cannot see.
func (j *judgement) cdnShare(names []string) finding {
	alone := j.roomWithoutCDNs()
	assumed := ""
	if j.MPEGTS == nil {
		assumed = ", which is assumed (--mpegts)"
	}
	f := finding{Check: "cdn", Status: api.FindingOK, Found: fmt.Sprintf("%s is counted, and the edges alone carry %s", list(names), plural(alone, "viewer")),
		Why: fmt.Sprintf("Edges still send all playlists, and the endless MPEG-TS of %.0f %% of the viewers%s.", 100*j.model.mpegts, assumed)}
	if j.model.lowLatency && !slices.ContainsFunc(j.edges.counted, func(e *edge) bool { return slices.ContainsFunc(e.CDNs, takesAllAtOnce) }) {
		f.Why += " They also keep the viewers of low latency who come before the overflow, unless the CDN has --use always."
	}
	if alone < j.Viewers {
		f.Status = api.FindingNote
		f.Advice = fmt.Sprintf("weir cannot see a CDN's own limits, so have its vendor confirm that it can send at least %s.",
			units.BitRate(float64(j.Viewers-alone)*j.stream.rate))
	}
	return f
}

func (j *judgement) checkCDN(c *cdn) (all []finding) {
	add := func(found, advice string, fix ...string) {
		all = append(all, finding{Check: "cdn", Status: api.FindingNote, Found: c.Name + " " + found, Advice: advice, Fix: fix})
	}
	if len(c.failing) > 0 {
		add("is not counted where it has not passed its check: "+list(c.failing), "The check names the setting to change.", "weir cdn check")
	}
	raise := "Raise its limit by weir cdn set with --monthly-limit."
	switch {
	case c.Regional:
		add("is not counted, since it gets only viewers in some countries", "Deduct the viewers in those countries from your number, or let it serve all.")
	case c.NoHTTPS:
		add("is not counted, since it has only HTTP, and viewers come by HTTPS", "Give it a URL with https by weir cdn set.")
	case c.BytesLeft == nil:
	case *c.BytesLeft == 0:
		add("is not counted, since it has reached its monthly limit", raise)
	default:
		viewers := int64(8 * float64(*c.BytesLeft) / (j.stream.rate * j.model.length.Seconds()))
		if viewers < j.Viewers {
			add(fmt.Sprintf("reaches its monthly limit if %s stay there until %s", plural(viewers, "viewer"), date(j.end)), raise)
		}
	}
	return all
}
