package bench

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"
)

// A chunker makes CMAF chunks of any length out of one track of an embedded unit, over and
// over: its samples one behind the other, without a gap.
type chunker struct {
	track, scale, tick uint32 // ids and ticks: tick is how long a sample lasts
	video              bool
	init, styp         []byte
	samples            []sample
}

type sample struct {
	data  []byte
	flags uint32
}

// audioSource is the source that has only audio.
const audioSource = "sound"

// newChunker takes the audio of [audioSource], and only the video of any other.
func newChunker(source string) (*chunker, error) {
	s, err := NewSource(source)
	if err != nil {
		return nil, err
	}
	c := &chunker{video: source != audioSource, track: 1, init: onlyTrack(s.init, 1)}
	c.scale = s.scales[c.track]
	if err := c.take(s.mp4); err != nil {
		return nil, fmt.Errorf("bench: source %q: %w", source, err)
	}
	return c, nil
}

// onlyTrack is an init segment without the other tracks.
func onlyTrack(p []byte, track uint32) (out []byte) {
	for len(p) >= 8 {
		size := binary.BigEndian.Uint32(p)
		box := p[:size]
		p = p[size:]
		switch kind := string(box[4:8]); kind {
		case "moov", "mvex":
			box = boxOf(kind, onlyTrack(box[8:], track))
		case "trak":
			other := false
			boxes(box[8:], func(kind string, body []byte) {
				other = other || kind == "tkhd" && binary.BigEndian.Uint32(body[12:]) != track
			})
			if other {
				continue
			}
		case "trex":
			if binary.BigEndian.Uint32(box[12:]) != track {
				continue
			}
		}
		out = append(out, box...)
	}
	return out
}

func boxOf(kind string, body []byte) []byte {
	p := binary.BigEndian.AppendUint32(nil, uint32(8+len(body)))
	return append(append(p, kind...), body...)
}

// Flags of trun (ISO/IEC 14496-12, 8.8.8).
const (
	hasOffset     = 0x000001
	hasFirstFlags = 0x000004
	hasDuration   = 0x000100
	hasSize       = 0x000200
	hasFlags      = 0x000400
)

// take reads the samples of one moof and its mdat, as FFmpeg writes them: the same duration
// for all, sizes for each, and flags for the first and for the rest.
func (c *chunker) take(p []byte) error {
	from := bytes.Index(p, []byte("moof")) - 4
	c.styp = p[:binary.BigEndian.Uint32(p)]
	var track, flags uint32
	boxes(p[from:], func(kind string, body []byte) {
		switch kind {
		case "tfhd": // with default duration, size and flags
			track = binary.BigEndian.Uint32(body[4:])
			if track == c.track {
				c.tick, flags = binary.BigEndian.Uint32(body[8:]), binary.BigEndian.Uint32(body[16:])
			}
		case "trun":
			if track != c.track {
				return
			}
			n, at, first := binary.BigEndian.Uint32(body[4:]), from+int(binary.BigEndian.Uint32(body[8:])), flags
			sizes := body[12:]
			if body[3]&hasFirstFlags != 0 {
				first, sizes = binary.BigEndian.Uint32(sizes), sizes[4:]
			}
			for i := range n {
				size := int(binary.BigEndian.Uint32(sizes[4*i:]))
				c.samples = append(c.samples, sample{p[at : at+size], first})
				at, first = at+size, flags
			}
		}
	})
	if c.tick == 0 || len(c.samples) == 0 || c.scale == 0 {
		return fmt.Errorf("no samples of track %d", c.track)
	}
	return nil
}

// at is the first sample that begins at media time d or later.
func (c *chunker) at(d time.Duration) int {
	return int((int64(d)*int64(c.scale) + int64(c.tick)*int64(time.Second) - 1) / (int64(c.tick) * int64(time.Second)))
}

// begins is the media time of a sample.
func (c *chunker) begins(sample int) time.Duration {
	return time.Duration(int64(sample) * int64(c.tick) * int64(time.Second) / int64(c.scale))
}

// chunk is n samples from first on, as moof and mdat; seq is its number.
func (c *chunker) chunk(first, n int, seq uint32) []byte {
	u32, u64 := binary.BigEndian.AppendUint32, binary.BigEndian.AppendUint64
	mfhd := boxOf("mfhd", u32(u32(nil, 0), seq))
	tfhd := boxOf("tfhd", u32(u32(nil, 0x020000), c.track)) // default-base-is-moof
	tfdt := boxOf("tfdt", u64(u32(nil, 1<<24), uint64(first)*uint64(c.tick)))
	const head = 8 + 4 + 4 + 4 // of trun
	size := 8 + len(mfhd) + 8 + len(tfhd) + len(tfdt) + head + 12*n
	trun := u32(u32(u32(nil, hasOffset|hasDuration|hasSize|hasFlags), uint32(n)), uint32(size+8))
	var media []byte
	for i := range n {
		s := &c.samples[(first+i)%len(c.samples)]
		trun = u32(u32(u32(trun, c.tick), uint32(len(s.data))), s.flags)
		media = append(media, s.data...)
	}
	traf := append(append(tfhd, tfdt...), boxOf("trun", trun)...)
	moof := boxOf("moof", append(mfhd, boxOf("traf", traf)...))
	return append(moof, boxOf("mdat", media)...)
}

// pad fills each frame up to size bytes with filler data (H.264 7.3.2.7).
func (c *chunker) pad(size int) {
	for i, s := range c.samples {
		if n := size - len(s.data) - 4; c.video && n >= 2 {
			filler := bytes.Repeat([]byte{0xff}, n)
			filler[0], filler[n-1] = 12, 0x80
			c.samples[i].data = append(binary.BigEndian.AppendUint32(bytes.Clone(s.data), uint32(n)), filler...)
		}
	}
}

// numbers calls f with the number of each chunk of p, in order.
func numbers(p []byte, f func(seq uint32)) {
	boxes(p, func(kind string, body []byte) {
		if kind == "mfhd" && len(body) >= 8 {
			f(binary.BigEndian.Uint32(body[4:]))
		}
	})
}
