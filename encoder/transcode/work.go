package transcode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"
)

// A work is the encoding of one piece.
type work struct {
	plan   *Plan
	piece  *Piece
	src    *Source
	o      *Options
	out    folder
	result result
	gains  map[int]float64 // in dB, by track
	shapes []Shape         // of its frames, from its start on; nil: FFmpeg knows them, or they are unknown
	log    *monitor        // of the latest run
}

// EncodePiece does piece n of a plan, and leaves its files in dir, which must be new or empty. After an error there
// is no dir.
func EncodePiece(ctx context.Context, p *Plan, n int, src Source, dir string, o Options) error {
	x, err := p.piece(n)
	if err != nil {
		return fmt.Errorf("%s: encode: %w", p.Name, err)
	}
	w := &work{plan: p, piece: x, src: &src, o: &o, out: folder{dir, o.Room}, result: result{Plan: p.ID, Piece: n}}
	if err := w.do(ctx); err != nil {
		return fmt.Errorf("%s: encode %s: %w", p.Name, x.Name, errors.Join(err, os.RemoveAll(dir)))
	}
	o.report(1)
	return nil
}

func (w *work) do(ctx context.Context) error {
	if err := os.MkdirAll(w.out.dir, 0o755); err != nil {
		return err
	}
	if err := w.placeShapes(ctx); err != nil {
		return err
	}
	step := w.encode
	if w.piece.Poster {
		step = w.poster
	} else if len(w.piece.Tracks) == 0 && w.piece.Texts {
		step = w.subtitles
	}
	if err := step(ctx); err != nil {
		return err
	}
	text, err := json.Marshal(&w.result)
	if err != nil {
		return err
	}
	if err := w.out.write(resultName, text); err != nil {
		return err
	}
	return w.out.sync()
}

// errLate says that FFmpeg's first frame came after the piece's first: the index of a file may be wrong, and a frame
// that is marked as a key frame may be none.
var errLate = errors.New("the first frames of the piece cannot be decoded")

// encode runs FFmpeg, and again from further back if it started too late.
func (w *work) encode(ctx context.Context) (err error) {
	if err := w.measureLoudness(ctx); err != nil {
		return err
	}
	seeks := []*time.Duration{w.piece.Seek}
	if at := w.piece.Seek; at != nil {
		if *at-time.Minute > w.plan.Zero {
			seeks = append(seeks, new(*at-time.Minute))
		}
		seeks = append(seeks, nil)
	}
	for _, seek := range seeks {
		if err = w.run(ctx, seek); !errors.Is(err, errLate) {
			return err
		}
		if err := errors.Join(os.RemoveAll(w.out.dir), os.Mkdir(w.out.dir, 0o755)); err != nil {
			return err
		}
	}
	return w.blame(err)
}

// blame names the cause of an output that differs from the plan. The probe has read all of the file, so the file is
// the cause only if FFmpeg has found fault with it.
func (w *work) blame(err error) error {
	if w.log.faulted || w.log.damage != "" {
		return bad("%w: the file is damaged, or has changed", err)
	}
	return fmt.Errorf("%w, although FFmpeg %s finds no fault in the file: try another FFmpeg (encoder.ffmpeg), "+
		"and report this as a bug of weir", err, w.o.Tools.Version)
}

// input returns a command that puts the file on the title's clock.
func (w *work) input(seek *time.Duration) *command {
	threads := strconv.Itoa(w.o.Threads)
	c := &command{program: w.o.Tools.Program, size: w.plan.Size, before: []string{"-nostdin", "-nostats", "-threads", threads}}
	if w.o.Threads > 0 {
		c.before = append(c.before, "-filter_complex_threads", threads, "-filter_threads", threads)
	}
	if w.plan.Jumps {
		c.before = append(c.before, "-dts_delta_threshold", seconds(longestStep))
	} else {
		c.before = append(c.before, "-copyts", "-itsoffset", seconds(-w.plan.Zero))
	}
	if seek != nil {
		c.before = append(c.before, "-noaccurate_seek", "-seek_timestamp", "1", "-ss", seconds(*seek))
	}
	return c
}

func (w *work) run(ctx context.Context, seek *time.Duration) error {
	c := w.input(seek)
	log := newMonitor(w.plan, w.piece)
	w.log, c.line = log, log.line
	w.result = result{Plan: w.result.Plan, Piece: w.result.Piece, Tracks: make([]trackResult, len(w.piece.Tracks))}
	if err := w.addTracks(c); err != nil {
		return err
	}
	texts := w.addTexts(c)
	if seek == nil { // FFmpeg first decodes all before the piece, at a twentieth of real time or faster
		c.silent = 20 * w.plan.Rate.time(w.piece.From)
	}
	_, err := c.run(ctx, w.src, w.o)
	if err != nil && !errors.As(err, &refusal{}) && !errors.Is(err, errNoFrames) {
		return err
	}
	if encodes := slices.ContainsFunc(w.piece.Tracks, w.encodesVideo); encodes && log.first != 0 && (err == nil || errors.Is(err, errNoFrames)) {
		return errLate
	}
	if log.damage != "" {
		if !w.plan.Settings.AcceptDamage {
			return damaged(log.damage)
		}
		w.result.Warnings = append(w.result.Warnings, "the file is damaged "+log.damage)
	}
	if err != nil {
		return err
	}
	if err := texts.finish(&w.result); err != nil {
		return err
	}
	return w.check()
}

func (w *work) encodesVideo(track int) bool {
	return !w.plan.Tracks[track].Audio && !w.plan.Tracks[track].Copied
}

// check compares what FFmpeg has made with the plan: FFmpeg takes many failures for the end of the file.
func (w *work) check() error {
	p := w.plan
	for i, track := range w.piece.Tracks {
		t, r := &p.Tracks[track], &w.result.Tracks[i]
		has, wanted, slack := p.Rate.time(r.Samples), p.Rate.time(w.piece.To-w.piece.From), time.Duration(0)
		if t.Audio || t.Copied {
			has, slack = r.duration, 2*endSlack+2*audioSlack
		}
		if !t.Audio && t.Copied {
			wanted = p.Rate.time(p.Video.Last + 1)
			has = min(has, wanted) // a last frame may be shown for long
		}
		if p.Jumps {
			slack = 5*time.Second + wanted/20
		}
		if (has - wanted).Abs() > slack {
			const ms = time.Millisecond
			return w.blame(fmt.Errorf("%s lasts %v and not %v", t.Name, has.Round(ms), wanted.Round(ms)))
		}
	}
	return nil
}
