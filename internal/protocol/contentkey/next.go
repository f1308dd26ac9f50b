package contentkey

import (
	"encoding/hex"
	"time"

	"weir/internal/transport/web"
)

// Half a second after a licence, Shaka compares its keys with all that its MPD names by then, and fails with error 4012
// if one is missing. It does so even if it has requested that key meanwhile. An MPD of low latency is loaded again after
// just that time, and at a rotation it names the next key. So the licence for a key has the next one around the rotation.

const (
	// nextLead is how long before and after its start a key comes with the one before it. Dates may differ from the clock by
	// some of that. Beyond it, a viewer who has one key learns nothing of the next.
	nextLead = time.Minute
	// nextWait is how long a licence waits for keys that were not requested.
	nextWait = time.Second
	// nextField has Found.Next in an origin's response to an edge.
	nextField = "Weir-Next-Key"
)

// Found is a key, and which one follows it.
type Found struct {
	Key  Key
	Next ID // zero: none is known
}

func (f *Found) nextIsNear() bool {
	return f.Next != ID{} && time.Since(time.Unix(StartOf(f.Next), 0)).Abs() < nextLead
}

// AnnounceNext adds the next key's ID to the response that has the key for an edge.
func (f *Found) AnnounceNext(resp *web.Response) {
	if f.Next != (ID{}) {
		resp.Header.Set(nextField, hex.EncodeToString(f.Next[:]))
	}
}

// NextOf returns the ID that a response announces; zero: none.
func NextOf(resp *web.Response) ID {
	id, err := hex.DecodeString(resp.Get(nextField))
	if err != nil || len(id) != len(ID{}) {
		return ID{}
	}
	return ID(id)
}
