package bench

import (
	"sync"

	"weir/playlist"
)

// Playlists parses each version of a media playlist once for all viewers who receive the same bytes. It is safe for
// concurrent use.
type Playlists struct {
	mu     sync.Mutex
	parsed map[string]*playlist.Media // guarded by mu; by text
	size   int                        // guarded by mu; of the texts
}

// maxParsed is how many bytes of playlists are remembered before all are forgotten.
const maxParsed = 4 << 20

// parse returns a playlist that the caller must not change.
func (p *Playlists) parse(text []byte) (*playlist.Media, error) {
	if p == nil {
		return playlist.ParseMedia(text)
	}
	p.mu.Lock()
	m := p.parsed[string(text)]
	p.mu.Unlock()
	if m != nil {
		return m, nil
	}
	m, err := playlist.ParseMedia(text)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.size += len(text); p.parsed == nil || p.size > maxParsed {
		p.parsed, p.size = map[string]*playlist.Media{}, len(text)
	}
	p.parsed[string(text)] = m
	return m, nil
}
