package hosts

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"testing"
	"time"
)

// Garbage, and lengths that nobody means, come at the gossip ports by packets and streams.
func garbage(w *world, t testing.TB) {
	before, memory := w.refusedGossip(), map[*node]float64{}
	for _, e := range w.edges {
		memory[e] = e.memory()
	}
	dice := rand.New(rand.NewPCG(6, 1))
	text := make([]byte, 60_000)
	for i := range text {
		text[i] = byte(dice.Uint32())
	}
	var idle []net.Conn
	for i := range 1500 {
		e := w.edges[i%len(w.edges)]
		head := []byte{byte(i), 0xff, 0xff, 0xff, 0xff} // each kind of message, with the greatest length
		piece := append(head, text[:dice.IntN(len(text))]...)
		if c, err := net.Dial("udp", e.gossip); err == nil {
			_, _ = c.Write(piece)
			c.Close()
		}
		if i%3 != 0 {
			continue
		}
		c, err := net.DialTimeout("tcp", e.gossip, 20*time.Second)
		if err != nil {
			t.Fatalf("%s takes no stream: %v", e.name, err)
		}
		_ = c.SetDeadline(time.Now().Add(time.Second))
		if i%2 == 0 {
			idle = append(idle, c)
			continue
		}
		_, _ = c.Write(piece)
		c.Close()
	}
	end := time.Now().Add(30 * time.Second) // streams that say nothing are closed after 3 s
	for _, c := range idle {
		_ = c.SetReadDeadline(end)
		if _, err := c.Read(make([]byte, 1)); errors.Is(err, context.DeadlineExceeded) || isTimeout(err) {
			t.Error("a stream that says nothing is still open after 30 s")
		}
		c.Close()
	}
	for _, e := range w.edges {
		if is := e.memory(); is > memory[e]+64<<20 {
			t.Errorf("%s has grown from %.0f to %.0f MB", e.name, memory[e]/1e6, is/1e6)
		}
	}
	w.refuses(t, before, 500) // of 2000
}

func isTimeout(err error) bool {
	var e net.Error
	return errors.As(err, &e) && e.Timeout()
}

// memory is what the process has, in bytes.
func (n *node) memory() float64 {
	n.Helper()
	v, err := n.metric("process_resident_memory_bytes")
	if err != nil || v == 0 {
		n.Errorf("memory of %s: %v %v", n.name, v, err)
	}
	return v
}
