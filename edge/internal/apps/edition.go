package apps

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"html"
	"strings"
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
	size        int64 // bytes of text
	ends        int64 // when the last programme does, in Unix seconds
	rows        []row // in the order of the text
	set         *pieces.Set
	replaced    *loadcache.Cache // of [Server.linesWithLogos] and [Server.linesForChildren]
	forChildren *sync.Map        // the last *pieces.Set of each age limit; the editions of a zone share it
}

// newEdition returns the edition that follows an earlier one, which may be nil.
func newEdition(version GuideVersion, contentType string, rows []row, set *pieces.Set, earlier *edition) *edition {
	e := &edition{version: version, contentType: contentType, rows: rows, set: set,
		replaced: loadcache.New(loadcache.Options{Bytes: maxLogoLines}), forChildren: &sync.Map{}}
	if earlier != nil {
		e.forChildren = earlier.forChildren
	}
	for _, r := range rows {
		e.size += r.piece.Size()
		e.ends = max(e.ends, r.span.to)
	}
	return e
}

func (e *edition) isLarge() bool { return e != nil && e.size > largeEPG }

// isOver reports whether it has no programme that is still to end.
func (e *edition) isOver() bool { return e.ends <= time.Now().Unix() }

// A row says to whom a piece belongs.
type row struct {
	kind    rowKind
	guideID string
	piece   *pieces.Piece
	span    rowSpan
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
	c := s.newCutter(zone, earlier)
	var runs runSummer
	err = eachLine(ctx, resp, func(line []byte) {
		runs.add(line)
		c.add(line)
	})
	if err != nil {
		return nil, err
	}
	return s.finishEdition(c, GuideVersion{Tag: versionOf(resp), Runs: runs.all()}, resp.Get("Content-Type"), earlier)
}

// is reports whether an edition, which may be nil, has a version and can be read.
func (e *edition) is(tag string) bool { return e != nil && e.version.Tag == tag && !e.set.HasFailed() }

// changeEdition returns an edition with some changes.
func (s *Server) changeEdition(zone *time.Location, earlier *edition, changed *changes) (*edition, error) {
	if earlier.is(changed.version.Tag) {
		return earlier, nil
	}
	if changed.outline.Head == "" {
		return nil, errors.New("the EPG was damaged meanwhile")
	}
	programmes := map[string][]row{}
	for _, r := range earlier.rows {
		if r.kind == programmeRow {
			programmes[r.guideID] = append(programmes[r.guideID], r)
		}
	}
	c := s.newCutter(zone, earlier)
	for line := range strings.Lines(changed.outline.Head) {
		c.add([]byte(line))
	}
	for _, run := range changed.outline.Runs {
		text, differs := changed.texts[run.GuideID]
		if !differs {
			c.keep(programmes[run.GuideID])
		}
		for line := range bytes.Lines(text) {
			c.add(line)
		}
	}
	for line := range strings.Lines(changed.outline.Foot) {
		c.add([]byte(line))
	}
	return s.finishEdition(c, changed.version, earlier.contentType, earlier)
}

// finishEdition makes an edition of a cutter's rows, and saves it.
func (s *Server) finishEdition(c *cutter, version GuideVersion, contentType string, earlier *edition) (*edition, error) {
	c.flush()
	if c.err != nil {
		return nil, c.err
	}
	set, err := c.builder.Finish()
	if err != nil {
		return nil, fmt.Errorf("write the EPG to cluster.state_dir: %w", err)
	}
	s.metrics.wroteEPG(c.builder.Compressed, c.builder.Reused)
	version.Read = time.Now()
	e := newEdition(version, contentType, c.rows, set, earlier)
	s.saveEdition(c.zone, e)
	return e, nil
}

func (s *Server) newCutter(zone *time.Location, earlier *edition) *cutter {
	var known *pieces.Set
	if earlier != nil {
		known = earlier.set
	}
	if disk, saves := s.diskOf(zone); saves {
		return &cutter{zone: zone, builder: pieces.NewSavingBuilder(disk, known)}
	}
	return &cutter{zone: zone, builder: s.newBuilder(known)}
}

func (s *Server) newBuilder(earlier *pieces.Set) *pieces.Builder {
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
	builder *pieces.Builder
	rows    []row
	err     error // the first one; no row is added after it

	// These describe the next row.
	text      []byte
	kind      rowKind
	span      rowSpan
	escapedID string
	guideID   string
	ends      time.Time // it takes no programme from then on; zero: it is not a channel's first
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
func (c *cutter) keep(rows []row) {
	c.flush()
	c.kind, c.escapedID = frameRow, ""
	for _, r := range rows {
		kept, err := c.builder.Reuse([]pieces.Key{r.piece.Key()})
		if err != nil {
			c.err = cmp.Or(c.err, err)
			return
		}
		r.piece = kept[0]
		c.rows = append(c.rows, r)
	}
}

// flush ends a row.
func (c *cutter) flush() {
	text, span := c.text, c.span
	c.text, c.span = c.text[:0], rowSpan{}
	if len(text) == 0 || c.err != nil {
		return
	}
	if len(c.rows) >= maxRows {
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
	c.rows = append(c.rows, row{c.kind, c.guideID, piece, span})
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
