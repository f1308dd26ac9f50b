package token

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"
)

// MaxRevocations is the largest number of revocations, at about 200 bytes each.
const MaxRevocations = 100_000

// LongestRevocation is how long a revocation lasts at most. Use it if you do not know when the tokens expire.
const LongestRevocation = 10 * 365 * 24 * time.Hour

const (
	maxRevoked = 512         // bytes of a value
	pruneEvery = time.Minute // between searches for room that find none
)

// RevokedBy is the claim that a [Revocation] matches.
type RevokedBy string

// Claims that tokens can be revoked by.
const (
	ByToken   RevokedBy = "token"   // jti: one token
	BySession RevokedBy = "session" // sid: all of a session
	BySubject RevokedBy = "subject" // sub: all of a customer
	ByIssuer  RevokedBy = "issuer"  // iss: all tokens of an issuer, for example after a key was stolen
)

// A Revocation invalidates tokens before they expire.
type Revocation struct {
	By    RevokedBy `json:"by"`
	Value string    `json:"value"` // of the claim, from 1 to 512 bytes
	// Before is when the latest revoked tokens were signed (iat, in whole seconds). Tokens without
	// iat are revoked, and so is the one that ByToken names, whenever it was signed. Zero: the
	// revocation is lifted.
	Before time.Time `json:"before,omitzero"`
	Until  time.Time `json:"until"` // when it ends: all tokens that it revokes must have expired
	Made   time.Time `json:"made"`  // of two with the same value the later one counts
}

// ErrFull says that there are MaxRevocations.
var ErrFull = fmt.Errorf("more than %d revocations: lift those whose tokens have expired, and let new ones end when theirs do", MaxRevocations)

// Check returns an error if the revocation is not valid.
func (r *Revocation) Check() error {
	switch {
	case !slices.Contains([]RevokedBy{ByToken, BySession, BySubject, ByIssuer}, r.By):
		return fmt.Errorf("%.20q is nothing that tokens are revoked by", string(r.By))
	case r.Value == "" || len(r.Value) > maxRevoked || !utf8.ValidString(r.Value):
		return fmt.Errorf("%s: from 1 to %d bytes of UTF-8", r.By, maxRevoked)
	case r.Until.IsZero() || r.Made.IsZero() || r.Until.Sub(r.Made) > LongestRevocation:
		return errors.New("a revocation ends, within ten years")
	case r.Before.After(r.Until):
		return errors.New("a revocation ends after the time before which its tokens were signed")
	}
	return nil
}

// A revokedKey has the value of a revocation as [Revocation.Erased] leaves it.
type revokedKey struct {
	by    RevokedBy
	value string
}

// Revocations has the revocations in force. Verifiers that replace one another share it. It is safe
// for concurrent use, and for a token that was seen before it costs a comparison.
//
// It keeps revocations that have ended until it needs their room. So a clock that is ahead erases
// none: they are in force again when the clock is set right.
type Revocations struct {
	version atomic.Uint32 // of the whole set; 0 is none
	dropped atomic.Int64
	blocks  atomic.Pointer[blockIndex] // nil: none is in force; written under mu

	mu     sync.RWMutex // guards the rest
	all    map[revokedKey]Revocation
	pruned time.Time // when a search for room last found none

	hadBlocks bool
}

// Add puts a valid revocation in force, and reports whether it changes anything at now. The error
// is ErrFull.
func (r *Revocations) Add(x Revocation, now time.Time) (news bool, err error) {
	news, err = r.Keep(x, now)
	return news && now.Before(x.Until), err
}

// Keep is Add for callers that store revocations: it also reports a new one that has ended at now.
func (r *Revocations) Keep(x Revocation, now time.Time) (news bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil {
		r.all = map[revokedKey]Revocation{}
	}
	k := x.key()
	old, known := r.all[k]
	switch {
	case known && !x.replaces(&old), !known && len(r.all) >= MaxRevocations && !now.Before(x.Until):
		return false, nil
	case !known && !r.makeRoom(now):
		return false, ErrFull
	}
	r.all[k] = x
	if _, is := x.Block(); is {
		r.hadBlocks = true
		r.blocks.Store(&blockIndex{stale: true})
	}
	if known && x.Before.IsZero() {
		r.pruned = time.Time{}
	}
	version := r.version.Add(1)
	if version == 0 { // it has overflowed
		r.version.Store(1)
	}
	return true, nil
}

// makeRoom reports whether one more revocation fits. From a full set it drops those that have
// ended, or else the lifted ones, and none that is in force. The caller holds r.mu.
func (r *Revocations) makeRoom(now time.Time) bool {
	if len(r.all) < MaxRevocations {
		return true
	}
	if now.Sub(r.pruned).Abs() < pruneEvery {
		return false
	}
	maps.DeleteFunc(r.all, func(_ revokedKey, x Revocation) bool { return !now.Before(x.Until) })
	if len(r.all) < MaxRevocations {
		return true
	}
	maps.DeleteFunc(r.all, func(_ revokedKey, x Revocation) bool { return x.Before.IsZero() })
	r.dropped.Add(int64(MaxRevocations - len(r.all)))
	if len(r.all) == MaxRevocations {
		r.pruned = now
	}
	return len(r.all) < MaxRevocations
}

// HasRoom reports whether n more revocations would fit at now.
func (r *Revocations) HasRoom(n int, now time.Time) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	room := MaxRevocations - len(r.all)
	for _, x := range r.all {
		if room >= n {
			break
		}
		if x.Before.IsZero() || !now.Before(x.Until) {
			room++
		}
	}
	return room >= n
}

// Has reports whether a value was revoked, also if that has ended or was lifted.
func (r *Revocations) Has(by RevokedBy, value string) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	_, has := r.all[(&Revocation{By: by, Value: value}).key()]
	return has
}

// Dropped returns how many lifted revocations have given way to new ones before they ended.
func (r *Revocations) Dropped() int64 { return r.dropped.Load() }

// Next adjusts x so that it replaces the known revocation of the same value, whatever the clocks of
// those who made it say, and revokes at least as much for as long, unless x lifts it. A block
// keeps its own end. The error is ErrFull.
func (r *Revocations) Next(x Revocation, now time.Time) (Revocation, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old, known := r.all[x.key()]
	if !known && !r.makeRoom(now) {
		return x, ErrFull
	}
	if known && !x.Made.After(old.Made) {
		x.Made = old.Made.Add(1)
	}
	_, isBlock := x.Block()
	if !known || !now.Before(old.Until) || isBlock && !x.Before.IsZero() {
		return x, nil
	}
	if x.Until.Before(old.Until) {
		x.Until = old.Until
	}
	if !x.Before.IsZero() && x.Before.Before(old.Before) {
		x.Before = old.Before
	}
	return x, nil
}

// All returns those in force at now, the latest first: in the same order wherever the same are
// known. With the zero time it also returns those that have ended.
func (r *Revocations) All(now time.Time) []Revocation {
	r.mu.RLock()
	out := make([]Revocation, 0, len(r.all))
	for _, x := range r.all {
		if now.Before(x.Until) {
			out = append(out, x)
		}
	}
	r.mu.RUnlock()
	slices.SortFunc(out, latestFirst)
	return out
}

func latestFirst(a, b Revocation) int {
	return cmp.Or(b.Made.Compare(a.Made), cmp.Compare(a.By, b.By), cmp.Compare(a.Value, b.Value))
}

// Reaches reports whether a token is revoked at now. On a nil Revocations it returns false.
func (r *Revocations) Reaches(c *Claims, now time.Time) bool {
	if r == nil {
		return false
	}
	v := r.version.Load()
	if v == atomic.LoadUint32(&c.cleared) {
		return false // nothing was revoked since the token was last checked
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	ended := false
	for _, k := range [...]revokedKey{{ByToken, c.ID}, {BySession, c.Session}, {BySubject, HashedSubject(c.Subject)}, {ByIssuer, c.Issuer}, {ByIssuer, c.Root.Issuer}} {
		if k.value == "" {
			continue
		}
		x, ok := r.all[k]
		if ok && !x.Before.IsZero() && (k.by == ByToken || c.rooted().IssuedAt.Before(x.Before)) {
			if now.Before(x.Until) {
				return true
			}
			ended = true
		}
	}
	if !ended { // else the answer changes if the clock is set back
		atomic.StoreUint32(&c.cleared, v)
	}
	return false
}
