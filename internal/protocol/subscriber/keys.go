package subscriber

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"strings"
	"sync"

	"golang.org/x/text/unicode/norm"
)

// LinkPrefix starts the path of a subscriber's link: /s/CODE/ stands before any path that viewers request.
const LinkPrefix = "/s/"

// letters are those of codes and generated passwords. A television's keyboard has them all on its first page, and none
// looks like a digit.
const letters = "abcdefghijkmnpqrstuvwxyz"

const (
	// CodeLength is the number of letters of a [Code].
	CodeLength     = 14
	passwordLength = 10 // 45 bits
)

// A Hash is the keyed hash of a name and its password. The link follows from all of it, whereas only the first
// passwordBytes check the password. So the rest can be changed to replace the link alone, which edges of every release
// then follow.
type Hash [16]byte

const passwordBytes = 12

// SamePassword reports, in constant time, whether two hashes are of the same name and password.
func (h Hash) SamePassword(other Hash) bool {
	return hmac.Equal(h[:passwordBytes], other[:passwordBytes])
}

// WithNewLink returns a hash of the same password that has another link.
func (h Hash) WithNewLink() Hash {
	next := h
	for next == h {
		_, _ = rand.Read(next[passwordBytes:]) // it never fails
	}
	return next
}

// A Code identifies a subscriber in their link. It is as secret as their password.
type Code uint64

// Keys are what comes from the secret that origins and edges share. They are safe for concurrent use.
type Keys struct {
	link, feed, id []byte
	hash, hashID   []byte       // these pass from a secret to its successors
	child          cipher.Block // and so does this
	coders         sync.Pool    // of *coder, by link
	hashers        sync.Pool    // likewise by hash
}

// A coder has what [Keys.Code] and [Keys.Hash] can use again. An edge derives all codes when it starts, and a new HMAC for each would
// hash twice as many blocks and leave ten times the garbage of the subscriber's record.
type coder struct {
	mac    hash.Hash
	buffer [sha256.Size]byte
}

const (
	idBytes = 4
	// inherits stands in a secret before what it has taken over from the one that it replaces.
	inherits = ".passwords."
)

// NewKeys derives the keys from a secret.
func NewKeys(secret string) *Keys {
	derive := func(use string) []byte { return mac([]byte(secret), []byte("weir subscribers "+use)) }
	k := &Keys{link: derive("link"), feed: derive("feed"), id: derive("id")[:idBytes], hash: derive("hash")}
	k.hashID = k.id
	_, text, _ := strings.Cut(secret, inherits)
	if kept, err := hex.DecodeString(text); err == nil && len(kept) == idBytes+sha256.Size {
		k.hashID, k.hash = kept[:idBytes], kept[idBytes:]
		// The key of the feed is part of the protocol, so this name stays.
		k.feed = derive("feed with inherited passwords")
	}
	k.child, _ = aes.NewCipher(k.Sum("child", "")) // the key has a valid size
	k.coders.New = func() any { return &coder{mac: hmac.New(sha256.New, k.link)} }
	k.hashers.New = func() any { return &coder{mac: hmac.New(sha256.New, k.hash)} }
	return k
}

// Sum returns a keyed hash of a text for some use. It is the same by all secrets that check the same passwords.
func (k *Keys) Sum(use, text string) []byte {
	return mac(mac(k.hash, []byte("\xff\xff"+use)), []byte(text)) // no name is that long, so no password has this hash
}

// Successor returns a new secret with which all links change, and all passwords stay. Since only their hashes are known,
// it contains the key that made those.
func (k *Keys) Successor() string {
	return rand.Text() + rand.Text() + inherits + hex.EncodeToString(k.hashID) + hex.EncodeToString(k.hash)
}

func mac(key, text []byte) []byte {
	h := hmac.New(sha256.New, key)
	h.Write(text)
	return h.Sum(nil)
}

// ID tells one secret from another, and may be shown.
func (k *Keys) ID() string { return hex.EncodeToString(k.id) }

// HashID is the same for all secrets that check the same passwords: the ID of the first of them.
func (k *Keys) HashID() string { return hex.EncodeToString(k.hashID) }

// Credential is what an edge sends in [CredentialField].
func (k *Keys) Credential() string { return hex.EncodeToString(k.feed) }

// Hash returns what is stored in the place of a password. It is fast, since each URL of an app carries the password.
func (k *Keys) Hash(name, password string) Hash {
	name, password = Fold(name), norm.NFC.String(password) // RFC 8265 section 4.2.2
	c := k.hashers.Get().(*coder)
	defer k.hashers.Put(c)
	text := binary.AppendUvarint(c.buffer[:0], uint64(len(name)))
	c.mac.Reset()
	c.mac.Write(append(append(text, name...), password...))
	return Hash(c.mac.Sum(c.buffer[:0]))
}

// Verify reports, in constant time, whether h is the hash of a name and a password.
func (k *Keys) Verify(name, password string, h Hash) bool {
	return k.Hash(name, password).SamePassword(h)
}

// Code returns the code of the link of the subscriber with this hash.
func (k *Keys) Code(h Hash) Code {
	c := k.coders.Get().(*coder)
	defer k.coders.Put(c)
	c.mac.Reset()
	c.mac.Write(append(c.buffer[:0], h[:]...)) // h itself would escape to the heap
	return Code(binary.BigEndian.Uint64(c.mac.Sum(c.buffer[:0])))
}

// Text returns the code as it stands in a link.
func (c Code) Text() string {
	var text [CodeLength]byte
	for i := CodeLength - 1; i >= 0; i-- {
		text[i], c = letters[c%Code(len(letters))], c/Code(len(letters))
	}
	return string(text[:])
}

// ParseCode reads what [Code.Text] returns, in either case. It allocates nothing.
func ParseCode(text string) (c Code, ok bool) {
	const base = Code(len(letters))
	if len(text) != CodeLength {
		return 0, false
	}
	for i := range len(text) {
		digit := strings.IndexByte(letters, text[i]|0x20)
		if digit < 0 || c > (^Code(0)-Code(digit))/base {
			return 0, false
		}
		c = c*base + Code(digit)
	}
	return c, true
}

// NewPassword returns a random password that is easy to type with a remote control.
func NewPassword() string {
	var random [8]byte
	_, _ = rand.Read(random[:]) // it never fails
	return Code(binary.BigEndian.Uint64(random[:])).Text()[CodeLength-passwordLength:]
}
