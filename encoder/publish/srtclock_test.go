package publish

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/datarhei/gosrt/packet"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// The time that is left to repair a loss stays the same, also when timestamps wrap and some packets are repeats.
func TestSRTClockFollowsDaysOfDrift(t *testing.T) {
	for _, ppm := range []int64{-100, 100} {
		c := &srtClock{start: time.Unix(0, 0), drift: new(uint64)}
		p := packet.NewPacket(nil)
		for second := int64(0); second < 3*24*3600; second += 4 {
			p.Header().Timestamp = uint32(second * (1e6 + ppm))
			if second%40 == 0 {
				p.Header().Timestamp -= 150_000
			}
			c.sample(time.Unix(second, 0), p.String)
			if off := int64(*c.drift) + second*ppm; max(off, -off) > 5000 {
				t.Fatalf("%d ppm: off by %d µs after %d s", ppm, off, second)
			}
		}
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
	if next(t, st.sessions, "session"); !changed.Load() {
		t.Error("the relay found no version")
	}
}
