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
	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
)

// An otherListener wraps the library's, and so lacks its fields, as that of another release might.
type otherListener struct{ srt.Listener }

// With a release of the library that lacks the private field, the log says what is lost.
func TestSRTWarnsWithoutThePrivateField(t *testing.T) {
	t.Parallel()
	log := new(journal)
	s, err := NewSRT(Options{Admit: admitAnna, Log: slog.New(slog.NewTextHandler(log, nil)), Take: func(context.Context, Session, io.Reader) error { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	l, err := s.Listen("localhost:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if strings.Contains(log.String(), "level=WARN") {
		t.Error("with this release of the library:", log)
	}
	s.admitOlderVersions(&otherListener{l.ln})
	if !strings.Contains(log.String(), "no field config") {
		t.Error("no warning:", log)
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

// A line loses 2 % of FFmpeg's packets. The clock is off by 0.2 %, far more than any real one, or by 140 ms in the 70 s.
// Viewers would get damaged video from a slow clock, and a growing delay from a fast one.
func TestSRTRepairsLossesWhileTheClockDrifts(t *testing.T) {
	tier.In(t, tier.Timing)
	t.Parallel()
	const latency = 400 * time.Millisecond
	for name, speed := range map[string]float64{"slow": 0.998, "fast": 1.002} {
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
			push(t, "srt://"+addr+"?pkt_size=1316&streamid="+secret, "-re -f lavfi -i testsrc2=size=160x90:rate=100", x264, "-t 70 -f mpegts")
			lost, late := next(t, ended, "end").Datagrams()
			median := func(d []time.Duration) time.Duration { return slices.Sorted(slices.Values(d))[len(d)/2] }
			first, delay := median(delays[:len(delays)/20]), median(delays[len(delays)*9/10:])
			t.Logf("%d packets were dropped, %d stayed lost, %d came late; the first ones took %v, and the last ones %v",
				sent.Load()/50, lost, late, first.Round(time.Millisecond), delay.Round(time.Millisecond))
			if sent.Load() < 2000 || lost > 0 {
				t.Fail()
			}
			// gosrt corrects the clock by the mean of each 1,000 acknowledgements, which take 23 s on this line. Just
			// before a correction it therefore lags by 70 ms. Without corrections the delay would change by 130 ms.
			tier.AtMost(t, "the change of the delay", (delay - first).Abs(), latency/4)
			tier.AtMost(t, "the latency that the drift has used up", max(0, latency-delay), latency/2)
			tier.AtMost(t, "the delay of the last packets", delay, 2*latency)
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
