package apps

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"weir/edge/internal/playlistio"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// With more new pieces than these, one request for the whole lineup is cheaper than one for each.
const maxNewPieces = 32

// A lineupFetcher fetches the pieces of the origins' lineup that an edge lacks. Its calls must not overlap.
type lineupFetcher struct {
	edge Edge
	has  lineupCopy // the document that last had the result
}

// A lineupCopy is a document about the lineup, as a cache has it.
type lineupCopy struct {
	path, tag string
	sent      time.Time // when an origin last confirmed it; it may be up to a second earlier
}

func copyIn(path string, resp *web.Response) lineupCopy {
	age, _ := strconv.Atoi(resp.Get("Age")) // without one it is new
	return lineupCopy{path, resp.Get("ETag"), time.Now().Add(-time.Duration(age) * time.Second)}
}

// knows reports whether a copy has nothing new. Caches keep each document for itself, so another one may be older than
// the result, and must not undo what that has changed.
func (f *lineupFetcher) knows(c lineupCopy) bool {
	if c.path != f.has.path {
		return c.sent.Before(f.has.sent.Add(time.Second))
	}
	isSame := c.tag == f.has.tag && c.tag != ""
	if isSame {
		f.has = c
	}
	return isSame
}

// next returns the lineup that follows the last result, which may be nil.
func (f *lineupFetcher) next(ctx context.Context, last *lineup.Lineup) (*lineup.Lineup, error) {
	resp, err := fetch(ctx, f.edge, lineup.HashesPath)
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	found := copyIn(lineup.HashesPath, resp)
	if f.knows(found) {
		return last, nil
	}
	text, err := playlistio.TextOf(ctx, resp, maxJSON)
	if err != nil {
		return nil, fmt.Errorf("fetch %s: %w", lineup.HashesPath, err)
	}
	var hashes []string
	if json.Unmarshal(text, &hashes) != nil || slices.ContainsFunc(hashes, isNoHash) { // a later release may have another form
		return f.whole(ctx, lineup.Path, last)
	}
	l, err := f.patched(ctx, last, hashes)
	if errors.Is(err, errManyPieces) || errors.Is(err, ErrAbsent) { // it has changed again, or another origin has responded
		l, err = f.whole(ctx, lineup.AllPath, last)
	}
	if err == nil && slices.Equal(l.Hashes(), hashes) {
		f.has = found
	}
	return l, err
}

func isNoHash(text string) bool { return !lineup.IsHash(text) }

var errManyPieces = errors.New("many pieces of the lineup are new")

// patched returns the lineup of some pieces.
func (f *lineupFetcher) patched(ctx context.Context, last *lineup.Lineup, hashes []string) (_ *lineup.Lineup, err error) {
	known := last.PiecesByHash()
	missing := slices.DeleteFunc(slices.Clone(hashes), func(hash string) bool { return known[hash] != nil })
	if last == nil || len(missing) > maxNewPieces {
		return nil, errManyPieces
	}
	for _, hash := range missing {
		if known[hash], err = f.piece(ctx, hash, last); err != nil {
			return nil, err
		}
	}
	pieces := make([]*lineup.Piece, len(hashes))
	for i, hash := range hashes {
		pieces[i] = known[hash]
	}
	return lineup.Join(pieces, last)
}

func (f *lineupFetcher) piece(ctx context.Context, hash string, last *lineup.Lineup) (*lineup.Piece, error) {
	resp, err := fetch(ctx, f.edge, lineup.PiecePath(hash))
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	text, err := playlistio.TextOf(ctx, resp, maxLineup/maxNewPieces)
	if err != nil {
		return nil, fmt.Errorf("fetch a piece of the lineup: %w", err)
	}
	p, err := lineup.ReadPiece(text, last)
	if err == nil && p.Hash != hash {
		return nil, fmt.Errorf("%s was altered on its way from the origin", lineup.PiecePath(hash))
	}
	return p, err
}

func (f *lineupFetcher) whole(ctx context.Context, path string, last *lineup.Lineup) (*lineup.Lineup, error) {
	resp, err := fetch(ctx, f.edge, path)
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	found := copyIn(path, resp)
	if f.knows(found) {
		return last, nil
	}
	text, err := playlistio.TextOf(ctx, resp, maxLineup)
	if err != nil {
		return nil, fmt.Errorf("fetch the lineup: %w", err)
	}
	l, err := lineup.Parse(text, last)
	if err == nil {
		f.has = found
	}
	return l, err
}
