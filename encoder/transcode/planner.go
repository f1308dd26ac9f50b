package transcode

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/encoder/ladder"
	"weir/internal/format/language"
	"weir/internal/format/units"
)

// Tolerances, and bounds of a plan.
const (
	audioSlack = 50 * time.Millisecond  // audio that starts this late or has such a gap needs no silence
	endSlack   = 500 * time.Millisecond // audio and video may start and end this far apart
	maxGOP     = 20 * time.Second       // of video that ladder: copy copies

	maxAudioTracks, maxTexts, maxChapters = 32, 64, 1000
)

// A planner makes a plan.
type planner struct {
	Plan
	f           *File
	ladder      ladder.Ladder
	streams     []*stream // of the title's programme
	audioTracks []*stream
	rights      map[*stream]*int // the right channels of audio tracks that are only the left one
	burnt       *stream          // nil: none
}

// NewPlan decides what becomes of a file.
func NewPlan(f *File, s Settings) (*Plan, error) {
	p := &planner{f: f, streams: f.programme(f.lead)}
	p.Plan = Plan{Version: planVersion, Name: f.name, Size: f.size, Settings: s, Broadcast: f.isBroadcast(), Jumps: f.jumps}
	if f.damage != "" {
		if !s.AcceptDamage {
			return nil, fmt.Errorf("%s: probe: %w", f.name, damaged(f.damage))
		}
		p.warn("the file is damaged %s", f.damage)
	}
	if err := p.plan(); err != nil {
		return nil, fmt.Errorf("%s: plan: %w", f.name, err)
	}
	plan := p.Plan
	return &plan, nil
}

func (p *planner) warn(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

func (p *planner) plan() (err error) {
	if p.ladder, err = p.Settings.complete(); err != nil {
		return err
	}
	p.chooseAudio()
	if p.f.video == nil {
		p.ladder.DropVideo()
	}
	if p.ladder.AudioOnly() && len(p.audioTracks) == 0 {
		return bad("the file has no audio, and ladder: audio publishes nothing else")
	}
	if err := p.chooseTexts(); err != nil {
		return err
	}
	if err := p.setClock(); err != nil {
		return err
	}
	p.chooseTracks()
	p.describe()
	p.divide()
	return p.seal()
}

func (p *planner) chooseAudio() {
	p.rights = map[*stream]*int{}
	for _, s := range p.streams {
		switch {
		case s.Type != "audio":
		case !s.isAudio() || s.timing.shown == 0:
			p.warn("%s is left out: it is empty, or FFmpeg does not know its codec", p.title(s))
		case len(p.audioTracks) > 0 && p.isRightOf(p.audioTracks[len(p.audioTracks)-1], s):
			p.rights[p.audioTracks[len(p.audioTracks)-1]] = &s.Index
		case len(p.audioTracks) == maxAudioTracks:
			p.warn("%s is left out: a video has %d at most", p.title(s), maxAudioTracks)
		default:
			p.audioTracks = append(p.audioTracks, s)
		}
	}
}

// isRightOf reports whether two tracks are the channels of one, as studios keep them in MXF and QuickTime.
func (p *planner) isRightOf(left, s *stream) bool {
	return containsAny(p.f.Format.Name, "mxf", "mov", "gxf") && strings.HasPrefix(s.Codec, "pcm_") && p.rights[left] == nil &&
		left.Channels == 1 && s.Channels == 1 && left.Codec == s.Codec && left.Tags.language() == s.Tags.language() &&
		left.timing.first == s.timing.first && left.timing.bytes == s.timing.bytes
}

// number counts a stream among those of its type, from 1.
func (p *planner) number(s *stream) (n int) {
	for _, o := range p.streams {
		if o.Type == s.Type && o.Index <= s.Index {
			n++
		}
	}
	return n
}

// title names a stream for the operator.
func (p *planner) title(s *stream) string {
	return fmt.Sprintf("%s track %d (%s)", s.Type, p.number(s), strings.TrimSpace(s.Tags.language()+" "+cmp.Or(s.Codec, "unknown")))
}

func (p *planner) chooseTexts() error {
	wanted, _ := language.Tag(p.Settings.Burn)
	var bitmaps []string
	for _, s := range p.streams {
		own, _ := language.Tag(s.Tags.language())
		switch {
		case s.Type != "subtitle" || s.timing.packets == 0 || p.ladder.AudioOnly():
		case s.isText() && len(p.Texts) < maxTexts:
			p.Texts = append(p.Texts, Text{Stream: s.Index, Codec: s.Codec, Teletext: s.Codec == teletextCodec, Label: s.label()})
		case s.isText():
			p.warn("%s is left out: a video has %d at most", p.title(s), maxTexts)
		case !s.isBitmap():
			p.warn("%s is left out: weir cannot turn it into WebVTT", p.title(s))
		case p.burnt == nil && wanted != "" && (strings.EqualFold(wanted, own) || wanted == strconv.Itoa(p.number(s))):
			p.burnt = s
		default:
			bitmaps = append(bitmaps, p.title(s))
			p.warn("%s is left out: it is bitmaps, which --burn-subtitles %d draws into the video", p.title(s), p.number(s))
		}
	}
	if wanted != "" && p.burnt == nil && !p.Settings.BurnIfThere {
		return bad("--burn-subtitles: %q is none of the bitmap subtitles, of which the file has %s; text needs no burning", p.Settings.Burn, cmp.Or(strings.Join(bitmaps, ", "), "none"))
	}
	return nil
}

// chooseRate decides how many frames a second the title has, and how they are made of fields.
func (p *planner) chooseRate() {
	v := p.f.video
	p.Rate, p.Video = p.f.rate, &Video{Stream: v.Index}
	if v.interlaced && p.Rate.float() > 31 { // each packet is a field
		p.Rate = rateOf(p.Rate.float() / 2)
	}
	for p.Rate.float() > 61 {
		p.Rate = rateOf(p.Rate.float() / 2)
	}
	switch {
	case p.ladder.Copies() && p.burnt == nil && isPlayed(v.videoInfo(0).Codec):
	case p.f.telecine:
		p.Rate, p.Video.Telecine = movieRate, true
	case v.interlaced && p.Settings.FieldRate && p.Rate.float() <= 30:
		p.Rate, p.Video.Fields = rateOf(2*p.Rate.float()), true
	case !p.f.regular && !v.interlaced && !p.Jumps && p.Rate == p.f.rate:
		p.Rate, p.Video.Uneven = v.timing.smooth(p.Rate), true
	}
}

// isPlayed reports whether players of HLS play a codec.
func isPlayed(codec string) bool {
	return strings.HasPrefix(codec, "avc1") || slices.Contains([]string{"hevc", "av1", "vp9"}, codec)
}

// setClock decides where the title starts and ends: with its video, unless the audio is clearly longer.
func (p *planner) setClock() error {
	p.Rate = Rate{25, 1}
	lead := &p.f.lead.timing
	if !p.ladder.AudioOnly() {
		p.chooseRate()
	}
	first, end := lead.first, max(lead.end, lead.last+p.Rate.time(1)/2)
	if p.f.regular && p.Rate == p.f.rate {
		end = lead.last + p.Rate.time(1)
	} else if p.Video != nil && p.Video.Uneven { // the last frame may be delayed a little
		end = max(end, lead.last+p.Rate.time(1)*6/5)
	}
	videoEnd := end
	if p.Jumps {
		p.warn("the file's timestamps jump or are missing, so one process encodes all of it")
		end -= p.f.gaps
	} else {
		for _, s := range p.audioTracks {
			if early := lead.first - s.timing.first; early > endSlack && !p.Broadcast { // a recording starts with frames that cannot be decoded
				first = min(first, lead.first-p.Rate.time(p.Rate.frame(early)))
			}
			if s.timing.end > videoEnd+endSlack/2 {
				end = max(end, s.timing.end)
			}
		}
	}
	if end-first > maxDuration {
		return bad("its timestamps span %s, and a video lasts %v at most", clock(end-first), maxDuration)
	}
	if end-videoEnd > 2*time.Second && !p.ladder.AudioOnly() {
		p.warn("the video ends at %s, and the audio at %s", clock(videoEnd-first), clock(end-first))
	}
	p.Zero, p.Frames = first, max(1, p.Rate.frame(end-first))
	p.Duration, p.Group = p.Rate.time(p.Frames), max(1, p.Rate.frame(p.Settings.Segment))
	return nil
}

// chooseTracks applies the ladder.
func (p *planner) chooseTracks() {
	var m ladder.Media
	if v := p.f.video; !p.ladder.AudioOnly() {
		m.Video = v.videoInfo(p.f.rate.float())
		m.Video.Uncopied = p.whyEncoded(m.Video)
		if p.Video.Fields {
			m.Video.PeakRate += m.Video.PeakRate / 2
		}
		if m.Video.Interlaced || p.Video.Telecine {
			m.Video.FrameRate = p.Rate.float()
		}
		p.setVideo(m.Video)
	}
	for _, s := range p.audioTracks {
		audio := s.audioInfo()
		audio.Role, audio.Apart = s.label().role(), !p.Broadcast // only broadcasters send one track in two codecs
		if s.isUnmixable() {
			audio.Channels = 2
			p.warn("%s has %d channels and does not say what they are, so weir takes the first two", p.title(s), s.Channels)
		}
		m.Audio = append(m.Audio, audio)
	}
	tracks, notes := ladder.Tracks(&p.ladder, &m, p.Settings.Codec)
	isChosen := len(p.Settings.Ladder) > 0 // operators need no notes about the default ladder
	if isChosen {
		p.Warnings = append(p.Warnings, notes.Video...)
	}
	if isChosen || len(p.audioTracks) == 0 {
		p.Warnings = append(p.Warnings, notes.Audio...)
	}
	for _, t := range tracks {
		track := Track{Name: t.Name, Stream: -1, Copied: t.Copied, BitRate: t.Rate, Buffer: t.Buffer, Codec: t.Codec, Place: t.Place}
		switch {
		case t.Kind == "video":
			track.Stream, track.FrameRate = p.f.video.Index, p.Rate.float()
			track.Width, track.Height = m.Video.Fit(t.Height)
			if t.Copied {
				track.BitRate = p.f.video.timing.bitRate()
				if !m.Video.Interlaced {
					track.FrameRate = p.f.rate.float() // it is not halved
				}
				track.Codec = p.f.video.Codec
				p.cutAtKeys()
			}
		case len(p.audioTracks) == 0:
			track.Audio = true
		default:
			s := p.audioTracks[t.Source]
			track.Name = fmt.Sprint("audio-", len(p.Tracks), "-", t.Codec)
			track.Audio, track.Stream, track.Label = true, s.Index, s.label()
			track.Right, track.FirstPair = p.rights[s], s.isUnmixable()
			track.First, track.End = s.timing.first-p.Zero, s.timing.end-p.Zero
			// Players stall where audio is missing, and only an encoder can add silence.
			track.Copied = t.Copied && p.Settings.Loudness == 0 && !p.Jumps && !s.timing.gaps && track.First <= endSlack && track.End >= p.Duration-endSlack
			if track.Copied {
				track.BitRate = s.timing.bitRate()
			}
		}
		p.Tracks = append(p.Tracks, track)
		p.Bytes += int64(float64(track.BitRate) / 8 * p.Duration.Seconds())
	}
}

func (p *planner) setVideo(info *ladder.VideoInfo) {
	v := p.f.video
	p.Video.Width, p.Video.Height, p.Video.Last, p.Video.Open = info.Width, info.Height, p.Rate.frame(v.timing.last-p.Zero), v.timing.open
	// A commercial break may lie between the frames that the probe has seen.
	p.Video.HDR, p.Video.Colour, p.Video.Changes = info.Range != "", new(v.colour()), p.f.changes || p.Broadcast
	p.Video.Shapes = p.f.shapes
	if p.burnt != nil {
		p.Video.Burn = &p.burnt.Index
	}
	side := max(2, info.Side()&^1)
	p.Video.Thumbnail.Width, p.Video.Thumbnail.Height = info.Size(min(side, 90))
	p.Poster.Width, p.Poster.Height = info.Size(min(side, 720))
}

// whyEncoded returns why the video cannot be copied, beside what package ladder knows; "": it can.
func (p *planner) whyEncoded(info *ladder.VideoInfo) string {
	t := &p.f.video.timing
	gop, at := time.Duration(0), t.first
	for _, k := range t.keys {
		gop, at = max(gop, k.pts-at), k.pts
	}
	gop = max(gop, t.end-at)
	switch {
	case p.burnt != nil:
		return "subtitles are drawn into it"
	case !isPlayed(info.Codec):
		return "players do not play " + info.Codec
	case info.Turned:
		return "it is rotated"
	case p.f.changes:
		return "its size or aspect ratio changes"
	case p.Video.Telecine:
		return "it is a movie that is spread over 60 fields"
	case p.Jumps, t.untimed, p.f.damage != "":
		return "its timestamps jump, or some are missing"
	case t.hidden:
		return "an edit list hides some of its frames"
	case t.first != p.Zero:
		return "it starts later than the audio"
	case p.ladder.Copies() && gop > max(maxGOP, p.Settings.Segment):
		return fmt.Sprintf("its key frames are up to %v apart", gop.Round(time.Second))
	case p.ladder.Copies():
		return ""
	case gop > p.Settings.Segment*21/20:
		return fmt.Sprintf("its key frames are more than %v apart", p.Settings.Segment)
	case p.f.video.Level > 42 && info.Box() <= 1080: // only H.264 is copied beside other renditions
		return "its level is above 4.2, which devices for Full HD do not decode"
	case t.open:
		return "its GOPs are open"
	case !p.f.regular || t.shown != t.packets:
		return "its frame rate varies"
	case t.shown != p.Frames:
		return "it ends before the audio"
	case t.bitRate() > 5*ladder.UsualRate(info.Side(), info.FrameRate)/2:
		return "it has " + units.BitRate(t.bitRate())
	}
	return ""
}

// cutAtKeys lets segments start at the file's own key frames.
func (p *planner) cutAtKeys() {
	p.Cuts, p.Packets = []int64{0}, []int64{0}
	t, last := &p.f.video.timing, int64(0)
	for _, k := range t.keys {
		if frame := p.Rate.frame(k.pts - p.Zero); (frame-last)*10 >= p.Group*9 && t.end-k.pts >= shortestTail {
			p.Cuts, p.Packets, last = append(p.Cuts, frame), append(p.Packets, k.packet), frame
		}
	}
	for frame := p.Rate.frame(t.end - p.Zero); frame+p.Group <= p.Frames; frame += p.Group { // audio that goes on
		p.Cuts = append(p.Cuts, frame)
	}
}

// describe takes over the title, the tags, the chapters and the cover.
func (p *planner) describe() {
	d := p.f.Format.Tags.details()
	p.Title, p.Description, p.Tags, p.Facts = d.Title, d.Description, d.Tags, d.Facts
	zero := p.Zero
	for i, c := range p.f.Chapters[:min(len(p.f.Chapters), maxChapters)] {
		at, ok := parseSeconds(c.Start)
		if i == 0 && at < zero-time.Second { // the muxer has moved the media, and not the chapters
			zero = 0
		}
		if ok && at-zero < p.Duration {
			p.Chapters = append(p.Chapters, Chapter{max(0, at-zero), c.Tags.text("title", 200)})
		}
	}
	slices.SortStableFunc(p.Chapters, func(a, b Chapter) int { return cmp.Compare(a.Start, b.Start) })
	p.Chapters = slices.CompactFunc(p.Chapters, func(a, b Chapter) bool { return a.Start == b.Start })
	for _, s := range p.f.Streams { // Matroska may have several, of which "cover" is the upright one in full size
		if s.is("attached_pic") && (p.Poster.Cover == nil || strings.HasPrefix(strings.ToLower(s.Tags.text("filename", 20)), "cover.")) {
			p.Poster.Cover = &s.Index
		}
	}
	if p.Video == nil {
		return
	}
	for _, percent := range []time.Duration{10, 20, 35, 50, 65, 80, 92} {
		if at := p.seek(p.Duration / 100 * percent); at != nil && !p.Jumps && !slices.Contains(p.Poster.Seeks, *at) {
			p.Poster.Seeks = append(p.Poster.Seeks, *at)
		}
	}
}
