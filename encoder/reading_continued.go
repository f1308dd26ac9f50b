package encoder

import (
	"bytes"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"iter"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/format/mpegts"
)

const (
	// leastBacklog is how much a server must have sent ahead of time for its next response to be expected to overlap.
	leastBacklog = time.Second
	// overlapWithin is how soon after its request the next response has to reach the end of the last.
	overlapWithin = 2 * time.Second
	// keptLandmarks cover about 40 s of a channel.
	keptLandmarks = 4096
	// triedLandmarks is how many of a response are looked up. The trail lacks those that lay across two reads.
	triedLandmarks = 6
	// seamLength is how many bytes before the end of a response the next one must have too.
	seamLength = 4 << 10
)

var errNoOverlap = errors.New("the next response does not repeat the end of the last")

// A continuedBody is an endless transport stream whose server hangs up from time to time, and starts each response with a
// backlog. It goes on with the byte of the next response that follows the last one read, so the reading notices nothing.
// If that response does not have the same bytes there, the body ends.
type continuedBody struct {
	ctx     context.Context
	feed    *feed
	current *opened
	request func(context.Context) (*opened, error)
	cancel  context.CancelFunc // ends the current request; nil: that is the first

	rest  io.Reader // of the current response
	began time.Time // that response
	trail trail
}

// continued returns the body of a response, and of those that continue it. The caller closes it.
func (r *reading) continued(ctx context.Context, o *opened) *continuedBody {
	request := func(ctx context.Context) (*opened, error) { return new(opener).open(ctx, o.in, 0) }
	return &continuedBody{ctx: ctx, feed: r.feed, current: o, request: request, rest: o.resp.Body, began: time.Now()}
}

func (b *continuedBody) close() {
	b.current.close()
	if b.cancel != nil {
		b.cancel()
	}
}

func (b *continuedBody) Read(p []byte) (int, error) {
	n, err := b.rest.Read(p)
	b.trail.add(p[:n], time.Now())
	if err == nil || !b.mayContinue(err) {
		return n, err
	}
	why := b.requestNext()
	if why == nil {
		return n, nil
	}
	b.feed.journal.log.Debug("input cannot be continued where it ended", "input", b.feed.in.String(), "error", b.current.in.Explain(why))
	b.close()
	backoff.Sleep(b.ctx, HangUp) // the backlog bridges that
	return n, err
}

// mayContinue reports whether a response that has ended with err is worth another request. Without a backlog, the time
// that this takes would be lost to viewers.
func (b *continuedBody) mayContinue(err error) bool {
	if errors.Is(err, io.EOF) {
		err = nil
	}
	now := time.Now()
	return b.feed.wasCutOff(err, now) && now.Sub(b.began) >= cutOffAfter && b.trail.ahead >= leastBacklog
}

// requestNext replaces the response with the next one, from where it has ended.
func (b *continuedBody) requestNext() error {
	b.close()
	ctx, cancel := context.WithCancel(b.ctx)
	b.cancel = cancel
	tooSlow := time.AfterFunc(overlapWithin, cancel)
	defer tooSlow.Stop()
	o, err := b.request(ctx)
	if err != nil {
		return err
	}
	b.current, b.began = o, time.Now()
	if o.client == nil {
		return errNoOverlap
	}
	rest, err := b.trail.skip(o.resp.Body)
	if err == nil {
		b.rest = rest
	}
	return err
}

// A trail is what is needed to recognise the bytes of a stream that were read.
type trail struct {
	length    int64
	start     int64      // of the current response
	landmarks []landmark // the latest
	seam      []byte     // the latest bytes

	first   landmark
	firstAt time.Time     // when that arrived; zero: none has
	ahead   time.Duration // the most by which the stream has been ahead of real time
}

// A landmark is a packet with a timestamp, which makes it unique.
type landmark struct {
	offset int64
	pts    int64
	sum    uint32
	pid    uint16
}

// landmarks yields those that lie wholly in some bytes of a transport stream.
func landmarks(b []byte) iter.Seq[landmark] {
	const size, syncByte = 188, 0x47
	return func(yield func(landmark) bool) {
		for at := 0; at+size <= len(b); {
			if b[at] != syncByte || at+size < len(b) && b[at+size] != syncByte {
				at++
				continue
			}
			p := b[at : at+size]
			pts, ok := timestampOf(p)
			if ok && !yield(landmark{int64(at), pts, crc32.ChecksumIEEE(p), uint16(p[1]&0x1f)<<8 | uint16(p[2])}) {
				return
			}
			at += size
		}
	}
}

// timestampOf returns the PTS of a transport packet that starts a PES packet (ISO/IEC 13818-1, 2.4.3.2 and 2.4.3.6).
func timestampOf(p []byte) (pts int64, ok bool) {
	pes := p[4:]
	if p[3]&0x20 != 0 { // an adaptation field
		pes = p[min(len(p), 5+int(p[4])):]
	}
	if p[1]&0x40 == 0 || len(pes) < 14 || !bytes.HasPrefix(pes, []byte{0, 0, 1}) || pes[7]&0x80 == 0 {
		return 0, false
	}
	return int64(pes[9]>>1&7)<<30 | int64(pes[10])<<22 | int64(pes[11]>>1)<<15 | int64(pes[12])<<7 | int64(pes[13]>>1), true
}

// add notes the next bytes of the stream.
func (t *trail) add(p []byte, now time.Time) {
	for m := range landmarks(p) {
		m.offset += t.length
		t.landmarks = append(t.landmarks, m)
		if t.firstAt.IsZero() {
			t.first, t.firstAt = m, now
		}
		if m.pid == t.first.pid && t.ahead < leastBacklog {
			t.ahead = max(t.ahead, time.Duration(mpegts.Since(m.pts, t.first.pts))*time.Second/90_000-now.Sub(t.firstAt))
		}
	}
	t.length += int64(len(p))
	t.landmarks = trimmed(t.landmarks, keptLandmarks)
	t.seam = trimmed(append(t.seam, p[max(0, len(p)-seamLength):]...), seamLength)
}

// trimmed keeps at least the last n elements, and fewer than twice as many.
func trimmed[T any](s []T, n int) []T {
	if len(s) < 2*n {
		return s
	}
	return slices.Delete(s, 0, len(s)-n)
}

// skip returns what a response has behind the end of the trail.
func (t *trail) skip(body io.Reader) (io.Reader, error) {
	start, head, err := t.locate(body)
	if err != nil {
		return nil, err
	}
	overlap := t.length - start
	if start <= t.start || overlap > maxBehind { // the source has begun anew with the same bytes
		return nil, errNoOverlap
	}
	all, seam := io.MultiReader(bytes.NewReader(head), body), make([]byte, min(overlap, seamLength, int64(len(t.seam))))
	if _, err := io.CopyN(io.Discard, all, overlap-int64(len(seam))); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(all, seam); err != nil {
		return nil, err
	}
	if !bytes.HasSuffix(t.seam, seam) {
		return nil, errNoOverlap
	}
	t.start = start
	return all, nil
}

// locate returns where in the trail a response starts, and what it has read of it to find that out.
func (t *trail) locate(body io.Reader) (start int64, head []byte, _ error) {
	for buf := make([]byte, 16<<10); len(head) < 1<<20; {
		n, err := body.Read(buf)
		head = append(head, buf[:n]...)
		tried := 0
		for m := range landmarks(head) {
			for _, known := range slices.Backward(t.landmarks) {
				if known.pts == m.pts && known.sum == m.sum {
					return known.offset - m.offset, head, nil
				}
			}
			tried++
			if tried == triedLandmarks {
				return 0, nil, errNoOverlap
			}
		}
		if err != nil {
			return 0, nil, err
		}
	}
	return 0, nil, errNoOverlap
}
