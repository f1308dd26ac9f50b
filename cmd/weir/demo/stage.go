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
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cmd/weir/api"
	"weir/cmd/weir/config"
	"weir/cmd/weir/node"
	"weir/internal/upstream"
	"weir/internal/web"
	"weir/token"
)

// A stage is the demo's nodes, with their keys and clients.
type stage struct {
	log     *slog.Logger
	ffmpeg  bool   // the origin encodes the channel
	publish string // the clip's key
	shop    string // the key for viewers' tokens, which edges sign; it is on no page
	admin   string // the admin token of all nodes, which the demo prints

	origin    *node.Node
	office    *api.Client // the API of the origin
	originReg *prometheus.Registry
	edges     []*node.Node
	edgeRegs  []*prometheus.Registry
	clients   []web.Handler // reach the edges as viewers do
	desks     []*api.Client // the APIs of the edges, which sign tokens
	hlsjs     bool          // the page has hls.js
	low       bool          // the page plays parts
	taken     []int         // usual ports that are in use
}

// tokenLife is how long a token of the demo is valid.
const tokenLife = 12 * time.Hour

// build assembles the nodes and opens their listeners: on the usual ports if
// they are free, else on others.
func build(o Options) (_ *stage, err error) {
	s := &stage{log: o.Log, publish: "demo-" + rand.Text(), shop: rand.Text(), admin: rand.Text(), low: o.LowLatency}
	defer func() {
		if err != nil {
			s.close()
		}
	}()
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

	oc := config.DefaultOrigin()
	oc.Listen, oc.Ingest.Listen, oc.Admin.Listen = s.free(8080), s.free(8081), s.free(9180)
	oc.Admin.Token = s.admin
	oc.Access.Mode, oc.Access.Keys = config.AccessPullKey, []config.Secret{{Name: "edges", Secret: pull}}
	oc.Ingest.Publishers = []config.Publisher{{Name: "encoder", Secret: s.publish, Channels: []string{Channel}}}
	if _, err := exec.LookPath(o.FFmpeg); err == nil {
		s.ffmpeg = true
		oc.Encoder.FFmpeg, oc.Encoder.Hardware = o.FFmpeg, "off"
		oc.Channels.Named = map[string]config.Channel{Channel: testChannel(oc.Channels.Defaults, o.LowLatency)}
	}
	oc.Drain = config.Drain{Timeout: 3 * time.Second}
	s.originReg = prometheus.NewRegistry()
	if s.origin, err = node.NewOrigin(node.Options[config.Origin]{Config: oc, Log: o.Log.With("node", "origin"), Registry: s.originReg, Version: o.Version}); err != nil {
		return nil, fmt.Errorf("the demo's origin: %w", err)
	}
	if s.office, err = api.New(api.Options{URL: "http://" + s.origin.Addrs().Admin, Timeout: 2 * time.Second}); err != nil {
		return nil, err
	}
	gossip := ""
	for i := range o.Edges {
		ec := config.DefaultEdge()
		ec.Name = fmt.Sprintf("edge%d", i+1)
		ec.Listen, ec.Admin.Listen = s.free(8090+10*i), s.free(9190+10*i)
		ec.Origins, ec.OriginKey = []string{"http://" + s.origin.Addrs().Viewers}, pull
		ec.Admin.Token, ec.Admin.OriginToken, ec.Admin.Origins = s.admin, s.admin, []string{"http://" + s.origin.Addrs().Admin}
		ec.Cache.Memory = 256 * config.MiB
		ec.Cluster.Bind, ec.Cluster.Peers, ec.Cluster.Secret = s.free(7946+10*i), s.free(8091+10*i), secret
		if gossip == "" {
			gossip = ec.Cluster.Bind
		} else {
			ec.Cluster.Join = []string{gossip}
		}
		ec.Tokens.Keys = []config.TokenKey{{ID: "demo", Alg: string(token.ES256), Key: check}}
		ec.Tokens.Streams = config.StreamsRefuseNewest
		ec.Issue.Key = config.IssueKey{ID: "demo", Alg: string(token.ES256), Key: sign}
		ec.Issue.Clients = []config.IssueClient{{Name: "demo", Secret: s.shop, Paths: []string{"/live/" + Channel + "/"}, TTL: tokenLife}}
		ec.Drain = config.Drain{Timeout: 3 * time.Second}
		if err := s.addEdge(ec, o); err != nil {
			return nil, fmt.Errorf("the demo's %s: %w", ec.Name, err)
		}
	}
	return s, nil
}

// testChannel is what the origin's config says of the channel.
func testChannel(c config.Channel, low bool) config.Channel {
	c.Input = []string{"test:640x360@30"}
	c.Ladder = []string{"360p:800kbit/s", "240p:400kbit/s", "144p:200kbit/s"}
	c.Preset, c.Tune, c.LowLatency = "ultrafast", "zerolatency", low
	c.TargetDuration = 2 * time.Second
	return c
}

func (s *stage) addEdge(ec *config.Edge, o Options) error {
	reg := prometheus.NewRegistry()
	var page *Page
	var pageErr error
	n, err := node.NewEdge(node.Options[config.Edge]{Config: ec, Log: o.Log.With("node", ec.Name), Registry: reg, Version: o.Version,
		Viewers: func(next web.Handler) web.Handler {
			page, pageErr = NewPage(next, s.session)
			return page
		}})
	if err = errors.Join(err, pageErr); err != nil {
		return err
	}
	s.hlsjs = page.HasHLSJS()
	s.edges, s.edgeRegs = append(s.edges, n), append(s.edgeRegs, reg)
	c, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: n.Addrs().Viewers}, Log: o.Log, Name: ec.Name, MaxConns: 10_000})
	if err != nil {
		return err
	}
	s.clients = append(s.clients, c)
	desk, err := api.New(api.Options{URL: "http://" + n.Addrs().Admin, Token: s.shop, Timeout: 2 * time.Second, Kind: "edge"})
	s.desks = append(s.desks, desk)
	return err
}

// start runs the nodes until ctx is done, each when the one before is up, so
// that edges can join those before them. One that fails ends the demo.
func (s *stage) start(ctx context.Context, fail context.CancelCauseFunc) *sync.WaitGroup {
	var nodes sync.WaitGroup
	for _, n := range append([]*node.Node{s.origin}, s.edges...) {
		nodes.Go(func() {
			if err := n.Run(ctx); err != nil {
				fail(fmt.Errorf("%s: %w", n.Name(), err))
			}
		})
		select {
		case <-n.Up():
		case <-ctx.Done():
		}
	}
	return &nodes
}

// close frees what build made.
func (s *stage) close() {
	for _, c := range s.clients {
		if c, ok := c.(*upstream.Client); ok {
			c.Close()
		}
	}
	for _, n := range append([]*node.Node{s.origin}, s.edges...) {
		if n != nil {
			_ = n.Close()
		}
	}
}

// ingest returns where the clip is pushed to.
func (s *stage) ingest() target {
	return target{url: "http://" + s.origin.Addrs().Ingest + "/ingest/" + Channel, key: s.publish}
}

// encoder waits until the origin has started FFmpeg, and says what that shows.
func (s *stage) encoder(ctx context.Context) string {
	name := "FFmpeg, testsrc2"
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		x, err := s.channel(ctx)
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

// failure returns why the origin's encoder has nothing to publish; nil: it does not say.
func (s *stage) failure() error {
	if x, err := s.channel(context.Background()); err == nil && x.Encoder != nil && x.Encoder.Error != "" {
		return fmt.Errorf("the encoder: %s", x.Encoder.Error)
	}
	return nil
}

// channel returns what the origin says of the channel.
func (s *stage) channel(ctx context.Context) (api.Channel, error) {
	return s.office.Channel(ctx, Channel)
}

// session returns what the page needs to play. In production the provider's back end does this.
func (s *stage) session() (Session, error) {
	path, err := s.path()
	if err != nil {
		return Session{}, err
	}
	var edges []string
	for _, n := range s.edges {
		edges = append(edges, "http://"+n.Addrs().Viewers)
	}
	return Session{Edges: edges, Path: path, LowLatency: s.low, CMCD: true, Operator: s.operator()}, nil
}

// operator returns the URL of the operator's page. That of any edge shows the whole cluster.
func (s *stage) operator() string { return "http://" + s.edges[0].Addrs().Admin + "/" }

// path returns the path of the channel's multivariant playlist with a new token, signed by the first
// edge that responds. The token is valid for one address at a time, so that it is of no use to others.
func (s *stage) path() (string, error) {
	var errs []error
	for _, d := range s.desks {
		t, err := d.Token(context.Background(), api.TokenRequest{Path: []string{"/live/" + Channel + "/"}, Subject: "demo-" + rand.Text(), Streams: 1})
		if err == nil {
			return "/t/" + t.Token + "/live/" + Channel + "/index.m3u8", nil
		}
		errs = append(errs, err)
	}
	return "", errors.Join(errs...)
}

// introduce prints the URLs: short ones first, the one with a token last and on
// a line of its own, so that it can be copied.
func (s *stage) introduce(out io.Writer, duration time.Duration) {
	line := func(what, format string, args ...any) {
		fmt.Fprintf(out, "%-10s %s\n", what, fmt.Sprintf(format, args...))
	}
	what := "open"
	for _, n := range s.edges {
		line(what, "http://%s/", n.Addrs().Viewers)
		what = ""
	}
	if !s.hlsjs {
		line("", "(built without hls.js, which needs npm: it plays only in browsers with native HLS)")
	}
	if s.low {
		line("latency", "low: segments are delivered in parts of a third of a second while they are encoded; the page measures the latency")
	}
	line("operator", "%s shows who watches, and how well it goes", s.operator())
	line("", "its pictures and actions unlock with %s", s.admin)
	line("admin", "http://%s/ origin", s.origin.Addrs().Admin)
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
	if path, err := s.path(); err == nil {
		fmt.Fprintf(out, "\nffplay http://%s%s\n", s.edges[0].Addrs().Viewers, path)
	}
	fmt.Fprintln(out)
}

// free returns the loopback address with a port that is free for TCP and UDP:
// the wanted one if possible.
func (s *stage) free(port int) string {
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
