package audio

import "weir/internal/format/cmaf"

// A Meter detects silence in a stream of ADTS frames, by their sizes. It reads only headers, and
// none after the first frame that is audible. The zero value starts at the first byte of a frame.
type Meter struct {
	sizes    cmaf.FrameSizes
	channels int
	present  bool // a frame was audible, or the bytes are no frames
	header   [headerSize]byte
	have     int // bytes of header that are there
	skip     int // bytes of the frame that are still to come
}

// Write takes the next bytes of the stream.
func (m *Meter) Write(p []byte) {
	for len(p) > m.skip && !m.present {
		p, m.skip = p[m.skip:], 0
		n := copy(m.header[m.have:], p)
		p = p[n:]
		m.have += n
		if m.have < headerSize {
			return
		}
		f, _ := Read(ADTS, m.header[:])
		m.add(f)
		m.have, m.skip = 0, f.Size-headerSize
	}
	m.skip -= len(p)
}

// add counts a frame. Frames of other formats have one size, whatever they hold.
func (m *Meter) add(f Frame) {
	const adtsHeader = 7 // a CRC, which few streams have, counts as payload
	if f.Format != ADTS || f.Size < headerSize {
		m.present = true
		return
	}
	blocks := f.Samples / 1024
	m.sizes.Add(uint64(blocks), uint64((f.Size-adtsHeader)/blocks))
	m.channels = f.Channels
	m.present = m.present || m.sizes.Audible(f.Channels)
}

// Settled reports whether the stream is audible, whatever follows.
func (m *Meter) Settled() bool { return m.present }

// Sound reports whether the frames so far are audible.
func (m *Meter) Sound() cmaf.Sound {
	if m.present {
		return cmaf.SoundPresent
	}
	return m.sizes.AAC(m.channels)
}
