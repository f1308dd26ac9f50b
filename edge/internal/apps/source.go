package apps

import (
	"bytes"
	"context"

	"weir/internal/base/loadcache"
	"weir/internal/protocol/lineup"
)

// These are bytes of memory.
const (
	maxGuides     = 32 << 20 // for the EPGs of single channels
	programmeCost = 144      // beside its texts
)

// Poster returns the poster of a series, or that of an episode if the viewer may not request the former.
func (v *Viewer) Poster(s *lineup.Set, episode *lineup.Entry) string { return v.cover(s, episode) }

// Backdrop returns the backdrop of a series, or "" if it is stored with an episode that the viewer may not request.
func (v *Viewer) Backdrop(s *lineup.Set) string {
	if isOwnImage(s.Backdrop) && !v.Opens(s.Backdrop) {
		return ""
	}
	return s.Backdrop
}

// Lineup returns the last good lineup, and waits for the origin if there is none.
func (s *Server) Lineup(ctx context.Context) (*lineup.Lineup, error) { return s.opts.Lineups.Get(ctx) }

// Programmes returns the EPG of one channel, with its descriptions. Viewers share it, so the caller must not change it.
func (s *Server) Programmes(ctx context.Context, channel string) ([]lineup.Programme, error) {
	path := lineup.GuideDir + channel + ".json"
	resp, err := fetch(ctx, s.opts.Edge, path)
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	return loadcache.Compute(ctx, s.guides, path+versionOf(resp), func() (_ []lineup.Programme, size int64, _ error) {
		var g lineup.Guide
		if err := readJSON(ctx, path, resp, &g); err != nil {
			return nil, 0, err
		}
		for _, p := range g.Programmes {
			size += int64(programmeCost + len(p.Title) + len(p.Description))
		}
		return g.Programmes, size, nil
	})
}

// ScanGuide calls add with each programme of the whole EPG, without its description, unless that still has the known
// version. It returns the present version.
func (s *Server) ScanGuide(ctx context.Context, known GuideVersion, add func(guideID string, p lineup.Programme)) (GuideVersion, error) {
	resp, err := fetch(ctx, s.opts.Edge, GuidePath)
	if err != nil {
		return GuideVersion{}, err
	}
	defer resp.Close()
	tag := resp.Get("ETag")
	if tag == known.Tag && tag != "" {
		return known, nil
	}
	o := newOutliner()
	err = eachLine(ctx, resp, func(line []byte) {
		id, _ := o.add(line)
		if p, ok := lineup.ProgrammeIn(line); ok {
			add(id, p)
		}
	})
	return GuideVersion{Tag: tag, Sections: o.sections}, err
}

// GuideChanges are what a version of the EPG changes in an earlier one.
type GuideChanges struct {
	Version    GuideVersion
	Programmes map[string][]lineup.Programme // all of each channel that has others or none now, without descriptions
}

// GuideChanges returns what the origin's EPG changes in a known one, or nil if that takes [Server.ScanGuide].
func (s *Server) GuideChanges(ctx context.Context, known GuideVersion) *GuideChanges {
	c := s.fetchChanges(ctx, known)
	if c == nil {
		return nil
	}
	programmes := map[string][]lineup.Programme{}
	for id := range c.gone {
		programmes[id] = nil
	}
	for run, text := range c.texts {
		id := run.GuideID
		if id == "" {
			continue
		}
		programmes[id] = nil
		for line := range bytes.Lines(text) {
			if p, ok := lineup.ProgrammeIn(line); ok {
				programmes[id] = append(programmes[id], p)
			}
		}
	}
	return &GuideChanges{c.version, programmes}
}
