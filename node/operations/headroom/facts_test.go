package headroom

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// A node has the bodies of some paths. It has no channel but those among them, and lacks all other operations.
type node map[string]string

func (n node) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	body, found := n[r.URL.Path]
	if !found {
		w.WriteHeader(http.StatusNotFound)
		body = `{"error": "no such path", "reason": "no_such_path"}`
	}
	if !found && r.URL.Path == api.ChannelsPath+"/final" {
		body = `{"error": "no such channel", "reason": "no_such_channel"}`
	}
	_, err := w.WriteString(body)
	return w.Result(), err
}

// An event whose encoder pushes by HTTP has only its settings until then, and a mistyped name has not even those.
func TestAChannelThatIsOnlyDefinedIsJudged(t *testing.T) {
	const definition = api.ChannelsPath + "/final/encoder"
	f, err := Gather(t.Context(), node{definition: `{"source": "api", "settings": {"end": "2030-05-25T21:00:00Z"}}`, api.ClusterPath: "{"}, "final")
	if err != nil || f.Channel == nil || !f.Channel.Times().End.Equal(fullTime) {
		t.Fatalf("%+v, %v", f, err)
	}
	if len(f.Failures) != 1 { // the broken list of edges, and not the parts that the node lacks
		t.Errorf("failures: %q", f.Failures)
	}
	if _, err := Gather(t.Context(), node{definition: `{"source": "none"}`}, "final"); web.ReasonOf(err) != "no_such_channel" {
		t.Errorf("an unknown channel: %v", err)
	}
}
