package demo

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// Someone who opens the operator's page of a demo finds its simulated viewers there, with what their players report.
func TestTheDemosViewersReportToTheOperator(t *testing.T) {
	tier.Long(t)
	s := begin(t, Options{Viewers: 6})
	defer s.ends()
	defer s.stop()
	operator := s.says(`operator\s+(http://\S+/) `)
	if said := string(fetch(t, s.says(`open\s+(http://\S+/)\n`)+"player/session.json")); !strings.Contains(said, `"cmcd":true,"operator":"`+operator) {
		t.Errorf("the response to the page is %s", said)
	}
	for end := time.Now().Add(ample); ; time.Sleep(200 * time.Millisecond) {
		var all struct {
			Viewers int
			Quality struct {
				Reporting, Starts int
				Bitrate           float64
			}
		}
		said := fetch(t, operator+"api/v1/viewers")
		if err := json.Unmarshal(said, &all); err != nil {
			t.Fatal(err)
		}
		if q := all.Quality; all.Viewers == 6 && q.Reporting == 6 && q.Starts == 6 && q.Bitrate > 0 {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("the response to the operator is %s", said)
		}
	}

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
	f(s.says(`unlock with (\S+)\n`), http.StatusOK)
}
