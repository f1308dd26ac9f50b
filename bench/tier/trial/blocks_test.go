package trial

import (
	"encoding/json"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// An operator throws a subscriber out of three edges in each way there is, and learns of an edge that does not follow.
func TestEachActionHoldsOnAllEdgesWithinTwoSeconds(t *testing.T) {
	story(t)
	tier.In(t, tier.Edge, tier.Timing)
	f, shared := newFleet(t), subscribersConfig(t)
	origin := f.join("origin", "o1", "", shared)
	f.awaitNodes(1)
	f.add(origin, "news", map[string]any{"ladder": "copy"})
	origin.awaitLive("news", time.Time{})
	_, dir := origin.live("news")
	playlist := dir + "index.m3u8"
	one, gossip := clusterEdge(t, "e1", origin.view, "", shared)
	two, _ := clusterEdge(t, "e2", origin.view, gossip, shared)
	three, _ := clusterEdge(t, "e3", origin.view, gossip, shared)
	edges := []*node{one, two, three}
	ann, bob := origin.subscriber(http.MethodPut, "ann", `{"streams": 0}`), origin.subscriber(http.MethodPut, "bob", `{}`)
	for _, e := range edges {
		e.start()
	}
	for _, e := range edges {
		e.until("the cluster", func() bool {
			_, _, text, _ := e.get(e.admin + "/-/ready")
			return strings.Contains(string(text), `"members": 3`) && e.refusal(bob+playlist) == ""
		})
	}
	ends := func(what, reason string, act func()) {
		t.Helper()
		var streams []<-chan struct{}
		for _, e := range edges {
			e.until("ann's playback", func() bool { return e.refusal(ann+playlist) == "" })
			streams = append(streams, e.endless(t.Context(), ann+"/live/news/index.ts"))
		}
		since := time.Now()
		act()
		for i, e := range edges {
			if why := e.refusal(ann + playlist); !strings.Contains(why, reason) {
				t.Fatalf("%s is confirmed, and e%d responds with %q", what, i+1, why)
			}
		}
		for _, ended := range streams {
			one.until("the end of a stream", func() bool { return hasEnded(ended) })
		}
		tier.AtMost(t, "seconds until "+what+" holds on three edges", time.Since(since).Seconds(), 2)
	}

	var sessions api.Sessions
	three.refusal(ann + playlist)
	if err := json.Unmarshal([]byte(one.command("sessions", "list", "--json", "--subject", "ann")), &sessions); err != nil || len(sessions.Sessions) == 0 {
		t.Fatalf("the sessions are %+v (%v)", sessions, err)
	}
	device := sessions.Sessions[0].Device
	ends("the end of a device", "session_ended", func() { one.command("sessions", "end", "--device", device) })
	if why := two.refusal(bob + playlist); why != "" {
		t.Errorf("another subscriber at that address gets %q", why)
	}
	two.command("blocks", "lift", "device", device)
	ends("the end of an account's sessions", "session_ended", func() { two.command("sessions", "end", "--subject", "ANN") })
	three.command("blocks", "lift", "account", "ann")
	ends("a block", "address_blocked", func() { three.command("blocks", "add", "127.0.0.1/24", "--yes") })

	late, _ := clusterEdge(t, "e4", origin.view, gossip, shared)
	late.start()
	late.ready()
	if why := late.refusal(bob + playlist); !strings.Contains(why, "address_blocked") {
		t.Errorf("an edge that joins responds with %q", why)
	}
	late.end(syscall.SIGTERM)
	one.command("blocks", "lift", "address", "127.0.0.0/24")

	client, err := api.New(api.Options{URL: one.admin, Token: adminToken})
	if err != nil {
		t.Fatal(err)
	}
	confirms := func(link string, suspended, want bool) {
		t.Helper()
		if got, err := client.CheckSubscriber(t.Context(), api.SubscriberCheck{Name: "ann", Link: link, Suspended: suspended}); err != nil || got.Done != want {
			t.Errorf("the confirmation is %+v (%v)", got, err)
		}
	}
	confirms(ann, true, false)
	ends("a suspension", "subscriber_suspended", func() { confirms(origin.subscriber(http.MethodPatch, "ann", `{"suspended": true}`), true, true) })
	origin.subscriber(http.MethodPatch, "ann", `{"suspended": false}`)
	ends("a new link", "subscriber_unknown", func() { confirms(origin.subscriber(http.MethodPost, "ann/link", ``), false, true) })

	three.end(syscall.SIGKILL)
	said, err := exec.Command(binary, "blocks", "add", "127.0.0.1", "--yes", "--admin", one.admin, "--admin-token", one.tokenFile()).CombinedOutput()
	if err == nil || !strings.Contains(string(said), "not confirmed by e3") {
		t.Errorf("with an edge down: %v, %s", err, said)
	}
	two.end(syscall.SIGKILL)
	one.end(syscall.SIGKILL)
	for _, e := range []*node{one, three} { // the first from its file, and the other from the first
		e.start()
		e.ready()
		if why := e.refusal(bob + playlist); !strings.Contains(why, "address_blocked") {
			t.Errorf("after a restart an edge responds with %q", why)
		}
	}
}
