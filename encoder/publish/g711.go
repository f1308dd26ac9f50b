package publish

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"
	"math/bits"
	"slices"
	"time"

	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/g711"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts/codecs"
)

// MPEG-TS cannot carry G.711, which cameras send. So it becomes the PCM of SMPTE 302M, which always has 48 kHz and pairs of
// channels. The library does not know that, and writes it as KLV: both are private data with a registration descriptor.

const (
	g711Rate   = 8000 // whatever the tag says: FLV has no code for that rate
	upsampling = 48000 / g711Rate
	pcmPacket  = 20 * time.Millisecond // at most, so that it fits into a PES packet
	maxG711    = 64 << 10              // bytes of a frame, each of which becomes 30
	filterTaps = 16
)

// A g711Format says how to read the bytes of G.711.
type g711Format struct{ muLaw, stereo bool }

// A pcmConverter converts the frames of one track.
type pcmConverter struct {
	format  g711Format
	recent  [2][filterTaps]float64          // samples of each channel, the newest first
	weights [upsampling][filterTaps]float64 // of those, for each sample that is made
}

func g711Track(msg *message.Audio) *track {
	format := g711Format{msg.Codec == message.CodecPCMU, msg.IsStereo}
	return &track{ts: mpegts.Track{Codec: &codecs.KLV{}}, g711: format}
}

// newPCMConverter returns one that interpolates by a sinc function in a Hann window.
func newPCMConverter(format g711Format) *pcmConverter {
	c := &pcmConverter{format: format}
	for phase := range upsampling {
		for tap := range filterTaps {
			x := math.Pi * (float64(tap-filterTaps/2) + (float64(phase)+0.5)/upsampling) // never 0
			c.weights[phase][tap] = math.Sin(x) / x * (1 + math.Cos(2*x/filterTaps)) / 2
		}
	}
	return c
}

func (t *track) writeG711(to *mpegts.Writer, f frame) error {
	if len(f.data) > maxG711 {
		return errors.New("a frame of G.711 has more than 64 KiB")
	}
	if t.pcm == nil || t.pcm.format != t.g711 {
		t.pcm = newPCMConverter(t.g711)
	}
	for part := range slices.Chunk(f.data, int(g711Rate*pcmPacket/time.Second)*t.g711.channels()) {
		if err := to.WriteDVBSubtitle(&t.ts, ticks(f.at), t.pcm.convert(part)); err != nil { // any private data with a PTS
			return err
		}
		f.at += pcmPacket
	}
	return nil
}

func (f g711Format) channels() int {
	if f.stereo {
		return 2
	}
	return 1
}

// decode returns samples of 16 bits, in big-endian.
func (f g711Format) decode(data []byte) []byte {
	if f.muLaw {
		var samples g711.Mulaw
		samples.Unmarshal(data)
		return samples
	}
	var samples g711.Alaw
	samples.Unmarshal(data)
	return samples
}

// convert returns a packet of SMPTE 302M. Its header has the size, and zeros for two channels of 16 bits. Each sample has its
// lowest bit first, and is followed by four flags.
func (c *pcmConverter) convert(data []byte) []byte {
	const header = 4
	packet := make([]byte, header)
	width := 2 * c.format.channels()
	for samples := c.format.decode(data); len(samples) >= width; samples = samples[width:] {
		for channel, at := range [2]int{0, width - 2} {
			recent := &c.recent[channel]
			copy(recent[1:], recent[:])
			recent[0] = float64(int16(binary.BigEndian.Uint16(samples[at:])))
		}
		for phase := range upsampling {
			left, right := bits.Reverse16(c.sample(0, phase)), bits.Reverse16(c.sample(1, phase))
			packet = append(packet, byte(left>>8), byte(left), byte(right>>12), byte(right>>4), byte(right<<4))
		}
	}
	binary.BigEndian.PutUint16(packet, uint16(len(packet)-header))
	return packet
}

func (c *pcmConverter) sample(channel, phase int) uint16 {
	var sum float64
	for tap, weight := range &c.weights[phase] {
		sum += weight * c.recent[channel][tap]
	}
	return uint16(int16(min(max(sum, math.MinInt16), math.MaxInt16)))
}

// pmtPID is where the library writes the PMT, which is always one packet.
const pmtPID = 0x1000

// registerPCM makes the tracks of KLV in a packet with the PMT tracks of SMPTE 302M.
func registerPCM(packet []byte) {
	const klv, pcm = "\x05\x04KLVA", "\x05\x04BSSD"
	if !bytes.Contains(packet, []byte(klv)) {
		return
	}
	section := packet[5:] // after the header and pointer_field
	end := 3 + int(binary.BigEndian.Uint16(section[1:])&0xfff) - 4
	copy(section, bytes.ReplaceAll(section[:end], []byte(klv), []byte(pcm)))
	binary.BigEndian.PutUint32(section[end:], sectionCRC(section[:end]))
}

// sectionCRC returns the CRC of ISO/IEC 13818-1, annex A, which is that of IEEE with the bits in the other order.
func sectionCRC(section []byte) uint32 {
	reversed := make([]byte, len(section))
	for i, b := range section {
		reversed[i] = bits.Reverse8(b)
	}
	return bits.Reverse32(^crc32.ChecksumIEEE(reversed))
}
