package transcode

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/internal/subtitle"
	"weir/encoder/internal/teletext"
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
	name string
	f    *file
	w    *bufio.Writer // keeps the first error
	cues int
}

// addTexts adds an output for each stream of subtitles.
func (w *work) addTexts(c *command) *texts {
	x := &texts{out: w.out, files: make([][]*textFile, len(w.plan.Texts))}
	for i, t := range w.plan.Texts {
		if !w.piece.Texts {
			break
		}
		args, read := []string{"-c:s", "webvtt", "-f", "webvtt"}, x.readCues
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
	return x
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
	if c.Start = max(c.Start, fragment.Zero); c.End > c.Start && c.Text != "" {
		t.write(c.Append(nil))
		t.cues++
	}
}

func (x *texts) readCues(stream int, l Label, r io.Reader) error {
	t, err := x.create(stream, l)
	if err != nil {
		return err
	}
	return subtitle.Each(r, func(c subtitle.Cue) {
		c.Text = brackets.Replace(c.Text)
		t.add(c)
	})
}

// brackets escapes what FFmpeg leaves as it is, and what a browser would take for the beginning of a tag.
var brackets = strings.NewReplacer("<b>", "<b>", "</b>", "</b>", "<i>", "<i>", "</i>", "</i>", "<u>", "<u>", "</u>", "</u>", "<", "&lt;")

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
				r.Warnings = append(r.Warnings, fmt.Sprintf("subtitles (%s) are left out: they have no text, or the VOD title has %d already", cmp.Or(t.Title, t.Language, "no language"), maxTexts))
				if err := os.Remove(path); err != nil {
					return err
				}
				continue
			}
			if err := os.Rename(path, filepath.Join(x.out.dir, textName(len(r.Texts)))); err != nil {
				return err
			}
			r.Texts = append(r.Texts, t.textResult)
		}
	}
	return nil
}
