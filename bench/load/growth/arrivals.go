package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/bench"
)

// The players of the table "arrivals" come within arrivalRamp, and 99 % of them have to start within arrivalBar.
const (
	arrivalRamp  = 10 * time.Second
	arrivalWatch = 30 * time.Second
	arrivalBar   = 2 * time.Second
)

// arrivals has `weir bench viewers` send so many players, each with a token, to one edge with an empty cache. It
// fails if they start too slowly or see any fault. The report is left beside the binary, as arrivals.html.
func arrivals(ctx context.Context, weir string, size int) ([]figure, error) {
	var crew sync.WaitGroup
	defer crew.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	origin, err := newNode()
	if err != nil {
		return nil, err
	}
	defer origin.stop()
	if err = origin.start(ctx, weir, "origin", "ingest: {listen: $ingest}\n"); err != nil {
		return nil, err
	}
	up, err := origin.uplink()
	if err != nil {
		return nil, err
	}
	defer up.Close()
	encoder, err := bench.NewEncoder(bench.EncoderOptions{Ingest: up, Channel: "cam", Continuous: true})
	if err != nil {
		return nil, err
	}
	for range 15 { // a full live window
		if err := encoder.Step(ctx); err != nil {
			return nil, err
		}
	}
	crew.Go(func() { _ = encoder.Run(ctx) }) // players stall if it fails

	edge, err := newNode()
	if err != nil {
		return nil, err
	}
	defer edge.stop()
	config, tokens, err := edge.ticketed(size)
	if err != nil {
		return nil, err
	}
	if err = os.WriteFile(edge.file("tokens"), []byte(strings.Join(tokens, "\n")), 0o600); err != nil {
		return nil, err
	}
	if err = edge.start(ctx, weir, "edge", "origins: [http://"+origin.view+"]\n"+config); err != nil {
		return nil, err
	}
	players := exec.CommandContext(ctx, weir, "bench", "viewers", "--count", strconv.Itoa(size), "--ramp", arrivalRamp.String(), "--for", arrivalWatch.String(),
		"--random", "--tokens", edge.file("tokens"), "--json", "--html", filepath.Join(filepath.Dir(weir), "arrivals.html"), "http://"+edge.view+"/live/cam/index.m3u8")
	players.Stderr = os.Stderr
	before := edge.cpu()
	out, failed := players.Output()
	var r struct {
		bench.Report
		Warnings []string
		Machines []struct{ Lag []time.Duration }
	}
	if err := json.Unmarshal(out, &r); err != nil {
		return nil, fmt.Errorf("weir bench viewers: %w", errors.Join(failed, err))
	}
	for _, w := range r.Warnings {
		fmt.Fprintln(os.Stderr, "warning:", w)
	}
	if failed != nil || r.Startup[1] >= arrivalBar {
		failed = fmt.Errorf("want every player to play without a fault, and a start-up p99 under %s: %d played, %v", arrivalBar, r.Started, r.Report)
	}
	took := (arrivalRamp + arrivalWatch).Seconds()
	return []figure{
		{"players who started", float64(r.Started), ""},
		{"start-up p50", 1000 * r.Startup[0].Seconds(), "ms"},
		{"start-up p99", 1000 * r.Startup[1].Seconds(), "ms"},
		{"slowest start-up", 1000 * r.Startup[2].Seconds(), "ms"},
		{"stalls", float64(r.Stalls), ""},
		{"requests", float64(r.Requests) / took, "/s"},
		{"traffic", float64(8*r.Bytes) / 1e6 / took, "Mbit/s"},
		{"edge's processor", 100 * (edge.cpu() - before).Seconds() / took, "%"},
		{"edge's memory", edge.memory(), "MiB"},
		{"players' processor", 100 * (players.ProcessState.UserTime() + players.ProcessState.SystemTime()).Seconds() / took, "%"},
		{"players' longest wait for a core", 1000 * slices.Max(r.Machines[0].Lag).Seconds(), "ms"},
	}, failed
}
