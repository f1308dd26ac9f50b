package browse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"weir/internal/format/agerating"
	"weir/internal/format/plaintext"
	"weir/internal/protocol/catchup"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// These are seconds.
const (
	hour          = 3600
	defaultWindow = 3 * hour
	maxWindow     = 25 * hour // a day on which the clocks go back
)

// maxGrid is how many programmes the rows of a grid share.
const maxGrid = 20_000

var errNoProgramme = &web.Error{Status: http.StatusNotFound, Reason: "no_such_programme", Err: errors.New("the EPG has nothing on this channel at that time")}

func (v *view) grid(q query) (any, error) {
	from := q.number("from", v.now-v.now%(hour/2))
	to := q.number("to", from+defaultWindow)
	if to <= from || to > from+maxWindow {
		return nil, badRequest("to must be after from, by at most %d hours", maxWindow/hour)
	}
	name := q.Get("channel")
	all := v.filter(v.channels, v.inGenre(q.Get("group")), func(x *item) bool { return name == "" || x.name == name })
	page, offset := q.page(all)
	g := viewerapi.Grid{Total: len(all), Offset: offset, From: from, To: to, Rows: []viewerapi.GridRow{}}
	for _, channel := range page {
		row := viewerapi.GridRow{Channel: v.titleOf(channel), Programmes: []viewerapi.Programme{}}
		for _, s := range first(v.guide.after(channel, from), maxGrid/len(page)) {
			if int64(s.start) >= to {
				break
			}
			row.Programmes = append(row.Programmes, v.programmeOf(channel, s))
		}
		g.Rows = append(g.Rows, row)
	}
	return g, nil
}

func (v *view) broadcast(q query) (any, error) {
	channel := v.find(viewerapi.Live + "/" + q.Get("channel"))
	if channel == nil {
		return nil, errNoTitle
	}
	at := q.number("at", v.now)
	slots := v.guide.after(channel, at)
	if len(slots) == 0 || int64(slots[0].start) > at {
		return nil, errNoProgramme
	}
	return &viewerapi.Broadcast{Channel: v.titleOf(channel), Programme: v.programmeOf(channel, slots[0])}, nil
}

func (v *view) nowAndNext(channel *item) (now, next *viewerapi.Programme) {
	if !v.isOnAir(channel) {
		return nil, v.openingOf(channel)
	}
	slots := v.guide.after(channel, v.now)
	if len(slots) > 0 && int64(slots[0].start) <= v.now {
		now = new(v.programmeOf(channel, slots[0]))
		slots = slots[1:]
	}
	if len(slots) > 0 {
		next = new(v.programmeOf(channel, slots[0]))
	}
	return now, next
}

func (v *view) programmeOf(channel *item, s slot) viewerapi.Programme {
	p := viewerapi.Programme{Title: cmp.Or(channel.entry.Title, channel.name), Start: int64(s.start), End: int64(s.end)}
	age := v.ageOf(channel, s)
	p.Adult, p.Locked = age == agerating.Adult, v.locks(age)
	if p.Locked {
		return p
	}
	v.addContent(&p, channel, s)
	switch {
	case !v.replays(channel, s):
	case p.End > v.now:
		p.URL = fmt.Sprintf("%s@%d/index.m3u8", channel.entry.Dir, startOver(channel, s))
	default:
		p.URL = channel.entry.Dir + catchup.Span(p.Start, p.End-p.Start) + "index.m3u8"
	}
	return p
}

// addContent says what a programme shows. One whose title is only markup keeps that of its channel.
func (v *view) addContent(p *viewerapi.Programme, channel *item, s slot) {
	c, texts := v.guide.contents[s.content], &v.guide.texts
	p.Title = cmp.Or(texts.of(c.title), p.Title)
	if c.subtitle != c.title {
		p.Subtitle = texts.of(c.subtitle)
	}
	if c.categories != 0 {
		p.Categories = strings.Split(texts.of(c.categories), listSeparator)
	}
	if v.of.ProgrammeImages && c.image != (lineup.ImageDigest{}) {
		p.Image = lineup.ProgrammeImage{Channel: lineup.ChannelSum(channel.name), At: s.start, Digest: c.image}.Path()
	}
}

// ageOf returns the age of a programme, or 0. The lineup has the ratings of XMLTV only for some days.
func (v *view) ageOf(channel *item, s slot) int {
	return max(channel.entry.Stricter.During(int64(s.start), int64(s.end)), int(v.guide.contents[s.content].age))
}

// locks reports whether the viewers are too young for an age.
func (v *view) locks(age int) bool { return v.viewer.AgeLimit != nil && age > *v.viewer.AgeLimit }

// replays reports whether a channel's catch-up reaches back to the start of a programme. Of one that is over, it is
// enough that the end was recorded. One that runs may lack what its feed was late.
func (v *view) replays(channel *item, s slot) bool {
	ago := v.now - int64(s.start)
	since, end := channel.entry.Recorded, int64(s.end)
	recorded := end > since && (end <= v.now || since-int64(s.start) <= lateStart)
	if e := channel.entry.Event; e != nil {
		recorded = end > since && !(e.NoReplay && end <= v.now)
	}
	return ago >= 0 && ago < channel.entry.CatchUp && recorded
}

// describe adds the descriptions of programmes to a response about one channel. The guide lacks them, since those of all
// channels would take a gigabyte.
func (s *Server) describe(ctx context.Context, body any) {
	switch b := body.(type) {
	case *viewerapi.Broadcast:
		s.addDescriptions(ctx, b.Channel.Name, &b.Programme)
	case *viewerapi.Details:
		if b.Now != nil || b.Next != nil {
			s.addDescriptions(ctx, b.Name, b.Now, b.Next)
		}
	}
}

func (s *Server) addDescriptions(ctx context.Context, channel string, to ...*viewerapi.Programme) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*patience) // the result is for other viewers, too
	defer cancel()
	all, _ := s.opts.Source.Programmes(ctx, channel) // the response does without, and the edge reports an origin that fails
	for _, known := range all {
		for _, p := range to {
			if p != nil && !p.Locked && p.Description == "" && p.Start == known.Start.Unix() && p.End == known.End.Unix() {
				p.Description = plaintext.Of(known.Description)
			}
		}
	}
}
