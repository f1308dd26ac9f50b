package subscriber

import (
	"crypto/hmac"
	"fmt"
)

// A LoginChange is a subscriber's own change of their password, or of their link alone. The edge that has checked their
// password makes it. It applies only to the hash From, which never returns, so it may arrive late, twice and at two origins.
type LoginChange struct {
	Owner ID     `json:"owner"`
	From  Hash   `json:"from"`
	To    Hash   `json:"to"`
	At    int64  `json:"at"` // Unix seconds
	Proof []byte `json:"proof"`
}

// SignChange returns the change with its proof. The credential of the feed is not enough, since it may travel without TLS.
func (k *Keys) SignChange(c LoginChange) *LoginChange {
	c.Proof = k.Sum("login change", fmt.Sprintf("%x %x %d %s", c.From, c.To, c.At, c.Owner))
	return &c
}

// VerifyChange reports whether a node with the secret has made a change.
func (k *Keys) VerifyChange(c *LoginChange) bool { return hmac.Equal(c.Proof, k.SignChange(*c).Proof) }

// PasswordPart returns the bytes of a hash that stay when only the link is replaced.
func (h Hash) PasswordPart() []byte { return h[:passwordBytes] }
