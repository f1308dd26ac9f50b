package demo

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/web"
)

// A visitor stops the encoder on air and each origin in turn. The page's figures say who took over, and the
// channel goes on by the rules of HLS.
func TestThePairPlaysOnWhileAVisitorStopsItsParts(t *testing.T) {
	tier.Long(t)
	s := begin(t, Options{Origins: 2, Edges: 1})
	defer s.ends()
	defer s.stop()
	url := s.says(`(http://\S+/t/\S+/index\.m3u8)`)
	page := s.says(`open\s+(http://\S+)/\n`)
	if said := string(fetch(t, page+"/player/session.json")); !strings.Contains(said, `"parts":true`) {
		t.Errorf("the response to the page is %s", said)
	}
	post := func(url string) {
		t.Helper()
		resp, err := http.Post(url, "", nil)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if text, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s %s, %v", url, resp.Status, text, err)
		}
	}
	var rules bench.Rulebook
	newest := func() uint64 {
		t.Helper()
		m := media(t, url)
		for _, broken := range rules.Check(m) {
			t.Error(broken)
		}
		return m.MediaSequence + uint64(len(m.Segments))
	}
	// shows waits for a lineup, and for so many new segments.
	shows := func(pattern string, segments uint64) {
		t.Helper()
		want := newest() + segments
		for end := time.Now().Add(ample); ; time.Sleep(100 * time.Millisecond) {
			var l lineup
			if err := json.Unmarshal(fetch(t, page+partsPath), &l); err != nil {
				t.Fatal(err)
			}
			got := newest()
			if regexp.MustCompile(pattern).MatchString(l.String()) && got >= want {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("%s at segment %d, want %s at %d", l, got, pattern, want)
			}
		}
	}
	shows(`leads.* \| a on air, b stands by`, 0)
	post(s.says(`curl -X POST (\S+/origin1/stop)\n`))
	shows(`origin1 stopped, origin2 leads`, 1)
	post(page + partsPath + "/origin1/start")
	post(page + partsPath + "/a/stop")
	shows(`origin1 (follows|leads).* \| a stopped, b on air`, 1)
	post(page + partsPath + "/origin2/stop")
	shows(`origin1 leads, origin2 stopped \| a stopped, b on air`, 2)
	s.says(`\ds  (origin1 [a-z ]+, origin2 [a-z ]+ \| a [a-z ]+, b [a-z ]+) \| edges`)
}

type idle struct{}

func (idle) Run(ctx context.Context) error { <-ctx.Done(); return nil }

// Another site that the visitor has open cannot stop the demo's parts, and a part that cannot start says why.
func TestOnlyTheDemosPageStopsAPart(t *testing.T) {
	p := newPart("a", func() (runner, error) { return nil, errors.New("its port is taken") })
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- p.run(ctx, idle{}) }()
	s := &stage{encoders: []*encoder{{part: p}}}
	f := func(method, path, host, from string, status int, running bool) {
		t.Helper()
		req := &web.Request{Method: method, Path: partsPath + path, Host: cmp.Or(host, "127.0.0.1:8090")}
		if from != "" {
			req.Header.Set("Origin", from)
		}
		resp, err := s.serveParts(ctx, req)
		if err != nil {
			resp = web.ErrorResponse(err)
		}
		defer resp.Close()
		if resp.Status != status || p.running.Load() != running {
			t.Errorf("status %d (%v), running %t", resp.Status, err, p.running.Load())
		}
	}
	f("POST", "/a/start", "", "", 200, true)
	f("GET", "/a/stop", "", "", 405, true)
	f("POST", "/a/stop", "", "http://other.example", 403, true)
	f("POST", "/a/stop", "", "null", 403, true)
	f("POST", "/a/stop", "other.example:8090", "http://other.example:8090", 403, true)
	f("POST", "/c/stop", "", "", 404, true)
	f("POST", "/a/pause", "", "", 404, true)
	f("POST", "/a/stop", "localhost:8090", "http://localhost:8090", 200, false)
	f("POST", "/a/stop", "", "", 200, false)
	f("POST", "/a/start", "", "", 409, false)
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
