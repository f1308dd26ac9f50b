package directory

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"sync"
)

// A version is a directory as a [Server] sends it. Its ETag has one hash for the channels and one for the rest, so a change
// of the rest costs the same however many channels there are.
type version struct {
	from            *Directory
	channelsTag     string // the start of etag
	etag            string
	whole, abridged func() text // with and without the channels; each is rendered at the first call
	replaced        chan struct{}
}

// A text is the body of a response.
type text struct{ plain, gzipped []byte }

// newVersion returns the version of a directory that follows last, which may be nil.
func newVersion(d *Directory, last *version) *version {
	v := &version{from: d, replaced: make(chan struct{})}
	if last != nil && isSameMap(last.from.Channels, d.Channels) {
		v.channelsTag = last.channelsTag
	} else {
		v.channelsTag = fmt.Sprintf(`W/"%.12x.`, sha256.Sum256(encode(d.Channels)))
	}
	rest := *d
	rest.Channels, rest.SameChannels = nil, true
	plain := encode(&rest)
	v.etag = fmt.Sprintf(`%s%.12x"`, v.channelsTag, sha256.Sum256(plain))
	v.whole = sync.OnceValue(func() text { return textOf(encode(d)) })
	v.abridged = sync.OnceValue(func() text { return textOf(plain) })
	return v
}

// hasChannelsOf reports whether the version with an ETag has the same channels.
func (v *version) hasChannelsOf(etag string) bool { return strings.HasPrefix(etag, v.channelsTag) }

// isSameMap reports whether two maps are one. It does not look at their entries.
func isSameMap(a, b map[string]Placement) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}

func encode(value any) []byte {
	plain, _ := json.Marshal(value) // strings and numbers cannot fail
	return plain
}

func textOf(plain []byte) text {
	var gzipped bytes.Buffer
	w := gzip.NewWriter(&gzipped)
	_, _ = w.Write(plain) // a write to memory does not fail
	_ = w.Close()
	return text{plain, gzipped.Bytes()}
}
