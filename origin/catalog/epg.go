package catalog

import (
	"context"
	"hash/maphash"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/storage/pieces"
	"weir/internal/transport/web"
	"weir/origin/catalog/internal/guide"
	"weir/origin/internal/response"
)

const (
	// largeEPG is from how many bytes on the EPG is renewed in the background, and not by a request.
	largeEPG = 8 << 20
	// hourDelay is how long a large EPG stays in the former hour. Each hour drops its oldest programmes, so that all edges
	// fetch it again and apps get no 304. That should not happen while viewers arrive, which they do at the quarters.
	hourDelay = 22 * time.Minute
)

// An epg has /guide.xml. It outlasts a view, since most changes of a view leave its text as it is.
type epg struct {
	disk    guide.Disk
	count   func(compressed, reused int64) // gets the bytes of each new text
	last    atomic.Pointer[epgText]
	warning atomic.Pointer[string] // nil: last is the newest

	mu      sync.Mutex // is held while the text is written, and guards what follows
	of      sources    // with which last was checked
	hour    time.Time  // likewise
	checked time.Time
	outline uint64
	seed    maphash.Seed
}

// An epgText never changes.
type epgText struct {
	plain, gzipped *io.SectionReader
	hash           string

	// These spare the next text the pieces that stay.
	set   *pieces.Set
	guide *guide.Guide          // within which the outlines hold
	keys  map[uint64]pieces.Key // by the hash of an outline
}

// large returns the last EPG if it takes too long to write for a request to wait, and else nil.
func (e *epg) large() *epgText {
	if last := e.last.Load(); last != nil && last.plain.Size() > largeEPG {
		return last
	}
	return nil
}

// lacks reports whether a guide is new to the EPG.
func (e *epg) lacks(g *guide.Guide) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.of.guide != g
}

// current returns the EPG of a view, or the last one if that cannot be written.
func (e *epg) current(ctx context.Context, v *view, now time.Time) (*epgText, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if hour := e.hourAt(now); e.of != v.sources || now.Sub(e.checked) >= renderEvery || !e.hour.Equal(hour) {
		var warning *string
		if err := e.renew(ctx, v, hour); ctx.Err() != nil {
			return nil, ctx.Err()
		} else if err != nil {
			warning, e.outline = new("apps do not receive the new EPG: "+err.Error()), 0
		}
		e.warning.Store(warning)
		e.of, e.checked = v.sources, now
		e.hour = hour
	}
	if last := e.last.Load(); last != nil {
		return last, nil
	}
	return nil, response.Errorf(http.StatusServiceUnavailable, "disk", "the EPG cannot be written: weir status says why")
}

// hourAt returns the hour from which the EPG counts its past and its future. The caller holds e.mu.
func (e *epg) hourAt(now time.Time) time.Time {
	if e.large() != nil && e.hour.Equal(now.Add(-hourDelay).Truncate(time.Hour)) {
		return e.hour
	}
	return now.Truncate(time.Hour)
}

// renew makes a new text if the EPG has changed.
func (e *epg) renew(ctx context.Context, v *view, hour time.Time) error {
	var outline maphash.Hash
	outline.SetSeed(e.seed)
	if err := v.xmltv(ctx, &outline, hour, false); err != nil || e.of.guide == v.guide && e.outline == outline.Sum64() {
		return err
	}
	text, err := e.write(ctx, v, hour)
	if err != nil {
		return err
	}
	e.outline = outline.Sum64()
	e.last.Store(text)
	return nil
}

// write renders the pieces whose outline is new, and compresses those whose text is.
func (e *epg) write(ctx context.Context, v *view, hour time.Time) (*epgText, error) {
	var earlier *pieces.Set
	var known map[uint64]pieces.Key
	if last := e.last.Load(); last != nil {
		earlier = last.set
		if last.guide == v.guide {
			known = last.keys
		}
	}
	b := pieces.NewBuilder(e.disk, earlier)
	keys := map[uint64]pieces.Key{}
	var all []*pieces.Piece
	var text []byte
	err := v.eachPiece(ctx, hour, func(p piece) (err error) {
		if text, err = p(text[:0], false); err != nil {
			return err
		}
		outline := maphash.Bytes(e.seed, text)
		render := sync.OnceValues(func() (_ []byte, err error) {
			text, err = p(text[:0], true)
			return text, err
		})
		key, ok := known[outline]
		if !ok {
			whole, err := render()
			if err != nil {
				return err
			}
			key = pieces.KeyOf(whole)
		}
		keys[outline] = key
		added, err := b.Add(key, render)
		all = append(all, added)
		return err
	})
	if err != nil {
		return nil, err
	}
	e.count(b.Compressed, b.Reused)
	return &epgText{plain: pieces.Text(all), gzipped: pieces.Gzip(all), hash: pieces.Digest(all),
		set: b.Set(), guide: v.guide, keys: keys}, nil
}

func bodyOf(text *io.SectionReader) web.Body {
	return &response.Piecewise{Size: text.Size(), HasRoom: func() bool { return true },
		ReadAt: func(_ context.Context, p []byte, off int64) (int, error) { return text.ReadAt(p, off) }}
}
