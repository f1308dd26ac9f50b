// Package advice warns about encoder settings that play badly.
//
// It warns only of what the pushed media prove, so that an encoder without a warning needs no
// attention, and each warning names a fix that the channel's operator can apply: an FFmpeg option for their own
// encoder, and a config key or a setting of the source where weir encodes or copies the channel.
package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/format/cmaf"
)

// A Warning is an encoder setting that should be changed. It is no error: some players play the
// channel all the same.
type Warning struct {
	Code      string `json:"code"`                // stable, for alerts and scripts
	Rendition string `json:"rendition,omitempty"` // "": the channel as a whole
	Text      string `json:"text"`                // what is wrong, and how to fix it
}

const (
	offBy     = 500 * time.Millisecond // a segment's declared and true duration
	outOfStep = 100 * time.Millisecond // video and audio: what viewers notice
	aligned   = 150 * time.Millisecond // where segments of two renditions begin
)

// A Rendition is what the encoder pushes for one rendition.
type Rendition struct {
	Name            string
	Managed         bool // weir's own encoder pushes it
	TS              bool // MPEG-TS
	Packed          bool // audio without a container
	AAC             bool // and that is AAC
	Tracks          []cmaf.Track
	FrameRate       float64       // frames a second; 0: not known
	TrackDelay      time.Duration // by how much a track begins later than its fragments say
	UntimedCaptions bool          // captions that do not say when they are to be shown
	PartTarget      time.Duration // PART-TARGET
	LongParts       int           // parts that were longer
	Ahead           time.Duration // by how much its dates are ahead of the clock
	Behind          time.Duration // likewise, behind it
	HasKey          bool          // its playlist says where the key is
	Segments        []Segment     // the newest
}

// A Segment is a published segment that has media.
type Segment struct {
	Timeline    uint64
	Slew        time.Duration // of its date
	Date        time.Time
	Declared    time.Duration
	Measured    time.Duration // 0: not known
	Independent bool          // a decoder can start with it
	OpenGOP     bool          // but for its first frames
	Known       bool          // Independent and OpenGOP are known
}

// A report collects the warnings of a channel.
type report struct {
	managed bool
	found   []Warning
}

// A fix is what the operator can do about a fault: with an FFmpeg of their own, and where weir's encoder pushes. If
// the latter is empty they can do nothing there, and get no warning.
type fix struct{ ffmpeg, managed string }

func (r *report) warn(code, rendition string, f fix, format string, args ...any) {
	how := f.ffmpeg
	if r.managed {
		how = f.managed
	}
	if how != "" {
		r.found = append(r.found, Warning{code, rendition, fmt.Sprintf(format, args...) + how})
	}
}

const (
	orEncode = ", or have weir encode the video (channels.*.ladder with heights, without source)"
	// maxBurst is how far ahead weir's encoder may date a healthy source that starts with a burst, as Icecast does.
	maxBurst = time.Minute
	// offSpeed is by how much a source has to be too slow or too fast for a warning, over speedOf segments at least.
	offSpeed, speedOf = 0.05, 8
)

// NoAudio is the code of the warning that no rendition has audio.
const NoAudio = "no_audio"

// Check returns the warnings for a channel's renditions, ordered by rendition and code. target is
// the target duration in seconds.
func Check(all []Rendition, target int) []Warning {
	r := &report{managed: slices.ContainsFunc(all, func(p Rendition) bool { return p.Managed })}
	if target > 10 {
		r.warn("target_duration", "", fix{" (-hls_time 6, and then channels.*.target_duration)", ": set channels.*.target_duration, and have the source send key frames that often" + orEncode},
			"the target duration is %d s, and players start late and switch late: Apple recommends 6 s", target)
	}
	hasAudio, hasAAC, hasVideo := false, false, false
	for i := range all {
		p := &all[i]
		for _, t := range p.Tracks {
			switch t.Kind {
			case cmaf.Audio:
				hasAudio = true
				hasAAC = hasAAC || strings.HasPrefix(t.Codec, "mp4a.40") && t.Codec != "mp4a.40.34" && t.Codec != "mp4a.40.33"
			case cmaf.Video:
				hasVideo = true
				p.video(&t, r)
			}
		}
		if p.LongParts > 0 {
			r.warn("part_too_long", p.Name, fix{": give all chunks one duration (-frag_duration), or set part_target", ": the source has lost frames or sends few; if that recurs, raise channels.*.part_target or turn channels.*.low_latency off"},
				"%d parts were longer than PART-TARGET, %v, since a chunk was, and players may stall", p.LongParts, p.PartTarget)
		}
		if p.Ahead > maxBurst || p.Ahead > 0 && !r.managed {
			r.warn("dates_ahead", p.Name, fix{": the encoder pushes faster than time passes (-re before -i), or its clock was fast; weir corrects the dates in steps once it pushes in real time, and at its next start if they are over a minute ahead", ": have the source send in real time, and run NTP on the machine that encodes"},
				"what is live is dated %v ahead of the clock, so that ad breaks and start-over by time miss", p.Ahead.Round(time.Second))
		}
		if p.Behind > 0 {
			r.warn("dates_behind", p.Name, fix{": set the clock of the encoder's machine, or give it less to encode if it is too slow, unless it is meant so", ": run NTP on the machine that encodes or, if it is too slow, choose a faster channels.*.preset or a smaller channels.*.ladder"},
				"what is live is dated %v behind the clock, and ad breaks, start-over and recordings go by these dates", p.Behind.Round(time.Second))
		}
		if speed := p.speed(); speed < 1-offSpeed || speed > 1+offSpeed && !r.managed {
			r.warn("source_speed", p.Name, fix{": give the encoder less to encode if it is too slow, and -re before -i if it reads a file", ": look at the source, and at the network to it"},
				"media arrive at %.0f %% of the speed at which they play, so viewers stall or fall behind", 100*speed)
		}
		hasAudio = hasAudio || p.Packed
		hasAAC = hasAAC || p.AAC
		p.segments(target, r)
		if p.TrackDelay >= outOfStep {
			r.warn("edit_list", p.Name, fix{ffmpeg: "; have FFmpeg write the true times (-hls_segment_options movflags=+frag_discont)"},
				"a track begins %v later than its fragments say, which browsers do not heed: video, audio and captions are out of step by as much", p.TrackDelay.Round(10*time.Millisecond))
		}
		if p.UntimedCaptions {
			r.warn("captions_untimed", p.Name, fix{ffmpeg: "; have the encoder write it, or push fragmented MP4 (-hls_segment_type fmp4)"},
				"captions do not say when they are to be shown (no X-TIMESTAMP-MAP), and the media do not tell: they may be shown too early")
		}
	}
	switch {
	case hasVideo && !hasAudio:
		r.warn(NoAudio, "", fix{"map it (-map 0:a -c:a aac)", "turn on the source's audio"}, "no rendition has audio: if it is not meant so, ")
	case hasAudio && !hasAAC:
		r.warn("no_aac", "", fix{ffmpeg: ": add one (-c:a aac)"}, "no rendition has AAC audio, which is what every player plays")
	}
	unaligned(all, target, r)
	slices.SortStableFunc(r.found, func(a, b Warning) int {
		return cmp.Or(cmp.Compare(a.Rendition, b.Rendition), cmp.Compare(a.Code, b.Code))
	})
	return slices.CompactFunc(r.found, func(a, b Warning) bool { return a.Code == b.Code && a.Rendition == b.Rendition })
}

// video checks a video track.
func (p *Rendition) video(t *cmaf.Track, r *report) {
	kind, _, _ := strings.Cut(t.Codec, ".")
	switch {
	case kind == "hev1" || kind == "avc3":
		want := map[string]string{"hev1": "hvc1", "avc3": "avc1"}[kind]
		r.warn("sample_entry", p.Name, fix{" (-tag:v " + want + ")", " at the source" + orEncode}, "the sample entry is %s, which Apple's players do not play: use %s", kind, want)
	case kind == "hvc1" && p.TS:
		r.warn("hevc_in_ts", p.Name, fix{ffmpeg: ": use fragmented MP4 (-hls_segment_type fmp4 -tag:v hvc1)"}, "HEVC is in MPEG-TS, which Apple's players do not play")
	}
	if t.Protected && !p.HasKey {
		r.warn("no_key", p.Name, fix{", and no EXT-X-KEY in the encoder's playlist says where players get the key", ": turn off encryption at the source"}, "the media are encrypted")
	}
	if t.Width%2 != 0 || t.Height%2 != 0 {
		r.warn("odd_resolution", p.Name, fix{` (-vf "scale=trunc(iw/2)*2:trunc(ih/2)*2")`, ": change it at the source" + orEncode},
			"the resolution is %dx%d, and decoders in hardware want even numbers", t.Width, t.Height)
	}
	if p.FrameRate == 0 && t.FrameRate == 0 && len(p.Segments) >= 3 {
		r.warn("no_frame_rate", p.Name, fix{ffmpeg: " (-r 25)"}, "the frame rate is not declared, and the multivariant playlist has no FRAME-RATE")
	}
}

// segments checks key frames and durations.
func (p *Rendition) segments(target int, r *report) {
	dependent, open, off := 0, 0, 0
	var worst Segment
	for _, s := range p.Segments {
		switch {
		case s.Known && s.OpenGOP:
			open++
		case s.Known && !s.Independent:
			dependent++
		}
		if s.Measured > 0 && (s.Declared-s.Measured).Abs() > offBy {
			off++
			if (s.Declared - s.Measured).Abs() > (worst.Declared - worst.Measured).Abs() {
				worst = s
			}
		}
	}
	isHEVC := func(t cmaf.Track) bool {
		return strings.HasPrefix(t.Codec, "hvc1") || strings.HasPrefix(t.Codec, "hev1")
	}
	if open > 0 && (p.TS || !slices.ContainsFunc(p.Tracks, isHEVC)) { // in MP4, a decoder of HEVC skips the frames that it cannot decode
		r.warn("open_gop", p.Name, fix{" (-flags +cgop, -x264-params open-gop=0)", ": have the source send closed GOPs" + orEncode},
			"%d of the newest %d segments start with frames that refer to the segment before, and browsers may fail to start or switch there", open, len(p.Segments))
	}
	if dependent > 0 {
		options := "-sc_threshold 0 -force_key_frames \"expr:gte(t,n_forced*T)\", with T of -hls_time"
		if p.FrameRate > 0 {
			g := int(p.FrameRate*float64(target) + 0.5)
			options = fmt.Sprintf("-sc_threshold 0 -g %d -keyint_min %d -hls_time %d", g, g, target)
		}
		r.warn("no_key_frame", p.Name, fix{" (" + options + ")", fmt.Sprintf(": unless key frames were lost on their way, have the source send one every %d s, raise channels.*.target_duration", target) + orEncode},
			"%d of the newest %d segments do not begin with a key frame, and players can neither start nor switch there", dependent, len(p.Segments))
	}
	if off > 0 {
		r.warn("durations", p.Name, fix{ffmpeg: ": fix the input's time stamps (-fps_mode cfr, -fflags +genpts)"},
			"%d of the newest %d segments do not last what the encoder says, by up to %v (%v instead of %v)",
			off, len(p.Segments), (worst.Declared - worst.Measured).Abs().Round(time.Millisecond), worst.Measured.Round(time.Millisecond), worst.Declared.Round(time.Millisecond))
	}
}

// unaligned compares where the segments of renditions with video start: players switch
// between them there.
func unaligned(all []Rendition, target int, r *report) {
	var first *Rendition
	for i := range all {
		p := &all[i]
		if !slices.ContainsFunc(p.Tracks, func(t cmaf.Track) bool { return t.Kind == cmaf.Video }) || len(p.Segments) == 0 {
			continue
		}
		if first == nil {
			first = p
			continue
		}
		from, to := first.Segments[0].Date, first.Segments[len(first.Segments)-1].Date
		apart, of := 0, 0
		for _, s := range p.Segments {
			if s.Date.Before(from) || s.Date.After(to) {
				continue
			}
			// Where a timeline begins renditions may differ by what their encoder began with.
			near := slices.ContainsFunc(first.Segments, func(x Segment) bool {
				return x.Timeline != s.Timeline || x.Date.Sub(s.Date).Abs() <= aligned
			})
			of++
			if !near {
				apart++
			}
		}
		if apart > 0 {
			r.warn("unaligned", p.Name, fix{ffmpeg: fmt.Sprintf(`: give all the same key frames (-sc_threshold 0 -force_key_frames "expr:gte(t,n_forced*%d)")`, target)},
				"%d of %d segments begin elsewhere than those of %s, and switching between them stutters", apart, of, first.Name)
		}
	}
}

// speed returns how fast the newest media have arrived, as the steps of their dates tell; 1: as fast as they play. One
// pause or burst does not count, once the steps have made up for it.
func (p *Rendition) speed() float64 {
	if len(p.Segments) <= speedOf {
		return 1
	}
	list := p.Segments[len(p.Segments)-speedOf-1:]
	first, last := &list[0], &list[speedOf]
	passed := last.Date.Sub(first.Date)
	if first.Timeline != last.Timeline || passed <= 0 || last.Slew == list[speedOf-1].Slew {
		return 1
	}
	return float64(passed-(last.Slew-first.Slew)) / float64(passed)
}
