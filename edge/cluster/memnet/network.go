// Package memnet is an in-memory network for gossip, for tests and simulations.
package memnet

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// A Network is an in-memory network. It has no sockets, so that a cluster can run under a fake
// clock, and it can be split. The zero Network is ready to use.
type Network struct {
	// Observe is called with each packet and each write to a stream, and the names of the two nodes.
	// It may be nil, and must not change once there is a Transport.
	Observe func(from, to string, stream bool, size int)

	mu    sync.Mutex // guards all below
	nodes map[string]*endpoint
	side  map[string]int // by name: group of a node in a split network; nil: the network is not split
	loss  float64        // share of packets that are lost
	delay time.Duration  // of each packet, one way
}

// Transport returns the access of a new node to the network. Its address is 10.0.0.n:7946, where n
// counts calls from 1.
func (n *Network) Transport(name string) memberlist.NodeAwareTransport {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.nodes == nil {
		n.nodes = map[string]*endpoint{}
	}
	i := len(n.nodes) + 1
	w := &endpoint{
		network: n,
		name:    name,
		ip:      net.IPv4(10, 0, byte(i>>8), byte(i)),
		packets: make(chan *memberlist.Packet, 1024),
		streams: make(chan net.Conn, 64),
		closed:  make(chan struct{}),
	}
	n.nodes[w.addr()] = w
	return w
}

// Cut splits the network: nodes reach each other if they are in the same group. Nodes that are in
// no group are alone.
func (n *Network) Cut(groups ...[]string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.side = map[string]int{}
	for i, names := range groups {
		for _, name := range names {
			n.side[name] = i + 1
		}
	}
}

// Heal ends a split.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.side = nil
}

// Trouble loses a share of all packets, from 0 to 1, and delays the others. Streams are affected as
// TCP is: lost packets arrive later.
func (n *Network) Trouble(loss float64, delay time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loss, n.delay = loss, delay
}

// packetDelay returns the delay of a packet, and whether it is lost.
func (n *Network) packetDelay() (delay time.Duration, lost bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.delay, n.loss > 0 && rand.Float64() < n.loss
}

// streamDelay returns how long packets of a stream take one after the other. Lost ones are sent
// again after first, then twice that, and so on.
func (n *Network) streamDelay(packets int, first time.Duration) (took time.Duration) {
	for range packets {
		for again := first; ; again *= 2 {
			delay, lost := n.packetDelay()
			if !lost {
				took += delay
				break
			}
			took += again
		}
	}
	return took
}

func (n *Network) observe(from, to *endpoint, stream bool, size int) {
	if n.Observe != nil {
		n.Observe(from.name, to.name, stream, size)
	}
}

// Reaches reports whether two nodes are on the same side of a cut, by their names.
func (n *Network) Reaches(a, b string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.side == nil || n.side[a] != 0 && n.side[a] == n.side[b]
}

// reach returns the node at addr, if from can reach it.
func (n *Network) reach(from *endpoint, addr string) (*endpoint, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	to := n.nodes[addr]
	if to == nil || n.side != nil && from != to && (n.side[to.name] == 0 || n.side[to.name] != n.side[from.name]) {
		return nil, fmt.Errorf("no route to %s", addr)
	}
	select {
	case <-to.closed:
		return nil, fmt.Errorf("connection to %s refused", addr)
	default:
		return to, nil
	}
}

// An endpoint is the access of one node to a Network.
type endpoint struct {
	network *Network
	name    string
	ip      net.IP
	packets chan *memberlist.Packet
	streams chan net.Conn
	once    sync.Once
	closed  chan struct{}
}

const wirePort = 7946

func (w *endpoint) addr() string { return net.JoinHostPort(w.ip.String(), strconv.Itoa(wirePort)) }

// FinalAdvertiseAddr implements [memberlist.NodeAwareTransport].
func (w *endpoint) FinalAdvertiseAddr(string, int) (net.IP, int, error) { return w.ip, wirePort, nil }

// WriteTo implements [memberlist.NodeAwareTransport].
func (w *endpoint) WriteTo(b []byte, addr string) (time.Time, error) {
	return w.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// WriteToAddress implements [memberlist.NodeAwareTransport]. As on a real network there is no error
// if a packet is lost.
func (w *endpoint) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	now := time.Now()
	delay, lost := w.network.packetDelay()
	if to, err := w.network.reach(w, a.Addr); err == nil && !lost {
		w.network.observe(w, to, false, len(b))
		b = slices.Clone(b)
		if delay == 0 {
			to.arrive(b, w.ip)
		} else {
			time.AfterFunc(delay, func() { to.arrive(b, w.ip) })
		}
	}
	return now, nil
}

func (w *endpoint) arrive(b []byte, from net.IP) {
	select {
	case w.packets <- &memberlist.Packet{Buf: b, From: &net.UDPAddr{IP: from, Port: wirePort}, Timestamp: time.Now()}:
	default: // its queue is full
	}
}

// PacketCh implements [memberlist.NodeAwareTransport].
func (w *endpoint) PacketCh() <-chan *memberlist.Packet { return w.packets }

// DialTimeout implements [memberlist.NodeAwareTransport].
func (w *endpoint) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return w.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout implements [memberlist.NodeAwareTransport].
func (w *endpoint) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	to, err := w.network.reach(w, a.Addr)
	if err != nil {
		return nil, err
	}
	// A connection is established after a round trip.
	if took := w.network.streamDelay(2, synAgain); took > timeout {
		time.Sleep(timeout)
		return nil, fmt.Errorf("connection to %s timed out", a.Addr)
	} else if took > 0 {
		time.Sleep(took)
		timeout -= took
	}
	near, far := net.Pipe()
	// A real connection buffers some bytes before they are read.
	_ = near.SetDeadline(time.Now().Add(timeout))
	late := time.NewTimer(timeout)
	defer late.Stop()
	select {
	case to.streams <- &stream{far, w.network, to, w}:
		return &stream{near, w.network, w, to}, nil
	case <-to.closed:
		return nil, fmt.Errorf("connection to %s refused", a.Addr)
	case <-late.C:
		return nil, fmt.Errorf("connection to %s timed out", a.Addr)
	}
}

// Retransmission timeouts of TCP.
const (
	synAgain       = time.Second
	dataAgain      = 200 * time.Millisecond // and twice the delay
	maxStreamDelay = 10 * time.Second       // the longest delay of a write
)

// A stream is one end of a connection. Writes take as long as on a real network.
type stream struct {
	net.Conn
	network  *Network
	from, to *endpoint
}

// Write implements [net.Conn].
func (t *stream) Write(p []byte) (int, error) {
	delay, _ := t.network.packetDelay()
	if took := t.network.streamDelay(1+len(p)/1400, dataAgain+2*delay); took > 0 {
		time.Sleep(min(took, maxStreamDelay))
	}
	t.network.observe(t.from, t.to, true, len(p))
	return t.Conn.Write(p)
}

// StreamCh implements [memberlist.NodeAwareTransport].
func (w *endpoint) StreamCh() <-chan net.Conn { return w.streams }

// Shutdown implements [memberlist.NodeAwareTransport].
func (w *endpoint) Shutdown() error {
	w.once.Do(func() { close(w.closed) })
	return nil
}
