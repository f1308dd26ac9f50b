package steering

import (
	"slices"
	"strings"

	"weir/internal/format/dash"
)

// PathwayID returns the pathway ID of an edge. It changes with each start: players avoid a pathway that
// failed for minutes (HLSbis 7.5), and after a few edges had been restarted none would be left.
func (e *Edge) PathwayID() string { return e.Name + "." + e.Run }

// EdgeOf returns the name of the edge that a pathway ID stands for; "" for none.
func EdgeOf(id string) string { return id[:max(0, strings.LastIndexByte(id, '.'))] }

// ListedInMPD returns the open edges that the MPDs of the named edge list: that edge and the next ones of its zone, in
// turns with edges of other zones. All of its viewers get the same list, so that they share one rendering.
// The edge named wasOpen counts as open.
func ListedInMPD(edges []Edge, name, wasOpen string) []*Edge {
	self := slices.IndexFunc(edges, func(e Edge) bool { return e.Name == name })
	if self < 0 {
		return nil
	}
	near, far := make([]*Edge, 0, 128), make([]*Edge, 0, 256) // on the stack
	before := 0                                               // open edges of its zone that precede it
	for i := range edges {
		switch e := &edges[i]; {
		case e.Closed && e.Name != wasOpen:
		case e.Zone != edges[self].Zone:
			far = append(far, e)
		default:
			near = append(near, e)
			if i < self {
				before++
			}
		}
	}
	nears := min(len(near), max(dash.MaxPathways/2, dash.MaxPathways-len(far)))
	fars := min(len(far), dash.MaxPathways-nears)
	// Each edge of a zone starts elsewhere among the others and takes even steps, so a lost zone's viewers reach them all.
	start := before * len(far) / max(len(near), 1)
	listed := make([]*Edge, 0, nears+fars)
	for i := range max(nears, fars) {
		if i < nears {
			listed = append(listed, near[(before+i)%len(near)])
		}
		if i < fars {
			listed = append(listed, far[(start+i*len(far)/fars)%len(far)])
		}
	}
	return listed
}
