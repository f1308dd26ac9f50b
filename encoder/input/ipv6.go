package input

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"

	"golang.org/x/net/ipv6"

	"weir/internal/base/lru"
)

const (
	maxCallers   = 16 // FFmpeg takes one; the one that has been silent longest makes room
	maxSRTPacket = 1500
	socketBuffer = 4 << 20 // bytes, of which the kernel grants as much as it may
)

// listenOnBothFamilies returns the source for FFmpeg, and lets srt://:PORT take callers by IPv6 too. FFmpeg listens on one
// family, and libsrt since 1.5.2 binds :: only with an option that most releases of FFmpeg lack. So weir takes the port of
// IPv6 itself, and passes its packets on.
func (o *Opening) listenOnBothFamilies(in *Input, source string) string {
	address, _, _ := strings.Cut(source, "?")
	u, err := url.Parse(address)
	if err != nil || u.Hostname() != "" || !in.Listens() {
		return source
	}
	to, err := netip.ParseAddrPort("127.0.0.1:" + u.Port())
	if err != nil {
		return source
	}
	outside, err := net.ListenUDP("udp6", &net.UDPAddr{Port: int(to.Port())})
	if err != nil { // the machine has no IPv6, or another has that port, and IPv4 works all the same
		return source
	}
	var running sync.WaitGroup
	running.Go(func() { forwardCallers(outside, to) })
	o.closers = append(o.closers, func() { outside.Close() }, running.Wait)
	return strings.Replace(source, "//:", "//0.0.0.0:", 1)
}

// forwardCallers passes packets on until outside is closed. Each caller gets a socket of its own, by which FFmpeg tells it from
// the others. SRT repeats the packets that are lost on the way.
func forwardCallers(outside *net.UDPConn, to netip.AddrPort) {
	var replying sync.WaitGroup
	defer replying.Wait()
	callers := lru.New[netip.AddrPort, *net.UDPConn]()
	keep := func(n int) {
		for callers.Len() > n {
			_, oldest, _ := callers.RemoveOldest()
			oldest.Close()
		}
	}
	defer keep(0)
	_ = outside.SetReadBuffer(socketBuffer)
	// A reply has to come from the address that was called. Without this, the kernel chooses one.
	_ = ipv6.NewPacketConn(outside).SetControlMessage(ipv6.FlagDst, true)
	packet, control := make([]byte, maxSRTPacket), ipv6.NewControlMessage(ipv6.FlagDst)
	for {
		n, controlSize, _, from, err := outside.ReadMsgUDPAddrPort(packet, control)
		if err != nil {
			return
		}
		inside, known := callers.Get(from)
		if !known {
			if inside, err = net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(to)); err != nil {
				continue
			}
			callers.Add(from, inside)
			keep(maxCallers)
			called := slices.Clone(control[:controlSize])
			replying.Go(func() { forwardReplies(inside, outside, called, from) })
		}
		clearPeerAddress(packet[:n])
		_, _ = inside.Write(packet[:n])
	}
}

// clearPeerAddress takes the address out of a handshake (draft-sharabayko-srt, 3.2.1). It is only informative, and libsrt logs
// an error for one of IPv6 on a socket of IPv4.
func clearPeerAddress(packet []byte) {
	const handshake, from, to = 0x8000, 48, 64
	if len(packet) >= to && binary.BigEndian.Uint16(packet) == handshake {
		clear(packet[from:to])
	}
}

// forwardReplies passes FFmpeg's packets to a caller until inside is closed. Other errors say that FFmpeg does not listen yet.
func forwardReplies(inside, outside *net.UDPConn, control []byte, caller netip.AddrPort) {
	for packet := make([]byte, maxSRTPacket); ; {
		n, err := inside.Read(packet)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil {
			_, _, _ = outside.WriteMsgUDPAddrPort(packet[:n], control, caller)
		}
	}
}
