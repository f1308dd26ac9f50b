package manual

import (
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"weir/bench"
	"weir/internal/transport/upstream"
)

// The secrets in the files that [Machine.Keys] writes.
const (
	AdminToken = "0123456789abcdef0123456789abcdef" // admin.token
	PublishKey = "4f1c2b9a8e7d6c5b"                 // publishers.keys: the publisher studio, for all channels
	clusterKey = "fedcba9876543210fedcba9876543210fedcba9876543210fedcba9876543210"
)

// Keys writes admin.token, publishers.keys and cluster.key into the working directory and /etc/weir,
// where they are missing.
func (m *Machine) Keys() {
	m.Helper()
	for name, text := range map[string]string{"admin.token": AdminToken, "publishers.keys": "studio " + PublishKey + " *", "cluster.key": clusterKey} {
		for _, file := range []string{name, "/etc/weir/" + name} {
			if _, err := os.Stat(file); err != nil {
				m.Write(file, text+"\n")
				m.Must(os.Chmod(file, 0o600))
			}
		}
	}
}

// config writes a config file into the working directory, and returns its name. Each part is a Block
// or a string. A line of defaults is added if no part has its key.
func (m *Machine) config(parts []any, defaults ...string) string {
	m.Helper()
	text := "\n"
	for _, part := range parts {
		if b, ok := part.(Block); ok {
			m.credit(b)
			part = b.Text
		}
		text += part.(string) + "\n"
	}
	for _, line := range defaults {
		if key, _, _ := strings.Cut(line, ":"); !strings.Contains(text, "\n"+key+":") {
			text += line + "\n"
		}
	}
	m.files++
	name := fmt.Sprintf("/run/desk/config-%d.yaml", m.files)
	m.Write(name, text)
	return name
}

// These find where the config of an origin or an edge says who may watch.
var (
	originAccess = regexp.MustCompile(`(?m)^(public|access):`)
	edgeAccess   = regexp.MustCompile(`(?m)^(public|subscribers):|^tokens:.*(\n .*)*(keys|keys_dir|key_sets):`)
)

// publicUnless adds the line that lets everybody watch, unless a part says who may.
func publicUnless(access *regexp.Regexp, parts []any) []any {
	for _, part := range parts {
		if b, ok := part.(Block); ok {
			part = b.Text
		}
		if access.MatchString(part.(string)) {
			return parts
		}
	}
	return append(slices.Clip(parts), "public: true")
}

// Origin starts an origin on its default ports. Its config is made of the parts, each a yaml [Block] or a
// string. Unless they have those sections, it has the publisher and the admin token of [Machine.Keys], and is public.
func (s *Shell) Origin(parts ...any) *Process {
	s.m.Helper()
	s.m.Keys()
	return s.Start("weir origin --config " + s.m.config(publicUnless(originAccess, parts), "ingest: {keys_file: publishers.keys}", "admin: {token_file: admin.token}"))
}

// Edge starts an edge as [Shell.Origin] starts an origin. Unless the parts say otherwise it is named after its
// host, asks origin1, and has its admin listener on all addresses, with the token of [Machine.Keys].
func (s *Shell) Edge(parts ...any) *Process {
	s.m.Helper()
	s.m.Keys()
	return s.Start("weir edge --config " + s.m.config(publicUnless(edgeAccess, parts), "name: "+strings.TrimSpace(s.Sh("hostname")), "origins: [http://origin1:8080]",
		`admin: {listen: ":9190", token_file: admin.token, hosts: [edge1, edge2, edge3]}`))
}

// Check has weir check a config of "serve", an "origin" or an "edge" that is made of the parts, and returns the
// warnings and the effective config. An error, or a key that does nothing, fails the test.
func (m *Machine) Check(kind string, parts ...any) string {
	m.Helper()
	if access := map[string]*regexp.Regexp{"origin": originAccess, "edge": edgeAccess}[kind]; access != nil {
		parts = publicUnless(access, parts)
	}
	out, code := m.Try("weir check --kind " + kind + " " + m.config(parts))
	if code != 0 || strings.Contains(out, "does nothing") {
		m.Fatalf("%v: exit code %d:\n%s", parts, code, out)
	}
	return out
}

// Edges starts edge1 on the machine and further edges on hosts of their own, n in all, and waits until they are
// one cluster. Each has the parts in its config.
func (m *Machine) Edges(n int, parts ...any) (edges []*Process) {
	m.Helper()
	m.Keys()
	parts = []any{m.read(m.config(parts, `cluster: {secret_file: cluster.key, join: ["edge1:7946"]}`,
		"fetch: {dial_timeout: 20s, peer_timeout: 20s, head_timeout: 1m, block_timeout: 1m}"))} // a starved peer is not given up
	for i := range n {
		edges = append(edges, m.Host(fmt.Sprint("edge", i+1)).Edge(parts...))
	}
	for i := range n {
		m.Eventually("the cluster", func() error {
			out, code := m.Host(fmt.Sprint("edge", i+1)).Try("weir cluster status --check --admin-token /etc/weir/admin.token")
			if code != 0 || !strings.Contains(out, fmt.Sprint("edge", n)) || !strings.Contains(out, "edge1") {
				return fmt.Errorf("edge%d says: %s", i+1, out)
			}
			return nil
		})
	}
	return edges
}

// Cluster starts an origin, the live channel "news", and the edges edge1 and edge2 with the parts in their config.
func (m *Machine) Cluster(parts ...any) {
	m.Helper()
	m.Origin()
	m.Channel("news")
	m.Edges(2, parts...)
}

// Channel pushes a live channel to the machine's origin until the test ends, without FFmpeg. It has the
// renditions 180p, 144p and 90p, and three segments of 2 s when Channel returns. So its dates are up to
// 8 s ahead of the clock.
func (m *Machine) Channel(name string) {
	m.Helper()
	ingest, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: "127.0.0.1:8081"}, DialTimeout: Patience})
	m.Must(err)
	e, err := bench.NewEncoder(bench.EncoderOptions{Ingest: ingest, Channel: name, Key: PublishKey, Continuous: true})
	m.Must(err)
	for range 3 {
		m.Must(e.Step(m.Context()))
	}
	done := make(chan error)
	go func() { done <- e.Run(m.Context()) }()
	m.Cleanup(func() {
		m.Must(<-done)
		ingest.Close()
	})
}

// Film writes a small film with audio, H.264 and AAC at 25 frames a second. As in an ordinary file, its
// key frames are 10 s apart.
func (m *Machine) Film(name string, seconds int) {
	m.Helper()
	m.Sh(fmt.Sprintf("ffmpeg -v error -f lavfi -i testsrc2=size=320x180:rate=25 -f lavfi -i sine=sample_rate=48000 -t %d "+
		"-c:v libx264 -preset ultrafast -pix_fmt yuv420p -c:a aac -aac_coder fast %q", seconds, name))
}
