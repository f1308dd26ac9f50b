package main

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/node"
	"weir/node/config"
)

// runPair runs the two origins of a pair. The first learns the second's port by a reload.
func runPair(t *testing.T) [2]node.Addrs {
	with := func(peer string) *config.Origin {
		return originConfig(func(c *config.Origin) {
			c.Peer = config.Peer{Listen: "127.0.0.1:0", Origins: []string{peer}, Keys: []string{strings.Repeat("k", 32)}}
			c.Channels.Defaults.Encoders = []string{"a", "b"}
			c.Channels.Defaults.ReturnAfter = time.Second
		})
	}
	var a [2]node.Addrs
	first, err := node.NewOrigin(node.Options[config.Origin]{Config: with(unusedAddr(t)), Reread: func() (*config.Origin, error) { return with(a[1].Peers), nil }})
	a[0] = running(t, first, err)
	second, err := node.NewOrigin(node.Options[config.Origin]{Config: with(a[0].Peers)})
	a[1] = running(t, second, err)
	if _, err := first.Reload(); err != nil {
		t.Fatal(err)
	}
	for _, origin := range a {
		awaitAnswer(t, "http://"+origin.Admin+"/-/ready", 200, `"in_sync"`)
	}
	return a
}

// awaitAnswer waits until a URL is answered with a status and a body that contains text.
func awaitAnswer(t *testing.T, url string, status int, text string) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		code, body := fetch(t, url)
		if code == status && strings.Contains(body, text) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("%s: want %d and %q, got %d\n%s", url, status, text, code, body)
		}
	}
}

// pushSegments pushes a segment a second as NAME@ENCODER until the test ends. Like FFmpeg it ignores refusals.
func pushSegments(t *testing.T, origin node.Addrs, name string) {
	ctx, stop := context.WithCancel(context.Background())
	send := func(file, body string) {
		req, _ := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+origin.Ingest+"/ingest/"+name+"/"+file, strings.NewReader(body))
		if resp, err := http.DefaultClient.Do(req); err == nil {
			_ = resp.Body.Close()
		}
	}
	var pushing sync.WaitGroup
	pushing.Go(func() {
		list := "#EXTM3U\n#EXT-X-TARGETDURATION:1\n"
		for n, began := 0, time.Now(); ctx.Err() == nil; n++ {
			file := fmt.Sprintf("%d.ts", n)
			list += "#EXTINF:1.0,\n" + file + "\n"
			send(file, name+" "+file)
			send("index.m3u8", list)
			select {
			case <-ctx.Done():
			case <-time.After(time.Until(began.Add(time.Duration(n+1) * time.Second))):
			}
		}
	})
	t.Cleanup(func() { stop(); pushing.Wait() })
}

// An operator need not know which origin leads: what the follower is told, the viewers of both origins get.
func TestCommandsToTheFollowerReachBothOrigins(t *testing.T) {
	tier.Long(t)
	pair := runPair(t)
	one, two := channelCommand(t, pair[0]), channelCommand(t, pair[1])
	const media = "/live/news/main/index.m3u8"
	bothAnswer := func(status int, text string) {
		t.Helper()
		for _, origin := range pair {
			awaitAnswer(t, "http://"+origin.Viewers+media, status, text)
		}
	}
	pushSegments(t, pair[0], "news@a")
	bothAnswer(200, "#EXTINF") // else b may be first, and a may never get a segment on air
	pushSegments(t, pair[1], "news@b")
	one("show news", `(?s)leader +this origin\n.*\na +this origin +on air, preferred +healthy .*\nb +the other origin +standby +healthy`)
	two("show news", `(?s)leader +the other origin\n.*\na +the other origin +on air, preferred +healthy .*\nb +this origin +standby +healthy`)

	two("daterange news --id break-7 --start now --duration 1h", "Date range break-7")
	bothAnswer(200, `ID="break-7"`)

	two("switch news c", "no encoder pushes to news@c")
	two("switch news@b", "Encoder b of news")
	two("show news", `(?s)on air +encoder b \(pinned\)\n.*leader +this origin`, `because +\w`)
	one("show news", `(?s)on air +encoder b \(pinned\)\n.*leader +the other origin`)
	one("list", `encoder b \(pinned\)\n`)
	bothAnswer(200, "#EXT-X-DISCONTINUITY\n")

	// The first origin is the follower now.
	one("end news", "news is ended")
	bothAnswer(200, "#EXT-X-ENDLIST")
	one("resume news", "news is resumed")
	two("show news", `state +live\n`)
	one("switch news --auto", "news has no pinned encoder")
	one("show news", `(?s)on air +encoder a\n.*leader +this origin`)
	two("show news", `(?s)on air +encoder a\n.*leader +the other origin`)

	two("remove news", "news is removed")
	bothAnswer(410, "")
}
