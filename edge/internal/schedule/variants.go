package schedule

import (
	"strings"
	"time"
)

// variantInfo has the attributes of a rendition in a multivariant playlist.
type variantInfo struct {
	bandwidth int64 // bits a second
	height    int   // lines; 0: not known
	at        time.Time
}

// maxRates bounds how many of them are remembered.
const maxRates = 16_384

// Variants remembers the attributes of the renditions in a multivariant playlist. It returns the
// largest target duration of the live ones among them, 0 if none is known to be live, and whether
// all are known. Playlists that name themselves, or ten thousand others, are harmless: entries are
// only looked up for renditions that are requested.
func (b *Book) Variants(l *Listing, key func(uri string) string, now time.Time) (live time.Duration, all bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	all = true
	for _, v := range l.Variants {
		id := key(v.URI)
		if id == "" {
			continue
		}
		r := b.renditions[id]
		if r == nil {
			all = false
		} else if r.kind == Live {
			live = max(live, r.target)
		}
		if v.Bandwidth > 0 {
			b.recordVariant(b.wholeRendition(id), v, now)
		}
	}
	return live, all
}

// recordVariant remembers the attributes of a rendition. The caller holds b.mu.
func (b *Book) recordVariant(id string, v Variant, now time.Time) {
	old, known := b.variants[id]
	if known && old.at.Equal(now) { // the same video with other audio: the lowest value counts
		v.Bandwidth = min(v.Bandwidth, old.bandwidth)
	}
	if !known && len(b.variants) >= maxRates {
		for some := range b.variants { // any
			delete(b.variants, some)
			break
		}
	}
	b.variants[strings.Clone(id)] = variantInfo{v.Bandwidth, v.Height, now}
}

func (b *Book) wholeRendition(id string) string {
	if b.opts.Whole == nil {
		return id
	}
	return b.opts.Whole(id)
}

// renditionOf returns the rendition that an object belongs to: the last one that listed it, whose pattern
// matches its name, or whose playlist it is.
func (b *Book) renditionOf(key string) *rendition {
	if o := b.objects[key]; o != nil {
		return o.of
	}
	if r := b.renditions[key]; r != nil {
		return r
	}
	r, _, _ := b.byPattern(key)
	return r
}

// Rate returns the bytes a second of the rendition that an object belongs to: from the multivariant
// playlist, or measured; 0: not known.
func (b *Book) Rate(key string) (bytesPerSecond int64) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	r := b.renditionOf(key)
	if r == nil {
		return 0
	}
	if said := b.variants[r.whole].bandwidth; said > 0 {
		return said / 8
	}
	if r.seconds < time.Second {
		return 0
	}
	return int64(float64(r.media) / r.seconds.Seconds())
}

// Quality returns the bits a second and the lines of the rendition that an object belongs to, from
// the multivariant playlist; 0: not known.
func (b *Book) Quality(key string) (bandwidth int64, height int) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	var said variantInfo
	if r := b.renditionOf(key); r != nil {
		said = b.variants[r.whole]
	} else { // a playlist that was not requested yet
		said = b.variants[b.wholeRendition(key)]
	}
	return said.bandwidth, said.height
}

// Media reports whether key is a known media playlist.
func (b *Book) Media(key string) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.renditions[key] != nil
}

// LacksParts reports whether key is a known media playlist without parts.
func (b *Book) LacksParts(key string) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	r := b.renditions[key]
	return r != nil && r.part == 0
}

// Kind returns whether an object belongs to a live channel or a recording.
func (b *Book) Kind(key string) Kind {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if r := b.renditionOf(key); r != nil {
		return r.kind
	}
	return Unknown
}
