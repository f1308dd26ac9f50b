package hostaddr

import (
	"net/netip"
	"strings"
	"testing"
)

func TestNoPrivateOrReservedAddressLeadsOutside(t *testing.T) {
	for want, all := range map[bool]string{
		true: "203.0.113.7 2001:db8::1 ::ffff:203.0.113.7 64:ff9b::203.0.113.7",
		false: "127.0.0.2 0.0.0.0 0.1.2.3 10.0.0.1 172.16.0.1 192.168.1.1 169.254.1.1 100.64.0.1 224.0.0.1 255.255.255.255 " +
			":: ::1 fe80::1%eth0 fd00::1 fec0::1 ::10.0.0.1 ::ffff:10.0.0.1 64:ff9b::10.0.0.1 64:ff9b:1::1 2002:a00:1::",
	} {
		for a := range strings.FieldsSeq(all) {
			if LeadsOutside(netip.MustParseAddr(a)) != want {
				t.Errorf("%s: want %t", a, want)
			}
		}
	}
}
