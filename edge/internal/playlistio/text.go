package playlistio

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"math"
	"net/http"
	"strings"

	"weir/edge/internal/request"
	"weir/internal/base/redact"
	"weir/internal/format/bom"
	"weir/internal/format/m3u8/rewrite"
	"weir/internal/transport/web"
	"weir/playlist"
)

// MaxTextBytes is the longest playlist that is rewritten for single viewers, in bytes of text, and
// also the longest compressed one. weir's origin writes 370 MiB at most: 1000 hours of DVR in
// segments of one second.
const MaxTextBytes = 512 << 20

// MaxCopyBytes is the longest playlist, with the added queries, that is rewritten in memory at once
// for viewers who do not accept gzip. Longer ones are streamed.
const MaxCopyBytes = 512 << 10

// Text is the text of a response that may be a playlist. It is complete in memory, or it is long
// and can be read once.
type Text struct {
	Path          string
	Body          web.Body
	gzipped       bool   // compressed with gzip
	UnknownCoding string // a content coding that cannot be decoded; "": none
}

// Text waits until the text of a response can be read. It may replace the response's body.
func (b *Reader) Text(ctx context.Context, resp *web.Response, path string) (Text, error) {
	if d, once := resp.Body.(web.Drainer); once {
		buf := &boundedBuffer{reading: &b.Taken, most: playlist.MaxBytes, p: []byte{}}
		text, _, err := readStream(ctx, resp, d, buf)
		if err != nil || text != nil { // else resp has a PartialBody
			resp.Body = web.Bytes(text)
		}
		if err != nil {
			return Text{}, fmt.Errorf("read a playlist: %w", err)
		}
	} else if _, st, err := web.Await(ctx, resp.Body, math.MaxInt64); err != nil {
		return Text{}, err
	} else if st == web.Aborted {
		return Text{}, fmt.Errorf("read a playlist: %w", web.AbortReason(resp.Body))
	}
	t := Text{Path: path, Body: resp.Body}
	switch coding := resp.Get("Content-Encoding"); {
	case coding == "", strings.EqualFold(coding, "identity"):
	case strings.EqualFold(coding, "gzip"):
		t.gzipped = true
	default:
		t.UnknownCoding = coding
	}
	return t, nil
}

// Prefix returns the beginning of the text, at most n bytes.
func (t *Text) Prefix(n int) []byte {
	var raw []byte
	if long, ok := t.Body.(*PartialBody); ok {
		raw = long.buf.p
	} else {
		for len(raw) < n {
			p, _ := t.Body.View(int64(len(raw)))
			if len(p) == 0 {
				break
			}
			if raw == nil {
				raw = p[:len(p):len(p)]
			} else {
				raw = append(raw, p...)
			}
		}
	}
	if t.gzipped {
		r, err := gzip.NewReader(bytes.NewReader(raw))
		if err != nil {
			return nil
		}
		raw, _ = io.ReadAll(io.LimitReader(r, int64(n))) // an error is expected: the data may be truncated
	}
	return raw[:min(n, len(raw))]
}

// IsPlaylist reports whether the text is a playlist, whatever its Content-Type: stores like S3 send
// application/octet-stream for files that were uploaded without a type.
func (t *Text) IsPlaylist() bool {
	return bytes.HasPrefix(bom.Trim(t.Prefix(16)), []byte("#EXTM3U"))
}

// IsMedia reports whether the text begins like a media playlist.
func (t *Text) IsMedia() bool {
	return playlist.Kind(bom.Trim(t.Prefix(playlist.MaxBytes))) == playlist.KindMedia
}

// Whole returns the whole text, which can be read again afterwards. It fails if the text was
// truncated, compressed or not, or has more than most bytes.
func (t *Text) Whole(ctx context.Context, most int64) ([]byte, error) {
	if text, ok := t.Contiguous(); ok && int64(len(text)) <= most {
		return text, nil
	}
	raw, err := web.ReadAll(ctx, t.Body, most)
	if err != nil {
		return nil, err
	}
	if _, once := t.Body.(*PartialBody); once {
		t.Body.Close()
		t.Body = web.Bytes(raw)
	}
	if t.gzipped {
		return Gunzip(raw, most)
	}
	return raw, nil
}

// Contiguous returns the text if it lies uncompressed in one piece of memory and is not long.
func (t *Text) Contiguous() ([]byte, bool) {
	if _, long := t.Body.(*PartialBody); long || t.gzipped || t.Body.Len() > MaxCopyBytes {
		return nil, false
	}
	text, _ := t.Body.View(0)
	return text, int64(len(text)) == t.Body.Len()
}

// Digest returns a hash of the text as it was sent; false if the text can only be read once.
func (t *Text) Digest(seed maphash.Seed) (uint64, bool) {
	if _, once := t.Body.(*PartialBody); once {
		return 0, false
	}
	p, _ := t.Body.View(0)
	if int64(len(p)) == t.Body.Len() {
		return maphash.Bytes(seed, p), true
	}
	var h maphash.Hash
	h.SetSeed(seed)
	for off := int64(0); len(p) > 0; p, _ = t.Body.View(off) {
		_, _ = h.Write(p)
		off += int64(len(p))
	}
	return h.Sum64(), true
}

// EachStretch calls do with each stretch that [rewrite.Cut] cuts the text into. A stretch is valid
// until do returns.
func (t *Text) EachStretch(ctx context.Context, do func(lines []byte, first, last bool) error) error {
	r, stop := t.reader(ctx)
	defer stop()
	if t.gzipped {
		var err error
		if r, err = gzip.NewReader(r); err != nil {
			return fmt.Errorf("decompress a playlist: %w", err)
		}
	}
	buf := make([]byte, 0, max(512, min(t.Body.Len()+1, 2*rewrite.MostStretch)))
	for total, at, first, last := 0, 0, true, false; ; {
		if !last && len(buf)-at < rewrite.MostStretch {
			buf, at = buf[:copy(buf, buf[at:])], 0
		}
		for !last && len(buf)-at < rewrite.MostStretch {
			if len(buf) == cap(buf) {
				buf = append(make([]byte, 0, 2*cap(buf)), buf...)
			}
			n, err := r.Read(buf[len(buf):cap(buf)])
			buf = buf[:len(buf)+n]
			total += n
			if total > MaxTextBytes {
				return t.TooLongError("%d MiB", MaxTextBytes>>20)
			}
			switch {
			case err == io.EOF:
				last = true
			case err != nil:
				return fmt.Errorf("read a playlist: %w", err)
			}
		}
		n := rewrite.Cut(buf[at:], last)
		if n == 0 && len(buf) > 0 {
			return t.TooLongError("%d KiB in a line", rewrite.MostStretch>>10)
		}
		over := last && at+n == len(buf)
		if err := do(buf[at:at+n], first, over); err != nil || over {
			return err
		}
		at, first = at+n, false
	}
}

// reader returns a reader of the bytes as they were sent, and a function that ends the read.
func (t *Text) reader(ctx context.Context) (r io.Reader, stop func()) {
	long, ok := t.Body.(*PartialBody)
	if !ok {
		return web.NewReader(ctx, t.Body, 0), func() {}
	}
	out, in := io.Pipe()
	go func() {
		_, err := long.Drain(ctx, in)
		in.CloseWithError(err) // nil is the end
	}()
	return out, func() { out.CloseWithError(errors.New("the reader stopped")) }
}

// TooLongError is the error that names the limit which a playlist exceeds.
func (t *Text) TooLongError(format string, most int) error {
	return &web.Error{Status: http.StatusBadGateway, Reason: request.ReasonTooLong, Err: fmt.Errorf("the playlist %s has more than "+
		format+": longer ones cannot be rewritten for viewers with the token in the query; put it in the path, where no such limit applies", redact.Path(t.Path), most)}
}
