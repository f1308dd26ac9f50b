package token

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// A revocation or a block can lose its subject, and still reach the same viewers. With and without it, it has one place in
// [Revocations], so a copy with the subject never returns.

const (
	hashedPrefix = "removed/" // no subscriber has a slash in their name
	hashedBytes  = 12
)

func isHashed(subject string) bool {
	return len(subject) == len(hashedPrefix)+2*hashedBytes && strings.HasPrefix(subject, hashedPrefix)
}

// HashedSubject returns what stands for a subject that is erased. "" and such a hash stay as they are.
func HashedSubject(subject string) string {
	if subject == "" || isHashed(subject) {
		return subject
	}
	sum := sha256.Sum256([]byte("weir revocation " + subject))
	return hashedPrefix + hex.EncodeToString(sum[:hashedBytes])
}

// Subject returns the subject that r has in the clear, or "".
func (r *Revocation) Subject() string {
	b, _ := r.Block()
	subject := b.Subject
	switch {
	case r.By == BySubject:
		subject = r.Value
	case b.Kind == OfAccount:
		subject = b.Value
	}
	if isHashed(subject) {
		return ""
	}
	return subject
}

// Erased returns r without its subject in the clear.
func (r *Revocation) Erased() Revocation {
	x, subject := *r, r.Subject()
	x.Value = strings.TrimSuffix(r.Value, subject)
	if b, _ := r.Block(); b.Kind != OfDevice { // which has the subject only for lists
		x.Value += HashedSubject(subject)
	}
	return x
}

func (r *Revocation) key() revokedKey { return revokedKey{r.By, r.Erased().Value} }

// replaces reports whether r counts in the place of one with the same key.
func (r *Revocation) replaces(old *Revocation) bool {
	return r.Made.After(old.Made) || r.Made.Equal(old.Made) && r.Subject() == "" && old.Subject() != ""
}

// HasErased reports whether the set has x, or what has replaced it, without the subject.
func (r *Revocations) HasErased(x *Revocation) bool {
	k := x.key()
	r.mu.RLock()
	defer r.mu.RUnlock()
	kept, known := r.all[k]
	return known && kept.Subject() == ""
}
