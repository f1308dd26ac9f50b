package trial

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
)

const subscribersSecret = "the-secret-of-the-subscribers"

// subscribersConfig returns the section that origins and edges share.
func subscribersConfig(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "subscribers.secret")
	if err := os.WriteFile(file, []byte(subscribersSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	return "subscribers: {secret_file: " + file + "}\n"
}

// clusterEdge prepares an edge that joins another, or else itself. It logs every request.
func clusterEdge(t *testing.T, name, origin, join, config string) (n *node, gossip string) {
	n = newOperable(t, "")
	port, file := testport.Loopback(t, 2), filepath.Join(n.dir, "edge.yaml")
	gossip = port()
	config += fmt.Sprintf("name: %s\nlisten: %s\nadmin: {listen: %s}\norigins: [%s]\ndrain: {delay: 0s, timeout: 2s}\nlog: {level: debug}\n"+
		"cluster: {bind: %s, peers: %s, join: [%s], state_dir: state, ramp: 0s}\n",
		name, strings.TrimPrefix(n.view, "http://"), strings.TrimPrefix(n.admin, "http://"), origin, gossip, port(), cmp.Or(join, gossip))
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	n.args = []string{"edge", "--config", file, "--admin-token", n.tokenFile()}
	return n, gossip
}

// subscriber makes or changes one, and returns their link.
func (m *member) subscriber(method, name, body string) (link string) {
	m.Helper()
	req, _ := http.NewRequest(method, m.admin+"/api/v1/subscribers/"+name, strings.NewReader(body))
	req.Header.Set("Authorization", "Bearer "+adminToken)
	resp, err := m.client.Do(req)
	if err != nil {
		m.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	var s struct{ Link string }
	if err := json.Unmarshal(text, &s); err != nil || s.Link == "" {
		m.Fatalf("%s %s: %d %s", method, name, resp.StatusCode, text)
	}
	return s.Link
}

// refusal fetches the last segment of a media playlist as a player does, and returns why it cannot; "": it can.
func (n *node) refusal(playlist string) string {
	status, _, text, err := n.get(n.view + playlist)
	if status == http.StatusOK {
		var last string
		for line := range strings.Lines(string(text)) {
			if line[0] != '#' && line != "\n" {
				last = strings.TrimSpace(line)
			}
		}
		status, _, text, err = n.get(n.view + strings.TrimSuffix(playlist, "index.m3u8") + last)
	}
	if status == http.StatusOK {
		return ""
	}
	return fmt.Sprintf("%d %s %v", status, text, err)
}

// endless reads a response, and closes the result when it ends.
func (n *node) endless(ctx context.Context, path string) <-chan struct{} {
	n.Helper()
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, n.view+path, nil)
	resp, err := http.DefaultClient.Do(req)
	if err != nil || resp.StatusCode != http.StatusOK {
		n.Fatalf("the endless response: %v, %v", resp, err)
	}
	ended := make(chan struct{})
	go func() { _, _ = io.Copy(io.Discard, resp.Body); resp.Body.Close(); close(ended) }()
	return ended
}

func hasEnded(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// startTogether starts two streams at once for each link, which allows one: each edge plays one of the playlists. One
// stream has to end for good, and the other must never be refused.
func startTogether(t *testing.T, links []string, edges []*node, playlists []string) {
	t.Helper()
	endedAt := map[string]*node{} // by link
	play := func() (allEnded bool) {
		for n, link := range links {
			refusals := make([]string, len(edges))
			var players sync.WaitGroup
			for i, e := range edges {
				players.Go(func() { refusals[i] = e.refusal(link + playlists[i]) })
			}
			players.Wait()
			for i, why := range refusals {
				if endedAt[link] == nil && strings.Contains(why, "subscriber_streams") {
					endedAt[link] = edges[i]
				}
				if (why != "") != (endedAt[link] == edges[i]) {
					t.Fatalf("subscriber %d: the streams that started together get %q, want the same one refused each time", n, refusals)
				}
			}
		}
		time.Sleep(200 * time.Millisecond) // a player's pace
		return len(endedAt) == len(links)
	}
	edges[0].until("the end of one of two streams that started together", play)
	for end := time.Now().Add(4 * time.Second); time.Now().Before(end); { // both edges report again
		play()
	}
}

// A household watches through two edges of a cluster that also has one without subscribers.
func TestSubscribersAreCountedSuspendedAndOutlastOriginAndDatabase(t *testing.T) {
	story(t)
	tier.In(t, tier.Edge, tier.Timing)
	f, shared := newFleet(t), subscribersConfig(t)
	origin := f.join("origin", "o1", "", shared)
	f.awaitNodes(1)
	var lists []string
	for _, name := range []string{"news", "sport"} {
		f.add(origin, name, map[string]any{"ladder": "copy"})
		origin.awaitLive(name, time.Time{})
		_, dir := origin.live(name)
		lists = append(lists, dir+"index.m3u8")
	}
	shared += "xtream: {serve: true}\n"
	one, gossip := clusterEdge(t, "e1", origin.view, "", shared)
	two, _ := clusterEdge(t, "e2", origin.view, gossip, shared+"tokens: {keys: [{id: k1, alg: HS256, file: k1.secret}]}\n")
	if err := os.WriteFile(filepath.Join(two.dir, "k1.secret"), []byte("raw:"+strings.Repeat("0123456789abcdef", 2)), 0o600); err != nil {
		t.Fatal(err)
	}
	third, _ := clusterEdge(t, "e0", origin.view, gossip, "")
	one.start()
	two.start()
	third.start()
	for _, e := range []*node{one, two, third} {
		e.until("the cluster", func() bool {
			status, _, text, _ := e.get(e.admin + "/-/ready")
			var s struct{ Members int }
			return status == http.StatusOK && json.Unmarshal(text, &s) == nil && s.Members == 3
		})
	}
	if why := one.refusal(lists[0]); !strings.Contains(why, "token_missing") {
		t.Errorf("a viewer who is no subscriber: %q", why)
	}

	// Of a dozen subscribers, the third edge would count some.
	const password = "correct-horse"
	var links, together []string
	for i := range 12 {
		together = append(together, origin.subscriber(http.MethodPut, fmt.Sprint("eve", i), `{"password": "`+password+`", "streams": 1}`))
		links = append(links, origin.subscriber(http.MethodPut, fmt.Sprint("ann", i), `{"password": "`+password+`", "streams": 1}`))
	}
	bob := origin.subscriber(http.MethodPut, "bob", `{"password": "`+password+`", "streams": 3}`)
	for _, e := range []*node{one, two} {
		e.until("the last subscriber", func() bool { return e.refusal(bob+lists[0]) == "" })
	}
	// The first streams get a head start, so that it is certain which ones must end. Edges report the age of a stream, not
	// a time. So a report that is delayed, or that the third edge refuses, makes the stream seem younger.
	for range 20 {
		for _, link := range links {
			if why := one.refusal(link + lists[0]); why != "" {
				t.Fatalf("the only stream: %s", why)
			}
		}
		time.Sleep(200 * time.Millisecond)
	}
	for _, link := range links {
		one.until("the end of the older stream", func() bool {
			ended := false
			for _, each := range links {
				ended = strings.Contains(one.refusal(each+lists[0]), "subscriber_streams") && each == link || ended
				if why := two.refusal(each + lists[1]); why != "" {
					t.Fatalf("the newer stream: %s", why)
				}
			}
			time.Sleep(200 * time.Millisecond) // a player's pace
			return ended
		})
	}
	var sessions api.Sessions
	if err := json.Unmarshal([]byte(one.command("sessions", "list", "--json", "--subject", "ANN3", "--channel", "sport")), &sessions); err != nil ||
		len(sessions.Sessions) != 1 || sessions.Sessions[0].Edge != "e2" {
		t.Errorf("the sessions are %+v (%v)", sessions, err)
	}

	if said := two.command("sessions", "end", "--subject", "ann3"); !strings.Contains(said, "ended on all edges") {
		t.Errorf("the end of a subscriber's sessions: %s", said)
	}
	two.command("blocks", "lift", "account", "ann3")

	startTogether(t, together, []*node{one, two}, lists)

	ended := two.endless(t.Context(), bob+"/live/news/index.ts")
	if one.refusal(bob+lists[0])+two.refusal(bob+lists[0]) != "" || hasEnded(ended) {
		t.Fatal("bob cannot watch")
	}
	origin.subscriber(http.MethodPatch, "bob", `{"suspended": true}`)
	since := time.Now()
	one.until("the suspension", func() bool {
		return strings.Contains(one.refusal(bob+lists[0]), "subscriber_suspended") && strings.Contains(two.refusal(bob+lists[0]), "subscriber_suspended") && hasEnded(ended)
	})
	tier.AtMost(t, "seconds until a suspension holds on two edges", time.Since(since).Seconds(), 2)
	if origin.subscriber(http.MethodPatch, "bob", `{"suspended": false}`) != bob {
		t.Error("the link has changed")
	}
	one.until("the renewal", func() bool { return one.refusal(bob+lists[0]) == "" })

	logsIn := func(when string) {
		t.Helper()
		for secret, want := range map[string]bool{password: true, "wrong-horse": false} {
			if _, _, text, _ := one.get(one.view + "/player_api.php?username=Bob&password=" + secret); strings.Contains(string(text), `"Active"`) != want {
				t.Errorf("%s, the login with %s: %s", when, secret, text)
			}
		}
	}
	f.db.Stop()
	one.end(syscall.SIGTERM)
	one.start()
	one.ready()
	logsIn("without the database")
	one.until("the channel without the database", func() bool { return one.refusal(bob+lists[0]) == "" })
	if status, _, text, _ := one.get(one.view + "/live/bob/" + password + "/1.m3u8"); status != http.StatusNotFound {
		t.Errorf("a channel that is not there: %d %s", status, text)
	}

	// The cluster has the segment, and no other machine knows bob.
	m, dir := origin.live("news")
	segment := bob + dir + m.Segments[len(m.Segments)-1].URI
	two.get(two.view + segment)
	one.get(one.view + segment)
	origin.end(syscall.SIGKILL)
	logsIn("without the origin")
	if status, _, text, _ := one.get(one.view + segment); status != http.StatusOK {
		t.Errorf("a cached segment without the origin: %d %s", status, text)
	}
	one.end(syscall.SIGKILL)
	one.start()
	one.until("the saved subscribers", func() bool {
		_, _, text, _ := one.get(one.view + "/player_api.php?username=ann7&password=" + password)
		return strings.Contains(string(text), `"Active"`)
	})
	logsIn("after a restart without the origin")

	for _, n := range []*node{one, two, third, origin.node} {
		_, _, metrics, _ := n.get(n.admin + "/metrics")
		n.end(syscall.SIGKILL)
		for line := range strings.Lines(n.out.String() + string(metrics)) {
			if strings.Contains(line, "-horse") || strings.Contains(line, strings.TrimPrefix(bob, "/s/")) {
				t.Errorf("a secret in %s", line)
			}
		}
	}
	if !strings.Contains(one.out.String(), "/s/***/live/news/") {
		t.Error("the edge has logged no request, so the search for secrets shows nothing")
	}
}

func TestAnEdgeHoldsAMillionSubscribers(t *testing.T) {
	story(t)
	tier.In(t, tier.Edge, tier.Timing)
	const million = 1_000_000
	keys := subscriber.NewKeys(subscribersSecret)
	name := func(i int) string { return fmt.Sprintf("customer.%07d@example.com", i) }
	feed := (&subscriber.Change{Op: subscriber.Reset}).Append(nil)
	for i := range million {
		feed = (&subscriber.Change{Op: subscriber.SetSubscriber, Subscriber: subscriber.Subscriber{Name: name(i), Hash: keys.Hash(name(i), "pw"), Suspended: true,
			Created: 1_700_000_000, Expires: 1_900_000_000 + int64(i), Streams: 2, MaxHeight: 1080, Packages: []string{"basic", fmt.Sprint("extra", i%500)}}}).Append(feed)
	}
	feed = (&subscriber.Change{Op: subscriber.Commit, Cursor: "all"}).Append(feed)
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != subscriber.FeedPath || r.Header.Get(subscriber.CursorField) != "" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", subscriber.FeedType)
		_, _ = w.Write(feed)
	}))
	defer origin.Close()
	e, _ := clusterEdge(t, "e1", origin.URL, "", subscribersConfig(t))
	// A refused link would first wait for the rights of titles, which this origin has never sent.
	last := url.Values{"username": {name(million - 1)}, "password": {"pw"}}
	seconds := map[string]float64{"the feed": 20, "the disk": 5}
	for _, from := range []string{"the feed", "the disk"} {
		e.start()
		e.until("the last subscriber", func() bool {
			resp, err := e.client.PostForm(e.view+"/s/login", last)
			if err != nil {
				return false
			}
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			return err == nil && strings.HasPrefix(string(text), "subscriber_suspended")
		})
		tier.AtMost(t, "seconds to load a million subscribers from "+from, e.age().Seconds(), seconds[from])
		e.until("the file", func() bool { _, err := os.Stat(filepath.Join(e.dir, "state", "subscribers.gz")); return err == nil })
		status, err := os.Open(fmt.Sprintf("/proc/%d/status", e.pid()))
		if err != nil {
			t.Fatal(err)
		}
		for lines := bufio.NewScanner(status); lines.Scan(); {
			if f := strings.Fields(lines.Text()); f[0] == "VmHWM:" || f[0] == "VmRSS:" {
				var kib float64
				_, _ = fmt.Sscan(f[1], &kib)
				megabytes := kib * 1024 / 1e6
				t.Logf("with a million subscribers from %s, %s %.0f MB", from, f[0], megabytes)
				if megabytes > 250 {
					t.Errorf("the edge needs %.0f MB, want at most 250", megabytes)
				}
			}
		}
		status.Close()
		e.end(syscall.SIGTERM)
		origin.Close()
	}
}
