package channels

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/encoder"
	"weir/internal/base/loop"
	"weir/internal/format/dash"
	"weir/internal/media/tap"
	"weir/internal/protocol/presence"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin"
	"weir/playlist"
)

// A Demand opens on-demand channels for their viewers. The origins of a pair report to each other which channels have
// viewers, so that both read those, as they do channels that are always open. Where an account has a limit, only one does.
type Demand struct {
	Transcoder *Transcoder
	remote     atomic.Pointer[peerReport] // nil: the other origin has made none
	reads      atomic.Bool                // this origin reads the channels of accounts with a limit
	isDeaf     atomic.Bool                // it does not hear the other origin
	unaided    atomic.Bool                // the other origin has long been unable to read for this one
	inFile     sync.Map                   // has as keys the channels with a limit that the config file defines, which the other origin may lack
	CountBusy  func()                     // counts a request that a limit of connections refuses; nil: none is counted
	CountFull  func()                     // likewise, that encoder.capacity refuses
	Refuses    func(string) bool          // reports whether the origin has no memory for a channel; may be nil
}

// Viewers returns a handler that holds requests for live playlists, MPDs, slots and MPEG-TS until their channel is open, and passes all on to next.
func (d *Demand) Viewers(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		rest, live := strings.CutPrefix(req.Path, "/live/")
		name, file, _ := strings.Cut(rest, "/")
		follows := strings.HasSuffix(file, ".m3u8") || strings.HasSuffix(file, ".mpd") || progressive.Follows(file) || dash.IsSlot(file)
		switch {
		case !live, strings.HasPrefix(file, playlist.SpanMark), req.Method != http.MethodGet && req.Method != http.MethodHead:
			return next.Serve(ctx, req)
		case file == presence.File:
			return d.takeReport(name, req)
		case !follows:
			if e := d.Transcoder.Encoder(); e != nil && senderOf(req) == "" {
				e.NoteMedia(name)
			}
			return next.Serve(ctx, req)
		}
		held, err := d.await(ctx, name, req)
		if errors.Is(err, encoder.ErrNoConnection) && d.CountBusy != nil {
			d.CountBusy()
		}
		if errors.Is(err, encoder.ErrNoCapacity) && d.CountFull != nil {
			d.CountFull()
		}
		if errors.Is(err, errNoMemory) || err != nil && d.Refuses != nil && d.Refuses(name) {
			err = nil // the source is not at fault, and the origin gives the reason
		}
		if err != nil && ctx.Err() != nil {
			return nil, err
		} else if err != nil {
			refusal := offAir(name, err)
			d.askForReports(name, &refusal.Header) // or this request would keep the channel when it opens for another viewer
			return nil, refusal
		}
		return d.serve(ctx, next, req, name, held)
	})
}

// serve has next respond to a request that has waited so long for its channel to open.
func (d *Demand) serve(ctx context.Context, next web.Handler, req *web.Request, name string, held time.Duration) (*web.Response, error) {
	if held > 0 && startsStream(req) {
		req = req.Clone()
		req.Header.Set(progressive.FirstField, "?1")
	}
	resp, err := next.Serve(ctx, req)
	if err != nil {
		return nil, err
	}
	if held > 0 {
		resp.Header.Set(web.HeldField, "ht="+strconv.FormatInt(held.Milliseconds(), 10))
	}
	d.askForReports(name, &resp.Header)
	return resp, nil
}

// askForReports marks a response if edges should report the viewers of its channel.
func (d *Demand) askForReports(name string, h *web.Header) {
	if e := d.Transcoder.Encoder(); e != nil && e.WantsReports(name) {
		h.Set(presence.Field, "?1")
	}
}

// takeReport responds to an edge's report of a channel's viewers.
func (d *Demand) takeReport(name string, req *web.Request) (*web.Response, error) {
	report, err := presence.Parse(req.Query)
	if err != nil {
		return nil, web.Errorf(http.StatusBadRequest, "%w", err)
	}
	if e := d.Transcoder.Encoder(); e != nil {
		e.Report(name, senderOf(req), &report)
	}
	return web.NewResponse(http.StatusOK, nil, "Cache-Control", "no-store"), nil
}

func senderOf(req *web.Request) string { return presence.Sender(req.Header.Joined("CDN-Loop")) }

func startsStream(req *web.Request) bool {
	return strings.HasSuffix(req.Path, "/"+progressive.StreamOffer)
}

var (
	errNoEncoder = errors.New("the origin cannot read its source")
	errNoMemory  = errors.New("the origin has no memory for the channel")
)

// await waits until a channel can answer a request, and returns how long that took.
func (d *Demand) await(ctx context.Context, name string, req *web.Request) (time.Duration, error) {
	t := d.Transcoder
	if t.encoder.Load() == nil && !t.lineup.isOnDemand(name) {
		return 0, nil
	}
	e, err := t.awaitEncoder(ctx)
	if err != nil {
		return 0, errNoEncoder
	}
	if d.Refuses != nil && d.Refuses(name) { // the viewer keeps the input open, but has nothing to wait for
		var cancel context.CancelCauseFunc
		ctx, cancel = context.WithCancelCause(ctx)
		cancel(errNoMemory)
	}
	// An edge's own blocking reloads request whole segments.
	ahead := req.Header.Has("CDN-Loop") && strings.Contains(req.Query, "_HLS_msn") && !strings.Contains(req.Query, "_HLS_part")
	dir, _ := path.Split(strings.TrimPrefix(req.Path, "/live/"+name+"/"))
	return e.Await(ctx, name, encoder.Request{Cache: senderOf(req), Ahead: ahead, Track: strings.TrimSuffix(dir, "/"),
		Stream: startsStream(req), Chunk: progressive.IsChunk(req.Path), Batch: progressive.IsBatch(req.Path)})
}

// Tap is [encoder.Encoder.Tap], also while there is no encoder.
func (d *Demand) Tap(channel string) *tap.Tap {
	if e := d.Transcoder.Encoder(); e != nil {
		return e.Tap(channel)
	}
	return nil
}

// offAir returns the response for a viewer of a channel that does not open.
func offAir(name string, why error) *web.Error {
	e := web.Errorf(http.StatusServiceUnavailable, "channel %s: %w", name, why)
	switch {
	case errors.Is(why, encoder.ErrNoConnection):
		e.Reason = "source_busy"
	case errors.Is(why, encoder.ErrNoCapacity):
		e.Reason = "encoder_busy"
	case errors.Is(why, encoder.ErrOpening):
		e.Reason = "source_opening"
	default:
		e.Reason = "source_failed"
	}
	e.RetryAfter = time.Second
	e.Header = web.NewHeader(web.OffAirField, "?1", web.AllowOrigin, "*", web.ExposeHeaders, web.ExposedHeaders)
	if encoder.MayOpen(why) {
		e.Header.Set(web.OffAirField, presence.Opening)
	}
	return e
}

// isOnDemand reports whether a channel is read only while it has viewers.
func (l *Lineup) isOnDemand(name string) bool {
	c := l.Settings(name)
	return c.OnAir && lingerOf(l.Config(), &c) > 0
}

// lingerOf returns how long a channel stays open after its last viewer; 0: it is always open.
func lingerOf(cfg *config.Origin, c *config.Channel) time.Duration {
	if !c.OnDemand || len(c.Input) == 0 || cfg.WhyAlwaysOpen(c) != "" {
		return 0
	}
	return c.Linger
}

// The lines of a report that name no channel with viewers.
const (
	readsLine     = "+reads"
	unableLine    = "+unable" // it cannot read for the other origin, for lack of an encoder or of that one's reports
	refusedPrefix = "!"
	inFilePrefix  = "?" // asks whether the other origin's file has the channel too
	lackedPrefix  = "-" // it has not
)

// unableFor is how long the other origin has to be unable before this one reads too. After a restart it briefly is.
const unableFor = 5 * time.Second

// A peerReport is what the other origin says of its channels.
type peerReport struct {
	watched, refused, inFile, lacked []string
	reads, unable                    bool
}

func parsePeerReport(text string) *peerReport {
	r := &peerReport{}
	for line := range strings.FieldsSeq(text) {
		switch prefix, name := line[:1], line[1:]; {
		case line == readsLine:
			r.reads = true
		case line == unableLine:
			r.unable = true
		case prefix == refusedPrefix:
			r.refused = append(r.refused, name)
		case prefix == inFilePrefix:
			r.inFile = append(r.inFile, name)
		case prefix == lackedPrefix:
			r.lacked = append(r.lacked, name)
		default:
			r.watched = append(r.watched, line)
		}
	}
	return r
}

// watched returns this origin's report, which names the channels that have viewers here, one a line.
func (d *Demand) watched() []byte {
	var lines []string
	if e := d.Transcoder.encoder.Load(); e != nil {
		lines = e.Watched()
		for _, name := range e.WithoutConnection() {
			lines = append(lines, refusedPrefix+name)
		}
	}
	if d.reads.Load() {
		lines = append(lines, readsLine)
	}
	if d.isDeaf.Load() || d.Transcoder.failure.Load() != nil {
		lines = append(lines, unableLine)
	}
	for name := range d.inFile.Range {
		lines = append(lines, inFilePrefix+name.(string))
	}
	if r := d.remote.Load(); r != nil {
		for _, name := range r.inFile {
			if !d.isInFile(name) {
				lines = append(lines, lackedPrefix+name)
			}
		}
	}
	slices.Sort(lines)
	return []byte(strings.Join(lines, "\n"))
}

// isInFile reports whether the config file gives a channel its inputs. The origins of a pair share all other channels.
func (d *Demand) isInFile(channel string) bool {
	c, ok := d.Transcoder.lineup.Config().Channels.Named[channel]
	return ok && len(c.Input) > 0
}

// Reads implements [encoder.Peer].
func (d *Demand) Reads(channel string) bool {
	if !d.Transcoder.lineup.Config().Peer.On() {
		d.reads.Store(true) // and goes on with that when it gets a peer
	}
	if d.reads.Load() || d.unaided.Load() {
		return false
	}
	if !d.isInFile(channel) {
		return true
	}
	d.inFile.LoadOrStore(channel, nil)
	r := d.remote.Load()
	return r == nil || !slices.Contains(r.lacked, channel)
}

// IsRefused implements [encoder.Peer].
func (d *Demand) IsRefused(channel string) bool {
	r := d.remote.Load()
	return r != nil && slices.Contains(r.refused, channel)
}

// goesOnReading reports whether an origin is the one that reads accounts with a limit. That stays the same one for as long
// as it runs, so that the other's return interrupts no channel. The arbiter decides where both or neither have done so.
func goesOnReading(reads, peerReads bool, peer origin.PeerStatus) bool {
	switch {
	case peer.State == origin.PeerOff, peer.State == origin.PeerAway:
		return reads || peer.Ready
	case reads == peerReads:
		return peer.Arbiter && (reads || peer.Ready)
	}
	return reads
}

// Name implements [origin.Shared].
func (d *Demand) Name() string { return "watched channels" }

// Digest implements [origin.Shared].
func (d *Demand) Digest() string { return fmt.Sprintf("%.12x", sha256.Sum256(d.watched())) }

// Serve implements [origin.Shared].
func (d *Demand) Serve(context.Context, *web.Request) (*web.Response, error) {
	return web.NewResponse(http.StatusOK, web.Bytes(d.watched())), nil
}

// Pull implements [origin.Shared].
func (d *Demand) Pull(ctx context.Context, peer web.Handler) error {
	resp, err := peer.Serve(ctx, &web.Request{Method: http.MethodGet, Path: "/all"})
	if err != nil {
		return err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK {
		return fmt.Errorf("the other origin answers with status %d", resp.Status)
	}
	var text []byte
	if resp.Body != nil {
		if text, err = web.ReadAll(ctx, resp.Body, 8<<20); err != nil {
			return err
		}
	}
	d.remote.Store(parsePeerReport(string(text)))
	return nil
}

// FollowPeer keeps the channels open that have viewers at the other origin of o's pair, until ctx is done.
func (d *Demand) FollowPeer(ctx context.Context, o *origin.Origin) error {
	able := time.Now() // when the other origin last was
	for range loop.Every(ctx, 100*time.Millisecond) {
		peer := o.PeerStatus()
		r := d.remote.Load()
		if r == nil || !r.unable || peer.State == origin.PeerAway {
			able = time.Now()
		}
		d.isDeaf.Store(peer.State == origin.PeerAway)
		d.unaided.Store(time.Since(able) > unableFor)
		if !slices.Contains(peer.Behind, d.Name()) { // or else the report may be from before the other origin's restart
			d.reads.Store(goesOnReading(d.reads.Load(), r != nil && r.reads, peer))
		}
		if e := d.Transcoder.encoder.Load(); e != nil && r != nil && peer.State != origin.PeerAway {
			e.KeepOpen(r.watched)
		}
	}
	return nil
}
