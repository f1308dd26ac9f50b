package trial

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/format/mpegts/damagetest"
	"weir/internal/protocol/api"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/playlist"
)

// A fleet is PostgreSQL, the nodes that share it, an edge and a live source, as processes on loopback.
type fleet struct {
	*testing.T
	db      *pgserver.Server
	program string // the weir that nodes start as
	source  string // the URL of an endless MPEG-TS
	origins []*member
	edge    *node
}

// A member is an origin or a weir encode of a fleet.
type member struct {
	*node
	name, rtmp string
	api        *api.Client
}

func newFleet(t *testing.T) *fleet {
	f := &fleet{T: t, db: pgserver.Start(t), program: binary}
	clip := damagetest.Clapper{Options: "-g 25 -keyint_min 25"}.Clip(t)
	ctx, stop := context.WithCancel(context.Background())
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(r.Context(), cancel)()
		damagetest.Loop(clip).Bursts(200*time.Millisecond).Send(ctx, &batches{Writer: bufio.NewWriterSize(w, 64<<10), to: w.(http.Flusher)})
	}))
	t.Cleanup(func() { stop(); source.Close() })
	f.source = source.URL + "/live.ts"
	return f
}

// batches sends what is written at most ten times a second, so that hundreds of sources cost little.
type batches struct {
	*bufio.Writer
	to   http.Flusher
	sent time.Time
}

func (b *batches) Write(p []byte) (n int, err error) {
	if n, err = b.Writer.Write(p); err == nil && time.Since(b.sent) > 100*time.Millisecond {
		err, b.sent = b.Flush(), time.Now()
		b.to.Flush()
	}
	return n, err
}

// join starts a node. keys are more for its section fleet, and config more for its file.
func (f *fleet) join(command, name, keys, config string) *member {
	f.Helper()
	port := testport.Loopback(f.T, 2)
	m := &member{name: name, rtmp: port(), node: newOperable(f.T, fmt.Sprintf("database: %q\nfleet: {name: %s, listen: %s, capacity: 1000, %s}\n%s", f.db.URL, name, port(), keys, config))}
	file := filepath.Join(m.dir, "origin.yaml")
	text, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, []byte(strings.Replace(string(text), "ingest: {", "ingest: {rtmp: "+m.rtmp+", ", 1)), 0o600)
	}
	if err == nil {
		m.api, err = api.New(api.Options{URL: m.admin, Token: adminToken, Kind: "origin"})
	}
	if err != nil {
		f.Fatal(err)
	}
	if command == "encode" {
		m.args = []string{"encode", "--config", file, "--admin-token", m.tokenFile()}
	} else {
		f.origins = append(f.origins, m)
	}
	m.startAs(f.program)
	return m
}

// startOrigins starts origins o1, o2, ... and an edge, and waits until they know of each other.
func (f *fleet) startOrigins(n int, config string) {
	f.Helper()
	for i := range n {
		f.join("origin", fmt.Sprint("o", i+1), "", config)
	}
	f.awaitNodes(n)
	f.startEdge()
}

func (f *fleet) awaitNodes(n int) {
	f.Helper()
	for _, o := range f.origins {
		o.ready()
		o.until("all nodes", func() bool {
			s, _ := o.api.Fleet(f.Context())
			return len(slices.DeleteFunc(s.Nodes, func(n api.FleetNode) bool { return n.State != "alive" || n.Trouble != "" })) == n
		})
	}
}

func (f *fleet) startEdge(flags ...string) {
	var origins []*node
	for _, o := range f.origins {
		origins = append(origins, o.node)
	}
	f.edge = startEdge(f.T, binary, origins, flags...)
}

func startEdge(t *testing.T, program string, origins []*node, flags ...string) *node {
	edge := newNode(t, false, "")
	edge.args = []string{"edge", "--listen", strings.TrimPrefix(edge.view, "http://"), "--admin", strings.TrimPrefix(edge.admin, "http://")}
	for _, o := range origins {
		edge.args = append(edge.args, "--origin", o.view)
	}
	edge.args = append(edge.args, flags...)
	edge.startAs(program)
	edge.ready()
	return edge
}

// named returns an origin, and another one.
func (f *fleet) named(name string) (it, other *member) {
	f.Helper()
	i := slices.IndexFunc(f.origins, func(o *member) bool { return o.name == name })
	if i < 0 {
		f.Fatalf("there is no origin %q", name)
	}
	return f.origins[i], f.origins[(i+1)%len(f.origins)]
}

// add adds a channel that reads the source, and returns where it is.
func (f *fleet) add(at *member, name string, more map[string]any) api.Placement {
	f.Helper()
	d := map[string]any{"input": f.source}
	for key, value := range more {
		d[key] = value
	}
	c, err := at.api.Define(f.Context(), name, d)
	if err != nil || c.Placement == nil {
		f.Fatalf("add %s: %+v, %v", name, c, err)
	}
	return *c.Placement
}

// placement waits until a channel has a placement that fits, as a node sees it.
func (m *member) placement(channel string, fits func(api.Placement) bool) (p api.Placement) {
	m.Helper()
	m.until("the placement of "+channel, func() bool {
		c, _ := m.api.Channel(m.Context(), channel)
		if c.Placement != nil {
			p = *c.Placement
		}
		return p.Origin != "" && fits(p)
	})
	return p
}

func anywhere(api.Placement) bool { return true }

// live returns the first media playlist of a channel as a node serves it; nil: it serves none.
func (n *node) live(channel string) (m *playlist.Media, dir string) {
	dir = "/live/" + channel + "/"
	_, _, text, _ := n.get(n.view + dir + "index.m3u8")
	for line := range strings.Lines(string(text)) {
		if uri, ok := strings.CutSuffix(strings.TrimSpace(line), "index.m3u8"); ok && line[0] != '#' {
			_, _, text, _ = n.get(n.view + dir + uri + "index.m3u8")
			if m, err := playlist.ParseMedia(text); err == nil && len(m.Segments) > 0 {
				return m, dir + uri
			}
			break
		}
	}
	return nil, ""
}

// awaitLive waits until a node serves a channel with a segment that starts after a time, and fetches the last ones.
func (n *node) awaitLive(channel string, after time.Time) (m *playlist.Media) {
	n.Helper()
	var dir string
	n.until("channel "+channel, func() bool {
		m, dir = n.live(channel)
		return m != nil && m.Segments[len(m.Segments)-1].ProgramDateTime.After(after)
	})
	for _, s := range m.Segments[max(0, len(m.Segments)-3):] {
		if status, _, body, err := n.get(n.view + dir + s.URI); status != http.StatusOK && !s.Gap {
			n.Errorf("%s%s is %d %.200s (%v)", dir, s.URI, status, body, err)
		}
	}
	return m
}

// watch has a viewer play each channel at the edge. The result stops them and returns what they saw.
func (f *fleet) watch(channels ...string) (stop func() bench.Report) {
	f.Helper()
	return f.edge.watchFile("index.m3u8", false, channels...)
}

// watchFile is a fleet's watch for any edge, and any of a channel's playlists and MPDs.
// audio: the viewers also load a separate audio track.
func (n *node) watchFile(file string, audio bool, channels ...string) (stop func() bench.Report) {
	n.Helper()
	base, _ := url.Parse(n.view)
	edge, err := upstream.New(upstream.Options{Base: base, MaxConns: 4096})
	if err != nil {
		n.Fatal(err)
	}
	ctx, cancel := context.WithCancel(n.Context())
	var viewers sync.WaitGroup
	stats := &bench.Stats{}
	for _, name := range channels {
		v, err := bench.NewViewer(bench.ViewerOptions{Edges: []web.Handler{edge}, Path: "/live/" + name + "/" + file, Audio: audio, Stats: stats})
		if err != nil {
			n.Fatal(err)
		}
		viewers.Go(func() {
			if err := v.Play(ctx); err != nil {
				n.Errorf("the viewer of %s gave up: %v", name, err)
			}
		})
	}
	stop = func() bench.Report { cancel(); viewers.Wait(); edge.Close(); return stats.Report() }
	n.Cleanup(func() { stop() })
	n.until("the viewers", func() bool { return stats.Report().Playing == int64(len(channels)) })
	return stop
}

// sawNoError fails if a viewer got an error, or a playlist that breaks a rule.
func (f *fleet) sawNoError(r bench.Report) {
	f.Helper()
	f.Log(r)
	if len(r.Failures)+len(r.Broken) > 0 {
		f.Errorf("viewers saw failures %v and broken rules %v", r.Failures, r.Broken)
	}
}

// ffmpeg pushes a test pattern until the test ends. The result is closed when it has ended.
func (f *fleet) ffmpeg(output string) <-chan struct{} {
	f.Helper()
	cmd := exec.Command("ffmpeg", strings.Fields("-v error -re -f lavfi -i testsrc2=size=64x36:rate=10 -c:v libx264 -preset ultrafast -g 10 "+output)...)
	cmd.SysProcAttr = tier.Leash()
	if err := cmd.Start(); err != nil {
		f.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { _ = cmd.Wait(); close(ended) }()
	f.Cleanup(func() { _ = cmd.Process.Kill(); <-ended })
	return ended
}
