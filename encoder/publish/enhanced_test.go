package publish

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/codecs"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts"
	tscodecs "github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts/codecs"
)

// FFmpeg 5.1 cannot push these; OBS can.
func TestEnhancedRTMPWithSeveralTracks(t *testing.T) {
	t.Parallel()
	media, err := ffmpeg(t, "-", testVideo, testAudio, "-map 0 -map 1 -map 1 -map 1 -map 1",
		"-c:v libx265 -preset ultrafast -x265-params log-level=error:keyint=25 -c:a:0 aac -c:a:1 aac -c:a:2 ac3 -c:a:3 libopus -ac 2 -t 3 -f mpegts").Output()
	if err != nil {
		t.Fatal(err)
	}
	st := newTestServer(t, "rtmp", Options{})
	c := dial(t, st.addr, "live", secret)
	if c.err != nil {
		t.Fatal(c.err)
	}
	resend(t, media, c)
	_ = c.Write(&message.CommandAMF0{ChunkStreamID: 3, Name: "deleteStream", CommandID: 9, Arguments: amf0.Data{nil, 1.0}})
	got := next(t, st.streams, "stream")
	if got.err != nil {
		t.Error("the stream ended with", got.err)
	}
	have := probe(t, got.media, "program_stream=codec_name")
	if want := []string{"hevc", "aac", "aac", "ac3", "opus"}; !slices.Equal(have, want) {
		t.Errorf("%v arrived, want %v", have, want)
	}
	if n := len(probe(t, got.media, "packet=flags")); n < 2*25+2*2*45 {
		t.Errorf("%d packets of 3 s", n)
	}
}

// resend pushes MPEG-TS by the library's writer.
func resend(t *testing.T, media []byte, c *client) {
	t.Helper()
	in := &mpegts.Reader{R: bytes.NewReader(media)}
	if err := in.Initialize(); err != nil {
		t.Fatal(err)
	}
	out := &gortmplib.Writer{Conn: c}
	at := func(ticks int64) time.Duration { return time.Duration(ticks) * time.Second / 90000 }
	for _, track := range in.Tracks() {
		to := &gortmplib.Track{}
		out.Tracks = append(out.Tracks, to)
		switch codec := track.Codec.(type) {
		case *tscodecs.H265:
			h := &codecs.H265{}
			to.Codec = h
			for _, unit := range firstUnits(t, media) {
				switch unit[0] >> 1 & 0x3f {
				case 32:
					h.VPS = unit
				case 33:
					h.SPS = unit
				case 34:
					h.PPS = unit
				}
			}
			in.OnDataH265(track, func(pts, dts int64, au [][]byte) error { return out.WriteH265(to, at(pts), at(dts), au) })
		case *tscodecs.MPEG4Audio:
			to.Codec = &codecs.MPEG4Audio{Config: &codec.Config}
			in.OnDataMPEG4Audio(track, func(pts int64, aus [][]byte) error {
				for i, au := range aus {
					if err := out.WriteMPEG4Audio(to, at(pts+int64(i)*1920), au); err != nil {
						return err
					}
				}
				return nil
			})
		case *tscodecs.AC3:
			to.Codec = &codecs.AC3{SampleRate: codec.SampleRate, ChannelCount: codec.ChannelCount}
			in.OnDataAC32(track, func(pts int64, frames [][]byte) error { return out.WriteAC3(to, at(pts), slices.Concat(frames...)) })
		case *tscodecs.Opus:
			to.Codec = &codecs.Opus{IDHeader: &opus.IDHeader{Version: 1, ChannelCount: 2, InputSampleRate: 48000}}
			in.OnDataOpus(track, func(pts int64, packets [][]byte) error {
				for i, p := range packets {
					if err := out.WriteOpus(to, at(pts+int64(i)*1800), p); err != nil {
						return err
					}
				}
				return nil
			})
		default:
			t.Fatalf("a track of %T", codec)
		}
	}
	if err := out.Initialize(); err != nil {
		t.Fatal(err)
	}
	for {
		if err := in.Read(); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			t.Fatal(err)
		}
	}
}

// firstUnits returns the NAL units of the first frame of HEVC.
func firstUnits(t *testing.T, media []byte) (units [][]byte) {
	t.Helper()
	in := &mpegts.Reader{R: bytes.NewReader(media)}
	if err := in.Initialize(); err != nil {
		t.Fatal(err)
	}
	in.OnDataH265(in.Tracks()[0], func(_, _ int64, au [][]byte) error {
		if units == nil {
			units = au
		}
		return nil
	})
	for units == nil {
		if err := in.Read(); err != nil {
			t.Fatal(err)
		}
	}
	return units
}
