package publish

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/abema/go-mp4"
	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/codecs"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/format/mpegts"
)

// A recording is a connection that plays back what a client sent, and forgets the responses.
type recording struct {
	net.Conn
	*bytes.Reader
}

func (r recording) Read(p []byte) (int, error)  { return r.Reader.Read(p) }
func (r recording) Write(p []byte) (int, error) { return len(p), nil }
func (r recording) SetDeadline(time.Time) error { return nil }

// request is what a client sends until it may push.
func request(key string) []byte {
	out := bytes.NewBuffer(append([]byte{3}, make([]byte, handshakeBytes-1)...))
	w := message.NewWriter(out, nil, false)
	for _, words := range []amf0.Data{
		{"connect", 1.0, amf0.Object{{Key: "app", Value: "live"}}},
		{"createStream", 2.0, nil},
		{"publish", 3.0, nil, key},
	} {
		_ = w.Write(&message.CommandAMF0{ChunkStreamID: 3, Name: words[0].(string), CommandID: int(words[1].(float64)), Arguments: words[2:]})
	}
	return out.Bytes()
}

// A tape records what the library's writer sends.
type tape struct {
	gortmplib.Conn
	sent bytes.Buffer
	w    *message.Writer
}

func (t *tape) Write(m message.Message) error { return t.w.Write(m) }

// pushed returns the messages of a publisher with these tracks, and of a frame of each.
func pushed(write func(*gortmplib.Writer) error, tracks ...codecs.Codec) []byte {
	t := &tape{}
	t.w = message.NewWriter(&t.sent, nil, false)
	w := &gortmplib.Writer{Conn: t}
	for _, c := range tracks {
		w.Tracks = append(w.Tracks, &gortmplib.Track{Codec: c})
	}
	if err := errors.Join(w.Initialize(), write(w)); err != nil {
		panic(err)
	}
	return t.sent.Bytes()
}

func unhex(s string) []byte {
	b, err := hex.DecodeString(s)
	if err != nil {
		panic(err)
	}
	return b
}

var (
	sps = []byte{0x67, 0x42, 0xc0, 0x0c, 0xda, 0x05, 0x07, 0xe8, 0x40, 0, 0, 3, 0, 0x40, 0, 0, 0x0c, 0x83, 0xc5, 0x0a, 0xa8}
	pps = []byte{0x68, 0xce, 0x3c, 0x80}
	lc  = &mpeg4audio.AudioSpecificConfig{Type: 2, SampleRate: 48000, ChannelConfig: 2}
)

// read reads what a client sends after its request, as a Take would.
func read(t testing.TB, messages []byte) ([]byte, error) {
	t.Helper()
	in := recording{Reader: bytes.NewReader(append(request(secret), messages...))}
	p := newRTMPStream(&limitedConn{Conn: in, received: prometheus.NewCounter(prometheus.CounterOpts{}), left: bytesBeforeKey})
	if err := p.accept(); err != nil {
		t.Fatal(err)
	}
	if k, err := p.in.key(); err != nil || k[0].Secret != secret {
		t.Fatal(k, err)
	}
	p.in.admit(time.Second)
	return io.ReadAll(p)
}

// A player needs the tables and the parameter sets wherever it starts.
func TestKeyFramesCarryTablesAndParameterSets(t *testing.T) {
	media, err := read(t, pushed(func(w *gortmplib.Writer) error {
		return errors.Join(
			w.WriteH264(w.Tracks[0], 0, 0, [][]byte{{0x65, 0x88, 0x84}}),
			w.WriteH264(w.Tracks[0], 40*time.Millisecond, 40*time.Millisecond, [][]byte{{0x41, 0x88, 0x84}}),
			w.WriteH264(w.Tracks[0], 80*time.Millisecond, 80*time.Millisecond, [][]byte{{0x65, 0x88, 0x84}}))
	}, &codecs.H264{SPS: sps, PPS: pps}))
	if !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Error(err)
	}
	var kinds string
	for packet := range slices.Chunk(media, 188) {
		switch {
		case packet[1] == 0x40 && packet[2] == 0:
			kinds += "PAT "
		case bytes.Contains(packet, sps) && bytes.Contains(packet, pps):
			kinds += "key "
		case bytes.Contains(packet, []byte{0x41, 0x88, 0x84}):
			kinds += "frame "
		default:
			kinds += "PMT "
		}
	}
	if want := "PAT PMT key frame PAT PMT key "; kinds != want {
		t.Errorf("%s, want %s", kinds, want)
	}
}

// gortmplib 1.0.2 to 1.0.7 close the connection at such a configuration.
func TestVideoMayHaveSeveralParameterSets(t *testing.T) {
	second := []byte{0x68, 0x53, 0x8f, 0x20}
	set := func(nal []byte) mp4.AVCParameterSet {
		return mp4.AVCParameterSet{Length: uint16(len(nal)), NALUnit: nal}
	}
	config := &mp4.AVCDecoderConfiguration{
		AnyTypeBox: mp4.AnyTypeBox{Type: mp4.BoxTypeAvcC()}, ConfigurationVersion: 1, LengthSizeMinusOne: 3,
		NumOfSequenceParameterSets: 1, SequenceParameterSets: []mp4.AVCParameterSet{set(sps)},
		NumOfPictureParameterSets: 2, PictureParameterSets: []mp4.AVCParameterSet{set(pps), set(second)},
	}
	media, err := read(t, pushed(func(w *gortmplib.Writer) error {
		return errors.Join(
			w.Conn.Write(&message.Video{
				ChunkStreamID: message.VideoChunkStreamID, MessageStreamID: 0x1000000, Codec: message.CodecH264, IsKeyFrame: true, AVCConfig: config,
			}),
			w.WriteH264(w.Tracks[0], 0, 0, [][]byte{{0x65, 0x88, 0x84}}))
	}, &codecs.H264{SPS: sps, PPS: pps}))
	if !errors.Is(err, io.ErrUnexpectedEOF) || !bytes.Contains(media, pps) || !bytes.Contains(media, second) {
		t.Errorf("the key frame lacks a parameter set (%v): %x", err, media)
	}
}

// Some encoders announce audio and have none.
func TestWaitForAnnouncedAudioTimesOut(t *testing.T) {
	const second = time.Second
	media, _ := read(t, pushed(func(w *gortmplib.Writer) error {
		err := w.Conn.Write(&message.DataAMF0{ChunkStreamID: 4, Payload: amf0.Data{"@setDataFrame", "onMetaData", amf0.Object{
			{Key: "videocodecid", Value: 7.0}, {Key: "audiocodecid", Value: 10.0},
		}}})
		for at := 0 * second; at < 4*second; at += second {
			err = errors.Join(err, w.WriteH264(w.Tracks[0], at, at, [][]byte{{0x65, 0x88, byte(at / second)}}))
		}
		return err
	}, &codecs.H264{SPS: sps, PPS: pps}))
	for i, want := range []bool{false, false, true, true} {
		if got := bytes.Contains(media, []byte{0x65, 0x88, byte(i)}); got != want {
			t.Errorf("the key frame of second %d: %v, want %v", i, got, want)
		}
	}
}

// A transcript lists the PMTs and the frames of a transport stream.
type transcript struct{ strings.Builder }

func (s *transcript) Streams(all []mpegts.Stream) {
	for _, stream := range all {
		s.WriteString(map[mpegts.Coding]string{mpegts.H264: "[h264]", mpegts.ADTS: "[aac]", mpegts.MPEGAudio: "[mp3]"}[stream.Coding])
	}
}

func (s *transcript) Unit(u *mpegts.Unit) { fmt.Fprintf(s, "%c", u.Data[len(u.Data)-1]) }

// The encoder starts its audio late, and then changes the codec. The reader misses no video frame, and counts no error.
func TestLateAndChangedTracksJoinAtAKeyFrame(t *testing.T) {
	video := func(key bool, name byte) message.Message {
		return &message.Video{Type: message.VideoTypeAU, IsKeyFrame: key, AU: []byte{0, 0, 0, 2, map[bool]byte{true: 0x65, false: 0x41}[key], name}}
	}
	aac := func(name byte) message.Message { return &message.Audio{AU: []byte{name}} }
	mp3 := func(name byte) message.Message {
		return &message.Audio{Codec: message.CodecMPEG1Audio, AU: []byte{0xff, 0xfb, 0x90, 0x64, 0, name}}
	}
	m := newMuxer()
	for _, msg := range []message.Message{
		&message.DataAMF0{Payload: amf0.Data{amf0.Object{{Key: "videocodecid", Value: 7.0}}}},
		&message.Video{AVCConfig: &mp4.AVCDecoderConfiguration{}}, video(true, 'A'),
		&message.Audio{AACConfig: lc}, aac('1'), video(false, 'B'), video(true, 'C'), aac('2'),
		mp3('3'), video(true, 'D'), mp3('4'),
	} {
		if err := m.add(msg); err != nil {
			t.Fatal(err)
		}
	}
	var got transcript
	var health mpegts.Health
	d := mpegts.NewDemuxer(&got, mpegts.DemuxerOptions{Health: &health})
	d.Write(m.out.Bytes(), time.Now())
	d.Flush()
	// A video frame ends where the next one starts.
	if want := "[h264]A[h264][aac]B2[h264][mp3]C4D"; got.String() != want || health.Report().ContinuityErrors != 0 {
		t.Errorf("%s, want %s; %+v", &got, want, health.Report())
	}
}

// Encoders that fit each slice into a datagram make hundreds of a frame.
func TestRTMPFramesWithManySlices(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	push(t, "rtmp://"+st.addr+"/live/"+secret, testVideo, x264, "-x264-params slice-max-mbs=1 -t 1 -f flv")
	got := next(t, st.streams, "stream")
	if n := len(probe(t, got.media, "frame=width")); got.err != nil || n != 25 || bytes.Count(got.media, []byte{0, 0, 0, 1}) < 25*200 {
		t.Errorf("%d frames, %v", n, got.err)
	}
}

func TestTimestampsWrapAt32Bits(t *testing.T) {
	var c clock
	const end = 1<<32 - 10 // ms
	for _, step := range [][2]int64{{end, end}, {end + 5, end + 5}, {3, end + 13}, {end + 9, end + 9}, {20, end + 30}} {
		if got := c.since(time.Duration(step[0]) * time.Millisecond).Milliseconds(); got != step[1] {
			t.Errorf("%d became %d, want %d", step[0], got, step[1])
		}
	}
}

// FFmpeg writes timestamps of 31 bits, which wrap after 24.8 days.
func TestTimestampsWrapAt31Bits(t *testing.T) {
	var c clock
	before := c.since((1<<31 - 10) * time.Millisecond)
	if step := c.since(30*time.Millisecond) - before; step != 40*time.Millisecond {
		t.Errorf("the next frame is %v later", step)
	}
}

// Whatever a publisher sends ends its connection at most.
func FuzzRTMPMessages(f *testing.F) {
	f.Add(pushed(func(w *gortmplib.Writer) error {
		return errors.Join(
			w.WriteH264(w.Tracks[0], 40*time.Millisecond, 0, [][]byte{{0x65, 0x88, 0x84}}),
			w.WriteMPEG4Audio(w.Tracks[1], 0, []byte{1, 2, 3}),
			w.WriteMPEG4Audio(w.Tracks[2], 0, []byte{1, 2, 3}),
			w.WriteH264(w.Tracks[0], 80*time.Millisecond, 40*time.Millisecond, [][]byte{{0x41, 0x88, 0x84}}))
	}, &codecs.H264{SPS: sps, PPS: pps}, &codecs.MPEG4Audio{Config: lc}, &codecs.MPEG4Audio{Config: lc}))
	f.Add(pushed(func(w *gortmplib.Writer) error {
		return errors.Join(
			w.WriteH265(w.Tracks[0], 0, 0, [][]byte{{0x26, 1, 0xaf}}),
			w.WriteOpus(w.Tracks[1], 0, []byte{1, 2, 3}))
	}, &codecs.H265{
		VPS: unhex("40010c01ffff01600000030090000003000003001e959809"),
		SPS: unhex("42010101600000030090000003000003001ea020810596566924caf0168080000003008000000c84"),
		PPS: unhex("4401c172b42240"),
	},
		&codecs.Opus{IDHeader: &opus.IDHeader{Version: 1, ChannelCount: 2, InputSampleRate: 48000}}))
	f.Add(pushed(func(w *gortmplib.Writer) error {
		return w.WriteMPEG1Audio(w.Tracks[0], 0, []byte{0xff, 0xfb, 0x90, 0x64, 0, 0, 0, 0})
	}, &codecs.MPEG1Audio{}))
	f.Add(pushed(func(w *gortmplib.Writer) error {
		return w.WriteG711(w.Tracks[0], 0, make([]byte, 333))
	}, &codecs.G711{MULaw: true, ChannelCount: 2}))
	f.Fuzz(func(t *testing.T, messages []byte) {
		media, err := read(t, messages)
		if err != nil && strings.Contains(err.Error(), "panicked") {
			t.Error(err)
		}
		if len(media)%188 != 0 {
			t.Errorf("%d bytes are no packets", len(media))
		}
	})
}

// What a publisher costs: 25 frames of 40 kB are a second at 8 Mbit/s.
func BenchmarkRTMPSecond(b *testing.B) {
	slice := append([]byte{0x65}, bytes.Repeat([]byte{0x88}, 40_000)...)
	second := pushed(func(w *gortmplib.Writer) (err error) {
		for i := range 25 {
			at := time.Duration(i) * 40 * time.Millisecond
			err = errors.Join(err, w.WriteH264(w.Tracks[0], at, at, [][]byte{slice}))
		}
		return err
	}, &codecs.H264{SPS: sps, PPS: pps})
	b.SetBytes(int64(len(second)))
	b.ReportAllocs()
	for b.Loop() {
		if media, _ := read(b, second); len(media) < len(second) {
			b.Fatalf("%d bytes", len(media))
		}
	}
}
