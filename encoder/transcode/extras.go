package transcode

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/internal/subtitle"
	"weir/internal/format/language"
	"weir/internal/format/timedtext"
	"weir/internal/protocol/api"
	"weir/playlist"
)

// maxShown bounds the cues of one segment: animated subtitles have one for each frame.
const maxShown = 1000

// subtitles cuts each WebVTT file where the video is cut.
func (a *assembly) subtitles(ctx context.Context) error {
	return a.each(func(x *Piece) bool { return x.Texts }, func(_ *Piece, r *result, dir string) error {
		for i, t := range r.Texts {
			text := &rendition{name: fmt.Sprint("subtitles-", i+1), label: t.Label}
			if err := a.cutText(ctx, text, filepath.Join(dir, textName(i))); err != nil {
				return err
			}
			a.texts = append(a.texts, text)
		}
		return nil
	})
}

func (a *assembly) cutText(ctx context.Context, r *rendition, file string) error {
	out, err := a.out.sub(r.name)
	if err != nil {
		return err
	}
	cues, err := a.cuesOf(file, r.label)
	if err != nil {
		return err
	}
	var segments []playlist.Segment
	var sizes []int64
	var shown []subtitle.Cue
	from := fragment.Zero
	// writeUntil writes the segments that end by a time. Cues come in the order in which they start.
	writeUntil := func(at time.Duration) {
		for n := len(segments); err == nil && n < len(a.spans) && from+a.spans[n] <= at; n++ {
			s, text := playlist.Segment{URI: fmt.Sprintf("%d.vtt", n), Duration: a.spans[n]}, subtitle.Whole(shown, from)
			err = cmp.Or(context.Cause(ctx), out.write(s.URI, text))
			segments, sizes, from = append(segments, s), append(sizes, int64(len(text))), from+s.Duration
			shown = slices.DeleteFunc(shown, func(c subtitle.Cue) bool { return c.End <= from })
		}
	}
	for _, c := range cues {
		c.Start, c.End = c.Start+fragment.Zero, c.End+fragment.Zero
		writeUntil(c.Start)
		if len(shown) < maxShown {
			shown = append(shown, c)
		}
	}
	writeUntil(subtitle.Open)
	if err != nil {
		return err
	}
	r.rates = measure(segments, func(i int) int64 { return sizes[i] })
	return out.write("index.m3u8", media(segments, false))
}

// cuesOf returns the cues of a piece's file that lie within the title, from its start. It warns of the others, and of a
// timecode: a muxer takes subtitles with the times that they have.
func (a *assembly) cuesOf(file string, l Label) ([]subtitle.Cue, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var read timedtext.File
	if err := subtitle.Each(f, func(c subtitle.Cue) {
		c.Start, c.End = c.Start-fragment.Zero, c.End-fragment.Zero
		read.Cues = append(read.Cues, c)
	}); err != nil {
		return nil, err
	}
	origin := read.Origin(a.length())
	if origin > 0 {
		a.warnings = append(a.warnings, fmt.Sprintf("subtitles (%s): %s", l.note(), timedtext.OriginNote(origin)))
	} else if timedtext.BeginAt(read.Cues, time.Hour) {
		a.warnings = append(a.warnings, fmt.Sprintf("subtitles (%s): %s", l.note(), timedtext.LateNote))
	}
	cues, lost := timedtext.Place(read.Cues, -origin, a.length())
	if lost != (timedtext.Loss{}) {
		a.warnings = append(a.warnings, fmt.Sprintf("subtitles (%s): %s", l.note(), lost))
	}
	return cues, nil
}

// length returns how long the title has turned out to be.
func (a *assembly) length() (d time.Duration) {
	for _, span := range a.spans {
		d += span
	}
	return d
}

// thumbnails writes thumbnails.vtt, whose cues name parts of the sprites. Their times are those of the time bar.
func (a *assembly) thumbnails() error {
	p := a.plan
	if p.Video == nil {
		return nil
	}
	out, err := a.out.sub("thumbnails")
	if err != nil {
		return err
	}
	text, sprites, length := []byte("WEBVTT\n"), 0, a.length()
	var last subtitle.Cue // lasts until the next
	err = a.each(func(x *Piece) bool { return x.Thumbnails }, func(x *Piece, r *result, dir string) error {
		frame := x.From
		for i, s := range r.Sprites {
			name := fmt.Sprintf("%d.jpg", sprites)
			if err := out.link(name, filepath.Join(dir, spriteName(i))); err != nil {
				return err
			}
			sprites++
			for n := 0; n < s.Count && p.Rate.time(frame) < length; n++ {
				last.End = p.Rate.time(frame)
				text = last.Append(text)
				at := p.Video.Thumbnail.place(n)
				last = subtitle.Cue{Start: last.End, Text: fmt.Sprintf("thumbnails/%s#xywh=%d,%d,%d,%d", name, at.Min.X, at.Min.Y, at.Dx(), at.Dy())}
				frame += p.thumbnailStep()
			}
		}
		return nil
	})
	if err != nil || sprites == 0 {
		return err
	}
	last.End = length
	return a.out.write("thumbnails.vtt", last.Append(text))
}

const chaptersName = "chapters.json"

// chapters writes them in the format of Apple's "Providing JavaScript Object Notation (JSON) chapters".
func (a *assembly) chapters() error {
	type title struct {
		Language string `json:"language"`
		Title    string `json:"title"`
	}
	type chapter struct {
		Number   int     `json:"chapter"`
		Start    float64 `json:"start-time"`
		Duration float64 `json:"duration"`
		Titles   []title `json:"titles"`
	}
	p := a.plan
	if p.Chapters == nil {
		return nil
	}
	tag := "und" // FFmpeg does not report the language of a title: that of the first audio track is the best guess
	if i := slices.IndexFunc(p.Tracks, func(t Track) bool { return t.Audio }); i >= 0 && p.Tracks[i].Language != "" {
		tag, _ = language.Tag(p.Tracks[i].Language)
	}
	list := make([]chapter, len(p.Chapters))
	for i, c := range p.Chapters {
		end := p.Duration
		if i+1 < len(list) {
			end = p.Chapters[i+1].Start
		}
		list[i] = chapter{i + 1, c.Start.Seconds(), (end - c.Start).Seconds(), []title{{tag, cmp.Or(c.Title, fmt.Sprint("Chapter ", i+1))}}}
	}
	return a.writeJSON(chaptersName, list)
}

// details writes film.json.
func (a *assembly) details() error {
	p := a.plan
	d := api.Details{Title: p.Title, Description: p.Description, Tags: p.Tags, Facts: p.Facts}
	return a.writeJSON("film.json", d.Bounded())
}

// details returns what a file's tags say of it, under the names that MP4 and Matroska have.
func (t tags) details() (d api.Details) {
	first := func(most int, names ...string) (text string) {
		for _, name := range names {
			text = cmp.Or(text, t.text(name, most))
		}
		return text
	}
	number := func(most int, names ...string) int {
		n, _ := strconv.Atoi(first(most, names...)) // 0: it has none
		return n
	}
	d.Title, d.Description = first(200, "title"), first(4000, "synopsis", "summary", "description")
	d.Tags = strings.FieldsFunc(t.text("genre", 500)+","+t.text("keywords", 500), func(r rune) bool { return r == ',' || r == ';' })
	d.Year, d.AgeRating = number(4, "date_released", "date", "year"), first(40, "law_rating")
	if rating := strings.Split(t.text("iTunEXTC", 200), "|"); len(rating) > 1 { // mpaa|PG-13|300|
		d.AgeRating = rating[1]
	}
	d.Series = first(200, "show")
	if d.Series != "" {
		d.Season, d.Episode = number(5, "season_number"), number(6, "episode_sort")
	}
	return d.Bounded()
}

func (a *assembly) writeJSON(name string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return a.out.write(name, append(text, '\n'))
}
