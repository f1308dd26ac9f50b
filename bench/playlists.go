package bench

import (
	"sync"

	"weir/playlist"
)

// Playlists parses each version of a media playlist or an MPD once for all viewers who receive the same bytes. It is
// safe for concurrent use.
type Playlists struct {
	mu     sync.Mutex
	parsed map[string]any // guarded by mu; by text
	size   int            // guarded by mu; of the texts
}

// maxParsed is how many bytes of playlists are remembered before all are forgotten.
const maxParsed = 4 << 20

// parse returns a playlist that the caller must not change.
func (p *Playlists) parse(text []byte) (*playlist.Media, error) {
	return shared(p, text, playlist.ParseMedia)
}

func (p *Playlists) listing(text []byte) (*listing, error) { return shared(p, text, readListing) }

func shared[T any](p *Playlists, text []byte, read func([]byte) (*T, error)) (*T, error) {
	if p == nil {
		return read(text)
	}
	p.mu.Lock()
	m, ok := p.parsed[string(text)].(*T)
	p.mu.Unlock()
	if ok {
		return m, nil
	}
	m, err := read(text)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.size += len(text)
	if p.parsed == nil || p.size > maxParsed {
		p.parsed, p.size = map[string]any{}, len(text)
	}
	p.parsed[string(text)] = m
	return m, nil
}
