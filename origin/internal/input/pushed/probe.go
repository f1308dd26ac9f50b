package pushed

import (
	"bytes"
	"context"
	"encoding/binary"
	"path"
	"slices"
	"time"

	"weir/internal/format/audio"
	"weir/internal/format/bom"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// A Format is the container of a pushed file, as detected from its bytes.
type Format uint8

const (
	Unknown Format = iota
	TS
	InitSegment // ftyp and moov without media
	FMP4
	AAC
	MP3
	WebVTT
	AC3
	EC3
)

// Wraps reports whether media times of the format have 33 bits at 90 kHz, and so wrap around
// after a day: packed audio takes them from a transport stream (HLSbis 3.1.3).
func (f Format) Wraps() bool { return f == TS || f.IsPackedAudio() }

// IsPackedAudio reports whether the format is audio without a container.
func (f Format) IsPackedAudio() bool {
	return f == AAC || f == MP3 || f == AC3 || f == EC3
}

// Extension returns the extension with which files of the format are published. pushed is the path of the
// upload, whose extension is kept if the format is not known.
func (f Format) Extension(pushed string) string {
	switch f {
	case TS:
		return ".ts"
	case InitSegment:
		return ".mp4"
	case FMP4:
		return ".m4s"
	case AAC:
		return ".aac"
	case MP3:
		return ".mp3"
	case AC3:
		return ".ac3"
	case EC3:
		return ".ec3"
	case WebVTT:
		return ".vtt"
	}
	return path.Ext(pushed)
}

// A Probe is what the bytes of an upload tell about it.
type Probe struct {
	Format Format
	Tracks []cmaf.Track // of an init segment, a transport stream or packed audio
	Init   *cmaf.Init
	// Start is the media time of the first sample, End that of the end of the last. Timed is false if
	// Start is not known; End equals Start if the end is not known. Those of fragments are known only
	// with their init segment: see Complete.
	Start, End    time.Duration
	Timed         bool
	Independent   bool    // a decoder can start with this segment
	FrameRate     float64 // frames per second; 0: fragments do not tell
	KeyFrames     []cmaf.KeyFrame
	AudioCuts     []cmaf.KeyFrame // as in [cmaf.Segment]
	Sound         Sound
	Outline       *cmaf.Outline // of fragments, until Complete is called
	Captions      *Captions     // of WebVTT; nil: they cannot be read
	FromFFmpeg    bool          // FFmpeg made it
	Lead          time.Duration // how far the media of a transport stream are sent ahead of its clock
	LeadKnown     bool          // Lead is valid
	TrackDelay    time.Duration // how much later a track begins than its fragments say; only its init segment tells
	OpenGOP       bool          // it begins with an open GOP
	ParameterSets []byte        // of a transport stream, with start codes; nil: it has none
	LacksSets     *mpegts.Info  // of a transport stream without the parameter sets that decoders need, for adding them; nil: it has them
}

// Sound says whether the audio of a segment is missing, silent or audible, as far as that shows without decoding it.
type Sound = cmaf.Sound

// The values of Sound.
const (
	SoundUnknown = cmaf.SoundUnknown // it has no audio track, or its samples cannot be judged
	SoundPresent = cmaf.SoundPresent
	SoundMissing = cmaf.SoundMissing // it has an audio track without samples
	SoundSilent  = cmaf.SoundSilent  // its samples are too small to hold anything but silence
)

// Complete sets what fragments tell only together with their init segment, once. It reads no media:
// Inspect did, when the upload ended and no lock was held.
func (p *Probe) Complete(init *cmaf.Init) {
	if p.Outline == nil {
		return
	}
	s := p.Outline.Segment(init)
	p.setSegment(s)
	p.OpenGOP = s.Independent && s.Leading
	p.Independent = s.Independent && !s.Leading
	p.Outline = nil
}

func (p *Probe) setSegment(s cmaf.Segment) {
	p.Start, p.End, p.Timed, p.Independent, p.FrameRate, p.KeyFrames = s.Start, s.End, s.Timed, s.Independent, s.FrameRate, s.Keys
	p.Sound, p.AudioCuts = s.Sound, s.AudioCuts
}

// Inspect probes a complete payload without copying its media.
func Inspect(b *spool.Buffer) Probe {
	head, _ := b.View(0)
	switch f := Sniff(head); f {
	case TS:
		info, err := mpegts.InspectPieces(b.Size(), func(off int64) []byte {
			v, _ := b.View(off)
			return v
		})
		if err != nil {
			return Probe{Format: f}
		}
		for i := range info.Tracks {
			info.Tracks[i].Config = bytes.Clone(info.Tracks[i].Config) // the payload's memory is freed with its upload
		}
		// FFmpeg gives its own name as that of the service provider.
		p, keys := Probe{Format: f, Tracks: info.Tracks, FromFFmpeg: bytes.Contains(head[:min(len(head), 7*188)], []byte("FFmpeg"))}, mpegts.NewScanner(info)
		p.Lead, p.LeadKnown = mpegts.Lead(head)
		EachView(b, func(v []byte) bool { keys.Write(v); return true })
		p.setSegment(keys.Segment(info))
		keyFirst := p.startsWithKeyFrame()
		p.OpenGOP = !keyFirst && len(p.KeyFrames) > 0 && (info.StartsIndependent || info.LacksSets)
		p.Independent = p.Independent && keyFirst
		p.ParameterSets = info.Sets
		if info.LacksSets {
			p.LacksSets = info
		}
		return p
	case InitSegment:
		p, err := web.ReadAll(context.Background(), b, 4<<20)
		if err != nil {
			return Probe{Format: f}
		}
		return InspectInit(p)
	case FMP4:
		o := cmaf.NewOutline()
		EachView(b, func(v []byte) bool { return o.Write(v) == nil })
		return Probe{Format: f, Outline: o}
	case WebVTT:
		p := Probe{Format: f, Independent: true}
		if says, ok := readCaptions(b); ok {
			p.Captions = &says
		}
		return p
	case AAC, MP3, AC3:
		return inspectAudio(b, f)
	default:
		return Probe{Format: f}
	}
}

// startsWithKeyFrame reports whether the frame of a transport stream that is shown first is a key frame. A
// key frame that is sent first can be shown after others, which refer to the segment before.
func (p *Probe) startsWithKeyFrame() bool {
	return !cmaf.HasVideo(p.Tracks) || !p.Timed || len(p.KeyFrames) > 0 && TimeDifference(p.KeyFrames[0].At, p.Start, true) <= time.Millisecond
}

// inspectAudio probes packed audio. An ID3 tag at its beginning does not tell the codec.
func inspectAudio(b *spool.Buffer, f Format) Probe {
	p := Probe{Format: f, Independent: true}
	is, err := audio.Inspect(b.Size(), func(off int64) []byte {
		v, _ := b.View(off)
		return v
	})
	p.Sound = is.Sound
	if err != nil {
		return p
	}
	p.Tracks, p.Start, p.End, p.Timed = []cmaf.Track{is.Track}, is.Start, is.Start+is.Duration, is.Timed
	switch codec := is.Track.Codec; {
	case codec == "ac-3":
		p.Format = AC3
	case codec == "ec-3":
		p.Format = EC3
	case streamType(codec) == "aac":
		p.Format = AAC
	default:
		p.Format = MP3
	}
	return p
}

// EachView calls f for each piece of a complete payload, until f returns false.
func EachView(b *spool.Buffer, f func([]byte) bool) {
	for off := int64(0); ; {
		v, _ := b.View(off)
		if len(v) == 0 || !f(v) {
			return
		}
		off += int64(len(v))
	}
}

func Sniff(p []byte) Format {
	switch {
	case len(p) > 188 && p[0] == 0x47 && p[188] == 0x47, len(p) == 188 && p[0] == 0x47:
		return TS
	case len(p) >= 8 && slices.Contains([]string{"ftyp", "styp", "moof", "sidx", "prft", "emsg", "moov"}, string(p[4:8])):
		return sniffMP4(p)
	case len(p) >= 2 && p[0] == 0x0b && p[1] == 0x77:
		return AC3
	case bytes.HasPrefix(p, []byte("ID3")), len(p) >= 2 && p[0] == 0xff && p[1]&0xf6 == 0xf0:
		return AAC
	case len(p) >= 2 && p[0] == 0xff && p[1]&0xe0 == 0xe0:
		return MP3
	case bytes.HasPrefix(bom.Trim(p), []byte("WEBVTT")):
		return WebVTT
	}
	return Unknown
}

// sniffMP4 walks the boxes: a moov before any moof makes an init segment.
func sniffMP4(p []byte) Format {
	for off := 0; len(p)-off >= 8; {
		size := int(binary.BigEndian.Uint32(p[off:]))
		switch string(p[off+4 : off+8]) {
		case "moov":
			return InitSegment
		case "moof", "mdat":
			return FMP4
		}
		if size < 8 || size > len(p)-off {
			break
		}
		off += size
	}
	return FMP4
}

// InspectInit probes an init segment.
func InspectInit(raw []byte) Probe {
	init, err := cmaf.ParseInit(raw)
	if err != nil {
		return Probe{Format: InitSegment}
	}
	return Probe{Format: InitSegment, Init: init, Tracks: init.Tracks, TrackDelay: cmaf.Delay(raw)}
}

// IsMP4 reports whether the first bytes of an upload may be fragmented MP4.
func IsMP4(head []byte) bool {
	f := Sniff(head)
	return f == FMP4 || f == InitSegment
}
