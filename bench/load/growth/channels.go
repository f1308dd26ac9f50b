package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
	"weir/playlist"
)

const (
	settled  = 10 * time.Second // channels begin, and are not measured yet
	measured = 20 * time.Second
	watchers = 20 // channels that a viewer follows, at most
)

// channels pushes so many channels in real time to an origin that keeps them on disk.
func channels(ctx context.Context, weir string, size int) ([]figure, error) {
	n, err := newNode()
	if err != nil {
		return nil, err
	}
	defer n.stop()
	if err = n.start(ctx, weir, "origin", "ingest: {listen: $ingest, max_channels: "+strconv.Itoa(size)+"}\nstore: {memory: 5GiB, dir: $dir/store}\n"); err != nil {
		return nil, err
	}
	up, err := n.uplink()
	if err != nil {
		return nil, err
	}
	defer up.Close()
	began := time.Now()
	ctx, stop := context.WithDeadline(ctx, began.Add(settled+measured))
	defer stop()
	g := &gauge{to: up, from: began.Add(settled), begun: map[string]time.Time{}}
	var crew sync.WaitGroup
	for i := range size {
		name := fmt.Sprintf("ch%05d", i)
		e, err := bench.NewEncoder(bench.EncoderOptions{Ingest: g, Channel: name, Continuous: true})
		if err != nil {
			return nil, err
		}
		crew.Go(func() {
			select { // encoders are not in step
			case <-time.After(bench.ClipSegment * time.Duration(i) / time.Duration(size)):
				_ = e.Run(ctx)
			case <-ctx.Done():
			}
		})
		if i%max(1, size/watchers) == 0 {
			crew.Go(func() { g.watch(ctx, "http://"+n.view+"/live/"+name+"/180p/index.m3u8", name) })
		}
	}
	time.Sleep(time.Until(g.from))
	before := n.cpu()
	<-ctx.Done()
	share := 100 * (n.cpu() - before).Seconds() / measured.Seconds()
	memory := n.memory()
	crew.Wait()
	put50, put99 := spread(g.uploads)
	seen50, seen99 := spread(g.seen)
	out := []figure{
		{"upload, median", put50, "ms"}, {"upload, slowest of 100", put99, "ms"},
		{"from an upload's start to the viewer's playlist, median", seen50, "ms"}, {"the slowest of 100", seen99, "ms"},
		{"processor, of one core", share, "%"}, {"memory", memory, "MiB"},
	}
	if g.failed > 0 || len(g.seen) == 0 {
		return out, fmt.Errorf("%d uploads failed, %d segments were seen", g.failed, len(g.seen))
	}
	return out, nil
}

// A gauge notes how long uploads take on their way through it, and how soon viewers see them.
type gauge struct {
	to   web.Handler
	from time.Time // what is before is not counted

	mu            sync.Mutex           // guards what follows
	begun         map[string]time.Time // when the upload of a segment began, by channel and number
	uploads, seen []time.Duration
	failed        int
}

// Serve implements [web.Handler].
func (g *gauge) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	began := time.Now()
	if name, number, ok := strings.Cut(strings.TrimSuffix(req.Path, ".m4s"), "/180p/seg_"); ok {
		n, _ := strconv.Atoi(number)
		g.mu.Lock()
		g.begun[segment(path.Base(name), n)] = began
		g.mu.Unlock()
	}
	resp, err := g.to.Serve(ctx, req)
	took := time.Since(began)
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case ctx.Err() != nil || began.Before(g.from):
	case err != nil || resp.Status >= 300:
		g.failed++
	default:
		g.uploads = append(g.uploads, took)
	}
	return resp, err
}

func segment(channel string, n int) string { return channel + "/" + strconv.Itoa(n) }

// watch follows a playlist by blocking requests from the channel's first segment on, and notes how
// long after its upload began each segment is listed.
func (g *gauge) watch(ctx context.Context, url, channel string) {
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	var first, next uint64
	for ctx.Err() == nil {
		query := ""
		if next > 0 {
			query = "?_HLS_msn=" + strconv.FormatUint(next, 10)
		}
		m, err := listed(ctx, client, url+query)
		if err != nil {
			select {
			case <-time.After(20 * time.Millisecond): // not yet
			case <-ctx.Done():
			}
			continue
		}
		now := time.Now()
		if next == 0 {
			first, next = m.MediaSequence, m.MediaSequence
		}
		end := m.MediaSequence + uint64(len(m.Segments))
		g.mu.Lock()
		for ; next < end; next++ {
			if began := g.begun[segment(channel, int(next-first))]; began.After(g.from) {
				g.seen = append(g.seen, now.Sub(began))
			}
		}
		g.mu.Unlock()
	}
}

// listed asks for a media playlist.
func listed(ctx context.Context, client *http.Client, url string) (*playlist.Media, error) {
	text, err := playlistAt(ctx, client, url)
	if err != nil {
		return nil, err
	}
	return playlist.ParseMedia(text)
}

func playlistAt(ctx context.Context, client *http.Client, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", url, resp.Status)
	}
	return io.ReadAll(io.LimitReader(resp.Body, playlist.MaxBytes))
}
