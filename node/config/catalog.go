package config

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // containers have no zones

	"weir/internal/base/localtime"
	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
	"weir/origin/catalog"
)

// Catalog is what apps receive about channels and videos.
type Catalog struct {
	Serve          bool            `yaml:"serve"`
	Guide          []string        `yaml:"guide" kind:"guide" words:"true" live:"true"`
	GuideEvery     time.Duration   `yaml:"guide_every" min:"1m" max:"7d" live:"true"`
	GuideLimit     Size            `yaml:"guide_limit" min:"1MiB" max:"64GiB" live:"true"`
	GuideShifts    []GuideShift    `yaml:"guide_shifts" live:"true"`
	GuideEncodings []GuideEncoding `yaml:"guide_encodings" live:"true"`
	Languages      []string        `yaml:"languages" kind:"name" words:"true" live:"true"`
	TimeZone       string          `yaml:"time_zone" kind:"text" live:"true"`
	MaxAge         time.Duration   `yaml:"max_age" min:"1s" max:"24h" live:"true"`
	URL            string          `yaml:"url" kind:"url" live:"true"`
	FetchImages    bool            `yaml:"fetch_images" live:"true"`
	Films          []FilmListing   `yaml:"films" live:"true"`
}

// A GuideShift makes all programmes of a source of the EPG later.
type GuideShift struct {
	Source string        `yaml:"source" kind:"text"`
	Shift  time.Duration `yaml:"shift" min:"-24h" max:"24h"`
}

// Shifts returns the shifts by what they name.
func (c *Catalog) Shifts() map[string]time.Duration {
	all := map[string]time.Duration{}
	for _, x := range c.GuideShifts {
		all[x.Source] = x.Shift
	}
	return all
}

// A GuideEncoding is the encoding of a source of the EPG, for its lines that are not UTF-8.
type GuideEncoding struct {
	Source   string `yaml:"source" kind:"text"`
	Encoding string `yaml:"encoding" kind:"text"`
}

// Encodings returns the standard names of the encodings by what they name.
func (c *Catalog) Encodings() map[string]string {
	all := map[string]string{}
	for _, x := range c.GuideEncodings {
		all[x.Source], _ = textfile.EncodingName(x.Encoding) // checked
	}
	return all
}

// Listing is what the catalogue says of a channel.
type Listing struct {
	Title       string        `yaml:"title" kind:"prose" live:"true"`
	Description string        `yaml:"description" kind:"prose" live:"true"`
	Logo        string        `yaml:"logo" kind:"text" live:"true"`
	Backdrop    string        `yaml:"backdrop" kind:"text" live:"true" json:",omitempty"`
	Featured    bool          `yaml:"featured" live:"true" json:",omitempty"`
	Tags        []string      `yaml:"tags" kind:"text" words:"true" live:"true"`
	Number      int           `yaml:"number" min:"0" max:"999999" live:"true"`
	SubNumber   int           `yaml:"sub_number" min:"0" max:"9999" live:"true" json:",omitempty"`
	GuideID     string        `yaml:"guide_id" kind:"text" live:"true"`
	GuideName   string        `yaml:"guide_name" kind:"prose" live:"true" json:",omitempty"`
	GuideShift  time.Duration `yaml:"guide_shift" min:"-24h" max:"24h" live:"true" json:",omitempty"`
	StreamID    int           `yaml:"stream_id" min:"0" max:"999999999" live:"true"`
	AgeRating   string        `yaml:"age_rating" kind:"text" live:"true" json:",omitempty"`
	Adult       bool          `yaml:"adult" live:"true" json:",omitempty"`
	Hidden      bool          `yaml:"hidden" live:"true"`
	Programmes  []Programme   `yaml:"programmes" live:"true"`
}

// A FilmListing is what the catalogue says of a video or asset.
type FilmListing struct {
	Name        string   `yaml:"name" kind:"name" required:"true"`
	Title       string   `yaml:"title" kind:"prose"`
	Description string   `yaml:"description" kind:"prose"`
	Poster      string   `yaml:"poster" kind:"text"`
	Backdrop    string   `yaml:"backdrop" kind:"text" json:",omitempty"`
	Featured    bool     `yaml:"featured" json:",omitempty"`
	Tags        []string `yaml:"tags" kind:"text" words:"true"`
	Hidden      bool     `yaml:"hidden"`
	Encryption  string   `yaml:"encryption" enum:"none,cbcs,cenc,cbcs-cenc,aes-128" json:",omitempty"`
}

// A Programme is on once, or on some days of each week.
type Programme struct {
	Title       string        `yaml:"title" kind:"prose" required:"true"`
	Description string        `yaml:"description" kind:"prose"`
	Subtitle    string        `yaml:"subtitle" kind:"prose" optional:"true" json:",omitempty"`
	Categories  []string      `yaml:"categories" kind:"text" words:"true" optional:"true" json:",omitempty"`
	Image       string        `yaml:"image" kind:"text" optional:"true" json:",omitempty"`
	Start       string        `yaml:"start" kind:"text" required:"true"` // a date, or a time of day
	Length      time.Duration `yaml:"length" min:"1s" max:"7d" required:"true"`
	Days        []string      `yaml:"days" enum:"mon,tue,wed,thu,fri,sat,sun" words:"true"`
}

func defaultCatalog() Catalog {
	return Catalog{Serve: true, FetchImages: true, GuideEvery: 6 * time.Hour, GuideLimit: 2 << 30, TimeZone: "UTC", MaxAge: 10 * time.Second}
}

// Zone returns the zone of times that name none.
func (c *Catalog) Zone() *time.Location {
	zone, _ := time.LoadLocation(c.TimeZone) // checked
	return cmp.Or(zone, time.UTC)
}

// Entry returns the listing as the catalogue takes it.
func (l *Listing) Entry() catalog.Listing {
	return catalog.Listing{Title: l.Title, Description: l.Description, Image: l.Logo, Tags: l.Tags, Hidden: l.Hidden, Number: l.Number, GuideID: l.GuideID, StreamID: l.StreamID,
		SubNumber: l.SubNumber, GuideName: l.GuideName, GuideShift: l.GuideShift, Facts: api.Facts{AgeRating: l.AgeRating, Adult: l.Adult},
		Backdrop: l.Backdrop, Featured: l.Featured}
}

// Over returns what a video says of itself, with what the config says in its place.
func (f *FilmListing) Over(own catalog.Listing) catalog.Listing {
	if len(f.Tags) > 0 {
		own.Tags = f.Tags
	}
	return catalog.Listing{Title: cmp.Or(f.Title, own.Title), Description: cmp.Or(f.Description, own.Description), Image: cmp.Or(f.Poster, own.Image), Tags: own.Tags, Hidden: f.Hidden,
		Facts: own.Facts, SeriesImage: own.SeriesImage, SeriesBackdrop: own.SeriesBackdrop, Backdrop: cmp.Or(f.Backdrop, own.Backdrop), Featured: f.Featured}
}

// Guide returns the programmes that overlap [from, to). Those that are on once come first, so that they win over
// weekly ones that begin with them. Those whose time summer time skips come last.
func (l *Listing) Guide(from, to time.Time, zone *time.Location) []catalog.Programme {
	var once, weekly, moved []catalog.Programme
	for _, p := range l.Programmes {
		add := func(all *[]catalog.Programme, start time.Time) {
			if end := start.Add(p.Length); start.Before(to) && end.After(from) {
				*all = append(*all, catalog.Programme{Title: p.Title, Subtitle: p.Subtitle, Description: p.Description, Categories: p.Categories,
					Image: p.Image, Start: start, End: end})
			}
		}
		t, daily, _ := parseStart(p.Start, zone) // checked
		if !daily {
			add(&once, t)
			continue
		}
		for y, m, d := from.Add(-p.Length).In(zone).Date(); ; d++ {
			start, skipped := localtime.In(time.Date(y, m, d, t.Hour(), t.Minute(), t.Second(), 0, time.UTC), zone)
			if !start.Before(to) {
				break
			}
			switch {
			case len(p.Days) > 0 && !slices.Contains(p.Days, strings.ToLower(start.Format("Mon"))):
			case skipped:
				add(&moved, start)
			default:
				add(&weekly, start)
			}
		}
	}
	return slices.Concat(once, weekly, moved)
}

// parseStart reads a date, or a time of day.
func parseStart(text string, zone *time.Location) (t time.Time, daily bool, err error) {
	for i, layout := range []string{"15:04", "15:04:05", "2006-01-02T15:04", "2006-01-02T15:04:05", "2006-01-02T15:04Z07:00", time.RFC3339} {
		if t, err := localtime.Parse(layout, strings.Replace(text, " ", "T", 1), zone); err == nil && t.Year() < 3000 {
			return t, i < 2, nil
		}
	}
	return t, false, errorf("%q is not allowed: allowed are a time of day, as 20:15, and a date, as 2026-12-31 20:15 or 2026-12-31T20:15:00+01:00", text)
}

// checkGuide checks a source of the EPG.
func checkGuide(source string) error {
	if _, isURL, err := catalog.ParseGuide(source); isURL {
		return err
	}
	return checkFile(source)
}

func isGuideURL(source string) bool {
	_, isURL, _ := catalog.ParseGuide(source)
	return isURL
}

// shownGuides returns the sources of the EPG without their secrets. A single one is no list, as in a config file.
func shownGuides(sources []string) any {
	all := make([]string, len(sources))
	for i, source := range sources {
		all[i], _, _ = catalog.ParseGuide(source)
	}
	if len(all) == 1 {
		return all[0]
	}
	return all
}

// readCatalog only looks for the files of the EPG: they may be large, and may come later.
func (c *Origin) readCatalog(s *source) {
	for _, source := range c.Catalog.Guide {
		if isGuideURL(source) {
			continue
		}
		if _, err := os.Stat(source); err != nil {
			s.warnf("catalog.guide", "%v: it is read as soon as it is there", err)
		}
	}
}

var languageCode = regexp.MustCompile(`^[A-Za-z]{2,3}([-_][A-Za-z0-9]+)*$`)

func (c *Origin) checkCatalog(s *source) {
	if _, err := time.LoadLocation(c.Catalog.TimeZone); err != nil {
		s.badf("catalog.time_zone", "%q is not a time zone: allowed are UTC and names as Europe/Berlin", c.Catalog.TimeZone)
	}
	if all := c.Catalog.Guide; len(all) > catalog.MaxGuides || len(slices.Compact(slices.Sorted(slices.Values(all)))) < len(all) {
		s.badf("catalog.guide", "allowed are up to %d files and URLs, and each of them once", catalog.MaxGuides)
	}
	c.Catalog.checkShifts(s)
	c.Catalog.checkEncodings(s)
	for _, code := range c.Catalog.Languages {
		if !languageCode.MatchString(code) {
			s.badf("catalog.languages", "%q is not the code of a language: allowed are codes as de, eng and pt-BR", code)
		}
	}
	named := map[string]bool{}
	for i, f := range c.Catalog.Films {
		key := fmt.Sprintf("catalog.films[%d]", i)
		if !channelName.MatchString(f.Name) || named[f.Name] {
			s.badf(key, "name %q is not allowed: give each video once, by its name in /vod/NAME/", f.Name)
		}
		if err := new(f.Over(catalog.Listing{})).Check(); err != nil {
			s.badf(key, "%v", err)
		}
		named[f.Name] = true
	}
	if d := c.Channels.Defaults; d.Title != "" || d.Number != 0 || d.GuideID != "" || d.StreamID != 0 {
		s.badf("channels.defaults", "title, number, guide_id and stream_id belong to one channel: give them below its name")
	}
	if d := c.Channels.Defaults; d.SubNumber != 0 || d.GuideName != "" {
		s.badf("channels.defaults", "sub_number and guide_name belong to one channel: give them below its name")
	}
	if !s.listing("channels.defaults", &c.Channels.Defaults.Listing) {
		return // all channels have inherited the mistake
	}
	numbered, identified := map[string]string{}, map[int]string{}
	for _, name := range c.Channels.unchecked(s) {
		l := c.Channels.Named[name].Listing
		s.listing("channels."+name, &l)
		number := lineup.NumberText(l.Number, l.SubNumber)
		if other := numbered[number]; l.Number != 0 && other != "" {
			s.warnf("channels."+name+".number", "channel %s has %s too: apps reach only one of them by that number", other, number)
		}
		if other := identified[l.StreamID]; l.StreamID != 0 && other != "" {
			s.badf("channels."+name+".stream_id", "channel %s has %d too: an ID names one channel", other, l.StreamID)
		}
		numbered[number], identified[l.StreamID] = name, name
	}
}

func (c *Catalog) checkShifts(s *source) {
	var names []string
	for i, x := range c.GuideShifts {
		names = append(names, x.Source)
		if x.Source == "" || x.Shift%time.Second != 0 {
			s.badf(item(shiftsKey, i), "needs a source and a shift in whole seconds, as in {source: epg.example, shift: -1h}")
		}
	}
	s.checkGuideNames(shiftsKey, names)
}

func (c *Catalog) checkEncodings(s *source) {
	var names []string
	for i, x := range c.GuideEncodings {
		names = append(names, x.Source)
		if x.Source == "" || x.Encoding == "" {
			s.badf(item(encodingsKey, i), "needs a source and an encoding, as in {source: epg.example, encoding: windows-1251}")
		} else if _, err := textfile.EncodingName(x.Encoding); err != nil {
			s.badf(item(encodingsKey, i)+".encoding", "%v", err)
		}
	}
	s.checkGuideNames(encodingsKey, names)
}

// checkGuideNames checks the names by which the items of a key mean sources of the EPG.
func (s *source) checkGuideNames(key string, names []string) {
	for i, name := range names {
		switch shown, _, _ := catalog.ParseGuide(name); {
		case name == "": // the caller has refused it
		case shown != name:
			s.badf(item(key, i), "the URL may have a secret: give its host, or write it as %s", shown)
		case slices.Index(names, name) < i:
			s.badf(item(key, i), "%s is given twice, first as %s", name, item(strings.TrimPrefix(key, "catalog."), slices.Index(names, name)))
		}
	}
}

// listing checks a channel's, and reports whether it is right.
func (s *source) listing(key string, l *Listing) (ok bool) {
	ok = true
	bad := func(key string, err error) {
		if err != nil {
			s.badf(key, "%v", err)
			ok = false
		}
	}
	bad(key, new(l.Entry()).Check())
	for i, p := range l.Programmes {
		key := fmt.Sprintf("%s.programmes[%d]", key, i)
		switch _, daily, err := parseStart(p.Start, time.UTC); {
		case p.Title == "" || p.Start == "" || p.Length == 0:
			bad(key, errorf("a programme needs title, start and length, as in {title: News, start: \"20:00\", length: 15m}"))
		case err != nil:
			bad(key+".start", err)
		case !daily && len(p.Days) > 0:
			bad(key+".days", errorf("contradicts start, which is one date: give a time of day there, as 20:15"))
		default:
			bad(key, (&catalog.Listing{Title: p.Title, Description: p.Description, Tags: p.Categories, Image: p.Image}).Check())
		}
	}
	return ok
}
