package sim

import (
	"fmt"
	"strings"

	"weir/edge"
)

// front EDGE[,EDGE...] ORIGIN[,ORIGIN...]: from now on those edges fetch from those origins, in
// that order. By default an edge fetches from all of them.
func (w *world) front(l line) (string, error) {
	var origins []edge.Origin
	for name := range strings.SplitSeq(l.word(2), ",") {
		found := false
		for _, o := range w.origins {
			if o.name == name {
				origins, found = append(origins, edge.Origin{Name: o.name, Handler: o.link}), true
			}
		}
		if !found {
			return "", fmt.Errorf("no origin %q", name)
		}
	}
	for name := range strings.SplitSeq(l.word(1), ",") {
		e := w.edge(name)
		if e == nil {
			return "", fmt.Errorf("no edge %q", name)
		}
		e.fronts.Store(&origins)
	}
	return "", nil
}
