package presence

import (
	"context"
	"crypto/rand"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
)

const (
	// forgetAfter is how long reports go on without a viewer or a fetch.
	forgetAfter = 30 * time.Second
	// retryAfter is the pause after a report that no origin took.
	retryAfter = 10 * time.Second
	// checkEvery is how often the reporter looks for viewers who have come or left.
	checkEvery = 100 * time.Millisecond
)

// A Reporter reports the viewers of one edge. It has a goroutine for each channel whose origin wants that.
type Reporter struct {
	Name string                                           // of the edge in CDN-Loop
	Send func(context.Context, *web.Request) (taken bool) // sends a report to all origins of its channel
	Life func() context.Context                           // ends the reports that start now

	count    atomic.Int64 // of channels, so that a cache hit reads nothing else while there are none
	channels sync.Map     // a *channel by name

	mu      sync.Mutex
	streams map[string]int // by channel; also of those that are not reported yet
}

// A channel is one whose viewers are reported.
type channel struct {
	id        string
	began     time.Time
	requested atomic.Int64 // a player's last request, as the time since began
	fetched   atomic.Int64 // the last marked response, likewise

	mu     sync.Mutex
	caches map[string]time.Time // their last requests
}

// Fetched starts or continues the reports for a channel, if a response from upstream is marked with [Field].
func (r *Reporter) Fetched(path string, resp *web.Response) {
	name := directory.Channel(path)
	if name == "" || resp == nil || resp.Get(Field) == "" {
		return
	}
	if c := r.channel(name); c != nil {
		c.fetched.Store(int64(time.Since(c.began)))
		return
	}
	name = strings.Clone(name)
	c := &channel{id: rand.Text(), began: time.Now(), caches: map[string]time.Time{}}
	c.requested.Store(int64(-maxIdle))
	_, raced := r.channels.LoadOrStore(name, c)
	if !raced {
		r.count.Add(1)
		go r.run(r.Life(), name, c)
	}
}

func (r *Reporter) channel(name string) *channel {
	found, _ := r.channels.Load(name)
	c, _ := found.(*channel)
	return c
}

// Served records a response to a player, or to the cache that cdnLoop ends with.
func (r *Reporter) Served(path, cdnLoop string, now time.Time) {
	if r.count.Load() == 0 {
		return
	}
	c, cache := r.channel(directory.Channel(path)), Sender(cdnLoop)
	if c == nil {
		return
	}
	if cache != "" {
		c.noteCache(cache, now)
		return
	}
	at := int64(now.Sub(c.began))
	if at-c.requested.Load() > int64(checkEvery) { // so that the processors of a busy edge only read it
		c.requested.Store(at)
	}
}

func (c *channel) noteCache(name string, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.caches[name]; !known && len(c.caches) >= maxCaches-1 {
		name = Unnamed
	}
	c.caches[strings.Clone(name)] = now
}

// Stream counts a response of endless MPEG-TS until end is called, once.
func (r *Reporter) Stream(path string) (end func()) {
	name := strings.Clone(directory.Channel(path))
	r.addStreams(name, 1)
	return func() { r.addStreams(name, -1) }
}

func (r *Reporter) addStreams(name string, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.streams == nil {
		r.streams = map[string]int{}
	}
	r.streams[name] += n
	if r.streams[name] == 0 {
		delete(r.streams, name)
	}
}

func (r *Reporter) isStreaming(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.streams[name] > 0
}

// run reports a channel until nothing has used it for forgetAfter.
func (r *Reporter) run(ctx context.Context, name string, c *channel) {
	defer r.count.Add(-1)
	defer r.channels.Delete(name)
	var last Report
	var sent time.Time
	for backoff.Sleep(ctx, checkEvery) {
		now := time.Now()
		next := c.report(now, r.isStreaming(name))
		unused := min(next.Idle, now.Sub(c.began)-time.Duration(c.fetched.Load()))
		if unused > forgetAfter && !next.Streaming {
			return
		}
		returned := last.Idle-next.Idle > Every
		if now.Sub(sent) < Every && next.Streaming == last.Streaming && !returned {
			continue
		}
		last, sent = next, now
		if !r.send(ctx, name, &next) {
			backoff.Sleep(ctx, retryAfter) // the origin goes by the edge's requests meanwhile
		}
	}
}

func (c *channel) report(now time.Time, streaming bool) Report {
	idle := now.Sub(c.began) - time.Duration(c.requested.Load())
	r := Report{ID: c.id, Streaming: streaming, Idle: idle, Caches: map[string]time.Duration{}}
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, at := range c.caches {
		r.Caches[name] = now.Sub(at)
		if now.Sub(at) > forgetAfter {
			delete(c.caches, name)
		}
	}
	return r
}

func (r *Reporter) send(ctx context.Context, name string, report *Report) (taken bool) {
	ctx, cancel := context.WithTimeout(ctx, 2*Every)
	defer cancel()
	req := &web.Request{Method: http.MethodGet, Path: "/live/" + name + "/" + File, Query: report.Query()}
	req.Header.Set("CDN-Loop", r.Name)
	return r.Send(ctx, req)
}
