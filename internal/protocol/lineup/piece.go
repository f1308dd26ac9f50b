package lineup

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// An origin serves its lineup in pieces, so that an edge which has one version fetches only what the next one changes.
const (
	PiecesDir  = "/catalog/lineup/"
	HashesPath = PiecesDir + "hashes.json" // a list with the [Piece.Hash] of each
	AllPath    = PiecesDir + "all.json"    // the [Piece.Text] of each

	// Path has the whole lineup as one piece. An edge reads it if it does not understand the hashes.
	Path = "/catalog/lineup.json"
)

// PiecePath returns where an origin has a piece, for as long as its lineup has that.
func PiecePath(hash string) string { return PiecesDir + hash + ".json" }

// IsHash reports whether a text may be a [Piece.Hash].
func IsHash(text string) bool {
	return len(text) == len(hashOf(nil)) && strings.Trim(text, "0123456789abcdef") == ""
}

// A Piece has some neighbours in the lists of a lineup. It never changes once it has its Hash.
type Piece struct {
	Channels []*Entry `json:"channels,omitzero"`
	Videos   []*Entry `json:"videos,omitzero"`
	Groups   []*Set   `json:"groups,omitempty"`
	Series   []*Set   `json:"series,omitempty"`
	// Hidden has only the groups, the digests of the series, the age limits and the event of each, under the [Digest] of its directory.
	Hidden map[string]*Entry `json:"hidden,omitempty"`

	ProgrammeImages bool `json:"programme_images,omitempty"`

	Hash string `json:"-"` // of the origin's text
}

// Text returns the piece as a line of JSON.
func (p *Piece) Text() []byte {
	text, err := json.Marshal(p)
	if err != nil {
		panic("BUG: lineup: " + err.Error())
	}
	return append(text, '\n')
}

// Seal gives its Hash to a piece of the lineup that follows an earlier one, which may be nil. It returns the piece.
func (p *Piece) Seal(earlier *Lineup) *Piece {
	p.Hash = hashOf(bytes.TrimSpace(p.Text()))
	if earlier != nil {
		p.share(earlier)
	}
	return p
}

// share replaces the entries and sets that an earlier lineup has too with those of that.
func (p *Piece) share(earlier *Lineup) {
	for _, entries := range [][]*Entry{p.Channels, p.Videos} {
		for i, e := range entries {
			entries[i] = either(earlier.byDir.Get(e.Dir), e)
		}
	}
	for digest, e := range p.Hidden {
		p.Hidden[digest] = either(earlier.hidden.Get(digest), e)
	}
	for i, s := range p.Groups {
		p.Groups[i] = either(earlier.groups.Get(s.Name), s)
	}
	for i, s := range p.Series {
		p.Series[i] = either(earlier.series.Get(s.Name), s)
	}
}

// either returns the earlier of two values if they are equal, and else the later one.
func either[T any](earlier, later *T) *T {
	if reflect.DeepEqual(earlier, later) {
		return earlier
	}
	return later
}

// Hashes returns those of the lineup's pieces.
func (l *Lineup) Hashes() []string {
	all := make([]string, len(l.Pieces))
	for i, p := range l.Pieces {
		all[i] = p.Hash
	}
	return all
}

// AsOnePiece returns the piece for [Path].
func (l *Lineup) AsOnePiece() *Piece {
	return &Piece{Channels: l.Channels, Videos: l.Videos, Groups: l.Groups, Series: l.Series, Hidden: maps.Collect(l.hidden.All()),
		ProgrammeImages: l.ProgrammeImages}
}

// PiecesByHash returns the pieces of a lineup, which may be nil.
func (l *Lineup) PiecesByHash() map[string]*Piece {
	all := map[string]*Piece{}
	if l != nil {
		for _, p := range l.Pieces {
			all[p.Hash] = p
		}
	}
	return all
}

// ReadPiece reads one piece of the lineup that follows an earlier one, which may be nil.
func ReadPiece(text []byte, earlier *Lineup) (*Piece, error) {
	p := &Piece{Hash: hashOf(bytes.TrimSpace(text))}
	if err := json.Unmarshal(text, p); err != nil {
		return nil, fmt.Errorf("read the lineup: %w", err)
	}
	if slices.Contains(slices.Concat(p.Channels, p.Videos), nil) || slices.Contains(slices.Concat(p.Groups, p.Series), nil) {
		return nil, errors.New("read the lineup: a title, a group or a series is null")
	}
	if earlier != nil {
		p.keepAges(earlier)
		p.share(earlier)
	}
	return p, nil
}

// Parse reads all pieces of the lineup that follows an earlier one, which may be nil.
func Parse(text []byte, earlier *Lineup) (*Lineup, error) {
	var pieces []*Piece
	known := earlier.PiecesByHash()
	for values := jsontext.NewDecoder(bytes.NewBuffer(text)); ; {
		value, err := values.ReadValue()
		if errors.Is(err, io.EOF) {
			return Join(pieces, earlier)
		} else if err != nil {
			return nil, fmt.Errorf("read the lineup: %w", err)
		}
		p := known[hashOf(value)]
		if p == nil {
			if p, err = ReadPiece(value, earlier); err != nil {
				return nil, err
			}
		}
		pieces = append(pieces, p)
	}
}
