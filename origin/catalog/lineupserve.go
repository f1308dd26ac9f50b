package catalog

import (
	"cmp"
	"encoding/json"
	"strings"
	"sync"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// pieceLife is how long caches may keep a piece of the lineup. It never changes, and edges fetch it at about one time.
const pieceLife = time.Minute

// A servedLineup is one version of the lineup in all its forms. Each is rendered at the first call.
type servedLineup struct {
	*lineup.Lineup
	hashes, all, whole func() *rendering
}

func newServedLineup(l *lineup.Lineup) *servedLineup {
	once := func(text func() []byte) func() *rendering {
		return sync.OnceValue(func() *rendering { return newRendering(text()) })
	}
	return &servedLineup{
		Lineup: l,
		hashes: once(func() []byte { return jsonWithMarkup(l.Hashes()) }),
		whole:  once(func() []byte { return l.AsOnePiece().Text() }),
		all: once(func() (text []byte) {
			for _, p := range l.Pieces {
				text = append(text, p.Text()...)
			}
			return text
		}),
	}
}

// pieceAt returns the piece of a path, or nil. l may be nil.
func (l *servedLineup) pieceAt(path string) *lineup.Piece {
	hash := strings.TrimSuffix(strings.TrimPrefix(path, lineup.PiecesDir), ".json")
	if l == nil || lineup.PiecePath(hash) != path {
		return nil
	}
	return l.PiecesByHash()[hash]
}

// respondWithLineup serves [lineup.Path], and what is below [lineup.PiecesDir].
func (v *view) respondWithLineup(req *web.Request) (*web.Response, error) {
	resp, maxAge := newResponse("application/json", "1"), cmp.Or(v.contents.MaxAge, usualMaxAge)
	p := v.memo.lineups.peek().pieceAt(req.Path) // a newer lineup may lack what the hashes have just named
	if p != nil {
		return newRendering(p.Text()).respond(req, resp, pieceLife, ""), nil
	}
	l, err := v.lineup()
	if err != nil {
		return nil, err
	}
	switch req.Path {
	case lineup.HashesPath: // an edge has its last lineup to go on with, and would take a stale copy for a confirmation of that
		return l.hashes().respond(req, resp, maxAge, staleIfError), nil
	case lineup.Path:
		return l.whole().respond(req, resp, maxAge, staleWhileRevalidate+staleIfError), nil
	case lineup.AllPath: // edges take it only if it is newer than what they have
		return l.all().respond(req, resp, time.Second, staleIfError), nil
	}
	if p := l.pieceAt(req.Path); p != nil {
		return newRendering(p.Text()).respond(req, resp, pieceLife, ""), nil
	}
	return response.NotFound("no_such_page", "the lineup has changed: "+lineup.HashesPath+" leads to its pieces", time.Second), nil
}

// guideOf returns the response for a path below [lineup.GuideDir], or nil if that names no listed channel. Nothing is kept:
// edges cache it, and all channels together may have hundreds of megabytes.
func (v *view) guideOf(req *web.Request, now time.Time) *web.Response {
	name, ok := strings.CutSuffix(strings.TrimPrefix(req.Path, lineup.GuideDir), ".json")
	c := v.channels.Get(name)
	if !ok || c == nil || c.Hidden {
		return nil
	}
	g, hour := lineup.Guide{Programmes: []lineup.Programme{}}, now.Truncate(time.Hour)
	for _, p := range v.listed(c, hour.Add(-c.past()), hour.Add(ahead)) {
		g.Programmes = append(g.Programmes, lineup.Programme{Title: p.Title, Description: p.Description, Start: p.Start.UTC(), End: p.End.UTC()})
	}
	text, err := json.Marshal(g)
	if err != nil {
		panic("BUG: catalog: " + err.Error()) // only a year beyond 9999 fails
	}
	resp := newResponse("application/json", "1")
	resp.Body = web.Bytes(text)
	return finish(req, resp, cmp.Or(v.contents.MaxAge, usualMaxAge), staleWhileRevalidate+staleIfError, hashOf(text))
}
