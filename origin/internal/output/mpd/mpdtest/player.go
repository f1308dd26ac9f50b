// Package mpdtest reads MPDs as a strict player does.
package mpdtest

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/transport/web"
)

// An MPD is what tests look at.
type MPD struct {
	Text      string    `xml:"-"`
	Type      string    `xml:"type,attr"`
	Published time.Time `xml:"publishTime,attr"`
	Duration  Duration  `xml:"mediaPresentationDuration,attr"`
	Periods   []Period  `xml:"Period"`
}

// A Period is one of an MPD.
type Period struct {
	ID              string           `xml:"id,attr"`
	Start           Duration         `xml:"start,attr"`
	Duration        Duration         `xml:"duration,attr"`
	Representations []Representation `xml:"AdaptationSet>Representation"`
}

// A Representation is one of a period.
type Representation struct {
	ID       string    `xml:"id,attr"`
	Template *segments `xml:"SegmentTemplate"`
	List     *segments `xml:"SegmentList"`
	Segments []Segment `xml:"-"`
}

type segments struct {
	Timescale uint32 `xml:"timescale,attr"`
	Offset    int64  `xml:"presentationTimeOffset,attr"`
	Init      string `xml:"initialization,attr"`
	Media     string `xml:"media,attr"`
	Number    int    `xml:"startNumber,attr"`
	Whole     string `xml:"availabilityTimeComplete,attr"`
	S         []struct {
		T *int64 `xml:"t,attr"`
		D int64  `xml:"d,attr"`
		R int    `xml:"r,attr"`
	} `xml:"SegmentTimeline>S"`
	InitURL struct {
		URL   string `xml:"sourceURL,attr"`
		Range string `xml:"range,attr"`
	} `xml:"Initialization"`
	URLs []struct {
		URL   string `xml:"media,attr"`
		Range string `xml:"mediaRange,attr"`
	} `xml:"SegmentURL"`
}

// A Segment is one that an MPD lists.
type Segment struct {
	Path, Range string
	Time        time.Duration // its media time
	Place       time.Duration // in the presentation
}

// A Duration is one that is written in seconds.
type Duration struct{ time.Duration }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (d *Duration) UnmarshalText(text []byte) (err error) {
	d.Duration, err = time.ParseDuration(strings.ToLower(strings.TrimPrefix(string(text), "PT")))
	return err
}

// A Player loads one MPD again and again.
type Player struct {
	T      *testing.T
	From   web.Handler
	Path   string
	Within time.Duration // by which the time of a segment in the MPD may differ from that in its bytes

	last    *MPD
	periods map[string]string  // what must not change, by period and representation
	seen    map[string]Segment // by period and URL
}

// Get returns the status and the body of a response. The range may be empty.
func (p *Player) Get(path, byteRange string) (int, []byte) {
	p.T.Helper()
	req := &web.Request{Method: http.MethodGet, Path: path}
	if byteRange != "" {
		req.Header.Set("Range", "bytes="+byteRange)
	}
	resp, err := p.From.Serve(p.T.Context(), req)
	if err != nil {
		resp = web.ErrorResponse(err)
	}
	defer resp.Close()
	body, err := web.ReadAll(p.T.Context(), resp.Body, 1<<30)
	if err != nil {
		p.T.Fatalf("%s: %v", path, err)
	}
	return resp.Status, body
}

// Load loads the MPD and its new segments. It fails the test unless those have the times that are stated, and the MPD
// is an update of the one before, which was loaded less than a window ago.
func (p *Player) Load() *MPD {
	p.T.Helper()
	status, text := p.Get(p.Path, "")
	m := &MPD{Text: string(text)}
	if err := xml.Unmarshal(text, m); err != nil || status != http.StatusOK {
		p.T.Fatalf("%s: %d, %v\n%s", p.Path, status, err, text)
	}
	if p.last == nil {
		p.periods, p.seen = map[string]string{}, map[string]Segment{}
	} else if p.last.Text == m.Text {
		return p.last
	} else if m.Published.Before(p.last.Published) {
		p.T.Errorf("publishTime went back from %v to %v", p.last.Published, m.Published)
	}
	tier.ValidMPD(p.T, text)
	failed := p.T.Failed()
	for i := range m.Periods {
		x := &m.Periods[i]
		if i > 0 && (m.Periods[i-1].Duration.Duration <= 0 || m.Periods[i-1].Start.Duration+m.Periods[i-1].Duration.Duration > x.Start.Duration) {
			p.T.Errorf("period %s overlaps the one before", x.ID)
		}
		if _, known := p.periods[x.ID]; !known && p.last != nil && (i == 0 || x.Start.Duration <= p.last.Periods[len(p.last.Periods)-1].Start.Duration) {
			p.T.Errorf("period %s is new, and does not follow those of the MPD before:\n%s", x.ID, p.last.Text)
		}
		p.keeps(x.ID, fmt.Sprint(x.Start))
		for j := range x.Representations {
			p.play(x, &x.Representations[j])
		}
	}
	p.last = m
	if !failed && p.T.Failed() {
		p.T.Fatalf("in %s at %v:\n%s", p.Path, time.Now().UTC(), text)
	}
	return m
}

func (p *Player) keeps(key, value string) {
	p.T.Helper()
	if was, ok := p.periods[key]; ok && was != value {
		p.T.Errorf("period %s had %s, and has %s", key, was, value)
	}
	p.periods[key] = value
}

var number = regexp.MustCompile(`\$(Number(%0\d+d)?)?\$`)

func expand(template string, n int) string {
	return number.ReplaceAllStringFunc(template, func(s string) string {
		if s == "$$" {
			return "$"
		} else if format := strings.Trim(s, "$")[len("Number"):]; format != "" {
			return fmt.Sprintf(format, n)
		}
		return fmt.Sprint(n)
	})
}

func (p *Player) resolve(ref string) string {
	u, err := url.Parse(ref)
	if err != nil || u.Scheme != "" || u.RawQuery != "" || strings.Contains(ref, " ") {
		p.T.Errorf("%q is no relative URL", ref)
		return ref
	}
	return path.Join(path.Dir(p.Path), u.Path)
}

func (p *Player) fetch(path, byteRange string) []byte {
	p.T.Helper()
	status, body := p.Get(path, byteRange)
	if status != http.StatusOK && status != http.StatusPartialContent {
		p.T.Errorf("%s: %d %s", path, status, body)
	}
	return body
}

func (p *Player) play(x *Period, r *Representation) {
	p.T.Helper()
	is := r.Template
	if is == nil {
		is = r.List
	}
	if len(is.S) == 0 { // thumbnails
		p.fetch(p.resolve(expand(is.Media, is.Number)), "")
		return
	}
	p.keeps(x.ID+" of "+r.ID, fmt.Sprint(is.Timescale, " ", is.Offset, " ", is.Init, " ", is.Media))
	raw := p.fetch(p.resolve(expand(is.Init, 0)+is.InitURL.URL), is.InitURL.Range)
	init, err := cmaf.ParseInit(raw)
	if err != nil {
		p.T.Errorf("the init segment of %s: %v", r.ID, err)
		return
	}
	var at int64
	for _, s := range is.S {
		if s.T != nil {
			at = *s.T
		}
		for range s.R + 1 {
			seg := Segment{Time: media.DurationOf(at, is.Timescale), Place: x.Start.Duration + media.DurationOf(at-is.Offset, is.Timescale)}
			if n := len(r.Segments); r.List != nil {
				seg.Path, seg.Range = p.resolve(is.URLs[n].URL), is.URLs[n].Range
			} else {
				seg.Path = p.resolve(expand(is.Media, is.Number+n))
			}
			if end := media.DurationOf(at+s.D-is.Offset, is.Timescale); end <= 0 || x.Duration.Duration > 0 && seg.Place >= x.Start.Duration+x.Duration.Duration {
				p.T.Errorf("%s lies outside its period %s", seg.Path, x.ID)
			}
			r.Segments, at = append(r.Segments, seg), at+s.D
		}
	}
	for i, s := range r.Segments {
		key := x.ID + s.Path + s.Range
		if was, ok := p.seen[key]; ok && (was.Time-s.Time).Abs() > p.Within {
			p.T.Errorf("%s was at %v, and is at %v", s.Path, was.Time, s.Time)
		} else if !ok && (i < len(r.Segments)-2 || is.Whole != "false") { // the last two may still grow
			p.seen[key] = s
			if shown := shownAt(p.fetch(s.Path, s.Range), raw, init); (shown - s.Time).Abs() > p.Within {
				p.T.Errorf("%s is listed at %v, and its bytes say %v", s.Path, s.Time, shown)
			}
		}
	}
}

// shownAt returns the earliest presentation time of a segment.
func shownAt(segment, raw []byte, init *cmaf.Init) time.Duration {
	o := cmaf.NewOutline()
	_ = o.Write(segment) // it has no time then
	at := o.Segment(init).Start + cmaf.CompositionOffset(segment, media.Timescale(init.Tracks))
	tracks, _ := cmaf.Split(raw, 0) // it was parsed before
	if i := slices.IndexFunc(tracks, func(t cmaf.Single) bool { return t.Kind == cmaf.Video && t.Shift < 0 }); i >= 0 {
		at += media.DurationOf(tracks[i].Shift, tracks[i].Timescale)
	}
	return at
}
