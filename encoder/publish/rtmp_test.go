package publish

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"math/cmplx"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/codecs"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/gortmplib/pkg/rawmessage"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
)

// starts returns when each stream of a TS starts, by codec.
func starts(t *testing.T, media []byte) map[string]float64 {
	t.Helper()
	at := map[string]float64{}
	for _, line := range probe(t, media, "stream=codec_name,start_time") {
		codec, start, _ := strings.Cut(line, ",")
		at[codec], _ = strconv.ParseFloat(strings.Trim(start, ","), 64)
	}
	return at
}

// A viewer would notice audio that is 40 ms off.
func TestRTMPKeepsVideoAndAudioInSync(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	push(t, "rtmp://"+st.addr+"/live/"+secret, testVideo, testAudio, x264, aacAudio, "-t 2 -f flv")
	s := next(t, st.sessions, "session")
	if s.Channel != "news" || s.Publisher != "anna" || s.Protocol != "rtmp" || !s.Remote.Addr().IsLoopback() {
		t.Errorf("session %+v", s)
	}
	got := next(t, st.streams, "stream")
	if got.err != nil {
		t.Error("the stream ended with", got.err)
	}
	direct, err := ffmpeg(t, "-", testVideo, testAudio, x264, aacAudio, "-t 2 -f mpegts").Output()
	if err != nil {
		t.Fatal(err)
	}
	want, have := starts(t, direct), starts(t, got.media)
	if off := (have["h264"] - have["aac"]) - (want["h264"] - want["aac"]); len(have) != 2 || off > 0.002 || off < -0.002 {
		t.Errorf("audio is off by %.3f s: %v, in FFmpeg's own MPEG-TS %v", off, have, want)
	}
	if !bytes.HasPrefix(got.media, []byte{0x47, 0x40, 0x00}) { // the PAT
		t.Errorf("the stream begins with % x", got.media[:4])
	}
	if n := len(probe(t, got.media, "packet=flags")); n < 50+90 {
		t.Errorf("%d packets arrived of 2 s", n)
	}
}

// FFmpeg ends a stream with several commands. If one of them meets a closed socket, its newer releases exit with an error.
func TestAPublisherMayFinishItsLastCommands(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{StallTimeout: soon})
	c := dial(t, st.addr, "live", secret)
	if c.err != nil {
		t.Fatal(c.err)
	}
	defer c.Close()
	send := func(name string) {
		t.Helper()
		if err := c.Write(&message.CommandAMF0{ChunkStreamID: 3, Name: name, Arguments: amf0.Data{nil, 1.0}}); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	send("FCUnpublish")
	next(t, st.streams, "stream")
	if _, err := io.Copy(io.Discard, c.NetConn()); err != nil {
		t.Fatal(err)
	}
	for range 10 {
		send("deleteStream")
	}
}

func TestRTMPTakesEachFormOfKey(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	f := func(app, name string) {
		t.Helper()
		c := dial(t, st.addr, app, name)
		if c.err != nil {
			t.Errorf("%q, %q: %v", app, name, c.err)
			return
		}
		if s := next(t, st.sessions, "session"); s.Channel != "news" {
			t.Errorf("%q, %q: %+v", app, name, s)
		}
		c.Close()
		next(t, st.streams, "stream")
	}
	f("live", secret)
	f("live", "news/"+secret)
	f("live", "news?key="+secret)
	f("live", "  news/"+secret+"\r\n")
	f("any/_definst_", secret)     // the application is free
	f("any/other", "news/"+secret) // also a longer one
	f("a/b/c", secret)             // and one of three parts
	f("live/0", secret)            // a camera's instance
	f("live", "1/"+secret)
	f("live/0/"+secret, "")
	f("live/0", "news/"+secret)
	f("live/news", secret)          // FFmpeg, of rtmp://HOST/live/news/SECRET
	f("live/news/"+secret, "")      // OBS, with all of it in the field "server"
	f("live/news", "?key="+secret)  // the same in two fields
	f("live?x=1", "news/"+secret)   // some encoders add a query
	f("live/", "news/"+secret+"\n") // a slash too many
}

// client is a publisher by the library's own client.
type client struct {
	gortmplib.Client
	err error // of its handshake
}

func dial(t *testing.T, addr, app, name string) *client {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), soon)
	defer cancel()
	c := &client{}
	// The client splits the path at its last slash; a fragment is the name where there is one.
	c.URL = &url.URL{Scheme: "rtmp", Host: addr, Path: "/" + app, Fragment: name}
	c.Publish = true
	c.err = c.Initialize(ctx)
	if c.err == nil {
		t.Cleanup(c.Close)
	}
	return c
}

// The encoder's operator reads why, and nothing is taken in.
func TestRTMPRefusesBeforeMedia(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	f := func(reason, says, path string) {
		t.Helper()
		before := testutil.ToFloat64(st.metrics.refusals[reason])
		out, err := ffmpeg(t, "rtmp://"+st.addr+"/live/"+path, testVideo, x264, "-t 2 -f flv").CombinedOutput()
		if err == nil || !strings.Contains(string(out), says) {
			t.Errorf("%s: FFmpeg says %q, %v", path, out, err)
		}
		if n := testutil.ToFloat64(st.metrics.refusals[reason]) - before; n != 1 {
			t.Errorf("%s: %v refusals for %s", path, n, reason)
		}
	}
	f(reasonUnauthorized, "the stream key is not valid", "news/wrong")
	f(reasonUnauthorized, "the stream key is not valid", "sports/"+secret)
	f(reasonKey, "there is no secret", "news?key=")
	if len(st.sessions) > 0 {
		t.Error("a stream was taken")
	}
	if n := testutil.ToFloat64(st.metrics.bytes); n > 20_000 {
		t.Errorf("%v bytes were read of three clients", n)
	}
}

// OBS shows the server's text only for the codes that it knows.
func TestRTMPDeniesAWrongKey(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	for _, key := range []string{"wrong", "no key"} {
		c, err := net.Dial("tcp", st.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(soon))
		_, _ = c.Write(request(key))
		if answer, err := io.ReadAll(c); !bytes.Contains(answer, []byte("NetStream.Publish.Denied")) {
			t.Errorf("%s: %q, %v", key, answer[min(len(answer), handshakeBytes):], err)
		}
	}
}

func TestRTMPDoesNotPlay(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	out, err := ffmpeg(t, "-", "-i rtmp://"+st.addr+"/live/"+secret, "-f null").CombinedOutput()
	if err == nil || testutil.ToFloat64(st.metrics.refusals[reasonPlay]) != 1 {
		t.Errorf("%v: %s", err, out)
	}
}

func TestRTMPAcceptsVideoOnlyAudioOnlyAndMP3(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	f := func(want string, args ...string) {
		t.Helper()
		push(t, "rtmp://"+st.addr+"/live/"+secret, append(args, "-t 1 -f flv")...)
		got := next(t, st.streams, "stream")
		have := probe(t, got.media, "program_stream=codec_name")
		if strings.Join(have, " ") != want {
			t.Errorf("%s arrived as %v", want, have)
		}
		// A second at 25 frames, or 38 to 47 audio frames
		if n := len(probe(t, got.media, "packet=flags")); n < 24 {
			t.Errorf("%s: %d packets of 1 s", want, n)
		}
	}
	f("h264", testVideo, x264)
	f("aac", testAudio, aacAudio)
	f("mp3", testAudio, "-c:a libmp3lame -ar 44100")
	f("h264 mp3", testVideo, testAudio, x264, "-c:a libmp3lame -ar 44100")
}

// A camera's sound keeps its pitch, its level and its length.
func TestRTMPConvertsG711(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	f := func(want string, args ...string) {
		t.Helper()
		push(t, "rtmp://"+st.addr+"/live/"+secret, append(args, "-t 1 -f flv")...)
		got := next(t, st.streams, "stream")
		if have := strings.Join(probe(t, got.media, "program_stream=codec_name"), " "); got.err != nil || have != want {
			t.Fatalf("%s arrived as %s, %v", want, have, got.err)
		}
		decode := ffmpeg(t, "-", "-f mpegts -i - -vn -ac 1 -f s16le")
		decode.Stdin = bytes.NewReader(got.media)
		pcm, err := decode.Output()
		if err != nil || len(pcm) < 2*47000 || len(pcm) > 2*50000 {
			t.Fatalf("%d bytes of sound, %v", len(pcm), err)
		}
		var tone complex128
		var power float64
		for i := range 24000 {
			x := float64(int16(binary.LittleEndian.Uint16(pcm[2*(4800+i):])))
			tone += cmplx.Rect(x/12000, 2*math.Pi*3000*float64(i)/48000)
			power += x * x / 24000
		}
		if level := cmplx.Abs(tone); math.Abs(level-16384) > 500 || level*level/2 < 0.999*power {
			t.Errorf("%s: the tone has the level %.0f, and %.4f of the power", want, level, level*level/2/power)
		}
	}
	const tone = "0.5*sin(2*PI*3000*t)"
	f("h264 s302m", testVideo, "-f lavfi -i aevalsrc="+tone+":s=8000", x264, "-c:a pcm_alaw")
	f("s302m", "-f lavfi -i aevalsrc="+tone+"|"+tone+":s=8000", "-c:a pcm_mulaw")
}

// After 4.7 hours RTMP writes times in another field.
func TestRTMPExtendedTimestamps(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	push(t, "rtmp://"+st.addr+"/live/"+secret, testVideo, testAudio, x264, aacAudio, "-t 3 -output_ts_offset 16776 -f flv")
	got := next(t, st.streams, "stream")
	if n := len(probe(t, got.media, "packet=flags")); got.err != nil || n < 75+135 {
		t.Errorf("%d packets of 3 s, %v", n, got.err)
	}
}

func TestRTMPNamesTheCodecThatIsRefused(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	f := func(name string, args ...string) {
		t.Helper()
		// FFmpeg ends with or without an error, as it had sent all or not.
		_, _ = ffmpeg(t, "rtmp://"+st.addr+"/live/"+secret, append(args, "-t 1 -f flv")...).CombinedOutput()
		got := next(t, st.streams, "stream")
		if got.err == nil || !strings.Contains(got.err.Error(), name+" is not supported: choose") {
			t.Errorf("%s: %v", name, got.err)
		}
	}
	f("Sorenson H.263", testVideo, "-c:v flv")
	f("ADPCM", testVideo, testAudio, x264, "-c:a adpcm_swf -ar 22050")
	st.stop()
	if n := testutil.ToFloat64(st.metrics.refusals[reasonFormat]); n != 2 {
		t.Errorf("%v refusals", n)
	}
}

func TestRTMPPublisherThatIsKilled(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	cmd := ffmpeg(t, "rtmp://"+st.addr+"/live/"+secret, "-re", testVideo, x264, "-f flv")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	next(t, st.sessions, "session")
	eventually(t, "some frames", func() bool { return testutil.ToFloat64(st.metrics.bytes) > 50_000 })
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	if got := next(t, st.streams, "stream"); !errors.Is(got.err, io.ErrUnexpectedEOF) || len(got.media) == 0 {
		t.Errorf("%d bytes, %v", len(got.media), got.err)
	}
}

func TestRTMPPublisherThatStalls(t *testing.T) {
	tier.In(t, tier.Timing)
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{StallTimeout: time.Second})
	cmd := ffmpeg(t, "rtmp://"+st.addr+"/live/"+secret, "-re", testVideo, x264, "-f flv")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	next(t, st.sessions, "session")
	time.Sleep(300 * time.Millisecond)
	_ = cmd.Process.Signal(syscall.SIGSTOP)
	began := time.Now()
	got := next(t, st.streams, "stream")
	tier.AtMost(t, "a publisher that stalls is cut after", time.Since(began), 3*time.Second)
	if got.err == nil || !strings.Contains(got.err.Error(), "has sent nothing for 1s") {
		t.Error(got.err)
	}
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

// Holding a frame back until the next one would add latency.
func TestRTMPDeliversFramesWithoutBuffering(t *testing.T) {
	t.Parallel()
	taken := make(chan int, 1)
	st := newTestServer(t, "rtmp", Options{Take: func(_ context.Context, _ Session, r io.Reader) error {
		n, err := io.ReadFull(r, make([]byte, 3*188))
		taken <- n
		return err
	}})
	c := dial(t, st.addr, "live", secret)
	if c.err != nil {
		t.Fatal(c.err)
	}
	w := &gortmplib.Writer{Conn: c, Tracks: []*gortmplib.Track{{Codec: &codecs.H264{SPS: sps, PPS: pps}}}}
	if err := errors.Join(w.Initialize(), w.WriteH264(w.Tracks[0], 0, 0, [][]byte{{0x65, 0x88, 0x84}})); err != nil {
		t.Fatal(err)
	}
	if n := next(t, taken, "frame"); n != 3*188 {
		t.Errorf("%d bytes", n)
	}
	// Take has returned, so the server sends the encoder an error status.
	for {
		m, err := c.Read()
		if err != nil {
			t.Fatal("the connection was closed without a status:", err)
		}
		if cmd, ok := m.(*message.CommandAMF0); ok {
			if status, _ := cmd.Arguments[1].(amf0.Object).GetString("code"); status != "NetStream.Publish.BadName" {
				t.Error(status)
			}
			return
		}
	}
}

// Idle connections are evicted for a publisher, or time out. The counts depend on the order of the
// connections, so the test does not run in parallel.
func TestRTMPIdleConnectionsDoNotLockOutPublishers(t *testing.T) {
	tier.Long(t)
	st := newTestServer(t, "rtmp", Options{MaxConns: 20, HandshakeTimeout: 5 * time.Second})
	var idle []net.Conn
	for range 50 {
		c, err := net.Dial("tcp", st.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		idle = append(idle, c)
	}
	if c := dial(t, st.addr, "live", secret); c.err != nil {
		t.Error("a publisher found no room:", c.err)
	}
	next(t, st.sessions, "session")
	for i, c := range idle {
		c.SetReadDeadline(time.Now().Add(soon))
		if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("idle connection %d: %v", i, err)
		}
	}
	eventually(t, "50 refusals", func() bool {
		return testutil.ToFloat64(st.metrics.refusals[reasonLimit]) == 31 && testutil.ToFloat64(st.metrics.refusals[reasonHandshake]) == 19
	})
}

func TestRTMPLimitOfPublishers(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{MaxConns: 2})
	first, second := dial(t, st.addr, "live", secret), dial(t, st.addr, "live", secret)
	if first.err != nil || second.err != nil {
		t.Fatal(first.err, second.err)
	}
	if c := dial(t, st.addr, "live", secret); c.err == nil {
		t.Error("a third publisher was let in")
	}
	eventually(t, "the limit's name in the log", func() bool { return strings.Contains(st.log.String(), "ingest.max_channels") })
	first.Close()
	next(t, st.streams, "stream")
	eventually(t, "room for another", func() bool { return dial(t, st.addr, "live", secret).err == nil })
}

func eventually(t *testing.T, what string, f func() bool) {
	t.Helper()
	for end := time.Now().Add(soon); !f(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within %v: %s", soon, what)
		}
	}
}

// A slow FFmpeg applies backpressure to the publisher, and weir buffers nothing.
func TestRTMPSlowReaderSlowsThePublisher(t *testing.T) {
	t.Parallel()
	goOn := make(chan struct{})
	var received prometheus.Counter
	ended := make(chan int64, 1)
	st := newTestServer(t, "rtmp", Options{StallTimeout: 5 * time.Second, Take: func(_ context.Context, _ Session, r io.Reader) error {
		if _, err := io.CopyN(io.Discard, r, 100_000); err != nil {
			return err
		}
		<-goOn
		n, err := io.Copy(io.Discard, r)
		ended <- n
		return err
	}})
	received = st.metrics.bytes
	cmd := ffmpeg(t, "rtmp://"+st.addr+"/live/"+secret, "-f lavfi -i nullsrc=size=320x180:rate=25,geq=random(1)*255:128:128", "-c:v libx264 -preset ultrafast -qp 1 -t 12 -f flv")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "100 kB", func() bool { return testutil.ToFloat64(received) > 100_000 })
	before := testutil.ToFloat64(received)
	time.Sleep(6 * time.Second) // longer than StallTimeout: the reader's pause is not the publisher's
	if more := testutil.ToFloat64(received) - before; more > 200_000 {
		t.Errorf("%v bytes were read while the reader was paused", more)
	}
	close(goOn)
	if n := next(t, ended, "end"); n < 5_000_000 {
		t.Errorf("%d bytes came afterwards", n)
	}
	if err := cmd.Wait(); err != nil {
		t.Error("FFmpeg:", err)
	}
}

func TestServeClosesAllWhenItEnds(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"rtmp", "srt"} {
		st := newTestServer(t, protocol, Options{})
		url := "rtmp://" + st.addr + "/live/" + secret
		args := []string{"-re", testVideo, x264, "-f flv"}
		if protocol == "srt" {
			url, args[3] = "srt://"+st.addr+"?streamid="+secret, "-f mpegts"
		}
		cmd := ffmpeg(t, url, args...)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		next(t, st.sessions, "session")
		st.stop()
		next(t, st.streams, "stream")
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
}

// The library alone would end the process.
func TestRTMPSurvivesNestedObjects(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	c := dial(t, st.addr, "live", secret)
	if c.err != nil {
		t.Fatal(c.err)
	}
	w := rawmessage.NewWriter(c.NetConn(), nil, false)
	w.SetChunkSize(65536) // which the client has announced
	body := bytes.Repeat([]byte{3, 0, 1, 'a'}, maxMessage/4)
	for _, kind := range []message.Type{message.TypeDataAMF0, message.TypeVideo, message.TypeCommandAMF0} {
		if kind == message.TypeVideo {
			body[0] = 0x80 | byte(message.VideoExTypeMetadata)
		}
		if err := w.Write(&rawmessage.Message{ChunkStreamID: 9, Type: byte(kind), Body: body}); err != nil {
			break // the command ends the connection
		}
	}
	if got := next(t, st.streams, "stream"); got.err == nil || !strings.Contains(got.err.Error(), "a command of more than 64 KiB") {
		t.Error(got.err)
	}
}

func TestRTMPClosesInvalidHandshakes(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	f := func(what string, send []byte) {
		t.Helper()
		c, err := net.Dial("tcp", st.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		go func() { _, _ = c.Write(send) }()
		c.SetReadDeadline(time.Now().Add(soon))
		if n, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) || n > 4096 {
			t.Errorf("%s: %d bytes, %v", what, n, err)
		}
	}
	f("HTTP", []byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"))
	f("RTMPE", append([]byte{6}, make([]byte, 3072)...))
	f("zeros", append([]byte{3}, make([]byte, 100_000)...))
	chatter := append([]byte{3}, make([]byte, 3072)...)
	for range 10_000 { // acknowledgements without end
		chatter = append(chatter, 2, 0, 0, 0, 0, 0, 4, 3, 0, 0, 0, 0, 0, 0, 0, 1)
	}
	f("chatter", chatter)
	eventually(t, "4 refusals", func() bool { return testutil.ToFloat64(st.metrics.refusals[reasonHandshake]) == 4 })
	eventually(t, "the reason in the log", func() bool { return strings.Contains(st.log.String(), "does not speak RTMP") })
}

// The operator needs to know why a stream ended, also if Take only passed it on to FFmpeg.
func TestReadErrorIsLoggedWhenTakeReturnsNil(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{StallTimeout: 100 * time.Millisecond, Take: func(_ context.Context, _ Session, r io.Reader) error {
		_, _ = io.Copy(io.Discard, r)
		return nil
	}})
	dial(t, st.addr, "live", secret)
	eventually(t, "the reason in the log", func() bool { return strings.Contains(st.log.String(), "has sent nothing for 100ms") })
}

// When a publisher reconnects, its channel cannot go on until the read of the old connection has returned.
func TestPendingReadEndsWhenTakeReturns(t *testing.T) {
	t.Parallel()
	ended := make(chan error, 1)
	st := newTestServer(t, "rtmp", Options{Take: func(_ context.Context, _ Session, r io.Reader) error {
		go func() {
			_, err := io.Copy(io.Discard, r)
			ended <- err
		}()
		time.Sleep(50 * time.Millisecond) // lets the read block; the result is the same if it starts later
		return nil
	}})
	dial(t, st.addr, "live", secret)
	if err := next(t, ended, "end of the read"); !errors.Is(err, net.ErrClosed) {
		t.Error(err)
	}
	st.stop()
	if strings.Contains(st.log.String(), "WARN") {
		t.Error("a replaced connection was logged as a failure")
	}
}
