package apps

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"html"
	"maps"
	"slices"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/protocol/lineup"
	"weir/internal/storage/pieces"
)

// A child's lists have only the times of the programmes above their age limit.

// A rowSpan says what a row's programmes have in common.
type rowSpan struct {
	From, To int64 // Unix seconds
	Age      uint8 // of the highest rating
}

// add takes in the line of a programme.
func (s *rowSpan) add(line []byte) {
	start, end := startOf(line).Unix(), stopOf(line).Unix()
	if s.To == 0 {
		s.From = start
	}
	s.From, s.To, s.Age = min(s.From, start), max(s.To, end), max(s.Age, lineup.AgeIn(line))
}

// linesForChildren returns what replaces the rows that have programmes above an age limit.
func (s *Server) linesForChildren(ctx context.Context, e *edition, l *lineup.Lineup, limit int) (map[*pieces.Piece]*pieces.Piece, error) {
	return loadcache.Compute(ctx, e.replaced, fmt.Sprint(l.Version, " up to ", limit), func() (map[*pieces.Piece]*pieces.Piece, int64, error) {
		channels := make(map[string]*lineup.Entry, len(l.Channels))
		for _, c := range l.Channels {
			channels[c.GuideID] = c
		}
		stored, _ := e.forChildren.Load(limit)
		earlier, _ := stored.(*pieces.Set[legend]) // or nil
		b, rows := s.newBuilder(earlier), map[*pieces.Piece]*pieces.Piece{}
		for r, piece := range e.rows {
			c := channels[r.GuideID]
			if r.Kind != programmeRow || c == nil || max(int(r.Span.Age), c.Stricter.During(r.Span.From, r.Span.To)) <= limit {
				continue
			}
			key := pieces.KeyOf(fmt.Appendf(nil, "%x %q %v", piece.Key(), c.Title, c.Stricter))
			locked, err := b.Add(key, func() ([]byte, error) {
				text, err := piece.AppendText(nil)
				return withoutLocked(text, c, limit), err
			})
			if err != nil {
				return nil, 0, fmt.Errorf("make a child's EPG in cluster.state_dir: %w", err)
			}
			rows[piece] = locked
		}
		set, err := b.Finish([]*group{{Pieces: slices.Collect(maps.Values(rows))}})
		if err != nil {
			return nil, 0, fmt.Errorf("make a child's EPG in cluster.state_dir: %w", err)
		}
		e.forChildren.Store(limit, set)
		s.metrics.wroteEPG(b.Compressed, b.Reused)
		return rows, int64(len(rows) * logoLineCost), nil
	})
}

// withoutLocked returns lines of a channel's programmes, in which those above an age limit have only the channel's title.
func withoutLocked(text []byte, c *lineup.Entry, limit int) (out []byte) {
	for line := range bytes.Lines(text) {
		if max(int(lineup.AgeIn(line)), c.Stricter.During(startOf(line).Unix(), stopOf(line).Unix())) <= limit {
			out = append(out, line...)
			continue
		}
		out = fmt.Appendf(out, "<programme start=\"%s\" stop=\"%s\" channel=\"%s\"><title>%s</title></programme>\n",
			valueOf(line, ` start="`), valueOf(line, ` stop="`), valueOf(line, ` channel="`), html.EscapeString(c.Title))
	}
	return out
}

// entryForChild returns a channel's entry in a page, where a programme above an age limit has only the channel's title.
func entryForChild(text json.RawMessage, c *lineup.Entry, limit int) (json.RawMessage, error) {
	var entry map[string]json.RawMessage
	if err := json.Unmarshal(text, &entry); err != nil {
		return nil, err
	}
	for _, field := range []string{"now", "next"} {
		if entry[field] == nil {
			continue
		}
		var p struct{ Start, End time.Time }
		err := json.Unmarshal(entry[field], &p)
		if err == nil && c.Stricter.During(p.Start.Unix(), p.End.Unix()) > limit {
			entry[field], err = json.Marshal(lineup.Programme{Title: c.Title, Start: p.Start, End: p.End})
		}
		if err != nil {
			return nil, err
		}
	}
	return json.Marshal(entry)
}
