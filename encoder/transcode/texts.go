package transcode

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/internal/subtitle"
	"weir/encoder/internal/teletext"
	"weir/internal/format/textfile"
	"weir/internal/format/timedtext"
)

const teletextCodec = "dvb_teletext"

// longestCaption is how long a page of teletext is shown if nothing clears it.
const longestCaption = 30 * time.Second

// texts writes the subtitles of a piece: one WebVTT file for each language, in media time. A stream of teletext may
// have several, which only its packets show.
type texts struct {
	out   folder
	files [][]*textFile // by stream
}

type textFile struct {
	textResult
	name       string
	f          *file
	w          *bufio.Writer // keeps the first error
	cues       int
	unreadable int  // cues
	isCut      bool // the stream is too large to be read whole
	guess      textfile.Guess
}

// subtitles makes a piece that has only subtitles. If FFmpeg refuses them, it tries each stream alone, and leaves out
// what FFmpeg cannot read.
func (w *work) subtitles(ctx context.Context) error {
	x := w.newTexts()
	run := func(from, to int) error {
		c := w.input(nil)
		c.silent = time.Duration(w.plan.Size) * time.Microsecond // a few subtitles may all come at the end of the file, which is read at 1 MB/s or more
		for i := from; i < to; i++ {
			x.add(c, i, w.plan.Texts[i])
		}
		_, err := c.run(ctx, w.src, w.o)
		return err
	}
	if err := run(0, len(x.files)); err != nil && !errors.As(err, &refusal{}) {
		return err
	} else if err != nil {
		if err := errors.Join(os.RemoveAll(w.out.dir), os.Mkdir(w.out.dir, 0o755)); err != nil {
			return err
		}
		x = w.newTexts()
		for i, t := range w.plan.Texts {
			if err := run(i, i+1); errors.As(err, &refusal{}) {
				w.result.Warnings = append(w.result.Warnings, fmt.Sprintf("subtitles (%s) are damaged, and may lack lines: %v", t.note(), err))
			} else if err != nil {
				return err
			}
		}
	}
	return x.finish(&w.result)
}

// note names subtitles for the operator.
func (l Label) note() string { return cmp.Or(l.Title, l.Language, "no language") }

func (w *work) newTexts() *texts {
	return &texts{out: w.out, files: make([][]*textFile, len(w.plan.Texts))}
}

// addTexts adds an output for each stream of subtitles, if the piece has them.
func (w *work) addTexts(c *command) *texts {
	x := w.newTexts()
	for i, t := range w.plan.Texts {
		if w.piece.Texts {
			x.add(c, i, t)
		}
	}
	return x
}

// textFormats are those in which FFmpeg writes a codec without decoding it. Its decoders refuse what is not UTF-8, and its
// encoder of WebVTT takes the drawings and notes of ASS for words.
var textFormats = map[string]string{"subrip": "srt", "text": "srt", "ass": "ass", "webvtt": "webvtt"}

func (x *texts) add(c *command, i int, t Text) {
	args, read := []string{"-c:s", "srt", "-f", "srt"}, x.readCues
	if format := textFormats[t.Codec]; format != "" {
		args = []string{"-c:s", "copy", "-copyinkf", "-f", format}
	}
	if t.Teletext { // FFmpeg reports neither its pages nor when they are cleared
		args, read = []string{"-c:s", "copy", "-f", "mpegts", "-muxdelay", "0", "-muxpreload", "0", "-mpegts_copyts", "1"}, x.readTeletext
		args = append(args, "-map_metadata:s", fmt.Sprint("0:s:", t.Stream)) // it lists a page for each language
	}
	c.output(func(r io.Reader) error {
		err := read(i, t.Label, r)
		for _, f := range x.files[i] {
			err = f.f.finish(cmp.Or(err, f.w.Flush()))
		}
		return err
	}, append(args, "-map", fmt.Sprint("0:", t.Stream), "-output_ts_offset", seconds(fragment.Zero))...)
}

func (x *texts) create(stream int, l Label) (*textFile, error) {
	t := &textFile{textResult: textResult{Label: l}, name: fmt.Sprintf("stream-%d-%d.vtt", stream, len(x.files[stream]))}
	var err error
	if t.f, err = x.out.create(t.name); err != nil {
		return nil, err
	}
	t.w = bufio.NewWriter(t.f)
	x.files[stream] = append(x.files[stream], t)
	t.write([]byte("WEBVTT\n"))
	return t, nil
}

func (t *textFile) write(text []byte) {
	t.Bytes += int64(len(text))
	_, _ = t.w.Write(text) // Flush returns the error
}

func (t *textFile) add(c subtitle.Cue) {
	c.Start = max(c.Start, fragment.Zero)
	if c.End > c.Start && c.Text != "" {
		t.write(c.Append(nil))
		t.cues++
	}
}

func (x *texts) readCues(stream int, l Label, r io.Reader) error {
	t, err := x.create(stream, l)
	if err != nil {
		return err
	}
	file, err := io.ReadAll(io.LimitReader(r, timedtext.MaxBytes))
	t.isCut = len(file) == timedtext.MaxBytes
	if err != nil {
		return err
	}
	read, _ := timedtext.Parse(file, "", 0) // finish reports a stream without cues
	t.unreadable, t.guess = read.Unreadable, read.Guess
	for _, c := range read.Cues {
		t.add(c)
	}
	return nil
}

func (x *texts) readTeletext(stream int, l Label, pipe io.Reader) error {
	r := teletext.NewReader(pipe)
	pages, err := r.Pages()
	if err != nil {
		return unlessEOF(err)
	}
	for _, p := range pages {
		if _, err := x.create(stream, Label{Language: cmp.Or(languageCode(p.Language), l.Language), Impaired: p.Impaired}); err != nil {
			return err
		}
	}
	shown := make([]subtitle.Cue, len(pages))
	for {
		c, err := r.Next()
		if err != nil {
			for page, cue := range shown {
				x.files[stream][page].add(cue)
			}
			return unlessEOF(err)
		}
		cue := &shown[c.Page]
		if c.Text != cue.Text || c.At >= cue.End { // broadcasters repeat a page
			cue.End = min(cue.End, c.At)
			x.files[stream][c.Page].add(*cue)
			*cue = subtitle.Cue{Start: c.At, End: c.At + longestCaption, Text: c.Text}
		}
	}
}

func unlessEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// finish numbers the files that have cues, and removes the others.
func (x *texts) finish(r *result) error {
	for _, files := range x.files {
		for _, t := range files {
			path := filepath.Join(x.out.dir, t.name)
			if t.cues == 0 || len(r.Texts) == maxTexts {
				r.Warnings = append(r.Warnings, fmt.Sprintf("subtitles (%s) are left out: they have no text, or the video has %d already", t.note(), maxTexts))
				if err := os.Remove(path); err != nil {
					return err
				}
				continue
			}
			if t.unreadable > 0 {
				r.Warnings = append(r.Warnings, fmt.Sprintf("subtitles (%s): %s", t.note(), timedtext.Loss{Unreadable: t.unreadable}))
			}
			if t.guess.Line > 0 {
				r.Warnings = append(r.Warnings, fmt.Sprintf("subtitles (%s): %s", t.note(), t.guess))
			}
			if t.isCut {
				r.Warnings = append(r.Warnings, fmt.Sprintf("subtitles (%s) end early: they have more than %d MiB", t.note(), timedtext.MaxBytes>>20))
			}
			if err := os.Rename(path, filepath.Join(x.out.dir, textName(len(r.Texts)))); err != nil {
				return err
			}
			r.Texts = append(r.Texts, t.textResult)
		}
	}
	return nil
}
