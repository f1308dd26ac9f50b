package ingest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/format/cmaf"
	"weir/internal/protocol/seam"
	"weir/internal/transport/web"
	"weir/origin/internal/input/coding"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/response"
	"weir/playlist"
)

// receive reads the body of a media upload. One that is cut short is discarded, but for its whole
// chunks that are published already.
func (rcv *Receiver) receive(ctx context.Context, c *Channel, t Target, req *web.Request) (_ *pushed.Upload, err error) {
	begun := time.Now()
	gen, ok := c.open(t.path)
	if !ok {
		return nil, response.Errorf(http.StatusServiceUnavailable, reasonBusy, "channel %s: %s: more than %d uploads at once", t.Channel, t.path, sequence.MaxUploads)
	}
	body := rcv.newBodyReader(ctx, t, req, c)
	defer func() {
		if err != nil && web.ReasonOf(err) == ReasonRefused {
			rcv.discardBody(t, req, body)
		}
	}()
	first, err := body.firstBytes(512)
	if len(first) > 0 {
		err = cmp.Or(rcv.admitBody(t, body, first), err)
	}
	if (err == nil || err == io.EOF) && pushed.IsMP4(first) { // io.EOF: the upload is no longer than that
		return rcv.receiveChunks(c, t, req, body, gen, begun, first)
	}
	size := int64(len(first))
	if err == nil {
		size = max(0, coding.Length(req))
	}
	w, buf := rcv.Slab.New(size)
	if len(first) > 0 {
		_, _ = w.Write(first) // it fails only after the end
	}
	if err == nil {
		_, err = w.ReadFrom(body)
	}
	body.charge(0)
	if err == io.EOF {
		err = nil
	}
	empty := err == nil && body.n == 0
	if empty {
		err = response.Errorf(http.StatusBadRequest, reasonEmpty, "channel %s: %s: the upload is empty", t.Channel, t.path)
	} else if err == nil {
		err = w.Complete()
	}
	if err != nil {
		w.Abort(err)
		buf.Close()
		c.abandon(t.path)
		if empty && paths.IsStream(t.path) { // "POST of the CMAF header (or empty)" tests a publishing point
			rcv.count(resultIgnored)
			return nil, nil
		}
		return nil, rcv.bodyError(c, t, body.n, err)
	}
	u := &pushed.Upload{Path: t.path, Generation: gen, Buffer: buf, Cost: buf.Cost(), Digest: body.digest(), Begun: begun, Done: time.Now(), Probe: pushed.Inspect(buf)}
	c.Pub.Store.Charge(u.Cost)
	u.Seam = seam.ParseSegmentInfo(req.Header.Get(web.MediaSeam))
	u.FromFFmpeg = u.FromFFmpeg || strings.HasPrefix(req.Header.Get("User-Agent"), "Lavf/")
	c.seq.remuxer.SplitOnArrival(u, c.Pub.SplitAbove())
	return u, nil
}

// receiveChunks is receive for fragmented MP4, whose chunks may be published during the upload.
func (rcv *Receiver) receiveChunks(c *Channel, t Target, req *web.Request, body *bodyReader, gen uint64, begun time.Time, first []byte) (*pushed.Upload, error) {
	a, p := c.beginArrival(t.path, gen, begun, max(0, coding.Length(req)))
	p.up.Date, _ = time.Parse(time.RFC3339Nano, req.Header.Get(web.MediaDate))
	p.up.Marks = playlist.SplitMarks(req.Header.Get(web.MediaMarks))
	p.up.Seam = seam.ParseSegmentInfo(req.Header.Get(web.MediaSeam))
	x := &chunkReader{t: body, a: a, p: p, scan: cmaf.NewFollower()}
	x.sum.SetSeed(rcv.Seed)
	defer x.charge(0)
	err := a.requireInit(first)
	if err == nil {
		err = x.run(first)
	}
	body.charge(0)
	if a.endBody() {
		return nil, rcv.finishStream(c, t, x, err)
	}
	if err != nil {
		a.abort(err)
		return nil, rcv.bodyError(c, t, body.n, err)
	}
	return a.finish(x.scan.Init() != nil || x.unparseable, body.digest()), nil
}

// finishStream ends an upload whose chunks went to a stream, and returns the response error.
func (rcv *Receiver) finishStream(c *Channel, t Target, x *chunkReader, err error) error {
	own, _ := x.initBefore(nil)
	if err != nil {
		own.raw = nil
	}
	res := x.a.endInStream(own, err == nil && x.scan.Over())
	switch {
	case err == nil:
		rcv.count(res)
		return nil
	case errors.Is(err, errClosed):
		return cmp.Or(rcv.Channels.CheckOpen(t.Channel), error(response.Errorf(http.StatusServiceUnavailable, reasonBusy, "channel %s: %s: %w", t.Channel, t.path, err)))
	case errors.Is(err, errNoInit):
		return response.Errorf(http.StatusPreconditionFailed, reasonNoInit, "channel %s: %s: %w: push that first, or start the encoder again", t.Channel, t.path, err)
	}
	return rcv.bodyError(c, t, x.t.n, err)
}

// receivePlaylist reads the body of a pushed playlist, of a long one only the end: the origin needs
// no more than the segments listed last.
func (rcv *Receiver) receivePlaylist(ctx context.Context, t Target, req *web.Request) ([]byte, error) {
	body := rcv.newBodyReader(ctx, t, req, nil)
	first, err := body.firstBytes(8)
	if err != nil && err != io.EOF {
		return nil, rcv.textError(t, body.n, err)
	}
	if pushed.IsMP4(first) || len(first) > 0 && first[0] == 0x47 { // the sync byte of MPEG-TS
		return nil, response.Errorf(http.StatusBadRequest, response.BadPlaylist,
			"channel %s: %s: media came under the name of a playlist: FFmpeg names segments so where the query of its URL has a dot (say -hls_segment_filename)", t.Channel, t.path)
	}
	text, err := playlist.ReadTail(io.MultiReader(bytes.NewReader(first), body))
	if err != nil {
		return nil, rcv.textError(t, body.n, err)
	}
	return []byte(t.masked(string(text))), nil
}

// bodyReader reads an upload's body. It counts and hashes the bytes, and enforces the limits of size and
// memory and the publisher's rate.
type bodyReader struct {
	ctx       context.Context
	r         io.Reader
	shared    web.SharedReader // r, if its bytes may be kept; else nil
	c         *Channel         // charged for the bytes; nil: none is
	n         int64
	charged   int64 // bytes that c is charged for
	limit     int64
	room      func() error              // returns why the upload may take no more of the origin's memory
	pace      func(n int) time.Duration // how long to wait after n bytes; nil: no rate limit
	hash      maphash.Hash              // of all bytes read for c
	total     int64                     // bytes read, including those that n no longer counts
	nextCheck int64                     // value of n at which memory is checked again
	eof       bool                      // r has returned io.EOF
}

// newBodyReader returns the reader of req's body for channel c.
func (rcv *Receiver) newBodyReader(ctx context.Context, t Target, req *web.Request, c *Channel) *bodyReader {
	x := &bodyReader{ctx: ctx, r: coding.Body(req), c: c, limit: rcv.limit(t), room: rcv.roomForText, pace: rcv.accounts.Pacer(t.upload())}
	x.hash.SetSeed(rcv.Seed)
	if x.pace == nil {
		x.shared, _ = x.r.(web.SharedReader)
	}
	return x
}

// MemoryEvery is after how many bytes of a body the memory limits are checked again.
const MemoryEvery = 256 << 10

// paceEvery is how many bytes of a publisher with a rate limit are read at once: with more, they
// would be here before it could be slowed down.
const paceEvery = 32 << 10

// digest returns the digest of all bytes read.
func (t *bodyReader) digest() pushed.Digest {
	return pushed.Digest{Size: t.total, Hash: t.hash.Sum64()}
}

// hashedEnds is how many bytes at each end of a chunk from the encoder of this process are hashed.
const hashedEnds = 4 << 10

// addTo hashes bytes of the body. The encoder of this process repeats an upload in the same chunks, and their ends
// tell them apart: they have the time and size of each frame, and parts of the first and the last.
func (t *bodyReader) addTo(h *maphash.Hash, p []byte) {
	if t.shared != nil && len(p) > 2*hashedEnds {
		h.Write(p[:hashedEnds])
		p = p[len(p)-hashedEnds:]
	}
	h.Write(p)
}

// Read implements [io.Reader].
func (t *bodyReader) Read(p []byte) (int, error) {
	if t.pace != nil {
		p = p[:min(len(p), paceEvery)]
	}
	if t.eof {
		return 0, io.EOF
	}
	n, err := t.r.Read(p)
	return n, t.count(p[:n], err)
}

// next returns the next bytes: shared ones as they are, and others in buf.
func (t *bodyReader) next(buf []byte) ([]byte, error) {
	if t.shared == nil {
		n, err := t.Read(buf)
		return buf[:n], err
	}
	p, err := t.shared.ReadShared()
	return p, t.count(p, err)
}

// count takes note of a read, and returns its error or that of a limit.
func (t *bodyReader) count(p []byte, err error) error {
	n := len(p)
	t.eof = err == io.EOF
	t.n += int64(n)
	t.total += int64(n)
	if t.c != nil {
		t.addTo(&t.hash, p)
	}
	if t.n > t.limit {
		return errTooLarge
	}
	t.charge(t.charged + int64(n))
	if t.n >= t.nextCheck {
		t.nextCheck = t.n + MemoryEvery
		if err := t.room(); err != nil {
			return err
		}
		if t.c != nil && t.c.Pub.Store.Exceeds(0) {
			return errBudget
		}
	}
	if t.pace != nil {
		// While the body is not read, TCP flow control slows down a publisher that exceeds its rate.
		if wait := t.pace(n); wait > 0 && err == nil && !backoff.Sleep(t.ctx, wait) {
			err = context.Cause(t.ctx)
		}
	}
	return err
}

// charge charges the channel for n bytes instead of those charged before.
func (t *bodyReader) charge(n int64) {
	if t.c != nil {
		t.c.Pub.Store.Charge(n - t.charged)
		t.charged = n
	}
}

// restart restarts the count for the next segment of a body, which has limits of its own: only its
// first n bytes, which have been read, stay charged to the channel.
func (t *bodyReader) restart(n int64) {
	t.n, t.nextCheck = n, 0
	t.charge(n)
}

// discard subtracts the last n bytes, which were discarded, from the count and from what the channel
// is charged for.
func (t *bodyReader) discard(n int64) {
	t.n, t.nextCheck = t.n-n, min(t.nextCheck, t.n-n+MemoryEvery)
	t.charge(t.charged - n)
}

// firstBytes reads enough to detect an upload's format, and at most so many bytes unless they are shared.
func (t *bodyReader) firstBytes(most int) ([]byte, error) {
	buf := make([]byte, most)
	first, err := t.next(buf)
	for len(first) < 8 && err == nil {
		var more []byte
		more, err = t.next(buf[len(first):])
		first = slices.Concat(first, more)
	}
	return first, err
}
