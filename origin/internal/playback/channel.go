// Package playback answers viewers from what a channel has published.
//
// It takes no lock of the channel: the origin adds renditions, replaces the multivariant playlist and
// withdraws the channel, each in one step, and requests see what was there when they came.
package playback

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/faultlog"
	"weir/internal/seglog"
	"weir/internal/web"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/response"
	"weir/playlist"
)

// ReasonRemoved is the reason for refusing requests for a channel that its operator removed.
const ReasonRemoved = "channel_removed"

// Options configures a [Channel].
type Options struct {
	Name string
	// Read returns a segment's bytes from disk, with a reference. It is called only for segments
	// that the disk has.
	Read       func(ctx context.Context, at seglog.Ref) (web.Body, error)
	Pasts      *dvr.Cache // playlists over the past
	DVR        bool       // viewers may ask for the past
	Renderings dvr.Counter
	Faults     *faultlog.Log
	Log        *slog.Logger
}

// A Channel answers viewers of one channel.
type Channel struct {
	opts       Options
	renditions atomic.Pointer[map[string]*Rendition] // replaced, never changed
	live       atomic.Pointer[multivariant]
	past       atomic.Pointer[multivariant] // the newest, for DVR and programmes: it outlives live
	withdrawn  atomic.Bool                  // its playlists were taken away
	removed    atomic.Bool                  // for good, by the operator
}

// New returns a channel that has no renditions yet.
func New(opts Options) *Channel {
	c := &Channel{opts: opts}
	c.renditions.Store(&map[string]*Rendition{})
	return c
}

// Add lets viewers ask for a rendition. Calls must not overlap.
func (c *Channel) Add(r *Rendition) {
	all := maps.Clone(*c.renditions.Load())
	all[r.Name] = r
	c.renditions.Store(&all)
}

// Withdraw takes the multivariant playlist away. The origin ends the renditions' own.
func (c *Channel) Withdraw() {
	c.withdrawn.Store(true)
	c.live.Store(nil)
}

// Reinstate undoes Withdraw: there are playlists again, or will be.
func (c *Channel) Reinstate() { c.withdrawn.Store(false) }

// Withdrawn reports whether the channel is withdrawn.
func (c *Channel) Withdrawn() bool { return c.withdrawn.Load() }

// Remove makes responses say that the operator removed the channel.
func (c *Channel) Remove() { c.removed.Store(true) }

// Removed reports whether the operator removed the channel.
func (c *Channel) Removed() bool { return c.removed.Load() }

// Renditions returns the renditions by name. The map must not be changed.
func (c *Channel) Renditions() map[string]*Rendition { return *c.renditions.Load() }

// Dismiss responds with 503 to all requests that wait for what is not published yet, and to those
// that would.
func (c *Channel) Dismiss() {
	for _, r := range *c.renditions.Load() {
		r.Live.Dismiss()
	}
}

// Serve responds to a GET or HEAD for a file of the channel: the request's path behind its name.
func (c *Channel) Serve(ctx context.Context, req *web.Request, file string) (response.Kind, *web.Response, error) {
	if file == "index.m3u8" { // "ignore" directives of a multivariant playlist: HLSbis 6.2.5
		return response.Multivariant, c.serveMultivariant(req), nil
	}
	name, file, _ := strings.Cut(file, "/")
	if span, ok := strings.CutPrefix(name, playlist.SpanMark); ok {
		return c.servePast(req, span, file)
	}
	r := (*c.renditions.Load())[name]
	switch {
	case r == nil:
		return response.Other, noRendition(name), nil
	case file == "index.m3u8":
		resp, err := r.Live.Serve(ctx, req)
		return response.MediaPlaylist, c.orWithdrawn(resp), err
	case file == live.IFramesName:
		return response.MediaPlaylist, c.orWithdrawn(r.Live.ServeIFrames(req)), nil
	case strings.HasPrefix(file, dvr.InitPrefix):
		return response.Init, r.prioritized(r.serveInit(req, file)), nil
	}
	if id, ok := live.ParsePart(file); ok {
		resp, err := c.servePart(ctx, req, r, id)
		return response.Part, r.prioritized(resp), err
	}
	resp, err := c.serveSegment(ctx, req, r, file)
	return response.Segment, r.prioritized(resp), err
}

func noRendition(name string) *web.Response {
	return response.NotFound("no_such_rendition", "no such rendition: "+response.Quote(name), response.Soon)
}

// orWithdrawn returns resp, or what says that the whole channel is gone where that is why a
// playlist is.
func (c *Channel) orWithdrawn(resp *web.Response) *web.Response {
	if resp == nil || resp.Status != http.StatusGone || !c.withdrawn.Load() {
		return resp
	}
	resp.Close()
	return c.gone()
}

// gone is the response to a request for a playlist that was taken away.
func (c *Channel) gone() *web.Response {
	if c.removed.Load() {
		return response.Status(http.StatusGone, ReasonRemoved, "the channel was removed", response.Soon)
	}
	return response.Status(http.StatusGone, "channel_gone", "the channel is over", response.Soon)
}

// A multivariant is a multivariant playlist at one moment.
type multivariant struct {
	says *playlist.Multivariant
	text func() *response.Playlist
}

// Publish replaces the multivariant playlist. m must not change any more.
func (c *Channel) Publish(m *playlist.Multivariant) {
	c.live.Store(&multivariant{m, response.Render(m.Append, c.opts.Renderings)})
	whole := *m
	whole.IFrames = nil // there are none over the past
	c.past.Store(&multivariant{&whole, response.Render(whole.Append, c.opts.Renderings)})
}

// Multivariant returns the multivariant playlist that viewers get; nil: none.
func (c *Channel) Multivariant() *playlist.Multivariant {
	if m := c.live.Load(); m != nil {
		return m.says
	}
	return nil
}

// Newest returns Multivariant, or else Past.
func (c *Channel) Newest() *playlist.Multivariant { return cmp.Or(c.Multivariant(), c.Past()) }

// Past returns the newest multivariant playlist for what is over; nil: there was none.
func (c *Channel) Past() *playlist.Multivariant {
	if m := c.past.Load(); m != nil {
		return m.says
	}
	return nil
}

func (c *Channel) serveMultivariant(req *web.Request) *web.Response {
	m := c.live.Load()
	if m == nil && c.withdrawn.Load() {
		return c.gone()
	}
	if m == nil {
		return notYet()
	}
	return m.text().Response(req, response.CacheFor(2*time.Second, ", stale-while-revalidate=5", response.WhileAway))
}

func notYet() *web.Response {
	return response.NotFound("not_yet", "the channel has not begun to publish", response.Soon)
}
