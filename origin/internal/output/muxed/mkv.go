package muxed

import (
	"cmp"
	"context"
	"html"
	"slices"

	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/origin/internal/output/matroska"
)

// A piece of Matroska has room for so many frames in a second of a track. Segments have some bytes for each frame too.
const mostVideoRate, mostAudioRate = 250, 100

// maxLeading bounds the frames that follow a key frame and are shown before it.
const maxLeading = 16

// finishMatroska lays the groups out as pieces of Matroska.
func (x *laying) finishMatroska() (_ *layout, err error) {
	var tracks []matroska.Track
	first, hasAudio := make([]int, len(x.members)), false
	for i, m := range x.members {
		first[i] = len(tracks)
		for _, s := range m.Tracks() {
			t := matroska.Track{Single: s, Default: true}
			switch about := x.about[i]; s.Kind {
			case cmaf.Audio:
				t.Name, t.Language, t.Default = about.Label, cmp.Or(m.Language, s.Language), !hasAudio
				hasAudio = true
			case cmaf.Text:
				t.Name, t.Language, t.Default, t.Forced = about.Label, m.Language, about.Default, about.Forced
			}
			tracks = append(tracks, t)
		}
	}
	var duration time.Duration
	for i := range x.parts {
		duration = max(duration, x.parts[i].Start+x.parts[i].Duration)
	}
	pieces := make([]matroska.Piece, len(x.groups))
	for i, group := range x.groups {
		pieces[i] = matroska.Piece{Start: group[0].Start, Size: roomFor(group)}
	}
	if x.head, err = matroska.Head(tracks, pieces, duration); err != nil {
		return nil, err
	}
	x.render = func(ctx context.Context, src media.Source, group []part) ([]byte, error) {
		return renderMatroska(ctx, src, group, first)
	}
	return x.finish("video/x-matroska", roomFor), nil
}

// roomFor returns the size of a group in Matroska.
func roomFor(group []part) int64 {
	size, ends := sizeOfGroup(group), group[0].Start
	for i := range group {
		p := &group[i]
		ends = max(ends, p.Start+p.Duration)
		for _, t := range p.member.Tracks() {
			rate := map[string]float64{cmaf.Video: mostVideoRate, cmaf.Audio: mostAudioRate}[t.Kind]
			size += int64(rate*p.Duration.Seconds()) * matroska.BlockBytes
		}
	}
	return size + int64(1+(ends-group[0].Start)/matroska.ClusterTime)*matroska.ClusterBytes
}

// An ordered is a block with the time by which it has its place.
type ordered struct {
	matroska.Block
	decoded time.Duration
}

// renderMatroska returns the piece of a group. first is the index in the file of each member's first track.
func renderMatroska(ctx context.Context, src media.Source, group []part, first []int) ([]byte, error) {
	var all []ordered
	for i := range group {
		p, read := &group[i], (*part).frameBlocks
		if p.text != nil {
			read = (*part).cueBlocks
		}
		more, err := read(p, ctx, src, first[p.Member])
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	if len(all) > 0 { // players that seek skip what precedes the key frame
		slices.SortStableFunc(all[1:], func(a, b ordered) int { return cmp.Compare(a.decoded, b.decoded) })
	}
	blocks := make([]matroska.Block, len(all))
	for i := range all {
		blocks[i] = all[i].Block
	}
	data, err := matroska.Clusters(matroska.Piece{Start: group[0].Start, Size: roomFor(group)}, blocks)
	return data, group[0].failure(err)
}

func (p *part) frameBlocks(ctx context.Context, src media.Source, track int) ([]ordered, error) {
	data, err := p.read(ctx, src)
	if err != nil {
		return nil, err
	}
	samples, err := p.member.Samples(data)
	restoreKeyTime(samples)
	list := make([]ordered, len(samples))
	for i, s := range samples {
		key := s.Key || p.member.Tracks()[s.Track].Kind == cmaf.Audio
		list[i].Block = matroska.Block{Track: track + s.Track, Time: media.DurationOf(s.PTS, second) + p.by, Key: key, Data: s.Data}
		list[i].decoded = media.DurationOf(s.DTS, second) + p.by
	}
	return list, p.failure(err)
}

// restoreKeyTime moves the key frame that starts a segment to the next free time, if another frame has its own. FFmpeg
// writes open GOPs so. Players of MP4 then go by the decode times, which Matroska lacks.
func restoreKeyTime(samples []cmaf.AccessUnit) {
	if len(samples) < 2 || !samples[0].Key || samples[1].Track != samples[0].Track {
		return
	}
	key, step := &samples[0], samples[1].DTS-samples[0].DTS
	isTaken := func(s cmaf.AccessUnit) bool {
		return s.Track == key.Track && max(s.PTS-key.PTS, key.PTS-s.PTS) < step/2
	}
	for range maxLeading {
		if slices.ContainsFunc(samples[1:], isTaken) {
			key.PTS += step
		}
	}
}

// cueBlocks returns the cues that start during a part, each once.
func (p *part) cueBlocks(ctx context.Context, src media.Source, track int) (list []ordered, _ error) {
	cues, err := p.readCues(ctx, src)
	from, to := p.window()
	seen := map[string]time.Duration{} // when each text has started last
	for _, c := range cues {
		if p.text.isFirst {
			c.Start = max(c.Start, from)
		}
		if at, ok := seen[c.Text]; c.Start < from || c.Start >= to || c.End <= c.Start || c.Text == "" || ok && at == c.Start {
			continue
		}
		seen[c.Text] = c.Start
		list = append(list, ordered{matroska.Block{Track: track, Time: c.Start, Duration: c.End - c.Start, Data: subRip(c.Text)}, c.Start})
	}
	return list, err
}

// subRip returns the text of a WebVTT cue with only the tags of emphasis.
func subRip(text string) []byte {
	text = tags.ReplaceAllStringFunc(text, func(tag string) string {
		m := tags.FindStringSubmatch(tag)
		if faces[m[2]] == 0 {
			return ""
		}
		return "<" + m[1] + m[2] + ">"
	})
	return []byte(html.UnescapeString(text))
}
