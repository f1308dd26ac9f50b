package apps

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"html"
	"iter"
	"maps"
	"sync"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/protocol/lineup"
	"weir/internal/storage/pieces"
	"weir/internal/storage/spill"
)

const (
	xmltvTime = "20060102150405 -0700"
	maxRows   = 500_000   // a channel usually has three
	keepFree  = 256 << 20 // bytes of the disk
)

// An edition is one version of the origin's EPG in one time zone, in pieces that belong to one channel each. It never
// changes.
type edition struct {
	version     GuideVersion
	contentType string
	ends        int64               // when the last programme does, in Unix seconds
	set         *pieces.Set[legend] // with a group for each section of the version
	replaced    *loadcache.Cache    // of [Server.linesWithLogos] and [Server.linesForChildren]
	forChildren *sync.Map           // the last set of each age limit; the editions of a zone share it
}

// A legend describes the pieces of a section. It is saved with them, and has all channels, so it says nothing about rights.
type legend struct {
	Outline GuideSection
	Rows    []row // one for each piece
	Ends    int64 // as that of an edition
}

// A group has the pieces of a section.
type group = pieces.Group[legend]

// newEdition returns the edition that follows an earlier one, which may be nil.
func newEdition(about savedEdition, set *pieces.Set[legend], earlier *edition) *edition {
	e := &edition{version: GuideVersion{Tag: about.Tag, Read: about.Read}, contentType: about.ContentType, set: set,
		replaced: loadcache.New(loadcache.Options{Bytes: maxLogoLines}), forChildren: &sync.Map{}}
	if earlier != nil {
		e.forChildren = earlier.forChildren
	}
	for _, g := range set.Groups {
		e.version.Sections = append(e.version.Sections, g.About.Outline)
		e.ends = max(e.ends, g.About.Ends)
	}
	return e
}

// rows yields the pieces in the order of the text, each with its row.
func (e *edition) rows(yield func(row, *pieces.Piece) bool) {
	for _, g := range e.set.Groups {
		for i, r := range g.About.Rows {
			if !yield(r, g.Pieces[i]) {
				return
			}
		}
	}
}

func (e *edition) isLarge() bool { return e != nil && e.version.IsLarge() }

// isOver reports whether it has no programme that is still to end.
func (e *edition) isOver() bool { return e.ends <= time.Now().Unix() }

// A row says to whom a piece belongs.
type row struct {
	Kind    rowKind
	GuideID string
	Span    rowSpan
}

type rowKind uint8

const (
	frameRow     rowKind = iota // all viewers get it
	channelRow                  // the line of a channel
	programmeRow                // some of its programmes
)

// readEdition returns the origin's EPG. It writes only the pieces that an earlier edition lacks, which may be nil. Of a
// large EPG it also fetches only those, unless they are many.
func (s *Server) readEdition(ctx context.Context, zone *time.Location, earlier *edition) (*edition, error) {
	if earlier.isLarge() && !earlier.set.HasFailed() {
		if c := s.fetchChanges(ctx, earlier.version); c != nil {
			if e, err := s.changeEdition(zone, earlier, c); err == nil { // else the disk has lost a piece, or fails below too
				return e, nil
			}
		}
	}
	resp, err := fetch(ctx, s.opts.Edge, GuidePath)
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	if earlier.is(versionOf(resp)) {
		return earlier, nil
	}
	c, o := s.newCutter(zone, earlier), newOutliner()
	var groups []*group
	err = eachLine(ctx, resp, func(line []byte) {
		if _, begins := o.add(line); begins {
			groups = append(groups, c.begin())
		}
		c.add(line)
	})
	if err != nil {
		return nil, err
	}
	for i, g := range groups {
		g.About.Outline = o.sections[i]
	}
	return s.finishEdition(c, groups, savedEdition{Tag: versionOf(resp), ContentType: resp.Get("Content-Type")}, earlier)
}

// is reports whether an edition, which may be nil, has a version and can be read.
func (e *edition) is(tag string) bool { return e != nil && e.version.Tag == tag && !e.set.HasFailed() }

// changeEdition returns an edition with some changes. It looks only at the rows of the sections that differ.
func (s *Server) changeEdition(zone *time.Location, earlier *edition, changed *changes) (*edition, error) {
	if earlier.is(changed.version.Tag) {
		return earlier, nil
	}
	c, groups := s.newCutter(zone, earlier), make([]*group, len(changed.version.Sections))
	replaced := make(map[lineup.Run]*group, len(earlier.set.Groups))
	for _, g := range earlier.set.Groups {
		replaced[g.About.Outline.Sum] = g
	}
	for i, section := range changed.version.Sections {
		if g := replaced[section.Sum]; g != nil {
			groups[i] = g
			c.builder.Keep(g)
			delete(replaced, section.Sum)
		}
	}
	programmes := programmesIn(maps.Values(replaced))
	for i, section := range changed.version.Sections {
		if groups[i] != nil {
			continue
		}
		groups[i] = c.begin()
		groups[i].About.Outline = section
		c.addAll(changed.texts[section.Sum])
		for _, run := range section.Runs {
			if text, differs := changed.texts[run]; differs {
				c.addAll(text)
			} else {
				c.keep(programmes[run.GuideID])
			}
		}
	}
	return s.finishEdition(c, groups, savedEdition{Tag: changed.version.Tag, ContentType: earlier.contentType}, earlier)
}

// A keyedRow is a row of the earlier edition with the key of its piece.
type keyedRow struct {
	row
	key pieces.Key
}

// programmesIn returns the rows with programmes, by guide ID.
func programmesIn(groups iter.Seq[*group]) map[string][]keyedRow {
	all := map[string][]keyedRow{}
	for g := range groups {
		for i, r := range g.About.Rows {
			if r.Kind == programmeRow {
				all[r.GuideID] = append(all[r.GuideID], keyedRow{r, g.Pieces[i].Key()})
			}
		}
	}
	return all
}

// finishEdition makes an edition of some groups, the new ones of which are a cutter's. It saves that.
func (s *Server) finishEdition(c *cutter, groups []*group, about savedEdition, earlier *edition) (*edition, error) {
	c.flush()
	if c.err != nil {
		return nil, c.err
	}
	set, err := c.builder.Finish(groups)
	if err != nil {
		return nil, fmt.Errorf("write the EPG to cluster.state_dir: %w", err)
	}
	s.metrics.wroteEPG(c.builder.Compressed, c.builder.Reused)
	about.Zone, about.Read = c.zone.String(), time.Now()
	s.saveEdition(c.zone, set, about)
	return newEdition(about, set, earlier), nil
}

func (s *Server) newCutter(zone *time.Location, earlier *edition) *cutter {
	var known *pieces.Set[legend]
	if earlier != nil {
		known = earlier.set
	}
	if disk, saves := s.diskOf(zone); saves {
		return &cutter{zone: zone, builder: pieces.NewSavingBuilder(disk, known)}
	}
	return &cutter{zone: zone, builder: s.newBuilder(known)}
}

func (s *Server) newBuilder(earlier *pieces.Set[legend]) *pieces.Builder[legend] {
	return pieces.NewBuilder(spill.Disk{Dir: s.dir(), KeepFree: keepFree}, earlier)
}

// noRoom explains an error of a builder, which names the origin's directory.
func noRoom(err error) error {
	return fmt.Errorf("the EPG is too large for the memory, and needs room in cluster.state_dir: %w", cmp.Or(errors.Unwrap(err), err))
}

// A cutter makes rows of the lines of an EPG. The origin writes each channel and each programme as one line, and the
// programmes of a channel together.
type cutter struct {
	zone    *time.Location
	builder *pieces.Builder[legend]
	group   *group // which gets the rows
	rows    int    // how many it has made
	err     error  // the first one; no row is added after it

	// These describe the next row.
	text      []byte
	kind      rowKind
	span      rowSpan
	escapedID string
	guideID   string
	ends      time.Time // it takes no programme from then on; zero: it is not a channel's first
}

// begin returns a new group for the following lines.
func (c *cutter) begin() *group {
	c.flush()
	c.group = &group{}
	return c.group
}

func (c *cutter) addAll(lines []byte) {
	for line := range bytes.Lines(lines) {
		c.add(line)
	}
}

func (c *cutter) add(line []byte) {
	kind, id := ownerOf(line)
	switch {
	case kind != c.kind || string(id) != c.escapedID || kind == channelRow:
		c.flush()
		c.kind, c.escapedID = kind, string(id)
		c.guideID = html.UnescapeString(c.escapedID)
		c.ends = time.Time{}
		if kind == programmeRow {
			c.ends = lineup.FirstPieceEnds(c.guideID, startOf(line))
		}
	case !c.ends.IsZero() && !startOf(line).Before(c.ends):
		c.flush()
		c.ends = time.Time{}
	case len(c.text) >= lineup.MaxPiece:
		c.flush()
	}
	c.text = append(c.text, line...)
	if kind == programmeRow {
		c.span.add(line)
	}
}

// keep adds rows of the earlier edition.
func (c *cutter) keep(rows []keyedRow) {
	c.flush()
	c.kind, c.escapedID = frameRow, ""
	for _, r := range rows {
		kept, err := c.builder.Reuse([]pieces.Key{r.key})
		if err != nil {
			c.err = cmp.Or(c.err, err)
			return
		}
		c.put(r.row, kept[0])
	}
}

// put adds a row to the group.
func (c *cutter) put(r row, piece *pieces.Piece) {
	g := c.group
	g.Pieces, g.About.Rows = append(g.Pieces, piece), append(g.About.Rows, r)
	g.About.Ends = max(g.About.Ends, r.Span.To)
	c.rows++
}

// flush ends a row.
func (c *cutter) flush() {
	text, span := c.text, c.span
	c.text, c.span = c.text[:0], rowSpan{}
	if len(text) == 0 || c.err != nil {
		return
	}
	if c.rows >= maxRows {
		c.err = fmt.Errorf("the EPG has more than %d channels and runs of their programmes", maxRows)
		return
	}
	piece, err := c.builder.Add(pieces.KeyOf(text), func() ([]byte, error) {
		if c.kind == programmeRow && !isUTC(c.zone) {
			for line := range bytes.Lines(text) {
				moveTo(c.zone, valueOf(line, ` start="`))
				moveTo(c.zone, valueOf(line, ` stop="`))
			}
		}
		return text, nil
	})
	if err != nil {
		c.err = noRoom(err)
		return
	}
	c.put(row{c.kind, c.guideID, span}, piece)
}

// ownerOf returns the kind of a line, and the escaped ID of its channel.
func ownerOf(line []byte) (rowKind, []byte) {
	switch {
	case bytes.HasPrefix(line, []byte("<programme")):
		return programmeRow, valueOf(line, ` channel="`)
	case bytes.HasPrefix(line, []byte("<channel")):
		return channelRow, valueOf(line, ` id="`)
	}
	return frameRow, nil
}

// startOf returns when a programme starts, or zero.
func startOf(line []byte) time.Time {
	start, _ := time.Parse(xmltvTime, string(valueOf(line, ` start="`))) // the origin wrote it
	return start
}

// stopOf returns when a programme ends, or zero.
func stopOf(line []byte) time.Time {
	stop, _ := time.Parse(xmltvTime, string(valueOf(line, ` stop="`))) // the origin wrote it
	return stop
}

// moveTo overwrites a time of XMLTV with the same time in a zone.
func moveTo(zone *time.Location, text []byte) {
	if t, err := time.Parse(xmltvTime, string(text)); err == nil {
		copy(text, t.In(zone).Format(xmltvTime))
	}
}
