package demo

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"weir/bench/tier"
)

// awaitViewers waits until the operator sees so many viewers and edges, and each viewer's reports.
func (s *show) awaitViewers(viewers, edges int) {
	s.t.Helper()
	for end := time.Now().Add(ample); ; time.Sleep(200 * time.Millisecond) {
		var all struct {
			Viewers int
			Edges   []struct{}
			Quality struct {
				Reporting, Starts int
				Bitrate           float64
			}
		}
		said := fetch(s.t, s.says(`(http://\S+/) edge1`)+"api/v1/viewers")
		if err := json.Unmarshal(said, &all); err != nil {
			s.t.Fatal(err)
		}
		if q := all.Quality; all.Viewers == viewers && len(all.Edges) == edges && q.Reporting == viewers && q.Starts == viewers && q.Bitrate > 0 {
			return
		}
		if time.Now().After(end) {
			s.t.Fatalf("the response to the operator is %s", said)
		}
	}
}

// The operator's page of a demo has its simulated viewers, with what their players report.
func TestTheDemosViewersReportToTheOperator(t *testing.T) {
	tier.Long(t)
	s := begin(t, Options{Viewers: 6})
	defer s.ends()
	defer s.stop()
	s.awaitViewers(6, 2)
	operator := s.says(`(http://\S+/) edge1`)

	// The token that the demo prints changes a channel, through the edge on the origin.
	f := func(token string, want int) {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, operator+"api/v1/origins/channels/"+Channel+"/end", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+token)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("ending the channel: %s, want %d", resp.Status, want)
		}
	}
	f("another", http.StatusUnauthorized)
	f(s.says(`log in with (\S+)\n`), http.StatusOK)
}
