package browse

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"math"
	"net/http"
	"slices"
	"sort"
	"time"

	"weir/edge/internal/apps"
	"weir/internal/base/cowmap"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// These are bytes of memory.
const (
	maxGuide    = 512 << 20 // two weeks of 5,000 channels take about a quarter
	slotCost    = 12
	contentCost = 24
	channelCost = 80 // beside its ID
)

// After each checkEvery programmes, there must be memory for the copies that are made to finish a guide.
const (
	checkEvery = 1 << 15
	copies     = 2
)

// largeGuide is from how many programmes on viewers do not wait for the next guide.
const largeGuide = 5000

// maxAdded is after how many programmes in changes the EPG is read whole again.
const maxAdded = 50_000

// firstPatience is how long a request for programmes waits while the edge has none.
const firstPatience = 2 * time.Second

// A guide has all programmes but for their descriptions. It never changes, but the next one appends to its arrays.
type guide struct {
	version    apps.GuideVersion
	channels   cowmap.Map[[]slot] // by guide ID. The slots of a channel are in order, and do not overlap
	contents   []content          // each once
	texts      texts
	programmes int

	// These say what has changed since the last whole reading. The contents and the texts still have what that replaced.
	isWhole bool                           // the guide is that reading
	base    apps.GuideVersion              // of that reading
	changed cowmap.Map[[]lineup.Programme] // by guide ID
	added   int                            // programmes
}

func (g guide) isLarge() bool { return g.programmes >= largeGuide }

// toCome returns how many programmes have not ended.
func toCome(channels iter.Seq2[string, []slot]) (n int) {
	now := time.Now().Unix()
	for _, slots := range channels {
		for _, s := range slots {
			if int64(s.end) > now {
				n++
			}
		}
	}
	return n
}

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

// guideFor returns the guide for an operation. One that is about programmes gets an error rather than a guide that lacks
// them only because they are not read yet. The others do without.
func (s *Server) guideFor(ctx context.Context, op *operation) (guide, error) {
	g, version := s.guide.get(ctx)
	if version > 0 || !op.needsGuide {
		return g, nil
	}
	g, version, err := s.guide.await(ctx, firstPatience)
	if version > 0 || errors.Is(err, apps.ErrAbsent) {
		return g, nil
	}
	return g, &web.Error{Status: http.StatusServiceUnavailable, Reason: "starting", RetryAfter: time.Second,
		Err: errors.New("the edge has not read the EPG yet")}
}

// loadGuide reads the EPG of the origins, if it is not the last one. Of a large one it reads only the changes, unless
// they are many.
func (s *Server) loadGuide(ctx context.Context, last guide) (guide, error) {
	g, err := s.readGuide(ctx, last)
	if err != nil || g.version.Tag == last.version.Tag && g.version.Tag != "" {
		return last, err
	}
	s.saveGuide(&g, &last)
	return g, nil
}

func (s *Server) readGuide(ctx context.Context, last guide) (guide, error) {
	if (last.isLarge() || last.version.IsLarge()) && last.added < maxAdded {
		if c := s.opts.Source.GuideChanges(ctx, last.version); c != nil && c.Version.Tag == last.version.Tag {
			return last, nil
		} else if c != nil {
			return last.with(c), nil
		}
	}
	b := newGuideBuilder(guide{})
	b.hasMemory = s.opts.HasMemory
	version, err := s.opts.Source.ScanGuide(ctx, last.version, b.add)
	if err != nil {
		return last, err
	}
	if b.lacksMemory {
		s.opts.Log.Warn("the edge has no memory for the EPG of the viewers' app, whose programmes are old or incomplete: shorten the sources in catalog.guide, or give the edge more memory")
	} else if b.isFull() {
		s.opts.Log.Warn("the EPG is too large for the viewers' app, whose last channels have no programmes: shorten the sources in catalog.guide")
	}
	if b.lacksMemory && toCome(last.channels.All()) > toCome(maps.All(b.channels)) {
		last.version.Tag = version.Tag // the sections stay, so the next version brings what has changed in both
		last.isWhole = false
		return last, nil
	}
	g := b.build()
	g.version, g.base, g.isWhole = version, version, true
	return g, nil
}

// withRoom returns a copy of an array as [newArray] makes it.
func withRoom[T any](array []T) []T { return append(newArray[T](len(array))[:0], array...) }

// newArray returns one of n items with room for some changes, which then need not copy it.
func newArray[T any](n int) []T { return make([]T, n, n+n/32) }

// with returns the guide that some changes make of g, which must be the latest.
func (g guide) with(c *apps.GuideChanges) guide {
	b := newGuideBuilder(g)
	channels, changed := map[string]*[]slot{}, map[string]*[]lineup.Programme{}
	for id, all := range c.Programmes {
		for _, p := range all {
			b.add(id, p)
		}
		g.programmes -= len(g.channels.Get(id))
		channels[id], changed[id] = nil, &all
	}
	maps.Copy(channels, b.settle())
	g.programmes += b.guide.programmes
	g.version, g.channels, g.changed = c.Version, g.channels.With(channels), g.changed.With(changed)
	g.contents, g.texts = b.guide.contents, b.texts.texts
	g.added += b.guide.programmes
	g.isWhole = false
	return g
}

// A guideBuilder collects programmes.
type guideBuilder struct {
	guide    guide // without its channels and texts
	channels map[string][]slot
	texts    *textsBuilder
	known    map[content]uint32
	size     int // bytes, without the texts

	hasMemory   func(need int64) bool // nil: there is enough
	lacksMemory bool
}

// newGuideBuilder returns a builder without channels, whose contents and texts begin with those of an earlier guide.
func newGuideBuilder(earlier guide) *guideBuilder {
	return &guideBuilder{guide: guide{contents: earlier.contents}, channels: map[string][]slot{},
		texts: newTextsBuilder(earlier.texts), known: map[content]uint32{},
		size: contentCost*len(earlier.contents) + slotCost*earlier.programmes}
}

func (b *guideBuilder) isFull() bool { return b.lacksMemory || b.size+b.texts.size() > maxGuide }

func (b *guideBuilder) add(id string, p lineup.Programme) {
	g, start, end := &b.guide, p.Start.Unix(), p.End.Unix()
	if start < 0 || end <= start || end > math.MaxUint32 || b.isFull() {
		return
	}
	c := content{b.texts.add(p.Title), b.texts.add(p.Subtitle), b.texts.addCategories(p.Categories), p.Image, p.Age}
	n, ok := b.known[c]
	if !ok {
		n = uint32(len(g.contents))
		b.known[c] = n
		g.contents = append(g.contents, c)
		b.size += contentCost
	}
	slots := b.channels[id]
	if slots == nil {
		b.size += len(id) + channelCost
	}
	b.channels[id] = append(slots, slot{uint32(start), uint32(end), n})
	g.programmes++
	b.size += slotCost
	if g.programmes%checkEvery == 0 && b.hasMemory != nil {
		b.lacksMemory = !b.hasMemory(copies * int64(b.size+b.texts.size()))
	}
}

// build returns a whole guide.
func (b *guideBuilder) build() guide {
	channels, t := b.settle(), b.texts
	g := b.guide
	g.channels = g.channels.With(channels)
	g.contents, g.texts = withRoom(g.contents), texts{withRoom(t.shown), withRoom(t.folded), withRoom(t.ends)}
	return g
}

// settle returns the slots of each channel as a guide has them, and counts only those from then on.
func (b *guideBuilder) settle() map[string]*[]slot {
	all := make(map[string]*[]slot, len(b.channels))
	for id, slots := range b.channels {
		all[id] = new(withoutOverlaps(slots))
		b.guide.programmes -= len(slots) - len(*all[id])
		delete(b.channels, id) // a large guide must not be in memory twice
	}
	return all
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
	all := g.channels.Get(channel.entry.GuideID)
	return all[sort.Search(len(all), func(i int) bool { return int64(all[i].end) > at }):]
}
