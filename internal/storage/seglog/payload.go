package seglog

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"time"

	"weir/internal/format/varint"
)

// appendPublish appends the payload of a publish record.
func appendPublish(b []byte, state map[string][]byte, entries []numbered) []byte {
	b = binary.AppendUvarint(b, uint64(len(state)))
	for _, name := range slices.Sorted(maps.Keys(state)) {
		b = varint.AppendString(b, name)
		b = varint.AppendString(b, state[name])
	}
	b = binary.AppendUvarint(b, uint64(len(entries)))
	for i := range entries {
		b = appendEntry(b, &entries[i])
	}
	return b
}

func appendEntry(b []byte, e *numbered) []byte {
	b = binary.AppendUvarint(b, e.seq)
	b = varint.AppendString(b, e.Stream)
	b = binary.AppendUvarint(b, e.Number)
	b = binary.AppendVarint(b, e.Date.Unix())
	b = binary.AppendUvarint(b, uint64(e.Date.Nanosecond()))
	b = binary.AppendVarint(b, int64(e.Duration))
	b = varint.AppendString(b, e.Blob)
	b = varint.AppendString(b, e.Meta)
	if e.Promised {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendBody(b []byte, k Key, size int64) []byte {
	b = varint.AppendString(b, k.Stream)
	b = binary.AppendUvarint(b, k.Number)
	return binary.AppendUvarint(b, uint64(size))
}

func appendWhole(b []byte, bodyOff int64, sum uint32) []byte {
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(b, uint64(bodyOff)), sum)
}

// A decoder reads the payload of a record, or the index of a seal.
type decoder struct {
	varint.Reader
	names map[string]string // one string for each name, however often it comes
}

// clone returns a copy of the next string, at most limit bytes; nil if it is empty.
func (d *decoder) clone(limit uint64) []byte { return append([]byte(nil), d.Bytes(limit)...) }

func (d *decoder) name() string {
	p := d.Bytes(MaxName)
	if s, ok := d.names[string(p)]; ok {
		return s
	}
	s := string(p)
	if d.names != nil && len(d.names) < 10_000 {
		d.names[s] = s
	}
	return s
}

func (d *decoder) uint32() uint32 {
	p := d.Take(4)
	if p == nil {
		return 0
	}
	return binary.LittleEndian.Uint32(p)
}

func (d *decoder) publish() (state map[string][]byte, entries []numbered) {
	n := d.Count(math.MaxInt, 2)
	state = make(map[string][]byte, n)
	for range n {
		name := d.name()
		state[name] = d.clone(MaxState)
	}
	n = d.Count(math.MaxInt, 9)
	entries = make([]numbered, 0, n)
	for range n {
		entries = append(entries, d.entry())
	}
	return state, entries
}

func (d *decoder) entry() (e numbered) {
	e.seq = d.Uint(1 << 62) // there is always a next one
	e.Stream, e.Number = d.name(), d.Uint(math.MaxUint64)
	sec, nsec := d.Int(), d.Uint(math.MaxUint64)
	e.Date = time.Unix(sec, int64(min(nsec, 999_999_999))).UTC()
	e.Duration = time.Duration(d.Int())
	e.Blob, e.Meta = d.name(), d.clone(MaxMeta)
	e.Promised = d.Byte()&1 != 0
	return e
}

func (d *decoder) body() (k Key, size int64) {
	return Key{d.name(), d.Uint(math.MaxUint64)}, int64(d.Uint(1 << 62))
}
