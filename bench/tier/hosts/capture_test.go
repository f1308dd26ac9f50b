package hosts

import (
	"bytes"
	bytesorder "encoding/binary"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

const tunnelPort = 8084

// A capture looks for texts in the packets that machines send.
type capture struct {
	mu       sync.Mutex
	texts    map[string]string // by what they are
	machines []string          // their addresses
	between  map[string]bool   // what machines have sent each other
	outside  map[string]bool   // what they have sent to viewers and CDNs
	byPort   map[uint16]int    // bytes between machines
}

func newCapture(texts map[string]string) *capture {
	return &capture{texts: texts, between: map[string]bool{}, outside: map[string]bool{}, byPort: map[uint16]int{}}
}

// include adds a machine before it joins. c may be nil.
func (c *capture) include(s *service, m *machine) {
	if c == nil {
		return
	}
	c.mu.Lock()
	c.machines = append(c.machines, m.addr)
	c.mu.Unlock()
	c.tap(s, m)
}

func (c *capture) add(to string, ports [2]uint16, payload []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	found := c.outside
	if slices.Contains(c.machines, to) {
		found = c.between
		c.byPort[min(ports[0], ports[1])] += len(payload)
	}
	for what, text := range c.texts {
		if !found[what] && bytes.Contains(payload, []byte(text)) {
			found[what] = true
		}
	}
}

// judge fails if machines have sent each other any of the texts. Those that viewers get show that the capture can find them.
func (c *capture) judge(t testing.TB, ofViewers ...string) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	t.Logf("bytes between machines, by port: %v", c.byPort)
	for what := range c.between {
		t.Errorf("%s has travelled between machines in the clear", what)
	}
	for _, what := range ofViewers {
		if !c.outside[what] {
			t.Errorf("the capture has not seen %s on the way to viewers", what)
		}
	}
	if c.byPort[tunnelPort] < 1<<20 {
		t.Errorf("the capture has seen only %d bytes in tunnels", c.byPort[tunnelPort])
	}
}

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
