package trial

import (
	"encoding/json"
	"fmt"
	"syscall"
	"testing"
)

// Subscribers that an older weir has stored keep their links and values while their pair is upgraded, and both origins
// take changes meanwhile, which keep a pass. Afterwards changes to different fields of such a subscriber survive a partition.
func TestAnOlderWeirsSubscribersHold(t *testing.T) {
	story(t)
	old, _ := released(t)
	config := fmt.Sprintf(shortChannels, "3s") + subscribersConfig(t)
	one, other := newPair(t, config, config)
	a, b := operate(one, "air@a"), operate(other, "air@b")
	both := func(want string) {
		t.Helper()
		for _, n := range []*operated{a, b} {
			n.inSync()
			n.awaitSubscriber("ann", want)
			n.quiet()
		}
	}
	a.become(old)
	b.become(old)
	a.inSync()
	link := a.addAnn()
	both(`{"streams": 1, "note": "old"}`)

	a.become(binary)
	both(fmt.Sprintf(`{"link": %q}`, link))
	a.call("PATCH", "/subscribers/ann", `{"streams": 2}`, nil)
	both(`{"streams": 2, "note": "old"}`)
	a.call("PATCH", "/subscribers/ann", `{"passes": {"all": "2099-01-01"}, "packages": [], "max_height": 720}`, nil)
	both(`{"max_height": 720}`)
	b.call("PATCH", "/subscribers/ann", `{"note": "mixed"}`, nil)
	both(`{"streams": 2, "note": "mixed"}`)

	b.become(binary)
	both(`{"streams": 2, "note": "mixed", "packages": [], "passes": {"all": "2099-01-01T23:59:59Z"}}`)
	changeAnnApart(a, b, link)
}

// addAnn adds a subscriber, and returns her link.
func (n *operated) addAnn() (link string) {
	n.Helper()
	var ann struct{ Link string }
	n.call("PUT", "/subscribers/ann", `{"password": "correct-horse", "streams": 1, "note": "old"}`, &ann)
	return ann.Link
}

// changeAnnApart changes a field of the subscriber on each origin of a pair while the other is down. Both changes must hold.
func changeAnnApart(a, b *operated, link string) {
	a.Helper()
	b.end(syscall.SIGTERM)
	a.call("PATCH", "/subscribers/ann", `{"streams": 3}`, nil)
	a.end(syscall.SIGTERM)
	b.startAs(binary)
	b.ready()
	b.call("PATCH", "/subscribers/ann", `{"note": "apart"}`, nil)
	a.startAs(binary)
	a.ready()
	for _, n := range []*operated{a, b} {
		n.inSync()
		n.awaitSubscriber("ann", fmt.Sprintf(`{"streams": 3, "note": "apart", "link": %q}`, link))
		n.quiet()
	}
}

// awaitSubscriber fails unless the subscriber comes to have the fields of a JSON object.
func (n *operated) awaitSubscriber(name, fields string) {
	n.Helper()
	var got, want any
	if err := json.Unmarshal([]byte(fields), &want); err != nil {
		n.Fatal(err)
	}
	has := func() bool {
		n.call("GET", "/subscribers/"+name, "", &got)
		return includes(got, want)
	}
	if !eventually(has) {
		n.Fatalf("the origin has %v, want %s", got, fields)
	}
}
