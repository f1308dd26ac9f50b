package playout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/output/hls"
)

const (
	maxPlaylist = 64 << 20
	maxInit     = 4 << 20
	maxSegment  = 256 << 20
	maxPeriods  = 1000       // of a programme
	headBytes   = 1000 * 188 // of a segment, from which its tracks and times are read

	// A programme's segment may be longer than the segment duration by tolerance, and all up to any point together by drift: so
	// rounded durations keep the target duration, and dates never go back by more than players allow.
	tolerance, drift millis = 400, 500
)

var (
	errUnfit = errors.New("it cannot be aired")                 // trying again is useless
	errGone  = errors.New("the origin no longer has its media") // of a programme that was read before
)

func unfit(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errUnfit, fmt.Sprintf(format, args...))
}

// A programme is where the segments of one version of a video or an asset are. It never changes.
type programme struct {
	outline
	tracks map[string][]*track // by kind, in the order of the outline's tracks
}

// A track is a track of a programme, divided into periods.
type track struct {
	trackInfo
	video     string // the family of its codec, as in a format
	audio     string
	hdr       string
	extension string
	periods   []*period
}

// A period is what a track has between two discontinuities.
type period struct {
	files  []file   // none for a gap
	starts []millis // of each file, and the end of the last
	lacks  millis   // by how much its media end before that, since all tracks are listed to the same end
	init   file
	times  cmaf.Retimer      // of MPEG-TS it has only Base
	setup  setup             // as far as its init segment tells
	audio  []cmaf.Elementary // the tracks for which silence can be made
	marked []cmaf.Track      // its tracks if it is watermarked, for listings to say so
}

func (p *programme) lead() *track { return p.tracks[kindVariant][0] }

// moves reports whether the media times of a period are moved to its air time, which all its tracks have to allow.
func (p *programme) moves(period int) bool {
	return !slices.ContainsFunc(slices.Concat(p.tracks[kindVariant], p.tracks[kindAudio]), func(t *track) bool { return !t.periods[period].times.Movable })
}

// read lists the tracks of a programme, and reads the beginning of each.
func (r reader) read(ctx context.Context, is Programme) (*programme, error) {
	m, err := withSource(ctx, r, is.Path, is.Path+hls.Index, func(src media.Source) (*media.Presentation, error) {
		m, _, err := src.Describe(ctx)
		return m, err
	})
	if err != nil {
		return nil, err
	}
	p := &programme{outline: outline{Programme: is}, tracks: map[string][]*track{}}
	best, err := r.addVariants(ctx, p, m)
	if err != nil {
		return nil, err
	}
	if err := r.addRenditions(ctx, p, m, best); err != nil {
		return nil, err
	}
	if err := p.align(r.segmentDuration); err != nil {
		return nil, err
	}
	if err := r.addSurround(ctx, p, m, best); err != nil {
		return nil, err
	}
	p.describe(m, best, r.segmentDuration)
	return p, nil
}

// addVariants adds the variants that have the format of the best of those that most players play, and returns that one.
func (r reader) addVariants(ctx context.Context, p *programme, m *media.Presentation) (best media.Variant, _ error) {
	rarity := func(v media.Variant) (n int) {
		for i, common := range []bool{strings.Contains(v.Codecs, "mp4a"), strings.Contains(v.Codecs, "avc"), v.Height > 0} {
			if !common {
				n += 1 << i
			}
		}
		return n
	}
	variants := slices.SortedStableFunc(slices.Values(m.Variants), func(a, b media.Variant) int {
		return cmp.Or(cmp.Compare(rarity(a), rarity(b)), cmp.Compare(b.Bandwidth, a.Bandwidth))
	})
	seen := map[string]bool{}
	for _, v := range variants {
		if seen[v.Track] || len(p.tracks[kindVariant]) == maxRenditions {
			continue
		}
		seen[v.Track] = true
		t := &track{trackInfo: trackInfo{rendition: rendition{Kind: kindVariant, Width: v.Width, Height: v.Height}, Bandwidth: v.Bandwidth,
			Average: v.AverageBandwidth, KeyFrames: v.KeyFrameBandwidth, FrameRate: v.FrameRate}}
		if err := r.readTrack(ctx, t, &directory{p.Path, v.Track}); err != nil {
			return best, err
		}
		is := format{Video: t.video, Range: t.hdr, Audio: t.audio, Extension: t.extension}
		if len(seen) == 1 {
			p.Format, best = is, v
		}
		if is == p.Format {
			p.add(kindVariant, t)
		}
	}
	return best, nil
}

// addRenditions adds the audio and the subtitles of a variant. Where it has audio itself, that is the only one.
func (r reader) addRenditions(ctx context.Context, p *programme, m *media.Presentation, of media.Variant) error {
	muxed := p.Format.Audio != ""
	for _, x := range defaultsFirst(m) {
		kind := strings.ToLower(x.Kind)
		wanted := kind == kindAudio && x.Group == of.Audio && !muxed || kind == kindSubtitles && x.Group == of.Subtitles
		if !wanted || x.Track == "" || len(p.tracks[kind]) == maxRenditions {
			continue
		}
		t := trackOf(x)
		if err := r.readTrack(ctx, t, &directory{p.Path, x.Track}); err != nil {
			return err
		}
		if kind == kindAudio && p.Format.AudioExtension == "" {
			p.Format.Audio, p.Format.AudioExtension = t.audio, t.extension
		}
		if kind == kindAudio && t.audio == p.Format.Audio && t.extension == p.Format.AudioExtension || kind == kindSubtitles && t.extension == ".vtt" {
			p.add(kind, t)
		}
	}
	return nil
}

func defaultsFirst(m *media.Presentation) []media.Alternative {
	return slices.SortedStableFunc(slices.Values(m.Alternatives), func(a, b media.Alternative) int {
		return cmp.Compare(map[bool]int{false: 1}[a.Default], map[bool]int{false: 1}[b.Default])
	})
}

// trackOf returns the track of audio or subtitles, without its periods.
func trackOf(x media.Alternative) *track {
	text := x.Kind == media.Subtitles
	return &track{trackInfo: trackInfo{rendition: rendition{Kind: strings.ToLower(x.Kind), Language: languageOf(x.Language), Forced: x.Forced && text},
		Title: x.Label, Channels: x.Channels, Characteristics: x.Characteristics, Default: x.Default && text}}
}

// addSurround adds the further audio groups of a variant to an aligned programme: those in another codec, or with more
// than two channels. A track that does not fit is left out, and changes nothing of the rest.
func (r reader) addSurround(ctx context.Context, p *programme, m *media.Presentation, of media.Variant) error {
	for _, v := range m.Variants {
		if v.Track != of.Track || v.Audio == of.Audio || len(p.tracks[kindAudio]) == 0 {
			continue
		}
		wide := slices.ContainsFunc(m.Alternatives, func(x media.Alternative) bool { return x.Group == v.Audio && channelsOf(x.Channels) > 2 })
		for _, x := range defaultsFirst(m) {
			if x.Kind != media.Audio || x.Group != v.Audio || x.Track == "" || len(p.tracks[kindSurround]) == maxRenditions {
				continue
			}
			t := trackOf(x)
			if err := r.readTrack(ctx, t, &directory{p.Path, x.Track}); errors.Is(err, errUnfit) {
				continue
			} else if err != nil {
				return err
			}
			t.Twin, t.Bandwidth, t.Average = t.audio, max(1, v.Bandwidth-of.Bandwidth), max(0, v.AverageBandwidth-of.AverageBandwidth)
			if (wide || t.audio != p.Format.Audio) && t.audio != "" && t.valid() && t.extension == p.Format.AudioExtension && p.takes(t, r.segmentDuration) {
				p.add(kindSurround, t)
			}
		}
	}
	return nil
}

// takes aligns a further track, and reports whether it can be aired at the times that the others have set.
func (p *programme) takes(t *track, every segmentDuration) bool {
	if t.alignTo(p.lead(), every) != nil {
		return false
	}
	for i, x := range t.periods {
		if every.at(int64(len(x.files))) < p.Periods[i] || p.moves(i) && !x.times.Movable {
			return false
		}
	}
	return true
}

func (p *programme) add(list string, t *track) {
	for _, other := range p.tracks[list] {
		if other.rendition == t.rendition {
			t.Rank++
		}
	}
	p.tracks[list] = append(p.tracks[list], t)
}

// readTrack reads the segments of a track.
func (r reader) readTrack(ctx context.Context, t *track, dir *directory) error {
	name := path.Join(dir.programme, hls.PathOf(dir.track))
	l, err := withSource(ctx, r, dir.programme, name, func(src media.Source) (*media.Listing, error) {
		l, _, err := src.List(ctx, dir.track, media.Query{})
		return l, err
	})
	if err != nil {
		return err
	}
	var at time.Duration
	var last *period
	var before media.Segment
	for s := range l.Segments.All() {
		if s.Tags != nil && s.Tags.Key != nil {
			return unfit("%s is encrypted", name)
		}
		var init, f file
		if s.Init != nil {
			init = file{dir, s.Init.Location}
		}
		if !s.Gap {
			f = file{dir, *cmp.Or(s.Location, &media.Location{Name: s.Name()})}
		}
		if last == nil || s.StartsPeriod(&before) || !s.Gap && last.init.exists() && init != last.init {
			last, at = &period{starts: []millis{0}}, 0
			t.periods = append(t.periods, last)
		}
		// As in a playlist: the names of a channel's segments follow from these times, and are the same on all origins.
		at += s.Duration.Round(time.Microsecond)
		if !s.Gap {
			last.init = init
		}
		last.files, last.starts, before = append(last.files, f), append(last.starts, millisOf(at)), s
	}
	switch {
	case len(t.periods) == 0 || len(t.periods) > maxPeriods:
		return unfit("%s has no segments, or more than %d discontinuities", name, maxPeriods)
	case t.Kind == kindSubtitles && !last.init.exists():
		t.extension = ".vtt"
		return nil
	}
	for _, p := range t.periods {
		if err := r.probe(ctx, t, p); err != nil {
			return err
		}
	}
	if t.extension == "" {
		return unfit("%s has only gaps", name)
	}
	return nil
}

// probe reads codecs and media times from the beginning of a period.
func (r reader) probe(ctx context.Context, t *track, p *period) error {
	i := slices.IndexFunc(p.files, file.exists)
	if i < 0 {
		return nil
	}
	first := p.files[i]
	first.Length = min(cmp.Or(first.Length, headBytes), headBytes)
	var pattern string
	r.pattern = &pattern
	head, err := r.get(ctx, first, maxSegment)
	if err != nil {
		return err
	}
	var tracks []cmaf.Track
	container, extension := pushed.Sniff(head), ".m4s"
	switch {
	case container == pushed.TS:
		info, err := mpegts.Inspect(head[:len(head)/188*188])
		if err != nil {
			return unfit("%s: %v", first.path(), err)
		}
		tracks, p.times.Base, extension = info.Tracks, info.FirstPTS, ".ts"
	case p.init.exists():
		raw, err := r.get(ctx, p.init, maxInit)
		if err != nil {
			return err
		}
		if tracks, err = p.times.Read(raw, head); err == nil {
			err = p.setUp(raw)
		}
		if err != nil {
			return unfit("%s: %v", p.init.path(), err)
		}
	case container.IsPackedAudio():
		extension = container.Extension(first.path())
		tracks = []cmaf.Track{{Kind: cmaf.Audio, Codec: map[string]string{".aac": "mp4a.40.2", ".mp3": "mp4a.40.34", ".ac3": "ac-3", ".ec3": "ec-3"}[extension]}}
	default:
		return unfit("%s is neither MPEG-TS nor fragmented MP4", first.path())
	}
	if i := slices.IndexFunc(tracks, func(t cmaf.Track) bool { return t.Kind == cmaf.Video }); i >= 0 && pattern != "" {
		tracks[i].Twinned, p.marked = true, tracks
	}
	p.times.Base -= p.starts[i].duration()
	return t.learn(tracks, extension, first.path())
}

// learn notes the codecs of a period. Those of all periods have to be of one family.
func (t *track) learn(tracks []cmaf.Track, extension, name string) error {
	var video, audio string
	for _, x := range tracks {
		switch {
		case x.Protected:
			return unfit("%s is encrypted", name)
		case x.Kind == cmaf.Video && video == "":
			kind, _, _ := strings.Cut(x.Codec, ".")
			video = cmp.Or(map[string]string{"avc1": "h264", "avc3": "h264", "hvc1": "hevc", "hev1": "hevc", "av01": "av1"}[kind], kind)
			t.Width, t.Height, t.hdr = cmp.Or(t.Width, x.Width), cmp.Or(t.Height, x.Height), strings.TrimPrefix(x.VideoRange, cmaf.SDR)
		case x.Kind == cmaf.Audio && audio == "":
			if x.Codec == "mp4a" { // its first frame is behind the head
				x.Codec = "mp4a.40.2"
			}
			audio = pushed.Family(x.Codec)
		default:
			continue
		}
		if !slices.Contains(t.Codecs, x.Codec) {
			t.Codecs = append(t.Codecs, x.Codec)
		}
	}
	if t.extension != "" && (t.extension != extension || t.video != video || t.audio != audio) {
		return unfit("its codecs or its container change at %s", name)
	}
	t.extension, t.video, t.audio = extension, video, audio
	return nil
}

// align ends each period of all tracks where the leading track ends it, and sets the air times. Tracks that do not
// match the leading one are left out, unless nothing is left.
func (p *programme) align(every segmentDuration) error {
	lead := p.lead()
	for _, kind := range []string{kindVariant, kindAudio, kindSubtitles} {
		var why error
		p.tracks[kind] = slices.DeleteFunc(p.tracks[kind], func(t *track) bool {
			err := t.alignTo(lead, every)
			why = cmp.Or(why, err)
			return err != nil
		})
		if none := len(p.tracks[kind]) == 0; why != nil && (kind == kindVariant && (none || p.lead() != lead) || kind == kindAudio && none) {
			return why
		}
	}
	var total millis
	for i, x := range lead.periods {
		length := x.starts[len(x.files)]
		total += length
		for _, t := range slices.Concat(p.tracks[kindVariant], p.tracks[kindAudio]) {
			length = min(length, every.at(int64(len(t.periods[i].files))))
		}
		p.Periods = append(p.Periods, max(length, millis(every)))
	}
	if total < millis(every)/2 {
		return unfit("it lasts %v, less than half of segment_duration", total.duration())
	}
	return nil
}

func (t *track) alignTo(lead *track, every segmentDuration) error {
	if len(t.periods) != len(lead.periods) {
		return unfit("its rendition %s has %d discontinuities, and %s has %d", t.name(), len(t.periods)-1, lead.name(), len(lead.periods)-1)
	}
	if t.Kind == kindSubtitles { // they are cut by their cues
		return nil
	}
	for i, p := range t.periods {
		end := lead.periods[i].starts[len(lead.periods[i].files)]
		n, _ := slices.BinarySearch(p.starts[:len(p.files)], end)
		if n == 0 || end-p.starts[n] > millis(every)/2 {
			return unfit("its rendition %s is empty, or shorter than %s", t.name(), lead.name())
		}
		var longest millis
		fits := true
		for j := range n {
			longest = max(longest, p.starts[j+1]-p.starts[j])
			fits = fits && min(p.starts[j+1], end) <= every.at(int64(j+1))+drift
		}
		if !fits || longest > millis(every)+tolerance {
			return unfit("it has segments of %v: set segment_duration to %ds, or store it with shorter ones", longest.duration(), max(int64(every.seconds())+1, int64((longest+second-1)/second)))
		}
		if end > every.at(int64(n))+drift {
			return unfit("its rendition %s is shorter than %s", t.name(), lead.name())
		}
		p.lacks = max(0, end-p.starts[n])
		p.files, p.starts = p.files[:n], append(p.starts[:n:n], end)
	}
	return nil
}

// describe completes the outline.
func (p *programme) describe(m *media.Presentation, best media.Variant, every segmentDuration) {
	p.Detailed, p.Independent, p.NoCaptions = true, m.Independent, best.Captions == noCaptions
	for _, x := range m.Alternatives {
		if x.Kind == media.Captions && x.Group == best.Captions && captionService.MatchString(x.Service) && len(p.Captions) < maxRenditions {
			p.Captions = append(p.Captions, caption{x.Service, languageOf(x.Language), x.Label})
		}
	}
	for _, t := range slices.Concat(p.tracks[kindVariant], p.tracks[kindAudio], p.tracks[kindSurround]) {
		t.Setups = p.setups(t, every)
	}
	for _, t := range p.tracks[kindSurround] {
		p.Surround = append(p.Surround, t.trackInfo)
	}
	of := []any{p.Version}
	for _, into := range []struct {
		kind       string
		trackInfos *[]trackInfo
	}{{kindVariant, &p.Variants}, {kindAudio, &p.Audio}, {kindSubtitles, &p.Subtitles}} {
		for _, t := range p.tracks[into.kind] {
			*into.trackInfos, of = append(*into.trackInfos, t.trackInfo), append(of, t.name())
			for _, x := range t.periods {
				of = append(of, x.starts)
			}
		}
	}
	p.Digest = digest(of...)
}
