// Package keyring finds the owner of a secret.
//
// A look-up takes the same time among ten secrets and among a hundred thousand, and its duration
// reveals nothing about them: secrets are looked up by a digest with a random key, which no client
// can compute or influence.
package keyring

import (
	"crypto/rand"
	"crypto/sha256"
	"hash/maphash"
	"iter"
	"slices"
)

// A Ring holds the secrets of a list. It never changes.
type Ring struct {
	salt  [sha256.Size]byte
	first map[digest]int32 // the first index in the list that has a secret
	next  []int32          // the next index with the same secret; 0: there is none

	// For Within: secrets are at least head bytes long, and heads has a hash of each one's first.
	head    int
	heads   map[uint64]struct{}
	seed    maphash.Seed
	lengths []int // that there are, of secrets
}

type digest [sha256.Size]byte

// New returns the Ring of n secrets. Empty ones never match.
func New(n int, secret func(i int) string) *Ring {
	r := &Ring{first: make(map[digest]int32, n), next: make([]int32, n), heads: make(map[uint64]struct{}, n), seed: maphash.MakeSeed()}
	rand.Read(r.salt[:]) // never fails (crypto/rand)
	for i := range n {
		if l := len(secret(i)); l > 0 && !slices.Contains(r.lengths, l) {
			r.lengths = append(r.lengths, l)
		}
	}
	if len(r.lengths) > 0 {
		r.head = slices.Min(r.lengths)
	}
	for i := n - 1; i >= 0; i-- { // backwards, so that the first one is found first
		s := secret(i)
		if s == "" {
			continue
		}
		d := r.digest(s)
		r.next[i] = r.first[d] // never 0 for a known one, which would be the last in this order
		r.first[d] = int32(i)
		r.heads[maphash.String(r.seed, s[:r.head])] = struct{}{}
	}
	return r
}

func (r *Ring) digest(secret string) digest {
	var few [sha256.Size + 64]byte // enough for most, without an allocation
	return sha256.Sum256(append(append(few[:0], r.salt[:]...), secret...))
}

// Find yields the indices in the list that have a secret, in order.
func (r *Ring) Find(secret string) iter.Seq[int] {
	return func(yield func(int) bool) {
		if secret == "" {
			return
		}
		i, ok := r.first[r.digest(secret)]
		for ok && yield(int(i)) {
			i = r.next[i]
			ok = i != 0
		}
	}
}

// Has reports whether a secret is in the list.
func (r *Ring) Has(secret string) bool {
	for range r.Find(secret) {
		return true
	}
	return false
}

// Within reports whether text contains any of the secrets. It is for text that is written to a log:
// its duration may reveal that a secret begins in some way.
func (r *Ring) Within(text string) bool {
	for i := 0; r.head > 0 && i+r.head <= len(text); i++ {
		if _, begins := r.heads[maphash.String(r.seed, text[i:i+r.head])]; !begins {
			continue
		}
		for _, l := range r.lengths {
			if i+l <= len(text) && r.Has(text[i:i+l]) {
				return true
			}
		}
	}
	return false
}
