package muxed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/language"
	"weir/internal/format/timedtext"
	"weir/internal/media"
)

const (
	maxSubtitles = 32 // tracks of a file
	// A WebVTT file that is longer is read before the first byte, as its size says little of one fragment. Shorter
	// ones are many, and are read while they are sent.
	longText = time.Minute
	// FFmpeg writes a cue only into the file in which it starts, so a fragment also reads those from so far before it.
	textReach = 10 * time.Second
	// These bound what a long file can become.
	maxCueFragments = 64
	maxFragmentCues = 1000
)

// A textPart is the subtitles of one track during a segment of the video. Its size is an upper bound.
type textPart struct {
	cues    []timedtext.Cue // of long files, with times in the file
	files   []textFile      // the short ones, in their order
	isFirst bool            // of its track
}

// A textFile is a WebVTT segment.
type textFile struct {
	location media.Location
	size     int64
	start    time.Duration // as it is listed, from the track's start
	end      time.Duration
	by       time.Duration // its times are moved
}

// subtitlesOf returns the subtitles of the variants that have a track.
func subtitlesOf(p *media.Presentation, track string) (list []media.Alternative) {
	for _, a := range p.Alternatives {
		goesWith := func(v media.Variant) bool { return v.Track == track && v.Subtitles == a.Group }
		isSame := func(b media.Alternative) bool { return a.Track == b.Track }
		if a.Kind == media.Subtitles && a.Track != "" && slices.ContainsFunc(p.Variants, goesWith) && !slices.ContainsFunc(list, isSame) {
			list = append(list, a)
		}
	}
	return list[:min(len(list), maxSubtitles)]
}

// addText adds a track of subtitles, with a part for each of the video's, which have their times in the file. So a player
// finds them wherever it seeks to. It leaves out a track that is not clear WebVTT.
func (x *laying) addText(ctx context.Context, a media.Alternative, video []part) error {
	l, _, err := x.sel.List(ctx, a.Track, media.Query{})
	if err != nil {
		return err
	}
	for s := range l.Segments.All() {
		if s.Init != nil || s.Tags.Encrypted() {
			return nil
		}
	}
	member := cmaf.NewTextMember(cmaf.TimedText{Language: language.Code(a.Language), Name: a.Label, Default: a.Default, Forced: a.Forced})
	parts := make([]part, len(video))
	for i, v := range video {
		parts[i] = part{Piece: v.Piece, track: a.Track, member: member, text: &textPart{isFirst: i == 0}}
		p := &parts[i]
		p.Member, p.Size = len(x.members), cmaf.TextFragmentBytes+cmaf.TextSampleBytes
		if i+1 < len(video) { // no time is left between two
			p.Duration = min(video[i+1].Start-v.Start, v.Duration+time.Second)
		}
	}
	var listed time.Duration
	for s := range l.Segments.All() {
		f := textFile{location: locationOf(&s), start: listed, end: listed + s.Duration}
		listed = f.end
		on := x.periods[s.Timeline]
		if s.Gap || on == nil {
			continue
		}
		f.by = on.starts - on.zero
		if s.Duration > longText {
			err = x.addLongText(ctx, parts, f)
		} else {
			err = x.addShortText(ctx, parts, f)
		}
		if err != nil && !isFaulty(err) {
			return err
		}
	}
	x.members, x.about = append(x.members, member), append(x.about, a)
	x.parts = append(x.parts, parts...)
	return nil
}

// during returns the parts that have some of the time between two others.
func during(parts []part, from, to time.Duration) []part {
	parts = parts[sort.Search(len(parts), func(i int) bool { return parts[i].Start+parts[i].Duration > from }):]
	return parts[:sort.Search(len(parts), func(i int) bool { return parts[i].Start >= to })]
}

// addShortText reads no text. Twice the size of a file holds its cues: their times take more room there than in samples.
func (x *laying) addShortText(ctx context.Context, parts []part, f textFile) (err error) {
	if f.size, err = x.sizeOf(ctx, &part{track: parts[0].track, location: f.location}); err != nil {
		return err
	}
	fmt.Fprintln(x.sum, f.location)
	parts = during(parts, f.start, f.end+textReach)
	for i := range parts {
		parts[i].text.files = append(parts[i].text.files, f)
		parts[i].Size += 2 * f.size
	}
	return nil
}

func (x *laying) addLongText(ctx context.Context, parts []part, f textFile) error {
	text, err := media.Read(ctx, x.sel.Whole, parts[0].track, f.location)
	if err != nil {
		return err
	}
	x.sum.Write(text)
	cues, _ := f.cues(text, f.start, f.end+textReach)
	for _, c := range cues {
		shown := during(parts, c.Start, c.End)
		for i := range shown[:min(len(shown), maxCueFragments)] {
			if p := &shown[i]; len(p.text.cues) < maxFragmentCues {
				p.text.cues = append(p.text.cues, c)
				p.Size += 2 * int64(len(c.Text)+4*cmaf.TextSampleBytes)
			}
		}
	}
	return nil
}

// cues returns those of the file's text between two times of the whole, with such times. repeats says that the text also
// has the cues which start before the file does.
func (f *textFile) cues(text []byte, from, to time.Duration) (list []timedtext.Cue, repeats bool) {
	s := timedtext.ReadSegment(string(text), from-f.by-time.Millisecond, to-f.by)
	for i := range s.Cues {
		c := &s.Cues[i]
		c.Start, c.End = (c.Start + f.by).Round(time.Millisecond), (c.End + f.by).Round(time.Millisecond)
	}
	return s.Cues, s.Mapped
}

// window returns the time of a part with subtitles, in whole milliseconds.
func (p *part) window() (from, to time.Duration) {
	from = p.Start.Truncate(time.Millisecond)
	return from, max((p.Start + p.Duration).Truncate(time.Millisecond), from+time.Millisecond)
}

// readCues returns the cues that are shown during a part, by their start. Several files may have the same.
func (p *part) readCues(ctx context.Context, src media.Source) ([]timedtext.Cue, error) {
	from, to := p.window()
	cues := slices.Clone(p.text.cues)
	for _, f := range slices.Backward(p.text.files) {
		text, err := media.Read(ctx, src, p.track, f.location)
		if err != nil {
			return nil, fmt.Errorf("read %s/%s: %w", p.track, f.location.Name, err)
		}
		more, repeats := f.cues(text, from, to)
		cues = append(more, cues...)
		if repeats && f.start <= from {
			break
		}
	}
	slices.SortStableFunc(cues, func(a, b timedtext.Cue) int { return cmp.Compare(a.Start, b.Start) })
	return cues, nil
}

// textFragment returns a part with subtitles as MP4.
func (p *part) textFragment(ctx context.Context, src media.Source) ([]byte, error) {
	cues, err := p.readCues(ctx, src)
	if err != nil {
		return nil, err
	}
	from, to := p.window()
	cues = within(cues, from, to)
	data, err := p.member.TextFragment(from, overlapping(cues, from, to), p.Size)
	if errors.Is(err, cmaf.ErrNoRoom) {
		return p.member.TextFragment(from, inTurn(cues, from, to), p.Size)
	}
	return data, err
}

// within returns cues that are cut to whole milliseconds between two times. One that several files have is left once.
func within(cues []timedtext.Cue, from, to time.Duration) (list []timedtext.Cue) {
	last := map[string]int{}
	for _, c := range cues {
		c.Start, c.End = max(from, c.Start), min(to, c.End)
		if i, ok := last[c.Text]; ok && c.Start <= list[i].End {
			list[i].End = max(list[i].End, c.End)
		} else if c.Start < c.End && len(list) < maxFragmentCues {
			last[c.Text], list = len(list), append(list, c)
		}
	}
	return list
}
