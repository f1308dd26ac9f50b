package node

import (
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/tier"
	"weir/node/config"
)

// A growing is a weir serve whose config file changes while it runs.
type growing struct {
	*running
	t   *testing.T
	dir string
}

func startGrowing(t *testing.T, origin, edge string) *growing {
	t.Helper()
	g := &growing{t: t, dir: t.TempDir()}
	g.write("shared.key", pairKey)
	g.configure(origin, edge)
	load := func() (*config.Serve, error) {
		c, _, err := config.CheckServe(filepath.Join(g.dir, "weir.yaml"))
		return c, err
	}
	c, err := load()
	if err != nil {
		t.Fatal(err)
	}
	log, reg := new(record), prometheus.NewRegistry()
	n, err := NewServe(Options[config.Serve]{Config: c, Reread: load, Log: log.logger(), Registry: reg})
	if err != nil {
		t.Fatal(err)
	}
	g.running = start(t, n, log, reg)
	return g
}

func (g *growing) write(name string, lines ...string) {
	g.t.Helper()
	if err := os.WriteFile(filepath.Join(g.dir, name), []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		g.t.Fatal(err)
	}
}

// configure writes the config file, with further keys of the origin and the edge.
func (g *growing) configure(origin, edge string) {
	g.write("weir.yaml", "public: true", "state: "+g.dir,
		"ports: {http: 127.0.0.1:0, rtmp: 127.0.0.1:0, srt: 127.0.0.1:0, ingest: 127.0.0.1:0, admin: 127.0.0.1:0}",
		"origin: {access: {mode: open}, ingest: {require_key: false}, subscribers: {secret_file: shared.key}, encoder: {hardware: off}, store: {keep_free: 16MiB}, "+origin+"}",
		"edge: {drain: {delay: 0s}, overload: {processor_percent: 0}, subscribers: {secret_file: shared.key}, "+edge+"}")
}

// becomes reloads, and fails if a key needs a restart.
func (g *growing) becomes(origin, edge string) {
	g.t.Helper()
	g.configure(origin, edge)
	if done, err := g.Reload(); err != nil || len(done.Restart) > 0 {
		g.t.Fatalf("%+v, %v", done, err)
	}
}

func peerKeys(own, other string) string {
	return "peer: {key_file: shared.key, listen: " + own + ", origins: [" + other + "]}"
}

func awaitText(t *testing.T, addr, path, text string) {
	t.Helper()
	eventually(t, addr+path+" has "+text, func() bool {
		code, body := ask(t, "GET", "http://"+addr+path)
		return code == http.StatusOK && strings.Contains(body, text)
	})
}

// A second edge plays from a first machine that was never restarted, and the two steer players to each other.
func TestALoneMachineTakesAnEdgeByAReload(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	first := startGrowing(t, "", "")
	pushClip(t, first.Addrs().Ingest, "", "news")
	alone := first.Addrs()
	awaitText(t, alone.Viewers, "/live/news/index.m3u8", "#EXTM3U")

	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	outer := unusedAddr(t)
	member := func(gossip string) string {
		return "steering: {public: 'http://one.example'}, cluster: {secret_file: shared.key, peers: 127.0.0.1:0, ramp: 0s, bind: " + gossip + "}"
	}
	first.configure("listen: "+outer, member(taken.Addr().String()))
	if _, err := first.Reload(); err == nil || !strings.Contains(err.Error(), "cluster.bind") || first.Addrs() != alone {
		t.Fatalf("with a port that is taken: %v, %+v", err, first.Addrs())
	}

	first.becomes("listen: "+outer, member("127.0.0.1:0"))
	<-first.core.Seat.Cluster().Up()
	c := edgeConfig("http://" + outer)
	c.Cluster.Secret, c.Steering.Public = pairKey, "http://two.example"
	next := *c
	next.Cluster.Join = []string{first.Addrs().Gossip}
	second := startEdge(t, c, func(o *Options[config.Edge]) { o.Reread = func() (*config.Edge, error) { return &next, nil } })
	if done, err := second.Reload(); err != nil || !slices.Equal(done.Live, []string{"cluster.join"}) {
		t.Fatalf("%+v, %v", done, err)
	}
	eventually(t, "the first edge counts both", func() bool { return first.counter(t, "weir_cluster_members", "state", "alive") == 2 })
	awaitText(t, outer, "/live/news/index.m3u8", "#EXTM3U")
	awaitText(t, second.Addrs().Viewers, "/live/news/index.m3u8", "#EXTM3U")
	awaitText(t, alone.Viewers, "/live/news/index.m3u8", "#EXT-X-CONTENT-STEERING")
	awaitText(t, alone.Viewers, "/live/news/weir-steering.json", "two.example")

	first.becomes("", member("127.0.0.1:0"))
	if _, _, err := try("GET", "http://"+outer+"/live/news/index.m3u8"); err == nil {
		t.Error("the origin's port is still open")
	}
}

// A first machine gets a peer and loses it, twice. It stays ready, and raises no alert about a peer that has left.
func TestALoneMachineTakesAnOriginByAReload(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	first := startGrowing(t, "", "")
	pushClip(t, first.Addrs().Ingest, "", "news")
	for range 2 {
		a, b := unusedAddr(t), unusedAddr(t)
		first.becomes(peerKeys(a, b), "")
		if !first.Ready() || first.Addrs().OriginPeer != a {
			t.Errorf("ready: %v, %+v", first.Ready(), first.Addrs())
		}
		second := startGrowing(t, peerKeys(b, a), "")
		awaitText(t, second.Addrs().Admin, "/-/ready", "in_sync")
		eventually(t, "the newcomer has the segments", func() bool { return second.counter(t, "weir_origin_segments_total") >= 4 })

		first.becomes("", "")
		eventually(t, "the peer is not missed", func() bool {
			_, metrics := ask(t, "GET", "http://"+first.Addrs().Admin+"/metrics")
			_, status := ask(t, "GET", "http://"+first.Addrs().Admin+"/-/ready")
			return !strings.Contains(metrics, "weir_origin_peer_up") && !strings.Contains(status, "other origin")
		})
		awaitText(t, first.Addrs().Viewers, "/live/news/index.m3u8", "#EXTM3U")
	}
}

// FFmpeg, which never reconnects, keeps publishing by RTMP and SRT while its origin gets a peer and loses it.
func TestPublishersStayConnectedWhileAPairFormsAndEnds(t *testing.T) {
	tier.Long(t)
	const channels = "channels: {studio: {input: [publish], ladder: copy}}, " // the other begins with its push
	first := startGrowing(t, channels, "")
	for _, output := range []string{"flv rtmp://" + first.Addrs().RTMP + "/live/studio", "mpegts srt://" + first.Addrs().SRT + "?streamid=publish:van"} {
		args := "-nostdin -re -f lavfi -i testsrc2=size=160x90 -c:v libx264 -preset ultrafast -tune zerolatency -pix_fmt yuv420p -g 25 -f " + output
		ffmpeg := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields(args)...)
		if err := ffmpeg.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ffmpeg.Wait() })
	}
	publishes := func(g *growing) {
		t.Helper()
		segments := func(channel string) float64 { return g.counter(t, "weir_origin_segments_total", "channel", channel) }
		studio, van := segments("studio"), segments("van")
		eventually(t, "both channels go on", func() bool { return segments("studio") > studio+1 && segments("van") > van+1 })
		if n := first.counter(t, "weir_publish_connections"); n != 2 {
			t.Fatalf("%v publishers are connected", n)
		}
	}
	publishes(first)
	a, b := unusedAddr(t), unusedAddr(t)
	first.becomes(channels+peerKeys(a, b), "")
	second := startGrowing(t, channels+peerKeys(b, a), "")
	awaitText(t, second.Addrs().Admin, "/-/ready", "in_sync")
	publishes(second)
	first.becomes(channels, "")
	publishes(first)
}
