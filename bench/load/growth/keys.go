package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"weir/bench"
	"weir/token"
)

// publishers has a publisher read back what it pushed, 10,000 times.
func publishers(ctx context.Context, weir string, size int) ([]figure, error) {
	n, err := newNode()
	if err != nil {
		return nil, err
	}
	defer n.stop()
	secret := func(i int) string { return fmt.Sprintf("secret%026d", i) }
	var lines bytes.Buffer
	for i := range size {
		fmt.Fprintf(&lines, "customer%d %s channel%d,channel%d-*\n", i, secret(i), i, i)
	}
	if err = os.WriteFile(n.file("publishers.keys"), lines.Bytes(), 0o600); err != nil {
		return nil, err
	}
	if err = n.start(ctx, weir, "origin", "ingest: {listen: $ingest, keys_file: $dir/publishers.keys}\n"); err != nil {
		return nil, err
	}
	up, err := n.uplink()
	if err != nil {
		return nil, err
	}
	defer up.Close()
	last := size - 1
	f, err := bench.NewFeed(bench.FeedOptions{Ingest: up, Channel: fmt.Sprintf("channel%d", last), Key: secret(last)})
	if err != nil {
		return nil, err
	}
	if err = f.Inits(ctx); err != nil {
		return nil, err
	}
	took, err := n.each(ctx, n.ingest, 10_000, func(int) string { return fmt.Sprintf("/ingest/k/%s/channel%d/hi/init.mp4", secret(last), last) })
	if err != nil {
		return nil, err
	}
	return []figure{{"processor for a publisher's request", took, "µs"}}, nil
}

// revocations takes back 200 tokens more than there are on an edge alone.
func revocations(ctx context.Context, weir string, size int) ([]figure, error) {
	n, err := newNode()
	if err != nil {
		return nil, err
	}
	defer n.stop()
	config, _, err := n.ticketed(0)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	all := make([]token.Revocation, size)
	for i := range all {
		all[i] = token.Revocation{By: token.BySubject, Value: fmt.Sprintf("gone%d", i), Made: now.Add(time.Duration(i-size) * time.Millisecond), Before: now, Until: now.Add(24 * time.Hour)}
	}
	text, err := json.Marshal(all)
	if err != nil {
		return nil, err
	}
	if err = os.WriteFile(n.file("revoked.json"), text, 0o600); err != nil {
		return nil, err
	}
	from := smallOrigin()
	defer from.Close()
	if err = n.start(ctx, weir, "edge", "origins: ["+from.URL+"]\n"+config[:len(config)-2]+", revoked_file: $dir/revoked.json}\n"); err != nil {
		return nil, err
	}
	const more = 200
	before := n.cpu()
	for i := range more {
		if err = n.call(ctx, "POST", "/api/v1/revocations", fmt.Sprintf(`{"subject": "late%d"}`, i)); err != nil {
			return nil, err
		}
	}
	return []figure{{"processor for one more", float64((n.cpu() - before).Microseconds()) / more, "µs"}}, nil
}
