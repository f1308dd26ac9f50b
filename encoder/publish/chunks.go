package publish

import (
	"bufio"
	"encoding/binary"
	"io"
)

const (
	extendedMark = 0xffffff // in the timestamp of a chunk: an extended timestamp follows the header (RTMP 1.0, 5.3.1.3)
	stampBytes   = 4        // of an extended timestamp
	continuation = 3        // the type of a chunk that has no message header
)

// headerBytes is the length of a chunk's header by its type, without an extended timestamp (RTMP 1.0, 5.3.1.2).
var headerBytes = [4]int{12, 8, 4, 1}

// A chunkReader passes on a client's chunks in the form that the library expects. Timestamps are extended after 4 h 39
// min. The specification of 2012 repeats them in the further chunks of a message, but older encoders do not.
//
// A Read never returns bytes of two chunks, so a new chunk size holds from the chunk after its message.
type chunkReader struct {
	in      *bufio.Reader
	size    uint32          // of the client's chunks
	streams [64]chunkStream // by ID; the library refuses longer IDs
	header  []byte          // what is left of the current chunk's
	body    int             // bytes that are left of it
	scratch [12 + stampBytes]byte

	isKnown bool // a further chunk has shown whether the client repeats extended timestamps
	repeats bool
}

// A chunkStream is what a header leaves for later chunks.
type chunkStream struct {
	length, left uint32 // bytes of its message, and those that are in no chunk yet
	isExtended   bool
	stamp        uint32 // the timestamp or its delta
}

func newChunkReader(in io.Reader) *chunkReader {
	return &chunkReader{in: bufio.NewReader(in), size: minChunk}
}

func (r *chunkReader) Read(p []byte) (int, error) {
	if len(r.header) == 0 && r.body == 0 {
		if err := r.next(); err != nil {
			return 0, err
		}
	}
	if len(r.header) > 0 {
		n := copy(p, r.header)
		r.header = r.header[n:]
		return n, nil
	}
	n, err := r.in.Read(p[:min(len(p), r.body)])
	r.body -= n
	return n, err
}

// abort forgets the message that a chunk stream has begun, as the library does.
func (r *chunkReader) abort(id uint32) {
	if id < uint32(len(r.streams)) && r.streams[id].left > 0 {
		r.streams[id].length, r.streams[id].left = 0, 0
	}
}

// next reads the header of a chunk.
func (r *chunkReader) next() error {
	first, err := r.in.Peek(1)
	if err != nil {
		return err
	}
	kind, s := first[0]>>6, &r.streams[first[0]&0x3f]
	header := r.scratch[:headerBytes[kind]]
	if _, err := io.ReadFull(r.in, header); err != nil {
		return err
	}
	if kind == continuation {
		header, err = r.continueHeader(s, header)
	} else {
		header, err = r.beginMessage(s, header)
	}
	if err != nil {
		return err
	}
	if s.left == 0 {
		s.left = s.length
	}
	size := min(s.left, r.size)
	s.left -= size
	r.header, r.body = header, int(size)
	return nil
}

// beginMessage notes what a header says, and completes it by its extended timestamp.
func (r *chunkReader) beginMessage(s *chunkStream, header []byte) ([]byte, error) {
	s.left, s.stamp = 0, uint24(header[1:])
	if len(header) >= headerBytes[1] {
		s.length = uint24(header[4:])
	}
	s.isExtended = s.stamp == extendedMark
	if !s.isExtended {
		return header, nil
	}
	stamp := header[len(header) : len(header)+stampBytes]
	if _, err := io.ReadFull(r.in, stamp); err != nil {
		return nil, err
	}
	s.stamp = binary.BigEndian.Uint32(stamp)
	return header[:len(header)+stampBytes], nil
}

// continueHeader gives a further chunk the extended timestamp if the library expects one, whether the client has sent it or not.
func (r *chunkReader) continueHeader(s *chunkStream, header []byte) ([]byte, error) {
	if !s.isExtended {
		return header, nil
	}
	if !r.isKnown { // only once, since media can look like a timestamp
		next, err := r.in.Peek(stampBytes)
		if err != nil {
			return nil, err
		}
		r.isKnown, r.repeats = true, s.isRepeatedBy(binary.BigEndian.Uint32(next))
	}
	if r.repeats {
		if _, err := r.in.Discard(stampBytes); err != nil {
			return nil, err
		}
	}
	if s.stamp < extendedMark {
		return header, nil
	}
	return binary.BigEndian.AppendUint32(header, s.stamp), nil
}

// isRepeatedBy reports whether four bytes stand for the extended timestamp. The library's own client sends zeros, and
// others send the time of a later message.
func (s *chunkStream) isRepeatedBy(value uint32) bool {
	const minute = 60_000
	return value == 0 || value-s.stamp < minute
}

func uint24(p []byte) uint32 { return uint32(p[0])<<16 | uint32(p[1])<<8 | uint32(p[2]) }
