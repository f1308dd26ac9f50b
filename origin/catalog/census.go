package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/origin/catalog/internal/guide"
)

// A census has what takes all channels to work out. It holds until a channel changes, or the programmes of one run out.
// It never changes.
type census struct {
	of          tableState
	from, until time.Time // until is zero if no programmes will run out

	listed, withoutEPG int
	guideEnd           int64  // in Unix seconds; 0: XMLTV has no programme
	unknownIDs         string // warns of channels for whose EPG ID XMLTV has nothing that is still to end

	wanted   map[string]time.Duration // as [guide.Wants.Channels]
	revision uint64                   // of that
}

// next returns the census of a view, which is s if that still holds.
func (s *census) next(v *view, now time.Time) *census {
	now = now.Round(0) // programmes end by the date, which may jump
	state := v.table.state()
	if s.of == state && !now.Before(s.from) && (s.until.IsZero() || now.Before(s.until)) {
		return s
	}
	next := &census{of: state, from: now, wanted: map[string]time.Duration{}, revision: s.revision}
	var unknown []string
	for _, c := range v.table.all() {
		next.count(c)
		if v.guide != nil && c.chosen && !c.wantsNoGuide() && c.filed.Ends().Before(now) {
			unknown = append(unknown, c.Name+" ("+c.GuideID+")")
		}
		next.wanted[c.key] = max(next.wanted[c.key], c.past()+time.Hour+max(c.GuideShift, 0))
	}
	next.unknownIDs = warningOfIDs(unknown)
	if !maps.Equal(next.wanted, s.wanted) {
		next.revision++
	}
	return next
}

// count adds a channel to the totals.
func (s *census) count(c *channel) {
	if !c.Hidden {
		s.listed++
	}
	if c.lacksEPG(s.from) {
		s.withoutEPG++
	}
	s.guideEnd = max(s.guideEnd, c.filed.Ends().Unix())
	s.noteEnd(c.filed.Ends())
	if len(c.told) > 0 {
		s.noteEnd(c.told[len(c.told)-1].End)
	}
}

// noteEnd notes when the programmes of a channel's source run out.
func (s *census) noteEnd(end time.Time) {
	if !end.Before(s.from) && (s.until.IsZero() || end.Before(s.until)) {
		s.until = end
	}
}

// warningOfIDs returns the warning about some channels with their EPG IDs, which it sorts, or "" for none.
func warningOfIDs(all []string) string {
	if len(all) == 0 {
		return ""
	}
	slices.Sort(all)
	return fmt.Sprintf("catalog.guide has no programme from now on for the guide_id of these channels (%d): %s", len(all), strings.Join(all[:min(len(all), 5)], ", "))
}

// wants returns what the channels need of XMLTV.
func (s *census) wants(from *Contents) guide.Wants {
	w := guide.Wants{Sources: from.Guides, Hosts: from.GuideHosts, Zone: cmp.Or(from.Zone, time.UTC), Languages: from.Languages,
		Every: cmp.Or(from.GuideEvery, 6*time.Hour), Limit: cmp.Or(from.GuideLimit, 2<<30), Channels: s.wanted, Revision: s.revision}
	if from.Guide != "" {
		w.Sources = append([]string{from.Guide}, from.Guides...)
	}
	return w
}
