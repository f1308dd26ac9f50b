package hosts

import (
	"bytes"
	"slices"
	"sync"
	"testing"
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
