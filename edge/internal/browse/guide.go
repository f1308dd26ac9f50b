package browse

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sort"

	"weir/internal/protocol/lineup"
)

// These are bytes of memory.
const (
	maxGuide    = 512 << 20 // two weeks of 5,000 channels take about a quarter
	slotCost    = 12
	contentCost = 24
	channelCost = 80 // beside its ID
)

// largeGuide is from how many programmes on viewers do not wait for the next guide.
const largeGuide = 5000

// A guide has all programmes but for their descriptions. It never changes.
type guide struct {
	version    string
	channels   map[string][]slot // by guide ID. The slots of a channel are in order, and do not overlap
	contents   []content         // each once
	texts      texts
	programmes int
}

func (g guide) isLarge() bool { return g.programmes >= largeGuide }

// A slot is a programme. It has no pointers, so that millions cost the garbage collector nothing.
type slot struct {
	start, end uint32 // Unix seconds
	content    uint32 // an index into the guide's contents
}

// A content is what a programme shares with its repeats.
type content struct {
	title, subtitle, categories textID
	image                       lineup.ImageDigest
	age                         uint8 // of its highest rating
}

// loadGuide reads the EPG of the origins, if it is not the last one.
func (s *Server) loadGuide(ctx context.Context, last guide) (g guide, err error) {
	g.channels = map[string][]slot{}
	known, texts, size := map[content]uint32{}, newTextsBuilder(), 0
	g.version, err = s.opts.Source.ScanGuide(ctx, last.version, func(id string, p lineup.Programme) {
		start, end := p.Start.Unix(), p.End.Unix()
		if start < 0 || end <= start || end > math.MaxUint32 || size+texts.size() > maxGuide {
			return
		}
		c := content{texts.add(p.Title), texts.add(p.Subtitle), texts.addCategories(p.Categories), p.Image, p.Age}
		n, ok := known[c]
		if !ok {
			n = uint32(len(g.contents))
			known[c] = n
			g.contents = append(g.contents, c)
			size += contentCost
		}
		slots := g.channels[id]
		if slots == nil {
			size += len(id) + channelCost
		}
		g.channels[id] = append(slots, slot{uint32(start), uint32(end), n})
		g.programmes++
		size += slotCost
	})
	if err != nil || g.version == last.version && g.version != "" {
		return last, err
	}
	if size+texts.size() > maxGuide {
		s.opts.Log.Warn("the EPG is too large for the viewers' app, whose last channels have no programmes: shorten the sources in catalog.guide")
	}
	for id, slots := range g.channels {
		g.channels[id] = withoutOverlaps(slots)
	}
	g.contents, g.texts = slices.Clone(g.contents), texts.build()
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
