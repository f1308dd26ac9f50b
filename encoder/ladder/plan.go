package ladder

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/watermark"
	"weir/internal/format/cmaf"
)

// Settings are how to encode.
type Settings struct {
	Codec   string // h264, hevc, av1
	Preset  string // of the software encoder
	Tune    string // likewise; "": none
	Segment time.Duration
	Chunk   time.Duration
	Skip    time.Duration // of the source, which is decoded and not encoded
	Tools   *ffmpeg.Tools

	QuickStart bool // a viewer may be waiting: the first GOP that is encoded lasts a second at most
	Slate      bool // the source only stands in for others, and adds no rendition to theirs
	Rank       int  // of the source among the channel's inputs; 0: it is the preferred one
	Published  Published

	Audio     []Selection // nil: all tracks are published
	FieldRate bool        // each field of interlaced video that is encoded becomes a frame

	Marker *watermark.Marker // has the key and the first pattern of the watermark; nil: the video gets none

	NoBrowsers bool // ladder: copy copies video that only browsers cannot play
	Thrift     Thrift
	Barred     bool // the thrift is not for lack of room: FFmpeg has failed, or was too slow
}

// remedy returns what ends the thrift.
func (s *Settings) remedy() string {
	if s.Barred {
		return "see in the log why FFmpeg could not encode it"
	}
	return "give weir the room to encode it (encoder.capacity)"
}

// A Thrift is what ladder: copy does without, because the machine has no room to encode it. The channel stays on air.
type Thrift int

// Each includes those before it.
const (
	NoThrift    Thrift = iota
	CopiesVideo        // also if browsers cannot play it
	LeastAudio         // the two tracks of a pair are each only in their own codec's group
)

// Published is what a channel's viewers play already. They cannot go on without it, whatever the next source has.
type Published struct {
	Height    int  // of the best video rendition; 0: none, or only a slate's
	AudioOnly bool // its sources have had no video
	Audio     bool
	Dolby     string // AC3 or EAC3; "": neither
	Plan      *Plan  // of the last source that was no slate; nil: there was none
	Model     *Plan  // whose video a backup is fitted to; nil: the next source chooses its own
}

// With returns what is published once a plan is on air.
func (was Published) With(p *Plan, slate bool) Published {
	for _, t := range p.Tracks {
		was.Audio = was.Audio || t.Kind == "audio"
		if t.Codec == AC3 || t.Codec == EAC3 {
			was.Dolby = t.Codec
		}
	}
	if !slate {
		was.Height = max(was.Height, p.Tracks[0].Height)
		was.AudioOnly, was.Plan = was.Height == 0, p
		if !p.fitted {
			was.Model = p
		}
	}
	return was
}

// A Track is one that FFmpeg makes: in this order.
type Track struct {
	Name     string
	Title    string // of audio, for menus: starts with its language
	Named    bool   // the title is the operator's instead
	Kind     string // video or audio
	Height   int
	Place    int // of video in the multivariant playlist; of equal places, the better rendition comes first
	Rate     int64
	Buffer   int64 // of video on demand that is encoded to a quality: the bits by which it may exceed Rate, its cap
	Language string
	Role     cmaf.Role
	Codec    string // of audio
	Copied   bool
	Captions bool
	Source   int // which of the source's tracks of its kind it is made of

	side string // of audio, as in Selection
}

// A Plan is what is made of a source.
type Plan struct {
	Tracks    []Track
	Args      []string      // of FFmpeg, which reads the source from pipe:0; nil: all tracks are copied, and none is needed
	Encoder   string        // FFmpeg's name of the video encoder; "": no video is encoded
	Skipped   time.Duration // of the source
	Notes     []string      // for the operator: where the result differs from what the ladder requests, and why
	Inventory []string      // for the operator: each track of the source, and what becomes of it

	Cost       float64 // an estimate of the processor time, in percent of a core
	SourceRate float64 // frames a second above which the source needs a new plan; 0: it never does
	Silent     bool    // FFmpeg generates the audio, and may go on with that for a moment after the source has ended

	// Marker has the pictures that FFmpeg reads from pipe:4. It then makes a twin of each track of video, behind Tracks.
	// nil: the video has no watermark.
	Marker *watermark.Marker

	source  *Media  // as it is encoded
	frames  []frame // of the video tracks
	rank    int     // as in Settings
	fitted  bool    // it has the video of a preferred source's plan
	crosses bool    // each track of a pair is in both groups of audio
}

// ErrNoVideo is the error for a source without video where the channel needs it.
var ErrNoVideo = errors.New("the source has no video: check the input, or set ladder: audio for a radio channel")

// New returns the plan for a source, or why the ladder cannot be made of it.
func New(l *Ladder, m *Media, s *Settings) (*Plan, error) {
	p := &plan{l: l, m: m, s: s}
	switch video := m.Video; {
	case l.audio, s.Slate && s.Published.AudioOnly, l.copy && video == nil && s.Published.Height == 0:
		if len(m.Audio) == 0 {
			return nil, errors.New("the source has no audio, and the channel's ladder no video: check the input")
		}
	case video == nil:
		return nil, ErrNoVideo
	case !l.copy:
		p.splitFields()
		p.planVideo()
		p.keepVideo()
	case !video.isPlayed():
		p.note("the source has video of codec %s, which no HLS player plays: it is encoded in H.264, not copied", video.Codec)
		p.convertVideo()
	case video.Obstacle != "" && s.Marker == nil:
		p.planForBrowsers()
	default:
		p.addCopy(video.Side())
	}
	if s.Marker != nil {
		p.encodeCopy()
	}
	p.audio = p.selectAudio()
	p.planAudio()
	if s.Tools.DropsCaptions {
		p.dropCaptions()
	}
	for i, t := range p.tracks {
		if l.copy && t.Copied {
			p.tracks[i].Rate = 0 // the origin measures it
		}
	}
	out := &Plan{Tracks: p.tracks, Silent: p.silence, frames: p.frames, rank: s.Rank, fitted: p.fitted, crosses: p.crosses}
	out.source = &Media{Video: p.m.Video, Audio: p.audio}
	if out.frames == nil {
		out.frames = p.ownFrames()
	}
	out.Cost = p.cost(out.frames)
	if p.isMarked() {
		out.Marker = p.marker()
	}
	if p.silence && l.copy {
		out.source = &Media{Video: p.m.Video, Audio: []AudioInfo{p.silentFormat()}}
	}
	if !s.Slate {
		out.Notes = p.notes
		out.Inventory = p.inventory(m)
	}
	if slices.ContainsFunc(p.tracks, func(t Track) bool { return t.Kind == "video" && !t.Copied }) {
		out.Encoder = s.Tools.Encoder(s.Codec)
		out.SourceRate = p.sourceRate()
	}
	// A stream's segments are cut by its video, or else by its first audio track, so that has to be published.
	dropsLeader := p.tracks[0].Kind != "video" && (m.Video != nil || p.tracks[0].Source > 0)
	if dropsLeader || slices.ContainsFunc(p.tracks, func(t Track) bool { return !t.Copied }) {
		out.Args, out.Skipped = p.build()
	}
	return out, nil
}

type plan struct {
	l *Ladder
	m *Media
	s *Settings

	tracks  []Track
	audio   []AudioInfo // that is selected
	silence bool        // is generated, since the source has no audio
	crosses bool        // as in Plan
	fields  bool        // each field becomes a frame
	notes   []string

	// Where it keeps the format that viewers play.
	frames       []frame // of the video tracks; nil: they follow from the source's
	statesColour bool
	timescale    uint32 // of the video; 0: the usual one, whatever the source and its rate
	fitted       bool   // as in Plan
}

func (p *plan) note(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

// planVideo chooses the video renditions: none higher than the source.
func (p *plan) planVideo() {
	video := p.m.Video
	own := max(2, min(video.shown())) // portrait video is as wide as others are high
	top := p.l.Top()
	if p.s.Slate {
		top = cmp.Or(p.s.Published.Height, top)
	}
	p.planSource(own, top)
	for _, r := range p.l.rungs {
		p.add(min(r.height, top, own) &^ 1)
	}
	if p.needsFloor() && p.cardTakesFloor() {
		p.addEncoded(floorHeight, floorRate)
	}
	p.placeVideo()
}

// planForBrowsers plans the one rendition of video that apps can play, and browsers cannot.
func (p *plan) planForBrowsers() {
	const unplayed = "IPTV apps play this video, but browsers and the viewers' app may not, because %s: have the source send 8-bit 4:2:0 in closed GOPs, or %s"
	switch video := p.m.Video; {
	case p.s.NoBrowsers:
		p.note(unplayed, video.Obstacle, "turn encode_for_browsers on")
		p.addCopy(video.Side())
	case p.s.Thrift >= CopiesVideo:
		p.note(unplayed, video.Obstacle, p.s.remedy())
		p.addCopy(video.Side())
	default:
		p.note("browsers cannot start to play the video, because %s: it is encoded, not copied (encode_for_browsers)", video.Obstacle)
		p.convertVideo()
	}
}

// convertVideo plans one rendition in place of a copy.
func (p *plan) convertVideo() {
	p.splitFields()
	height := min(max(2, p.m.Video.Side()), 1080) &^ 1
	p.addEncoded(height, p.l.rate(height, p.usual))
}

// planSource adds the source's video as it is, if the ladder requests that and players can play it.
func (p *plan) planSource(own, top int) {
	if own < top {
		p.note("the ladder specifies %dp, but the source has %dp, and is not scaled up", top, own)
	}
	if p.l.source && own <= top && p.s.Codec == "h264" {
		if why := p.m.Video.whyEncoded(); why != "" {
			p.note("the top of the ladder is encoded, not copied from the source: %s", why)
		} else {
			p.addCopy(own)
		}
	}
}

// addCopy adds the source's video as it is.
func (p *plan) addCopy(height int) {
	p.tracks = append(p.tracks, Track{Name: strconv.Itoa(height) + "p", Kind: "video", Height: height, Copied: true, Captions: p.m.Video.Captions, Rate: p.l.rate(height, p.usual)})
}

// add adds a rendition, unless there is one of that height. One of the source's own height, which the ladder does not
// have, takes the place of those that are hardly lower.
func (p *plan) add(height int) {
	for _, t := range p.tracks {
		asked := slices.ContainsFunc(p.l.rungs, func(r rung) bool { return r.height == t.Height })
		if t.Height == height || !asked && height*10 > t.Height*9 {
			return
		}
	}
	p.addEncoded(height, p.l.rate(height, p.usual))
}

func (p *plan) addEncoded(height int, rate int64) {
	p.tracks = append(p.tracks, Track{Name: strconv.Itoa(height) + "p", Kind: "video", Height: height, Rate: rate, Captions: p.m.Video.Captions && p.s.Codec == "h264"})
}

// dropCaptions declares no closed captions in the video that is encoded, so that menus offer none.
func (p *plan) dropCaptions() {
	dropped := false
	for i, t := range p.tracks {
		if t.Captions && !t.Copied {
			p.tracks[i].Captions, dropped = false, true
		}
	}
	if dropped {
		p.note("the encoded renditions have no closed captions, which this FFmpeg's %s cannot write: install FFmpeg 7.1 or later, or set encoder.hardware: off", p.s.Tools.Encoder(p.s.Codec))
	}
}

// usual is the bit rate of a height where the ladder has none.
func (p *plan) usual(height int) float64 {
	return float64(UsualRate(height, p.m.Video.frames())) * need(p.s.Codec)
}
