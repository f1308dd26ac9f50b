package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/base/cowmap"
	"weir/internal/base/ordered"
	"weir/origin/catalog/internal/guide"
)

// A census has what depends on all channels. It follows their changes, and counts all anew when the programmes of one run
// out. One goroutine uses it.
type census struct {
	of       cowmap.Map[*channel] // the table's
	byKey    []*channel           // those, as by compareKeys
	byEnd    []*channel           // those that XMLTV has, as by compareEnds
	hasGuide bool

	from, until        time.Time // the totals hold in between; until is zero if no programmes will run out
	listed, withoutEPG int
	unknown            []*channel // by name: those for whose EPG ID XMLTV has nothing that is still to end

	wanted   map[string]time.Duration // as [guide.Wants.Channels]
	revision uint64                   // of that, as it was last handed out
	differs  bool                     // it has other keys since
	added    []string                 // these are new in the latest revision
}

// update makes it the census of a view.
func (s *census) update(v *view, now time.Time) {
	table := v.table.snapshot()
	var gone, added []*channel
	for _, name := range table.Differences(s.of) {
		if c := s.of.Get(name); c != nil {
			gone = append(gone, c)
		}
		if c := table.Get(name); c != nil {
			added = append(added, c)
		}
	}
	s.of, s.byKey = table, ordered.Patch(s.byKey, gone, added, compareKeys)
	s.byEnd = patchSome(s.byEnd, gone, added, func(c *channel) bool { return c.filed != nil }, compareEnds)
	for _, c := range slices.Concat(gone, added) {
		s.want(c.key)
	}
	s.count(gone, added)
	now = now.Round(0) // programmes end by the date, which may jump
	if s.from.IsZero() || now.Before(s.from) || !s.until.IsZero() && !now.Before(s.until) || s.hasGuide != (v.guide != nil) {
		s.from, s.until, s.hasGuide = now, time.Time{}, v.guide != nil
		s.listed, s.withoutEPG, s.unknown = 0, 0, nil
		s.count(nil, s.byKey)
	}
}

// keptPast returns for how long a channel needs the programmes that a source has dropped.
func (c *channel) keptPast() time.Duration { return c.past() + time.Hour + c.shift }

// compareKeys puts first, among the channels with one key, that which needs the longest past.
func compareKeys(a, b *channel) int {
	if by := strings.Compare(a.key, b.key); by != 0 {
		return by
	}
	return cmp.Or(cmp.Compare(b.keptPast(), a.keptPast()), compareNames(a, b))
}

func compareEnds(a, b *channel) int {
	return cmp.Or(a.filed.Ends().Compare(b.filed.Ends()), compareNames(a, b))
}

// want notes what the channels now need of a key in XMLTV.
func (s *census) want(key string) {
	if s.wanted == nil {
		s.wanted = map[string]time.Duration{}
	}
	_, wasWanted := s.wanted[key]
	i, isWanted := slices.BinarySearchFunc(s.byKey, key, func(c *channel, key string) int { return strings.Compare(c.key, key) })
	if isWanted {
		s.wanted[key] = s.byKey[i].keptPast()
	} else {
		delete(s.wanted, key)
	}
	if isWanted != wasWanted && !s.differs {
		s.differs, s.added = true, nil
	}
	if isWanted && !wasWanted {
		s.added = append(s.added, key)
	}
}

// count takes some channels out of the totals, and adds others.
func (s *census) count(gone, added []*channel) {
	for _, c := range gone {
		s.add(c, -1)
	}
	for _, c := range added {
		s.add(c, 1)
		s.noteEnd(c.filed.Ends())
		if len(c.told) > 0 {
			s.noteEnd(c.told[len(c.told)-1].End)
		}
	}
	isUnknown := func(c *channel) bool {
		return s.hasGuide && c.chosen && !c.wantsNoGuide() && c.filed.Ends().Before(s.from)
	}
	s.unknown = patchSome(s.unknown, gone, added, isUnknown, compareNames)
}

func (s *census) add(c *channel, times int) {
	if !c.Hidden {
		s.listed += times
	}
	if c.lacksEPG(s.from) {
		s.withoutEPG += times
	}
}

// noteEnd notes when the programmes of a channel's source run out.
func (s *census) noteEnd(end time.Time) {
	if !end.Before(s.from) && (s.until.IsZero() || end.Before(s.until)) {
		s.until = end
	}
}

// guideEnd returns when the last programme of XMLTV ends, in Unix seconds, or 0.
func (s *census) guideEnd() int64 {
	if len(s.byEnd) == 0 {
		return 0
	}
	return max(s.byEnd[len(s.byEnd)-1].filed.Ends().Unix(), 0)
}

// warningOfIDs returns the warning about the channels with unknown EPG IDs, or "" for none.
func (s *census) warningOfIDs() string {
	if len(s.unknown) == 0 {
		return ""
	}
	var some []string
	for _, c := range s.unknown[:min(len(s.unknown), 5)] {
		some = append(some, c.Name+" ("+c.GuideID+")")
	}
	return fmt.Sprintf("catalog.guide has no programme from now on for the guide_id of these channels (%d): %s", len(s.unknown), strings.Join(some, ", "))
}

// wants returns what the channels need of XMLTV. That holds until the next update.
func (s *census) wants(from *Contents) guide.Wants {
	if s.differs {
		s.revision++
	}
	w := guide.Wants{Sources: from.guides(), Hosts: from.GuideHosts, Zone: cmp.Or(from.Zone, time.UTC), Languages: from.Languages,
		Every: cmp.Or(from.GuideEvery, 6*time.Hour), Limit: cmp.Or(from.GuideLimit, 2<<30), Channels: s.wanted, Revision: s.revision, Added: s.added}
	s.differs = false
	return w
}
