package secrets

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/origin/drm"
	"weir/token"
)

// A kind is what sets one secret apart from the others.
type kind struct {
	grace time.Duration // the default of how long a former secret counts
	// least bounds that for secrets that nodes show each other: they do not all change in the same instant.
	least time.Duration
	// late has the new secret take over in the middle of the grace. A node that is away can only learn it from the others
	// while they still use the former one.
	late bool
	// fixed says that no operator chooses the grace, since nodes accept only the secret in use.
	fixed bool
	// shown says that operators need the new secret, so a replacement waits until it has taken over.
	shown bool
	// users are the parts that the change would cut off or leave behind if their release did not know the kind.
	users []string
	// needs are the parts of which at least one must take the new secret.
	needs []string
	// missing says why a node may lack the secret.
	missing string
	// next makes the secret that follows one.
	next func(text string) (string, error)
}

const day = 24 * time.Hour

func kinds() map[string]kind {
	random := func(string) (string, error) { return rand.Text() + rand.Text(), nil }
	const settle = 4 * time.Second
	return map[string]kind{
		api.SecretLinks: {grace: 30 * day, next: nextKeyPair,
			missing: "use an edge whose issue.key is a key pair"},
		api.SecretSubscribers: {grace: 30 * day, least: settle, needs: []string{api.PartOrigin, api.PartEdge},
			next:    func(text string) (string, error) { return subscriber.NewKeys(text).Successor(), nil },
			missing: "use a node that has subscribers.secret_file"},
		api.SecretContent: {grace: day, least: settle, next: random,
			missing: "use an origin, which has one once it has encrypted a title"},
		api.SecretPull: {grace: day, least: settle, needs: []string{api.PartOrigin, api.PartEdge}, next: random,
			missing: "use an edge that has origin_key_file, or an origin with access.mode pull-key"},
		api.SecretCluster: {grace: 10 * time.Minute, least: 2 * settle, late: true, next: random,
			missing: "use an edge that has cluster.secret_file"},
		api.SecretPair: {grace: 10 * time.Minute, least: settle, users: []string{api.PartOrigin}, next: random,
			missing: "use an origin that has peer.key_file"},
		api.SecretFleet: {grace: 10 * time.Minute, least: settle, users: []string{api.PartOrigin, api.PartEncoder}, next: seed,
			missing: "use an origin that has a database"},
		api.SecretService: {fixed: true, users: []string{api.PartOrigin, api.PartEdge, api.PartEncoder}, next: seed,
			missing: "use an origin of a service whose machines have joined"},
		api.SecretAdmin: {fixed: true, shown: true, least: settle, late: true, users: []string{api.PartOrigin, api.PartEdge, api.PartEncoder}, next: random,
			missing: "use a node that has admin.token_file"},
	}
}

// seed returns 32 random bytes in hexadecimal.
func seed(string) (string, error) {
	var b [32]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:]), nil
}

// KeyID returns the public name of a key pair of links; "": the key is no pair.
func KeyID(k token.Key) string {
	text := textOf(k)
	if text == "" {
		return ""
	}
	return idOf(api.SecretLinks, text)
}

// idOf returns the public name of a secret, which is the one that weir check prints. Both halves of a key pair have the same.
func idOf(kind, text string) string {
	switch kind {
	case api.SecretSubscribers:
		return subscriber.NewKeys(text).ID()
	case api.SecretContent:
		return drm.SecretID(text)
	case api.SecretLinks:
		text = publicHalf(text)
	}
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte("weir "+kind+" id "+text)))
}

// The secret of links is the text that textOf returns: the private half of a key pair or, on an edge that only checks links,
// the public one. A key that is no pair has no text, and cannot be replaced.

func textOf(k token.Key) string {
	private, public := k.PEM()
	if private != nil {
		return string(private)
	}
	return string(public)
}

func keyOf(text string) (token.Key, error) {
	for _, alg := range []token.Alg{token.ES256, token.EdDSA, token.RS256} {
		if k, err := token.ParseKey("", alg, []byte(text)); err == nil {
			return k, nil
		}
	}
	return token.Key{}, errors.New("it is no half of a key pair")
}

func publicHalf(text string) string {
	k, _ := keyOf(text) // the zero key has no halves
	_, public := k.PEM()
	return string(public)
}

func nextKeyPair(text string) (string, error) {
	k, err := keyOf(text)
	if err != nil {
		return "", err
	}
	private, _, err := token.GenerateKey(k.Alg, "")
	return string(private), err
}
