package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/cluster/internal/nodename"
	"weir/internal/transport/hostaddr"
	"weir/internal/transport/web"
)

// Transport carries gossip: sockets by default, a [memnet.Network] in tests and simulations.
type Transport = memberlist.NodeAwareTransport

// Options configures a [Cluster].
type Options struct {
	Name      string   // unique in the cluster: 1 to 64 of a-z, A-Z, 0-9, '.', '_', '-'
	Bind      string   // gossip listens on this address, TCP and UDP: "ip:port", ":port"; port 0 takes a free one
	Advertise string   // gossip address for others, "host:port"; "": Bind, or the address that this machine uses to reach the others
	PeerAddr  string   // peer listener for others, "host:port"; ":port": on the gossip address
	Public    string   // address for viewers, "https://host[:port]", at most 128 bytes; "": none
	Join      []string // seeds, "host:port" or the name of SRV records, resolved at each attempt. Empty: wait for others to join
	StateDir  string   // keeps the addresses of the other members over a restart; "": they are not kept
	Label     string   // separates clusters with the same network and secret; at most 64 bytes
	Zone      string   // keys have an owner in each zone; "" is a zone as well
	Shield    string   // zone whose owners get requests before the origins; "" or Zone: none
	Weight    int      // share of keys relative to other members, 1 to 1000; 0: 10

	// Ramp is how long a node that joins takes to get its full share of keys, step by step, so that
	// it does not get all requests with an empty cache. 0: at once. It begins when Ready returns
	// true, which is called a few times a second; nil: at once.
	Ramp  time.Duration
	Ready func() bool

	// Secret encrypts gossip and signs requests to peers: at least 16 bytes, the same on all nodes.
	// Without one Bind must be a loopback address.
	Secret []byte

	// Accept are up to three other secrets that are accepted, while one replaces another: see
	// SetSecrets.
	Accept [][]byte

	// Dial returns the Handler that sends requests to a peer. It is called once for each name and
	// address, before the first request, and must not block. If the Handler has a Close method it
	// is called a minute after the peer has gone.
	Dial func(name, addr string) web.Handler

	// ApplyRecord, LostRecords, LedgerState and SaveLedger are Apply, Lost, State and Save of
	// [ledger.Options].
	ApplyRecord func(Record)
	LostRecords func()
	LedgerState []byte
	SaveLedger  func(state []byte)

	RejoinEvery time.Duration // how often to try seeds and lost members, less up to a fifth. 0: 5 s
	Transport   Transport     // nil: sockets on Bind
	Resolver    Resolver      // nil: the system's
	OnChange    func(Event)   // called with each change, one at a time, in order; it may take its time
	Log         *slog.Logger  // nil: discard
	Registerer  prometheus.Registerer

	now  func() time.Time         // nil: time.Now
	tune func(*memberlist.Config) // for measurements

	route func(to netip.AddrPort) netip.Addr // nil: hostaddr.RouteTo
	guess func() netip.Addr                  // nil: hostaddr.Guess
}

const (
	defaultWeight = 10
	defaultRejoin = 5 * time.Second
)

// complete sets defaults and checks the options.
func (o *Options) complete() error {
	o.Weight = cmp.Or(o.Weight, defaultWeight)
	o.RejoinEvery = cmp.Or(o.RejoinEvery, defaultRejoin)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Resolver == nil {
		o.Resolver = net.DefaultResolver
	}
	if o.now == nil {
		o.now = time.Now
	}
	if o.route == nil {
		o.route = hostaddr.RouteTo
	}
	if o.guess == nil {
		o.guess = hostaddr.Guess
	}
	o.Join = slices.Clone(o.Join)
	if err := nodename.Check(o.Name); err != nil {
		return err
	}
	if err := checkZone(o.Zone); err != nil {
		return err
	}
	if err := checkZone(o.Shield); err != nil {
		return fmt.Errorf("shield: %w", err)
	}
	if o.Weight < 1 || o.Weight > maxWeight {
		return fmt.Errorf("weight %d: want 1 to %d", o.Weight, maxWeight)
	}
	if len(o.Label) > maxZone {
		return fmt.Errorf("label of %d bytes: at most %d", len(o.Label), maxZone)
	}
	if o.Dial == nil {
		return errors.New("no Dial: peers could not be asked")
	}
	if o.Ramp < 0 {
		return fmt.Errorf("ramp of %v: negative", o.Ramp)
	}
	if o.RejoinEvery < 0 {
		return fmt.Errorf("rejoin every %v: negative", o.RejoinEvery)
	}
	host, port, err := net.SplitHostPort(o.PeerAddr)
	if ip, bad := netip.ParseAddr(host); err == nil && bad == nil && ip.IsUnspecified() {
		o.PeerAddr = ":" + port // others fill in the gossip address
	}
	if err := checkPeerAddr(o.PeerAddr); err != nil {
		return err
	}
	if o.Public != "" {
		if err := checkPublic(o.Public); err != nil {
			return err
		}
	}
	for _, seed := range o.Join {
		if host, _, err := splitHost(seed, 1); !isSRV(seed) && (err != nil || host == "") {
			return fmt.Errorf("join %.80q: want host:port, or a name of SRV records as _gossip._tcp.edges.example", seed)
		}
	}
	return o.checkBind()
}

// secrets returns all secrets, the one in use first.
func (o *Options) secrets() [][]byte {
	if o.Secret == nil {
		return nil
	}
	return append([][]byte{o.Secret}, o.Accept...)
}

func (o *Options) checkBind() error {
	if o.Secret == nil && len(o.Accept) > 0 {
		return errors.New("secrets to accept, but no secret to use")
	}
	if o.Transport != nil {
		return nil
	}
	ip, _, err := o.bindAddr()
	if err != nil {
		return err
	}
	if o.Secret == nil && !ip.IsLoopback() {
		return fmt.Errorf("gossip on %q without a secret: anybody could join; set a cluster secret or bind to 127.0.0.1", o.Bind)
	}
	return nil
}

func (o *Options) bindAddr() (netip.Addr, int, error) {
	host, port, err := splitHost(o.Bind, -1)
	switch {
	case err != nil:
		return netip.Addr{}, 0, fmt.Errorf("bind %.80q: want ip:port", o.Bind)
	case host == "":
		return netip.IPv4Unspecified(), port, nil
	case host == "localhost":
		return netip.MustParseAddr("127.0.0.1"), port, nil
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return netip.Addr{}, 0, fmt.Errorf("bind %.80q: want an IP address of this machine, or nothing, before the port", o.Bind)
	}
	return ip, port, nil
}

// splitHost splits host:port. A missing port is def, unless that is negative.
func splitHost(s string, def int) (host string, port int, err error) {
	host, p, err := net.SplitHostPort(s)
	if err != nil {
		if ip, bad := netip.ParseAddr(s); def < 0 || bad != nil && !only(s, ".-") {
			return "", 0, err
		} else if bad == nil {
			s = ip.String()
		}
		return s, def, nil
	}
	n, err := strconv.ParseUint(p, 10, 16)
	return host, int(n), err
}
