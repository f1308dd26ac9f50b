package sources

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

func (r *rig) set(source string, to api.SourceSettings) {
	r.t.Helper()
	_, err := r.Change(r.t.Context(), source, to)
	r.ok(err)
}

// rules returns those of a channel's inputs.
func (r *rig) rules(channel string) (all []any) {
	for _, text := range r.inputs(channel) {
		rules, err := r.store.Rules(r.t.Context(), channel, text)
		r.ok(err)
		all = append(all, fmt.Sprintf("{%v %s %v}", rules.Fenced, rules.Own, rules.Unverified))
	}
	return all
}

func (r *rig) groups(channels ...string) (all [][]string) {
	for _, name := range channels {
		all = append(all, r.listing(name).Tags)
	}
	return all
}

// A partner cannot put the operator's cameras on air, and the operator's own inputs stay free.
func TestAListReachesNoPrivateAddressButItsOwn(t *testing.T) {
	r := newRig(t)
	const header = "#EXTM3U url-tvg=\"https://epg.example/a.xml\"\n"
	p := r.addPartner(t, header+m3u("Own 127.0.0.1:1/a", "Named h/b"))
	p.list.Store(header + m3u("Own 127.0.0.1:1/a", "Named 10.0.0.7/b", "Camera 192.168.1.20/c") + "#EXTINF:-1,Group\nudp://@239.1.1.1:5000\n")
	out, err := r.Refresh(t.Context(), "partner", api.RefreshRequest{})
	r.is(results(out, err), "unchanged own, skipped named, skipped camera, skipped group")
	r.is(strings.Contains(out.Entries[2].Why, "--allow-private"), "true")
	r.define("named", `{"input": ["http://h/b|User-Agent=P", "http://10.0.0.7/mine"]}`)
	r.is(r.rules("named"), "[{true 127.0.0.1 false} {false  false}]")
	r.is(fmt.Sprint(r.store.Guides().After(nil)), "[https://epg.example/a.xml] map[https://epg.example/a.xml:127.0.0.1]")

	r.set("partner", api.SourceSettings{AllowPrivate: new(true), VerifyTLS: new(false)})
	r.is(r.refresh(), "unchanged own, updated named, added camera, added group")
	r.is(r.rules("camera"), "[{false 127.0.0.1 true}]")
	r.is(fmt.Sprint(r.store.Guides().After(nil)), "[https://epg.example/a.xml|verify_tls=false] map[]")
}

func TestAFileKeepsItsOwnHost(t *testing.T) {
	r := newRig(t)
	r.is(r.file("A 10.0.0.7/a"), "added a")
	for range 2 {
		r.is(r.file("A 10.0.0.7/a", "B 10.0.0.8/b"), "unchanged a, skipped b")
	}
	r.is(r.rules("a"), "[{true 10.0.0.7 false}]")
}

func TestAListsURLRedirectsToNoOtherPrivateAddress(t *testing.T) {
	private := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, m3u("A h/a")) }))
	r := newRig(t)
	l, err := net.Listen("tcp", "127.0.0.2:0")
	r.ok(err)
	r.ok(private.Listener.Close())
	private.Listener = l
	private.Start()
	defer private.Close()
	partner := httptest.NewServer(http.RedirectHandler(private.URL, http.StatusFound))
	defer partner.Close()
	r.is(strings.Contains(results(r.Import(t.Context(), &api.ImportRequest{URL: partner.URL})), "--allow-private"), "true")
	r.is(results(r.Import(t.Context(), &api.ImportRequest{URL: partner.URL + "|verify_tls=false", AllowPrivate: new(true)})), "added a")
	r.is(r.rules("a"), "[{false 127.0.0.1 true}]")
}

// A partner's regrouping neither gives the basic package a paid channel, nor takes one from those who have paid.
func TestAMoveBetweenPackagesWaitsForTheOperator(t *testing.T) {
	r := newRig(t)
	list := func(groups ...string) string {
		var entries []string
		for i, group := range groups {
			entries = append(entries, fmt.Sprintf("%c h/%[1]c group-title=%s", 'A'+i, group))
		}
		return m3u(entries...)
	}
	p := r.addPartner(t, list("Sold", "Sold", "Sold", "Sold", "Other"))
	p.list.Store(list("Basic", "Other", "Sold;HD", "Sold;"+strings.Repeat("x", 250), "Basic"))
	r.refresh()
	r.restart()
	r.refresh()
	r.is(r.groups("a", "b", "c", "d", "e"), "[[Sold] [Sold] [Sold HD] [Sold] [Other]]")
	r.is(len(r.Warnings()) == 1 && strings.Contains(r.Warnings()[0].Text, "--follow-groups"), "true")
	all, err := r.Channels(t.Context(), "partner", slices.Clone)
	r.ok(err)
	r.is(*all[0].Move, "{[Sold] [Basic] [Sold] [Basic] false}")

	_, err = r.Change(t.Context(), "partner", api.SourceSettings{AcceptMoves: []string{"c"}})
	r.is(err != nil, "true")
	r.set("partner", api.SourceSettings{AcceptMoves: []string{"a"}, DeclineMoves: []string{"b", "d", "e"}})
	r.refresh()
	r.is([]any{r.groups("a", "b", "e"), r.Warnings()}, "[[[Basic] [Sold] [Other]] []]")

	p.list.Store(list("Basic", "Basic", "Sold", "Sold", "Basic"))
	r.refresh()
	r.is([]any{r.groups("b"), len(r.Warnings())}, "[[[Sold]] 1]")
	r.set("partner", api.SourceSettings{FollowGroups: new(true)})
	r.is([]any{r.groups("b", "e"), r.Warnings()}, "[[[Basic] [Basic]] []]")
}

// A partner's server can still redirect after the operator has removed the list.
func TestARemovedListsInputsKeepItsRules(t *testing.T) {
	r := newRig(t)
	remove := func() {
		_, err := r.Remove(t.Context(), "list")
		r.ok(err)
		r.restart()
	}
	r.is(r.file("A h/a", "B h/b"), "added a, added b")
	r.set("list", api.SourceSettings{VerifyTLS: new(false)})
	remove()
	r.define("a", `{"input": ["http://h/a|User-Agent=P", "http://10.0.0.7/mine"]}`)
	r.is(r.rules("a"), "[{true h true} {false  false}]")

	r.define("b", `{"input": ["http://10.0.0.7/b"]}`)
	r.send(api.ImportRequest{From: "list.m3u", AllowPrivate: new(true)}, "A h/a")
	r.is(r.rules("a")[0], "{false h false}")
	remove()
	r.is([]any{r.rules("a")[0], len(r.store.current.Load().orphans)}, "[{false h false} 1]")
}

// A partner cannot point the name of their server at the operator's network, and a tuner there keeps its name.
func TestAHostWithAPublicAddressGetsNoPrivateOne(t *testing.T) {
	r := newRig(t)
	private := []netip.Addr{netip.MustParseAddr("10.0.0.7")}
	r.addresses = map[string][]netip.Addr{"far": {private[0], netip.MustParseAddr("203.0.113.7")}, "tuner": private}
	r.is(r.file("A far/a tvg-logo=http://far/a.png"), "added a")
	r.is(r.send(api.ImportRequest{Source: "tuner"}, "B tuner/b"), "added b")
	r.locate(t.Context(), map[string]string{})
	r.addresses["far"] = private
	r.restart()
	r.locate(t.Context(), map[string]string{})
	logos, _ := r.lineup.Catalog.Imported("a")
	r.is([]any{r.rules("a"), r.rules("b"), logos.Host}, "[[{true  false}] [{true tuner false}] ]")
	r.is(r.file("A 10.0.0.7/a"), "skipped a")
}

type connectedTo struct {
	net.Conn
	address string
}

func (c connectedTo) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.address))
}

// The address that a list has come from counts, whatever the DNS says at another time.
func TestAListFromAPublicAddressHasNoPrivateHost(t *testing.T) {
	r := newRig(t)
	p := r.addPartner(t, m3u("A h/a"))
	r.is(r.rules("a"), "[{true 127.0.0.1 false}]")
	_, err := r.changeSource(t.Context(), "partner", false, func(p *plan) error {
		l := list{from: p.source.location}
		trace := httptrace.ContextClientTrace(l.noteOutside(t.Context()))
		trace.GotConn(httptrace.GotConnInfo{Conn: connectedTo{address: "203.0.113.7:80"}})
		trace.GotConn(httptrace.GotConnInfo{Conn: connectedTo{address: "10.0.0.7:80"}})
		return p.refresh(l)
	})
	r.ok(err)
	r.is(r.rules("a"), "[{true  false}]")
	r.is([]any{strings.Contains(r.refresh(), "--allow-private"), p.requests.Load()}, "[true 1]")
}

func TestOnlyAChangeOfSettingsOutdatesASourcesVersion(t *testing.T) {
	r := newRig(t)
	p := r.addPartner(t, m3u("One h/a"))
	shown, err := r.Get(t.Context(), "partner")
	r.ok(err)
	p.list.Store(m3u("One h/a", "Two h/b"))
	r.refresh()
	r.set("partner", api.SourceSettings{FollowGroups: new(true), Version: shown.Version})
	_, err = r.Change(t.Context(), "partner", api.SourceSettings{FollowGroups: new(false), Version: shown.Version})
	r.is(web.ReasonOf(err), "changed")
}
