package transcode

import (
	"cmp"
	"slices"
	"sort"
	"time"
)

// Rough costs in seconds of one processor, by which pieces are weighed.
const (
	costOfStart    = 0.15
	costOfAudio    = 0.025 // a second, encoded
	costOfByte     = 2e-9  // read
	costOfDecoding = 2e-9  // a pixel
	costOfEncoding = 12e-9 // a pixel, in H.264 with the preset veryfast
)

// divide makes the pieces. Those that cannot be divided come first, so that no processor is left alone with one at the end.
func (p *planner) divide() {
	var encoded, copied []int
	var audioTracks [][]int // by the stream that they are made of
	for i, t := range p.Tracks {
		switch same := slices.IndexFunc(audioTracks, func(s []int) bool { return p.Tracks[s[0]].Stream == t.Stream }); {
		case t.Audio && same >= 0:
			audioTracks[same] = append(audioTracks[same], i)
		case t.Audio:
			audioTracks = append(audioTracks, []int{i})
		case t.Copied:
			copied = append(copied, i)
		default:
			encoded = append(encoded, i)
		}
	}
	if p.Jumps { // FFmpeg takes jumps out by what it has read so far, of the streams that it uses
		p.add(Piece{Name: "the whole VOD title", Whole: true, Tracks: slices.Concat(encoded, slices.Concat(audioTracks...)), Texts: p.Texts != nil, Thumbnails: p.Video != nil})
	} else {
		for _, tracks := range audioTracks {
			name, at := "silence", p.Tracks[tracks[0]].Stream
			if at >= 0 {
				name = p.title(p.f.Streams[at])
			}
			p.add(Piece{Name: name, Whole: at >= 0, Tracks: tracks})
		}
		if copied != nil {
			p.add(Piece{Name: "video as it is", Whole: true, Tracks: copied, Thumbnails: encoded == nil})
		}
		if p.Texts != nil {
			p.add(Piece{Name: "subtitles", Whole: true, Texts: true})
		}
		if encoded != nil {
			p.divideVideo(encoded)
		}
	}
	if p.Video != nil || p.Poster.Cover != nil {
		p.add(Piece{Name: "poster", Poster: true})
	}
}

func (p *planner) divideVideo(tracks []int) {
	length := cmp.Or(p.Settings.Piece, min(60*time.Second, max(12*time.Second, p.Duration/12)))
	frames := max(8, p.Rate.frame(length)) // with too few, an encoder's decode times would not fit those of the next piece
	for from, to := int64(0), int64(0); from < p.Frames; from = to {
		to = p.cutAfter(from + frames - 1)
		if to > p.Frames-frames/2 {
			to = p.Frames
		}
		x := Piece{Name: "video " + clock(p.Rate.time(from)) + " to " + clock(p.Rate.time(to)), Tracks: tracks, From: from, To: to, Thumbnails: true}
		before := int64(2) // the deinterlacer and the choice among frames look at the frame before
		if p.Video.Telecine || p.Video.Fields {
			before = 8
		}
		x.Seek = p.seek(min(p.Rate.time(from-before), p.shownSince(p.Rate.time(from))))
		p.add(x)
	}
}

func (p *planner) add(x Piece) {
	x.To = cmp.Or(x.To, p.Frames)
	frames, decoded := float64(x.To-x.From), false
	x.Weight = costOfStart
	if x.Whole {
		x.Weight += costOfByte * float64(p.Size)
	}
	for _, i := range x.Tracks {
		switch t := &p.Tracks[i]; {
		case t.Copied:
		case t.Audio:
			x.Weight += costOfAudio * p.Duration.Seconds()
		default:
			effort := []float64{0.35, 0.7, 1, 1.7, 2.2, 2.7, 4}[slices.Index(presets, p.Settings.Preset)]
			effort = map[string]float64{"h264": effort, "hevc": 4 * effort, "av1": 3}[p.Settings.Codec]
			x.Weight += costOfEncoding * effort * frames * float64(t.Width*t.Height)
			decoded = true
		}
	}
	if decoded {
		x.Weight += costOfDecoding * frames * float64(p.Video.Width*p.Video.Height)
	}
	p.Pieces = append(p.Pieces, x)
}

// seek returns where to seek in the file for the last key frame that is shown by a time of the title; nil: that is
// the first.
func (p *planner) seek(at time.Duration) *time.Duration {
	keys := p.f.video.timing.keys
	if p.f.video.timing.untimed { // a key frame may be shown some frames later than it seems
		at -= p.Rate.time(8)
	}
	i := sort.Search(len(keys), func(i int) bool { return keys[i].pts > p.Zero+at }) - 1
	if i <= 0 {
		return nil
	}
	return new(p.f.seekTo(keys[i]))
}

// Of bitmap subtitles that do not say how long they last.
const (
	longestShow  = time.Minute
	largestClear = 64 // bytes of packets that only clear the screen
)

// shownSince returns from when the file must be read for the burnt subtitles that are shown at a time of the title.
func (p *planner) shownSince(at time.Duration) time.Duration {
	if p.burnt == nil {
		return at
	}
	ahead := time.Second // by how much a subtitle may precede its video in the file
	if p.Broadcast {
		ahead = 3 * time.Second
	}
	shows := p.burnt.timing.shows
	if i := sort.Search(len(shows), func(i int) bool { return shows[i].at > p.Zero+at }) - 1; i >= 0 {
		if s := shows[i]; s.bytes > largestClear && s.at+cmp.Or(s.lasts, longestShow) > p.Zero+at {
			at = s.at - p.Zero
		}
	}
	return at - ahead
}
