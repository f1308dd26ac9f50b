package publishers

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"iter"
	"regexp"
)

// issued matches the secrets of [Issue]. By that form they are kept out of logs, although only their digests are known.
var issued = regexp.MustCompile(`wk[0-9a-f]{40}`)

// Issue returns a new secret, and its [Publisher.Digest]. It has 160 random bits, so a plain hash protects it.
func Issue() (secret, digest string) {
	var bits [20]byte
	_, _ = rand.Read(bits[:]) // it never fails
	secret = fmt.Sprintf("wk%x", bits)
	return secret, digestOf(secret)
}

func digestOf(secret string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(secret))) }

// Having yields the indices of the publishers that have a secret.
func (k *Keyring) Having(all []Publisher, secret string) iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := range k.ring.Ring(all, secretOf).Find(secret) {
			if !yield(i) {
				return
			}
		}
		k.withDigest(all, digestOf(secret))(yield)
	}
}

func (k *Keyring) withDigest(all []Publisher, digest string) iter.Seq[int] {
	return k.digests.Ring(all, func(p *Publisher) string { return p.Digest }).Find(digest)
}

// FindIssued returns the publisher that has a digest, if it may push to a channel; nil: there is none.
func (k *Keyring) FindIssued(all []Publisher, digest, channel string) *Publisher {
	if who, may := match(all, k.withDigest(all, digest), channel); may {
		return who
	}
	return nil
}
