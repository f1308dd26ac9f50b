package apps

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
	"weak"

	"weir/internal/base/loadcache"
	"weir/internal/protocol/lineup"
)

const (
	// maxChoices is how many bytes the remembered choices may take. One of 55,000 titles has 64 kB.
	maxChoices = 64 << 20
	blockCost  = 128 // bytes of a choice for each block
	roomStep   = 256 // a choice is counted for a multiple of so many blocks, and starts anew when it outgrows that

	// maxBlock bounds the entries of a block, since a saved lineup and that of [lineup.Path] may be one piece.
	maxBlock = 256
)

// A block is some channels or some videos of one piece of a lineup, as a viewer sees them. Lists are written from the
// blocks alone. So viewers share each part of a list in which their packages make no difference, and so do lineups.
type block struct {
	piece   *lineup.Piece
	nth     int // in its piece
	entries []*lineup.Entry
	chosen  bits // which of those the viewer gets
}

func (b block) hasChannels() bool { return b.entries[0].IsChannel() }

// all returns the entries that the viewer gets.
func (b block) all() iter.Seq[*lineup.Entry] {
	return func(yield func(*lineup.Entry) bool) {
		for i, e := range b.entries {
			if b.chosen.has(i) && !yield(e) {
				return
			}
		}
	}
}

// blocksOf returns the blocks of the channels, and then those of the videos. It chooses nothing.
func blocksOf(l *lineup.Lineup) []block {
	var channels, videos []block
	for _, p := range l.Pieces {
		nth := 0
		add := func(to []block, all []*lineup.Entry) []block {
			for entries := range slices.Chunk(all, maxBlock) {
				to = append(to, block{piece: p, nth: nth, entries: entries})
				nth++
			}
			return to
		}
		channels = add(channels, p.Channels)
		videos = add(videos, p.Videos)
	}
	return append(channels, videos...)
}

// bits has one for each item of a list.
type bits string

func bitsOf[T any](all []T, isSet func(T) bool) bits {
	b := make([]byte, (len(all)+7)/8)
	for i, item := range all {
		if isSet(item) {
			b[i/8] |= 1 << (i % 8)
		}
	}
	return bits(b)
}

func (b bits) has(i int) bool { return b[i/8]&(1<<(i%8)) != 0 }

func (b bits) isEmpty() bool { return strings.Trim(string(b), "\x00") == "" }

// A choice is what the viewers with some rights get of each block of a lineup. It never changes.
//
// It knows the lineup and its pieces by their addresses, not by their hashes. Rights follow the latest lineup, so what was
// chosen of a piece that had just been replaced must not hold when an operator undoes that change.
type choice struct {
	of     weak.Pointer[lineup.Lineup]
	chosen []bits
	places map[blockID]int // in chosen
}

type blockID struct {
	piece weak.Pointer[lineup.Piece]
	nth   int
}

// choose returns the blocks of a lineup with the entries that pass a test. kind names the test, which may depend only on
// the entry and the viewer's rights. It tests only the pieces that are new since the last viewer with those rights.
func (s *Server) choose(ctx context.Context, l *lineup.Lineup, v *Viewer, kind string, passes func(*lineup.Entry) bool) ([]block, error) {
	blocks := blocksOf(l)
	room := 1 + len(blocks)/roomStep
	last, err := loadcache.Compute(ctx, s.choices, fmt.Sprintln(kind, room, v.Reach), func() (*atomic.Pointer[choice], int64, error) {
		last := new(atomic.Pointer[choice])
		last.Store(&choice{})
		return last, int64(room * roomStep * blockCost), nil
	})
	if err != nil {
		return nil, err
	}
	c := last.Load()
	if c.of != weak.Make(l) {
		c, err = inTurn(ctx, s, func() *choice {
			next := last.Load().next(l, blocks, passes, !s.opts.ForeignRights)
			last.Store(next)
			return next
		})
	}
	if err != nil {
		return nil, err
	}
	for i := range blocks {
		blocks[i].chosen = c.chosen[i]
	}
	return blocks, nil
}

// next returns the choice of another lineup.
func (c *choice) next(l *lineup.Lineup, blocks []block, passes func(*lineup.Entry) bool, keepsPieces bool) *choice {
	next := &choice{of: weak.Make(l), chosen: make([]bits, len(blocks)), places: make(map[blockID]int, len(blocks))}
	for i, b := range blocks {
		id := blockID{weak.Make(b.piece), b.nth}
		next.places[id] = i
		if was, isKnown := c.places[id]; isKnown && (keepsPieces || c.of == next.of) {
			next.chosen[i] = c.chosen[was]
		} else {
			next.chosen[i] = bitsOf(b.entries, passes)
		}
	}
	return next
}

// inTurn does work once a slot is free.
func inTurn[T any](ctx context.Context, s *Server, work func() T) (none T, _ error) {
	select {
	case s.turns <- struct{}{}:
		defer func() { <-s.turns }()
		return work(), nil
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

// listed returns the blocks with the entries that [Viewer.Lists].
func (s *Server) listed(ctx context.Context, l *lineup.Lineup, v *Viewer) ([]block, error) {
	return s.choose(ctx, l, v, "listed", v.Lists)
}

// Listed returns [Viewer.Lists] for each channel of a lineup, and then for each video.
func (s *Server) Listed(ctx context.Context, l *lineup.Lineup, v *Viewer) ([]bool, error) {
	blocks, err := s.listed(ctx, l, v)
	all := make([]bool, 0, len(l.Channels)+len(l.Videos))
	for _, b := range blocks {
		for i := range b.entries {
			all = append(all, b.chosen.has(i))
		}
	}
	return all, err
}
