// Package fragment reads what FFmpeg writes on a pipe: fragmented MP4 with one track in each
// fragment.
//
// It promises that all tracks are on one clock, also for players that pass over edit lists, and
// that each track can be published by itself.
package fragment

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/bits"
	"time"

	"weir/internal/format/cmaf"
)

// Flags returns the output options with which FFmpeg writes what a Reader expects.
func Flags(chunk time.Duration) []string {
	// Chapters would become a further track.
	return []string{"-map_chapters", "-1", "-f", "mp4", "-movflags", "+delay_moov+separate_moof+default_base_moof+frag_keyframe+skip_trailer",
		"-frag_duration", fmt.Sprint(chunk.Microseconds()), "-flush_packets", "1"}
}

// Bounds of what is read.
const (
	maxHeader = 1 << 20
	maxChunk  = 64 << 20
)

// Zero is where on the clock of all tracks a stream starts: decode times may lie before it.
const Zero = 10 * time.Second

// A Header describes the tracks of a stream.
type Header struct {
	Init   []byte // init segment with all tracks
	Tracks []cmaf.Single
}

// Video returns the index of the first video track; -1: there is none.
func (h *Header) Video() int {
	for i := range h.Tracks {
		if h.Tracks[i].Kind == cmaf.Video {
			return i
		}
	}
	return -1
}

// A Reader reads a stream. It is for one goroutine.
type Reader struct {
	r      *bufio.Reader
	header *Header
	init   *cmaf.Init
}

// NewReader returns a Reader that has read nothing.
func NewReader(r io.Reader) *Reader { return &Reader{r: bufio.NewReaderSize(r, 64<<10)} }

// Header waits for the init segment, and returns it parsed.
func (r *Reader) Header() (*Header, error) {
	if r.header != nil {
		return r.header, nil
	}
	var init []byte
	for {
		name, size, err := r.peek()
		if err != nil {
			return nil, err
		}
		switch {
		case name == "moof" || name == "mdat":
			return nil, fmt.Errorf("FFmpeg's output begins with %s, and not with a header", name)
		case size > maxHeader-int64(len(init)):
			return nil, fmt.Errorf("the header of FFmpeg's output has a box of %d bytes, at most %d are read in all", size, maxHeader)
		}
		at := len(init)
		init = append(init, make([]byte, size)...)
		if _, err := io.ReadFull(r.r, init[at:]); err != nil {
			return nil, err
		}
		if name == "moov" {
			break
		}
	}
	cmaf.TagHVC1(init)
	tracks, err := cmaf.Split(init, Zero)
	if err != nil {
		return nil, err
	}
	all, err := cmaf.WithoutEdits(init)
	if err != nil {
		return nil, err
	}
	if r.init, err = cmaf.ParseInit(all); err != nil {
		return nil, err
	}
	r.header = &Header{Init: all, Tracks: tracks}
	return r.header, nil
}

// Next returns the next chunk; [io.EOF] at the end.
func (r *Reader) Next() (Chunk, error) {
	if _, err := r.Header(); err != nil {
		return Chunk{}, err
	}
	for {
		name, size, err := r.peek()
		if err != nil {
			return Chunk{}, err
		}
		if name == "moof" {
			return r.chunk(size)
		}
		if size > maxChunk {
			return Chunk{}, fmt.Errorf("a box %q of %d bytes, at most %d are read", name, size, maxChunk)
		}
		if _, err := io.CopyN(io.Discard, r.r, size); err != nil {
			return Chunk{}, cut(err)
		}
	}
}

// chunk reads a moof of that size and the mdat behind it.
func (r *Reader) chunk(size int64) (c Chunk, err error) {
	if size > maxHeader {
		return c, fmt.Errorf("a moof of %d bytes, at most %d are read", size, maxHeader)
	}
	moof := make([]byte, size)
	if _, err := io.ReadFull(r.r, moof); err != nil {
		return c, cut(err)
	}
	name, media, err := r.peek()
	switch {
	case err != nil:
		return c, cut(err)
	case name != "mdat":
		return c, fmt.Errorf("a moof followed by %s", name)
	case media > maxChunk:
		return c, fmt.Errorf("an mdat of %d bytes, at most %d are read", media, maxChunk)
	}
	c.Bytes = make([]byte, size+media)
	copy(c.Bytes, moof)
	if _, err := io.ReadFull(r.r, c.Bytes[size:]); err != nil {
		return c, cut(err)
	}
	return c, r.describe(&c)
}

// describe reads what the chunk says of itself, and puts it on the clock of all tracks.
func (r *Reader) describe(c *Chunk) error {
	info, err := cmaf.InspectSegment(c.Bytes, r.init)
	if err != nil {
		return err
	}
	if len(info.Tracks) != 1 {
		return fmt.Errorf("a fragment of %d tracks", len(info.Tracks))
	}
	t := info.Tracks[0]
	for i := range r.header.Tracks {
		track := &r.header.Tracks[i]
		if track.ID != t.TrackID {
			continue
		}
		if err := cmaf.Shift(c.Bytes, track.Shift); err != nil {
			return err
		}
		c.Track, c.Samples, c.Key = i, t.Samples, t.Independent
		c.Start, c.Duration = ticks(int64(t.BaseTime)+track.Shift, track.Timescale), ticks(int64(t.Duration), track.Timescale)
		return nil
	}
	return fmt.Errorf("a fragment of unknown track %d", t.TrackID)
}

// peek returns the type and the size of the next box.
func (r *Reader) peek() (name string, size int64, err error) {
	head, err := r.r.Peek(8)
	if err != nil {
		if len(head) > 0 {
			err = cut(err)
		}
		return "", 0, err
	}
	name, size = string(head[4:8]), int64(binary.BigEndian.Uint32(head))
	least := int64(8)
	if size == 1 {
		least = 16
		if head, err = r.r.Peek(16); err != nil {
			return "", 0, cut(err)
		}
		size = int64(min(binary.BigEndian.Uint64(head[8:]), 1<<62))
	}
	if size < least {
		return "", 0, fmt.Errorf("box %q of %d bytes", name, size)
	}
	return name, size, nil
}

// cut is the error of a stream that ends where it should go on.
func cut(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// forever stands for times that overflow a duration.
const forever = time.Duration(math.MaxInt64)

// ticks turns a time in a timescale into a duration.
func ticks(n int64, scale uint32) time.Duration {
	if n < 0 {
		return -ticks(max(-n, 0), scale) // -n overflows for math.MinInt64
	}
	hi, lo := bits.Mul64(uint64(n), uint64(time.Second))
	if hi >= uint64(scale) {
		return forever
	}
	q, _ := bits.Div64(hi, lo, uint64(scale))
	return time.Duration(min(q, uint64(forever)))
}
