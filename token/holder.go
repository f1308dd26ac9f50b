package token

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"
)

// linkIDLength gives 60 bits: an ID is no secret, and each character makes the link longer.
const linkIDLength = 12

// NewLinkID returns the jti of a link that an operator makes. Edges know such links by its form.
func NewLinkID() string { return rand.Text()[:linkIDLength] }

// A Holder is whom a token stands for. Two tokens have the same only if they are of one account at one issuer, or are one link.
type Holder struct {
	Issuer  string // iss, or without that the ID of the key; "": it is an operator's link
	Subject string // sub; "": ID names the holder
	ID      string // jti, or without that a digest of the other claims
}

// Holder returns whom the token stands for. The subject of an operator's link is only a label, which two links may share.
func (c *Claims) Holder() Holder {
	root := c.rooted()
	issuer := cmp.Or(root.Issuer, root.KeyID)
	switch {
	case c.isLink():
		return Holder{ID: c.ID}
	case c.Subject != "":
		return Holder{Issuer: issuer, Subject: c.Subject}
	case c.ID != "":
		return Holder{Issuer: issuer, ID: c.ID}
	}
	return Holder{Issuer: issuer, ID: c.digest()}
}

func (c *Claims) isLink() bool {
	const base32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
	return len(c.ID) == linkIDLength && strings.Trim(c.ID, base32) == "" && c.Session == "" && !c.IssuedAt.IsZero()
}

// digest is of the claims and not of the signature, which the holder could spell in another way. A renewal does not change it.
func (c *Claims) digest() string {
	expires := c.Expires.UnixMicro()
	if c.Signed.Renew > 0 {
		expires = 0
	}
	text := fmt.Appendf(nil, "%q %q %q %v %d %d", c.Session, c.Paths, c.Signed.Container, c.Networks, c.rooted().IssuedAt.UnixMicro(), expires)
	return fmt.Sprintf("claims-%.12x", sha256.Sum256(text))
}

// HolderOf returns the holder that a token names. It verifies nothing.
func HolderOf(raw string) (Holder, error) {
	header, _, err := Inspect(raw)
	if err != nil {
		return Holder{}, err
	}
	payload, _ := base64.RawURLEncoding.DecodeString(strings.Split(raw, ".")[1]) // Inspect has read it
	c, err := readClaims(payload)
	if err != nil {
		return Holder{}, err
	}
	c.KeyID, _ = header["kid"].(string)
	return c.Holder(), nil
}
