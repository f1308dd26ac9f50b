package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/node"
	"weir/node/config"
	"weir/token"
)

// A stage is the demo's nodes, with their keys and clients.
type stage struct {
	log     *slog.Logger
	ffmpeg  bool   // FFmpeg encodes the channel
	dir     string // temporary, for films; "": the demo has none
	publish string // the encoders' key
	shop    string // the key for viewers' tokens, which edges sign; it is on no page
	admin   string // the admin token of all nodes, which the demo prints

	origins  []*origin
	encoders []*encoder
	edges    []*node.Node
	clients  []web.Handler // reach the edges as viewers do
	desks    []*api.Client // the APIs of the edges, which sign tokens
	past     *node.Generated
	low      bool  // the channel has parts
	taken    []int // usual ports that are in use
	shift    int   // is added to the usual ports
}

const (
	tokenLife    = 12 * time.Hour // how long a token of the demo is valid
	drainTimeout = 3 * time.Second
	returnAfter  = 10 * time.Second // for encoder a
)

// build assembles the nodes and opens their listeners: on the usual ports if
// they are free, else on others.
func build(o Options) (_ *stage, err error) {
	s := &stage{log: o.Log, publish: "demo-" + rand.Text(), shop: rand.Text(), admin: rand.Text(), low: o.LowLatency, shift: o.portShift}
	_, missing := exec.LookPath(o.FFmpeg)
	s.ffmpeg = missing == nil
	defer func() {
		if err != nil {
			s.close()
		}
	}()
	if s.ffmpeg {
		s.dir, missing = os.MkdirTemp("", "weir-demo-")
		if missing != nil {
			o.Log.Warn("the demo has no video: TMPDIR must name a directory that it can write to", "error", missing)
		}
	}
	private, public, err := token.GenerateKey(token.ES256, "demo")
	if err != nil {
		return nil, err
	}
	sign, err := token.ParseKey("demo", token.ES256, private)
	if err != nil {
		return nil, err
	}
	check, err := token.ParseKey("demo", token.ES256, public)
	if err != nil {
		return nil, err
	}
	pull, secret := rand.Text(), rand.Text()

	if err := s.addOrigins(o, pull); err != nil {
		return nil, err
	}
	if err := s.addEncoders(o); err != nil {
		return nil, err
	}
	var names []string
	for i := range o.Edges {
		names = append(names, fmt.Sprint("edge", i+1))
	}
	s.past = newPast(time.Now(), names, s.dir != "").shared()
	// The generated history needs its price. It is off, so nothing connects to it.
	cdn := config.CDNProvider{Name: cdnName, Kind: "bunny", Host: "https://cdn.invalid", Key: rand.Text(), PullKey: []string{rand.Text()},
		Use: config.CDNOff, Price: "0.01"}
	gossip := ""
	for i, name := range names {
		ec := config.DefaultEdge()
		ec.Name = name
		ec.Listen, ec.Admin.Listen = s.free(8090+10*i), s.free(9190+10*i)
		for _, x := range s.origins {
			ec.Origins, ec.Admin.Origins = append(ec.Origins, "http://"+x.config.Listen), append(ec.Admin.Origins, "http://"+x.config.Admin.Listen)
		}
		ec.OriginKey, ec.Admin.Token, ec.Admin.OriginToken = pull, s.admin, s.admin
		ec.Cache.Memory = 256 * config.MiB
		ec.Overload.ProcessorPercent = 0 // the viewers and all nodes are one process
		if f, d := &ec.Fetch, o.fetchTimeout; d > 0 {
			f.DialTimeout, f.PeerTimeout, f.HeadTimeout, f.StallTimeout, f.ConnectionWait = d, d, d, d, d
		}
		ec.Cluster.Bind, ec.Cluster.Peers, ec.Cluster.Secret = s.free(7946+10*i), s.free(8091+10*i), secret
		if gossip == "" {
			gossip = ec.Cluster.Bind
		} else {
			ec.Cluster.Join = []string{gossip}
		}
		ec.Tokens.Keys = []config.TokenKey{{ID: "demo", Alg: string(token.ES256), Key: check}}
		ec.Tokens.Streams = config.StreamsRefuseNewest
		ec.Issue.Key = config.IssueKey{ID: "demo", Alg: string(token.ES256), Key: sign}
		ec.Issue.Clients = []config.IssueClient{{Name: "demo", Secret: s.shop, Paths: viewerPaths(), TTL: tokenLife}}
		ec.CDN.Providers = []config.CDNProvider{cdn}
		ec.Player.Serve = true
		ec.Brand = config.Brand{Name: "weir TV", Contact: "help@tv.example.com"}
		ec.Drain = config.Drain{Timeout: drainTimeout}
		if err := s.addEdge(ec, o); err != nil {
			return nil, fmt.Errorf("the demo's %s: %w", ec.Name, err)
		}
	}
	return s, nil
}

// addOrigins adds one origin, which runs FFmpeg itself, or a pair.
func (s *stage) addOrigins(o Options, pull string) error {
	var peers []string
	if o.Origins == 2 {
		peers = []string{s.free(8082), s.free(8085)}
	}
	peerKey := rand.Text() + rand.Text()
	for i := range o.Origins {
		name, c := "origin", config.DefaultOrigin()
		c.Listen, c.Ingest.Listen, c.Admin.Listen = s.free(8080+3*i), s.free(8081+3*i), s.free(9180+i)
		c.Admin.Token = s.admin
		c.Access.Mode, c.Access.Keys = config.AccessPullKey, []config.Secret{{Name: "edges", Secret: pull}}
		c.Ingest.Publishers = []config.Publisher{{Name: "encoder", Secret: s.publish, Channels: []string{Channel}}}
		c.Drain = config.Drain{Timeout: drainTimeout}
		if peers != nil {
			name = fmt.Sprint("origin", i+1)
			c.Peer = config.Peer{Listen: peers[i], Origins: []string{peers[1-i]}, Keys: []string{peerKey}}
			ch := c.Channels.Defaults
			ch.Encoders, ch.ReturnAfter, ch.TargetDuration, ch.LowLatency = encoderNames(), returnAfter, 2*time.Second, o.LowLatency
			c.Channels.Named = map[string]config.Channel{Channel: ch}
		} else if s.ffmpeg {
			encode(c, o)
		}
		describeChannel(c)
		if s.dir != "" {
			s.keepFilms(c, name, o)
		}
		x, err := newOrigin(name, c, o)
		if err != nil {
			return err
		}
		s.origins = append(s.origins, x)
	}
	return nil
}

// encoderNames returns the names of a pair's encoders, the preferred one first.
func encoderNames() []string { return []string{"a", "b"} }

// addEncoders adds what pushes to the origins.
func (s *stage) addEncoders(o Options) error {
	if !s.isPair() {
		if !s.ffmpeg {
			s.addClip("", o)
		}
		return nil
	}
	for _, name := range encoderNames() {
		if !s.ffmpeg {
			s.addClip(name, o)
		} else if err := s.addEncoder(name, o); err != nil {
			return err
		}
	}
	return nil
}

func (s *stage) isPair() bool { return len(s.origins) == 2 }

// parts returns the origins and the encoders.
func (s *stage) parts() (all []*part) {
	for _, x := range s.origins {
		all = append(all, x.part)
	}
	for _, e := range s.encoders {
		all = append(all, e.part)
	}
	return all
}

func (s *stage) addEdge(ec *config.Edge, o Options) error {
	n, err := node.NewEdge(node.Options[config.Edge]{Config: ec, Log: o.Log.With("node", ec.Name), Version: o.Version, Generated: s.past})
	if err != nil {
		return err
	}
	s.edges = append(s.edges, n)
	c, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: n.Addrs().Viewers}, Log: o.Log, Name: ec.Name, MaxConns: 10_000})
	if err != nil {
		return err
	}
	s.clients = append(s.clients, c)
	desk, err := api.New(api.Options{URL: "http://" + n.Addrs().Admin, Token: s.shop, Timeout: 2 * time.Second, Kind: "edge"})
	s.desks = append(s.desks, desk)
	return err
}

// start runs the origins, the edges and the first encoder until ctx is done. Each edge starts when the one
// before is up, so that it can join that. One that fails ends the demo.
func (s *stage) start(ctx context.Context, all *sync.WaitGroup, fail context.CancelCauseFunc) {
	await := func(n *node.Node) {
		select {
		case <-n.Up():
		case <-ctx.Done():
		}
	}
	for _, x := range s.origins {
		all.Go(func() { report(fail, x.name, x.run(ctx, x.first)) })
	}
	for _, x := range s.origins {
		await(x.first)
	}
	for _, n := range s.edges {
		all.Go(func() { report(fail, n.Name(), n.Run(ctx)) })
		await(n)
	}
	s.startEncoder(ctx, 0, all, fail)
}

// startEncoder runs an encoder, if the demo has it.
func (s *stage) startEncoder(ctx context.Context, i int, all *sync.WaitGroup, fail context.CancelCauseFunc) {
	if i < len(s.encoders) {
		e := s.encoders[i]
		all.Go(func() { report(fail, strings.TrimSpace("encoder "+e.name), e.run(ctx, e.first)) })
	}
}

func report(fail context.CancelCauseFunc, name string, err error) {
	if err != nil {
		fail(fmt.Errorf("%s: %w", name, err))
	}
}

// close frees what build made.
func (s *stage) close() {
	for _, c := range s.clients {
		if c, ok := c.(*upstream.Client); ok {
			c.Close()
		}
	}
	for _, x := range s.origins {
		_ = x.first.Close()
	}
	for _, e := range s.encoders {
		if n, ok := e.first.(*node.Node); ok {
			_ = n.Close()
		}
	}
	for _, n := range s.edges {
		_ = n.Close()
	}
	if s.dir != "" {
		if err := os.RemoveAll(s.dir); err != nil {
			s.log.Warn("the demo leaves files behind", "error", err)
		}
	}
}

// encoder waits until FFmpeg has started, and says what that shows.
func (s *stage) encoder(ctx context.Context) string {
	name := "FFmpeg, testsrc2"
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		x, err := s.encoded(ctx)
		if err != nil || x.Encoder == nil || x.Encoder.Error == "" && (len(x.Encoder.Inputs) == 0 || x.Encoder.Inputs[0].Command == nil) {
			continue
		}
		switch {
		case x.Encoder.Error != "":
			name += ": " + x.Encoder.Error
		case strings.Contains(strings.Join(x.Encoder.Inputs[0].Command, " "), "drawtext"):
			name += " with a burned-in clock"
		default:
			name += " (no font for a wall clock)"
		}
		break
	}
	if s.low {
		name += ", in chunks of a third of a second"
	}
	return name
}

// failure returns why FFmpeg has nothing to publish; nil: it does not say.
func (s *stage) failure() error {
	if x, err := s.encoded(context.Background()); err == nil && x.Encoder != nil && x.Encoder.Error != "" {
		return fmt.Errorf("the encoder: %s", x.Encoder.Error)
	}
	return nil
}

// encoded returns what the node that runs FFmpeg says of the channel: the origin, or a pair's first encoder.
func (s *stage) encoded(ctx context.Context) (api.Channel, error) {
	if s.ffmpeg && s.isPair() {
		return s.encoders[0].office.Channel(ctx, Channel)
	}
	return s.origins[0].channel(ctx)
}

const channelPath = "/live/" + Channel + "/index.m3u8"

// viewerPaths returns what the demo's tokens open.
func viewerPaths() []string { return []string{"/live/", "/vod/"} }

// path returns the path of the channel's multivariant playlist with a new token.
func (s *stage) path() (string, error) {
	t, err := s.token()
	return token.PathPrefix + t + channelPath, err
}

// token returns a new token, signed by the first edge that responds. The token is valid
// for one address at a time, so that it is of no use to others.
func (s *stage) token() (string, error) {
	var errs []error
	for _, d := range s.desks {
		t, err := d.Token(context.Background(), api.TokenRequest{Path: viewerPaths(), Subject: "demo-" + rand.Text(), Streams: 1})
		if err == nil {
			return t.Token, nil
		}
		errs = append(errs, err)
	}
	return "", errors.Join(errs...)
}

// introduce prints the links and the addresses.
func (s *stage) introduce(out io.Writer, duration time.Duration) error {
	edge := s.edges[0] // the operator's page of any edge shows the whole cluster
	t, err := s.token()
	path, err2 := s.path()
	login, _, err3 := edge.LoginLink()
	if err := errors.Join(err, err2, err3); err != nil {
		return fmt.Errorf("making the demo's links: %w", err)
	}
	line := func(what, format string, args ...any) {
		fmt.Fprintf(out, "%-10s %s\n", what, fmt.Sprintf(format, args...))
	}
	line("watch", "http://%s/play/live/%s?token=%s\n", edge.Addrs().Viewers, Channel, t)
	if s.dir != "" {
		line("browse", "http://%s/play/?token=%s", edge.Addrs().Viewers, t)
		line("", "A match, more channels, movies and a series appear there during the first minute.\n")
	}
	line("operate", "%s", login)
	line("", "That link logs in once. After that, log in with %s\n", s.admin)
	line("report", "Under Reports, that page has two weeks of generated figures.\n")
	if s.low {
		line("latency", "low: segments are delivered in parts of a third of a second while they are encoded")
	}
	if s.isPair() {
		line("pair", "Encoders a and b push to origin1 and origin2. Type a name and Enter to stop or start that one.")
	}
	what := "admin"
	for _, x := range s.origins {
		line(what, "http://%s/ %s", x.config.Admin.Listen, x.name)
		what = ""
	}
	for _, e := range s.encoders {
		if e.admin != "" {
			line("", "http://%s/ encoder %s", e.admin, e.name)
		}
	}
	for _, n := range s.edges {
		line("", "http://%s/ %s", n.Addrs().Admin, n.Name())
	}
	if len(s.taken) > 0 {
		line("ports", "%s are in use: others were chosen", strings.Trim(fmt.Sprint(s.taken), "[]"))
	}
	if duration > 0 {
		line("ends", "after %v, or with Ctrl-C", duration)
	} else {
		line("ends", "with Ctrl-C")
	}
	fmt.Fprintf(out, "\nffplay http://%s%s\n\n", edge.Addrs().Viewers, path)
	return nil
}

// free returns the loopback address with a port that is free for TCP and UDP:
// the wanted one if possible.
func (s *stage) free(port int) string {
	port += s.shift
	for _, p := range []int{port, 0, 0, 0} {
		l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: p})
		if err != nil {
			continue
		}
		at := l.Addr().(*net.TCPAddr)
		u, err := net.ListenUDP("udp", &net.UDPAddr{IP: at.IP, Port: at.Port})
		_ = l.Close()
		if err != nil {
			continue
		}
		_ = u.Close()
		if at.Port != port {
			s.taken = append(s.taken, port)
		}
		return at.String()
	}
	return fmt.Sprintf("127.0.0.1:%d", port)
}
