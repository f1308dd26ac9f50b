package restream

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/message"

	"weir/internal/format/audio"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
	"weir/origin/internal/output/frames"
)

var (
	errClosed  = errors.New("the target has closed the connection")
	errNoAAC   = errors.New("RTMP needs audio in AAC: give the channel a ladder, or push by SRT")
	errNoCodec = errors.New("RTMP needs video in H.264 or HEVC: give the channel a ladder, or push by SRT")
)

// A tag is a message of media, as FLV has it. The library's own writer flags no key frame of HEVC or of an open GOP, and
// servers start their viewers at those.
type tag struct {
	kind message.Type
	dts  int64
	body []byte
}

// rtmp sends the video and the first audio in AAC, or silence if there is no audio.
type rtmp struct {
	io.Closer
	write    func(tag) error
	sets     [mpegts.PPS + 1][]byte // of the video as it is declared
	config   []byte                 // likewise, of the audio
	splitter audio.Splitter
	audioEnd int64 // of the last frame of audio
}

func dialRTMP(ctx context.Context, t *Target) (sink, error) {
	conn, err := connectRTMP(ctx, t)
	return &rtmp{Closer: conn, write: conn.send}, err
}

func (r *rtmp) send(ctx context.Context, c *frames.Chunk, clock *clock) (sent int, _ error) {
	tags, err := r.tagsOf(c)
	if err != nil {
		return 0, err
	}
	for _, t := range tags {
		if err := clock.await(ctx, t.dts); err != nil {
			return sent, err
		} else if err := r.write(t); err != nil {
			return sent, err
		}
		sent += len(t.body)
	}
	return sent, nil
}

// The types of packets, which are the same for AAC, H.264 and HEVC.
const headerPacket, framePacket = 0, 1

func audioTag(packet byte, dts int64, data []byte) tag {
	return tag{message.TypeAudio, dts, append([]byte{0xaf, packet}, data...)} // FLV 10.1 E.4.2.1
}

// videoTag returns a tag that lacks its data (FLV 10.1 E.4.3.1, and Enhanced RTMP for HEVC).
func videoTag(c mpegts.Coding, packet byte, f mpegts.Frame) tag {
	frame := byte(0x20)
	if f.Key {
		frame = 0x10
	}
	body := []byte{frame | 7, packet}
	if c == mpegts.HEVC {
		body = append([]byte{0x80 | frame | packet}, "hvc1"...)
	}
	if delay := durationOf(f.PTS).Milliseconds() - durationOf(f.DTS).Milliseconds(); c != mpegts.HEVC || packet == framePacket {
		body = append(body, byte(delay>>16), byte(delay>>8), byte(delay))
	}
	return tag{message.TypeVideo, f.DTS, body}
}

// tagsOf returns the tags of a chunk in order, from the connection's first key frame on. They start with the headers of the
// tracks if those differ from the ones before.
func (r *rtmp) tagsOf(c *frames.Chunk) (tags []tag, _ error) {
	video := c.Streams[0].Coding
	sound := slices.IndexFunc(c.Streams, func(s mpegts.Stream) bool { return s.Coding == mpegts.ADTS || s.Coding == mpegts.LATM })
	if video.IsVideo() && video != mpegts.H264 && video != mpegts.HEVC {
		return nil, errNoCodec
	} else if sound < 0 && slices.ContainsFunc(c.Streams, func(s mpegts.Stream) bool { return s.Coding.IsAudio() }) {
		return nil, errNoAAC
	}
	sets, config, started, keyed := r.sets, r.config, r.sets[mpegts.SPS] != nil || !video.IsVideo(), false
	for _, f := range c.Frames {
		switch {
		case f.Stream == sound:
			pts := f.PTS
			_ = r.splitter.Write(f.Data, func(p audio.Piece) { // a damaged frame is left out
				tags, config = append(tags, audioTag(framePacket, pts, p.Data)), p.Config.Entry.Config
				pts += int64(p.Samples) * second / int64(p.Config.Entry.Timescale)
				r.audioEnd = pts
			})
		case f.Stream == 0 && video.IsVideo() && (started || f.Key):
			t := videoTag(video, framePacket, f)
			empty := len(t.body)
			for nal := range mpegts.NALs(video, f.Data) {
				if !keyed && nal.Kind >= mpegts.VPS && nal.Kind <= mpegts.PPS {
					sets[nal.Kind] = bytes.Clone(nal.Data)
				}
				if nal.Kind >= mpegts.VPS {
					t.body = append(binary.BigEndian.AppendUint32(t.body, uint32(len(nal.Data))), nal.Data...)
				}
			}
			started, keyed = true, keyed || f.Key
			if len(t.body) > empty {
				tags = append(tags, t)
			}
		}
	}
	if !started || len(tags) == 0 {
		return nil, nil
	}
	if sound < 0 {
		tags, config = r.withSilence(tags), []byte(silentConfig)
	}
	slices.SortStableFunc(tags, func(a, b tag) int { return cmp.Compare(a.dts, b.dts) })
	if slices.EqualFunc(sets[:], r.sets[:], bytes.Equal) && bytes.Equal(config, r.config) {
		return tags, nil
	}
	r.sets, r.config = sets, config
	headers, err := r.headers(video, tags[0].dts)
	return append(headers, tags...), err
}

// headers returns the tags that declare the tracks. The metadata name no absent track, as FFmpeg would wait for that.
func (r *rtmp) headers(video mpegts.Coding, dts int64) (tags []tag, _ error) {
	var about amf0.Object
	set := func(key string, value int) { about = append(about, amf0.ObjectEntry{Key: key, Value: float64(value)}) }
	if video.IsVideo() {
		e, id := cmaf.Entry{Name: "avc1", SPS: [][]byte{r.sets[mpegts.SPS]}, PPS: [][]byte{r.sets[mpegts.PPS]}}, 7
		if video == mpegts.HEVC {
			e.Name, e.VPS, id = "hvc1", [][]byte{r.sets[mpegts.VPS]}, int(message.FourCCHEVC)
		}
		record, err := e.DecoderRecord()
		if err != nil {
			return nil, fmt.Errorf("the channel's video has a damaged parameter set: %w", err)
		}
		t := videoTag(video, headerPacket, mpegts.Frame{PTS: dts, DTS: dts, Key: true})
		t.body = append(t.body, record...)
		tags = append(tags, t)
		set("videocodecid", id)
		set("width", e.Parameters.Width)
		set("height", e.Parameters.Height)
	}
	if r.config != nil {
		tags = append(tags, audioTag(headerPacket, dts, r.config))
		set("audiocodecid", 10)
	}
	body, err := amf0.Data{"@setDataFrame", "onMetaData", amf0.ECMAArray(about)}.Marshal()
	return slices.Insert(tags, 0, tag{message.TypeDataAMF0, dts, body}), err
}
