package rehearsal

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

// fakeOrigin is an API that lists and removes subscribers. It returns the names that it still has.
func fakeOrigin(t *testing.T, all ...api.Subscriber) (admin *api.Client, names func() []string) {
	var mu sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		w.Header().Set("Content-Type", "application/json")
		var response any = api.Subscriber{}
		switch r.Method {
		case http.MethodGet:
			page := slices.DeleteFunc(slices.Clone(all), func(s api.Subscriber) bool { return s.Name <= r.URL.Query().Get("after") })
			response = api.Subscribers{Subscribers: page, Total: len(all)}
		case http.MethodPost:
			var request api.SubscribersRemovalRequest
			if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
				t.Error(err)
			}
			all = slices.DeleteFunc(all, func(s api.Subscriber) bool {
				version, named := request.Subscribers[s.Name]
				return named && version == s.Version
			})
		}
		_ = json.NewEncoder(w).Encode(response)
	}))
	t.Cleanup(server.Close)
	admin, err := api.New(api.Options{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	return admin, func() (left []string) {
		mu.Lock()
		defer mu.Unlock()
		for _, s := range all {
			left = append(left, strings.TrimPrefix(s.Name, namePrefix))
		}
		return left
	}
}

// Neither a rehearsal on another machine nor a customer with such a name loses their stream.
func TestOnlyWhatIsOverIsCleanedUp(t *testing.T) {
	const active, expired = api.SubscriberActive, api.SubscriberExpired
	far := "\nMachine: far\nProcess: 4194305 in another/space" // no process here has this ID
	admin, names := fakeOrigin(t,
		api.Subscriber{Name: namePrefix + "1", State: active, Note: viewerNote("a") + far},
		api.Subscriber{Name: namePrefix + "1-0000001", State: active, Note: viewerNote("a")},
		api.Subscriber{Name: namePrefix + "10", State: expired, Note: viewerNote("b") + far},
		api.Subscriber{Name: namePrefix + "10-0000001", State: expired, Note: viewerNote("b"), Version: "7"},
		api.Subscriber{Name: namePrefix + "2", State: active, Note: headNote("c")},
		api.Subscriber{Name: namePrefix + "3-0000001", State: expired, Note: "a customer"},
		api.Subscriber{Name: namePrefix + "3-0000002", State: active, Note: viewerNote("d")},
		api.Subscriber{Name: "zoe", State: expired, Note: viewerNote("b")},
	)
	f := func(want string, named ...string) {
		t.Helper()
		found, err := Clean(t.Context(), admin, named, func(string) {})
		if got := fmt.Sprint(names()); err != nil || got != want {
			t.Errorf("%s stay, want %s: %+v, %v", got, want, found, err)
		}
	}
	f("[1 1-0000001 2 3-0000001 zoe]")
	f("[2 3-0000001 zoe]", namePrefix+"1")
}

// The edges make the lists and EPGs that they will make at the event.
func TestTestSubscribersHaveTheMixesOfThoseWhoMayWatch(t *testing.T) {
	all := packages{
		"all":    {PackageRequest: api.PackageRequest{All: true}},
		"basic":  {PackageRequest: api.PackageRequest{Channels: []string{"news"}}},
		"sport":  {PackageRequest: api.PackageRequest{Groups: []string{"sport"}}},
		"abroad": {PackageRequest: api.PackageRequest{Channels: []string{"match"}, Countries: []string{"AT"}}},
	}
	customer := func(name string, packages ...string) api.Subscriber {
		return api.Subscriber{Name: name, State: api.SubscriberActive, Packages: packages, Streams: 2}
	}
	f := func(want string, customers ...api.Subscriber) {
		t.Helper()
		admin, _ := fakeOrigin(t, customers...)
		mixes, err := all.mixes(t.Context(), admin, &api.Channel{Name: "match", Tags: []string{"Sport"}})
		slices.SortFunc(mixes, func(a, b mix) int { return strings.Compare(a.packages, b.packages) })
		if got := fmt.Sprint(mixes); err != nil || got != want {
			t.Errorf("%s, %v; want %s", got, err, want)
		}
	}
	withPass, suspended := customer("pat", "basic"), customer("sue", "all")
	withPass.Expires, withPass.Passes = time.Unix(1, 0), map[string]time.Time{"sport": time.Now().Add(time.Hour), "all": time.Unix(1, 0)}
	suspended.State = api.SubscriberSuspended
	f("[{basic,sport 2} {sport 2}]", customer("ann", "basic", "sport"), customer("bob", "basic"), customer("cy", "abroad"), withPass, suspended)
	f("[{abroad 2}]", customer("cy", "abroad"))
	f("[{sport 0}]", customer("bob", "basic"))
}

// An edge reports its refusals for minutes, so those of the rehearsal before must not explain this one.
func TestOnlyWhatEdgesCountDuringTheRunIsNoticed(t *testing.T) {
	m := NewMonitor(nil)
	look := func(second int64, causes ...api.Cause) {
		m.compare(time.Unix(second, 0), &api.Machine{ID: "a", Name: "edge1", Causes: causes})
	}
	before := api.Cause{Name: "before", Total: 7}
	look(0, before, api.Cause{Name: "again", Total: 2})
	look(5, api.Cause{Name: "before", Total: 6}, api.Cause{Name: "full", Warning: "85\x1b %"})
	look(10, before, api.Cause{Name: "full", Total: 1, Warning: "one"})
	look(15, before, api.Cause{Name: "full", Total: 9, Warning: "nine"}, api.Cause{Name: "again", Total: 3})
	var got []string
	for _, n := range m.notices {
		got = append(got, fmt.Sprintf("%d %s %v %q", n.At.Unix(), n.Cause, n.Harm, n.Text))
	}
	if want := []string{`5 full false "85 %"`, `10 full true "nine"`, `15 again true ""`}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// The import cannot change a customer who takes a name at the last moment.
func TestAnImportOnlyAdds(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "only_new=true" {
			t.Errorf("the query is %q", r.URL.RawQuery)
		}
		w.Header().Set("Content-Type", "application/json")
		file, _ := io.ReadAll(r.Body)
		_ = json.NewEncoder(w).Encode(api.SubscribersImport{Added: strings.Count(string(file), "\n") - 1})
	}))
	defer server.Close()
	admin, err := api.New(api.Options{URL: server.URL})
	if err == nil {
		err = importNew(t.Context(), admin, [][]string{{"a"}, {"b"}})
	}
	if err != nil {
		t.Fatal(err)
	}
}
