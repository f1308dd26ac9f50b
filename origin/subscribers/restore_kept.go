package subscribers

import (
	"bytes"
	"context"
	"encoding/json"
	"strconv"
	"strings"

	"weir/internal/protocol/subscriber"
)

// A Sieve tells which subscribers of a snapshot are still there, so that a restore of all decodes and plans only the others.
// It goes by the moment when it was made, takes keys in ascending order, and is not safe for concurrent use.
type Sieve struct {
	replica *replica
	entries []*entry // those of a block that no key has passed
	later   order
	last    *entry // that Keeps has found
}

// NewSieve returns a Sieve by all that the local store has.
func (rs *Restores) NewSieve(ctx context.Context) (*Sieve, error) {
	s := &Sieve{replica: rs.replica}
	if rs.replica.isOff { // it leaves all to the restore, which says so
		return s, nil
	}
	err := rs.replica.catchUp(ctx)
	s.later = rs.replica.all()
	return s, err
}

// find returns nil unless a subscriber is in force as the store has them.
func (s *Sieve) find(key []byte) *entry {
	for len(s.entries) > 0 || len(s.later) > 0 {
		if len(s.entries) == 0 {
			s.entries, s.later = s.later[0].entries, s.later[1:]
		}
		switch e := s.entries[0]; {
		case e.key == string(key) && !e.isKept:
			s.entries = s.entries[1:]
			return e
		case e.key >= string(key):
			return nil
		}
		s.entries = s.entries[1:]
	}
	return nil
}

// Has reports whether the store has a subscriber of a key. It is a [records.Skip].
func (s *Sieve) Has(key, _ []byte) bool { return s.find(key) != nil }

// Keeps reports whether [Restorer.Restore] would certainly change and note nothing for a record, which is given as for a
// [records.Skip].
func (s *Sieve) Keeps(o *RestoreOptions, key, value []byte) bool {
	e := s.find(key)
	s.last = e
	return e != nil && wasCreatedAt(value, e.created) && (!o.changesExisting() || isStoredAs(e, value) && s.replica.hasPackagesOf(e))
}

// KeptID returns the ID of the subscriber for whom Keeps has just reported true.
func (s *Sieve) KeptID() subscriber.ID { return subscriber.NewID(s.last.key, s.last.created) }

// wasCreatedAt reports whether a text that begins with a [stored] has a time of creation. No string in it can look
// like that field, since its quotes would be escaped.
func wasCreatedAt(value []byte, created int64) bool {
	_, rest, _ := bytes.Cut(value, []byte(`"created":`))
	var buf [20]byte
	rest, same := bytes.CutPrefix(rest, strconv.AppendInt(buf[:0], created, 10))
	return same && len(rest) > 0 && (rest[0] == ',' || rest[0] == '}')
}

func isStoredAs(e *entry, value []byte) bool {
	now, err := json.Marshal(e.stored())
	return err == nil && bytes.HasPrefix(value, now) // the restore of that subscriber reports the error
}

// hasPackagesOf reports whether all packages exist that a subscriber has, or has had a pass for.
func (rp *replica) hasPackagesOf(e *entry) bool {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	for name := range strings.SplitSeq(e.terms.Value().packages, ",") {
		if pass, isPass := subscriber.ParsePass(name); isPass {
			name = pass.Package
		}
		if name != "" && rp.packages[name] == nil {
			return false
		}
	}
	return true
}
