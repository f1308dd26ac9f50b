package publish

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/url"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	srt "github.com/datarhei/gosrt"
	"github.com/datarhei/gosrt/packet"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
)

// srtPush returns an FFmpeg that pushes 2 s in real time.
func srtPush(t *testing.T, st *testServer, streamid string, options ...string) *exec.Cmd {
	t.Helper()
	return ffmpeg(t, "srt://"+st.addr+"?streamid="+url.PathEscape(streamid),
		"-re", testVideo, "-re", testAudio, x264, aacAudio, "-t 2 -f mpegts", strings.Join(options, " "))
}

// dialSRT connects a publisher that sends no media.
func dialSRT(t *testing.T, addr string) srt.Conn {
	t.Helper()
	c := srt.DefaultConfig()
	c.StreamId, c.ConnectionTimeout = secret, soon
	conn, err := srt.Dial("srt", addr, c)
	if err != nil {
		t.Fatal("the server does not accept a publisher:", err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func TestSRTArrivesAsItIs(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "srt", Options{})
	if out, err := srtPush(t, st, "#!::r=news,u=anna,s="+secret+",m=publish").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	got := next(t, st.streams, "stream")
	if got.err != nil {
		t.Error("the stream ended with", got.err)
	}
	// The library throws away what has not been played at the end, of 140 packets.
	if n := len(probe(t, got.media, "packet=flags")); n < 90 {
		t.Errorf("%d packets of 2 s", n)
	}
}

func TestSRTTakesEachFormOfStreamID(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "srt", Options{})
	for _, id := range []string{
		"KEY", " news/KEY\n", "news?key=KEY", "#!::r=news,s=KEY", "#!::r=KEY,s=1234", "#!::u=KEY,r=news", "live/KEY", "publish/live/KEY",
	} {
		id = strings.Replace(id, "KEY", secret, 1)
		c := srt.DefaultConfig()
		c.StreamId, c.ConnectionTimeout = id, soon
		conn, err := srt.Dial("srt", st.addr, c)
		if err != nil {
			t.Errorf("%q: %v", id, err)
			continue
		}
		if s := next(t, st.sessions, "session"); s.Channel != "news" || s.Publisher != "anna" || s.Protocol != "srt" || !s.Remote.Addr().IsLoopback() {
			t.Errorf("%q: session %+v", id, s)
		}
		conn.Close()
		next(t, st.streams, "stream")
	}
}

func TestSRTRefuses(t *testing.T) {
	t.Parallel()
	f := func(reason, says, passphrase, id string, options ...string) {
		t.Helper()
		st := newTestServer(t, "srt", Options{Passphrase: passphrase})
		if out, err := srtPush(t, st, id, options...).CombinedOutput(); err == nil {
			t.Errorf("%s: FFmpeg was let in: %s", reason, out)
		}
		eventually(t, says+" in the log", func() bool { return strings.Contains(st.log.String(), says) })
		if n := testutil.ToFloat64(st.metrics.refusals[reason]); n != 1 || len(st.sessions) > 0 {
			t.Errorf("%q: %v refusals for %s", id, n, reason)
		}
	}
	f(reasonUnauthorized, "#!::r=KEY,m=publish", "", "news/wrong")
	f(reasonUnauthorized, "may not push", "", "#!::r=sport/"+secret)
	f(reasonKey, "#!::r=KEY,m=publish", "", "#!::m=publish")
	f(reasonKey, "srt://:PORT", "", "")
	f(reasonPlay, "m=publish", "", "#!::r=news,s="+secret+",m=request")
	f(reasonHandshake, "srt://:PORT", "", secret, "-tlpktdrop 0")
	f(reasonHandshake, "nakreport", "", secret, "-nakreport 0")
	f(reasonPassphrase, "no passphrase", "", secret, "-passphrase 0123456789")
	f(reasonPassphrase, "does not encrypt", "0123456789", secret)
	f(reasonPassphrase, "differs", "0123456789", secret, "-passphrase 9876543210")
}

// Senders rotate their key every 16 million packets, which takes hours; this one does so every 40.
func TestSRTWithPassphrase(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "srt", Options{Passphrase: "correct-horse"})
	if out, err := srtPush(t, st, secret, "-pbkeylen 32 -passphrase correct-horse -kmrefreshrate 40 -kmpreannounce 15").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if n := len(probe(t, next(t, st.streams, "stream").media, "packet=flags")); n < 90 {
		t.Errorf("%d packets of 2 s", n)
	}
}

func TestSRTPublisherThatStalls(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "srt", Options{StallTimeout: time.Second})
	cmd := srtPush(t, st, secret, "-t 600")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	next(t, st.sessions, "session")
	time.Sleep(500 * time.Millisecond)
	_ = cmd.Process.Signal(syscall.SIGSTOP)
	if got := next(t, st.streams, "stream"); got.err == nil || !strings.Contains(got.err.Error(), "has sent nothing for 1s") {
		t.Errorf("%d bytes, %v", len(got.media), got.err)
	}
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

func TestSRTLimitOfPublishers(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	st := newTestServer(t, "srt", Options{MaxConns: 1})
	first := dialSRT(t, st.addr)
	next(t, st.sessions, "session")
	if srtPush(t, st, secret).Run() == nil || testutil.ToFloat64(st.metrics.refusals[reasonLimit]) != 1 {
		t.Error("a second publisher was let in")
	}
	eventually(t, "the limit's name in the log", func() bool { return strings.Contains(st.log.String(), "ingest.max_channels") })
	first.Close()
	next(t, st.streams, "stream")
}

// SRT has no backpressure.
func TestSRTDropsPacketsForSlowReader(t *testing.T) {
	t.Parallel()
	taken, pushed := make(chan int64, 1), make(chan struct{})
	st := newTestServer(t, "srt", Options{Take: func(ctx context.Context, _ Session, r io.Reader) error {
		select {
		case <-pushed:
		case <-t.Context().Done():
		}
		n, err := io.Copy(io.Discard, r)
		taken <- n
		return err
	}})
	// 5 MB a second
	cmd := ffmpeg(t, "srt://"+st.addr+"?pkt_size=1316&streamid="+secret, "-re", testVideo, x264, "-t 3 -muxrate 40M -f mpegts")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	close(pushed)
	if n := next(t, taken, "end"); n > srtQueue*1316*5/4 || n < srtQueue*1316/2 {
		t.Errorf("%d bytes were kept", n)
	}
	if n := testutil.ToFloat64(st.metrics.dropped); n < 1000 {
		t.Errorf("%v packets were dropped", n)
	}
}

func TestSRTRefusesWhatIsNotMPEGTS(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "srt", Options{})
	_, _ = ffmpeg(t, "srt://"+st.addr+"?streamid="+secret, "-re", testVideo, x264, "-t 1 -f flv").CombinedOutput()
	if got := next(t, st.streams, "stream"); got.err == nil || !strings.Contains(got.err.Error(), "not MPEG-TS") {
		t.Errorf("%v", got.err)
	}
	eventually(t, "a refusal", func() bool { return testutil.ToFloat64(st.metrics.refusals[reasonFormat]) == 1 })
}

// Without the guard, one unauthenticated packet would crash the process.
func TestSRTSurvivesHandshakesThatCannotBeRead(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	st := newTestServer(t, "srt", Options{})
	c, err := net.Dial("udp", st.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	handshake := func(extension ...byte) {
		t.Helper()
		p := make([]byte, 16+48, 100)
		p[0] = 0x80                                                             // a control packet; its type 0 is a handshake
		binary.BigEndian.PutUint32(p[16:], 5)                                   // version
		binary.BigEndian.PutUint16(p[16+6:], 5)                                 // there are extensions
		binary.BigEndian.PutUint32(p[16+20:], uint32(packet.HSTYPE_CONCLUSION)) // without a cookie
		if _, err := c.Write(append(p, extension...)); err != nil {
			t.Fatal(err)
		}
	}
	handshake(0)
	handshake(0, 1, 0, 3)
	handshake()
	eventually(t, "3 refusals", func() bool { return testutil.ToFloat64(st.metrics.refusals[reasonHandshake]) == 3 })
	if out, err := srtPush(t, st, secret, "-t 0.3").CombinedOutput(); err != nil {
		t.Errorf("the server no longer accepts publishers: %v: %s", err, out)
	}
	next(t, st.streams, "stream")
}

// A contribution feed of 100 Mbit/s with a latency of 4 s has 38,000 packets under way.
func TestSRTHasRoomForAFastFeedWithALongLatency(t *testing.T) {
	t.Parallel()
	var s srt.Statistics
	dialSRT(t, newTestServer(t, "srt", Options{}).addr).Stats(&s)
	if room := s.Instantaneous.PktFlowWindow; room < 38_000 {
		t.Errorf("room for %d packets", room)
	}
}

// The publisher would lose packets for as long as it sends, and nobody would know why.
func TestSRTEndsAPublisherThatFillsTheBuffer(t *testing.T) {
	t.Parallel()
	ended := make(chan error, 1)
	s, err := NewSRT(Options{Admit: admitAnna, Latency: time.Minute, Take: func(_ context.Context, _ Session, r io.Reader) error {
		_, err := io.Copy(io.Discard, r)
		ended <- err
		return nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	s.config.FC = 32
	l, err := s.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() { _ = s.Serve(t.Context(), l) })
	conn := dialSRT(t, l.Addr().String())
	for range 40 {
		_, _ = conn.Write([]byte{0x47})
	}
	if err := next(t, ended, "end"); err == nil || !strings.Contains(err.Error(), "lower the publisher's SRT latency") {
		t.Error(err)
	}
}
