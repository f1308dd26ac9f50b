package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"time"

	"weir/cmd/weir/config"
	"weir/cmd/weir/node/admin"
	"weir/cmd/weir/node/listen"
	"weir/encoder/ladder"
	"weir/internal/cowmap"
	"weir/internal/records/postgres"
	"weir/origin"
	"weir/origin/fleet"
	"weir/origin/link"
)

// joinFleet makes an origin or a weir encode a node of the fleet that shares db, and has l keep to its channels. The node
// serves the others from the step that serve adds to its life.
func (n *Node) joinFleet(o Options[config.Origin], db *postgres.Store, l *lineup, changed func([]string)) (serve func() error, err error) {
	cfg := &o.Config.Fleet
	ln, err := openSocket(n.life, listen.Options{Key: "fleet.listen", Address: cfg.Listen, Log: n.log})
	if err != nil {
		return nil, err
	}
	n.addrs.Fleet = ln.Addr()
	mesh, err := link.NewMesh(string(db.Secret()), n.log)
	if err != nil {
		return nil, err
	}
	n.life.onStop("fleet links", func(context.Context) error { mesh.Close(); return nil })
	host, _ := os.Hostname()
	_, port, _ := net.SplitHostPort(ln.Addr())
	own := advertised(ln.Addr(), o.Config.DatabaseURL())
	options := fleet.Options{Name: cmp.Or(cfg.Name, defaultName(cmp.Or(host, n.name), port)), Address: cmp.Or(cfg.Advertise, own), Machine: host + " (" + own + ")",
		Records: db, Leases: db, Lease: cfg.Lease, Added: (&addedWants{lineup: l}).current, Changed: changed, Dial: mesh.Client, Log: n.log, Registerer: o.Registry,
		Self: func() fleet.Node { return l.offer(o.Version) },
		ID: func() string { // the secret changes with it, when an operator adopts another database
			if err := mesh.Use(string(db.Secret())); err != nil {
				n.log.Error("the fleet's secret cannot be used", "error", err)
			}
			return db.ID()
		}}
	if l.origin != nil {
		options.Origin = movable{l.origin.Moves(), l}
	}
	l.fleet = fleet.New(options)
	n.shareHealth(l.fleet, options.Name)
	n.leave = l.fleet.Leave
	return func() error {
		s, err := mesh.NewServer(l.fleet.Handler(), o.Registry)
		if err != nil {
			return err
		}
		n.life.serve("fleet listener", ln)
		n.life.background("fleet", l.fleet.Run)
		return ln.Replace(s)
	}, nil
}

// advertised returns the address at which other nodes probably reach a listener: with the address from which this machine
// reaches the database, or else one of its own that is not for loopback.
func advertised(bound, database string) string {
	listener, err := netip.ParseAddrPort(bound)
	if err != nil || !listener.Addr().IsUnspecified() {
		return bound
	}
	var own []net.Addr
	var address string
	if u, err := url.Parse(database); err == nil {
		address = net.JoinHostPort(u.Hostname(), "5432")
	}
	if c, err := net.DialTimeout("udp", address, time.Second); err == nil { // that sends nothing
		own = append(own, &net.IPNet{IP: c.LocalAddr().(*net.UDPAddr).IP})
		_ = c.Close()
	}
	all, _ := net.InterfaceAddrs() // without them, weir fleet status shows the mistake
	for _, a := range append(own, all...) {
		if ip, ok := a.(*net.IPNet); ok && ip.IP.IsGlobalUnicast() {
			return net.JoinHostPort(ip.IP.String(), fmt.Sprint(listener.Port()))
		}
	}
	return fmt.Sprint("127.0.0.1:", listener.Port())
}

// offer describes this node to its fleet.
func (l *lineup) offer(version string) fleet.Node {
	cfg := l.config()
	n := fleet.Node{Version: version, Labels: cfg.Fleet.Labels, File: map[string]fleet.Want{}, Listings: l.encodedListings()}
	if l.origin != nil {
		n.Pair, n.Channels = cfg.Fleet.Pair, cfg.Ingest.MaxChannels
	}
	if l.encodesForFleet() && !l.ffmpegFails.Load() {
		n.Capacity = float64(cmp.Or(cfg.Fleet.Capacity, 100*runtime.GOMAXPROCS(0)))
	}
	for name, c := range cfg.Channels.InFile() {
		if len(c.Input) > 0 || l.origin != nil && len(c.Schedule) > 0 {
			w := l.want(&c, len(c.Input) > 0)
			w.Digest = fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendf(nil, "%q %q", c.Input, c.Schedule)))
			n.File[name] = w
		}
	}
	for _, name := range l.stored.names(cfg) {
		if cfg.Store.Dir != "" {
			n.File[name] = fleet.Want{Digest: fleet.StoredSchedule}
		}
	}
	return n
}

// encodesForFleet reports whether the fleet may give this node channels to encode.
func (l *lineup) encodesForFleet() bool {
	_, err := exec.LookPath(l.config().Encoder.FFmpeg)
	return err == nil && l.config().Fleet.Encode
}

// addedWants keeps what the channels need that the API added. The fleet makes one call at a time.
type addedWants struct {
	lineup *lineup
	all    cowmap.Map[fleet.Want]

	// What they were made of.
	config    *config.Origin
	revision  uint64
	scheduled []string
}

// current returns them as the records have them now.
func (a *addedWants) current() cowmap.Map[fleet.Want] {
	l := a.lineup
	l.added.Sync()
	cfg := l.config()
	scheduled := l.stored.names(cfg)
	names, revision := l.added.ChangedSince(a.revision)
	names = slices.Concat(names, scheduled, a.scheduled)
	if cfg != a.config {
		names = append(names, l.added.Names()...)
	}
	changes := make(map[string]*fleet.Want, len(names))
	for _, name := range names {
		changes[name] = nil
		if l.added.Definition(name) != nil && !slices.Contains(scheduled, name) && !l.isScheduledInFile(name) {
			changes[name] = l.parsed(name).want
		}
	}
	*a = addedWants{lineup: l, all: a.all.With(changes), config: cfg, revision: revision, scheduled: scheduled}
	return a.all
}

// uploadedWant returns what a channel needs that a publisher starts by HTTP or in a folder; nil: none may.
func (l *lineup) uploadedWant(name string) *fleet.Want {
	if _, named := l.config().Channels.Named[name]; !named && l.added.Definition(name) == nil && !l.config().Ingest.Create {
		return nil
	}
	return new(l.want(new(l.settings(name)), false))
}

// streamedWant returns what a channel needs that a publisher starts by RTMP or SRT.
func (l *lineup) streamedWant(name string) *fleet.Want {
	return new(l.want(new(l.settings(name)), true))
}

// want returns what a channel needs. An origin has to encode it if viewers open its inputs, and both origins of a pair
// if it asks for one.
func (l *lineup) want(c *config.Channel, encoded bool) fleet.Want {
	onDemand := lingerOf(l.config(), c) > 0
	w := fleet.Want{Needs: c.Needs, Pair: c.Pair, Local: c.Pair || onDemand}
	if encoded {
		w.Cost = cmp.Or(float64(c.Cost), costOf(c, onDemand))
	}
	return w
}

// costOf estimates what encoding a channel costs, in percent of a core. One in ten channels on demand is taken to be open.
func costOf(c *config.Channel, onDemand bool) float64 {
	cost := 1.0
	if steps, err := ladder.Parse(c.Ladder); err == nil && steps.AudioOnly() && !steps.Copies() {
		cost = 3
	} else if err == nil && !steps.Copies() {
		height := float64(cmp.Or(steps.Top(), 1080)) / 720
		if cost = max(5, 50*height*height); c.Codec != "h264" {
			cost *= 3
		}
	}
	if onDemand {
		return cost / 10
	}
	return cost
}

// movable is an origin as its fleet sees it. A scheduled channel needs no checkpoint: its numbers follow from the clock.
type movable struct {
	origin.Moves
	*lineup
}

// Continue implements [fleet.Origin].
func (m movable) Continue(channel string, generation uint64, checkpoint []byte) error {
	if m.isScheduled(channel) {
		return nil
	}
	return m.Moves.Continue(channel, generation, checkpoint)
}

// RunningChannels implements [fleet.Origin].
func (m movable) RunningChannels() []string { return m.origin.RunningChannels() }

// Idle implements [fleet.Origin].
func (m movable) Idle(channel string) bool {
	s, err := m.origin.Stream(channel)
	return errors.Is(err, origin.ErrNoChannel) || s.State == origin.StateLive && time.Since(s.LastPush) > time.Hour+m.settings(channel).DVR
}

// withFleet returns the API about a node's channels with their summaries, as one about those of its fleet if it is in one.
func (l *lineup) withFleet(channels []admin.Route, n *Node) []admin.Route {
	if l.fleet != nil {
		channels = admin.WithFleet(channels, l.fleet, n.log)
	}
	return admin.WithSummaries(channels, l.listed)
}
