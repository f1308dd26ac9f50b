package apps

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/edge/internal/playlistio"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// With more new pieces than these, one request for the whole lineup is cheaper than one for each.
const maxNewPieces = 32

// A lineupFetcher fetches the pieces of the origins' lineup that an edge lacks. Its calls must not overlap.
type lineupFetcher struct {
	edge Edge

	// These are the entity tags of the documents that have the last result, or "".
	hashesTag, wholeTag string
}

// next returns the lineup that follows the last result, which may be nil.
func (f *lineupFetcher) next(ctx context.Context, last *lineup.Lineup) (*lineup.Lineup, error) {
	resp, err := fetch(ctx, f.edge, lineup.HashesPath)
	if errors.Is(err, ErrAbsent) { // an origin of release 1.1
		return f.whole(ctx, lineup.Path, last)
	} else if err != nil {
		return nil, err
	}
	defer resp.Close()
	tag := resp.Get("ETag")
	if tag == f.hashesTag && tag != "" {
		return last, nil
	}
	var hashes []string
	if readJSON(ctx, lineup.HashesPath, resp, &hashes) != nil { // a later release may have another form
		return f.whole(ctx, lineup.Path, last)
	}
	l := f.patched(ctx, last, hashes)
	if l != nil {
		f.wholeTag = ""
	} else if l, err = f.whole(ctx, lineup.AllPath, last); err != nil {
		return nil, err
	}
	if slices.Equal(l.Hashes(), hashes) {
		f.hashesTag = tag
	}
	return l, nil
}

// patched returns the lineup of some pieces. It returns nil if the caller should read the whole lineup: many pieces are
// new, or one is not to be had, since the lineup has changed again or another origin responds. If the origin fails,
// that reading reports it.
func (f *lineupFetcher) patched(ctx context.Context, last *lineup.Lineup, hashes []string) *lineup.Lineup {
	known := last.PiecesByHash()
	missing := slices.DeleteFunc(slices.Clone(hashes), func(hash string) bool { return known[hash] != nil })
	if last == nil || len(missing) > maxNewPieces {
		return nil
	}
	for _, hash := range missing {
		p, err := f.piece(ctx, hash, last)
		if err != nil || p.Hash != hash {
			return nil
		}
		known[hash] = p
	}
	pieces := make([]*lineup.Piece, len(hashes))
	for i, hash := range hashes {
		pieces[i] = known[hash]
	}
	l, _ := lineup.Join(pieces, last) // the whole lineup has the same fault
	return l
}

func (f *lineupFetcher) piece(ctx context.Context, hash string, last *lineup.Lineup) (*lineup.Piece, error) {
	if !lineup.IsHash(hash) {
		return nil, errors.New("that is no hash")
	}
	resp, err := fetch(ctx, f.edge, lineup.PiecePath(hash))
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	text, err := playlistio.TextOf(ctx, resp, maxLineup/maxNewPieces)
	if err != nil {
		return nil, err
	}
	return lineup.ReadPiece(text, last)
}

func (f *lineupFetcher) whole(ctx context.Context, path string, last *lineup.Lineup) (*lineup.Lineup, error) {
	resp, err := fetch(ctx, f.edge, path)
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	tag := resp.Get("ETag")
	if tag == f.wholeTag && tag != "" {
		return last, nil
	}
	l, err := readLineup(ctx, resp, last)
	if err == nil {
		f.hashesTag, f.wholeTag = "", tag
	}
	return l, err
}

func readLineup(ctx context.Context, resp *web.Response, last *lineup.Lineup) (*lineup.Lineup, error) {
	text, err := playlistio.TextOf(ctx, resp, maxLineup)
	if err != nil {
		return nil, fmt.Errorf("fetch the lineup: %w", err)
	}
	return lineup.Parse(text, last)
}
