package publish

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/abema/go-mp4"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h265"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts/substructs"
)

// A frame is a video or audio frame.
type frame struct {
	at    time.Duration // DTS
	delay time.Duration // PTS minus DTS
	key   bool          // the encoder flagged it as a key frame
	data  []byte
}

// A track is a video or audio track of a publisher.
type track struct {
	ts         mpegts.Track
	parameters [][]byte // of H.264 and HEVC: they are sent before each key frame
	written    bool     // the track is part of the MPEG-TS

	g711 g711Format    // of the latest frame, if the track has that codec
	pcm  *pcmConverter // nil: none has been converted
}

// frameOf returns the frame in a message, if there is one.
func frameOf(msg message.Message) (frame, bool) {
	switch msg := msg.(type) {
	case *message.Video:
		return frame{msg.DTS, msg.PTSDelta, msg.IsKeyFrame, msg.AU}, msg.Type == message.VideoTypeAU
	case *message.VideoExCodedFrames:
		return frame{msg.DTS, msg.PTSDelta, false, msg.Payload}, true
	case *message.VideoExFramesX:
		return frame{at: msg.DTS, data: msg.Payload}, true
	case *message.Audio:
		return frame{at: msg.DTS, data: msg.AU}, msg.AU != nil
	case *message.AudioExCodedFrames:
		return frame{at: msg.DTS, data: msg.Payload}, true
	}
	return frame{}, false
}

// headerOf returns the track that a message describes, or nil.
func headerOf(msg message.Message) (*track, error) {
	switch msg := msg.(type) {
	case *message.Video:
		switch {
		case msg.AVCConfig != nil:
			return avc(msg.AVCConfig), nil
		case msg.HEVCConfig != nil:
			return hevc(msg.HEVCConfig), nil
		}
	case *message.VideoExSequenceStart:
		switch {
		case msg.AVCConfig != nil:
			return avc(msg.AVCConfig), nil
		case msg.HEVCConfig != nil:
			return hevc(msg.HEVCConfig), nil
		}
	case *message.Audio:
		switch {
		case msg.AACConfig != nil:
			return aac(msg.AACConfig)
		case msg.Codec == message.CodecMPEG1Audio:
			return mp3(), nil
		case msg.Codec == message.CodecPCMA, msg.Codec == message.CodecPCMU:
			return g711Track(msg), nil
		}
	case *message.AudioExSequenceStart:
		switch msg.FourCC {
		case message.FourCCMP4A:
			return aac(msg.AACConfig)
		case message.FourCCMP3:
			return mp3(), nil
		case message.FourCCAC3:
			// Players take both from the frames; here they are for a table that they may ignore.
			return &track{ts: mpegts.Track{Codec: &codecs.AC3{SampleRate: 48000, ChannelCount: 2}}}, nil
		case message.FourCCOpus:
			return &track{ts: mpegts.Track{Codec: &codecs.Opus{Desc: &substructs.OpusAudioDescriptor{
				ChannelConfigCode: msg.OpusConfig.ChannelCount,
			}}}}, nil
		}
	}
	return nil, nil
}

func avc(c *mp4.AVCDecoderConfiguration) *track {
	t := &track{ts: mpegts.Track{Codec: &codecs.H264{}}}
	for _, set := range slices.Concat(c.SequenceParameterSets, c.PictureParameterSets) {
		t.parameters = append(t.parameters, set.NALUnit)
	}
	return t
}

func hevc(c *mp4.HvcC) *track {
	t := &track{ts: mpegts.Track{Codec: &codecs.H265{}}}
	for _, array := range c.NaluArrays {
		for _, unit := range array.Nalus {
			if isParameters(unit.NALUnit, true) {
				t.parameters = append(t.parameters, unit.NALUnit)
			}
		}
	}
	return t
}

func aac(c *mpeg4audio.AudioSpecificConfig) (*track, error) {
	if c.Type < 1 || c.Type > 4 { // ISO/IEC 14496-3, 1.A.2.2.1: profile_ObjectType has two bits
		return nil, unsupportedCodec{fmt.Sprintf("AAC with the object type %d", c.Type), true}
	}
	return &track{ts: mpegts.Track{Codec: &codecs.MPEG4Audio{Config: *c}}}, nil
}

func mp3() *track { return &track{ts: mpegts.Track{Codec: &codecs.MPEG1Audio{}}} }

// update takes another header of the same track, as encoders send when their settings change. It returns false if
// the header is of another codec.
func (t *track) update(h *track) bool {
	if reflect.TypeOf(t.ts.Codec) != reflect.TypeOf(h.ts.Codec) {
		return false
	}
	t.parameters, t.g711 = h.parameters, h.g711
	if now, ok := h.ts.Codec.(*codecs.MPEG4Audio); ok {
		*t.ts.Codec.(*codecs.MPEG4Audio) = *now // each frame of ADTS repeats it
	}
	return true
}

// isKey reports whether a player can start with a frame.
func (t *track) isKey(f frame) bool {
	units, _ := splitUnits(f.data) // write reports the error
	return f.key || t.isRandomAccess(units)
}

// maxUnits bounds the NAL units of a frame. Slices of one datagram each make 7,000 of the largest message.
const maxUnits = 1 << 14

// splitUnits returns the NAL units of a frame of H.264 or HEVC, each of which follows its length. The library's own
// function allows only 50, which encoders that limit the size of slices exceed.
func splitUnits(data []byte) (units [][]byte, err error) {
	for len(data) > 0 {
		if len(data) < 4 || uint64(binary.BigEndian.Uint32(data)) > uint64(len(data)-4) {
			return nil, errors.New("a NAL unit is longer than its video frame")
		}
		if len(units) == maxUnits {
			return nil, fmt.Errorf("a video frame has more than %d NAL units", maxUnits)
		}
		end := 4 + int(binary.BigEndian.Uint32(data))
		if end > 4 {
			units = append(units, data[4:end])
		}
		data = data[end:]
	}
	return units, nil
}

func (t *track) isRandomAccess(units [][]byte) bool {
	if _, ok := t.ts.Codec.(*codecs.H265); ok {
		return h265.IsRandomAccess(units)
	}
	return h264.IsRandomAccess(units)
}

// beginning is added to all timestamps: the PCR is earlier than the first frame, and would otherwise be negative.
const beginning = time.Second

// ticks returns a time as MPEG-TS has it, in 1/90000 s.
func ticks(t time.Duration) int64 { return (t + beginning).Milliseconds() * 90 }

// write writes a frame.
func (t *track) write(to *mpegts.Writer, f frame) error {
	at, shown := ticks(f.at), ticks(f.at+f.delay)
	switch t.ts.Codec.(type) {
	case *codecs.H264, *codecs.H265:
		units, err := t.frameUnits(f)
		if err != nil || len(units) == 0 {
			return err
		}
		if _, ok := t.ts.Codec.(*codecs.H265); ok {
			return to.WriteH265(&t.ts, shown, at, units)
		}
		return to.WriteH264(&t.ts, shown, at, units)
	case *codecs.MPEG4Audio:
		return to.WriteMPEG4Audio(&t.ts, at, [][]byte{f.data})
	case *codecs.MPEG1Audio:
		if err := to.WriteMPEG1Audio(&t.ts, at, [][]byte{f.data}); err != nil {
			return fmt.Errorf("MP3 (its sampling rate must be 32 kHz or more): %w", err)
		}
		return nil
	case *codecs.KLV:
		return t.writeG711(to, f)
	case *codecs.AC3:
		return to.WriteAC32(&t.ts, at, [][]byte{f.data})
	case *codecs.Opus:
		return to.WriteOpus(&t.ts, at, [][]byte{f.data})
	}
	panic(fmt.Sprintf("BUG: publish: a track of %T", t.ts.Codec))
}

// frameUnits returns the NAL units of a frame as MPEG-TS has them: RTMP has the parameter sets in
// the header of the track, and MPEG-TS before each key frame.
func (t *track) frameUnits(f frame) ([][]byte, error) {
	units, err := splitUnits(f.data)
	if len(units) == 0 {
		return nil, err
	}
	_, isHEVC := t.ts.Codec.(*codecs.H265)
	own := slices.DeleteFunc(units, func(u []byte) bool { return isDelimiter(u, isHEVC) }) // the writer adds them
	if (f.key || t.isRandomAccess(own)) && !slices.ContainsFunc(own, func(u []byte) bool { return isParameters(u, isHEVC) }) {
		return slices.Concat(t.parameters, own), nil
	}
	return own, nil
}

func isDelimiter(unit []byte, hevc bool) bool {
	if hevc {
		return h265.NALUType(unit[0]>>1&0x3f) == h265.NALUType_AUD_NUT
	}
	return h264.NALUType(unit[0]&0x1f) == h264.NALUTypeAccessUnitDelimiter
}

func isParameters(unit []byte, hevc bool) bool {
	if len(unit) == 0 {
		return false
	}
	if hevc {
		switch h265.NALUType(unit[0] >> 1 & 0x3f) {
		case h265.NALUType_VPS_NUT, h265.NALUType_SPS_NUT, h265.NALUType_PPS_NUT:
			return true
		}
		return false
	}
	switch h264.NALUType(unit[0] & 0x1f) {
	case h264.NALUTypeSPS, h264.NALUTypePPS:
		return true
	}
	return false
}
