package encoder

import (
	"fmt"
	"slices"
	"time"

	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
)

// previewLinger is how long after a preview's last request an input stays open for it.
const previewLinger = 15 * time.Second

// A Preview is the latest media of an input as they arrive, in fragmented MP4. They have been at no origin.
type Preview struct {
	Input  string         // without secrets; "": none delivers
	Tracks []PreviewTrack // its first video and its first audio
	Next   string         // names the place after these media
}

// A PreviewTrack is one track of a [Preview].
type PreviewTrack struct {
	Kind, Codec string
	Init        []byte // nil: the media belong to the stream that the caller has
	Media       []byte
}

// Preview returns what the preferred input that delivers has buffered after a place, which may be "". It has the channel
// open its inputs if that waits for its event. It reports whether there is such a channel.
func (e *Encoder) Preview(channel, after string) (Preview, bool) {
	e.mu.Lock()
	c := e.channels[channel]
	e.mu.Unlock()
	if c == nil {
		return Preview{}, false
	}
	now := time.Now()
	c.mu.Lock()
	c.previewed = now
	c.mu.Unlock()
	if c.demand != nil {
		c.demand.note(now, Request{})
	}
	for _, s := range c.sources {
		if s.in.Kind == input.Slate {
			continue
		}
		if p, ok := s.preview(after); ok {
			return p, true
		}
	}
	return Preview{}, true
}

// preview returns the buffered media after a place, and reports whether the feed has any.
func (f *feed) preview(after string) (p Preview, ok bool) {
	var stream, seen int64
	_, _ = fmt.Sscanf(after, "%d-%d", &stream, &seen) // any other text names no stream
	f.mu.Lock()
	g := f.fanout.buffer
	if !g.ready() {
		f.mu.Unlock()
		return p, false
	}
	chunks := g.chunks // later ones are only appended
	if fresh := g.added - seen; stream == g.id && fresh >= 0 && fresh < int64(len(chunks)) {
		chunks = chunks[int64(len(chunks))-fresh:]
	}
	p.Input, p.Next = f.in.String(), fmt.Sprintf("%d-%d", g.id, g.added)
	f.mu.Unlock()
	for _, kind := range []string{cmaf.Video, cmaf.Audio} {
		index := slices.IndexFunc(g.header.Tracks, func(t cmaf.Single) bool { return t.Kind == kind })
		if index < 0 {
			continue
		}
		t := PreviewTrack{Kind: kind, Codec: g.header.Tracks[index].Codec, Media: mediaOf(chunks, index)}
		if stream != g.id {
			t.Init = cmaf.Plain(g.header.Tracks[index].Init)
		}
		p.Tracks = append(p.Tracks, t)
	}
	return p, true
}

// mediaOf joins the chunks of one track.
func mediaOf(chunks []fragment.Chunk, track int) (media []byte) {
	for i := range chunks {
		if chunks[i].Track == track {
			media = append(media, chunks[i].Bytes...)
		}
	}
	return media
}
