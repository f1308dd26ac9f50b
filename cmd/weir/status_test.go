package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/node"
	"weir/node/config"
	"weir/node/operations/status"
	"weir/node/system/statedir"
)

func TestStatusSaysWhetherAllIsWell(t *testing.T) {
	state := t.TempDir()
	dir, err := statedir.Open(state)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dir.Close() })
	f := flags{}.add("--state", "state", state).add("--config", "origin.store.keep_free", "16MiB")
	for _, port := range []string{"http", "rtmp", "srt", "ingest", "admin"} {
		f = f.add("--"+port, "ports."+port, "127.0.0.1:0")
	}
	cfg, _, err := config.LoadServe("", f...)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Edge.Overload.ProcessorPercent = 0 // the test and all its nodes are one process
	n, err := node.NewServe(node.Options[config.Serve]{Config: cfg, Version: "v1"})
	a := running(t, n, err)
	t.Setenv(envState, "")
	t.Setenv(envAdmin, "http://"+a.Admin)

	code, out, errs := weir(t, "", "status")
	for _, line := range []string{"All is well.", `Node +\S+ \(origin and edge\), weir v1, ready`, "Page +http://" + a.Admin, "Disk +.* free",
		"MACHINE +PROCESSOR +MEMORY +DISK +NETWORK IN +OUT",
		"Channels +none", "Videos +0", "Viewers +0", "Viewers use +http://" + a.Viewers, "Encoders use +rtmp://" + a.RTMP} {
		if code != exitOK || !regexp.MustCompile("(?m)^"+line+"$").MatchString(out) {
			t.Fatalf("exit code %d, and the output lacks %q:\n%s%s", code, line, out, errs)
		}
	}

	token, camera := cfg.Edge.Admin.TokenFile, "http://"+unusedAddr(t)+"/camera.ts"
	for i := range maxProblems + 2 {
		if code, _, errs := weir(t, "", "channel", "add", "camera-"+string(rune('a'+i)), "--input", camera, "--admin-token", token); code != exitOK {
			t.Fatal(errs)
		}
	}
	var s status.Summary
	for until := time.Now().Add(time.Minute); s.Channels == nil || s.Channels.Problems < maxProblems+2; time.Sleep(50 * time.Millisecond) {
		_, out, errs = weir(t, "", "status", "--json")
		if json.Unmarshal([]byte(out), &s) != nil || time.Now().After(until) {
			t.Fatalf("the channels do not fail:\n%s%s", out, errs)
		}
	}
	code, out, _ = weir(t, "", "status")
	for _, want := range []string{"1 problem needs attention:\n  12 channels (camera-a, camera-b, camera-c and 9 more): ",
		"refused", "12 failing"} {
		if code != exitFail || !strings.Contains(out, want) || strings.Count(out, "\n") > 24 {
			t.Fatalf("exit code %d, and the output lacks %q or is too long:\n%s", code, want, out)
		}
	}
}

func TestStatusFitsOnAScreen(t *testing.T) {
	var out strings.Builder
	s := status.Summary{Problems: make([]string, maxProblems+2)}
	err := printSummary(&out, &s)
	if text := out.String(); err != nil || !strings.HasPrefix(text, "12 problems need") || !strings.Contains(text, "  and 2 more") {
		t.Errorf("%v:\n%s", err, text)
	}
}

func TestStatusGroupsNodesAndCountsRecordingsApart(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, cmp.Or(map[string]string{
			api.NodePath:     `{"name": "a", "parts": ["origin"], "status": {"problems": [{"code": "recent_losses", "text": "1 lost"}]}}`,
			api.MachinesPath: `{"machines": [{"name": "a", "problems": [{"code": "recent_losses", "text": "2 lost"}]}, {"name": "b", "problems": [{"code": "recent_losses", "text": "7 lost"}]}]}`,
			api.AssetsPath:   `{"total": 5, "all_assets": 2}`,
		}[r.URL.Path], "{}"))
	}))
	defer server.Close()
	_, out, errs := weir(t, "", "status", "--admin", server.URL)
	if !regexp.MustCompile(`(?s)^1 problem.*2 nodes \(a, b\): 2 lost\n.*Videos +3\nRecordings +2\n`).MatchString(out) {
		t.Error(out, errs)
	}
}

func TestStatusShowsTheWarningOfASingleNodeOnce(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, cmp.Or(map[string]string{
			api.NodePath:     `{"name": "a", "parts": ["origin"], "status": {"problems": [{"code": "recent_losses", "text": "2 lost"}]}}`,
			api.MachinesPath: `{"machines": [{"name": "a", "problems": [{"code": "recent_losses", "text": "2 lost"}]}]}`,
		}[r.URL.Path], "{}"))
	}))
	defer server.Close()
	code, out, errs := weir(t, "", "status", "--admin", server.URL)
	if code != exitFail || !strings.HasPrefix(out, "1 problem needs attention:\n  2 lost\n") {
		t.Errorf("exit code %d:\n%s%s", code, out, errs)
	}
}

func TestStatusFailsWithoutANode(t *testing.T) {
	admin := "http://" + unusedAddr(t)
	if code, out, errs := weir(t, "", "status", "--admin", admin); code != exitFail || out != "" || !strings.Contains(errs, admin) {
		t.Errorf("exit code %d:\n%s%s", code, out, errs)
	}
}

// Each node of the machine counts, and one that is old or hangs is not taken for one that is absent.
func TestStatusAsksEachNodeOfTheMachine(t *testing.T) {
	node := func(h http.HandlerFunc) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			h(w, r)
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	absent, hung := "http://"+unusedAddr(t), node(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	well := node(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"name": "one"}`) })
	f := func(want string, urls ...string) {
		t.Helper()
		var clients []*api.Client
		for _, url := range urls {
			c, _ := api.New(api.Options{URL: url, Timeout: map[string]time.Duration{hung: 50 * time.Millisecond}[url]})
			clients = append(clients, c)
		}
		s, err := status.Summarize(t.Context(), clients)
		if got := fmt.Sprint(len(s.Nodes), s.Problems, err); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%q: %s, want %s", urls, got, want)
		}
	}
	f(`^1 \[\] <nil>`, absent, well)
	f(`^1 \[.*no response within.*\] <nil>`, well, hung)
}
