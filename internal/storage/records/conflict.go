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

// OfferKind is the kind of the records that hold what edges had of subscribers, and the store did not.
const OfferKind = "offer"

// mayConflict is false for the kinds that weir itself derives. Of two such records the later one holds, in any store.
func mayConflict(kind string) bool { return kind != ConflictKind && kind != OfferKind }

// A Conflict is a change that lost to another, which did not know of it. It stays until an operator settles it.
type Conflict struct {
	ID   string
	Lost Record // without Seen, By and Position; with Fields only if just those have lost
}

// Over returns the value that results if the change is put in force over the present one.
func (c *Conflict) Over(present json.RawMessage) json.RawMessage {
	value, lost := objectOf(present), objectOf(c.Lost.Value)
	if value == nil || c.Lost.Fields == nil {
		return c.Lost.Value
	}
	for field := range c.Lost.Fields {
		value.take(field, lost)
	}
	return value.encode()
}

// conflictOf returns the record that keeps a loser. It is the same on each origin that finds the conflict, and a
// removal of it comes later on all of them.
func conflictOf(lost Record) (Record, error) {
	lost.Seen, lost.By, lost.Position = nil, "", 0
	if _, whole := lost.Fields[wholeValue]; whole {
		lost.Fields = nil
	}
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
		var c Conflict
		if err := json.Unmarshal(r.Value, &c.Lost); err != nil {
			return fmt.Errorf("conflict %s: %w", id, err)
		}
		now, err := s.Get(ctx, c.Lost.Kind, c.Lost.Key)
		if err != nil {
			return err
		}
		changes = append(changes, Change{Kind: now.Kind, Key: now.Key, Value: c.Over(now.Value), Replaces: now.Version, ByField: now.Fields != nil})
	}
	return s.Write(ctx, changes...)
}
