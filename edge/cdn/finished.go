package cdn

import (
	"strings"
	"sync"
	"time"

	"weir/edge/audience"
	"weir/internal/transport/web"
)

const (
	// finishedFor is how long the signature of a finished playlist lasts at least: a long video, and a night's pause.
	finishedFor = 24 * time.Hour
	maxFinished = 256 // playlists that an endpoint remembers
)

// finishedPlaylists are the gzipped texts that an endpoint has signed.
type finishedPlaylists struct {
	mu    sync.Mutex
	texts map[finishedKey]func() Finished // guarded by mu
}

// Finished is a video's playlist with signed URLs. The zero value says that it stays as it is.
type Finished struct {
	Gzipped web.Body
	Listing *audience.Listing
}

type finishedKey struct {
	path    string
	digest  uint64
	expires int64
}

// SignFinished returns a video's playlist with signed URLs and gzipped, for a player that loads it once. The
// signature ends with the viewer's right, unless that is zero. It may block.
func (e *Endpoint) SignFinished(p Playlist, read Reader, right, now time.Time) Finished {
	expires := now.Add(finishedFor + time.Hour).Truncate(time.Hour)
	if !right.IsZero() && right.Before(expires) {
		expires = right.Truncate(expiryStep)
	}
	if expires.Sub(now) < signedFor {
		return Finished{}
	}
	return e.finished.get(p, expires, func() Finished {
		text, err := read()
		if err != nil { // it is too long, and plays from the edge
			return Finished{}
		}
		l := readListing(text)
		if !l.finished || len(l.segments) == 0 {
			return Finished{}
		}
		dir := dirOf(p.Path)
		query := e.query(dir, expires)
		sourceOf := func(int) source { return source{Endpoint: e} }
		return Finished{compress(l.render(dir, sourceOf, func(int) string { return query })), l.handedOut(dir, sourceOf, true)}
	})
}

// get calls sign once for all who want a playlist with one expiry. The caller that brings sign waits for it.
func (f *finishedPlaylists) get(p Playlist, expires time.Time, sign func() Finished) Finished {
	key := finishedKey{strings.Clone(p.Path), p.Digest, expires.Unix()}
	f.mu.Lock()
	text := f.texts[key]
	if text == nil {
		if f.texts == nil || len(f.texts) >= maxFinished {
			f.texts = map[finishedKey]func() Finished{}
		}
		text = sync.OnceValue(sign)
		f.texts[key] = text
	}
	f.mu.Unlock()
	return text()
}
