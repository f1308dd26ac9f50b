package origin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"net/http"
	"strings"
	"time"

	"weir/internal/backoff"
	"weir/internal/cmaf"
	"weir/internal/web"
	"weir/origin/internal/coding"
	"weir/origin/internal/dash"
	"weir/origin/internal/paths"
	"weir/origin/internal/publishers"
	"weir/origin/internal/pushed"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
	"weir/playlist"
)

var (
	errTooLarge = errors.New("too many bytes")
	errMemory   = errors.New("memory is full")
	errBudget   = errors.New("the channel's memory is spent")
	errRepeated = errors.New("it was sent before")
	errClosed   = errors.New("the channel takes nothing more")
	errNoInit   = errors.New("its init segment never came")
)

// The reasons for which an upload is refused, as clients, logs and metrics see them.
const (
	reasonPath     = "bad_path"
	reasonChannels = "too_many_channels"
	reasonBusy     = "too_many_uploads"
	reasonMemory   = "memory_full"
	reasonTooLarge = "too_large"
	reasonCut      = "upload_cut"
	reasonStalled  = "upload_stalled"
	reasonEmpty    = "empty"
	reasonType     = "bad_type"
	reasonUnknown  = "unknown_channel"
	reasonNoInit   = "no_init"
	reasonBudget   = "channel_memory"
	reasonOwn      = "publisher_channels"
)

// refusals are the reasons for which encoders are refused.
var refusals = []string{reasonPath, publishers.ReasonNoKey, publishers.ReasonKey, publishers.ReasonClosed, publishers.ReasonPattern, reasonChannels, reasonBusy, reasonMemory, reasonTooLarge,
	reasonCut, reasonStalled, reasonEmpty, reasonType, response.BadPlaylist, response.URIOutside, response.Unsupported, reasonUnknown, reasonNoInit, reasonBudget,
	publishers.ReasonRate, publishers.ReasonUploads, reasonOwn, reasonEnded, reasonRemoved, "other"}

// bodyReader reads an upload's body. It counts and hashes the bytes, and enforces the limits of size and
// memory and the publisher's rate.
type bodyReader struct {
	ctx       context.Context
	r         io.Reader
	c         *channel // charged for the bytes; nil: none is
	n         int64
	charged   int64 // bytes that c is charged for
	limit     int64
	full      func() bool               // reports whether the origin's memory is used up
	pace      func(n int) time.Duration // how long to wait after n bytes; nil: no rate limit
	hash      maphash.Hash              // of all bytes read for c
	total     int64                     // bytes read, including those that n no longer counts
	nextCheck int64                     // value of n at which memory is checked again
	eof       bool                      // r has returned io.EOF
}

// newBodyReader returns the reader of req's body for channel c.
func (rcv *receiver) newBodyReader(ctx context.Context, t target, req *web.Request, c *channel) *bodyReader {
	x := &bodyReader{ctx: ctx, r: coding.Body(req), c: c, limit: rcv.limit(t), full: rcv.memoryFull, pace: rcv.accounts.Pacer(t.upload())}
	x.hash.SetSeed(rcv.seed)
	return x
}

// digest returns the digest of all bytes read.
func (t *bodyReader) digest() pushed.Digest {
	return pushed.Digest{Size: t.total, Hash: t.hash.Sum64()}
}

// memoryEvery is after how many bytes of a body the memory limits are checked again.
const memoryEvery = 256 << 10

// paceEvery is how many bytes of a publisher with a rate limit are read at once: with more, they
// would be here before it could be slowed down.
const paceEvery = 32 << 10

// Read implements [io.Reader].
func (t *bodyReader) Read(p []byte) (int, error) {
	if t.pace != nil {
		p = p[:min(len(p), paceEvery)]
	}
	if t.eof {
		return 0, io.EOF
	}
	n, err := t.r.Read(p)
	t.eof = err == io.EOF
	t.n += int64(n)
	t.total += int64(n)
	if t.c != nil {
		t.hash.Write(p[:n])
	}
	if t.n > t.limit {
		return n, errTooLarge
	}
	if t.c != nil {
		t.c.pub.store.Charge(int64(n))
		t.charged += int64(n)
	}
	if t.n >= t.nextCheck {
		t.nextCheck = t.n + memoryEvery
		if t.full() {
			return n, errMemory
		}
		if t.c != nil && t.c.pub.store.Exceeds(0) {
			return n, errBudget
		}
	}
	if t.pace != nil {
		// While nobody reads the body, TCP flow control slows down a publisher that exceeds its rate.
		if wait := t.pace(n); wait > 0 && err == nil && !backoff.Sleep(t.ctx, wait) {
			err = context.Cause(t.ctx)
		}
	}
	return n, err
}

// uncharge releases what the channel was charged for while the body was read.
func (t *bodyReader) uncharge() {
	if t.c != nil {
		t.c.pub.store.Charge(-t.charged)
	}
}

// restart restarts the count for the next segment of a body, which has limits of its own: only its
// first n bytes, which have been read, stay charged to the channel.
func (t *bodyReader) restart(n int64) {
	t.uncharge()
	t.charged, t.n, t.nextCheck = 0, n, 0
	if t.c != nil {
		t.c.pub.store.Charge(n)
		t.charged = n
	}
}

// discard subtracts the last n bytes, which were discarded, from the count and from what the channel
// is charged for.
func (t *bodyReader) discard(n int64) {
	t.n, t.nextCheck = t.n-n, min(t.nextCheck, t.n-n+memoryEvery)
	if t.c != nil {
		t.c.pub.store.Charge(-n)
		t.charged -= n
	}
}

// firstBytes reads enough to detect an upload's format.
func (t *bodyReader) firstBytes(p []byte) (n int, err error) {
	for n < 8 && err == nil {
		var more int
		more, err = t.Read(p[n:])
		n += more
	}
	return n, err
}

// receive reads the body of a media upload. One that is cut short is discarded, but for its whole
// chunks that are published already.
func (rcv *receiver) receive(ctx context.Context, c *channel, t target, req *web.Request) (*pushed.Upload, error) {
	begun := time.Now()
	gen, ok := c.open(t.path)
	if !ok {
		return nil, response.Errorf(http.StatusServiceUnavailable, reasonBusy, "channel %s: %s: more than %d uploads at once", t.channel, t.path, sequence.MaxUploads)
	}
	taker := rcv.newBodyReader(ctx, t, req, c)
	var first [512]byte
	n, err := taker.firstBytes(first[:])
	if (err == nil || err == io.EOF) && pushed.IsMP4(first[:n]) { // io.EOF: the upload is no longer than that
		return rcv.receiveChunks(c, t, req, taker, gen, begun, first[:n])
	}
	w, buf := rcv.opts.Slab.New(max(0, coding.Length(req)))
	if n > 0 {
		_, _ = w.Write(first[:n]) // it fails only after the end
	}
	if err == nil {
		_, err = w.ReadFrom(taker)
	}
	taker.uncharge()
	if err == io.EOF {
		err = nil
	}
	if err == nil && taker.n == 0 && paths.IsStream(t.path) { // "POST of the CMAF header (or empty)" tests a publishing point
		w.Abort(errRepeated)
		buf.Close()
		c.abandon(t.path)
		rcv.count(resultIgnored)
		return nil, nil
	}
	if err == nil && taker.n == 0 {
		err = response.Errorf(http.StatusBadRequest, reasonEmpty, "channel %s: %s: the upload is empty", t.channel, t.path)
	}
	if err == nil {
		err = w.Complete()
	}
	if err != nil {
		w.Abort(err)
		buf.Close()
		c.abandon(t.path)
		return nil, rcv.bodyError(c, t, taker.n, err)
	}
	u := &pushed.Upload{Path: t.path, Generation: gen, Buffer: buf, Cost: buf.Cost(), Digest: taker.digest(), Begun: begun, Done: time.Now(), Probe: pushed.Inspect(buf)}
	c.pub.store.Charge(u.Cost)
	u.FromFFmpeg = u.FromFFmpeg || strings.HasPrefix(req.Header.Get("User-Agent"), "Lavf/")
	c.pub.remuxer.SplitOnArrival(u, cmp.Or(int(c.pub.splitAbove.Load()), c.pub.configuredTarget()))
	return u, nil
}

// bodyError returns the response error for an upload that failed after n bytes. If it was too
// large, c.oversized remembers it.
func (rcv *receiver) bodyError(c *channel, t target, n int64, err error) error {
	spent := errors.Is(err, errBudget)
	if (spent || errors.Is(err, errTooLarge)) && !paths.IsStream(t.path) {
		came := int64(0)
		if spent {
			came = max(1, n)
		}
		c.mu.Lock()
		c.oversized.Note(t.path, rcv.limit(t), came, c.pub.store.HasRendition(t.path), time.Now())
		c.mu.Unlock()
	}
	if spent {
		return c.pub.overBudget(t)
	}
	return rcv.uploadError(t, n, err)
}

// receiveChunks is receive for fragmented MP4, whose chunks may be published during the upload.
func (rcv *receiver) receiveChunks(c *channel, t target, req *web.Request, taker *bodyReader, gen uint64, begun time.Time, first []byte) (*pushed.Upload, error) {
	a, p := c.beginArrival(t.path, gen, begun, max(0, coding.Length(req)))
	p.up.Date, _ = time.Parse(time.RFC3339Nano, req.Header.Get(web.MediaDate))
	p.up.Marks = playlist.SplitMarks(req.Header.Get(web.MediaMarks))
	x := &chunkReader{c: c, t: taker, a: a, p: p, scan: cmaf.NewFollower()}
	x.sum.SetSeed(rcv.seed)
	defer x.charge(0)
	err := error(nil)
	if err = c.requireInit(a, first); err == nil {
		err = x.run(first)
	}
	taker.uncharge()
	if c.endBody(a) {
		return nil, rcv.finishStream(c, t, x, err)
	}
	if err != nil {
		c.abortArrival(a, err)
		return nil, rcv.bodyError(c, t, taker.n, err)
	}
	return c.completeArrival(a, x.scan.Init() != nil || x.unparseable, taker.digest()), nil
}

// finishStream ends an upload whose chunks went to a stream, and returns the response error.
func (rcv *receiver) finishStream(c *channel, t target, x *chunkReader, err error) error {
	own, _ := x.initBefore(nil)
	if err != nil {
		own.raw = nil
	}
	res := c.endStreamArrival(x.a, own, err == nil && x.scan.Over())
	switch {
	case err == nil:
		rcv.count(res)
		return nil
	case errors.Is(err, errClosed):
		return cmp.Or(rcv.checkOpen(t), error(response.Errorf(http.StatusServiceUnavailable, reasonBusy, "channel %s: %s: %w", t.channel, t.path, err)))
	case errors.Is(err, errNoInit):
		return response.Errorf(http.StatusPreconditionFailed, reasonNoInit, "channel %s: %s: %w: push that first, or start the encoder again", t.channel, t.path, err)
	}
	return rcv.bodyError(c, t, x.t.n, err)
}

// receivePlaylist reads the body of a pushed playlist, of a long one only the end: the origin needs
// no more than the segments listed last.
func (rcv *receiver) receivePlaylist(ctx context.Context, t target, req *web.Request) ([]byte, error) {
	taker := rcv.newBodyReader(ctx, t, req, nil)
	var first [8]byte
	n, err := taker.firstBytes(first[:])
	if err != nil && err != io.EOF {
		return nil, rcv.textError(t, taker.n, err)
	}
	if pushed.IsMP4(first[:n]) || n > 0 && first[0] == 0x47 { // the sync byte of MPEG-TS
		return nil, response.Errorf(http.StatusBadRequest, response.BadPlaylist,
			"channel %s: %s: media came under the name of a playlist: FFmpeg names segments so where the query of its URL has a dot (say -hls_segment_filename)", t.channel, t.path)
	}
	text, err := playlist.ReadTail(io.MultiReader(bytes.NewReader(first[:n]), taker))
	if err != nil {
		return nil, rcv.textError(t, taker.n, err)
	}
	return text, nil
}

// receiveMPD reads the body of a pushed MPD, of a long one without its SegmentTimelines.
func (rcv *receiver) receiveMPD(ctx context.Context, t target, req *web.Request) ([]byte, error) {
	taker := rcv.newBodyReader(ctx, t, req, nil)
	text, err := dash.ReadUntimed(taker)
	if err != nil {
		return nil, rcv.textError(t, taker.n, err)
	}
	return text, nil
}

// textError is uploadError for playlists and MPDs, whose parsers have size limits of their own.
func (rcv *receiver) textError(t target, n int64, err error) error {
	if errors.Is(err, playlist.ErrTooLarge) || errors.Is(err, dash.ErrTooLarge) {
		return response.Errorf(http.StatusRequestEntityTooLarge, reasonTooLarge, "channel %s: %s: %w (%s)", t.channel, t.path, err, listOption(t.path))
	}
	return rcv.uploadError(t, n, err)
}

// listOption names the option of FFmpeg that makes its playlist or MPD shorter.
func listOption(path string) string {
	if paths.IsMPD(path) {
		return "the encoder's -window_size"
	}
	return "the encoder's -hls_list_size"
}

// checkCoding refuses a body whose content coding is not supported. "An origin server MAY respond
// with a status code of 415 [...] if a representation in the request message has a content coding
// that is not acceptable" (RFC 9110 8.4).
func checkCoding(t target, req *web.Request) error {
	if name := coding.Of(req); name != "" && name != "gzip" {
		e := response.Errorf(http.StatusUnsupportedMediaType, reasonType, "channel %s: %s: Content-Encoding %s is not taken: push it as it is, or with gzip", t.channel, t.path, response.Quote(name))
		e.Header = web.NewHeader("Accept-Encoding", "gzip")
		return e
	}
	return nil
}

// limit returns how many bytes the file that t names may have.
func (rcv *receiver) limit(t target) int64 {
	if paths.IsPlaylist(t.path) {
		return playlist.MaxPushed
	}
	if paths.IsMPD(t.path) {
		return dash.MaxPushed
	}
	if own := t.limits.Upload; own > 0 {
		return min(own, rcv.opts.MaxUpload)
	}
	return rcv.opts.MaxUpload
}

func (rcv *receiver) tooLarge(t target) *web.Error {
	knob := "ingest.max_upload"
	switch {
	case paths.IsPlaylist(t.path), paths.IsMPD(t.path):
		knob = listOption(t.path)
	case rcv.limit(t) < rcv.opts.MaxUpload:
		knob = "max_upload of publisher " + t.publisher + " in ingest.keys_file"
	}
	return response.Errorf(http.StatusRequestEntityTooLarge, reasonTooLarge, "channel %s: %s: more than %d bytes (%s)", t.channel, t.path, rcv.limit(t), knob)
}

// uploadError returns the response error for an upload that failed after n bytes. The server has
// errors of its own for a body that is too large, stalled or cut; this one adds the channel, the
// file and the config key.
func (rcv *receiver) uploadError(t target, n int64, err error) error {
	switch status := web.StatusOf(err); {
	case web.ReasonOf(err) == reasonEmpty:
		return err
	case errors.Is(err, errTooLarge), status == http.StatusRequestEntityTooLarge:
		return rcv.tooLarge(t)
	case errors.Is(err, errMemory):
		e := response.Errorf(http.StatusServiceUnavailable, reasonMemory, "channel %s: %s: memory is full (store.memory)", t.channel, t.path)
		e.RetryAfter = time.Second
		return e
	case status == http.StatusRequestTimeout:
		return response.Errorf(status, reasonStalled, "channel %s: %s: after %d bytes no more came (ingest.stall_timeout): %w", t.channel, t.path, n, err)
	}
	return response.Errorf(http.StatusBadRequest, reasonCut, "channel %s: %s: the upload ended after %d bytes, before its end: %w", t.channel, t.path, n, err)
}

// checkInit refuses media whose init segment is overdue.
func (c *channel) checkInit(t target, now time.Time) error {
	c.mu.Lock()
	mapPath := c.missingInits.Missing(t.path, c.pub.store, now)
	c.mu.Unlock()
	if mapPath == "" {
		return nil
	}
	return response.Errorf(http.StatusPreconditionFailed, reasonNoInit, "channel %s: %s: its init segment %s never came: push that first, or start the encoder again", t.channel, t.path, mapPath)
}

// oversized refuses an upload without Content-Length where the one before it was too large.
func (rcv *receiver) oversized(c *channel, t target, now time.Time) error {
	c.mu.Lock()
	skip, came := c.oversized.Skip(t.path, rcv.limit(t), now)
	c.mu.Unlock()
	switch {
	case !skip, came > 0 && !c.pub.store.Exceeds(came):
		return nil
	case came > 0:
		return c.pub.overBudget(t)
	}
	e := rcv.tooLarge(t)
	e.Err = fmt.Errorf("%w, as the one before it had: this one was not read. Another is tried soon, or when the encoder begins anew", e.Err)
	return e
}

// deletion is what a DELETE did; it is a metric label.
type deletion string

const (
	deletedAtOnce deletion = "dropped" // it was not in use
	deletedLater  deletion = "kept"    // it is published, or listed and about to be
	deletedNot    deletion = "unknown" // nothing was there
)

// deletions are all values of that label.
var deletions = []string{string(deletedAtOnce), string(deletedLater), string(deletedNot)}

// delete handles a DELETE. It always succeeds, since "media no longer referenced" by the encoder
// (DASH-IF Ingest 1.2, interface 2) may never have been uploaded here.
func (rcv *receiver) delete(t target) {
	was := deletedNot
	if c := rcv.received(t); c != nil {
		was = c.deleted(t.path)
	}
	rcv.metrics.Deletes.WithLabelValues(string(was)).Inc()
}

// deleted hides a pushed file from its encoder, which can no longer fetch it. A file that is not in
// use is freed at once. A published one stays for viewers until its retention is over (HLSbis
// 6.2.2), and one that is listed is still published: FFmpeg's delete_segments sends DELETE over a
// connection of its own, which overtakes its playlists. An init segment stays with its rendition.
// DELETE of a playlist does not end the stream.
func (c *channel) deleted(path string) deletion {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.texts.Get(path) != nil {
		c.texts.Remove(path)
		return deletedAtOnce
	}
	path = c.aliases.Resolve(path)
	u := c.pub.store.Complete(path)
	switch {
	case u == nil || u.Deleted:
		return deletedNot
	case u.Holders > 1, c.pub.renditions.inUse(u):
		u.Deleted = true
		return deletedLater
	}
	c.pub.store.Remove(u)
	c.pub.store.Release(u)
	return deletedAtOnce
}
