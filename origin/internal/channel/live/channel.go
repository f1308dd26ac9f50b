package live

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"strconv"
	"sync/atomic"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// ReasonRemoved is the reason for refusing requests for a channel that its operator removed.
const ReasonRemoved = "channel_removed"

// Options configures a [Channel].
type Options struct {
	Name string
	// Read returns a segment's bytes from disk, with a reference. It is called only for segments
	// that the disk has.
	Read func(ctx context.Context, at seglog.Ref) (web.Body, error)
	// OffAir returns the response for viewers while the origin keeps the channel off the air, and else nil. It may be nil.
	OffAir func() error
	Pasts  *dvr.Cache // playlists over the past
	DVR    bool       // viewers may request the past
	Faults *faultlog.Log
	Log    *slog.Logger
}

// A Channel is the [media.Source] of what a channel has published.
//
// It takes no lock of the publisher: that adds renditions, replaces the multivariant playlist and withdraws the channel,
// each in one step, and requests see what was there when they came.
type Channel struct {
	opts       Options
	renditions atomic.Pointer[map[string]*Rendition] // replaced, never changed
	live       atomic.Pointer[multivariant]
	past       atomic.Pointer[multivariant] // the newest, for DVR and programmes: it outlives live
	rate       atomic.Int64                 // as in web.RateField; 0: not known
	withdrawn  atomic.Bool                  // its playlists were taken away
	removed    atomic.Bool                  // for good, by the operator
}

// New returns a channel that has no renditions yet.
func New(opts Options) *Channel {
	c := &Channel{opts: opts}
	c.renditions.Store(&map[string]*Rendition{})
	return c
}

// Add lets viewers request a rendition. Calls must not overlap.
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

var presentationCaching = media.Caching{Life: response.CacheFor(2*time.Second, ", stale-while-revalidate=5", response.WhileAway)}

// PublishRate sets the bits a second that the best variant takes now.
func (c *Channel) PublishRate(rate int64) { c.rate.Store(rate) }

// Describe implements [media.Source].
func (c *Channel) Describe(context.Context) (*media.Presentation, media.Caching, error) {
	switch m := c.live.Load(); {
	case m != nil:
		caching := presentationCaching
		if rate := c.rate.Load(); rate > 0 {
			caching.Fields = []string{web.RateField, strconv.FormatInt(rate, 10)}
		}
		return m.model, caching, nil
	case c.withdrawn.Load():
		return nil, media.Caching{}, c.orOffAir(c.gone())
	}
	return nil, media.Caching{}, c.orOffAir(notYet())
}

// List implements [media.Source].
func (c *Channel) List(ctx context.Context, track string, q media.Query) (*media.Listing, media.Caching, error) {
	r, err := c.rendition(track)
	if err != nil {
		return nil, media.Caching{}, c.orOffAir(err)
	}
	return c.orWithdrawn(r.Live.list(ctx, q))
}

// KeyFrames implements [media.Seekable].
func (c *Channel) KeyFrames(track string) (*media.Listing, media.Caching, error) {
	r, err := c.rendition(track)
	if err != nil {
		return nil, media.Caching{}, c.orOffAir(err)
	}
	return c.orWithdrawn(r.Live.keyFrames())
}

func (c *Channel) rendition(name string) (*Rendition, error) {
	if r := c.Renditions()[name]; r != nil {
		return r, nil
	}
	return nil, response.NoRendition(name, response.Soon)
}

// orWithdrawn says that the whole channel is gone where that is why a rendition is.
func (c *Channel) orWithdrawn(l *media.Listing, caching media.Caching, err error) (*media.Listing, media.Caching, error) {
	if err == errGone && c.withdrawn.Load() {
		err = c.gone()
	}
	return l, caching, c.orOffAir(err)
}

// orOffAir replaces the error for a missing playlist if the channel will return: players give up at 404 and 410.
func (c *Channel) orOffAir(err error) error {
	if err == nil || c.opts.OffAir == nil {
		return err
	}
	return cmp.Or(c.opts.OffAir(), err)
}

// gone refuses a playlist that was taken away.
func (c *Channel) gone() error {
	if c.removed.Load() {
		return response.Gone(ReasonRemoved, "the channel was removed", response.Soon)
	}
	return response.Gone("channel_gone", "the channel is over", response.Soon)
}

// A multivariant is the channel's presentation at one moment, and the form in which it is stored.
type multivariant struct {
	says  *playlist.Multivariant
	model *media.Presentation
}

// Publish replaces the multivariant playlist. m must not change any more.
func (c *Channel) Publish(m *playlist.Multivariant) {
	c.live.Store(&multivariant{m, hls.Presentation(m)})
	c.PublishPast(m)
}

// PublishPast is Publish for catch-up alone.
func (c *Channel) PublishPast(m *playlist.Multivariant) {
	whole := *m
	whole.IFrames = nil // there are none over the past
	c.past.Store(&multivariant{&whole, hls.Presentation(&whole)})
}

// Multivariant returns the multivariant playlist that viewers get; nil: none.
func (c *Channel) Multivariant() *playlist.Multivariant {
	if m := c.live.Load(); m != nil {
		return m.says
	}
	return nil
}

// Newest returns Multivariant, or else Recorded.
func (c *Channel) Newest() *playlist.Multivariant { return cmp.Or(c.Multivariant(), c.Recorded()) }

// Recorded returns the newest multivariant playlist for what is over; nil: there was none.
func (c *Channel) Recorded() *playlist.Multivariant {
	if m := c.past.Load(); m != nil {
		return m.says
	}
	return nil
}

func notYet() error {
	return response.Absent("not_yet", "the channel has not begun to publish", response.Soon)
}
