package reports

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

type toldAlerts struct{ heard string }

func (*toldAlerts) Tell() json.RawMessage { return json.RawMessage(`"announced"`) }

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
