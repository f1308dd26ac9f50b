package apps

import (
	"context"
	"html"
	"time"

	"weir/internal/base/ordered"
	"weir/internal/protocol/lineup"
)

// With more changes than these, one request for the whole EPG is cheaper than one for each.
const (
	maxChangedSections = 200
	maxChangedRuns     = 100
	maxChangedBytes    = 16 << 20
)

// A GuideVersion says which EPG a reader has. It never changes.
type GuideVersion struct {
	Tag      string
	Sections []GuideSection // in the order of the text
	Read     time.Time      // when an edition was made of it
}

// A GuideSection is a section of a [lineup.Outline].
type GuideSection struct {
	Sum  lineup.Run
	Runs []lineup.Run // of its programmes
}

// IsLarge reports whether the EPG is too long to be read whole after each change.
func (v GuideVersion) IsLarge() bool {
	var size int64
	for _, s := range v.Sections {
		size += s.Sum.Size
	}
	return size > largeEPG
}

// RunsBySection returns the runs of each section, by its sum.
func (v GuideVersion) RunsBySection() map[lineup.Run][]lineup.Run {
	all := make(map[lineup.Run][]lineup.Run, len(v.Sections))
	for _, s := range v.Sections {
		all[s.Sum] = s.Runs
	}
	return all
}

// changes are what a reader of one version of the EPG lacks of the origin's.
type changes struct {
	version GuideVersion
	texts   map[lineup.Run][]byte // of the new runs, and of the new sections without programmes
	gone    map[string]lineup.Run // the former runs of the channels that have no programmes now, by guide ID
	size    int64                 // of the texts
}

// fetchChanges returns what the origin's EPG changes in a known one. It returns nil if the caller should read the whole
// EPG: much has changed, or a part is not to be had. If the origin fails, that reading reports it.
func (s *Server) fetchChanges(ctx context.Context, known GuideVersion) *changes {
	resp, err := fetch(ctx, s.opts.Edge, lineup.OutlinePath)
	if err != nil {
		return nil
	}
	defer resp.Close()
	if versionOf(resp) == known.Tag {
		return &changes{version: known}
	}
	var outline lineup.Outline
	if readJSON(ctx, lineup.OutlinePath, resp, &outline) != nil || len(outline.Sections) == 0 || len(outline.Sections) > maxRows {
		return nil
	}
	c := &changes{version: GuideVersion{Tag: versionOf(resp), Sections: make([]GuideSection, len(outline.Sections))},
		texts: map[lineup.Run][]byte{}, gone: map[string]lineup.Run{}}
	replaced := known.RunsBySection()
	var added []*GuideSection
	for i, sum := range outline.Sections {
		runs, isKnown := replaced[sum]
		delete(replaced, sum)
		c.version.Sections[i] = GuideSection{sum, runs}
		if !isKnown {
			added = append(added, &c.version.Sections[i])
		}
	}
	if len(added) > maxChangedSections {
		return nil
	}
	for _, runs := range replaced {
		for _, run := range runs {
			c.gone[run.GuideID] = run
		}
	}
	if !s.fetchSections(ctx, c, added) {
		return nil
	}
	return c
}

// fetchSections completes some new sections of c, and reports whether it could.
func (s *Server) fetchSections(ctx context.Context, c *changes, added []*GuideSection) bool {
	var changed []lineup.Run
	for _, section := range added {
		var found lineup.RunText
		if s.fetchJSON(ctx, section.Sum.Path(), &found) != nil || len(found.Runs) == 0 && !c.take(section.Sum, found) {
			return false
		}
		section.Runs = found.Runs
		for _, run := range found.Runs {
			if c.gone[run.GuideID] != run {
				changed = append(changed, run)
			}
			delete(c.gone, run.GuideID)
		}
		if len(changed) > maxChangedRuns {
			return false
		}
	}
	for _, run := range changed {
		var found lineup.RunText
		if run.Size > maxChangedBytes-c.size || s.fetchJSON(ctx, run.Path(), &found) != nil || !c.take(run, found) {
			return false
		}
	}
	return true
}

// take adds the text of a run. It reports whether that is the right one, and the texts are still few enough.
func (c *changes) take(run lineup.Run, found lineup.RunText) bool {
	text, sum := []byte(found.XMLTV), lineup.Run{GuideID: run.GuideID}
	sum.Add(text)
	c.texts[run] = text
	c.size += sum.Size
	return sum == run && c.size <= maxChangedBytes
}

// An outliner finds the sections in the lines of a whole EPG, as the origin's outline has them.
type outliner struct {
	sections  []GuideSection
	sectionOf map[string]int // of each channel's line, by its escaped ID
	parts     int            // sections, runs and channels so far. Beyond maxRows it notes no more of them

	// These describe the last line.
	kind      rowKind
	escapedID string
	guideID   string
	channels  int // in its section
}

func newOutliner() *outliner { return &outliner{sectionOf: map[string]int{}} }

// add takes in a line. It returns the guide ID of its channel, and whether a section begins.
func (o *outliner) add(line []byte) (guideID string, begins bool) {
	if len(line) == 0 {
		return "", false
	}
	kind, id := ownerOf(line)
	if kind != o.kind || string(id) != o.escapedID || kind == channelRow || o.sections == nil {
		begins = o.turnTo(kind, string(id))
	}
	s := &o.sections[len(o.sections)-1]
	s.Sum.Add(line)
	if len(s.Runs) > 0 {
		s.Runs[len(s.Runs)-1].Add(line)
	}
	return o.guideID, begins
}

// turnTo goes on to the lines of another kind or channel. It reports whether they begin a section.
func (o *outliner) turnTo(kind rowKind, escapedID string) (begins bool) {
	begins = kind != o.kind || o.sections == nil || kind == channelRow && ordered.EndsBefore(escapedID, o.channels) ||
		kind == programmeRow && o.sectionOf[escapedID] != o.sectionOf[o.escapedID]
	o.kind, o.escapedID, o.guideID = kind, escapedID, html.UnescapeString(escapedID)
	o.parts++
	if o.parts > maxRows {
		return false
	}
	if begins {
		o.sections, o.channels = append(o.sections, GuideSection{}), 0
	}
	switch last := len(o.sections) - 1; kind {
	case channelRow:
		o.sectionOf[escapedID] = last
		o.channels++
	case programmeRow:
		o.sections[last].Runs = append(o.sections[last].Runs, lineup.Run{GuideID: o.guideID})
	}
	return begins
}
