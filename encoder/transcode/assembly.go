package transcode

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/playlist"
)

// An assembly joins the results of a plan's pieces.
type assembly struct {
	plan     *Plan
	pieceDir func(n int) string
	o        *Options
	out      folder

	tracks   []*rendition // as in Plan.Tracks
	texts    []*rendition
	spans    []time.Duration // how long the segments of the first track last
	warnings []string
}

// A rendition is what the multivariant playlist says of a media playlist.
type rendition struct {
	name  string
	label Label
	cmaf.Track
	captions      bool
	rates, frames bitRates // of its segments, and of its I-frames
}

// Assemble makes dir the title's folder, with index.m3u8 at its top. It links the files of the pieces, which it leaves
// as they are, and returns all warnings of the plan and the pieces. It replaces dir, and after an error there is none.
func Assemble(ctx context.Context, p *Plan, pieceDir func(n int) string, dir string, o Options) (warnings []string, err error) {
	a := &assembly{plan: p, pieceDir: pieceDir, o: &o, out: folder{dir, o.Room}, warnings: slices.Clone(p.Warnings)}
	if err := a.do(ctx); err != nil {
		return nil, fmt.Errorf("%s: assemble: %w", p.Name, errors.Join(err, os.RemoveAll(dir)))
	}
	o.report(1)
	return a.warnings, nil
}

// maxWarnings bounds those of a title: a bad recording has one for each piece.
const maxWarnings = 100

func (a *assembly) do(ctx context.Context) error {
	p := a.plan
	if err := errors.Join(os.RemoveAll(a.out.dir), os.MkdirAll(a.out.dir, 0o755)); err != nil {
		return err
	}
	for n := range p.Pieces {
		r, err := checkedResult(p, n, a.pieceDir(n))
		if err != nil {
			return fmt.Errorf("%s: %w", p.Pieces[n].Name, err)
		}
		for _, w := range r.Warnings[:min(len(r.Warnings), max(0, maxWarnings-len(a.warnings)))] {
			a.warnings = append(a.warnings, tags{"": w}.text("", 300))
		}
		if r.Poster > 0 {
			if err := a.out.link(posterName, filepath.Join(a.pieceDir(n), posterName)); err != nil {
				return err
			}
		}
	}
	for track := range p.Tracks {
		if err := a.join(ctx, track); err != nil {
			return fmt.Errorf("%s: %w", p.Tracks[track].Name, err)
		}
		a.o.report(float64(track+1) / float64(len(p.Tracks)+1))
	}
	for _, step := range []func() error{func() error { return a.subtitles(ctx) }, a.thumbnails, a.chapters, a.details} {
		if err := step(); err != nil {
			return err
		}
	}
	return a.out.write("index.m3u8", a.multivariant())
}

// each calls f with the result of each piece that is wanted, in order. Only one is in memory at a time.
func (a *assembly) each(wanted func(*Piece) bool, f func(x *Piece, r *result, dir string) error) error {
	for n := range a.plan.Pieces {
		x := &a.plan.Pieces[n]
		if !wanted(x) {
			continue
		}
		r, err := readResult(a.plan, n, a.pieceDir(n))
		if err == nil {
			err = f(x, r, a.pieceDir(n))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", x.Name, err)
		}
	}
	return nil
}

// A joiner makes the folder of one track.
type joiner struct {
	rendition
	track          int
	out            folder
	init           *playlist.Map
	inits          int
	next           int64 // the decode time at which the pieces so far end
	segments, keys []playlist.Segment
	sizes          []int64
}

func (a *assembly) join(ctx context.Context, track int) (err error) {
	t := &a.plan.Tracks[track]
	j := &joiner{rendition: rendition{name: t.Name, label: t.Label}, track: track}
	if j.out, err = a.out.sub(t.Name); err != nil {
		return err
	}
	err = a.each(func(x *Piece) bool { return slices.Contains(x.Tracks, track) }, func(x *Piece, r *result, dir string) error {
		return errors.Join(context.Cause(ctx), j.add(&r.Tracks[slices.Index(x.Tracks, track)], dir))
	})
	if err != nil {
		return err
	}
	if j.inits > 1 {
		a.warnings = append(a.warnings, fmt.Sprintf("%s changes its init segment, at which some players stumble: give all machines the same FFmpeg", t.Name))
	}
	if track == 0 {
		for _, s := range j.segments {
			a.spans = append(a.spans, s.Duration)
		}
	} else if !t.Audio && len(j.segments) != len(a.spans) {
		return fmt.Errorf("it has %d segments, and %s has %d", len(j.segments), a.plan.Tracks[0].Name, len(a.spans))
	}
	j.rates = measure(j.segments, func(i int) int64 { return j.sizes[i] })
	if err := j.out.write("index.m3u8", media(j.segments, false)); err != nil {
		return err
	}
	if len(j.keys) == len(j.segments) {
		j.frames = measure(j.keys, func(i int) int64 { return j.keys[i].ByteRange.Length })
		err = j.out.write("iframes.m3u8", media(j.keys, true))
	}
	a.tracks = append(a.tracks, new(j.rendition))
	return err
}

// add appends the segments of a piece.
func (j *joiner) add(r *trackResult, dir string) error {
	before := j.inits
	if err := j.addInit(filepath.Join(dir, initName(j.track))); err != nil {
		return err
	}
	if j.inits == before && r.Start != j.next {
		return fmt.Errorf("it begins at %d ticks, and the piece before it ends at %d", r.Start, j.next)
	}
	j.next, j.captions = r.Start, j.captions || r.Captions
	for i, s := range r.Segments {
		listed := playlist.Segment{URI: fmt.Sprintf("%d.m4s", len(j.segments)), Duration: j.time(j.next+s.Ticks) - j.time(j.next), Map: j.init}
		if err := j.out.link(listed.URI, filepath.Join(dir, segmentName(j.track, i))); err != nil {
			return err
		}
		j.next += s.Ticks
		j.segments, j.sizes = append(j.segments, listed), append(j.sizes, s.Bytes)
		if s.Key > 0 {
			listed.ByteRange = &playlist.ByteRange{Length: s.Key}
			j.keys = append(j.keys, listed)
		}
	}
	return nil
}

// time rounds a decode time, so that the errors of durations do not add up.
func (j *joiner) time(ticks int64) time.Duration {
	return duration(float64(ticks) / float64(j.Timescale))
}

// addInit takes a piece's init segment, unless the one before it describes the same.
func (j *joiner) addInit(path string) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	init, err := cmaf.ParseInit(content)
	if err != nil {
		return err
	}
	t := init.Tracks[0]
	if j.init != nil && t.Timescale == j.Timescale && bytes.Equal(withoutBitRate(t.Config), withoutBitRate(j.Config)) {
		return nil
	}
	j.Track, j.init = t, &playlist.Map{URI: "init.mp4"}
	j.inits++
	if j.inits > 1 {
		j.init.URI = fmt.Sprintf("init-%d.mp4", j.inits)
	}
	return j.out.link(j.init.URI, path)
}

// withoutBitRate cuts the last box off a sample description if it is btrt, in which FFmpeg notes what a piece needed.
func withoutBitRate(config []byte) []byte {
	if at := len(config) - 16; at > 0 && bytes.HasPrefix(config[at:], []byte("btrt")) {
		return config[:at]
	}
	return config
}
