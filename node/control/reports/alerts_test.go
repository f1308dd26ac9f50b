package reports

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

type toldAlerts struct{ heard string }

func (*toldAlerts) Tell() json.RawMessage { return json.RawMessage(`"announced"`) }

func (*toldAlerts) Past(from, to time.Time) json.RawMessage {
	return fmt.Appendf(nil, "[%d,%d]", from.Unix(), to.Unix())
}

func (a *toldAlerts) Hear(text json.RawMessage) error {
	a.heard = string(text)
	return nil
}

func TestOnlyTheNodesOfAPairOrAFleetHearOfAlerts(t *testing.T) {
	exchange := func(o Options) *Exchange {
		o.Log, o.Traits = slog.New(slog.DiscardHandler), func(*Fingerprints) Traits { return nil }
		o.Machine = func() api.Machine { return api.Machine{ID: "id", Name: "origin"} }
		return New(o)
	}
	teller, origin, edge := exchange(Options{Alerts: new(toldAlerts)}), new(toldAlerts), new(toldAlerts)
	others := func() map[string]web.Handler { return map[string]web.Handler{"peer": teller} }
	exchange(Options{Nodes: others, Alerts: origin}).round(t.Context())
	exchange(Options{Neighbours: others, Alerts: edge}).round(t.Context())
	text, _, err := web.Fetch(t.Context(), teller, &web.Request{Method: http.MethodGet, Path: PeerPath}, maxResponse)
	if origin.heard != `"announced"` || edge.heard != "" || err != nil || strings.Contains(string(text), "announced") {
		t.Errorf("the origin has heard %q, the edge %q, and the list of machines %s: %v", origin.heard, edge.heard, text, err)
	}
}

func TestAnEdgeGetsThePastFromAnyOriginThatKeepsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keeps, dead := startNode(t, "keeps", Options{Alerts: new(toldAlerts)}), startNode(t, "dead", Options{})
		dead.dead.Store(true)
		f := func(origins map[string]web.Handler, secret, want string) {
			t.Helper()
			edge := New(Options{Origins: func() (map[string]web.Handler, []string) { return origins, []string{secret} }})
			pasts, err := edge.Pasts(t.Context(), time.Unix(-1, 0), time.Unix(2, 0))
			if got := fmt.Sprintf("%s %v", pasts, err); !strings.HasPrefix(got, want) {
				t.Errorf("got %s, want %s", got, want)
			}
		}
		f(map[string]web.Handler{"a": dead, "c": keeps}, "shared", "[[-1,2]] <nil>")
		f(map[string]web.Handler{"a": dead}, "shared", "[] origin a: connection refused")
		f(map[string]web.Handler{"c": keeps}, "pull", "[] origin c: ") // a CDN has that key too
		f(nil, "shared", "[] no origin")
	})
}
