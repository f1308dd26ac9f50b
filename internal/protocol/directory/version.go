package directory

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
)

// A version is a directory as a [Server] sends it. Equal directories have the same ETag, also at two origins or after a
// restart. Making a version and sending it to a client that has a recent one encodes only the entries that have changed.
type version struct {
	from     *Directory
	tables   digest
	etag     string
	whole    func() text            // is rendered at the first call
	since    map[string]func() text // likewise the changes since a recent version, by its ETag
	earlier  []string               // those ETags, the oldest first
	steps    []changes              // from each of them to the next version
	replaced chan struct{}
}

// A version keeps the changes since at most maxSteps earlier ones, and no more than maxChanges entries of them.
const (
	maxSteps   = 32
	maxChanges = 2000
)

// A text is the body of a response.
type text struct{ plain, gzipped []byte }

// newVersion returns the version of a directory that follows last, which may be nil.
func newVersion(d *Directory, last *version) *version {
	v, old := &version{from: d, replaced: make(chan struct{})}, &Directory{}
	if last != nil {
		v.tables, old = last.tables, last.from
	}
	step, rest := changesBetween(old, d), d.withoutTables()
	v.tables.follow(old, &step)
	v.etag = fmt.Sprintf(`W/"%.16x"`, sha256.Sum256(encode([]any{v.tables, rest})))
	v.whole = sync.OnceValue(func() text { return textOf(encode(d)) })
	if last == nil {
		return v
	}
	v.earlier, v.steps = last.earlier, last.steps
	if v.etag != last.etag {
		v.earlier = append(slices.Clip(v.earlier), last.etag)
		v.steps = append(slices.Clip(v.steps), step)
	}
	v.forgetOldSteps()
	v.since = map[string]func() text{}
	for i, etag := range v.earlier {
		v.since[etag] = sync.OnceValue(func() text { return textOf(encode(message{rest, etag, joined(v.steps[i:])})) })
	}
	return v
}

func (v *version) forgetOldSteps() {
	count := 0
	for i, step := range slices.Backward(v.steps) {
		count += step.count()
		if count > maxChanges || len(v.steps)-i > maxSteps {
			v.earlier, v.steps = v.earlier[i+1:], slices.Clone(v.steps[i+1:])
			return
		}
	}
}

// A digest is the sum of the hashes of all entries, so that a change takes the hashes of its own alone.
type digest [sha256.Size / 8]uint64

// follow makes the digest of old that of the directory with the changes.
func (sum *digest) follow(old *Directory, c *changes) {
	sum.replace("channels", old.Channels.Lookup, c.Channels)
	sum.replace("encrypted", lookupIn(old.Encrypted), c.Encrypted)
	sum.replace("rights", lookupIn(old.rules()), c.Rights)
	sum.replace("rights_versions", lookupIn(old.RightsVersions), c.RightsVersions)
}

func (sum *digest) replace[V any](table string, old func(key string) (V, bool), changed map[string]*V) {
	for key, value := range changed {
		if was, had := old(key); had {
			sum.add(-1, table, key, was)
		}
		if value != nil {
			sum.add(1, table, key, *value)
		}
	}
}

func (sum *digest) add(sign int, entry ...any) {
	hash := sha256.Sum256(encode(entry))
	for i := range sum {
		sum[i] += uint64(sign) * binary.BigEndian.Uint64(hash[8*i:])
	}
}

func lookupIn[V any](table map[string]V) func(string) (V, bool) {
	return func(key string) (V, bool) {
		value, ok := table[key]
		return value, ok
	}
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
