package e2e

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/subscriber"
)

// With the recipes for a cache in front of an edge, a thousand subscribers cost the edge each segment once. Strangers,
// suspensions and limits of streams are enforced, and players play.
func TestAThousandSubscribersThroughACDN(t *testing.T) {
	story(t, tier.Edge)
	tier.Need(t, "mpv")
	n, weir := servedVideos(t, edgeWithCountries(t))
	weir("schedule", "set", "tv", "red", "--segment-duration", "1s")
	caches, home := cachesOfEdges(t, n), visitor{address: inGermany}

	const subscribers = 1000
	file, rows := filepath.Join(t.TempDir(), "all.csv"), "name,password,streams\n"
	for i := range subscribers {
		rows += fmt.Sprintf("viewer%d,secret12,1\n", i)
	}
	if err := os.WriteFile(file, []byte(rows), 0o600); err != nil {
		t.Fatal(err)
	}
	weir("subscribers", "import", file)
	links := make([]string, subscribers)
	for i := range links {
		s, err := n.API.Subscriber(t.Context(), http.MethodGet, fmt.Sprint("viewer", i), nil)
		if err != nil || !strings.HasPrefix(s.Link, subscriber.LinkPrefix) {
			t.Fatal(s, err)
		}
		links[i] = s.Link
	}
	home.awaits(t, n.Viewers+links[subscribers-1]+"/vod/red/index.m3u8", http.StatusOK, "")
	want := map[string]string{} // the media of a video, by their paths
	for _, s := range home.walk(t, step{address: n.Viewers + links[0] + "/vod/red/index.m3u8"}) {
		if !strings.HasSuffix(s.address, ".m3u8") {
			want[strings.TrimPrefix(s.address, n.Viewers+links[0])] = home.send(t, s.address, "").body
		}
	}
	counted := func(step string) int {
		metrics := visitor{address: "127.0.0.1", fields: []string{"Authorization", "Bearer " + n.Token}}.awaits(t, n.Admin+"/metrics", http.StatusOK, "")
		count, _ := strconv.Atoi(regexp.MustCompile(`weir_edge_cdn_segments_total\{step="` + step + `"\} (\d+)`).FindStringSubmatch(metrics.body)[1])
		return count
	}

	for i, name := range []string{"nginx", "varnish"} {
		t.Run(name, func(t *testing.T) {
			cache, delegated, filled := caches[name], counted("delegated"), counted("filled")
			var crowd sync.WaitGroup
			for some := range slices.Chunk(links, subscribers/20) {
				crowd.Go(func() {
					for _, link := range some {
						for path, body := range want {
							if r := home.send(t, cache+link+path, ""); r.StatusCode != http.StatusOK || r.body != body {
								t.Errorf("%s: %d %.80q", path, r.StatusCode, r.body)
								return
							}
						}
					}
				})
			}
			crowd.Wait()
			delegated, filled = counted("delegated")-delegated, counted("filled")-filled
			t.Logf("%d requests for %d segments: the edge has sent %d", delegated, len(want), filled)
			if len(want) < 4 || delegated != subscribers*len(want) || filled != len(want) {
				t.Errorf("the edge must admit each request, and send each segment once")
			}

			link := links[i]
			for path, body := range want {
				page := visitor{address: inGermany, fields: []string{"Range", "bytes=2-9", "Cookie", "a=b", "Origin", "https://www.example.com", "Sec-Fetch-Site", "same-site"}}
				r := page.send(t, cache+link+path, "")
				if h := r.Header; r.body != body[2:10] || h.Get("X-Cache") != "HIT" || !strings.HasPrefix(h.Get("Cache-Control"), "private, max-age=") || h.Get("Weir-Cache") != "" ||
					fmt.Sprint(h["Access-Control-Allow-Origin"], h["Access-Control-Allow-Credentials"], h["Vary"]) != "[https://www.example.com] [true] [Origin]" {
					t.Errorf("a range for a page with cookies: %d %v", r.StatusCode, h)
				}
				key := visitor{address: inGermany, fields: []string{"Weir-Cache", "ask"}}.send(t, n.Viewers+link+path, "").Header.Get("Weir-Cache")
				if r := (visitor{address: inGermany, fields: []string{"Weir-Cache", key}}).send(t, cache+path, ""); key == "" || r.StatusCode != http.StatusForbidden {
					t.Errorf("a stranger who knows the key %q: %d", key, r.StatusCode)
				}
			}

			viewer := cache + links[10+i]
			plays(t, ffmpegPlays(t, viewer+"/vod/red/index.m3u8", 3*time.Second), smokeBound, true)
			plays(t, mpvPlays(t, viewer+"/live/tv/ts.m3u8", 3*time.Second), 2*smokeBound, false)
			plays(t, ffmpegPlays(t, cache+links[20+i]+"/live/tv/index.ts", 2*time.Second), 2*smokeBound, false)

			// The cache has all that these two request, so only the edge's decisions can end one of them.
			eventually(t, 2*smokeBound, "the end of one of two streams", func() error {
				for path := range want {
					for _, v := range []visitor{home, {address: inFrance}} {
						if strings.HasPrefix(v.send(t, cache+links[30+i]+path, "").body, "subscriber_streams") {
							return nil
						}
					}
				}
				return fmt.Errorf("both go on")
			})
			weir("subscribers", "suspend", fmt.Sprint("viewer", i))
			for path := range want {
				home.awaits(t, cache+link+path, http.StatusForbidden, "subscriber_suspended")
			}
			weir("subscribers", "resume", fmt.Sprint("viewer", i))
			home.awaits(t, cache+link, http.StatusOK, "")
			links[30+i] = links[40+i] // that subscriber's stream stays refused for a while
		})
	}
}

// An edge lets a viewer pause a video for 30 minutes. By their defaults, both caches disconnect them after one.
func TestTheRecipesForAnEdgeAllowItsPauses(t *testing.T) {
	story(t, tier.Edge)
	f := func(file, setting string) {
		t.Helper()
		text, err := os.ReadFile(recipe(t, t.TempDir(), file))
		found := regexp.MustCompile(`\s` + setting + `[ =](\d+)(m?)\b`).FindStringSubmatch(string(text))
		if err != nil || found == nil {
			t.Fatalf("%s does not set %s: %v", file, setting, err)
		}
		if allowed, err := time.ParseDuration(found[1] + cmp.Or(found[2], "s")); err != nil || allowed < 30*time.Minute {
			t.Errorf("%s: %s is %s: %v", file, setting, allowed, err)
		}
	}
	f("nginx-edge.conf", "send_timeout")
	f("varnish-edge.vcl", "send_timeout")
	f("varnish-edge.vcl", "idle_send_timeout")
	f("varnish-edge.vcl", "pipe_timeout")
}
