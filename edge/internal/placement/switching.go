package placement

import (
	"context"
	"slices"
	"strings"
	"time"

	"weir/edge/cdn"
	"weir/edge/internal/access"
	"weir/edge/internal/live"
	"weir/edge/internal/quality"
	"weir/internal/protocol/progressive"
	"weir/token"
)

const (
	// A switch that has failed is tried again at each chunk for switchGrace, and then every switchRetry. After
	// switchGrace a stream ends if it is still above the viewer's own limit.
	switchGrace, switchRetry = 15 * time.Second, 30 * time.Second
	// offerWithin is for how long a running stream waits for the offer.
	offerWithin = time.Second
)

// A Chooser keeps an endless stream at the best variant that the ceiling and the viewer's limit allow.
type Chooser struct {
	governor *quality.Governor
	live     *live.Stage
	cdns     *cdn.Set // nil: the route has none
	stream   Stream
	group    quality.Group

	playing progressive.Variant
	decoder token.Quality // what the player's decoder was set up for
	bounds  bounds        // as they were last seen
	pending time.Time     // since when playing may not suit them; zero: it does
	tried   time.Time     // when a switch was last tried
}

// A Stream is an endless response that can switch between variants.
type Stream struct {
	Path   string // that the viewer has requested; the chooser keeps it
	Player string // its User-Agent
	Fetch  progressive.Fetch
	Limit  func() token.Quality // the viewer's own limit now
	Revoke func(why error)      // ends the stream
}

// NewChooser returns the chooser for one stream.
func (p *Placer) NewChooser(s Stream) *Chooser {
	return &Chooser{governor: p.governor, live: p.live, cdns: p.cdns, stream: s, group: quality.NewGroup()}
}

// bounds are all that the choice of a variant depends on, beside the offer.
type bounds struct {
	ceiling quality.Ceiling
	own     token.Quality
}

// Start returns the first variant. The viewer's limit has to allow one of the list.
func (c *Chooser) Start(list []progressive.Variant, own token.Quality) progressive.Variant {
	c.bounds = bounds{c.governor.Ceiling(c.stream.Path, c.group), own}
	c.playing = list[c.best(list)]
	c.decoder = decoderOf(c.stream.Player, c.playing.Height)
	c.live.RecordRates(c.stream.Path, live.Rates{Declared: list[0].Bitrate})
	if c.cdns.InUse() {
		c.cdns.Expect(c.expectedRate(list[0]), time.Now())
	}
	return c.playing
}

// Resume is Start for a stream that goes on after a restart. Before its next chunk it is held to the bounds of now.
func (c *Chooser) Resume(at progressive.Position, own token.Quality) {
	c.bounds, c.pending = bounds{c.governor.Ceiling(c.stream.Path, c.group), own}, time.Now()
	c.playing, c.decoder = at.Variant, decoderOf(c.stream.Player, at.FirstHeight)
}

// expectedRate returns the bits a second that the stream will take. The origin measures only a title's best variant.
func (c *Chooser) expectedRate(best progressive.Variant) int64 {
	rate := c.live.Rates(c.stream.Path).Measured
	isLower := c.playing.Path != best.Path || strings.HasPrefix(c.stream.Path, c.playing.Dir())
	if rate == 0 || isLower && c.playing.Bitrate > 0 && c.playing.Bitrate < rate {
		rate = c.playing.Bitrate
	}
	return progressive.UsualRate(rate)
}

// decoderOf returns the largest picture that a player can go on with in a stream that has begun at a height. Android's
// Media3 reads the size only once (H264Reader.endNalUnit), and drops frames that exceed the buffers for it. Its apps
// choose their own names, so only players that are known to set their decoder up anew have no limit. "Lavf" does not tell:
// ijkplayer is built on that, and by default keeps its decoder.
func decoderOf(player string, firstHeight int) token.Quality {
	if strings.Contains(player, "VLC") || strings.Contains(player, "mpv") {
		return token.Quality{}
	}
	return token.Quality{Height: firstHeight}
}

// limit returns the highest quality that the bounds leave of a list.
func (b bounds) limit(list []progressive.Variant, governor *quality.Governor) token.Quality {
	if !b.ceiling.IsSet() {
		return b.own
	}
	ladder := make([]quality.Rendition, len(list))
	for i, v := range list {
		ladder[i].Height, ladder[i].Bitrate = v.Height, v.Bitrate
	}
	limit, depth := b.ceiling.Limit(ladder, b.own)
	governor.NoteDepth(depth)
	return limit
}

// best returns the index of the best variant that suits the bounds, or -1.
func (c *Chooser) best(list []progressive.Variant) int {
	limit := c.bounds.limit(list, c.governor)
	return slices.IndexFunc(list, func(v progressive.Variant) bool { return c.suits(list, v, limit) })
}

// suits reports whether a variant is within a limit, and the player can decode it.
func (c *Chooser) suits(list []progressive.Variant, v progressive.Variant, limit token.Quality) bool {
	return access.WithinLimit(list, v, limit) && access.WithinLimit(list, v, c.decoder)
}

// BeforeChunk is the [progressive.Switcher] of the stream.
func (c *Chooser) BeforeChunk(ctx context.Context, try func(progressive.Variant) bool) {
	b := bounds{c.governor.Ceiling(c.stream.Path, c.group), c.stream.Limit()}
	if b != c.bounds {
		c.bounds, c.pending = b, time.Now()
	}
	if c.pending.IsZero() || c.tried.Sub(c.pending) >= switchGrace && time.Since(c.tried) < switchRetry {
		return
	}
	c.tried = time.Now()
	list := c.offer(ctx)
	best := c.best(list)
	if best >= 0 && c.switchTowards(list, best, try) {
		c.pending = time.Time{}
		return
	}
	hopeless := len(list) > 0 && best < 0 || c.tried.Sub(c.pending) >= switchGrace
	if hopeless && !access.WithinLimit(list, c.playing, b.own) { // the player reconnects, and gets what it may have now
		c.stream.Revoke(access.Forbidden(token.ErrRendition))
	}
}

// offer returns the variants; none if they are not known now.
func (c *Chooser) offer(ctx context.Context) []progressive.Variant {
	ctx, cancel := context.WithTimeout(ctx, offerWithin)
	defer cancel()
	list, refusal, _ := progressive.Offer(ctx, c.stream.Fetch, c.stream.Path) // after an error, the edge asks again
	if refusal != nil {
		refusal.Close()
	}
	if c.bounds.own.Bitrate > 0 && slices.ContainsFunc(list, func(v progressive.Variant) bool { return v.Estimated }) {
		return nil
	}
	return list
}

// switchTowards switches to the best variant, or else to the nearest one that the player can follow. It reports whether the
// stream has the best one.
func (c *Chooser) switchTowards(list []progressive.Variant, best int, try func(progressive.Variant) bool) bool {
	higher := slices.Clone(list[:best])
	slices.Reverse(higher)
	for _, v := range slices.Concat(list[best:], higher) {
		if c.suits(list, v, c.bounds.own) && (v.Dir() == c.playing.Dir() || try(v)) {
			c.playing = v
			return v.Dir() == list[best].Dir()
		}
	}
	return false
}
