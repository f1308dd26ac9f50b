package pair

import (
	"bytes"

	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/uploads"
)

// The head of an update is all of it but its media. A follower reads hundreds of them a second, and as JSON they
// cost it more than decrypting the media does. So a head is binary, and has JSON only for what changes seldom.
//
// A head is a record: its length in four bytes, and then its fields in order. Numbers are varints; text and lists
// begin with their length, and the items of a list are records. A release may add fields at the end of any record,
// and flags behind the others: a reader skips those that it does not know and takes missing ones for zero.

// Bounds of the lists in a head.
const (
	maxParts = 1 << 13 // of one segment: more than the chunks that ingest takes
	maxInits = uploads.MaxRenditions * (MaxSegments + 1)
)

func updateFields(c *codec, u *Update) {
	c.text(&u.Session)
	c.flags(&u.Current, &u.InStep, &u.Outrun, &u.Joining, &u.Skips, &u.HandOver)
	asJSON(c, &u.Channel)
	asJSON(c, &u.Ranges)
	asJSON(c, &u.Multivariant)
	asJSON(c, &u.Bridge)
	list(c, &u.Renditions, uploads.MaxRenditions, renditionFields)
	list(c, &u.Inits, maxInits, initFields)
}

func renditionFields(c *codec, r *RenditionUpdate) {
	open := r.Open != nil
	c.text(&r.Name)
	c.flags(&r.Join, &open)
	asJSON(c, &r.State)
	asJSON(c, &r.Rewind)
	list(c, &r.Segments, MaxSegments, segmentFields)
	if open && c.reads {
		r.Open = &Segment{}
	}
	if open {
		record(c, r.Open, segmentFields)
	}
}

func segmentFields(c *codec, s *Segment) {
	numbers(c, &s.Number, &s.Timeline)
	numbers(c, &s.Duration, &s.Age, &s.Start, &s.KeyFrame.At)
	numbers(c, &s.Size, &s.Offset, &s.KeyFrame.Offset, &s.KeyFrame.Length, &s.KeyFrame.Cut)
	c.text(&s.Epoch, &s.Ext, &s.Init)
	c.date(&s.Date)
	c.flags(&s.Timed, &s.Gap)
	asJSON(c, &s.Tags)
	list(c, &s.Parts, maxParts, partFields)
	numbers(c, &s.Slew, &s.Idle)
}

func partFields(c *codec, p *live.Part) {
	numbers(c, &p.Duration)
	numbers(c, &p.From, &p.To)
	c.flags(&p.Independent)
	c.text(&p.Of)
}

func initFields(c *codec, i *Init) {
	c.text(&i.Name)
	if raw := c.bytes(i.Raw); c.reads {
		i.Raw = bytes.Clone(raw)
	}
}
