package apps

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"html"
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
	version, contentType string
	size                 int64 // bytes of text
	rows                 []row // in the order of the text
	set                  *pieces.Set
	replaced             *loadcache.Cache // of [Server.linesWithLogos] and [Server.linesForChildren]
}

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

// readEdition reads the origin's EPG, and compresses the pieces that an earlier edition lacks. That may be nil.
func (s *Server) readEdition(ctx context.Context, zone *time.Location, earlier *edition) (*edition, error) {
	resp, err := fetch(ctx, s.opts.Edge, GuidePath)
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	var known *pieces.Set
	if earlier != nil {
		known = earlier.set
	}
	c := &cutter{zone: zone, builder: s.newBuilder(known)}
	if err := eachLine(ctx, resp, c.add); err != nil {
		return nil, err
	}
	c.flush()
	if c.err != nil {
		return nil, c.err
	}
	s.metrics.wroteEPG(c.builder.Compressed, c.builder.Reused)
	return &edition{version: versionOf(resp), contentType: resp.Get("Content-Type"), size: c.size, rows: c.rows,
		set: c.builder.Set(), replaced: loadcache.New(loadcache.Options{Bytes: maxLogoLines})}, nil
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
	size    int64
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

// flush ends a row.
func (c *cutter) flush() {
	text, span := c.text, c.span
	c.text, c.span = c.text[:0], rowSpan{}
	if len(text) == 0 || c.err != nil {
		return
	}
	if len(c.rows) == maxRows {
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
	c.size += int64(len(text))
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
