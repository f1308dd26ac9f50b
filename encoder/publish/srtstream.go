package publish

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	srt "github.com/datarhei/gosrt"
	"github.com/datarhei/gosrt/circular"
	"github.com/datarhei/gosrt/packet"
)

const (
	// srtQueue packets of at most 1456 bytes are 4 s at 10 Mbit/s: a reader may pause for that long.
	srtQueue = 4096

	// maxUnplayed is the size of the library's receive buffer, which holds the packets of one latency. Its default
	// is too small for 50 Mbit/s with a latency of 2 s.
	maxUnplayed = 64 << 20
)

var errNotTS = errors.New("the stream is not MPEG-TS (FFmpeg: -f mpegts)")

// An srtStream is what an SRT client pushes.
type srtStream struct {
	conn    srt.Conn
	metrics *metrics
	packets chan packet.Packet // closed at the end
	over    context.Context    // done at the end; Read returns its cause
	end     context.CancelCauseFunc

	lost, late atomic.Int64 // packets

	// Only Read changes these.
	now   packet.Packet
	rest  []byte // of now
	begun bool
	notTS bool
}

func newSRTStream(conn srt.Conn, m *metrics) *srtStream {
	p := &srtStream{conn: conn, metrics: m, packets: make(chan packet.Packet, srtQueue)}
	p.over, p.end = context.WithCancelCause(context.Background())
	return p
}

// receive queues packets until the connection is closed. A packet that finds no room is dropped: SRT
// sends at the speed of the stream, however slow the reader is.
func (p *srtStream) receive() {
	defer close(p.packets)
	defer p.conn.Close()
	var last circular.Number
	for first := true; ; first = false {
		pkt, err := p.conn.ReadPacket()
		if err != nil {
			p.end(err)
			return
		}
		number := pkt.Header().PacketSequenceNumber
		if !first {
			p.lost.Add(int64(number.Distance(last.Inc())))
		}
		last = number
		p.metrics.bytes.Add(float64(pkt.Len()))
		select {
		case p.packets <- pkt:
		default:
			p.metrics.dropped.Inc()
			p.lost.Add(1)
			pkt.Decommission()
		}
	}
}

// watch updates the packet metrics, and closes the connection if the publisher stalls or fills the receive buffer.
func (p *srtStream) watch(stall time.Duration) {
	tick := time.NewTicker(min(time.Second, stall/4))
	defer tick.Stop()
	var before, now srt.Statistics
	lastPacket := time.Now()
	for open := true; open; {
		select {
		case <-tick.C:
		case <-p.over.Done():
			open = false
		}
		p.conn.Stats(&now)
		a, b := now.Accumulated, before.Accumulated
		p.metrics.lost.Add(float64(a.PktRecvLoss - b.PktRecvLoss))
		p.metrics.repeated.Add(float64(a.PktRecvRetrans - b.PktRecvRetrans))
		p.metrics.late.Add(float64(a.PktRecvBelated - b.PktRecvBelated))
		p.late.Store(int64(a.PktRecvBelated))
		if a.PktRecv != b.PktRecv {
			lastPacket = time.Now()
		}
		before = now
		if time.Since(lastPacket) > stall {
			p.end(fmt.Errorf("the publisher has sent nothing for %v", stall))
			p.conn.Close()
		}
		if a.PktRecvBufferFull > 0 || now.Instantaneous.ByteAvailRecvBuf == 0 {
			p.end(errors.New("the receive buffer of 64 MiB is full: lower the publisher's SRT latency"))
			p.conn.Close()
		}
	}
}

// Datagrams implements [DatagramCounter].
func (p *srtStream) Datagrams() (lost, late int64) { return p.lost.Load(), p.late.Load() }

// Read returns as many packets as there are, and waits for the first.
func (p *srtStream) Read(b []byte) (n int, err error) {
	for n < len(b) {
		if len(p.rest) == 0 {
			if err := p.next(n == 0); err != nil {
				return n, err
			}
			if len(p.rest) == 0 {
				break
			}
		}
		c := copy(b[n:], p.rest)
		n, p.rest = n+c, p.rest[c:]
	}
	return n, nil
}

// next takes the next packet from the queue. It blocks on an empty queue only if wait is set.
func (p *srtStream) next(wait bool) error {
	if p.now != nil {
		p.now.Decommission()
		p.now = nil
	}
	if p.notTS {
		return errNotTS
	}
	if !wait && len(p.packets) == 0 {
		return nil
	}
	pkt, ok := <-p.packets
	if !ok {
		return context.Cause(p.over)
	}
	p.now, p.rest = pkt, pkt.Data()
	if !p.begun && (len(p.rest) == 0 || p.rest[0] != 0x47) { // the sync byte: ISO/IEC 13818-1, 2.4.3.2
		p.rest, p.notTS = nil, true
		return errNotTS
	}
	p.begun = true
	return nil
}
