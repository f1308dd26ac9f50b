package catalog

import (
	"cmp"
	"time"

	"weir/origin/catalog/internal/guide"
)

// noGuide is the guide_id of a channel that is to have no programmes from XMLTV.
const noGuide = "none"

// A Station is a channel of the EPG's sources, whether or not the origin uses it.
type Station = guide.Station

// findStation gives a channel its key in XMLTV, and what XMLTV says of it. g may be nil.
func (c *channel) findStation(g *guide.Guide, entry value) {
	var listed Listing
	if entry.Imported != nil {
		listed = entry.Imported.apply(listed)
	}
	c.chosen = c.GuideID != "" && (listed.GuideID == "" || entry.Own.GuideID != nil)
	id := cmp.Or(c.GuideID, c.Name)
	c.key = guide.Key(id)
	if g == nil || c.wantsNoGuide() {
		return
	}
	found := g.Find(guide.Query{ID: id, Chosen: c.chosen, List: c.List.Name, Shift: c.GuideShift,
		Names: []string{c.GuideName, listed.Title, cmp.Or(c.Title, c.Name)}})
	c.key, c.filed, c.matched, c.shift = found.Key, found.Channel, found.ByName, found.Shift
	c.later = found.Later
}

func (c *channel) wantsNoGuide() bool { return guide.Key(c.GuideID) == noGuide }

// lacksEPG reports whether a listed channel should have programmes from now on, and no source has any.
func (c *channel) lacksEPG(now time.Time) bool {
	isTold := len(c.told) > 0 && c.told[len(c.told)-1].End.After(now)
	return !c.Hidden && !c.wantsNoGuide() && !isTold && len(c.Programmes) == 0 && c.filed.Ends().Before(now)
}

// A Match says how a channel has found its EPG.
type Match struct {
	GuideID string   // its own
	ByName  *Station // what it has found by its name instead; nil: nothing
	Missing bool     // it is listed, and has no programmes from now on
}

// Match returns how a channel has found its EPG.
func (o Overview) Match(channel string) Match {
	c := o.v.table.get(channel)
	if c == nil {
		return Match{}
	}
	return Match{c.GuideID, c.matched, c.lacksEPG(time.Now())}
}

// Stations returns the channels that have programmes in the EPG's sources. Those whose names are most like a title come
// first. The caller must not change them.
func (o Overview) Stations(title string) []*Station {
	if o.v.guide == nil {
		return nil
	}
	return o.v.guide.Like(title)
}
