package lineup

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/base/cowmap"
)

// Join returns the lineup of some pieces. It looks only into those that an earlier one lacks, which may be nil.
func Join(pieces []*Piece, earlier *Lineup) (*Lineup, error) {
	earlier = cmp.Or(earlier, &Lineup{})
	gone, has := earlier.PiecesByHash(), make(map[string]bool, len(pieces))
	var added []*Piece
	for _, p := range pieces {
		switch {
		case has[p.Hash]:
			return nil, fmt.Errorf("read the lineup: it has the piece %s twice", p.Hash)
		case gone[p.Hash] == p:
			delete(gone, p.Hash)
		default:
			added = append(added, p)
		}
		has[p.Hash] = true
	}
	x := newIndexer(earlier)
	for _, p := range gone {
		x.remove(p)
	}
	for _, p := range added {
		if err := x.add(p); err != nil {
			return nil, fmt.Errorf("read the lineup: %w", err)
		}
	}
	l := x.lineup()
	if x.groups.losesAny() || x.series.losesAny() {
		added = pieces
	}
	for _, p := range added {
		if err := l.checkSets(p); err != nil {
			return nil, fmt.Errorf("read the lineup: %w", err)
		}
	}
	l.list(pieces)
	if l.Channels == nil || l.Videos == nil {
		return nil, errors.New("read the lineup: it lacks its channels or its videos")
	}
	return l, nil
}

// list gives a new lineup the lists of its pieces.
func (l *Lineup) list(pieces []*Piece) {
	l.Pieces = pieces
	l.Version = hashOf([]byte(strings.Join(l.Hashes(), "")))
	l.Channels = joined(pieces, func(p *Piece) []*Entry { return p.Channels })
	l.Videos = joined(pieces, func(p *Piece) []*Entry { return p.Videos })
	l.Groups = joined(pieces, func(p *Piece) []*Set { return p.Groups })
	l.Series = joined(pieces, func(p *Piece) []*Set { return p.Series })
	l.ProgrammeImages = slices.ContainsFunc(pieces, func(p *Piece) bool { return p.ProgrammeImages })
}

// joined returns one list of all pieces. It is nil if that is nil in each.
func joined[T any](pieces []*Piece, listOf func(*Piece) []T) []T {
	var lists [][]T
	for _, p := range pieces {
		if list := listOf(p); list != nil {
			lists = append(lists, list)
		}
	}
	if all := slices.Concat(lists...); all != nil || lists == nil {
		return all
	}
	return []T{}
}

// checkSets returns an error unless the lineup has the groups and the series that a piece's entries name.
func (l *Lineup) checkSets(p *Piece) error {
	for _, e := range slices.Concat(p.Channels, p.Videos) {
		if e.Series != "" && !l.series.Has(e.Series) || slices.ContainsFunc(e.Groups, func(g string) bool { return !l.groups.Has(g) }) {
			return fmt.Errorf("%.100q names a group or a series that is not listed", e.Dir)
		}
	}
	return nil
}

// An indexer makes the maps of the next lineup.
type indexer struct {
	byDir, byID, hidden index[*Entry]
	groups, series      index[*Set]
}

func newIndexer(l *Lineup) *indexer {
	return &indexer{indexOf(l.byDir), indexOf(l.byID), indexOf(l.hidden), indexOf(l.groups), indexOf(l.series)}
}

func (x *indexer) lineup() *Lineup {
	return &Lineup{byDir: x.byDir.next(), byID: x.byID.next(), hidden: x.hidden.next(), groups: x.groups.next(), series: x.series.next()}
}

func (x *indexer) remove(p *Piece) {
	for _, e := range slices.Concat(p.Channels, p.Videos) {
		x.byDir.changes[e.Dir] = nil
		x.byID.changes[strconv.Itoa(e.ID)] = nil
	}
	for digest := range p.Hidden {
		x.hidden.changes[digest] = nil
	}
	for _, s := range p.Groups {
		x.groups.changes[s.Name] = nil
	}
	for _, s := range p.Series {
		x.series.changes[s.Name] = nil
	}
}

func (x *indexer) add(p *Piece) error {
	for _, e := range slices.Concat(p.Channels, p.Videos) {
		if e.Dir == "" || DirOf(e.Dir) != e.Dir {
			return errors.New("an entry lacks its directory")
		}
		if e.ID <= 0 || !x.byID.add(strconv.Itoa(e.ID), e) || !x.byDir.add(e.Dir, e) {
			return fmt.Errorf("%.100q lacks a directory or an ID of its own", e.Dir)
		}
	}
	isNew := true
	for digest, e := range p.Hidden {
		isNew = isNew && x.hidden.add(digest, e)
	}
	for _, s := range p.Groups {
		isNew = isNew && x.groups.add(s.Name, s)
	}
	for _, s := range p.Series {
		isNew = isNew && x.series.add(s.Name, s)
	}
	if !isNew {
		return errors.New("it has a hidden title, a group or a series twice")
	}
	return nil
}

// An index is a map with the changes for its next version.
type index[V comparable] struct {
	was     cowmap.Map[V]
	changes map[string]*V
}

func indexOf[V comparable](was cowmap.Map[V]) index[V] { return index[V]{was, map[string]*V{}} }

func (x index[V]) next() cowmap.Map[V] {
	maps.DeleteFunc(x.changes, func(key string, value *V) bool {
		was, ok := x.was.Lookup(key)
		return ok && value != nil && *value == was
	})
	return x.was.With(x.changes)
}

// add reports whether the key was free.
func (x index[V]) add(key string, value V) bool {
	other, isChanged := x.changes[key]
	x.changes[key] = &value
	return other == nil && (isChanged || !x.was.Has(key))
}

func (x index[V]) losesAny() bool {
	for _, value := range x.changes {
		if value == nil {
			return true
		}
	}
	return false
}
