package apps

import (
	"bytes"
	"context"
	"html"
	"time"

	"weir/internal/protocol/lineup"
)

// Poster returns the poster of a series, or that of an episode if the viewer may not request the former.
func (v *Viewer) Poster(s *lineup.Set, episode *lineup.Entry) string { return v.cover(s, episode) }

// Lineup returns the last good lineup, and waits for the origin if there is none.
func (s *Server) Lineup(ctx context.Context) (*lineup.Lineup, error) { return s.opts.Lineups.Get(ctx) }

// Programmes returns the EPG of one channel, with its descriptions.
func (s *Server) Programmes(ctx context.Context, channel string) ([]lineup.Programme, error) {
	var g lineup.Guide
	err := s.fetchJSON(ctx, lineup.GuideDir+channel+".json", &g)
	return g.Programmes, err
}

// ScanGuide calls add with the title and the times of each programme of the whole EPG, unless that still has the known
// version. It returns the present version.
func (s *Server) ScanGuide(ctx context.Context, known string, add func(guideID string, p lineup.Programme)) (version string, _ error) {
	resp, err := fetch(ctx, s.opts.Edge, GuidePath)
	if err != nil {
		return "", err
	}
	defer resp.Close()
	version = resp.Get("ETag")
	if version == known && version != "" {
		return version, nil
	}
	var escapedID, id string // the programmes of a channel stand together
	return version, eachLine(ctx, resp, func(line []byte) {
		p, ok := programmeOf(line)
		if !ok {
			return
		}
		if text := valueOf(line, ` channel="`); string(text) != escapedID {
			escapedID = string(text)
			id = html.UnescapeString(escapedID)
		}
		add(id, p)
	})
}

// programmeOf reads a line of an origin's XMLTV, whose first title is in the preferred language.
func programmeOf(line []byte) (p lineup.Programme, ok bool) {
	const layout = "20060102150405 -0700"
	if !bytes.HasPrefix(line, []byte("<programme")) {
		return p, false
	}
	start, badStart := time.Parse(layout, string(valueOf(line, ` start="`)))
	end, badEnd := time.Parse(layout, string(valueOf(line, ` stop="`)))
	_, title, _ := bytes.Cut(line, []byte("<title"))
	_, title, _ = bytes.Cut(title, []byte(">"))
	title, _, _ = bytes.Cut(title, []byte("<"))
	return lineup.Programme{Title: html.UnescapeString(string(title)), Start: start, End: end}, badStart == nil && badEnd == nil
}
