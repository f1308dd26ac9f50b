package apps

import (
	"cmp"
	"context"
	"time"

	"weir/edge/internal/personal"
	"weir/internal/protocol/lineup"
	"weir/internal/storage/pieces"
	"weir/internal/transport/web"
)

// GuidePath is that of the EPG in XMLTV.
const GuidePath = "/guide.xml"

// guide responds with the XMLTV of the viewer's channels, with times in a zone: some apps ignore their offsets. The
// programmes may be those of the version before the origin's, but the channels follow the lineup and the viewer's rights.
func (s *Server) guide(ctx context.Context, req *web.Request, v *Viewer, l *lineup.Lineup, zone *time.Location) (*web.Response, error) {
	e, err := s.editionIn(ctx, zone)
	if err != nil {
		return nil, err
	}
	channels := v.opened(l.Channels, nil)
	var logos, locked map[*pieces.Piece]*pieces.Piece
	if s.namesOwnLogos(v, channels) {
		if logos, err = s.linesWithLogos(ctx, e, l, v.Site); err != nil {
			return nil, err
		}
	}
	if v.AgeLimit != nil {
		if locked, err = s.linesForChildren(ctx, e, l, *v.AgeLimit); err != nil {
			return nil, err
		}
	}
	opens := make(map[string]bool, len(channels))
	for _, c := range channels {
		opens[c.GuideID] = true
	}
	var chosen []*pieces.Piece
	for r, piece := range e.rows {
		if r.Kind == frameRow || opens[r.GuideID] {
			chosen = append(chosen, cmp.Or(logos[piece], locked[piece], piece))
		}
	}
	return personal.Join(req, e.contentType, chosen), nil
}

// editionIn returns the EPG in a zone. An earlier or a saved one stands in while the origin starts, fails or is slow.
func (s *Server) editionIn(ctx context.Context, zone *time.Location) (*edition, error) {
	k := s.keeperOf(zone)
	e, isSaved := k.peek()
	if !isSaved || !e.isLarge() || e.isOver() {
		tag, err := s.guideTag(ctx, e)
		if err == nil {
			return k.get(ctx, tag)
		}
		if e == nil || e.isOver() {
			return nil, err
		}
	}
	k.check(ctx, "") // the renewal reports an origin that fails
	return e, nil
}

// guideTag returns the version of the origin's EPG, for one who has an edition or nil. The outline of a large EPG has it
// too, and spares the cache a download of the whole.
func (s *Server) guideTag(ctx context.Context, e *edition) (string, error) {
	if e != nil && !e.isOver() {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, patience)
		defer cancel()
	}
	path := GuidePath
	if e.isLarge() {
		path = lineup.OutlinePath
	}
	resp, err := fetch(ctx, s.opts.Edge, path)
	if err != nil {
		return "", err
	}
	defer resp.Close()
	return versionOf(resp), nil
}

// keeperOf returns the keeper of the EPG in a zone. There is one for UTC, and one for the zone that was last set.
func (s *Server) keeperOf(zone *time.Location) *keeper {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := &s.zoned
	if isUTC(zone) {
		k = &s.utc
	}
	if *k == nil || (*k).zone != zone.String() {
		*k = &keeper{zone: zone.String(), log: s.opts.Lineups.log,
			read: func(ctx context.Context, earlier *edition) (*edition, error) {
				return s.readEdition(ctx, zone, earlier)
			},
			load: func() (*edition, error) { return s.loadEdition(zone) }}
	}
	return *k
}

func isUTC(zone *time.Location) bool { return zone.String() == "UTC" }
