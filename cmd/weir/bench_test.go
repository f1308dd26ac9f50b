package main

import (
	"context"
	"encoding/json"
	"net/url"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/load/crowd"
	"weir/bench/tier"
	"weir/internal/transport/upstream"
)

// asWeir in the environment has this test program be weir itself, for commands that start it again.
const asWeir = "WEIR_TEST_AS_WEIR"

func TestMain(m *testing.M) {
	if os.Getenv(asWeir) != "" {
		main()
	}
	tier.IgnoreMachine()
	os.Exit(m.Run())
}

// Viewers who idle keep their connections, whichever of the edges on the port has them, and are
// served from the cache when they ask again.
func TestIdleViewersAreHeldAndServed(t *testing.T) {
	tier.Long(t)
	tier.In(t, tier.Timing)
	t.Setenv(asWeir, "1")
	code, out, errs := weir(t, "", "bench", "connections", "--count", "400", "--edges", "2", "--for", "1s", "--json")
	var r crowd.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil || code != 0 {
		t.Fatalf("exit code %d, %v:\n%s%s", code, err, out, errs)
	}
	if r.Held != 400 || r.Alive != 400 || r.Servers != 2 || r.Origin != 2 || r.Requests == 0 || r.Errors != 0 || r.P99 < r.P50 || r.P50 <= 0 {
		t.Fatalf("%+v", r)
	}
	tier.AtMost(t, "time between requests of idle viewers", time.Second/time.Duration(r.Requests), 30*time.Millisecond)
	nothingRuns(t)
}

// An operator who interrupts a measurement has their machine back.
func TestAnInterruptedMeasurementLeavesNothing(t *testing.T) {
	tier.Long(t)
	t.Setenv(asWeir, "1")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	_, err := crowd.Run(ctx, crowd.Options{Count: 100, For: time.Hour, Progress: func(text string) {
		if strings.Contains(text, "requests are made") {
			time.AfterFunc(50*time.Millisecond, stop)
		}
	}})
	if err == nil || !strings.Contains(err.Error(), "interrupted") {
		t.Error(err)
	}
	nothingRuns(t)
}

// nothingRuns complains of processes that this one started.
func nothingRuns(t *testing.T) {
	t.Helper()
	if pid, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil); err != syscall.ECHILD {
		t.Errorf("a process is left: %d, %v", pid, err)
	}
}

// Simulated viewers watch a channel that is on, and say what is wrong where nothing is.
func TestSimulatedViewersSayHowTheyFared(t *testing.T) {
	tier.Long(t)
	tier.In(t, tier.Timing)
	a, _ := runOrigin(t)
	in, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: a.Ingest}})
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	f, err := bench.NewFeed(bench.FeedOptions{Ingest: in, Channel: "cam"})
	if err != nil {
		t.Fatal(err)
	}
	for range 5 {
		if err := f.Step(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	ctx, stop := context.WithCancel(t.Context())
	var encoder sync.WaitGroup
	defer encoder.Wait()
	defer stop()
	encoder.Go(func() {
		for tick := time.NewTicker(5 * bench.Unit); ctx.Err() == nil; <-tick.C {
			_ = f.Step(ctx)
		}
	})
	at := "http://" + a.Viewers + "/live/"
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		if status, _ := fetch(t, at+"cam/index.m3u8"); status == 200 {
			break
		}
		if time.Now().After(end) {
			t.Fatal("nothing to play")
		}
	}
	code, out, errs := weir(t, "", "bench", "viewers", "--count", "6", "--for", "5s", "--ramp", "200ms", "--json", at+"cam/index.m3u8")
	var r struct {
		Started, Requests, Bytes, Stalls int64
		Failures, Broken, GaveUp         map[string]int64
	}
	if err := json.Unmarshal([]byte(out), &r); err != nil || (code == 0) != (r.Stalls == 0) || r.Started != 6 || r.Requests < 30 || r.Bytes < 100_000 ||
		len(r.Failures)+len(r.Broken)+len(r.GaveUp) > 0 {
		t.Errorf("exit code %d, %v: %s%s", code, err, out, errs)
	}
	tier.AtMost(t, "stalls of simulated viewers", r.Stalls, 0)
	if code, out, _ := weir(t, "", "bench", "viewers", "--count", "2", "--ramp", "0s", "--for", "1m", at+"off/t/secret/index.m3u8"); code != 1 ||
		!strings.Contains(out, "multivariant 404") || !strings.Contains(out, "gave up") || strings.Contains(out, "secret") {
		t.Errorf("exit code %d: %s", code, out)
	}
}

// measured runs weir bench with args, and returns its report.
func measured[R any](t *testing.T, args string) (r R) {
	t.Helper()
	t.Setenv(asWeir, "1")
	code, out, errs := weir(t, "", strings.Fields("bench "+args+" --json")...)
	if err := json.Unmarshal([]byte(out), &r); err != nil || code != 0 {
		t.Fatalf("%s: exit code %d, %v:\n%s%s", args, code, err, out, errs)
	}
	nothingRuns(t)
	return r
}

// Viewers who idle over TLS keep their connections, and each is served again.
func TestIdleViewersOverTLSAreHeldAndServed(t *testing.T) {
	tier.Long(t)
	for protocol, more := range map[crowd.Protocol]string{crowd.HTTP2: "", crowd.TLS: " --one-token"} {
		r := measured[crowd.Report](t, "connections --count 40 --edges 2 --for 1s --protocol "+string(protocol)+more)
		if r.Protocol != protocol || r.Held != 40 || r.Alive != 40 || r.Servers != 2 || r.Origin != 2 {
			t.Errorf("%+v", r)
		}
	}
}

// Every player of a low-latency channel gets every part, also over the end of a segment.
func TestEveryPlayerGetsEveryPart(t *testing.T) {
	tier.Long(t)
	tier.In(t, tier.Timing)
	r := measured[crowd.PlayersReport](t, "players --count 10 --for 3s --part 200ms --yield")
	if r.Parts < 4 || r.Arrived.P50 <= 0 || r.Read.Max < r.Arrived.Max || r.Load.Servers <= 0 || r.Load.Clients <= 0 {
		t.Errorf("%+v", r)
	}
	tier.AtMost(t, "age of a part at its last player", r.Read.Max, 10*time.Second)
}

// Viewers who all come back at once resume their sessions at whichever edge on the port gets them, and
// those who watch are served meanwhile.
func TestAStormIsServedBesideThoseWhoWatch(t *testing.T) {
	tier.Long(t)
	for more, resumed := range map[string]int{"": 0, " --resume --edges 2": 30} {
		r := measured[crowd.StormReport](t, "storm --count 30 --watchers 5 --for 1s"+more)
		if r.Resumed != resumed || r.Served.Count != 30 || r.Before.Count < 5 || r.During.Count < 5 || r.Before.P50 <= 0 {
			t.Errorf("%q: %+v", more, r)
		}
	}
}

// The edges get what --set says, and the command prints why they refuse it.
func TestEdgesOfAMeasurementTakeOtherKeys(t *testing.T) {
	t.Setenv(asWeir, "1")
	if code, _, errs := weir(t, "", "bench", "storm", "--count", "1", "--set", "tls.min_version=0.9"); code != 1 || !strings.Contains(errs, "min_version") {
		t.Errorf("exit code %d: %s", code, errs)
	}
	nothingRuns(t)
}
