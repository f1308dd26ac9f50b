package restream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"

	srt "github.com/datarhei/gosrt"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"weir/internal/format/mpegts"
	"weir/origin/internal/output/frames"
)

const (
	packetSize   = 188
	datagramSize = 7 * packetSize
)

var nullPacket = append([]byte{0x47, 0x1f, 0xff, 0x10}, slices.Repeat([]byte{0xff}, packetSize-4)...)

// datagrams sends a transport stream, seven packets at a time.
type datagrams struct {
	io.WriteCloser
	started bool
	next    int64 // the timestamp at which the last chunk ended
}

// send keeps the clock running through a short pause before a chunk, and flags any other jump as a discontinuity.
func (d *datagrams) send(ctx context.Context, c *frames.Chunk, clock *clock) (int, error) {
	m, from := mpegts.NewMuxer(c.Streams), c.At.Time
	packets, key := m.Chunk(c.Frames, c.At.Time, c.Next.Time)
	switch pause := c.At.Time - d.next; {
	case !d.started && key < 0:
		return 0, nil
	case !d.started:
		packets, d.started = packets[key:], true
	case pause < 0 || pause > second/2: // the references of a long one are overdue
		packets = append(m.Jump(from), packets...)
	case pause > 0:
		var idle []byte
		for p := range slices.Chunk(m.Pause(d.next, from), packetSize) { // each in a datagram, which leaves when it is due
			idle = padded(append(idle, p...))
		}
		packets, from = append(idle, packets...), d.next
	}
	d.next = c.Next.Time
	return d.spread(ctx, padded(packets), from, c.Next.Time, clock)
}

// padded fills the last datagram.
func padded(packets []byte) []byte {
	for len(packets)%datagramSize != 0 {
		packets = append(packets, nullPacket...)
	}
	return packets
}

// spread sends the packets for a time evenly between their clock references.
func (d *datagrams) spread(ctx context.Context, packets []byte, start, end int64, clock *clock) (sent int, _ error) {
	from, due, base := 0, start, int64(-1) // base is the first clock reference
	for at := 0; at <= len(packets); at += packetSize {
		next := end
		if at < len(packets) {
			pcr, ok := mpegts.ClockReference(packets[at:])
			if !ok {
				continue
			} else if base < 0 {
				base = pcr
			}
			next = min(next, start+(pcr-base)&(1<<33-1))
		}
		for ; sent < at; sent += datagramSize {
			if err := clock.await(ctx, due+(next-due)*int64(sent-from)/int64(at-from)); err != nil {
				return sent, err
			}
			if _, err := d.Write(packets[sent:][:datagramSize]); errors.Is(err, io.EOF) {
				return sent, errClosed
			} else if err != nil {
				return sent, err
			}
		}
		from, due = at, next
	}
	return sent, nil
}

func dialSRT(ctx context.Context, t *Target) (sink, error) {
	cfg := srt.DefaultConfig()
	cfg.StreamId, cfg.Passphrase, cfg.PayloadSize, cfg.PeerIdleTimeout = t.streamID, t.passphrase, datagramSize, timeout/2
	if t.keyLength > 0 {
		cfg.PBKeylen = t.keyLength
	}
	if t.latency > 0 {
		cfg.Latency = t.latency
	}
	type result struct {
		conn srt.Conn
		err  error
	}
	dialed := make(chan result)
	go func() { // the library takes no context, and gives up after three seconds
		conn, err := srt.Dial("srt", t.address, cfg)
		select {
		case dialed <- result{conn, err}:
		case <-ctx.Done():
			if err == nil {
				_ = conn.Close()
			}
		}
	}()
	select {
	case r := <-dialed:
		return &datagrams{WriteCloser: r.conn}, r.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// udp is a socket that is not connected, so that it does not fail while a target is not listening yet.
type udp struct {
	*net.UDPConn
	to netip.AddrPort
}

func (u udp) Write(p []byte) (int, error) { return u.WriteToUDPAddrPort(p, u.to) }

func dialUDP(ctx context.Context, t *Target) (sink, error) {
	host, port, _ := net.SplitHostPort(t.address) // Parse has checked it
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	to, err := netip.ParseAddrPort(net.JoinHostPort(found[0].Unmap().String(), port))
	if err != nil {
		return nil, err
	}
	via, err := interfaceOf(t.via)
	if err != nil {
		return nil, err
	}
	conn, err := net.ListenUDP(map[bool]string{true: "udp4", false: "udp6"}[to.Addr().Is4()], nil)
	if err != nil {
		return nil, err
	}
	var group interface{ SetMulticastInterface(*net.Interface) error }
	if to.Addr().Is4() {
		p := ipv4.NewPacketConn(conn)
		group, err = p, p.SetMulticastTTL(t.ttl)
	} else {
		p := ipv6.NewPacketConn(conn)
		group, err = p, p.SetMulticastHopLimit(t.ttl)
	}
	if err == nil && via != nil {
		err = group.SetMulticastInterface(via)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return &datagrams{WriteCloser: udp{conn, to}}, nil
}

// interfaceOf returns the interface that has a name or an address; nil for "".
func interfaceOf(text string) (*net.Interface, error) {
	all, err := net.Interfaces()
	if text == "" || err != nil {
		return nil, err
	}
	for i, x := range all {
		addrs, _ := x.Addrs() // one without addresses can still be named
		if x.Name == text || slices.ContainsFunc(addrs, func(a net.Addr) bool { n, ok := a.(*net.IPNet); return ok && n.IP.Equal(net.ParseIP(text)) }) {
			return &all[i], nil
		}
	}
	return nil, fmt.Errorf("interface=%.40q: this machine has no such interface", text)
}
