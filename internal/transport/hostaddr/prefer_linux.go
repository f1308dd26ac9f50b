package hostaddr

import (
	"syscall"
)

// preferPublic has a socket leave from an address of IPv6 that lasts, not from one of
// those that change every day for the sake of privacy (RFC 5014, section 5).
func preferPublic(_, _ string, c syscall.RawConn) error {
	const addrPreferences, preferSrcPublic = 72, 2 // IPV6_ADDR_PREFERENCES, IPV6_PREFER_SRC_PUBLIC
	return c.Control(func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IPV6, addrPreferences, preferSrcPublic) // one of IPv4 has no such option
	})
}
