// Package hostaddr finds the address at which other machines reach this one, and tells those of the internet from private ones.
package hostaddr

import (
	"bufio"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// RouteTo returns the address of this machine from which packets to another one are sent; the zero
// Addr if there is no route. No packet is sent: connecting a UDP socket looks up the route.
func RouteTo(to netip.AddrPort) netip.Addr {
	d := net.Dialer{Control: preferPublic}
	conn, err := d.Dial("udp", to.String())
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap().WithZone("")
}

// A netAddr is an address of a network interface of this machine.
type netAddr struct {
	addr         netip.Addr
	defaultRoute bool // the default route uses its interface
	bridge       bool // mostly for containers or virtual machines on this machine
}

// choose returns the address that other machines are most likely to use: a private one, as clusters
// do, then a public one; loopback if this machine has no network.
func choose(cards []netAddr) netip.Addr {
	likely := func(c netAddr) int {
		switch {
		case c.addr.IsPrivate() && c.defaultRoute:
			return 0
		case c.addr.IsPrivate() && !c.bridge:
			return 1
		case c.defaultRoute:
			return 2
		case !c.bridge:
			return 3
		}
		return 4
	}
	cards = slices.DeleteFunc(slices.Clone(cards), func(c netAddr) bool { return !c.addr.IsGlobalUnicast() })
	if len(cards) == 0 {
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return slices.MinFunc(cards, func(a, b netAddr) int {
		if d := likely(a) - likely(b); d != 0 {
			return d
		}
		return a.addr.BitLen() - b.addr.BitLen() // IPv4 first
	}).addr
}

// Guess returns the address of this machine that others are most likely to use.
func Guess() netip.Addr {
	all, err := net.Interfaces()
	if err != nil {
		return choose(nil)
	}
	usual := defaultRoutes()
	var cards []netAddr
	for _, i := range all {
		addrs, err := i.Addrs()
		if err != nil || i.Flags&net.FlagUp == 0 {
			continue
		}
		_, err = os.Stat(filepath.Join("/sys/class/net", i.Name, "bridge"))
		for _, a := range addrs {
			if n, ok := a.(*net.IPNet); ok {
				ip, _ := netip.AddrFromSlice(n.IP)
				cards = append(cards, netAddr{addr: ip.Unmap(), defaultRoute: slices.Contains(usual, i.Name), bridge: err == nil})
			}
		}
	}
	return choose(cards)
}

// defaultRoutes returns the interfaces of default routes.
func defaultRoutes() (names []string) {
	read := func(file string, isDefault func(f []string) (name string, ok bool)) {
		f, err := os.Open(file)
		if err != nil {
			return
		}
		defer f.Close()
		for lines := bufio.NewScanner(f); lines.Scan(); {
			if name, ok := isDefault(strings.Fields(lines.Text())); ok {
				names = append(names, name)
			}
		}
	}
	read("/proc/net/route", func(f []string) (string, bool) { // Iface Destination Gateway Flags RefCnt Use Metric Mask
		if len(f) < 8 || f[1] != "00000000" || f[7] != "00000000" {
			return "", false
		}
		return f[0], true
	})
	read("/proc/net/ipv6_route", func(f []string) (string, bool) { // destination, its prefix length, ..., interface
		if len(f) < 10 || strings.Trim(f[0], "0") != "" || f[1] != "00" || f[9] == "lo" {
			return "", false
		}
		return f[9], true
	})
	return names
}

// preferPublic has a socket leave from an address of IPv6 that lasts, not from one of
// those that change every day for the sake of privacy (RFC 5014, section 5).
func preferPublic(_, _ string, c syscall.RawConn) error {
	const addrPreferences, preferSrcPublic = 72, 2 // IPV6_ADDR_PREFERENCES, IPV6_PREFER_SRC_PUBLIC
	return c.Control(func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IPV6, addrPreferences, preferSrcPublic) // one of IPv4 has no such option
	})
}
