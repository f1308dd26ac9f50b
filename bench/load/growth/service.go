package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/videos"
	"weir/bench/internal/fixture/served"
)

// A service is one weir serve, a pair or a fleet, at which the steps of features are done. Each ends the measurement if
// it fails.
type service struct {
	t        testing.TB
	ctx      context.Context
	options  served.Options // of the first machine
	machines []*served.Node
	values   map[string]string // of the $names in steps
	ended    time.Duration     // the CPU time of commands, and of machines before their restart
}

// patience is how long a step waits for a change to show.
const patience = 5 * time.Minute

// startService starts so many origins. They have as many videos as they have room for channels.
func startService(ctx context.Context, t testing.TB, weir string, origins, size int) *service {
	partner, dir := newPartner(size), t.TempDir()
	t.Cleanup(partner.Close)
	s := &service{t: t, ctx: ctx, values: map[string]string{"partner": partner.URL, "dir": dir}}
	s.must(os.WriteFile(filepath.Join(dir, "subscribers.csv"), subscribersCSV(size), 0o600))
	s.options = served.Options{Weir: weir, State: t.TempDir(), OnlyWarnings: true, Config: fmt.Sprintf(
		"edge: {overload: {processor_percent: 0}}\norigin:\n  ingest: {max_channels: %d}\n  encoder: {hardware: 'off'}\n  catalog: {max_age: 1s}\n", size+100)}
	if origins > 2 { // a channel on demand counts with 0.1 % of a core
		s.options.Config += fmt.Sprintf("  fleet: {capacity: %d}\n", size/10+100)
	}
	videos.List(t, filepath.Join(s.options.State, "origin"), size)
	s.machines = []*served.Node{served.Start(t, s.options)}
	if origins > 2 {
		s.do("weir invite origin --address 127.0.0.1") // or the move guesses another, and the fleet's listener keeps that
		s.do("weir store move --database " + pgserver.Start(t).URL)
	}
	for range origins - 1 {
		s.join("origin")
	}
	return s
}

func (s *service) must(err error) {
	if err != nil {
		s.t.Fatal(err)
	}
}

// do does one step of a [feature], and returns its output.
func (s *service) do(step string) []byte {
	verb, rest, _ := strings.Cut(os.Expand(step, func(name string) string { return s.values[name] }), " ")
	word, more, _ := strings.Cut(rest, " ")
	switch verb {
	case "weir":
		return s.command(strings.Fields(rest))
	case "keep":
		var fields map[string]any
		s.must(json.Unmarshal(s.do(more), &fields))
		s.values[word] = fmt.Sprint(fields[word])
	case "until":
		s.until(word, more)
	case "join":
		s.join(word)
	case "restart":
		s.restart()
	default:
		body, err := s.request(s.machines[0], verb, word, more)
		s.must(err)
		return body
	}
	return nil
}

func (s *service) command(args []string) []byte {
	var out, said bytes.Buffer
	cmd := s.machines[0].Command(args...)
	cmd.Stdout, cmd.Stderr = &out, &said
	// The status exits with 1 for any warning, such as that snapshots have no copy elsewhere.
	if err := cmd.Run(); err != nil && (args[0] != "status" || out.Len() == 0) {
		s.t.Fatalf("weir %s: %v: %s", strings.Join(args, " "), err, tail(said.String()))
	}
	s.ended += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return out.Bytes()
}

// request sends one to the listener of a machine that has the path, or to a URL.
func (s *service) request(to *served.Node, method, path, body string) ([]byte, error) {
	url, isAdmin := path, strings.HasPrefix(path, "/api/") || strings.HasPrefix(path, "/debug/") || path == "/metrics"
	if isAdmin {
		url = to.Admin + path
	} else if strings.HasPrefix(path, "/") {
		url = to.Viewers + path
	}
	req, err := http.NewRequestWithContext(s.ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if isAdmin {
		req.Header.Set("Authorization", "Bearer "+to.Token)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if strings.HasPrefix(body, "{") {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := http.DefaultTransport.RoundTrip(req) // it follows no redirect
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusBadRequest {
		return nil, fmt.Errorf("%s %s: %s: %.300s", method, path, resp.Status, text)
	}
	return text, err
}

// until waits until all machines have a word in their response.
func (s *service) until(word, path string) {
	end := time.Now().Add(patience)
	for _, m := range s.machines {
		for {
			text, err := s.request(m, http.MethodGet, path, "")
			if bytes.Contains(text, []byte(word)) {
				break
			}
			if time.Now().After(end) {
				s.t.Fatalf("%s has no %q: %v: %.300s", path, word, err, text)
			}
			time.Sleep(time.Second)
		}
	}
}

func (s *service) join(role string) {
	words := strings.Fields(string(s.do("weir invite " + role + " --address 127.0.0.1")))
	o := served.Options{Weir: s.options.Weir, Join: words[len(words)-1], Args: []string{"--name", role + strconv.Itoa(len(s.machines)+1)}}
	if role == "origin" {
		o.Config, o.OnlyWarnings = s.options.Config, true
	}
	s.machines = append(s.machines, served.Start(s.t, o))
}

// restart restarts the first machine. The time for its stop is not counted.
func (s *service) restart() {
	s.ended += cpuOf(s.machines[0].PID())
	s.machines[0].Stop()
	s.machines[0] = served.Start(s.t, s.options)
}

// collectGarbage has all machines do that now. One collection takes as long as a hundred small changes, and would
// otherwise fall into any row by chance.
func (s *service) collectGarbage() {
	for _, m := range s.machines {
		_, err := s.request(m, http.MethodGet, "/debug/pprof/heap?gc=1", "")
		s.must(err)
	}
}

// cpu is the CPU time that all machines and commands took so far.
func (s *service) cpu() time.Duration {
	sum := s.ended
	for _, m := range s.machines {
		sum += cpuOf(m.PID())
	}
	return sum
}

// load waits, and returns the cores that the service took meanwhile.
func (s *service) load(over time.Duration) float64 {
	before, began := s.cpu(), time.Now()
	time.Sleep(over)
	return (s.cpu() - before).Seconds() / time.Since(began).Seconds()
}
