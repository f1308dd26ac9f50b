package subscriber

import (
	"crypto/aes"
	"encoding/binary"
)

// ChildCodeLength is the number of letters in the code of a child's link.
const ChildCodeLength = 2 * CodeLength

// A Child is what the link of a child's profile says. So each edge enforces the limit without knowing the profile.
type Child struct {
	Profile  [4]byte
	AgeLimit uint8
	Unrated  bool // they may watch what has no rating
}

// ChildCode returns the code of a child's link, which works as long as the subscriber's does.
//
// It is one block of AES, with the subscriber's code, the child, and 23 zero bits. A change to any letter decrypts to
// a random block, which has neither those zeros nor a subscriber's code.
func (k *Keys) ChildCode(parent Code, c Child) string {
	var block [aes.BlockSize]byte
	binary.BigEndian.PutUint64(block[:], uint64(parent))
	copy(block[8:], c.Profile[:])
	block[12] = c.AgeLimit
	if c.Unrated {
		block[13] = 1
	}
	k.child.Encrypt(block[:], block[:])
	return Code(binary.BigEndian.Uint64(block[:])).Text() + Code(binary.BigEndian.Uint64(block[8:])).Text()
}

// OpenChildCode reads what [Keys.ChildCode] returns. The caller has to check that a subscriber has the code.
func (k *Keys) OpenChildCode(text string) (parent Code, c Child, ok bool) {
	first, second, ok := parseChildCode(text)
	if !ok {
		return 0, c, false
	}
	var block [aes.BlockSize]byte
	binary.BigEndian.PutUint64(block[:], uint64(first))
	binary.BigEndian.PutUint64(block[8:], uint64(second))
	k.child.Decrypt(block[:], block[:])
	c = Child{Profile: [4]byte(block[8:]), AgeLimit: block[12], Unrated: block[13] == 1}
	return Code(binary.BigEndian.Uint64(block[:])), c, block[13]>>1|block[14]|block[15] == 0
}

func parseChildCode(text string) (first, second Code, ok bool) {
	if len(text) != ChildCodeLength {
		return 0, 0, false
	}
	first, ok = ParseCode(text[:CodeLength])
	if ok {
		second, ok = ParseCode(text[CodeLength:])
	}
	return first, second, ok
}

// IsCode reports whether a text has the form of the code of a subscriber's or a child's link.
func IsCode(text string) bool {
	_, ok := ParseCode(text)
	if !ok {
		_, _, ok = parseChildCode(text)
	}
	return ok
}
