package scale

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/bench"
	"weir/internal/base/backoff"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// observed is what the devices of a site have seen.
type observed struct {
	stats bench.Stats

	mu                            sync.Mutex // guards what follows
	startups                      []time.Duration
	requests, redirects, reopened float64
}

func (o *observed) count(n *float64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	*n++
}

// A device arrives at real edges as a modelled player does. It is the handler from which its player loads.
type device struct {
	site      *site
	seen      *observed
	edges     []web.Handler
	entrance  int // the edge that DNS has named
	number    int // of its subscriber
	link      string
	channel   int
	app       app
	returning bool

	at      int    // the edge that it plays from
	opening string // the target that takes the place of the player's next request; "": none does
	began   time.Time
	started bool
}

func (d *device) agent() string {
	if d.app == webApp {
		return browserAgent
	}
	return iptvAgent
}

func newRequest(target, body, agent string) *web.Request {
	name, query, _ := strings.Cut(target, "?")
	req := &web.Request{Method: http.MethodGet, Path: name, Query: query, Header: web.NewHeader("User-Agent", agent)}
	if body != "" {
		req.Method, req.Body = http.MethodPost, strings.NewReader(body)
		req.Header.Add("Content-Length", strconv.Itoa(len(body)))
	}
	return req
}

// call makes a request at the service's address.
func (d *device) call(ctx context.Context, target, body string) ([]byte, error) {
	text, _, err := web.Fetch(ctx, d.edges[d.entrance], newRequest(target, body, d.agent()), maxBody)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", pathOf(target), err)
	}
	return text, nil
}

// await is call for a request that the viewer waits for. The model counts only those.
func (d *device) await(ctx context.Context, target, body string) ([]byte, error) {
	d.seen.count(&d.seen.requests)
	return d.call(ctx, target, body)
}

// useApp logs in, loads Home and plays. Beside that it reads its profiles and its personal rows, and stores the channel.
func (d *device) useApp(ctx context.Context) error {
	if !d.returning {
		if _, err := d.await(ctx, "/s/login", loginOf(d.number)); err != nil {
			return err
		}
	}
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() {
		for _, c := range [][2]string{{profilesPath, ""}, {memoryPath, ""}, {personalPath, historyForm(d.channel)}, {memoryPath, watching(d.channel, time.Now())}} {
			if _, err := d.call(ctx, d.link+c[0], c[1]); err != nil && ctx.Err() == nil {
				d.site.t.Error(err)
			}
		}
	})
	if _, err := d.await(ctx, d.link+viewerapi.Root+"home", ""); err != nil {
		return err
	}
	return d.play(ctx, channelPath(d.channel), 0)
}

// useIPTV logs in, loads the lists, and plays. It opens the channel again after each failure.
func (d *device) useIPTV(ctx context.Context) error {
	var list []byte
	for _, action := range []string{"", "&action=get_live_categories", "&action=get_live_streams"} {
		var err error
		if list, err = d.await(ctx, "/player_api.php?"+loginOf(d.number)+action, ""); err != nil {
			return err
		}
	}
	id, err := streamIDIn(list, channelName(d.channel))
	if err != nil {
		return err
	}
	for {
		d.at, d.opening = d.entrance, xtreamPath(d.number, id, d.app)
		if d.app == iptvEndless {
			err = d.playEndless(ctx)
		} else {
			err = d.play(ctx, "/live/"+channelName(d.channel)+"/"+progressive.Playlist, 1)
		}
		if !d.started {
			return err
		}
		if !backoff.Sleep(ctx, tick) {
			return nil
		}
		d.seen.count(&d.seen.reopened)
	}
}

func streamIDIn(list []byte, channel string) (int, error) {
	var streams []struct {
		Name string `json:"name"`
		ID   int    `json:"stream_id"`
	}
	if err := json.Unmarshal(list, &streams); err != nil {
		return 0, fmt.Errorf("read the list of channels: %w", err)
	}
	for _, s := range streams {
		if s.Name == channel {
			return s.ID, nil
		}
	}
	return 0, fmt.Errorf("the list of channels lacks %s", channel)
}

func (d *device) play(ctx context.Context, path string, tries int) error {
	v, err := bench.NewViewer(bench.ViewerOptions{Edges: []web.Handler{d}, Path: d.link + path, Stats: &d.seen.stats, Tries: tries})
	if err != nil {
		return err
	}
	return v.Play(ctx)
}

// playEndless reads a stream until it ends. It has started once it has the bytes of a segment.
func (d *device) playEndless(ctx context.Context) error {
	resp, err := d.Serve(ctx, &web.Request{})
	if err != nil {
		return err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return fmt.Errorf("endless MPEG-TS: status %d", resp.Status)
	}
	segment := float64(progressive.GrossRate(int64(d.site.Bitrate))) / 8 * segmentDuration.Seconds()
	_, err = web.Copy(ctx, &firstBytes{left: int(segment), then: d.noteStart}, resp.Body, 0)
	return err
}

// firstBytes discards all that it gets, and calls then once it has had so many bytes.
type firstBytes struct {
	left int
	then func()
}

func (w *firstBytes) Write(p []byte) (int, error) {
	if w.left > 0 && len(p) >= w.left {
		w.then()
	}
	w.left -= len(p)
	return len(p), nil
}

func (d *device) noteStart() {
	if d.started {
		return
	}
	d.started = true
	d.seen.mu.Lock()
	defer d.seen.mu.Unlock()
	d.seen.startups = append(d.seen.startups, time.Since(d.began))
}

// Serve implements [web.Handler]. It follows redirects, and goes back to the service's address when its edge has failed.
func (d *device) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	d.seen.count(&d.seen.requests)
	target := strings.TrimSuffix(req.Path+"?"+req.Query, "?")
	if d.opening != "" {
		target, d.opening = d.opening, ""
	}
	for { // edges redirect a viewer only a few times
		resp, err := d.edges[d.at].Serve(ctx, newRequest(target, "", d.agent()))
		if err != nil {
			d.at = d.entrance
			return nil, err
		}
		if resp.Status != http.StatusFound {
			return d.timeFirstSegment(ctx, target, resp)
		}
		location := resp.Get("Location")
		resp.Close()
		if target, err = d.follow(location); err != nil {
			return nil, err
		}
	}
}

// follow moves the device to the edge of a URL, and returns the target there.
func (d *device) follow(location string) (target string, err error) {
	u, err := url.Parse(location)
	if err != nil {
		return "", err
	}
	var edge int
	if _, err := fmt.Sscanf(u.Hostname(), "127.0.%d.1", &edge); err != nil || edge < 1 || edge > len(d.edges) {
		return "", fmt.Errorf("a redirect leads to %q, which is no edge", u.Host)
	}
	if edge-1 != d.at {
		d.seen.count(&d.seen.redirects)
	}
	d.at = edge - 1
	return u.RequestURI(), nil
}

func (d *device) timeFirstSegment(ctx context.Context, target string, resp *web.Response) (*web.Response, error) {
	if d.started || !isSegment(target) || resp.Status != http.StatusOK || resp.Body == nil {
		return resp, nil
	}
	defer resp.Close()
	media, err := web.ReadAll(ctx, resp.Body, 16<<20)
	if err != nil {
		return nil, err
	}
	d.noteStart()
	return web.NewResponse(http.StatusOK, web.Bytes(media)), nil
}
