package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/format/duration"
	"weir/internal/protocol/api"
)

type catalogCmd struct {
	Show      catalogShowCmd      `cmd:"" help:"Show what apps receive about a channel or video."`
	Set       catalogSetCmd       `cmd:"" help:"Change its title, image, tags or number, or hide it."`
	Reset     catalogResetCmd     `cmd:"" help:"Take back all that set has changed of it."`
	Series    catalogSeriesCmd    `cmd:"" help:"Feature a series in the viewers' app, or give it a backdrop."`
	Guide     catalogGuideCmd     `cmd:"" help:"List a channel's programmes."`
	Programme catalogProgrammeCmd `cmd:"" help:"Add a programme to a channel's EPG, or remove added ones."`
}

// askOrigin makes a request to an origin, and prints the answer as JSON or by say.
func askOrigin[A any](f *operatorFlags, e env, ask func(*api.Client) (A, error), say func(env, A) error) error {
	client, err := f.client()
	if err != nil {
		return err
	}
	a, err := ask(client)
	if err != nil {
		return err
	}
	if f.JSON {
		return printJSON(e, a)
	}
	return say(e, a)
}

// listed names a channel or film of the catalogue.
type listed struct {
	Kind string `arg:"" enum:"channel,film" help:"channel, or film for a video or an asset."`
	Name string `arg:"" help:"Its name."`
}

type catalogShowCmd struct {
	listed        `embed:""`
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *catalogShowCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Listing, error) { return a.Listing(ctx, c.Kind, c.Name) }, printListing)
}

func printListing(e env, l api.Listing) error {
	t := newTable()
	text := func(name string, s *string) {
		if s != nil && *s != "" {
			t.line(name, printable(*s))
		}
	}
	text("title", l.Title)
	text("description", l.Description)
	text("logo", l.Logo)
	text("poster", l.Poster)
	text("backdrop", l.Backdrop)
	list := func(name string, all *[]string) {
		if all != nil {
			text(name, new(strings.Join(*all, ", ")))
		}
	}
	list("tags", l.Tags)
	number := func(name string, n *int) {
		if n != nil && *n != 0 {
			t.line(name, *n)
		}
	}
	number("number", l.Number)
	number("sub_number", l.SubNumber)
	number("stream_id", l.StreamID)
	number("year", l.Year)
	text("guide_id", l.GuideID)
	text("guide_name", l.GuideName)
	if l.GuideShift != nil && *l.GuideShift != 0 {
		t.line("guide_shift", duration.Format(l.GuideShift.Duration()))
	}
	if l.Rating != nil && *l.Rating != 0 {
		t.line("rating", *l.Rating)
	}
	text("age_rating", l.AgeRating)
	text("series", l.Series)
	number("season", l.Season)
	number("episode", l.Episode)
	list("genres", l.Genres)
	list("cast", l.Cast)
	list("directors", l.Directors)
	text("released", l.Released)
	number("tmdb_id", l.TMDBID)
	if l.Adult != nil && *l.Adult {
		t.line("adult", true)
	}
	if l.Featured != nil && *l.Featured {
		t.line("featured", true)
	}
	if l.Hidden != nil && *l.Hidden {
		t.line("hidden", true)
	}
	return t.print(e.out)
}

type catalogSetCmd struct {
	listed `embed:""`

	Title       *string        `placeholder:"TEXT" help:"Its title."`
	Description *string        `placeholder:"TEXT" help:"What it is about."`
	Logo        *string        `placeholder:"URL" help:"A channel's logo."`
	Poster      *string        `placeholder:"URL" help:"A video's poster."`
	Backdrop    *string        `placeholder:"URL" help:"A wide image without text, for the viewers' app."`
	Featured    *bool          `help:"The viewers' app leads with it; --featured=false takes that back."`
	Tag         []string       `sep:"none" placeholder:"TEXT" help:"A tag, which apps show as a group; repeat it for more. These replace all tags."`
	Number      *int           `placeholder:"N" help:"A channel's number."`
	SubNumber   *int           `placeholder:"N" help:"What follows the dot in a number such as 7.1."`
	GuideID     *string        `name:"guide-id" placeholder:"ID" help:"A channel's ID in the XMLTV file."`
	GuideName   *string        `placeholder:"TEXT" help:"Its name there, if that is not its title."`
	GuideShift  *time.Duration `placeholder:"DURATION" help:"How much later it airs its programmes than that file says."`
	StreamID    *int           `name:"stream-id" placeholder:"N" help:"A channel's ID in the Xtream Codes API."`
	Year        *int           `placeholder:"N" help:"The year of a video's release."`
	Rating      *float64       `placeholder:"N" help:"Its rating, up to 10."`
	AgeRating   *string        `placeholder:"TEXT" help:"Who it is suitable for, such as PG-13."`
	Adult       *bool          `help:"It is only for adults; --adult=false takes that back."`
	Genre       []string       `sep:"none" placeholder:"TEXT" help:"A video's genre; repeat it for more."`
	Actor       []string       `sep:"none" placeholder:"NAME" help:"One of its cast; repeat it for more."`
	Director    []string       `sep:"none" placeholder:"NAME" help:"Its director; repeat it for more."`
	Released    *string        `placeholder:"DATE" help:"The day of its release, such as 2010-09-27."`
	TMDBID      *int           `name:"tmdb-id" placeholder:"N" help:"Its ID at The Movie Database."`
	Series      *string        `placeholder:"TITLE" help:"The series that it is an episode of."`
	Season      *int           `placeholder:"N" help:"Its season; 0 for a special."`
	Episode     *int           `placeholder:"N" help:"Its number in that season."`
	Hidden      *bool          `help:"Leave it out of the catalogue; --hidden=false lists it. It still plays."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (catalogSetCmd) Help() string {
	return `What is set here wins over the config file, the XMLTV file and what a video says of itself, until
weir catalog reset. It is kept in store.dir, and reaches the other origin of a pair. --tag "" removes all tags.

Examples:
  weir catalog set channel news --title "News 24" --tag News --number 1
  weir catalog set film bunny --hidden`
}

// Run implements the command.
func (c *catalogSetCmd) Run(ctx context.Context, e env) error {
	l := api.Listing{Title: c.Title, Description: c.Description, Logo: c.Logo, Poster: c.Poster, Number: c.Number, GuideID: c.GuideID, Hidden: c.Hidden, StreamID: c.StreamID,
		FactChanges: api.FactChanges{Year: c.Year, Rating: c.Rating, AgeRating: c.AgeRating, Series: c.Series, Season: c.Season, Episode: c.Episode}}
	list := func(flags []string) *[]string {
		if flags == nil {
			return nil
		}
		return new(slices.DeleteFunc(flags, func(text string) bool { return text == "" }))
	}
	l.Tags, l.Genres, l.Cast, l.Directors = list(c.Tag), list(c.Genre), list(c.Actor), list(c.Director)
	l.SubNumber, l.GuideName, l.GuideShift = c.SubNumber, c.GuideName, (*api.Seconds)(c.GuideShift)
	l.Adult, l.Released, l.TMDBID = c.Adult, c.Released, c.TMDBID
	l.Backdrop, l.Featured = c.Backdrop, c.Featured
	if l == (api.Listing{}) {
		return usageError{errors.New("nothing to set: give --title, --tag or another flag of weir catalog set --help")}
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Listing, error) { return a.EditListing(ctx, c.Kind, c.Name, l) }, printListing)
}

type catalogResetCmd struct {
	listed        `embed:""`
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *catalogResetCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Listing, error) { return a.ResetListing(ctx, c.Kind, c.Name) }, printListing)
}

type catalogGuideCmd struct {
	Channel string `arg:"" channel:"" help:"The channel."`
	Start   when   `default:"now" placeholder:"TIME" help:"From when: 2026-11-25T20:15:00Z, now, -2h (default: now)."`
	End     when   `placeholder:"TIME" help:"Until when (default: a day later)."`

	operatorFlags `embed:""`
}

// Run implements the command.
func (c *catalogGuideCmd) Run(ctx context.Context, e env) error {
	if c.End.IsZero() {
		c.End.Time = c.Start.Add(24 * time.Hour)
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Programmes, error) {
		return a.Programmes(ctx, c.Channel, c.Start.Time, c.End.Time)
	}, printProgrammes)
}

func printProgrammes(e env, a api.Programmes) error {
	if len(a.Programmes) == 0 {
		_, err := fmt.Fprintln(e.out, "No programmes in that time.")
		return err
	}
	t := newTable("START", "LENGTH", "TITLE")
	for _, p := range a.Programmes {
		if p.Subtitle != "" {
			p.Title += ": " + p.Subtitle
		}
		t.line(p.Start.UTC().Format(time.RFC3339), span(p.End.Sub(p.Start)), printable(p.Title))
	}
	return t.print(e.out)
}

type catalogProgrammeCmd struct {
	Channel     string   `arg:"" channel:"" help:"The channel."`
	Title       string   `placeholder:"TEXT" help:"The programme's title."`
	Subtitle    string   `placeholder:"TEXT" help:"The title of the episode, or who plays."`
	Category    []string `sep:"none" placeholder:"TEXT" help:"Its genre; repeat it for more."`
	Image       string   `placeholder:"URL" help:"Its image."`
	Description string   `placeholder:"TEXT" help:"What it is about."`
	Start       when     `required:"" placeholder:"TIME" help:"Its start: 2026-11-25T20:15:00Z, now, +30m."`
	End         when     `required:"" placeholder:"TIME" help:"Its end."`
	Remove      bool     `help:"Remove the programmes that were added between these times."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (catalogProgrammeCmd) Help() string {
	return `For its time the programme hides those of the config file, a schedule and the XMLTV file. It replaces
an added programme of its title that has mostly the same time, and trims the others that it overlaps.
Times before now need a "=": --start=-5m.

Examples:
  weir catalog programme news --title "Election Special" --start now --end +2h
  weir catalog programme news --remove --start now --end +2h`
}

// Run implements the command.
func (c *catalogProgrammeCmd) Run(ctx context.Context, e env) error {
	if c.Remove == (c.Title != "") {
		return usageError{errors.New("give either --title or --remove")}
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Programmes, error) {
		if c.Remove {
			return a.RemoveProgrammes(ctx, c.Channel, c.Start.Time, c.End.Time)
		}
		return a.AddProgrammes(ctx, c.Channel, api.Programme{Title: c.Title, Subtitle: c.Subtitle, Description: c.Description,
			Categories: c.Category, Image: c.Image, Start: c.Start.Time, End: c.End.Time})
	}, printProgrammes)
}

type vodRecordCmd struct {
	Channel   string        `arg:"" channel:"" help:"The channel."`
	Programme string        `required:"" placeholder:"TITLE" help:"The programme's title, or a part of it."`
	At        when          `xor:"which" placeholder:"TIME" help:"Of several, the one that is on then: 2026-11-25T20:15:00Z, now, -2h."`
	Next      bool          `xor:"which" help:"Of several, the one that is on now or comes next."`
	Asset     string        `placeholder:"NAME" help:"Name of the new asset (default: CHANNEL-TITLE-DATE-TIME)."`
	Before    time.Duration `placeholder:"DURATION" help:"Start this much earlier."`
	After     time.Duration `placeholder:"DURATION" help:"End this much later."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (vodRecordCmd) Help() string {
	return `A programme that is over is cut at once. Any other is cut when it is over, at the times that the EPG
has then, also after a restart. The channel's dvr must be longer than the programme.

Examples:
  weir vod record news --programme "Election Special"
  weir vod record news --programme weather --next --before 1m --after 5m`
}

// Run implements the command.
func (c *vodRecordCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Recording, error) {
		r, err := a.Record(ctx, api.RecordRequest{Channel: c.Channel, Programme: c.Programme, At: c.At.Time, Next: c.Next,
			Asset: c.Asset, Before: api.Seconds(c.Before), After: api.Seconds(c.After)})
		if refused, ok := errors.AsType[*api.Error](err); ok && refused.Reason == "ambiguous" {
			err = fmt.Errorf("%w\nChoose one with --at TIME or --next", err)
		}
		return r, err
	}, func(e env, r api.Recording) error {
		text := fmt.Sprintf("%s is made: %s", r.Asset, r.Path)
		if r.State == "pending" {
			text = fmt.Sprintf("%s is cut at %s, and then plays at %s", r.Asset, at(r.End.Add(r.After.Duration()), time.Now()), r.Path)
		}
		if _, err := fmt.Fprintln(e.out, text); err != nil {
			return err
		}
		return printRecordings(e, api.Recordings{Recordings: []api.Recording{r}})
	})
}

type vodRecordingsCmd struct {
	Cancel string `placeholder:"ASSET" help:"Forget this recording, which is pending or has failed."`

	operatorFlags `embed:""`
}

// Run implements the command.
func (c *vodRecordingsCmd) Run(ctx context.Context, e env) error {
	if c.Cancel == "" {
		return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Recordings, error) { return a.Recordings(ctx) }, printRecordings)
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (map[string]string, error) {
		return map[string]string{"cancelled": c.Cancel}, a.CancelRecording(ctx, c.Cancel)
	}, func(e env, _ map[string]string) error {
		_, err := fmt.Fprintln(e.out, c.Cancel+" is cancelled.")
		return err
	})
}

func printRecordings(e env, a api.Recordings) error {
	if len(a.Recordings) == 0 {
		_, err := fmt.Fprintln(e.out, "No recordings: weir vod record makes one by the EPG.")
		return err
	}
	t := newTable("ASSET", "CHANNEL", "START", "LENGTH", "TITLE", "STATE")
	for _, r := range a.Recordings {
		if r.Missing > 0 {
			r.State += ", without " + span(r.Missing.Duration()) + " that the channel did not have"
		}
		if r.Error != "" {
			r.State += ": " + r.Error
		}
		t.line(r.Asset, r.Channel, r.Start.UTC().Format(time.RFC3339), span(r.End.Sub(r.Start)), printable(r.Title), r.State)
	}
	return t.print(e.out)
}
