package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// A formsRig is a page behind a proxy that can lose the responses to changes.
type formsRig struct {
	*chromium.Page
	t     *testing.T
	node  *served.Node
	base  string
	isCut *atomic.Bool
}

// A form changes what was touched and nothing else, once, whatever another operator, the mouse or the network does.
func TestAFormChangesOnlyWhatItNames(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary})
	proxy := newAdminProxy(t, n.Admin)
	var isCut atomic.Bool
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || !isCut.Load() {
			proxy.mux.ServeHTTP(w, r)
			return
		}
		proxy.mux.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	}))
	t.Cleanup(func() { front.CloseClientConnections(); front.Close() })
	_, code, _ := strings.Cut(n.LoginLink(), "#")
	p := chromium.Visit(t, front.URL+"/#"+code)
	p.Shows("Logged in as")
	for _, step := range []struct {
		name string
		run  func(formsRig)
	}{
		{"two operators", formsRig.twoOperators},
		{"a package", formsRig.mergeAPackage},
		{"an operator's rights", formsRig.keepRights},
		{"a cut", formsRig.cutASave},
		{"extra time", formsRig.extendOnce},
		{"a comma and a link", formsRig.keepAGroup},
		{"a programme", formsRig.mergeAProgramme},
		{"Escape", formsRig.keepADialog},
		{"a pull key", formsRig.keepAPullKey},
	} {
		t.Run(step.name, func(t *testing.T) {
			isCut.Store(false)
			step.run(formsRig{p.In(t), t, n, front.URL + "/#/", &isCut})
		})
	}
}

func (r formsRig) check(_ any, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r formsRig) subscriber(method, name string, change any) api.Subscriber {
	r.t.Helper()
	s, err := r.node.API.Subscriber(r.t.Context(), method, name, change)
	r.check(s, err)
	return s
}

func (r formsRig) twoOperators() {
	set := func(change object) { r.subscriber(http.MethodPut, "ann", change) }
	has := func(want string) {
		r.t.Helper()
		s := r.subscriber(http.MethodGet, "ann", nil)
		if got := fmt.Sprintln(s.Streams, s.MaxHeight, s.Expires.Year(), s.Note); got != want+"\n" {
			r.t.Errorf("ann has %s, want %s", got, want)
		}
	}
	set(object{"streams": 1, "expires": "2090-06-01"})
	r.Go(r.base + "subscribers/ann")
	r.Click("Edit")
	r.Fill("Concurrent streams", "2")
	set(object{"note": "paid"})
	r.Click("Save")
	r.Shows("ann is saved.", "Concurrent streams 2")
	has("2 0 2090 paid")

	r.Click("Edit")
	r.Fill("Concurrent streams", "3")
	r.Fill("Last day", "2080-06-01")
	r.Shows("This shortens the subscription")
	set(object{"streams": 4, "max_height": 720})
	r.Click("Save")
	r.ShowsIn(".conflict", "Concurrent streams 4 3")
	r.Screenshots("conflict")
	r.Accessible()
	has("4 720 2090 paid")
	r.Click("Keep theirs")
	r.Shows("Highest quality 720p", "2080")
	has("4 720 2080 paid")

	r.Click("Delete…")
	r.Shows("Delete subscriber")
	set(object{"expires": "2095-06-01"})
	r.Click("Delete subscriber")
	r.Shows("changed elsewhere")
	has("4 720 2095 paid")
}

// The API replaces a package whole, so the form has to send the other operator's fields too.
func (r formsRig) mergeAPackage() {
	r.check(r.node.API.Package(r.t.Context(), http.MethodPut, "basic", object{"channels": []string{"a"}}))
	r.Go(r.base + "subscribers?tab=packages")
	r.Click("Edit")
	r.Fill("Countries", "DE")
	r.check(r.node.API.Package(r.t.Context(), http.MethodPut, "basic", object{"channels": []string{"a", "b"}}))
	r.Click("Save")
	r.Shows("2 channels, only in Germany")
}

func (r formsRig) keepRights() {
	const password = "a long enough password"
	r.check(r.node.API.AddOperator(r.t.Context(), api.OperatorRequest{Name: "bob", Password: password}))
	r.Go(r.base + "settings?tab=operators")
	r.Click("Edit…")
	r.Fill("New password", password+"!")
	r.Fill("Repeat the password", password+"!")
	r.check(r.node.API.ChangeOperator(r.t.Context(), "bob", api.OperatorChange{ReadOnly: new(true)}))
	r.Click("Save")
	r.Shows("bob is saved.")
	if all, err := r.node.API.Operators(r.t.Context()); err != nil || !all.Operators[0].ReadOnly {
		r.t.Errorf("a new password has given the rights back: %+v, %v", all, err)
	}
}

// saveTwice clicks a button while the node's response is lost, and then again.
func (r formsRig) saveTwice(button string) {
	r.t.Helper()
	r.isCut.Store(true)
	r.Click(button)
	r.Shows("may or may not be saved")
	r.isCut.Store(false)
	r.Click(button)
}

func (r formsRig) cutASave() {
	r.Go(r.base + "subscribers")
	r.Click("Add a subscriber")
	r.Fill("Name", "carl")
	r.Fill("Last day", "2090-01-15")
	r.saveTwice("Add subscriber")
	r.Shows("Pass the password on now") // only the first response had it
	r.Click("Done")
	r.Click("Renew…")
	r.saveTwice("Renew")
	r.Shows("carl is renewed until")
	if s := r.subscriber(http.MethodGet, "carl", nil); s.Expires.Month() != time.February {
		r.t.Errorf("one month more ends on %v", s.Expires)
	}
}

func (r formsRig) extendOnce() {
	end := time.Now().Add(2 * time.Hour).Truncate(time.Minute)
	r.check(r.node.API.Define(r.t.Context(), "match", object{"input": []string{"publish"}, "end": end.Format(time.RFC3339)}))
	has := func(extra time.Duration) {
		r.t.Helper()
		c, err := r.node.API.Channel(r.t.Context(), "match")
		r.check(c, err)
		if c.Times().End.Sub(end) != extra {
			r.t.Errorf("the extra time is %v, want %v", c.Times().End.Sub(end), extra)
		}
	}
	r.Go(r.base + "channels/match")
	r.saveTwice("Add 5 minutes")
	r.Shows("has 5 more minutes")
	has(5 * time.Minute)
	r.DoubleClick("Add 15 minutes", func() { r.Shows("has 15 more minutes") })
	r.Click("Add 30 minutes")
	r.Shows("has 30 more minutes")
	has(50 * time.Minute)
}

func (r formsRig) keepAGroup() {
	r.check(r.node.API.Define(r.t.Context(), "kids", object{"input": []string{"publish"}, "tags": []string{"Kids, Family"}}))
	r.Go(r.base + "channels/kids?tab=settings")
	r.Click("Listing in apps")
	typed := r.Value("Groups") + ", Extra"
	r.Fill("Groups", typed)
	r.Click("Videos")
	r.Shows("Leave without saving?")
	r.Screenshots("leaving")
	r.Click("Cancel")
	r.Holds(`location.hash === '#/channels/kids?tab=settings'`)
	r.Click("Save")
	r.Shows("kids is saved")
	if l, err := r.node.API.Listing(r.t.Context(), "channel", "kids"); err != nil || !slices.Equal(*l.Tags, []string{"Kids, Family", "Extra"}) {
		r.t.Errorf("%q has given the groups %q: %v", typed, *l.Tags, err)
	}

	r.Go(r.base + "channels/kids?tab=settings")
	r.Fill("Title", "Unwanted")
	r.Click("Subscribers")
	r.Click("Discard my changes")
	r.Shows("Add a subscriber")
}

func (r formsRig) mergeAProgramme() {
	r.check(r.node.API.Define(r.t.Context(), "talk", object{"input": []string{"publish"}}))
	start := time.Now().Add(-time.Hour)
	programme := api.Programme{Title: "Debate", Start: start, End: start.Add(3 * time.Hour)}
	r.check(r.node.API.AddProgrammes(r.t.Context(), "talk", programme))
	r.Go(r.base + "epg/talk")
	r.Click("Edit…")
	r.Fill("Description", "Two parties meet.")
	programme.Title = "The Debate"
	r.check(r.node.API.AddProgrammes(r.t.Context(), "talk", programme))
	r.Click("Save")
	r.Shows("The Debate is saved.")
	r.ShowsIn("table", "The Debate", "Two parties meet.")
}

func (r formsRig) keepADialog() {
	const dialogs = `document.querySelectorAll('dialog[open]').length === `
	r.Go(r.base + "subscribers")
	r.Click("Add a subscriber")
	r.Holds(dialogs + "1")
	r.Keys(kb.Escape)
	r.Holds(dialogs + "0")

	r.Click("Add a subscriber")
	r.Fill("Name", "dora")
	r.Keys(kb.Escape)
	r.Shows("Leave without saving?")
	r.Keys(kb.Escape)
	r.Holds(dialogs + "1")
	if name := r.Value("Name"); name != "dora" {
		r.t.Errorf("Escape has left the name %q", name)
	}
	r.Click("Close")
	r.Click("Discard my changes")
	r.Holds(dialogs + "0")
}

// Two operators replace a CDN's pull key, while the CDN still sends the first.
func (r formsRig) keepAPullKey() {
	key := func(letter string) string { return strings.Repeat(letter, 64) }
	set := func(pullKeys ...string) {
		cdn := object{"name": "main", "kind": "weir", "host": r.node.Viewers, "key": key("k"), "pull_key": pullKeys}
		text, err := json.Marshal(object{"set": object{"cdn.providers": []object{cdn}}})
		r.check(text, err)
		change := api.Forwarded{Method: http.MethodPatch, Target: "/api/v1/settings", Header: http.Header{"Content-Type": {"application/json"}},
			Body: bytes.NewReader(text), Size: int64(len(text))}
		r.check(r.node.API.Forward(r.t.Context(), change, new(object)))
	}
	set(key("a"))
	r.Go(r.base + "settings")
	r.ClickIn("main", "Edit…")
	r.Click("Make a random pull key")
	r.Shows("Also accept the former pull key")
	set(key("b"), key("a"))
	r.Click("Save")
	r.Shows("A third key would drop the one that the CDN sends.")
	r.Click("Cancel")
	r.Click("Export as YAML…")
	if yaml := r.Value("weir.yaml"); !strings.Contains(yaml, key("a")) || !strings.Contains(yaml, key("b")) {
		r.t.Errorf("a pull key is lost:\n%s", yaml)
	}
}

// A parent's form neither adds a profile twice after a lost response, nor undoes the limit that another device has set.
func TestTheProfilesFormChangesOnlyWhatItNames(t *testing.T) {
	story(t, tier.App)
	s := startTinyService(t)
	p := newPhone(t)
	root := s.Viewers + s.link + "/catalog/viewer/v1/profiles"
	others := `fetch('` + root + `').then((r) => r.json()).then(({profiles}) => profiles.slice(1))`
	p.Go(s.Viewers + s.link)
	p.Shows("On now")
	p.Go(s.Viewers + "/play/?view=profiles")
	p.Click("Add profile")
	p.Fill("Name", "Tim")
	p.Click("For a child")
	p.Fill("New PIN", "2468")
	p.Fill("Repeat the new PIN", "2468")
	p.Holds(`((real) => window.fetch = async (url, init) => {
		const response = await real(url, init);
		if (init?.method !== 'POST' || !String(url).includes('/profiles')) return response;
		window.fetch = real;
		throw new TypeError('the connection is cut');
	})(window.fetch) && true`)
	p.Click("Save")
	p.Holds(`!!document.querySelector('form [role=alert]')`)
	p.Click("Save")
	p.Shows("Who is watching?", "Tim")
	ids := chromium.Await[[]string](p.Page, others+`.then((all) => all.map(({id}) => id))`)
	if len(ids) != 1 {
		t.Fatalf("the added profiles are %q", ids)
	}

	p.Go(s.Viewers + "/play/?view=profile&id=" + ids[0])
	p.Fill("Name", "Timothy")
	p.Holds(`fetch('` + root + "/" + ids[0] + `', {method: 'POST', body: '{"name": "Tim", "colour": 1, "age_limit": 0}'}).then((r) => r.ok)`)
	p.Click("Save")
	saved := others + `.then(([tim]) => tim.name === 'Timothy' && 'up to ' + tim.age_limit)`
	if limit := chromium.Await[string](p.Page, saved); limit != "up to 0" {
		t.Errorf("the new name has made it %s", limit)
	}
}
