package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/format/language"
	"weir/internal/format/timedtext"
	"weir/internal/protocol/api"
)

type vodSubtitlesCmd struct {
	List   vodSubtitlesListCmd   `cmd:"" help:"List the subtitles of a video."`
	Add    vodSubtitlesAddCmd    `cmd:"" help:"Add subtitles from a file, or replace those in its language."`
	Shift  vodSubtitlesShiftCmd  `cmd:"" help:"Show subtitles earlier or later."`
	Remove vodSubtitlesRemoveCmd `cmd:"" help:"Remove subtitles."`
}

type vodSubtitlesListCmd struct {
	Name string `arg:"" help:"The video's name."`

	operatorFlags `embed:""`
}

// Run implements the command.
func (c *vodSubtitlesListCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Subtitles, error) { return a.Subtitles(ctx, c.Name) }, printSubtitles)
}

func printSubtitles(e env, a api.Subtitles) error {
	if len(a.Subtitles) == 0 {
		_, err := fmt.Fprintln(e.out, "No subtitles: weir vod subtitles add takes them from a file.")
		return err
	}
	t := newTable("ID", "NAME", "FROM", "DEFAULT", "SHIFT", "LOST CUES")
	var notes []string
	for _, s := range a.Subtitles {
		t.line(printable(s.ID), printable(s.Name), s.From, map[bool]string{true: "yes", false: "-"}[s.Default],
			s.Shift.Duration().String(), fmt.Sprint(s.Lost.BeforeStart+s.Lost.AfterEnd+s.Lost.Unreadable))
		for _, note := range s.Notes {
			notes = append(notes, printable("subtitles "+s.ID+": "+note))
		}
	}
	err := t.print(e.out)
	printWarnings(e, notes)
	return err
}

type vodSubtitlesAddCmd struct {
	Name string `arg:"" help:"The video's name."`
	File string `arg:"" help:"A file of SRT, ASS, WebVTT or another text format."`
	As   string `placeholder:"ID" help:"The language and role, such as de, en.sdh or fr.forced.default, or the ID of the subtitles to replace (default: the end of the file's name)."`

	Encoding string `placeholder:"NAME" help:"The encoding of its lines that are not UTF-8, such as windows-1250 (default: weir guesses it)."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (vodSubtitlesAddCmd) Help() string {
	return `The video is not encoded again. Players have the subtitles when they next open it.

Examples:
  weir vod subtitles add sintel Sintel.de.srt
  weir vod subtitles add sintel signs.ass --as en.forced
  weir vod subtitles add sintel Sintel.hr.srt --encoding windows-1250`
}

// Run implements the command.
func (c *vodSubtitlesAddCmd) Run(ctx context.Context, e env) error {
	if c.As == "" {
		c.As = labelOfFile(c.File)
		if c.As == "" {
			return usageError{fmt.Errorf("the name of %s does not end in a language: give one, as in --as de", c.File)}
		}
	}
	if err := checkEncoding(&c.Encoding); err != nil {
		return err
	}
	file, err := readSmallFile(c.File)
	if err != nil {
		return err
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Subtitles, error) {
		return a.SetSubtitles(ctx, c.Name, c.As, file, c.Encoding)
	}, printSubtitles)
}

// labelOfFile returns the end of a file's name from its language on, or "".
func labelOfFile(file string) (label string) {
	parts := strings.Split(strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)), ".")
	for i := range slices.Backward(parts) {
		l := language.ParseLabel(strings.Join(parts[i:], "."))
		if l.Title != "" || label != "" && l.Role() == "" { // only en.hi has more than a language before its end
			break
		}
		if l.Language != "" {
			label = strings.Join(parts[i:], ".")
		}
	}
	return label
}

// readSmallFile reads subtitles or a poster, and refuses a video that was named in their place.
func readSmallFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	file, err := io.ReadAll(io.LimitReader(f, timedtext.MaxBytes+1))
	if err == nil && (len(file) == 0 || len(file) > timedtext.MaxBytes) {
		err = fmt.Errorf("%s is empty, or has more than %d MiB", name, timedtext.MaxBytes>>20)
	}
	return file, err
}

type vodSubtitlesShiftCmd struct {
	Name    string         `arg:"" help:"The video's name."`
	ID      string         `arg:"" help:"Their ID, which weir vod subtitles list shows."`
	Earlier *time.Duration `xor:"shift" required:"" placeholder:"D" help:"Show them so much earlier than now, such as 2.5s or 1h."`
	Later   *time.Duration `xor:"shift" required:"" placeholder:"D" help:"Show them so much later than now."`
	Reset   bool           `xor:"shift" required:"" help:"Show them at the times of their file, also if weir has taken a timecode off."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (vodSubtitlesShiftCmd) Help() string {
	return `Cues that leave the video are kept, and return with the opposite shift.

Examples:
  weir vod subtitles shift sintel de --later 1.5s
  weir vod subtitles shift sintel en.forced --earlier 1h`
}

// Run implements the command.
func (c *vodSubtitlesShiftCmd) Run(ctx context.Context, e env) error {
	var shift api.SubtitleShift
	switch {
	case c.Earlier != nil:
		shift.By = new(api.Seconds(-*c.Earlier))
	case c.Later != nil:
		shift.By = new(api.Seconds(*c.Later))
	case c.Reset:
		shift.To = new(api.Seconds(0))
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Subtitles, error) { return a.ShiftSubtitles(ctx, c.Name, c.ID, shift) }, printSubtitles)
}

type vodSubtitlesRemoveCmd struct {
	Name string `arg:"" help:"The video's name."`
	ID   string `arg:"" help:"Their ID, which weir vod subtitles list shows."`

	operatorFlags `embed:""`
}

// Run implements the command.
func (c *vodSubtitlesRemoveCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Subtitles, error) { return a.SetSubtitles(ctx, c.Name, c.ID, nil, "") }, printSubtitles)
}

type vodPosterCmd struct {
	Name   string `arg:"" help:"The video's name."`
	File   string `arg:"" optional:"" help:"An image in JPEG, PNG, WebP or GIF."`
	Series bool   `help:"The name is that of a series, or its title."`
	Reset  bool   `help:"Take back the poster that was set."`

	operatorFlags `embed:""`
}

// Run implements the command.
func (c *vodPosterCmd) Run(ctx context.Context, e env) (err error) {
	if c.Reset == (c.File != "") {
		return usageError{errors.New("give either a file or --reset")}
	}
	var image []byte
	if !c.Reset {
		if image, err = readSmallFile(c.File); err != nil {
			return err
		}
	}
	type answer struct {
		Poster string `json:"poster"`
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (out answer, err error) {
		out.Poster, err = a.SetPoster(ctx, c.Name, c.Series, image)
		return out, err
	}, func(e env, a answer) error {
		_, err := fmt.Fprintln(e.out, "Poster:", dash(printable(a.Poster)))
		return err
	})
}
