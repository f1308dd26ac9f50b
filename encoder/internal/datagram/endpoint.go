package datagram

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

// defaultBuffer is the size of the socket's buffer that is requested. Only waiting datagrams take memory.
const defaultBuffer = 4 << 20

// An endpoint is what a URL says about a socket.
type endpoint struct {
	addr    netip.Addr // a group or a local address; the zero value is every address of both families
	port    int
	via     *net.Interface // nil lets the routing table decide
	sources []netip.Addr
	blocked []netip.Addr
	buffer  int
	reuse   bool
	timeout time.Duration
}

// resolve reads a URL and looks up the names in it. As with FFmpeg, a host that is no group does not limit where the
// socket listens, for it may be the sender or the public address of a router; localaddr does.
func resolve(ctx context.Context, address string) (*endpoint, error) {
	address, query, _ := strings.Cut(address, "?")
	u, err := url.Parse(address)
	if err != nil {
		return nil, errors.New("the address is no URL, as in udp://239.1.1.1:5000")
	}
	e := &endpoint{buffer: defaultBuffer}
	e.port, _ = strconv.Atoi(u.Port())
	host, zone, _ := strings.Cut(u.Hostname(), "%")
	hosts, err := lookUp(ctx, host)
	if err != nil {
		return nil, err
	}
	var local string
	switch {
	case len(hosts) == 0:
	case hosts[0].IsMulticast():
		e.addr, e.reuse, local = hosts[0], true, zone
	case !slices.ContainsFunc(hosts, netip.Addr.Is6):
		e.addr = netip.IPv4Unspecified()
	}
	for option := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(option, "=")
		number, notNumber := strconv.Atoi(value)
		switch name {
		case "localaddr":
			local = value
		case "sources":
			e.sources, err = lookUp(ctx, value)
		case "block":
			e.blocked, err = lookUp(ctx, value)
		case "reuse":
			e.reuse = number != 0 || notNumber != nil
		case "timeout":
			e.timeout = time.Duration(number) * time.Microsecond
		case "buffer_size":
			if number > 0 {
				e.buffer = min(number, 1<<30)
			}
		case "localport", "localrtpport":
			if number > 0 && !e.addr.IsMulticast() {
				e.port = number
			}
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", option, err)
		}
	}
	if e.port < 1 || e.port > 0xffff {
		return nil, errors.New("a UDP port is a number from 1 to 65535")
	}
	if local != "" {
		if err := e.useInterface(local, len(hosts) > 0 && !slices.ContainsFunc(hosts, netip.Addr.Is4)); err != nil {
			return nil, fmt.Errorf("interface=%s: %w", local, err)
		}
	}
	return e, nil
}

// lookUp returns the addresses of hosts that are separated by commas.
func lookUp(ctx context.Context, hosts string) (all []netip.Addr, err error) {
	for host := range strings.FieldsFuncSeq(hosts, func(r rune) bool { return r == ',' }) {
		found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", strings.Trim(host, "[]"))
		if err != nil {
			return nil, err
		}
		for _, a := range found {
			if !slices.Contains(all, a.Unmap()) {
				all = append(all, a.Unmap())
			}
		}
	}
	return all, nil
}

// useInterface takes the name or an address of the interface at which the group is joined or the socket listens.
func (e *endpoint) useInterface(local string, wantIPv6 bool) error {
	given, _ := netip.ParseAddr(local)
	group := e.addr.IsMulticast()
	if given.IsUnspecified() {
		return nil
	}
	all, err := net.Interfaces()
	if err != nil {
		return err
	}
	for _, via := range all {
		if via.Name != local && !given.IsValid() {
			continue
		}
		addrs, _ := via.Addrs()
		var match netip.Addr
		for _, a := range slices.Backward(addrs) {
			p, _ := netip.ParsePrefix(a.String())
			if p.Addr() == given.WithZone("") || via.Name == local && p.Addr().Is6() == wantIPv6 {
				match = p.Addr()
			}
		}
		switch {
		case group && (match.IsValid() || via.Name == local):
			e.via = &via
			return nil
		case match.IsValid():
			e.via, e.addr = &via, match
			return nil
		case via.Name == local:
			return errors.New("it has no address of the URL's IP version")
		}
	}
	if given.IsValid() && !group { // such as 127.0.0.2, which no interface lists
		e.addr = given
		return nil
	}
	return errors.New("this machine has no such network interface")
}

// admits reports whether a sender's datagrams are wanted.
func (e *endpoint) admits(from netip.Addr) bool {
	return (len(e.sources) == 0 || slices.Contains(e.sources, from)) && !slices.Contains(e.blocked, from)
}

// listen opens the socket. Package net cannot: it binds a group's socket to every address, and its poller would wake
// a thread for each datagram, even while nothing reads.
func (e *endpoint) listen() (*os.File, error) {
	file, err := e.bind()
	if errors.Is(err, unix.EAFNOSUPPORT) && !e.addr.IsValid() {
		e.addr = netip.IPv4Unspecified()
		file, err = e.bind()
	}
	switch {
	case errors.Is(err, unix.EADDRINUSE):
		return nil, fmt.Errorf("UDP port %d is taken by another program or input: %w", e.port, err)
	case err != nil && e.addr.IsValid():
		return nil, fmt.Errorf("listening on UDP port %d of %s: %w", e.port, e.addr, err)
	case err != nil:
		return nil, fmt.Errorf("listening on UDP port %d: %w", e.port, err)
	}
	if e.addr.IsMulticast() {
		if err := e.join(file); err != nil {
			file.Close()
			return nil, fmt.Errorf("joining the group %s (interface= says where): %w", e.addr, err)
		}
	}
	return file, nil
}

func (e *endpoint) bind() (*os.File, error) {
	family, local := unix.AF_INET6, unix.Sockaddr(nil)
	if e.addr.Is4() {
		family, local = unix.AF_INET, &unix.SockaddrInet4{Port: e.port, Addr: e.addr.As4()}
	} else {
		local = &unix.SockaddrInet6{Port: e.port, Addr: e.addr.As16(), ZoneId: uint32(cmp.Or(e.via, &net.Interface{}).Index)}
	}
	fd, err := unix.Socket(family, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0) // no FFmpeg may inherit it
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), "udp")
	if e.buffer > 0 {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, e.buffer) // the kernel grants as much as it may
	}
	if family == unix.AF_INET6 {
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 0) // the socket still receives IPv6 if this fails
	}
	if e.reuse {
		err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	}
	e.prepare(fd)
	if err = cmp.Or(err, unix.Bind(fd, local)); err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

// join joins the group. The membership belongs to the socket, and so outlasts the copy of it that is used here.
func (e *endpoint) join(file *os.File) error {
	conn, err := net.FilePacketConn(file)
	if err != nil {
		return err
	}
	defer conn.Close()
	var member interface {
		JoinGroup(via *net.Interface, group net.Addr) error
		JoinSourceSpecificGroup(via *net.Interface, group, source net.Addr) error
		ExcludeSourceSpecificGroup(via *net.Interface, group, source net.Addr) error
	} = ipv6.NewPacketConn(conn)
	if e.addr.Is4() {
		member = ipv4.NewPacketConn(conn)
	}
	group := &net.UDPAddr{IP: e.addr.AsSlice()}
	senders, filter := e.sources, member.JoinSourceSpecificGroup
	if len(senders) == 0 {
		senders, filter, err = e.blocked, member.ExcludeSourceSpecificGroup, member.JoinGroup(e.via, group)
	} else if !slices.ContainsFunc(senders, func(a netip.Addr) bool { return a.Is4() == e.addr.Is4() }) {
		return errors.New("sources= has no address of the group's IP version")
	}
	for _, sender := range senders {
		if err == nil && sender.Is4() == e.addr.Is4() {
			err = filter(e.via, group, &net.UDPAddr{IP: sender.AsSlice()})
		}
	}
	return err
}
