package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/playlist"
)

// TestTheComposeFilePlays brings docker-compose.yml up from images built on
// this machine, without a registry: the same file an operator starts with
// "docker compose up", all services but Grafana. A viewer of any of the three
// edges sees the test channel, also while either origin is dead, and Prometheus
// sees every node. Then the same project becomes a fleet.
func TestTheComposeFilePlays(t *testing.T) {
	story(t, tier.Deploy, tier.Timing)
	awaitTurnForEngine(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience(330*time.Second))
	defer cancel()
	engine := startEngine(t, ctx)
	c := newComposition(t, ctx, engine)

	playlists := make([]string, len(c.edges))
	for i, edge := range c.edges {
		playlists[i] = fmt.Sprintf("http://127.0.0.1:%s/t/%s/live/test/index.m3u8", edge, c.token)
		c.eventually(60*time.Second, "a playlist at edge "+edge, func() error {
			body, err := c.fetch(ctx, playlists[i])
			if err == nil && strings.Count(body, "#EXT-X-STREAM-INF") != 3 {
				err = fmt.Errorf("not three renditions yet:\n%s", body)
			}
			return err
		})
	}
	if _, err := c.fetch(ctx, fmt.Sprintf("http://127.0.0.1:%s/live/test/index.m3u8", c.edges[0])); err == nil || !strings.Contains(err.Error(), "403") {
		t.Errorf("without a token an edge says %v, want a 403", err)
	}

	watch := func(list, seconds string) {
		t.Helper()
		cmd := exec.CommandContext(ctx, "ffmpeg", "-nostdin", "-v", "error", "-xerror", "-i", list, "-t", seconds, "-f", "null", "-")
		if out, err := cmd.CombinedOutput(); err != nil || len(bytes.TrimSpace(out)) > 0 {
			t.Errorf("ffmpeg played %s: %v\n%s", masked(list, c.token), err, masked(string(out), c.token))
		}
	}
	watch(playlists[0], "10")
	watch(playlists[1], "2")
	watch(playlists[2], "2")

	// Each origin is killed in turn, and the other goes on with its numbers.
	for _, origin := range []string{"origin1", "origin2"} {
		c.eventually(40*time.Second, "the origins in sync", func() error { return c.inSync(ctx) })
		c.must(c.compose(ctx, "kill", origin))
		began := time.Now()
		was, err := c.newest(ctx, playlists[0])
		if err != nil {
			t.Fatal(err)
		}
		var is listedSegment
		c.eventually(20*time.Second, "the channel to go on without "+origin, func() (err error) {
			if is, err = c.newest(ctx, playlists[0]); err == nil && is.number < was.number+2 {
				err = fmt.Errorf("it is at %v, before it was at %v", is, was)
			}
			return err
		})
		if most := max(15, uint64(time.Since(began).Seconds())+2); is.number > was.number+most { // no segment is shorter than a second
			t.Errorf("without %s the channel jumped from %v to %v", origin, was, is)
		}
		c.must(c.compose(ctx, "start", origin))
	}
	c.eventually(40*time.Second, "the origins in sync", func() error { return c.inSync(ctx) })

	// The origins' containers are others, their volumes are the same: the channel goes on.
	was, err := c.newest(ctx, playlists[0])
	if err != nil {
		t.Fatal(err)
	}
	c.must(c.compose(ctx, "up", "-d", "--no-build", "--force-recreate", "--no-deps", "origin1", "origin2"))
	c.eventually(40*time.Second, "the channel to go on from the origins' volumes", func() error {
		is, err := c.newest(ctx, playlists[0])
		if err == nil && is.number <= was.number+10 {
			err = fmt.Errorf("it is at %v, before it was at %v", is, was)
		}
		return err
	})
	past := strings.TrimSuffix(playlists[0], "index.m3u8") + was.date.UTC().Format("@20060102T150405Z") + "/144p/index.m3u8"
	c.eventually(20*time.Second, "the DVR from before", func() error {
		text, err := c.fetch(ctx, past)
		if err == nil && !strings.Contains(text, was.name) {
			err = fmt.Errorf("%s is not in\n%s", was.name, text)
		}
		return err
	})

	c.eventually(40*time.Second, "six nodes up in Prometheus", func() error { return c.nodesUp(ctx, 6) })

	// The first origin back lists gaps for numbers that the other may have used, and for the time in which no upload
	// reached either. The alert for each of these reasons fires if and only if they exceed its threshold, and no other does.
	var aboutSpeed int
	c.eventually(20*time.Second, "alerts that agree with the outage's gaps", func() error {
		var want []string
		for _, reason := range []string{"restart", "silence"} {
			gaps, err := c.value(ctx, fmt.Sprintf(`max(increase(weir_origin_gaps_total{reason=%q}[5m]))`, reason))
			if err != nil {
				return err
			}
			if gaps > 3 {
				want = append(want, "WeirGaps "+reason)
			}
		}
		firing, err := c.alerts(ctx)
		if err != nil {
			return err
		}
		rest := slices.DeleteFunc(slices.Clone(firing), judgesSpeed)
		slices.Sort(rest)
		if !slices.Equal(rest, want) {
			return fmt.Errorf("%q fire, want %q", firing, want)
		}
		aboutSpeed = len(firing) - len(rest)
		return nil
	})
	tier.AtMost(t, "alerts about speed", aboutSpeed, 0)

	c.becomesAFleet(ctx, playlists) // here, since it has the images and two engines cannot share their networks
}

// A composition is the compose file, up.
type composition struct {
	t          *testing.T
	engine     *engine
	dir        string
	env        []string
	compose    func(ctx context.Context, args ...string) *exec.Cmd
	edges      []string // host ports
	prometheus string
	admin      string // edge1's
	adminToken string
	token      string
	awaited    string // and why it did not come, for the end of a long log
}

func newComposition(t *testing.T, ctx context.Context, e *engine) *composition {
	dir := t.TempDir()
	c := &composition{t: t, engine: e, dir: dir}
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}

	// The binary, and the keys it makes.
	bin := filepath.Join(dir, "context", "bin", "weir")
	c.must(exec.CommandContext(ctx, "install", "-D", weirBinary, bin))
	keys := filepath.Join(dir, "keys")
	c.must(exec.CommandContext(ctx, filepath.Join(root, "deploy/compose/keygen"), bin, keys))
	token, err := os.ReadFile(filepath.Join(keys, "token"))
	if err != nil {
		t.Fatal(err)
	}
	adminToken, err := os.ReadFile(filepath.Join(keys, "admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	c.token, c.adminToken = strings.TrimSpace(string(token)), string(adminToken)

	// The configs, with the keys where they lie here.
	for _, name := range []string{"origin.yaml", "encoder.yaml", "edge.yaml"} {
		text, err := os.ReadFile(filepath.Join(root, "deploy/compose", name))
		if err != nil {
			t.Fatal(err)
		}
		copied := filepath.Join(dir, name)
		if err := os.WriteFile(copied, bytes.ReplaceAll(text, []byte("/run/secrets"), []byte(keys)), 0o600); err != nil {
			t.Fatal(err)
		}
		c.must(exec.CommandContext(ctx, bin, "check", copied))
	}

	// The images: what FFmpeg and Prometheus of this machine are linked with,
	// a shell and mkdir, then the Dockerfile of the repository upon it.
	c.closure(ctx, "weir-e2e-base", "ffmpeg")
	c.closure(ctx, "weir-e2e-prometheus", "prometheus")
	e.build(ctx, c, "-f", filepath.Join(root, "Dockerfile"), "--target", "local",
		"--build-arg", "BASE="+e.tag("weir-e2e-base"), "-t", e.tag("weir-e2e"), filepath.Join(dir, "context"))

	var ports []string
	for _, port := range testport.Reserve(t, "", 8) {
		ports = append(ports, fmt.Sprint(port))
	}
	c.edges, c.prometheus, c.admin = ports[:3], ports[3], ports[5]
	c.env = append(os.Environ(), e.env...)
	c.env = append(c.env, "WEIR_KEYS="+keys, "WEIR_IMAGE="+e.tag("weir-e2e"), "PROMETHEUS_IMAGE="+e.tag("weir-e2e-prometheus"),
		"EDGE1_PORT="+ports[0], "EDGE2_PORT="+ports[1], "EDGE3_PORT="+ports[2], "PROMETHEUS_PORT="+ports[3], "INGEST_PORT="+ports[4],
		"ADMIN_PORT="+ports[5], "INGEST2_PORT="+ports[6], "COMPOSE_PROJECT_NAME="+e.project, "COMPOSE_HTTP_TIMEOUT=120")
	if os.Getuid() != 0 {
		c.env = append(c.env, fmt.Sprintf("WEIR_USER=%d:%d", os.Getuid(), os.Getgid()))
	}
	c.env = append(c.env, "COMPOSE_FILE=docker-compose.yml", "POSTGRES_IMAGE="+e.tag("weir-e2e-postgres"), "INGEST3_PORT="+ports[7])
	c.compose = func(ctx context.Context, args ...string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, e.compose[0], slices.Concat(e.compose[1:], args)...)
		cmd.Dir, cmd.Env = root, c.env
		return cmd
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience(60*time.Second))
		defer cancel()
		if t.Failed() {
			out, _ := c.compose(ctx, "logs", "--no-color", "--tail=40").CombinedOutput()
			t.Logf("the containers said:\n%s\nthe test last waited for %s", masked(string(out), c.token), c.awaited)
		}
		if out, err := c.compose(ctx, "down", "-v", "-t", "3").CombinedOutput(); err != nil {
			t.Errorf("compose down: %v\n%s", err, out)
		}
	})
	c.must(c.compose(ctx, "up", "-d", "--no-build", "origin1", "origin2", "encoder", "edge1", "edge2", "edge3", "prometheus"))
	return c
}

// A listedSegment is a segment of a channel.
type listedSegment struct {
	name   string
	number uint64
	date   time.Time
}

// newest returns the last segment that a channel lists.
func (c *composition) newest(ctx context.Context, multivariant string) (p listedSegment, err error) {
	text, err := c.fetch(ctx, strings.TrimSuffix(multivariant, "index.m3u8")+"144p/index.m3u8")
	if err != nil {
		return p, err
	}
	m, err := playlist.ParseMedia([]byte(text))
	if err != nil || len(m.Segments) == 0 {
		return p, fmt.Errorf("%w in\n%s", err, text)
	}
	last := m.Segments[len(m.Segments)-1]
	return listedSegment{last.URI, m.MediaSequence + uint64(len(m.Segments)) - 1, last.ProgramDateTime}, nil
}

func (c *composition) must(cmd *exec.Cmd) {
	c.t.Helper()
	began := time.Now()
	out, err := cmd.CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", strings.Join(cmd.Args, " "), err, out)
	}
	c.t.Logf("%s: %.1f s", filepath.Base(cmd.Path), time.Since(began).Seconds())
}

// closure builds an image of one program of this machine: the program, a
// shell, and the libraries that the two are linked with. Nodes that run on it ignore a busy machine.
func (c *composition) closure(ctx context.Context, image, program string) {
	c.t.Helper()
	dir := filepath.Join(c.dir, image)
	script := `set -eu
		mkdir -p "$1/rootfs/lib" "$1/rootfs/bin"
		cp -L "$2" /bin/sh /bin/mkdir "$1/rootfs/bin/"
		ldd "$2" /bin/sh /bin/mkdir | awk '/=> \//{print $3}' | sort -u | xargs -I{} cp -L {} "$1/rootfs/lib/"
		loader=$(ldd /bin/sh | awk '/^\t\/.*ld-/{print $1}')
		mkdir -p "$1/rootfs$(dirname "$loader")"
		cp -L "$loader" "$1/rootfs$loader"
		printf 'FROM scratch\nENV PATH=/usr/local/bin:/usr/bin:/bin %s=1\nCOPY rootfs /\nENTRYPOINT ["%s"]\n' \
			"$4" "$3" >"$1/Dockerfile"`
	path, err := exec.LookPath(program)
	if err != nil {
		c.t.Fatal(err)
	}
	c.must(exec.CommandContext(ctx, "sh", "-c", script, "sh", dir, path, program, tier.IgnoreMachineKey))
	c.engine.build(ctx, c, "-t", c.engine.tag(image), dir)
}

// eventually polls until ok has no error, and fails the test with its last one.
func (c *composition) eventually(within time.Duration, what string, ok func() error) {
	c.t.Helper()
	began, within := time.Now(), patience(within)
	for {
		err := ok()
		c.awaited = masked(fmt.Sprintf("%s: %.600v", what, err), c.token)
		switch {
		case err == nil:
			c.t.Logf("%s after %.1f s", what, time.Since(began).Seconds())
			return
		case time.Since(began) > within:
			c.t.Fatalf("no %s within %v: %s", what, within, masked(err.Error(), c.token))
		}
		time.Sleep(500 * time.Millisecond) // a real clock: there are processes behind it
	}
}

func (c *composition) query(ctx context.Context, path string, into any) error {
	body, err := c.fetch(ctx, "http://127.0.0.1:"+c.prometheus+path)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(body), into)
}

// inSync checks that both origins have caught up and get the encoder's pushes, as the operator's page shows them.
func (c *composition) inSync(ctx context.Context) error {
	body, err := c.fetch(ctx, "http://127.0.0.1:"+c.admin+"/api/v1/origins", "Bearer "+c.adminToken)
	if err == nil && (strings.Count(body, `"in_sync"`) != 2 || strings.Count(body, `"health": "healthy"`) != 4) {
		err = errors.New(body)
	}
	return err
}

// nodesUp checks that Prometheus scrapes n nodes and finds metrics of ours in each.
func (c *composition) nodesUp(ctx context.Context, n int) error {
	for _, expr := range []string{`count(up == 1)`, `count(count by (instance) (weir_http_requests_total or weir_encoder_inputs_ready))`} {
		got, err := c.value(ctx, expr)
		if err != nil {
			return err
		}
		if got != float64(n) {
			return fmt.Errorf("%s is %v, want %d", expr, got, n)
		}
	}
	return nil
}

// value has Prometheus evaluate an expression that yields one series.
func (c *composition) value(ctx context.Context, expr string) (float64, error) {
	var answer struct {
		Data struct {
			Result []struct{ Value [2]any }
		}
	}
	if err := c.query(ctx, "/api/v1/query?query="+url.QueryEscape(expr), &answer); err != nil {
		return 0, err
	}
	r := answer.Data.Result
	if len(r) != 1 {
		return 0, fmt.Errorf("%s is %v, want one series", expr, r)
	}
	return strconv.ParseFloat(fmt.Sprint(r[0].Value[1]), 64)
}

// alerts returns those that fire, each with its reason if it has one. It is an error if Prometheus cannot evaluate a rule.
func (c *composition) alerts(ctx context.Context) (firing []string, err error) {
	var answer struct {
		Data struct {
			Groups []struct {
				Rules []struct {
					Name, Health, LastError string
					Alerts                  []struct {
						State  string
						Labels struct{ Reason string }
					}
				}
			}
		}
	}
	if err := c.query(ctx, "/api/v1/rules", &answer); err != nil {
		return nil, err
	}
	if len(answer.Data.Groups) == 0 {
		return nil, errors.New("no rules are loaded")
	}
	for _, g := range answer.Data.Groups {
		for _, r := range g.Rules {
			if r.Health != "ok" {
				return nil, fmt.Errorf("rule %s is %s: %s", r.Name, r.Health, r.LastError)
			}
			for _, a := range r.Alerts {
				if a.State == "firing" {
					firing = append(firing, strings.TrimSpace(r.Name+" "+a.Labels.Reason))
				}
			}
		}
	}
	return firing, nil
}

// judgesSpeed reports whether an alert says that the machine is too slow.
func judgesSpeed(alert string) bool {
	return slices.Contains([]string{"WeirEncoderSlow", "WeirEncoderDropsFrames", "WeirPartsLate", "WeirStoreSlow"}, alert)
}

func (c *composition) fetch(ctx context.Context, url string, authorization ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience(5*time.Second))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	req.Header["Authorization"] = authorization
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, body)
	}
	return string(body), err
}

func masked(s, token string) string { return strings.ReplaceAll(s, token, "***") }
