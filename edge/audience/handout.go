package audience

import (
	"slices"
	"strings"
	"time"
)

const (
	maxTracks = 16  // that a session follows: FFmpeg opens all renditions
	maxOwed   = 256 // segments of a session whose sizes are not known yet: mpv loads minutes ahead

	// A session counts for no more bytes than a fast client could load, since it need not follow a redirect.
	mostAtOnce, mostPerSecond = 1e9, 200e6 / 8

	// ffmpegStart is how many segments before the end of a live playlist FFmpeg starts.
	ffmpegStart = 3
)

// A Handout is the segments that a response sends a viewer to a CDN for. Without a Listing it is the requested one. The zero
// value has none.
type Handout struct {
	Sizes   Sizes
	Listing *Listing

	// Track is the same for the live playlists from which a player takes one run of segments, such as all variants of a playback.
	Track  uint64
	FFmpeg bool // reads them
}

// Sizes knows how large segments are. Neither it nor a [Size] blocks.
type Sizes interface {
	Of(path string, now time.Time) Size
}

// A Size is that of one segment.
type Size interface {
	// Bytes returns a guess until the size is known. That takes less than [Window], if it is called every few seconds.
	Bytes(now time.Time) (n int64, isKnown bool)
}

// A Listing is what a playlist has at CDNs. It never changes.
type Listing struct {
	Segments []Listed // the newest of a live playlist, or a sample of a finished one
	Next     uint64   // the sequence number after the last
	HoldBack uint64   // how many segments before that a player starts
	Finished bool
}

// Listed is a segment with a CDN's URL.
type Listed struct {
	Sequence  uint64
	CDN, Path string
}

// A tab has what was handed out to a session. The edge counts each segment once it knows its size.
type tab struct {
	since   time.Time
	counted int64 // bytes, of all CDNs

	tracks []track
	owed   []Size // the oldest first

	video Handout // the finished playlist that the player has loaded last, if any
	taken int     // how many of its segments were counted
}

// A track is how far a player has got in the live playlists of one [Handout.Track].
type track struct {
	id, next  uint64
	rendition string // a directory within the path of a [Listed]
}

// hand counts what a request hands out.
func (o *offload) hand(r *Request) {
	h := &r.Handout
	if h.Sizes == nil {
		return
	}
	if o.tab == nil {
		o.tab = &tab{since: r.Now}
	}
	o.tab.video = Handout{}
	switch {
	case h.Listing == nil:
		o.owe(h.Sizes.Of(r.Path, r.Now), r.Now)
	case len(h.Listing.Segments) == 0:
	case h.Listing.Finished:
		o.tab.video = *h
	default:
		from := o.tab.advance(h)
		for _, seg := range h.Listing.Segments {
			if seg.Sequence >= from && seg.CDN == r.CDN {
				o.owe(h.Sizes.Of(seg.Path, r.Now), r.Now)
			}
		}
	}
}

// advance returns the first sequence number that a player takes from a live playlist: some at its start, and then the new ones.
func (t *tab) advance(h *Handout) (from uint64) {
	l, start := h.Listing, h.Listing.HoldBack
	if h.FFmpeg {
		start = ffmpegStart
	}
	path := l.Segments[0].Path
	next := track{id: h.Track, next: l.Next, rendition: path[:strings.LastIndexByte(path, '/')]}
	from = l.Next - min(start, l.Next)
	i := slices.IndexFunc(t.tracks, func(x track) bool { return x.id == h.Track })
	if i < 0 {
		t.tracks = append(slices.Delete(t.tracks, 0, one(len(t.tracks) == maxTracks)), next)
		return from
	}
	was := t.tracks[i]
	// The numbers may have begun anew, and another rendition may have its own.
	if isRenumbered := was.next > l.Next+start || was.rendition != next.rendition && was.next < from; !isRenumbered {
		from, next.next = was.next, max(was.next, l.Next)
	}
	t.tracks[i] = next
	return from
}

// accompany counts a segment of a finished playlist for each one of audio that the edge sends. It sees no request for the video.
func (o *offload) accompany(r *Request) {
	t := o.tab
	if t == nil || t.video.Listing == nil || isSubtitles(r.Path) {
		return
	}
	sample := t.video.Listing.Segments
	o.owe(t.video.Sizes.Of(sample[t.taken%len(sample)].Path, r.Now), r.Now)
	t.taken++
}

func isSubtitles(path string) bool { return strings.HasSuffix(path, "vtt") }

func (o *offload) owe(size Size, now time.Time) {
	n, isKnown := size.Bytes(now)
	if isKnown {
		o.add(n, now)
		return
	}
	t := o.tab
	if len(t.owed) == maxOwed {
		n, _ = t.owed[0].Bytes(now) // a guess will do
		o.add(n, now)
		t.owed = t.owed[1:]
	}
	t.owed = append(t.owed, size)
}

// settle counts the segments whose sizes have become known. With guess, it counts all.
func (o *offload) settle(now time.Time, guess bool) {
	t := o.tab
	if t == nil || len(t.owed) == 0 {
		return
	}
	t.owed = slices.DeleteFunc(t.owed, func(size Size) bool {
		n, isKnown := size.Bytes(now)
		if isKnown || guess {
			o.add(n, now)
		}
		return isKnown || guess
	})
	if len(t.owed) == 0 {
		t.owed = nil
	}
}

func (o *offload) add(bytes int64, now time.Time) {
	most := int64(mostAtOnce + mostPerSecond*now.Sub(o.tab.since).Seconds())
	bytes = min(bytes, max(most-o.tab.counted, 0))
	o.tab.counted += bytes
	o.bytes += bytes
	o.meter.bytes.Add(bytes)
}
