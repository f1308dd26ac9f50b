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
