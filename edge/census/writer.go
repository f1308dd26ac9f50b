package census

import (
	"math/rand/v2"

	"weir/edge/audience"
)

// A writer adds to the pages that this process has started. It is for one goroutine.
type writer struct {
	edge string
	book *book

	day     string
	rowRefs map[string]rowRef // of the channels of that day
	open    *content          // the page of that day that has room
}

type rowRef struct {
	page *content
	row  int
}

// write adds rows to the totals of a day, and returns the pages that have changed.
func (w *writer) write(day string, rows []row) (pages []*page) {
	if day != w.day && len(rows) > 0 {
		w.day, w.rowRefs, w.open = day, make(map[string]rowRef), nil
	}
	changed := make(map[*content]bool)
	for _, r := range rows {
		p := w.rowOf(r.Channel)
		own := &p.page.Rows[p.row]
		before := *own
		own.add(r)
		if *own != before {
			changed[p.page], p.page.Tallied = true, p.page.Tallied && !r.untallied
		}
	}
	for c := range changed {
		c.Version++
		p := c.page()
		w.book.put(p)
		pages = append(pages, p)
	}
	return pages
}

// maxChannels is how many channels a writer tells apart in a day.
const maxChannels = 50_000

func (w *writer) rowOf(channel string) rowRef {
	if _, known := w.rowRefs[channel]; !known && (len(channel) > maxChannel || len(w.rowRefs) >= maxChannels) {
		channel = audience.Other
	}
	p, known := w.rowRefs[channel]
	if !known {
		if w.open == nil || len(w.open.Rows) == maxRows {
			w.open = &content{ref: ref{Day: w.day, ID: rand.Uint64()}, Edge: w.edge, Tallied: true}
		}
		p = rowRef{w.open, len(w.open.Rows)}
		w.rowRefs[channel], w.open.Rows = p, append(w.open.Rows, row{Channel: channel})
	}
	return p
}
