package progressive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/web"
)

const (
	// giveUp is for how long a stream waits for its next chunk.
	giveUp     = 2 * time.Minute
	maxChunk   = 128 << 20 // bytes
	packetSize = 188
	// retryEvery is a grid on the clock, so that the retries of all viewers share one request.
	retryEvery = 500 * time.Millisecond
)

// A Follower is the body of an endless stream: the chunks of a variant from a key frame on. It must be read once and in
// order, as [web.Response.Endless] says. It holds one chunk at a time and copies none, and has a goroutine only while it
// waits for the next.
type Follower struct {
	fetch  Fetch
	ctx    context.Context // ends the wait for a chunk
	cancel context.CancelFunc

	firstHeight int
	firstTime   int64 // of the chunk with which the stream began

	// Only the goroutine that loads a chunk uses these.
	variant  Variant  // its End and Live stay those of the first
	format   Format   // of what was sent
	switcher Switcher // nil: the stream keeps its variant

	mu     sync.Mutex // guards what follows
	chunk  chunk      // without a body: it is being fetched, or the stream has ended
	origin int64      // the offset in the stream of the chunk's first byte
	state  web.State
	err    error
	wake   func() // of the reader who waits for the next chunk
}

type chunk struct {
	name, next, tag string
	variant         Variant
	format          Format // once it is the stream's chunk, that of the stream so far
	body            web.Body
	key             int64 // -1: a decoder cannot start in it
}

// Header returns a response with the header of an endless stream.
func Header() *web.Response {
	return web.NewResponse(http.StatusOK, nil, "Content-Type", "video/mp2t", "Cache-Control", "no-store", "Accept-Ranges", "none",
		"X-Content-Type-Options", "nosniff", "X-Accel-Buffering", "no")
}

// Open returns the response with a variant's stream, or the origin's refusal of its first chunk. ctx bounds the wait for
// that chunk. When life ends, the stream ends after the chunk that it is sending. A live stream also ends before a chunk
// of another format, so that the player connects again.
func Open(ctx, life context.Context, fetch Fetch, v Variant) (*web.Response, error) {
	return OpenSwitching(ctx, life, fetch, v, nil)
}

// OpenSwitching is [Open] for a stream that may go on with other variants.
func OpenSwitching(ctx, life context.Context, fetch Fetch, v Variant, s Switcher) (*web.Response, error) {
	dir, name := path.Split(v.Path)
	fetch = inMemory(fetch)
	f := &Follower{fetch: fetch, variant: v, switcher: s, firstHeight: v.Height}
	_, f.firstTime, _ = ParseChunk(name)
	for c := (chunk{next: name}); !f.endsAt(c.next); {
		resp, err := fetch(ctx, dir+c.next)
		if err != nil {
			return nil, err
		}
		var ok bool
		if c, ok = chunkOf(c.next, resp); !ok && resp.Status >= http.StatusBadRequest {
			return resp, nil
		}
		if ok && c.key >= 0 {
			f.ctx, f.cancel = context.WithCancel(life)
			c.variant = v
			f.chunk, f.origin, f.format = c, -c.key, c.format
			return f.response(), nil
		}
		resp.Close()
		if !ok {
			return nil, web.Errorf(http.StatusBadGateway, "the origin's response for %s names no next chunk", c.name)
		}
	}
	return nil, web.Errorf(http.StatusNotFound, "the stream has no key frame")
}

func (f *Follower) response() *web.Response {
	resp := Header()
	resp.Body, resp.Endless = f, true
	return resp
}

// inMemory reads the chunks that a cache only passes through, so that they can be viewed.
func inMemory(fetch Fetch) Fetch {
	return func(ctx context.Context, path string) (*web.Response, error) {
		resp, err := fetch(ctx, path)
		if err != nil {
			return nil, err
		}
		if d, ok := resp.Body.(web.Drainer); ok {
			defer d.Close()
			p, err := web.ReadAll(ctx, d, maxChunk)
			if err != nil {
				return nil, err
			}
			resp.Body = web.Bytes(p)
		}
		return resp, nil
	}
}

// chunkOf reads the header of a chunk. One that is lost has no body.
func chunkOf(name string, resp *web.Response) (c chunk, ok bool) {
	c = chunk{name: name, next: resp.Get(NextField), tag: resp.Get("ETag"), format: Format(resp.Get(FormatField)), key: -1}
	if resp.Status == http.StatusOK && resp.Body != nil {
		c.body = resp.Body
		if key, err := strconv.ParseUint(resp.Get(KeyField), 10, 31); err == nil {
			c.key = int64(key)
		}
	}
	_, _, ok = ParseChunk(c.next)
	return c, ok && c.next != name && (c.body != nil || resp.Status == http.StatusNotFound)
}

func (f *Follower) endsAt(name string) bool {
	_, time, _ := ParseChunk(name)
	return f.variant.End > 0 && time >= f.variant.End
}

// Progress returns the share of the stream's time that lies before the end of its present chunk; 0: it has no known end.
func (f *Follower) Progress() float64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	end := f.chunk.variant.End
	if end <= f.firstTime {
		return 0
	}
	_, at, _ := ParseChunk(cmp.Or(f.chunk.next, f.chunk.name))
	return max(float64(at-f.firstTime)/float64(end-f.firstTime), 0)
}

// View implements [web.Body]. An offset after the chunk releases that, and starts to fetch the next.
func (f *Follower) View(off int64) ([]byte, web.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.chunk
	if c.body == nil {
		return nil, f.state
	}
	p, state := c.body.View(off - f.origin)
	if len(p) > 0 || state == web.Open {
		return p, web.Open
	}
	c.body.Close()
	f.chunk.body = nil
	if state == web.Complete {
		f.origin, f.chunk.name = off, c.next
	}
	go f.load(f.chunk.name, c.tag, off-f.origin, state != web.Complete)
	return nil, web.Open
}

// load fetches the chunk to go on with. If some bytes of it were sent, it continues after those unless the tag has changed.
func (f *Follower) load(name, tag string, sent int64, pause bool) {
	c, err := f.await(name, pause)
	var skipped int64
	switch {
	case c.body == nil:
	case sent > 0 && (c.name != name || c.tag != tag):
		c, skipped = fillerFor(c, name, sent), sent-sent%packetSize
	case sent == 0 && f.switcher != nil:
		c = f.offerSwitch(c)
	}
	changes := f.variant.Live && f.format.Differs(c.format)
	f.format = f.format.Then(c.format)
	c.variant, c.format = f.variant, f.format
	f.mu.Lock()
	switch {
	case err == nil && c.body != nil && !changes && f.state == web.Open:
		f.chunk, c.body = c, nil
		f.origin += skipped
	case err == nil:
		f.state = web.Complete
	default:
		f.state, f.err = web.Aborted, fmt.Errorf("%s%s: %w", f.variant.Dir(), name, err)
	}
	wake := f.wake
	f.wake = nil
	f.mu.Unlock()
	if c.body != nil {
		c.body.Close()
	}
	if wake != nil {
		wake()
	}
}

// fillerFor returns what takes the place of a chunk whose rest is no longer to be had: the packet that was begun, for its
// end to be stuffed. A player loses the rest of a segment by that, where many would quit at the end of the response. It
// closes found, which the origin has sent for the name.
func fillerFor(found chunk, name string, sent int64) chunk {
	found.body.Close()
	filler := chunk{name: name, next: found.name, tag: "filler", body: web.Bytes(nil)}
	if found.name == name {
		filler.next = found.next
	}
	if sent%packetSize > 0 {
		filler.body = web.Bytes(bytes.Repeat([]byte{0xff}, packetSize))
	}
	return filler
}

// await returns the first chunk from a name on that is not lost; one without a body: the stream has ended.
func (f *Follower) await(name string, pause bool) (none chunk, err error) {
	for since := time.Now(); !f.endsAt(name) && f.ctx.Err() == nil; {
		if time.Since(since) > giveUp {
			return none, errors.Join(errors.New("no chunk has arrived for two minutes"), err)
		}
		if pause && !backoff.Sleep(f.ctx, time.Until(time.Now().Truncate(retryEvery).Add(retryEvery))) {
			break
		}
		var resp *web.Response
		if resp, err = f.fetch(f.ctx, f.variant.Dir()+name); err != nil {
			pause = true
			continue
		}
		c, ok := chunkOf(name, resp)
		if ok && c.body != nil {
			return c, nil
		}
		resp.Close()
		err, pause = fmt.Errorf("the origin responded with %d", resp.Status), !ok
		switch {
		case ok:
			name = c.next
		case resp.Status == http.StatusGone:
			return none, nil
		case resp.Status == http.StatusUnprocessableEntity:
			return none, errors.New("the channel has changed to media that MPEG-TS cannot carry")
		}
	}
	return none, nil
}

// Watch implements [web.Body].
func (f *Follower) Watch(off int64, wake func()) (stop func()) {
	f.mu.Lock()
	body, origin, waits := f.chunk.body, f.origin, f.chunk.body == nil && f.state == web.Open
	if waits {
		f.wake = wake
	}
	f.mu.Unlock()
	if body != nil {
		return body.Watch(off-origin, wake)
	}
	if !waits {
		wake()
	}
	return func() {}
}

// File implements [web.Body].
func (f *Follower) File(off int64) (fd uintptr, pos, n int64, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.chunk.body == nil {
		return 0, 0, 0, false
	}
	return f.chunk.body.File(off - f.origin)
}

// Len implements [web.Body].
func (f *Follower) Len() int64 { return -1 }

// Err returns why the stream was aborted.
func (f *Follower) Err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err
}

// Close implements [web.Body].
func (f *Follower) Close() {
	f.cancel()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.chunk.body != nil {
		f.chunk.body.Close()
	}
	f.chunk.body, f.state, f.wake = nil, web.Aborted, nil
}
