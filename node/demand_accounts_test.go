package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"weir/internal/protocol/api"
)

// An account has one connection. Viewers at either origin of a pair get their channel, change it, and get it again when the
// origin that read it has gone.
func TestAPairKeepsTheLimitOfAnAccount(t *testing.T) {
	p := newProvider(t, 1, 0)
	list := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "#EXTM3U\n#EXTINF:-1,One\n%s/one\n#EXTINF:-1,Two\n%[1]s/two\n", p.url)
	}))
	t.Cleanup(list.Close)
	a, b := newPairSites(t)
	a.start(pairKey)
	b.start(pairKey)
	a.becomes("in_sync")
	if _, err := a.Import(t.Context(), api.ImportRequest{Source: "partner", URL: list.URL, Connections: new(1)}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the other origin has the channels", func() bool { _, err := b.Channel(t.Context(), "two"); return err == nil })
	watch := func(at *pairSite, channel string) {
		t.Helper()
		eventually(t, channel+" opens", func() bool { status, _ := ask(t, "GET", liveURL(at.running, channel)); return status == http.StatusOK })
		watchFor(t, tuneIn(t, at.running, channel), 3)
	}
	watch(a, "one")
	watch(b, "two")
	watch(b, "one")
	watch(a, "two")
	reader, other := a, b
	if c, _ := a.Channel(t.Context(), "two"); c.Encoder.State == "standby" {
		reader, other = b, a
	}
	if _, peak := p.had(); peak != 1 {
		t.Errorf("%d connections at once", peak)
	}
	reader.halt()
	watch(other, "two")
}

// Whichever origin reads the account, it lacks one of the two channels.
func TestAPairPlaysAChannelOfAnAccountThatOneFileHas(t *testing.T) {
	p := newProvider(t, 1, 0)
	a, b := newPairSites(t)
	for name, s := range map[string]*pairSite{"left": a, "right": b} {
		s.more = fmt.Sprintf("channels: {%s: {input: %s/%[1]s, ladder: copy, on_demand: true}}", name, p.url)
	}
	a.start(pairKey)
	b.start(pairKey)
	a.becomes("in_sync")
	list := api.ImportRequest{Source: "partner", Entries: []api.Entry{{Title: "One", Input: p.url + "/one"}}, AllowPrivate: new(true), Connections: new(2)}
	if _, err := a.Import(t.Context(), list); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the other origin has the list", func() bool { _, err := b.Channel(t.Context(), "one"); return err == nil })
	for name, s := range map[string]*pairSite{"left": a, "right": b} {
		eventually(t, name+" opens", func() bool { status, _ := ask(t, "GET", liveURL(s.running, name)); return status == http.StatusOK })
	}
}
