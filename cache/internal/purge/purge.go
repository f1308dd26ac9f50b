// Package purge remembers purges and tells which cached responses they reach.
//
// Nothing is searched for when a purge comes: purges are numbered, each response
// notes how many there were when it was requested, and is compared with the later
// ones when it is next used. With a [Log] purges outlast a restart.
//
// An edge remembers 65,536 purges (3 MiB). Beyond that it replaces the older half by one purge of
// everything, so it drops too much, never too little.
package purge

import (
	"errors"
	"fmt"
	"strings"
)

// A Scope is the sort of things that a [Purge] reaches.
type Scope uint8

// The scopes. Cache keys are paths, followed by whatever else tells objects apart
// (a query, a slice), each behind a line break.
const (
	Everything Scope = iota
	URL              // Value is a cache key; it and all keys that continue it behind a line break: a path with all its queries
	Prefix           // Value is a path; it and all paths below it, segment by segment. Paths are those of web.WidePath
	Tag              // Value is a tag that responses name in Cache-Tag (separated by commas) or Surrogate-Key (by spaces)
	Scopes
)

func (s Scope) String() string { return [...]string{"everything", "url", "prefix", "tag"}[s] }

// A Purge names responses that must not be served any more as they are. It reaches
// all that were requested from upstream before it: those in memory, on disk, and
// those that are still being fetched. A viewer who asked before the purge may still
// get one of the latter.
type Purge struct {
	Scope Scope
	Value string
	// Soft marks responses stale instead of removing them: they are revalidated, and
	// may be served stale in the meantime, as their headers allow.
	Soft bool
}

// MaxLevels is the largest number of path segments that a prefix may have, plus one.
const MaxLevels = 32

// ErrInvalid is the error of a purge that can reach nothing.
var ErrInvalid = errors.New("invalid purge")

// Check returns an error if p can reach nothing.
func (p Purge) Check() error {
	switch {
	case p.Scope >= Scopes || p.Scope == Everything != (p.Value == ""):
		return fmt.Errorf("%w: scope %d of %.40q", ErrInvalid, p.Scope, p.Value)
	case p.Scope != Prefix && p.Scope != URL:
		return nil
	case p.Value[0] != '/':
		return fmt.Errorf("%w: %.40q does not begin with a slash", ErrInvalid, p.Value)
	case p.Scope == Prefix && strings.Count(strings.TrimSuffix(p.Value, "/"), "/") >= MaxLevels:
		return fmt.Errorf("%w: %.40q has more than %d segments", ErrInvalid, p.Value, MaxLevels-1)
	}
	return nil
}

// hash returns the hash under which a [History] keeps p; 0: it reaches everything.
func (p Purge) hash() uint64 {
	switch p.Scope {
	case URL:
		return emptySum.text(p.Value).of(urlHash)
	case Prefix:
		return emptySum.text(strings.TrimSuffix(p.Value, "/")).add('/').of(prefixHash)
	case Tag:
		return emptySum.text(p.Value).of(tagHash)
	}
	return 0
}

// Kinds of hashes, so that a tag and a path of the same text have different ones.
const (
	urlHash    = 0x9e3779b97f4a7c15
	prefixHash = 0x3c6ef372fe94f82a
	tagHash    = 0xdaa66d2c7ddf743f
)

// A sum is the FNV-1a hash of the text so far. It is the same after a restart. Two
// texts with the same hash are purged together, which is too much, never too little.
type sum uint64

const emptySum sum = 14695981039346656037

func (s sum) add(b byte) sum { return (s ^ sum(b)) * 1099511628211 }

func (s sum) text(t string) sum {
	for i := range len(t) {
		s = s.add(t[i])
	}
	return s
}

func (s sum) of(kind uint64) uint64 {
	h := uint64(s) ^ kind
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	return h ^ h>>33
}
