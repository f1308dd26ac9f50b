package publish

import (
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	srt "github.com/datarhei/gosrt"
	"github.com/datarhei/gosrt/packet"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
)

// The time that is left to repair a loss stays the same, also when timestamps wrap and some packets are repeats.
func TestSRTClockFollowsDaysOfDrift(t *testing.T) {
	tier.Long(t)
	for _, ppm := range []int64{-100, 100} {
		c := &srtClock{start: time.Unix(0, 0), drift: new(uint64)}
		p := packet.NewPacket(nil)
		for second := int64(0); second < 3*24*3600; second += 4 {
			p.Header().Timestamp = uint32(second * (1e6 + ppm))
			if second%40 == 0 {
				p.Header().Timestamp -= 150_000
			}
			if err := c.sample(time.Unix(second, 0), p.String); err != nil {
				t.Fatal(err)
			}
			if off := int64(*c.drift) + second*ppm; max(off, -off) > 5000 {
				t.Fatalf("%d ppm: off by %d µs after %d s", ppm, off, second)
			}
		}
	}
}

// These wrap the library's objects, and so lack their fields, as those of another release might.
type (
	otherListener struct{ srt.Listener }
	otherRequest  struct{ srt.ConnRequest }
	otherConn     struct{ srt.Conn }
)

func (l otherListener) Accept2() (srt.ConnRequest, error) {
	req, err := l.Listener.Accept2()
	return otherRequest{req}, err
}

func (r otherRequest) Accept() (srt.Conn, error) {
	conn, err := r.ConnRequest.Accept()
	return &otherConn{conn}, err
}

// With a release of the library that lacks the private fields, publishers stay on air, and the log says once what is lost.
func TestSRTWorksWithoutThePrivateFields(t *testing.T) {
	t.Parallel()
	log, received := new(journal), make(chan error, 2)
	s, err := NewSRT(Options{Admit: admitAnna, Log: slog.New(slog.NewTextHandler(log, nil)),
		Take: func(_ context.Context, _ Session, r io.Reader) error {
			_, err := r.Read(make([]byte, 1))
			received <- err
			return nil
		}})
	if err != nil {
		t.Fatal(err)
	}
	l, err := s.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(log.String(), "level=WARN") {
		t.Error("with this release of the library:", log)
	}
	l.ln = &otherListener{l.ln}
	s.admitOlderVersions(l.ln)
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() { _ = s.Serve(t.Context(), l) })
	for range 2 {
		_, _ = dialSRT(t, l.Addr().String()).Write([]byte{0x47})
		if err := next(t, received, "byte"); err != nil {
			t.Error(err)
		}
	}
	for _, warning := range []string{"no field config", "no field tsbpdDrift"} {
		if strings.Count(log.String(), warning) != 1 {
			t.Errorf("want one warning with %q: %s", warning, log)
		}
	}
}

// The timestamps come from the library's debug text, which may change too.
func TestAnUnreadablePacketDescriptionIsLogged(t *testing.T) {
	log := new(journal)
	s, err := NewSRT(Options{Admit: admitAnna, Log: slog.New(slog.NewTextHandler(log, nil)), Take: func(context.Context, Session, io.Reader) error { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	clock := &srtClock{drift: new(uint64)}
	s.clocks.Store(uint32(1), clock)
	srtLog{s}.Print(dataPacket, 1, 0, func() string { return "ts=1234" })
	if *clock.drift != 0 || !strings.Contains(log.String(), "clocks is not corrected") {
		t.Errorf("drift %d: %s", *clock.drift, log)
	}
}

// relay passes datagrams between one caller and a server, 20 ms later. It drops those of the caller for which change
// returns false. It returns the address to call.
func relay(t *testing.T, server string, change func([]byte) bool) string {
	t.Helper()
	front, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	to, err := net.ResolveUDPAddr("udp", server)
	if err != nil {
		t.Fatal(err)
	}
	type datagram struct {
		data []byte
		to   net.Addr
		due  time.Time
	}
	line := make(chan datagram, 4096)
	var tasks sync.WaitGroup
	t.Cleanup(func() { front.Close(); tasks.Wait() })
	tasks.Go(func() {
		defer close(line)
		var caller net.Addr
		for {
			b := make([]byte, 1500)
			n, from, err := front.ReadFrom(b)
			switch due := time.Now().Add(20 * time.Millisecond); {
			case err != nil:
				return
			case from.String() == server:
				line <- datagram{b[:n], caller, due}
			case change(b[:n]):
				caller = from
				line <- datagram{b[:n], to, due}
			}
		}
	})
	tasks.Go(func() {
		for d := range line {
			time.Sleep(time.Until(d.due))
			_, _ = front.WriteTo(d.data, d.to)
		}
	})
	return front.LocalAddr().String()
}

// isData and isRepeat read the header of an SRT packet.
func isData(p []byte) bool   { return p[0]&0x80 == 0 }
func isRepeat(p []byte) bool { return p[4]&0x04 != 0 }

// A line loses 2 % of FFmpeg's packets. The clock is off by 2.5 %, which is as much as the latency after 16 of the 28 s.
// Viewers would get damaged video from a slow clock, and a growing delay from a fast one.
func TestSRTRepairsLossesWhileTheClockDrifts(t *testing.T) {
	t.Parallel()
	const latency = 400 * time.Millisecond
	for name, speed := range map[string]float64{"slow": 0.975, "fast": 1.025} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			var delays []time.Duration
			ended := make(chan DatagramCounter, 1)
			st := newTestServer(t, "srt", Options{Latency: latency, Take: func(_ context.Context, _ Session, r io.Reader) error {
				for p := make([]byte, 188); ; {
					if _, err := io.ReadFull(r, p); err != nil {
						ended <- r.(DatagramCounter)
						return nil
					}
					delays = append(delays, time.Since(began)-time.Duration(binary.BigEndian.Uint64(p[180:])))
				}
			}})
			var sent atomic.Int64
			addr := relay(t, st.addr, func(p []byte) bool {
				binary.BigEndian.PutUint32(p[8:], uint32(float64(binary.BigEndian.Uint32(p[8:]))*speed))
				if !isData(p) {
					return true
				}
				for ts := range slices.Chunk(p[16:], 188) {
					binary.BigEndian.PutUint64(ts[180:], uint64(time.Since(began)))
				}
				return isRepeat(p) || sent.Add(1)%50 != 0
			})
			push(t, "srt://"+addr+"?pkt_size=1316&streamid="+secret, "-re -f lavfi -i testsrc2=size=160x90:rate=100", x264, "-t 28 -f mpegts")
			lost, late := next(t, ended, "end").Datagrams()
			last := slices.Sorted(slices.Values(delays[len(delays)*9/10:]))
			delay := last[len(last)/2]
			t.Logf("%d packets were dropped, %d stayed lost, %d came late; the last ones took %v", sent.Load()/50, lost, late, delay.Round(time.Millisecond))
			if sent.Load() < 2000 || lost > 0 || delay < latency/2 || delay > 2*latency {
				t.Fail()
			}
		})
	}
}

func TestSRTCountsWhatStaysLost(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	counter := make(chan DatagramCounter, 1)
	st := newTestServer(t, "srt", Options{Latency: time.Second, Take: func(_ context.Context, _ Session, r io.Reader) error {
		counter <- r.(DatagramCounter)
		_, err := io.Copy(io.Discard, r)
		return err
	}})
	// The line never passes the packets 10 to 12, and passes 20 when it is repeated. It puts 10 in the place of each
	// packet that is sent after the loss was counted.
	var first uint32
	var overdue atomic.Bool
	addr := relay(t, st.addr, func(p []byte) bool {
		if !isData(p) {
			return true
		}
		if first == 0 {
			first = binary.BigEndian.Uint32(p)
		}
		n := binary.BigEndian.Uint32(p) - first
		if overdue.Load() {
			binary.BigEndian.PutUint32(p, first+10)
			return true
		}
		return (n < 10 || n > 12) && (n != 20 || isRepeat(p))
	})
	conn := dialSRT(t, addr)
	c := next(t, counter, "stream")
	for range 30 {
		_, _ = conn.Write([]byte{0x47})
	}
	eventually(t, "27 bytes", func() bool { return testutil.ToFloat64(st.metrics.bytes) == 27 })
	overdue.Store(true)
	_, _ = conn.Write([]byte{0x47})
	eventually(t, "3 lost packets, and a late one", func() bool { lost, late := c.Datagrams(); return lost == 3 && late > 0 })
}

// The relay gives the caller's handshake the version that older hardware encoders have.
func TestSRTAcceptsVersion130(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "srt", Options{})
	var changed atomic.Bool
	dialSRT(t, relay(t, st.addr, func(p []byte) bool {
		const extension = 16 + 48 // the first is HSREQ, which starts with the version
		if !isData(p) && p[1] == 0 && len(p) > extension+8 && p[extension+1] == 1 {
			binary.BigEndian.PutUint32(p[extension+4:], 0x010300)
			changed.Store(true)
		}
		return true
	}))
	next(t, st.sessions, "session")
	if !changed.Load() {
		t.Error("the relay found no version")
	}
}
