package records

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"

	"weir/internal/transport/web"
)

// ConflictKind is the kind of the records that hold a [Conflict].
const ConflictKind = "conflict"

// A Conflict is a change that lost to another, which did not know of it. It stays until an operator settles it.
type Conflict struct {
	ID   string
	Lost Record // without Seen, By and Position
}

// conflictOf returns the record that keeps a loser. It is the same on each origin that finds the conflict, and a
// removal of it comes later on all of them.
func conflictOf(lost Record) (Record, error) {
	lost.Seen, lost.By, lost.Position = nil, "", 0
	value, err := json.Marshal(lost)
	sum := sha256.Sum256(value)
	return Record{Kind: ConflictKind, Key: fmt.Sprintf("%x", sum[:6]), Value: value, Version: 1}, err
}

// Conflicts returns the conflicts that are not settled, the oldest first.
func Conflicts(ctx context.Context, s Store) (all []Conflict, _ error) {
	for r, err := range All(ctx, s, ConflictKind) {
		c := Conflict{ID: r.Key}
		if err == nil {
			err = json.Unmarshal(r.Value, &c.Lost)
		}
		if err != nil {
			return nil, fmt.Errorf("read the conflicts: %w", err)
		}
		all = append(all, c)
	}
	return all, nil
}

// Settle ends a conflict. With restore the change that lost is put in force, else it is discarded.
func Settle(ctx context.Context, s Store, id string, restore bool) error {
	r, err := s.Get(ctx, ConflictKind, id)
	if err != nil {
		return err
	}
	if r.Value == nil {
		return &web.Error{Status: http.StatusNotFound, Reason: "no_such_conflict", Err: fmt.Errorf("there is no conflict %.40q: weir store conflicts lists them", id)}
	}
	changes := []Change{{Kind: ConflictKind, Key: id, Replaces: r.Version}}
	if restore {
		var lost Record
		if err := json.Unmarshal(r.Value, &lost); err != nil {
			return fmt.Errorf("conflict %s: %w", id, err)
		}
		now, err := s.Get(ctx, lost.Kind, lost.Key)
		if err != nil {
			return err
		}
		changes = append(changes, Change{Kind: lost.Kind, Key: lost.Key, Value: lost.Value, Replaces: now.Version})
	}
	return s.Write(ctx, changes...)
}
