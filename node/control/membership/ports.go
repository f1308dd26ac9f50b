package membership

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/transport/dns"
	"weir/node/config"
)

// ports are those on which a machine listens for the others, or will once the service needs it. 0: it has no such port.
type ports struct {
	Join   int `json:"join,omitempty"`
	Origin int `json:"origin,omitempty"`
	Ingest int `json:"ingest,omitempty"`
	Pair   int `json:"pair,omitempty"`
	Fleet  int `json:"fleet,omitempty"`
	Gossip int `json:"gossip,omitempty"`
	Peers  int `json:"peers,omitempty"`
}

func (p ports) all() []int {
	return []int{p.Join, p.Origin, p.Ingest, p.Pair, p.Fleet, p.Gossip, p.Peers}
}

// portOf returns the port of an address, or of a bare number; 0: it has none.
func portOf(address string) int {
	port, _ := strconv.Atoi(address[strings.LastIndexByte(address, ':')+1:])
	return port
}

// choosePorts gives a machine the ports of its role: those that its config names, else those that it has, else the
// usual ones, or any where those are not free. taken are the ports of other members at the same address.
func (m *machine) choosePorts(c *config.Serve, taken []int) error {
	var failure error
	choose := func(port *int, configured, usual string, inUse bool) {
		if named := portOf(configured); named != 0 && (inUse || configured != usual) {
			*port = named
		} else if *port == 0 && failure == nil {
			*port, failure = m.freePort(portOf(usual), slices.Concat(taken, m.Ports.all()))
		}
	}
	p, o, e := &m.Ports, config.DefaultOrigin(), config.DefaultEdge()
	m.Tunnel = true
	choose(&p.Join, strconv.Itoa(c.Ports.Join), strconv.Itoa(config.DefaultJoinPort), false)
	if m.Role == api.PartOrigin {
		p.Ingest = portOf(c.Origin.Ingest.Listen)
		choose(&p.Origin, c.Origin.Listen, o.Listen, true)
		choose(&p.Pair, c.Origin.Peer.Listen, o.Peer.Listen, c.Origin.Peer.On())
	}
	if m.Role != api.PartEdge {
		choose(&p.Fleet, c.Origin.Fleet.Listen, o.Fleet.Listen, c.Origin.InFleet())
	}
	if m.Role != api.PartEncoder {
		choose(&p.Gossip, c.Edge.Cluster.Bind, e.Cluster.Bind, c.Edge.Cluster.On())
		choose(&p.Peers, c.Edge.Cluster.Peers, e.Cluster.Peers, c.Edge.Cluster.On())
	}
	return failure
}

// Spare ports are below those that systems give to outgoing connections, one of which could have the port at the next start.
const (
	firstSparePort = 10_000
	sparePorts     = 10_000
)

// freePort returns a port that is free for TCP and UDP. On loopback no firewall needs the usual one, and other services
// of this machine may be about to take it.
func (m *machine) freePort(usual int, taken []int) (int, error) {
	var candidates []int
	if !m.isLoopback() {
		candidates = append(candidates, usual)
	}
	start, _ := strconv.ParseInt(m.Key[:6], 16, 0) // so that machines which join at once try different ones
	for i := range 100 {
		candidates = append(candidates, firstSparePort+(int(start)+i)%sparePorts)
	}
	var failure error
	for _, port := range slices.DeleteFunc(candidates, func(port int) bool { return slices.Contains(taken, port) }) {
		var trial heldPorts
		failure = trial.hold(m.location, []socket{{Network: "tcp", Port: port}, {Network: "udp", Port: port}})
		trial.release()
		if failure == nil {
			return port, nil
		}
	}
	return 0, fmt.Errorf("neither port %d nor another is free: %w", usual, failure)
}

// A socket is a port that another machine has to reach.
type socket struct {
	Network string `json:"network"`
	Port    int    `json:"port"`
	Key     string `json:"key"` // of the config
}

func (s socket) String() string { return fmt.Sprint(s.Port, "/", s.Network) }

// socketsFor returns the ports of m that a machine of a role connects to.
func (m machine) socketsFor(role string, inFleet bool) (all []socket) {
	add := func(needed bool, network string, port int, key string) {
		if needed {
			all = append(all, socket{network, port, key})
		}
	}
	p := m.Ports
	haveEdges := m.Role != api.PartEncoder && role != api.PartEncoder
	add(m.isCalled(inFleet), "tcp", p.Join, "ports.join")
	add(haveEdges, "tcp", p.Gossip, "edge.cluster.bind")
	add(haveEdges, "udp", p.Gossip, "edge.cluster.bind")
	return all
}

// heldPorts are open only so that another machine can test whether it reaches them.
type heldPorts struct {
	since   time.Time
	open    []io.Closer
	echoing sync.WaitGroup
}

const (
	holdFor    = 30 * time.Second
	probeFor   = 3 * time.Second
	probeEvery = 250 * time.Millisecond
	// A probe by UDP and its response differ, so that two machines cannot be made to keep each other busy.
	probeText, echoText = "weir join?", "weir join!"
)

// hold opens the sockets that it can, and returns why it cannot open the others.
func (h *heldPorts) hold(p location, sockets []socket) error {
	h.since = time.Now()
	var failures []error
	for _, s := range sockets {
		if err := h.holdOne(s.Network, p.bind(s.Port)); err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", s.Key, err))
		}
	}
	return errors.Join(failures...)
}

func (h *heldPorts) holdOne(network, address string) error {
	if network == "tcp" {
		ln, err := net.Listen(network, address) // the system completes connections that are never accepted
		if err == nil {
			h.open = append(h.open, ln)
		}
		return err
	}
	conn, err := net.ListenPacket(network, address)
	if err == nil {
		h.open = append(h.open, conn)
		h.echoing.Go(func() { echo(conn) })
	}
	return err
}

func echo(conn net.PacketConn) {
	buf := make([]byte, len(probeText))
	for {
		n, from, err := conn.ReadFrom(buf)
		if err != nil {
			return
		}
		if string(buf[:n]) == probeText {
			_, _ = conn.WriteTo([]byte(echoText), from) // the other machine reports that none came
		}
	}
}

func (h *heldPorts) release() {
	for _, c := range h.open {
		_ = c.Close() // nothing was written
	}
	h.echoing.Wait()
}

// probe returns an error that names the sockets of another machine which this one does not reach.
func probe(ctx context.Context, p location, sockets []socket) error {
	ctx, cancel := context.WithTimeout(ctx, probeFor)
	defer cancel()
	closed := make([]string, len(sockets))
	var probes sync.WaitGroup
	for i, s := range sockets {
		probes.Go(func() {
			for !reaches(ctx, s.Network, p.at(s.Port)) {
				if !backoff.Sleep(ctx, probeEvery) {
					closed[i] = fmt.Sprintf("%s (%s)", s, s.Key)
					return
				}
			}
		})
	}
	probes.Wait()
	closed = slices.DeleteFunc(closed, func(name string) bool { return name == "" })
	if len(closed) == 0 {
		return nil
	}
	return fmt.Errorf("these ports of %s are closed: %s", p.Address, strings.Join(closed, ", "))
}

func reaches(ctx context.Context, network, address string) bool {
	conn, err := dns.Dial(probeFor)(ctx, network, address)
	if err != nil {
		return false
	}
	defer conn.Close()
	if network == "tcp" {
		return true
	}
	err = conn.SetDeadline(time.Now().Add(time.Second))
	if err == nil {
		_, err = conn.Write([]byte(probeText))
	}
	if err == nil {
		_, err = conn.Read(make([]byte, len(echoText)))
	}
	return err == nil
}
