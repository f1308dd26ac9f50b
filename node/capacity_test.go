package node

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/node/config"
)

// What the config says of clients holds at the listener, changes with a reload,
// and what was asked before the reload is not forgotten.
func TestReloadChangesClientLimits(t *testing.T) {
	url, _ := webServer(t, "here")
	cfg := edgeConfig(url)
	cfg.Clients.Rate, cfg.Clients.Burst = 1, 5
	src := &rereader{cfg: cfg}
	e := startEdge(t, cfg, func(o *Options[config.Edge]) { o.Reread = src.read })
	target := "http://" + e.Addrs().Viewers + "/live/a.ts"
	began := time.Now()
	allowed := func() int { return cfg.Clients.Burst + 1 + int(time.Since(began).Seconds()) } // of the rate, since it began
	burst := func() (served, refused int) {
		t.Helper()
		for range 30 {
			switch code, body := ask(t, "GET", target); code {
			case 200:
				served++
			case 429:
				refused++
				if !strings.Contains(body, "rate_address") {
					t.Error(body)
				}
			default:
				t.Errorf("%d %s", code, body)
			}
		}
		return served, refused
	}
	first, refused := burst()
	if first < 5 || first > allowed() {
		t.Errorf("%d served, %d refused", first, refused)
	}
	if n := e.counter(t, "weir_edge_refused_total", "reason", "rate_address"); n != float64(refused) {
		t.Errorf("%v counted of %d", n, refused)
	}
	set := func(f func(*config.Edge)) {
		t.Helper()
		src.set(f)
		done, err := e.Reload()
		if err != nil || len(done.Restart) > 0 {
			t.Fatal(done, err)
		}
	}
	set(func(c *config.Edge) { c.Log.Requests = true }) // another listener in the place of the first
	if served, _ := burst(); first+served > allowed() {
		t.Errorf("a reload gave requests for nothing: %d and %d were served", first, served)
	}
	set(func(c *config.Edge) { c.Clients.Exempt = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} })
	if served, _ := burst(); served != 30 {
		t.Errorf("%d of 30 of an exempt address are served", served)
	}
	set(func(c *config.Edge) { c.Clients.Exempt, c.Clients.Rate, c.Clients.Connections = nil, 0, 2 })
	eventually(t, "a third connection is refused", func() bool {
		var conns []net.Conn
		defer func() {
			for _, c := range conns {
				_ = c.Close()
			}
		}()
		for range 2 {
			c, err := net.Dial("tcp", e.Addrs().Viewers)
			if err != nil {
				t.Fatal(err)
			}
			conns = append(conns, c)
			fmt.Fprintf(c, "GET /live/a.ts HTTP/1.1\r\nHost: x\r\n\r\n")
			if resp, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || resp.StatusCode != 200 {
				return false // one of before is still there
			}
		}
		code, _, err := try("GET", target)
		return code == 503 || err != nil
	})
	if n := e.counter(t, "weir_http_connections_refused_total", "listener", "viewers", "reason", "address"); n == 0 {
		t.Error("not counted")
	}
}

// A line that is full serves those who watch; whoever comes is told so, and the
// operator sees it.
func TestOverloadRefusesNewSessionsFirst(t *testing.T) {
	tier.Long(t)
	url, _ := webServer(t, strings.Repeat("x", 25<<10))
	cfg := edgeConfig(url)
	cfg.Overload.Bandwidth = 100 * config.KiB
	src := &rereader{cfg: cfg}
	e := startEdge(t, cfg, func(o *Options[config.Edge]) { o.Reread = src.read })
	at := "http://" + e.Addrs().Viewers
	if code, _ := ask(t, "GET", at+"/live/old/index.m3u8"); code != 200 {
		t.Fatal(code)
	}
	// As much as the line has, but not 10 % more, however long an answer takes.
	stop := make(chan struct{})
	var load sync.WaitGroup
	load.Go(func() {
		tick := time.NewTicker(250 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-stop:
				return
			case <-tick.C:
				load.Go(func() { _, _, _ = try("GET", at+"/live/old/hi/seg.ts") })
			}
		}
	})
	i := 0
	eventually(t, "a new session is refused, and the running one is not", func() bool {
		i++ // HEAD, because those who come must not fill the line themselves
		code, _, err := try("HEAD", fmt.Sprintf("%s/live/new%d/index.m3u8", at, i))
		if err != nil || code != 503 {
			return false
		}
		code, _, err = try("HEAD", at+"/live/old/index.m3u8")
		return err == nil && code == 200
	})
	if n := e.counter(t, "weir_edge_shed_total", "priority", "joining"); n == 0 {
		t.Error("not counted")
	}
	eventually(t, "the metrics say that the line is full", func() bool {
		return e.counter(t, "weir_edge_overload_level") >= 3 && e.counter(t, "weir_edge_load_ratio", "limit", "bandwidth") >= 0.8
	})
	if code, body := ask(t, "GET", "http://"+e.Addrs().Admin+"/debug/overload"); code != 200 || !strings.Contains(body, `"joining"`) {
		t.Errorf("%d %s", code, body)
	}
	if !strings.Contains(e.log.String(), "overload: refusing more") {
		t.Error("the log says nothing")
	}
	close(stop)
	load.Wait()
	eventually(t, "new sessions are served again", func() bool {
		code, _, err := try("HEAD", at+"/live/late/index.m3u8")
		return err == nil && code == 200
	})
}

// What is not configured follows from what is.
func TestUsageHasTheLimitsOfTheConfig(t *testing.T) {
	url, _ := webServer(t, "here")
	cfg := edgeConfig(url)
	cfg.Fetch.Connections, cfg.Limits.Connections = 50, 400
	e := startEdge(t, cfg)
	_, text := ask(t, "GET", "http://"+e.Addrs().Admin+"/debug/overload")
	for _, want := range []string{`"max_requests": 400`, `"max_fills": 50`, `"max_held": 67108864`, `"max_rate": 0`} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is not in %s", want, text)
		}
	}
}
