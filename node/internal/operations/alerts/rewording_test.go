package alerts

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/operations/status"
)

// allCodes returns the codes that the API describes.
func allCodes(t *testing.T) []problem.Code {
	var doc struct {
		Components struct {
			Schemas struct{ ProblemCode struct{ Enum []problem.Code } }
		}
	}
	if err := json.Unmarshal([]byte(api.OpenAPI), &doc); err != nil {
		t.Fatal(err)
	}
	codes := doc.Components.Schemas.ProblemCode.Enum
	if len(codes) < 100 || len(slices.Compact(slices.Sorted(slices.Values(codes)))) != len(codes) {
		t.Fatalf("codes are missing, or declared twice: %q", codes)
	}
	return codes
}

// A fakeOrigin is an admin listener with these responses, by their paths.
type fakeOrigin map[string]any

func (o fakeOrigin) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	response, served := o[r.URL.Path]
	if !served {
		w.WriteHeader(http.StatusNotFound)
		response = api.Error{Text: "it is not served", Reason: "no_such_path"}
	}
	err := json.NewEncoder(w).Encode(response)
	return w.Result(), err
}

// look returns what weir status and the alerts make of some machines and channels.
func look(t *testing.T, machines []api.Machine, channels ...api.Channel) (status.Summary, []status.Finding) {
	t.Helper()
	var groups api.ProblemGroups
	for i := range channels {
		groups.AddChannel(&channels[i])
	}
	client, err := api.New(api.Options{URL: "http://localhost", Transport: fakeOrigin{
		"/api/v1/node":   api.Node{Name: "m1", Parts: []string{api.PartOrigin}},
		api.MachinesPath: api.ListMachines(machines),
		api.ChannelsPath: api.Channels{Channels: channels, Total: len(channels), Problems: groups.List()},
	}})
	if err != nil {
		t.Fatal(err)
	}
	summary, err := status.Summarize(context.Background(), []*api.Client{client})
	found, complete := status.Find(context.Background(), client)
	if err != nil || !complete {
		t.Fatalf("the look has failed: %v %q", err, summary.Problems)
	}
	return summary, found
}

// An operator receives no new alert, and sees the same lines, when a release or a figure changes what problems say.
func TestRewordingEveryProblemChangesNoGroupAndNoAlert(t *testing.T) {
	codes := allCodes(t)
	said := 0
	wordings := []func() string{
		func() string { // no two are alike
			said++
			return fmt.Sprintf("%c%c%c fails: %d times", 'a'+said%26, 'a'+said/26%26, 'a'+said/676%26, said)
		},
		func() string { return "all are alike" },
		func() string { return "member e9 is lost" },
		func() string { return "machines are missing: m2" },
		func() string { return "nodes differ in tokens, so it fails" },
		func() string { return "No upload has come for 12s." },
	}
	inService(t, func(s *service) {
		var first []string
		for i, word := range wordings {
			machines := []api.Machine{{Name: "m1"}, {Name: "m2"}}
			var channels []api.Channel
			for m := range machines {
				var all problem.List
				for _, code := range codes {
					all = append(all, problem.New(code, "a", word()))
				}
				machines[m].SetProblems(append(all, problem.New(problem.SourceFailing, "b", word())))
			}
			for c, code := range append(codes, codes[0]) {
				channels = append(channels, api.Channel{Name: fmt.Sprint("c", c)})
				channels[c].SetProblems(problem.List{problem.New(code, "", word())})
			}
			summary, found := look(t, machines, channels...)
			var groups []string
			for _, d := range summary.Details {
				groups = append(groups, fmt.Sprint(d.ID(), " ", d.Kind, d.Names))
			}
			s.lasts(10*time.Minute, found...)
			messages := s.take(config.AlertJSON)
			if i > 0 {
				if !slices.Equal(groups, first) || len(messages) > 0 {
					t.Errorf("wording %d has changed the groups (%v), or has sent %d messages", i, !slices.Equal(groups, first), len(messages))
				}
				continue
			}
			first = groups
			if len(groups) != 2*len(codes)+1 || groups[0] != string(codes[0])+" a node[m1 m2]" {
				t.Fatalf("%d codes have %d groups: %q", len(codes), len(groups), groups)
			}
			// The nodes have one more for the second source, and one less since a lost edge is not failing too.
			if want := len(codes) + len(channels); len(messages) != 1 || messages[0].Open != want {
				t.Fatalf("got the messages %+v, want one with %d problems", messages, want)
			}
		}
	}, "m1")
}

// The file is as 1.1 writes it: the key of a warning is a digest of its words.
func TestAlertsThatRelease11HasStoredGoOnWithoutAMessage(t *testing.T) {
	const stored = `{"entries":{
		"5d1c0e0f6b1a2c3d4e5f6a7b":{"kind":"node","names":["m1"],"text":"source tv: it responds with 503","changed":946684000000},
		"9a8b7c6d5e4f3a2b1c0d9e8f":{"text":"nodes differ in tokens, so links fail: it is true on m1","changed":946684000000},
		"channel news":{"kind":"channel","names":["news"],"text":"No upload has come for 40s.","changed":946684000000}},"spent":946684300000}`
	inService(t, func(s *service) {
		if err := os.WriteFile(filepath.Join(s.dir, "m1"), []byte(stored), 0o600); err != nil {
			t.Fatal(err)
		}
		news := api.Channel{Name: "news"}
		news.SetProblems(problem.List{problem.New(problem.NoUpload, "", "No upload has come for 9m0s.")})
		has := func(all ...problem.Problem) {
			_, found := look(t, []api.Machine{{Name: "m1", Problems: all}}, news)
			s.lasts(10*time.Minute, found...)
		}
		tv := problem.New(problem.SourceFailing, "tv", "source tv: timeout")
		differ := problem.New(problem.NodesDiffer, "tokens", "nodes differ in tokens, so links fail: it is false on m2")
		has(tv, differ)
		s.start("m1", nil)
		has(tv, differ)
		s.expect()
		has(tv, differ, problem.New(problem.SourceMovesWaiting, "tv", "source tv: moves wait"))
		s.expect("Problem: node m1: source tv: moves wait\n\n4 problems are open")
		has(differ)
		s.expect("Ended: node m1: source tv: it responds with 503")
	})
}
