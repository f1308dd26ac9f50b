package output

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/web"
)

// retryFor is how long the pusher retries a failed upload: long enough for an origin to restart.
const retryFor = 30 * time.Second

// stall is how long an origin may neither read the body nor respond.
const stall = 10 * time.Second

// A file is to be uploaded.
type file struct {
	path   string
	body   *body // nil: there is only the list
	made   time.Time
	header web.Header
	needs  []*file // which the origin has to have before it
	list   *file   // playlist that is uploaded when this has arrived; set before the end of the body
}

// complete returns a file that will not grow.
func complete(path string, content []byte) *file {
	b := newBody(content)
	b.end()
	return &file{path: path, body: b, made: time.Now()}
}

// A pusher uploads the files of one rendition to one origin, in their order. Playlists have a lane of their
// own, so that a segment need not wait for the playlist of the one before it.
type pusher struct {
	to    *target
	media lane
	lists lane
	has   []*file // the needs that the origin has already; only the media goroutine uses it
}

func newPusher(to *target) *pusher {
	return &pusher{to: to, media: lane{filled: make(chan struct{}, 1)}, lists: lane{newest: true, filled: make(chan struct{}, 1)}}
}

// run uploads until ctx is done, or the rendition is given up and all has been uploaded.
func (p *pusher) run(ctx context.Context) {
	var lists sync.WaitGroup
	lists.Go(func() { p.work(ctx, &p.lists, p.put) })
	p.work(ctx, &p.media, p.putSegment)
	p.lists.finish()
	lists.Wait()
}

// work uploads the files of a lane.
func (p *pusher) work(ctx context.Context, l *lane, put func(context.Context, *file) error) {
	for {
		f, ok := l.next(ctx)
		if !ok {
			return
		}
		if f.body != nil {
			err := p.deliver(ctx, f, put)
			if n := l.dropped(); n > 0 {
				p.to.fail(fmt.Errorf("%d segments after %s were dropped because the upload backlog is full: %w", n, f.path, cmp.Or(err, errStalled)))
			} else if err != nil && ctx.Err() == nil && !isLocalRefusal(err) {
				p.to.fail(err)
			}
			if l == &p.media && err != nil && ctx.Err() == nil && isTemporary(err) {
				p.to.backlog.lost.Add(1)
			}
			if err != nil {
				continue
			}
		}
		if f.list != nil {
			p.lists.add(f.list)
		}
	}
}

// deliver uploads a file, and retries temporary failures with backoff.
func (p *pusher) deliver(ctx context.Context, f *file, put func(context.Context, *file) error) error {
	for try := 0; ; try++ {
		err := put(ctx, f)
		if err == nil || ctx.Err() != nil || !isTemporary(err) {
			return err
		}
		if time.Since(f.made) > retryFor {
			return fmt.Errorf("given up after %v: %w", retryFor, err)
		}
		if !backoff.Sleep(ctx, backoff.Doubled(try, 100*time.Millisecond, 2*time.Second)) {
			return err
		}
	}
}

// putSegment uploads a segment once, and before it what the origin needs to publish it. An origin that failed
// may have been restarted, and gets that again.
func (p *pusher) putSegment(ctx context.Context, f *file) error {
	had := p.has
	p.has = nil
	for _, need := range f.needs {
		if !slices.Contains(had, need) {
			if err := p.put(ctx, need); err != nil && (isTemporary(err) || ctx.Err() != nil) {
				return err
			} else if err != nil {
				p.to.fail(err) // the origin may still accept the segment
			}
		}
	}
	if err := p.put(ctx, f); had != nil && statusOf(err) == http.StatusPreconditionFailed {
		return p.putSegment(ctx, f) // it lacks the init segment, although no upload failed: a proxy may hide a restart
	} else if err != nil {
		return err
	}
	p.has = f.needs
	return nil
}

// endChannel has the origin end the channel's renditions that have published nothing since the time end.
func (p *pusher) endChannel(ctx context.Context, end time.Time) {
	f := complete("master.m3u8", nil)
	f.header.Set(web.MediaEnd, "?1")
	f.header.Set(web.MediaDate, end.UTC().Format(time.RFC3339Nano))
	err := p.deliver(ctx, f, func(ctx context.Context, f *file) error { return p.send(ctx, http.MethodDelete, f) })
	if err != nil && ctx.Err() == nil {
		p.to.fail(fmt.Errorf("ending the channel: %w", err))
	}
}

var errStalled = errors.New("the origin has stalled or reads too slowly")

// put uploads a file once.
func (p *pusher) put(ctx context.Context, f *file) error { return p.send(ctx, http.MethodPut, f) }

func (p *pusher) send(ctx context.Context, method string, f *file) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watch := time.AfterFunc(stall, func() { cancel(errStalled) })
	defer watch.Stop()
	req := &web.Request{Method: method, Path: p.to.dir + "/" + f.path, Host: "ingest", Header: f.header.Clone(), Body: f.body.reader(ctx, watch)}
	resp, err := p.to.ingest.Serve(ctx, req)
	p.to.accepts.Store(err == nil && resp.Status < 300)
	if err != nil {
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		return fmt.Errorf("%s: %w", f.path, err)
	}
	defer resp.Close()
	if resp.Status >= 300 {
		why, _ := web.ReadAll(ctx, resp.Body, 4<<10)
		return fmt.Errorf("%s: %w", f.path, &refusal{resp.Status, strings.TrimSpace(string(why))})
	}
	return nil
}

// A refusal is an origin's response to a file that it does not take.
type refusal struct {
	status int
	why    string
}

// Error implements error.
func (r *refusal) Error() string {
	if r.why == "" {
		return fmt.Sprintf("refused with status %d", r.status)
	}
	return fmt.Sprintf("refused with status %d: %s", r.status, r.why)
}

// isTemporary reports whether the same file may be taken a moment later.
func isTemporary(err error) bool {
	if isChannelRefused(err) {
		return false // it returns with a new segment, and older ones would only delay that
	}
	status := statusOf(err)
	return status >= 500 || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}

// channelRefused is the reason of an origin that has no room for the whole channel.
const channelRefused = "channel_refused"

// isChannelRefused reports whether an origin has no room for the channel.
func isChannelRefused(err error) bool {
	if r, ok := errors.AsType[*refusal](err); ok {
		return strings.HasPrefix(r.why, channelRefused+":")
	}
	return isLocalRefusal(err)
}

// isLocalRefusal is isChannelRefused for the origin of this process, which has logged it already.
func isLocalRefusal(err error) bool { return web.ReasonOf(err) == channelRefused }

// statusOf returns the status with which an upload failed.
func statusOf(err error) int {
	if r := (*refusal)(nil); errors.As(err, &r) {
		return r.status
	}
	return web.StatusOf(err)
}
