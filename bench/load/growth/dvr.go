package main

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"weir/bench"
)

const (
	hour  = int(time.Hour / bench.ClipSegment) // segments
	batch = 6                                  // segments a pushed playlist
)

// dvr pushes so many hours of the past to an origin, and then goes on in real time while viewers
// watch all of it from the start, also by an edge that puts their tokens into the playlist.
func dvr(ctx context.Context, weir string, size int) ([]figure, error) {
	n, err := newNode()
	if err != nil {
		return nil, err
	}
	defer n.stop()
	if err = n.start(ctx, weir, "origin", "ingest: {listen: $ingest}\nstore: {memory: 5GiB, dir: $dir/store}\nchannels: {defaults: {target_duration: 2s, dvr: 240h}}\n"); err != nil {
		return nil, err
	}
	up, err := n.uplink()
	if err != nil {
		return nil, err
	}
	defer up.Close()
	begins := time.Now().Add(-time.Duration(size) * time.Hour)
	f, err := bench.NewFeed(bench.FeedOptions{Ingest: up, Channel: "event", Rungs: []bench.Rung{{Path: "lo", Source: "lo"}}, Listed: batch, Date: begins})
	if err != nil {
		return nil, err
	}
	if err = f.Inits(ctx); err != nil {
		return nil, err
	}
	for range size * hour / batch {
		if err = push(ctx, f, batch); err != nil {
			return nil, fmt.Errorf("push the past: %w", err)
		}
	}
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients}} // decompresses what comes gzipped
	defer client.CloseIdleConnections()
	from := func(second int) string {
		return "/live/event/@" + begins.Add(time.Minute+time.Duration(second)*time.Second).UTC().Format("20060102T150405Z") + "/lo/index.m3u8"
	}
	afresh, _, err := followed(ctx, client, f, n, "http://"+n.view+from(0))
	if err != nil {
		return nil, err
	}
	out := []figure{{"first byte after a new segment", afresh, "ms"}}

	if err = push(ctx, f, 1); err != nil {
		return out, err
	}
	before := n.cpu()
	var crew sync.WaitGroup
	for i := range 10 {
		crew.Go(func() { _, _ = get(ctx, client, "http://"+n.view+from(i+1)) })
	}
	crew.Wait()
	out = append(out, figure{"processor for ten viewers who began a second apart", ms(n.cpu() - before), "ms"})

	e, err := newNode()
	if err != nil {
		return out, err
	}
	defer e.stop()
	config, tokens, err := e.ticketed(1)
	if err != nil {
		return out, err
	}
	if err = e.start(ctx, weir, "edge", "origins: [http://"+n.view+"]\ncache: {memory: 512MiB}\n"+config); err != nil {
		return out, err
	}
	afresh, cpu, err := followed(ctx, client, f, e, "http://"+e.view+from(0)+"?token="+tokens[0])
	if err != nil {
		return out, fmt.Errorf("by an edge: %w", err)
	}
	return append(out, figure{"first byte by an edge, with `?token=`", afresh, "ms"}, figure{"processor of the edge", cpu, "ms"}), nil
}

// push pushes so many segments and one playlist of them.
func push(ctx context.Context, f *bench.Feed, segments int) error {
	var last bench.Cut
	for range segments {
		last = f.Cut(int(bench.ClipSegment / bench.Unit))
		if err := f.Media(ctx, 0, last); err != nil {
			return err
		}
	}
	return f.List(ctx, 0, last, false)
}

// followed has a viewer load a playlist again after each of five new segments. It returns the median
// of how long the first byte took, and of the node's processor time, in milliseconds.
func followed(ctx context.Context, client *http.Client, f *bench.Feed, n *node, url string) (first, cpu float64, err error) {
	var firsts, cpus []time.Duration
	for range 5 {
		if err = push(ctx, f, 1); err != nil {
			return 0, 0, err
		}
		time.Sleep(bench.ClipSegment) // what an edge holds is stale
		before := n.cpu()
		took, err := get(ctx, client, url)
		if err != nil {
			return 0, 0, err
		}
		firsts, cpus = append(firsts, took), append(cpus, n.cpu()-before)
	}
	first, _ = spread(firsts)
	cpu, _ = spread(cpus)
	return first, cpu, nil
}
