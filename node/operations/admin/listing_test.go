package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"weir/encoder"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/origin/catalog"
)

// manyChannels is an encoder of which most channels rest. It counts the statuses that it returns.
type manyChannels struct {
	noEncoder
	all       []encoder.Status
	outlines  bool
	described int
}

func (e *manyChannels) Status(name string) (encoder.Status, bool) {
	e.described++
	return e.all[slices.IndexFunc(e.all, func(s encoder.Status) bool { return s.Channel == name })], true
}

func (e *manyChannels) All() []encoder.Status {
	e.described += len(e.all)
	return e.all
}

func (e *manyChannels) Outline(map[string]bool) (others []encoder.Status, resting map[encoder.State][]string) {
	resting = map[encoder.State][]string{}
	for _, s := range e.all {
		if e.outlines && s.State != encoder.Failing {
			resting[s.State] = append(resting[s.State], s.Channel)
		} else {
			others = append(others, s)
		}
	}
	e.described += len(others)
	return others, resting
}

// An operator's page of a long list is as if each channel had been described, but only those on it are.
func TestAPageOfChannelsDescribesOnlyThatPage(t *testing.T) {
	const failing = 3
	e, listings := &manyChannels{}, map[string]catalog.Listing{}
	for i := range 300 {
		s := encoder.Status{Channel: fmt.Sprintf("c%03d", i), State: encoder.Idle, OnDemand: true, Input: -1, Restarts: i}
		if i%100 == 50 {
			s.State, s.OnDemand = encoder.Failing, false
		} else if i%7 == 0 {
			s.State, s.OnDemand = encoder.Stopped, false
		}
		e.all = append(e.all, s)
		listings[s.Channel] = catalog.Listing{Title: fmt.Sprint("Channel ", i), Number: (300 - i) % 280}
	}
	routes := withResponses(EncoderRoutes(e), func(_ *http.Request, response any) (any, error) {
		l := response.(channelList)
		l.sketch(func(name string) bool { return name == "c001" })
		if i := slices.IndexFunc(l.Channels, func(c api.Channel) bool { return c.Name == "c001" }); i >= 0 {
			l.Channels[i].SetProblems(problem.List{problem.New(problem.ChannelNotServed, "", "It is not served.")})
		}
		return l, nil
	})
	revision, read := 0, 0
	routes = WithSummaries(routes, func() Listings {
		return Listings{Revision: revision, Of: func(name string) catalog.Listing {
			read++
			return listings[name]
		}}
	})
	list := routes[slices.IndexFunc(routes, func(r Route) bool { return r.id == "listChannels" })].call
	get := func(query string, outlines bool) (api.Channels, string) {
		t.Helper()
		e.outlines, e.described = outlines, 0
		_, response, err := list(httptest.NewRequest(http.MethodGet, api.ChannelsPath+"?"+query, nil))
		if err != nil {
			t.Fatal(err)
		}
		text, _ := json.Marshal(response)
		return response.(api.Channels), string(text)
	}
	f := func(query string, total int, names ...string) {
		t.Helper()
		_, want := get(query, false)
		page, text := get(query, true)
		if text != want || e.described > failing+len(names) {
			t.Errorf("%s: %d channels were described for\n%s\nin place of\n%s", query, e.described, text, want)
		}
		same := slices.EqualFunc(page.Channels, names, func(c api.Channel, name string) bool { return c.Name == name })
		if !same || page.Total != total || page.Counts.All != 300 || page.Counts.Problems != failing+1 {
			t.Errorf("%s: %s", query, text)
		}
	}
	f("limit=3", 300, "c000", "c001", "c002")
	f("limit=0", 300)
	f("limit=2&offset=49", 300, "c049", "c050")
	f("limit=5&offset=299", 300, "c299")
	f("limit=5&offset=400", 300)
	f("limit=3&order=number", 300, "c019", "c299", "c018")
	f("limit=1&order=status&state=failing", failing, "c250")
	f("limit=2&state=stopped", 43, "c000", "c007")
	f("state=problem", failing+1, "c001", "c050", "c150", "c250")
	f("q=channel+299&order=name", 1, "c299")
	f("q=CHANNEL+29&order=name&limit=2", 16, "c029", "c071")
	f("q=29&order=name&limit=3", 16, "c271", "c029", "c071") // by its number, its title, and a part of its number

	read = 0
	e.all[19].State = encoder.Failing // the others move up
	if page, _ := get("q=channel&order=number&limit=2&state=idle", true); read > 20 || page.Channels[0].Name != "c299" || page.Channels[1].Name != "c018" {
		t.Errorf("%d listings were read for %+v", read, page.Channels)
	}
	e.all[19].State = encoder.Idle
	listings["c100"] = catalog.Listing{Title: "News", Number: 1}
	revision++
	f("limit=3&order=number", 300, "c019", "c100", "c299")
	f("q=news&order=name", 1, "c100")
}
