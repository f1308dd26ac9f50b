package trial

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// A soldMatch is an event with a pass, a CDN, a subscriber's activity and a snapshot of them.
type soldMatch struct {
	Link     string // of the subscriber who has the pass
	Snapshot string
	Refused  time.Time // when that subscriber asked for a channel that they had not bought
	Priced   bool      `json:",omitzero"` // the CDN has a price
	Tastes   bool      `json:",omitzero"` // that subscriber's profile has fanMemory
}

// fanMemory has the time spent on a channel, and a dismissed title. Specimens have it, so it cannot change.
const fanMemory = `{"history": [
	{"kind": "live", "name": "final", "at": 1700000002000, "duration": 5400},
	{"kind": "vod", "name": "bunny", "at": 1700000001000, "removed": true}]}`

// activityShown is a little less than the time for which weir shows a subscriber's activity.
const activityShown = 13 * 24 * time.Hour

func (s *service) fillMatch(weir string) {
	m := s.first
	m.run(weir, "channel", "add", "final", "--input=publish", "--start=2130-05-25T19:00:00Z", "--end=2130-05-25T21:00:00Z")
	m.run(weir, "channel", "extend", "final", "30m")
	m.run(weir, "packages", "add", "cup", "--channels=final")
	m.run(weir, "cdn", "set", "main", "--kind=weir", "--host=cdn.invalid", "--use=off", "--monthly-limit=1GiB")
	var fan struct{ Link string }
	m.must(json.Unmarshal([]byte(m.run(weir, "subscribers", "add", "fan", "--pass=cup=2130-05-26T00:00:00Z", "--json")), &fan))
	s.match = &soldMatch{Link: fan.Link, Refused: time.Now()}

	m.asViewer(fan.Link).await("GET /profiles", `{"profiles": [{"name": "fan"}]}`)
	m.run(weir, "cdn", "set", "main", "--price=0.008")
	m.run(weir, "settings", "set", "cdn.currency=EUR")
	m.asViewer(fan.Link).expect("POST /profiles/main/memory", fanMemory, `{}`)
	s.match.Priced = true
	s.match.Tastes = true
	resp, err := m.client.Get(m.view + fan.Link + "/live/p-news/index.m3u8")
	m.must(err)
	resp.Body.Close()
	if resp.StatusCode != http.StatusForbidden {
		s.Fatalf("a channel outside the pass has the status %s", resp.Status)
	}
	carol := m.logIn("carol", false)
	demandRefusal(carol)

	m.run(weir, "subscribers", "add", "former")
	var snapshot struct{ ID string }
	m.must(json.Unmarshal(carol.expect("POST /snapshots", `{}`, `{}`), &snapshot))
	s.match.Snapshot = snapshot.ID
	m.run(weir, "subscribers", "remove", "former", "--yes")
}

func (s *service) demandMatch(c apiClient) {
	c.await("GET /channels/final", `{"encoder": {"event": {"start": "2130-05-25T19:00:00Z", "end": "2130-05-25T21:30:00Z"}}}`)
	c.expect("GET /subscribers/fan", "", `{"packages": [], "passes": {"cup": "2130-05-26T00:00:00Z"}}`)
	for _, m := range s.machines() {
		m.asViewer(s.match.Link).await("GET /channels", `{"titles": [{"name": "final"}]}`)
		dave := m.logIn("dave", true)
		dave.await("GET /cdns",
			`{"cdns": [{"name": "main", "kind": "weir", "url": "https://cdn.invalid", "use": "off", "monthly_limit": 1073741824}]}`)
		if s.match.Priced { // a CDN without a price has no cost
			dave.await("GET /cdns", `{"currency": "EUR", "cdns": [{"month_cost": 0}]}`)
		}
		if s.match.Tastes {
			m.asViewer(s.match.Link).await("GET /profiles/main/memory", fanMemory)
		}
	}
	if s.match.Priced && !strings.Contains(settingsOf(c)["cdn.providers"], "price:0.008") {
		s.Fatalf("the CDNs are %s, want the price 0.008", settingsOf(c)["cdn.providers"])
	}
	c.await("GET /subscribers/fan/activity", `{"kept": true}`)
	if time.Since(s.match.Refused) < activityShown {
		demandRefusal(c)
	}
	c.expect(fmt.Sprintf("POST /snapshots/%s/restore", s.match.Snapshot), `{"subscribers": ["former"], "dry_run": true}`,
		`{"added": 1, "items": [{"kind": "subscriber", "name": "former", "action": "add"}]}`)
}

func demandRefusal(c apiClient) {
	c.await("GET /subscribers/fan/activity", `{"refusals": [{"kind": "live", "name": "p-news", "count": 1}]}`)
}
