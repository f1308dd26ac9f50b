package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// A grownHouse is a weir serve with a second edge and a second origin, whose files are copies as the manual has them. It has
// the encrypted channel news, the encrypted video tone and the subscriber ann.
type grownHouse struct {
	*house
	origins []string
}

// fromServe are the files that the other nodes get.
var fromServe = map[string][]string{"edge2": {"pull.key", "links.pub.pem", "subscribers.secret"}, "origin2": {"pull.key", "subscribers.secret"}}

func growHouse(t *testing.T) grownHouse {
	tier.Need(t, "ffmpeg")
	h := grownHouse{house: &house{t: t, dir: t.TempDir(), admin: map[string]string{}, nodes: map[string]*process{}}}
	h.file("admin.token", "e2e-admin-token-0123456789\n")
	h.file("peer.key", "e2e-peer-key-0123456789abcdef0123456789\n")
	h.file("cluster.key", "e2e-cluster-secret-0123456789abcdef\n")
	h.file("edge2.cluster.key", "e2e-cluster-secret-0123456789abcdef\n")
	port := testport.Loopback(t, 15)
	origins, links, gossip := [2]string{port(), port()}, [2]string{port(), port()}, [2]string{port(), port()}
	for _, name := range []string{"serve", "edge2", "origin2"} {
		h.admin[name] = "http://" + port()
	}
	h.admin["origin"] = h.admin["serve"]
	h.edges, h.origins = []string{"http://" + port(), "http://" + port()}, []string{"http://" + origins[0], "http://" + origins[1]}
	address := func(url string) string { return strings.TrimPrefix(url, "http://") }
	const channels = `{defaults: {dvr: 1h, preset: ultrafast, segment_duration: 2s, stall: 10m}, news: {input: ["test:160x90@10"], ladder: [90p], encryption: aes-128}}`
	h.file("weir.yaml", fmt.Sprintf(`
state: state
ports: {http: %s, admin: %s, ingest: %s, rtmp: none, srt: none}
origin:
  listen: %s
  peer: {listen: %s, origins: [%s], key_file: peer.key}
  store: {keep_free: 16MiB}
  encoder: {hardware: off}
  vod: {preset: ultrafast, segment: 2s, ladder: [90p], encryption: cbcs}
  channels: %s
edge:
  name: serve
  origins: [%s]
  cluster: {bind: %s, advertise: %[9]s, peers: %s, secret_file: cluster.key}
  admin: {token_file: admin.token}
  drain: {delay: 0s}
  %s`, address(h.edges[0]), address(h.admin["serve"]), port(), origins[0], links[0], links[1], channels, h.origins[1], gossip[0], port(), patientFetch()))
	h.file("origin2.yaml", fmt.Sprintf(`
listen: %s
access: {mode: pull-key, keys_file: origin2.pull.key}
ingest: {listen: %s, require_key: true}
peer: {listen: %s, origins: [%s], key_file: peer.key}
subscribers: {secret_file: origin2.subscribers.secret}
store: {dir: origin2, keep_free: 16MiB}
encoder: {hardware: off}
vod: {encryption: cbcs}
channels: {defaults: {dvr: 1h}, news: {encryption: aes-128}} # it only follows, also if a busy machine delays its peer
admin: {listen: %s, token_file: admin.token}
drain: {delay: 0s}
`, origins[1], port(), links[1], links[0], address(h.admin["origin2"])))
	h.file("edge2.yaml", fmt.Sprintf(`
listen: %s
name: edge2
origins: [%s, %s]
origin_key_file: edge2.pull.key
tokens: {keys: [{id: links, alg: ES256, file: edge2.links.pub.pem}]}
subscribers: {secret_file: edge2.subscribers.secret}
xtream: {serve: true}
cluster: {bind: %s, advertise: %[4]s, peers: %s, join: [%s], secret_file: edge2.cluster.key, state_dir: edge2}
admin: {listen: %s, token_file: admin.token}
drain: {delay: 0s}
`, address(h.edges[1]), h.origins[1], h.origins[0], gossip[1], port(), gossip[0], address(h.admin["edge2"]))+patientFetch())

	h.run("serve", "serve", "--config", filepath.Join(h.dir, "weir.yaml"))
	h.eventually(20*time.Second, "the keys of weir serve", func() error { _, err := os.Stat(filepath.Join(h.dir, "state/keys/links.pem")); return err })
	for node, files := range fromServe {
		for _, name := range files {
			h.file(node+"."+name, h.read("state/keys/"+name))
		}
		h.run(node, strings.TrimSuffix(node, "2"), "--config", filepath.Join(h.dir, node+".yaml"))
	}
	h.awaitWhole()
	h.addTone("tone", 6)
	h.bill()
	h.token = h.newToken()
	h.awaitListed("news", 3)
	return h
}

func (h grownHouse) read(name string) string {
	h.t.Helper()
	text, err := os.ReadFile(filepath.Join(h.dir, name))
	if err != nil {
		h.t.Fatal(err)
	}
	return string(text)
}

// awaitWhole waits until the edges and the origins have found each other.
func (h grownHouse) awaitWhole() {
	h.t.Helper()
	for name, has := range map[string][]string{"serve": {`"members":2`, "in_sync"}, "edge2": {`"members":2`}, "origin2": {"in_sync"}} {
		h.eventually(30*time.Second, name+" ready", func() error {
			text, err := h.get(h.admin[name] + "/-/ready")
			for _, word := range has {
				if err == nil && !strings.Contains(strings.ReplaceAll(text, " ", ""), word) {
					return fmt.Errorf("no %s in %s", word, text)
				}
			}
			return err
		})
	}
}

func (h grownHouse) api() *api.Client {
	h.t.Helper()
	client, err := api.New(api.Options{URL: h.admin["serve"], Token: strings.TrimSpace(h.read("admin.token")), Timeout: patience(time.Second)})
	if err != nil {
		h.t.Fatal(err)
	}
	return client
}

// bill sends what a billing system sends about ann each month.
func (h grownHouse) bill() {
	h.t.Helper()
	if _, err := h.api().Subscriber(h.t.Context(), http.MethodPut, "ann", api.SubscriberRequest{Password: new("tulips")}); err != nil {
		h.t.Fatal(err)
	}
}

func (h grownHouse) newToken() string {
	h.t.Helper()
	link, err := h.api().MakeLink(h.t.Context(), api.LinkRequest{All: true})
	if err != nil {
		h.t.Fatal(err)
	}
	urls, _ := json.Marshal(link.URLs)
	return regexp.MustCompile(`eyJ[\w-]+\.[\w-]+\.[\w-]+`).FindString(string(urls))
}

// linkAfter runs a command about ann, and returns the path of her link once both edges know it.
func (h grownHouse) linkAfter(verb string) string {
	h.t.Helper()
	link := regexp.MustCompile(`/s/[a-z]{14}`).FindString(h.operate("subscribers", verb, "ann"))
	for _, edge := range h.edges {
		h.awaitStatus(edge+link+"/live/news/index.m3u8", "", http.StatusOK)
	}
	return link
}

// secret runs weir secret against a node.
func (h grownHouse) secret(node string, args ...string) {
	h.t.Helper()
	flags := []string{"--admin", h.admin[node], "--admin-token", filepath.Join(h.dir, "admin.token")}
	h.t.Log(h.weir(slices.Concat([]string{"secret"}, args, flags)...))
}

func fetchWithKey(ctx context.Context, url, pullKey string) (status int, body string, _ error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, "", err
	}
	if pullKey != "" {
		req.Header.Set("Weir-Pull-Key", pullKey)
	}
	resp, err := (&http.Client{Timeout: patience(15 * time.Second)}).Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text), err
}

func (h grownHouse) awaitStatus(url, pullKey string, want int) {
	h.t.Helper()
	h.eventually(20*time.Second, fmt.Sprint(want, " for ", maskedText(url)), func() error {
		status, body, err := fetchWithKey(h.t.Context(), url, pullKey)
		if err == nil && status != want {
			return fmt.Errorf("%d %.200s", status, body)
		}
		return err
	})
}

var listedURI = regexp.MustCompile(`(?m)^#EXT-X-(?:KEY|MAP):.*URI="([^"]+)"|^([^#\s].*)$`)

// listedBy returns the URLs that a playlist names: variants, or else keys, init segments and segments.
func listedBy(ctx context.Context, address string) (all []string, _ error) {
	status, text, err := fetchWithKey(ctx, address, "")
	if err != nil || status != http.StatusOK {
		return nil, fmt.Errorf("%s: %d %.200s, %v", maskedText(address), status, text, err)
	}
	base, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	for _, m := range listedURI.FindAllStringSubmatch(text, -1) {
		if u, err := base.Parse(m[1] + m[2]); err == nil && u.Scheme == "http" {
			all = append(all, u.String())
		}
	}
	return all, nil
}

// filesOf returns what the first variant of a title lists.
func filesOf(ctx context.Context, title string) ([]string, error) {
	variants, err := listedBy(ctx, title+"/index.m3u8")
	if err != nil || len(variants) == 0 {
		return nil, fmt.Errorf("no variant: %v", err)
	}
	return listedBy(ctx, variants[0])
}

// A household watches the channel and the video on both edges, and fails the test at any request that fails. It loads the
// video's playlist only once, as players do.
type household struct {
	h        grownHouse
	segments [2]atomic.Int64 // of the channel, by edge
	leave    func()
}

func (h grownHouse) watchBy(link string) *household {
	v := &household{h: h}
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	for i, edge := range h.edges {
		watching.Go(func() {
			if err := v.watch(ctx, edge+link, &v.segments[i]); ctx.Err() == nil {
				h.t.Errorf("a viewer of edge %d: %v", i+1, err)
			}
		})
	}
	v.leave = func() { cancel(); watching.Wait() }
	h.t.Cleanup(v.leave)
	v.watchesOn()
	return v
}

func (v *household) watch(ctx context.Context, base string, segments *atomic.Int64) error {
	video, err := filesOf(ctx, base+"/vod/tone")
	if err != nil {
		return err
	}
	seen := map[string]bool{}
	for turn := 0; ; turn++ {
		live, err := filesOf(ctx, base+"/live/news")
		if err != nil {
			return err
		}
		for _, file := range append(live[max(0, len(live)-4):], video[turn%len(video)]) {
			if status, body, err := fetchWithKey(ctx, file, ""); err != nil || status != http.StatusOK {
				return fmt.Errorf("%s: %d %.200s, %v", maskedText(file), status, body, err)
			}
		}
		if last := live[len(live)-1]; !seen[last] {
			seen[last] = true
			segments.Add(1)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// watchesOn waits until two more segments have come from each edge.
func (v *household) watchesOn() {
	v.h.t.Helper()
	for i := range v.segments {
		before := v.segments[i].Load()
		v.h.eventually(20*time.Second, "more segments", func() error {
			if v.segments[i].Load() < before+2 && !v.h.t.Failed() {
				return fmt.Errorf("edge %d has none", i+1)
			}
			return nil
		})
	}
	if v.h.t.Failed() {
		v.h.t.FailNow()
	}
}

// The steps share one service, so that each also shows that the secrets before it have reached all nodes.
func TestEachSecretIsReplacedWhileViewersWatch(t *testing.T) {
	story(t, tier.Edge, tier.Origin)
	h := growHouse(t)
	firstToken, firstLink := "/t/"+h.token, h.linkAfter("show")
	byToken, byLink := h.watchBy(firstToken), h.watchBy(firstLink)
	player := launch(t, "ffmpeg watching", smokeFFmpeg("-v warning -xerror -i "+h.url(1, "news")+" -progress pipe:1 -f null -"))
	refused := func(path string) {
		t.Helper()
		for _, edge := range h.edges {
			h.awaitStatus(edge+path, "", http.StatusForbidden)
		}
	}

	firstKey := strings.Fields(h.read("state/keys/pull.key"))[1]
	h.secret("edge2", "replace", "pull", "--grace", "1h")
	h.eventually(20*time.Second, "a warning of a client with the former pull key", func() error {
		if status, _, err := fetchWithKey(t.Context(), h.origins[1]+"/live/news/index.m3u8", firstKey); status != http.StatusOK {
			t.Fatalf("the former pull key does not count: %d, %v", status, err)
		}
		if text, err := h.get(h.admin["origin2"] + "/-/ready"); !strings.Contains(text, "still sends the former pull key") {
			return fmt.Errorf("%s, %v", text, err)
		}
		return nil
	})
	h.secret("edge2", "end", "pull")
	for _, origin := range h.origins {
		h.awaitStatus(origin+"/live/news/index.m3u8", firstKey, http.StatusForbidden)
	}
	byToken.watchesOn()

	firstCluster := h.read("cluster.key")
	h.secret("origin2", "replace", "subscribers", "--grace", "1h") // it reaches the second edge through weir serve
	h.secret("serve", "replace", "cluster", "--grace", "20s")
	h.secret("serve", "replace", "links", "--grace", "1h")
	firstVideo, err := filesOf(t.Context(), h.edges[1]+firstToken+"/vod/tone")
	if err != nil {
		t.Fatal(err)
	}
	h.secret("serve", "replace", "content", "--grace", "1h")
	for _, edge := range h.edges {
		h.eventually(30*time.Second, "new players get the video under a new key", func() error {
			files, err := filesOf(t.Context(), edge+firstToken+"/vod/tone")
			if err == nil && filepath.Base(files[len(files)-1]) == filepath.Base(firstVideo[len(firstVideo)-1]) {
				return fmt.Errorf("it lists %s", maskedText(files[len(files)-1]))
			}
			return err
		})
	}
	h.eventually(30*time.Second, "the former secret of the cluster ends", func() error {
		if list := h.operate("secret", "list"); regexp.MustCompile(`cluster .* until`).MatchString(list) {
			return fmt.Errorf("%s", list)
		}
		return nil
	})
	byToken.watchesOn()
	byLink.watchesOn()
	played := regexp.MustCompile(`frame=\d+`).FindAllString(player.tail(4<<20), -1)
	h.eventually(20*time.Second, "FFmpeg plays on", func() error {
		if now := regexp.MustCompile(`frame=\d+`).FindAllString(player.tail(4<<20), -1); len(played) == 0 || now[len(now)-1] == played[len(played)-1] {
			return fmt.Errorf("it says %s", player.tail(500))
		}
		return nil
	})
	if trouble := regexp.MustCompile(`(?i).*(error|failed|unable).*`).FindString(player.tail(4 << 20)); trouble != "" {
		t.Errorf("FFmpeg says: %s", trouble)
	}

	secondToken, secondLink := "/t/"+h.newToken(), h.linkAfter("show")
	later := []*household{h.watchBy(secondToken), h.watchBy(secondLink)}
	byToken.leave()
	byLink.leave()
	player.kill()
	for _, name := range []string{"links", "subscribers", "content"} {
		h.secret("serve", "end", name)
	}
	refused(firstToken + "/live/news/index.m3u8")
	refused(firstLink + "/live/news/index.m3u8")
	_, lastSegment, _ := strings.Cut(firstVideo[len(firstVideo)-1], firstToken)
	refused(secondToken + lastSegment)
	_, videoKey, _ := strings.Cut(firstVideo[0], firstToken)
	h.awaitStatus(h.edges[1]+secondToken+videoKey, "", http.StatusNotFound)
	later[0].watchesOn()
	later[1].watchesOn()
	later[1].leave()

	thirdLink := h.linkAfter("new-link")
	h.bill()
	refused(secondLink + "/live/news/index.m3u8")
	later[0].leave()

	// The files have the new secrets, and one that gets its former secret back changes nothing.
	for node, files := range fromServe {
		for _, name := range files {
			if h.read(node+"."+name) != h.read("state/keys/"+name) {
				t.Errorf("%s of %s differs from that of weir serve", name, node)
			}
		}
	}
	h.nodes["edge2"].end(10 * time.Second)
	h.file("edge2.pull.key", firstKey)
	h.file("edge2.cluster.key", firstCluster)
	if out := h.weir("secret", "save", "--config", filepath.Join(h.dir, "edge2.yaml")); strings.Count(out, "has the new secret") != 2 {
		t.Errorf("weir secret save prints %s", out)
	}
	h.file("edge2.cluster.key", firstCluster)
	h.run("edge2", "edge", "--config", filepath.Join(h.dir, "edge2.yaml"))
	h.awaitWhole()
	h.watchBy(thirdLink)
	refused(firstToken + "/live/news/index.m3u8")
	for _, edge := range h.edges {
		if _, text, err := fetchWithKey(t.Context(), edge+"/player_api.php?username=ann&password=tulips", ""); !strings.Contains(text, `"auth":1`) {
			t.Errorf("the password no longer works: %.200s, %v", text, err)
		}
	}
}
