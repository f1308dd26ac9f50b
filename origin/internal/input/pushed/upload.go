// Package pushed describes the files that encoders push: their bytes in memory, and what these tell about them.
//
// Files are inspected once, when they are complete, and without copying their media.
package pushed

import (
	"bytes"
	"hash/maphash"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/protocol/seam"
	"weir/internal/transport/spool"
)

// An Upload is a pushed file whose last byte has arrived. Each PUT makes a new one. The fields from
// Holders on are guarded by the lock of its channel.
type Upload struct {
	Path       string
	Generation uint64 // its number in the channel, counted as uploads begin
	Buffer     *spool.Buffer
	Cost       int64 // bytes of memory that Buffer holds, until it is unloaded
	Digest     Digest
	Begun      time.Time        // when the upload began
	Done       time.Time        // when its last byte arrived
	Date       time.Time        // of its first frame, by an encoder that says it with the upload; zero: none
	Marks      []string         // tags of ad breaks before it, likewise
	Seam       seam.SegmentInfo // likewise
	Probe
	Cuts     []Cut     // where it is split, if it is too long
	Pieces   []*Upload // what it is split into
	Holders  int       // references to Buffer
	Stored   bool      // it is the newest upload of its path
	Counted  bool      // it is counted among those that wait to be published
	Deleted  bool      // its encoder deleted it, and cannot read it back
	Renamed  bool      // it took over the path of the segment before it
	Replaced Arrival   // the upload with other bytes that it replaced at its path
	Copied   bool      // a copy of it is published

	Shared   *Upload    // has the same Buffer in the channel that it was spliced into; nil: none has
	Unloaded *Checksums // set once only the disk has its bytes: Buffer then tells only their size

	Unstored bool    // it arrived in chunks, and is not in the store yet
	Feed     uint64  // id of the feed that publishes it chunk by chunk; 0: none does
	Chunks   []Chunk // of fragmented MP4 that arrived while it was encoded, until it is published
}

// A Digest tells uploads with different bytes apart while the process runs: an upload to the same path with
// the same digest is a retry. Its hash is keyed, so that nobody can make two files with one digest.
type Digest struct {
	Size int64
	Hash uint64
}

// NewDigest returns the digest of b.
func NewDigest(seed maphash.Seed, b []byte) Digest {
	return Digest{int64(len(b)), maphash.Bytes(seed, b)}
}

// With returns a copy of the upload that has the bytes of buf, and no holder.
func (u *Upload) With(buf *spool.Buffer) *Upload {
	return &Upload{Path: u.Path, Generation: u.Generation, Buffer: buf, Cost: buf.Cost(), Begun: u.Begun, Done: u.Done, Seam: u.Seam, Probe: u.Probe}
}

// A Chunk is a chunk of fragmented MP4 whose last byte has arrived.
type Chunk struct {
	Fragment cmaf.Fragment
	End      int64     // offset of its end in the segment
	At       time.Time // when its last byte arrived
	Sum      uint64    // keyed hash of its bytes
}

// A Cut is one piece of a segment that is split because it is too long.
type Cut struct {
	Offset   int64         // of the piece's first byte in the segment
	Start    time.Duration // from the start of the segment
	Duration time.Duration
}

// An Arrival is the position of an upload among those of its channel.
type Arrival struct {
	Generation uint64
	At         time.Time
}

// SamePrefix reports whether two payloads begin with the same n bytes.
func SamePrefix(a, b *spool.Buffer, n int64) bool {
	for off := int64(0); off < n; {
		x, _ := a.View(off)
		y, _ := b.View(off)
		k := min(int64(len(x)), int64(len(y)), n-off)
		if k == 0 || !bytes.Equal(x[:k], y[:k]) {
			return false
		}
		off += k
	}
	return true
}
