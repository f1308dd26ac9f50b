package headroom

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/encoder/ladder"
	"weir/internal/format/units"
	"weir/internal/protocol/api"
)

const (
	audioRate = 128e3 // of a track that weir encodes
	// guessedRate is that of docs/capacity.md. It gives a figure where nothing is known.
	guessedRate = 5e6
)

const offAir = "The channel is not on air, and its feed may have another bit rate then."

// A variant is what one viewer loads: a video rendition with its audio.
type variant struct {
	height int     // 0: not known
	rate   float64 // bits a second
}

// A stream has the bit rates of the channel.
type stream struct {
	variants   []variant // the highest rate first
	renditions float64   // the bits a second of all together
	rate       float64   // that is counted for a viewer
	highest    float64   // to which a feed that has not been seen may raise that
	basis      string    // where that comes from, for people
	caveat     string    // what it assumes; "": nothing
	isGuess    bool
}

// streamOf returns the best that is known of the channel's bit rates. No viewer gets more than ceiling lines, unless that is 0.
func streamOf(q Question, f *Facts, ceiling int) *stream {
	s := measured(f.Channel)
	if s == nil || f.Channel.Status != api.Live { // it may have aired a test with another input
		s = cmp.Or(estimated(f), s, &stream{})
	}
	slices.SortStableFunc(s.variants, func(a, b variant) int { return cmp.Compare(b.rate, a.rate) })
	allowed := slices.IndexFunc(s.variants, func(v variant) bool { return v.height > 0 && v.height <= ceiling })
	switch {
	case q.BitRate > 0:
		s.rate, s.highest = float64(q.BitRate), 0
		s.basis, s.caveat = "as you have given it", ""
	case len(s.variants) == 0:
		s.rate, s.highest = guessedRate, mostBitRate
		s.isGuess = true
	case allowed > 0:
		s.rate, s.highest = s.variants[allowed].rate, 0
		s.basis += fmt.Sprintf(", under its cap of %dp", ceiling)
	default:
		s.rate = s.variants[0].rate
	}
	s.highest = max(s.highest, s.rate)
	s.renditions = max(s.renditions, s.rate)
	return s
}

// lower returns the variants to which a cap can bring viewers down.
func (s *stream) lower() []variant {
	below := slices.DeleteFunc(slices.Clone(s.variants), func(v variant) bool { return v.height == 0 || v.rate >= s.rate })
	return slices.CompactFunc(below, func(a, b variant) bool { return a.height == b.height })
}

// measured returns the rates of what the origin publishes; nil: there are none, or only those of a slate.
func measured(c *api.Channel) *stream {
	if c == nil || c.Encoder != nil && isSlate(c.Encoder.Input) {
		return nil
	}
	s := &stream{basis: "as the origin measures the best rendition"}
	if c.Status != api.Live {
		s.basis, s.caveat = "as the origin has last measured the best rendition", offAir
	}
	var audio float64
	var videos []api.Rendition
	for _, r := range c.Renditions {
		rate := rateOf(r)
		if r.Dead || rate == 0 {
			continue
		}
		s.renditions += rate
		if heightOf(r) == 0 && !hasCodec(r, videoCodecs) && hasCodec(r, audioCodecs) {
			audio = max(audio, rate)
		} else if heightOf(r) > 0 || !hasCodec(r, textCodecs) {
			videos = append(videos, r)
		}
	}
	for _, r := range videos {
		v := variant{heightOf(r), rateOf(r)}
		if !hasCodec(r, audioCodecs) {
			v.rate += audio
		}
		s.variants = append(s.variants, v)
	}
	if len(videos) == 0 && audio > 0 {
		s.variants = []variant{{rate: audio}}
	}
	if len(s.variants) == 0 {
		return nil
	}
	return s
}

func rateOf(r api.Rendition) float64 { return float64(cmp.Or(r.Average, r.Bandwidth)) }

// heightOf goes by a name such as 720p where a schedule states no height.
func heightOf(r api.Rendition) int {
	digits, named := strings.CutSuffix(r.Name, "p")
	if n, err := strconv.Atoi(digits); r.Height == 0 && named && err == nil {
		return max(0, n)
	}
	return r.Height
}

// How the codecs of each kind begin (RFC 6381).
var (
	videoCodecs = []string{"avc", "hvc", "hev", "dvh", "av01", "vp09"}
	audioCodecs = []string{"mp4a", "ac-3", "ec-3", "ac-4", "opus", "flac"}
	textCodecs  = []string{"wvtt", "stpp"}
)

func hasCodec(r api.Rendition, kind []string) bool {
	for codec := range strings.SplitSeq(strings.ToLower(r.Codecs), ",") {
		if slices.ContainsFunc(kind, func(prefix string) bool { return strings.HasPrefix(codec, prefix) }) {
			return true
		}
	}
	return false
}

func isSlate(input string) bool { return input == "slate" || strings.HasPrefix(input, "slate:") }

// estimated returns the rates that weir's encoder will publish, by its ladder and by a feed that is connected early; nil:
// they are not known.
func estimated(f *Facts) *stream {
	if f.Channel == nil || f.Channel.Encoder == nil {
		return nil
	}
	l, err := ladder.Parse(ladderOf(f))
	feed := feedRate(f.Channel.Encoder)
	switch {
	case err != nil, l.Copies() && feed == 0: // the origin has checked the ladder, so an error means that it is not known
		return nil
	case l.Copies():
		return &stream{variants: []variant{{rate: feed}}, renditions: feed, basis: "as its feed arrives now", caveat: offAir}
	case l.AudioOnly():
		return &stream{variants: []variant{{rate: audioRate}}, renditions: audioRate, basis: "by its ladder"}
	}
	s := &stream{renditions: audioRate, basis: "by its ladder",
		caveat: "The channel is not on air, so weir assumes a feed that fills the ladder with 50 or 60 frames a second."}
	tracks, mostCopied := l.Estimate(setting[string](f, "codec"))
	for _, t := range tracks {
		s.variants = append(s.variants, variant{t.Height, float64(t.Rate) + audioRate})
		s.renditions += float64(t.Rate)
	}
	top, highest := &s.variants[0], float64(mostCopied)+audioRate
	switch {
	case feed == 0:
		s.highest = highest
	case feed > top.rate && feed <= highest: // it may be copied
		s.renditions += feed - top.rate
		top.rate = feed
		s.basis, s.caveat = "as its feed arrives now", offAir
	}
	return s
}

// ladderOf returns the words of the channel's ladder.
func ladderOf(f *Facts) (words []string) {
	if word := setting[string](f, "ladder"); word != "" {
		if all, err := ladder.Expand(word); err == nil {
			return all
		}
		return []string{word} // one rendition with its bit rate
	}
	for _, word := range setting[[]any](f, "ladder") {
		words = append(words, fmt.Sprint(word))
	}
	return words
}

// feedRate returns the highest bit rate of the inputs that deliver; 0: none does.
func feedRate(e *api.Encoder) (highest float64) {
	for _, in := range e.Inputs {
		switch {
		case isSlate(in.Input) || !delivers(in):
		case in.Rate > 0:
			highest = max(highest, float64(in.Rate)+audioRate)
		case in.Health != nil:
			highest = max(highest, float64(in.Health.Rate))
		}
	}
	return highest
}

// checkBitRate says what is counted for a viewer, and why.
func (j *judgement) checkBitRate() []finding {
	s := j.stream
	f := finding{Check: "bit-rate", Status: api.FindingNote, Found: fmt.Sprintf("each viewer takes %s, %s", units.BitRate(s.rate), s.basis), Why: s.caveat,
		Advice: "Give the mean bit rate that you expect (--bitrate), or check again when the feed runs."}
	switch {
	case s.isGuess:
		f.Status, f.Found = api.FindingUnknown, "weir has measured no feed, and no ladder says what viewers get"
	case s.highest > s.rate:
		f.Why += fmt.Sprintf(" The top rendition may also be a copy of the feed, with up to %s, which leaves room for %s.",
			units.BitRate(s.highest), plural(j.roomAt(s.highest), "viewer"))
	case s.caveat == "":
		f.Status, f.Advice = api.FindingOK, ""
	}
	return []finding{f}
}
