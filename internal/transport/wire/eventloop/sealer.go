package eventloop

import (
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

// A sealer encrypts records of TLS 1.3 where they lie in the loop's buffer. Through tls.Conn.Write each byte of
// a segment is copied three times, and through a sealer once.
//
// It has no key and no counter of its own. It points to those of the connection, which crypto/tls goes on using
// for tickets, alerts and KeyUpdate. So a sequence number is used once, whichever of the two makes a record. It takes no
// lock: while a loop has a session, no other goroutine may touch its tls.Conn. See
// docs/internals/decisions/http.md.
type sealer struct {
	cipher *any     // a cipher.AEAD that mixes the IV into the sequence number; a KeyUpdate replaces it
	seq    *[8]byte // of the next record
	err    *error   // not nil: an alert has ended the connection
	closed *bool    // close_notify was sent
}

const (
	recordHead = 5  // bytes: type, version and length (RFC 8446 section 5.2)
	recordTail = 17 // bytes: the inner type, and the tag
	appData    = 23 // the type of a record
)

// place returns b with room for another record, and an empty slice where the plaintext of that record will be.
func place(b []byte) (_, plain []byte) {
	b = slices.Grow(b, recordHead+maxRecord+recordTail)
	at := len(b) + recordHead
	return b, b[at : at : at+maxRecord]
}

var errSealed = errors.New("no more records may be sent")

// seal appends the records of p to b. If p lies where [place] said, it is not copied.
func (s *sealer) seal(b, p []byte) ([]byte, error) {
	aead := (*s.cipher).(cipher.AEAD)
	for piece := range slices.Chunk(p, maxRecord) {
		seq := binary.BigEndian.Uint64(s.seq[:])
		if *s.err != nil || *s.closed || seq == math.MaxUint64 { // a number must not wrap (section 5.3)
			return b, errSealed
		}
		var plain []byte
		b, plain = place(b)
		start, n := len(b), len(piece)
		copy(plain[:n], piece)
		b = append(b, appData, 3, 3, byte((n+recordTail)>>8), byte(n+recordTail))
		inner := append(b[start+recordHead:][:n], appData)
		b = aead.Seal(b, s.seq[:], inner, b[start:])
		binary.BigEndian.PutUint64(s.seq[:], seq+1)
	}
	return b, nil
}
