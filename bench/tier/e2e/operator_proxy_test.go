package e2e

import (
	"bytes"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

// outliveALogin works from another machine, where the login expires while a form is open.
func outliveALogin(t *testing.T, h *house, p *chromium.Page) {
	f := newAdminProxy(t, h.admin["e1"])
	p.Go(f.url + "/#login=used")
	p.Shows("The link did not log you in", "Admin token")
	p.Holds(`!document.querySelector('nav') && !location.href.includes('used')`)
	p.Screenshots("login")
	p.Accessible()

	client, err := api.New(api.Options{URL: h.admin["e1"], Token: pageEdgeToken, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	link, _, err := client.LoginLink(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p.Go(f.url + link[len(h.admin["e1"]):])
	p.Shows("Logged in as")
	p.Holds(`location.hash === '#/'`)

	p.Click("Machines")
	p.Click("Purge…")
	p.Fill("Channel", "typed-before")
	f.expired.Store("Bearer " + chromium.Await[string](p, `localStorage['weir.login']`))
	p.Shows("Your login has ended")
	p.Hides("All members of this zone agree") // what the login has read is gone with it
	p.Fill("Admin token", pageEdgeToken)
	f.expired.Store("")
	p.Click("Log in")
	p.Click("Purge")
	p.Shows("Purged on 2 of 2 edges")
	awaitText(t, h.admin["e2"]+"/api/v1/purge", `"value": "typed-before"`)

	// A form shows the API's errors at their fields, or else at its top, and keeps what was typed.
	var refusal atomic.Pointer[api.Error]
	f.respond("POST "+api.PurgePath, func() any { return refusal.Load() })
	refusal.Store(&api.Error{Status: 400, Text: "all", Fields: []api.FieldError{{Field: "channel", Text: "is " + pageMarkup}, {Field: "wait", Text: "is too long"}}})
	p.Click("Purge…")
	p.Fill("Channel", "kept")
	p.Click("Purge")
	p.ShowsIn("dialog .field", "Channel is "+pageMarkup)
	p.ShowsIn("dialog [role=alert]", "wait: is too long")
	refusal.Store(&api.Error{Status: 409, Reason: "changed", Text: "it has another version"})
	p.Click("Purge")
	p.ShowsIn("dialog [role=alert]", "changed elsewhere")
	p.Holds(`document.querySelector('[name=channel]').value === 'kept' && !document.querySelector('[aria-invalid=true]')`)
	p.Click("Cancel")

	f.edit(api.NodePath, func(node object) { node["caller"] = object{"name": "guest", "read_only": true} })
	p.Shows("Logged in as guest, read-only")
	p.Holds(`[...document.querySelectorAll('main button')].filter(b => b.innerText.endsWith('…')).map(b => b.disabled).join() === 'true,true,true'`)
}

// lookAtAPair sees an origin that catches up, on its own page and on an edge's.
func lookAtAPair(t *testing.T, h *house, p *chromium.Page) {
	peer := object{"state": "catching_up", "since": time.Now(), "behind": []string{"sport", "film", "assets"}}
	status := object{"state": "ready", "peer": peer, "warnings": []string{"the peer says " + pageMarkup}}
	f := newAdminProxy(t, h.admin["origin"])
	f.edit(api.NodePath, func(node object) { node["status"] = status })
	f.edit(api.ChannelsPath, func(list object) {
		list["problems"] = []api.Problem{{Code: problem.BackupEncoderLost, Text: "No backup is left.", Count: 1, Names: []string{"news"}}}
	})
	warned := func() any {
		m := api.Machine{Name: "origin1:9180"}
		m.SetProblems(problem.List{problem.New(problem.PeerAway, "", "the peer says "+pageMarkup)})
		return api.ListMachines([]api.Machine{m})
	}
	f.respond("GET "+api.MachinesPath, warned)
	f.query = "limit=6" // news is in every list
	p.Go(f.url)
	p.LogIn(pageOriginToken)
	p.ShowsIn(".figures", "Peer catching up behind with sport, film and 1 more")
	p.ShowsIn(".problems", "the peer says "+pageMarkup, "news: No backup is left.")
	p.Screenshots("overview")
	p.ClickIn("No backup is left", "news")
	p.Holds(`location.hash === '#/channels/news'`)

	f = newAdminProxy(t, h.admin["e1"])
	f.respond("GET "+api.MachinesPath, warned)
	f.respond("GET /api/v1/origins", func() any {
		return object{"origins": []object{
			{"origin": "http://origin1:9180", "channels": []object{{"channel": "news", "state": "ended"}}, "status": status},
			{"origin": "http://origin2:9180", "channels": []object{{"channel": "news", "state": "live"}, {"channel": "sport", "state": "live"}},
				"status": object{"state": "ready", "peer": object{"state": "in_sync", "behind": []string{}}}},
			{"origin": "http://origin3:9180", "channels": []object{}, "error": "connection refused"},
		}}
	})
	p.Go(f.url)
	p.LogIn(pageEdgeToken)
	p.ShowsIn(".problems", "origin1:9180: the peer says", "origin3:9180: connection refused", "news: It is ended on origin1:9180", "sport: It is missing on origin1:9180")
	p.Click("origin3:9180")
	p.ShowsIn(".note", "origin1:9180: the peer says "+pageMarkup)
	p.ShowsIn("table[aria-label=origins]", "catching up", "in sync", "unreachable")
}

// runAFleet drains and forgets made-up nodes, and adopts a made-up store.
func runAFleet(t *testing.T, h *house, p *chromium.Page) {
	f := newAdminProxy(t, h.admin["origin"])
	f.edit(api.NodePath, func(node object) {
		foreign := problem.List{problem.New(problem.StoreNotAdopted, "", "the store is foreign")}
		node["status"] = api.Status{State: "ready", Warnings: foreign.Texts(), Problems: foreign}
	})
	f.respond("GET "+api.FleetPath, func() any {
		return api.Fleet{Problems: []string{"channel sport fits nowhere"}, Nodes: []api.FleetNode{
			{Name: "origin1", State: "alive", Origin: true, Pair: "a", Address: "10.0.0.1:9180", Channels: 120, Load: 310, Capacity: 800},
			{Name: "origin2", State: "draining", Origin: true, Pair: "a", Address: "10.0.0.2:9180", Channels: 3, Load: 20, Capacity: 800},
			{Name: "gpu1", State: "dead", Labels: []string{"gpu"}, Address: "10.0.0.3:9180", Trouble: "connection refused"}}}
	})
	f.respond("GET "+api.ConflictsPath, func() any {
		return api.Conflicts{Conflicts: []api.Conflict{{ID: "c1", Kind: "film", Name: "sintel", Title: pageMarkup, Made: time.Now()}}}
	})
	p.Go(f.url + "/#/machines")
	p.LogIn(pageOriginToken)
	p.Shows("channel sport fits nowhere", "origin1 origin, pair a alive 120 39 %", "sintel "+pageMarkup)
	p.Screenshots("machines")
	p.Accessible()
	f.respond("POST "+api.FleetPath+"/rebalance", func() any {
		return api.Moves{Moves: []api.Move{{Channel: "news", From: "a", To: "origin3"}, {Channel: "sport", From: "a", To: "origin3", Problem: pageMarkup}}}
	})
	p.Click("Rebalance…")
	p.ShowsIn("dialog tr", "news a origin3")
	p.Click("Move 2 channels")
	p.ShowsIn("dialog [role=alert]", "Moved 1 channel. sport stays on a: "+pageMarkup)
	p.Screenshots("rebalance")
	p.Click("Cancel")
	for _, c := range []struct{ row, button, confirm, request, done string }{
		{"origin1", "Drain…", "Drain node", "POST /api/v1/fleet/nodes/origin1/drain", "origin1 is draining"},
		{"origin2", "Undrain…", "Undrain node", "POST /api/v1/fleet/nodes/origin2/undrain", "origin2 is undrained"},
		{"gpu1", "Forget…", "Forget node", "DELETE /api/v1/fleet/nodes/gpu1", "gpu1 is forgotten"},
		{"Store", "Adopt…", "Adopt store", "POST /api/v1/store/adopt", "The store is adopted"},
		{"sintel", "Restore…", "Restore change", "POST /api/v1/store/conflicts/c1/restore", "sintel is restored"},
		{"sintel", "Discard…", "Discard change", "DELETE /api/v1/store/conflicts/c1", "sintel is discarded"},
	} {
		var requests atomic.Int32
		f.respond(c.request, func() any { requests.Add(1); return api.Adoption{Adopted: true, Conflicts: []api.Conflict{}} })
		p.ClickIn(c.row, c.button)
		p.Click(c.confirm)
		p.Shows(c.done)
		if n := requests.Load(); n != 1 {
			t.Errorf("%d times %s, want once", n, c.request)
		}
	}
}

type object = map[string]any

// An adminProxy stands before an admin listener, and makes up or edits some responses. To the node, a browser
// behind it is on another machine.
type adminProxy struct {
	url     string
	query   string       // replaces that of requests for the list of channels
	expired atomic.Value // an Authorization that is made wrong
	mux     *http.ServeMux
	edits   sync.Map // of func(object), by path
}

func newAdminProxy(t *testing.T, admin string) *adminProxy {
	to, err := url.Parse(admin)
	if err != nil {
		t.Fatal(err)
	}
	f := &adminProxy{mux: http.NewServeMux()}
	f.mux.Handle("/", &httputil.ReverseProxy{
		ErrorLog: log.New(io.Discard, "", 0), // the page cancels requests
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(to)
			r.SetXForwarded()
			r.Out.Header.Del("Accept-Encoding")
			if sent := r.In.Header.Get("Authorization"); sent != "" && f.expired.Load() == sent {
				r.Out.Header.Set("Authorization", sent+"x")
			}
			if f.query != "" && r.In.URL.Path == api.ChannelsPath {
				r.Out.URL.RawQuery = f.query
			}
		},
		ModifyResponse: f.modify,
	})
	s := httptest.NewServer(f.mux)
	t.Cleanup(func() { s.CloseClientConnections(); s.Close() })
	f.url = s.URL
	return f
}

// respond makes up the response to the requests that a pattern matches.
func (f *adminProxy) respond(pattern string, body func() any) {
	f.mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		v := body()
		if e, ok := v.(*api.Error); ok {
			w.WriteHeader(e.Status)
		}
		_ = json.NewEncoder(w).Encode(v)
	})
}

// edit changes the node's successful responses at a path.
func (f *adminProxy) edit(path string, change func(object)) { f.edits.Store(path, change) }

func (f *adminProxy) modify(r *http.Response) error {
	change, ok := f.edits.Load(r.Request.URL.Path)
	if !ok || r.StatusCode != http.StatusOK {
		return nil
	}
	defer r.Body.Close()
	var body object
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		return err
	}
	change.(func(object))(body)
	text, err := json.Marshal(body)
	r.Body = io.NopCloser(bytes.NewReader(text))
	r.Header.Del("Content-Length")
	return err
}
