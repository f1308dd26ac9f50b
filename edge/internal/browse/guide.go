package browse

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sort"

	"weir/internal/protocol/lineup"
)

const (
	maxGuide  = 512 << 20 // bytes of memory; a week of 5,000 channels takes about a tenth
	slotCost  = 12        // bytes
	titleCost = 80        // bytes beside its texts
)

// A guide has the times and the titles of all programmes. It never changes.
type guide struct {
	version  string
	channels map[string][]slot // by guide ID. The slots of a channel are in order, and do not overlap
	titles   []string          // each once
	folded   []string          // the same, for searches
}

// A slot is a programme. It has no pointers, so that millions cost the garbage collector nothing.
type slot struct {
	start, end uint32 // Unix seconds
	title      uint32 // an index into the guide's titles
}

// loadGuide reads the EPG of the origins, if it is not the last one.
func (s *Server) loadGuide(ctx context.Context, last guide) (g guide, err error) {
	g.channels = map[string][]slot{}
	known, size := map[string]uint32{}, 0
	g.version, err = s.opts.Source.ScanGuide(ctx, last.version, func(id string, p lineup.Programme) {
		start, end := p.Start.Unix(), p.End.Unix()
		if start < 0 || end <= start || end > math.MaxUint32 || size > maxGuide {
			return
		}
		title := shorten(p.Title)
		n, ok := known[title]
		if !ok {
			n = uint32(len(g.titles))
			known[title] = n
			g.titles = append(g.titles, title)
			g.folded = append(g.folded, searchable(title))
			size += 2*len(title) + titleCost
		}
		slots := g.channels[id]
		if slots == nil {
			size += len(id) + titleCost
		}
		g.channels[id] = append(slots, slot{uint32(start), uint32(end), n})
		size += slotCost
	})
	if err != nil || g.version == last.version && g.version != "" {
		return last, err
	}
	if size > maxGuide {
		s.opts.Log.Warn("the EPG is too large for the viewers' app, whose last channels have no programmes: shorten the sources in catalog.guide")
	}
	for id, slots := range g.channels {
		g.channels[id] = withoutOverlaps(slots)
	}
	return g, nil
}

// withoutOverlaps keeps the longest of the programmes that share a time, which is what an origin says is on.
func withoutOverlaps(all []slot) []slot {
	slices.SortStableFunc(all, func(a, b slot) int { return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(b.end, a.end)) })
	kept := make([]slot, 0, len(all))
	var end uint32
	for _, s := range all {
		if s.end > end {
			s.start = max(s.start, end)
			end = s.end
			kept = append(kept, s)
		}
	}
	return kept
}

// after returns the programmes of a channel that end after a time.
func (g *guide) after(channel *item, at int64) []slot {
	all := g.channels[channel.entry.GuideID]
	return all[sort.Search(len(all), func(i int) bool { return int64(all[i].end) > at }):]
}
