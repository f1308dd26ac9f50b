package mpd

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"weir/internal/media"
)

const (
	spliceScheme = "urn:scte:scte35:2014:xml+bin" // SCTE 214-1 section 6.7.4
	rangeScheme  = "urn:weir:daterange:2026"
)

// An event is a splice, or a date range that has none.
type event struct {
	scheme, text string
	id           uint32
	date         time.Time
	duration     time.Duration // 0: it is not known
}

// eventsOf returns the events of a listing by date. A break has one at its start, and one at its end if the encoder sent that.
func eventsOf(l *media.Listing) (all []event) {
	for i := range l.Events {
		e := &l.Events[i]
		var lasts time.Duration
		if d := cmp.Or(e.Duration, e.Planned); e.Duration == nil && !e.End.IsZero() {
			lasts = e.End.Sub(e.Start)
		} else if d != nil {
			lasts = *d
		}
		add := func(scheme, what, text string, date time.Time, duration time.Duration) {
			if text != "" {
				all = append(all, event{scheme, text, crc32.ChecksumIEEE([]byte(what+e.ID)) >> 1, millis(date), duration})
			}
		}
		out, in, command := e.SCTE35()
		add(spliceScheme, "out", base64.StdEncoding.EncodeToString(out), e.Start, lasts)
		add(spliceScheme, "in", base64.StdEncoding.EncodeToString(in), e.Start.Add(lasts), 0)
		add(spliceScheme, "command", base64.StdEncoding.EncodeToString(command), e.Start, lasts)
		if len(out)+len(in)+len(command) == 0 {
			attributes := map[string]string{"ID": e.ID}
			if e.Class != "" {
				attributes["CLASS"] = e.Class
			}
			for _, x := range e.X {
				attributes[x.Name] = strings.Trim(x.Value, `"`)
			}
			text, _ := json.Marshal(attributes) // a map of strings has no error
			add(rangeScheme, "range", string(text), e.Start, lasts)
		}
	}
	slices.SortStableFunc(all, func(a, b event) int { return a.date.Compare(b.date) })
	return all
}

// writeEvents writes the events that start in a period. Players would fire those beyond its end too. One that starts in a
// hole is at the start of the next period.
func (d *document) writeEvents(w *writer, p *period) {
	start, from, until := millis(p.Date), millis(p.Date), time.Time{}
	i := slices.Index(d.periods, p)
	if i > 0 {
		from = millis(d.periods[i-1].Date).Add(d.periods[i-1].duration())
	}
	if d.ended || i+1 < len(d.periods) {
		until = start.Add(p.duration())
	}
	all := d.tracks[0].events
	for _, scheme := range []string{spliceScheme, rangeScheme} {
		list := slices.DeleteFunc(slices.Clone(all), func(e event) bool {
			return e.scheme != scheme || e.date.Before(from) || !until.IsZero() && !e.date.Before(until)
		})
		if len(list) == 0 {
			continue
		}
		w.open("EventStream").attr("schemeIdUri", scheme).number("timescale", 1000).children()
		for _, e := range list {
			at := later(e.date, start)
			w.open("Event").number("id", int64(e.id)).number("presentationTime", at.Sub(start).Milliseconds())
			w.positive("duration", int(e.date.Add(e.duration).Sub(at).Milliseconds()))
			if scheme == rangeScheme {
				w.text("Event", e.text)
				continue
			}
			w.children()
			w.open("Signal").attr("xmlns", "http://www.scte.org/schemas/35/2016").children()
			w.open("Binary").text("Binary", e.text)
			w.close("Signal")
			w.close("Event")
		}
		w.close("EventStream")
	}
}
