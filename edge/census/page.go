package census

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// Limits of a page, which make it fit into a request.
const (
	maxRows     = 128
	maxChannel  = 200       // bytes of a name
	maxPage     = 36 << 10  // compressed
	maxPageText = 256 << 10 // and not
)

// A page is a part of one day's totals. Only the process that started it adds to it, and no other page has the same
// bytes or hours: so of two copies the later version is the right one, and the day is the sum of its pages.
// A page never changes.
type page struct {
	ref
	tallied bool   // as in its content
	data    []byte // its content as JSON, compressed by gzip, which adds a checksum: the form on the disk and between edges
}

// A ref names a version of a page.
type ref struct {
	Day     string `json:"day"`
	ID      uint64 `json:"id,string"` // random
	Version uint64 `json:"version"`
}

type content struct {
	ref
	Edge string `json:"edge"` // that wrote it
	Rows []row  `json:"rows"`
	// Tallied says that the history has all its usage. The pages that release 1.1 has stored omit it.
	Tallied bool `json:"tallied,omitempty"`
}

// A row is the totals of a channel.
type row struct {
	Channel string    `json:"channel"`
	Peak    int       `json:"peak"`
	PeakAt  time.Time `json:"peak_at"`
	Watched int64     `json:"watched_ms"`
	Bytes   int64     `json:"bytes"`

	untallied bool // for a writer: the history lacks some of it
}

// add adds the hours and bytes of o, and keeps the higher peak, or of equal ones the first.
func (r *row) add(o row) {
	r.Watched, r.Bytes = r.Watched+o.Watched, r.Bytes+o.Bytes
	if r.PeakAt.IsZero() || o.Peak > r.Peak || o.Peak == r.Peak && o.PeakAt.Before(r.PeakAt) {
		r.Peak, r.PeakAt = o.Peak, o.PeakAt
	}
}

func (c *content) page() *page {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if err := errors.Join(json.NewEncoder(w).Encode(c), w.Close()); err != nil {
		panic("BUG: " + err.Error())
	}
	return &page{c.ref, c.Tallied, bytes.Clone(b.Bytes())}
}

// parsePage checks what comes from the disk or from another edge.
func parsePage(data []byte) (*page, error) {
	c, err := parseContent(data)
	if err != nil {
		return nil, err
	}
	return &page{c.ref, c.Tallied, data}, nil
}

func parseContent(data []byte) (*content, error) {
	if len(data) > maxPage {
		return nil, fmt.Errorf("it has more than %d bytes", maxPage)
	}
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(r, maxPageText+1))
	if err != nil {
		return nil, err
	}
	var c content
	if err := json.Unmarshal(text, &c); err != nil {
		return nil, err
	}
	valid := len(text) <= maxPageText && isDay(c.Day) && c.Version > 0 && len(c.Rows) <= maxRows
	for _, r := range c.Rows {
		valid = valid && len(r.Channel) <= maxChannel && r.Peak >= 0 && r.Watched >= 0 && r.Bytes >= 0
	}
	if !valid {
		return nil, errors.New("these are not totals of a day")
	}
	return &c, nil
}

func dayOf(t time.Time) string { return t.UTC().Format(time.DateOnly) }

func isDay(s string) bool {
	t, err := time.Parse(time.DateOnly, s)
	return err == nil && dayOf(t) == s
}

// file returns the name of the page's file. It has the version, so that a process with an earlier one never
// replaces a later one: during an upgrade two share the directory.
func (r ref) file() string { return fmt.Sprintf("%s.%016x.%d.json.gz", r.Day, r.ID, r.Version) }

// refOf is the reverse of file.
func refOf(file string) (r ref, ok bool) {
	parts := strings.Split(file, ".")
	if len(parts) != 5 || !isDay(parts[0]) {
		return r, false
	}
	r.Day = parts[0]
	r.ID, _ = strconv.ParseUint(parts[1], 16, 64) // the comparison below finds errors
	r.Version, _ = strconv.ParseUint(parts[2], 10, 64)
	return r, r.file() == file
}
