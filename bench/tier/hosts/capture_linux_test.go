package hosts

import (
	"bytes"
	bytesorder "encoding/binary"
	"net"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"
)

// tap passes the packets that a host sends to a capture, until the test ends.
func (c *capture) tap(s *service, m *machine) {
	s.Helper()
	device, err := net.InterfaceByName("v-" + m.host)
	must(s, err)
	all := bytesorder.NativeEndian.Uint16([]byte{0, unix.ETH_P_ALL})
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	must(s, err)
	must(s, unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: all, Ifindex: device.Index}))
	socket := os.NewFile(uintptr(fd), "capture")
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		packet := make([]byte, 1<<17)
		for {
			n, err := socket.Read(packet)
			if err != nil {
				return
			}
			if n > 24 && packet[0] == 0x45 && bytes.Equal(packet[12:16], netip.MustParseAddr(m.addr).AsSlice()) { // IPv4 without options
				ports := [2]uint16{bytesorder.BigEndian.Uint16(packet[20:]), bytesorder.BigEndian.Uint16(packet[22:])}
				c.add(net.IP(packet[16:20]).String(), ports, packet[24:n])
			}
		}
	}()
	s.Cleanup(func() {
		socket.Close()
		<-ended
	})
}
