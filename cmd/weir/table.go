package main

import (
	"bytes"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"weir/internal/format/units"
)

// A table is lines of columns for people.
type table struct {
	b bytes.Buffer
	w *tabwriter.Writer
}

func newTable(head ...any) *table {
	t := &table{}
	t.w = tabwriter.NewWriter(&t.b, 0, 8, 2, ' ', 0)
	if len(head) > 0 {
		t.line(head...)
	}
	return t
}

func (t *table) line(cells ...any) {
	for i, c := range cells {
		if i > 0 {
			fmt.Fprint(t.w, "\t")
		}
		fmt.Fprint(t.w, printable(fmt.Sprint(c)))
	}
	fmt.Fprintln(t.w)
}

func (t *table) print(w io.Writer) error {
	_ = t.w.Flush() // a bytes.Buffer does not fail
	for l := range bytes.Lines(t.b.Bytes()) {
		if _, err := fmt.Fprintf(w, "%s\n", bytes.TrimRight(l, " \n")); err != nil {
			return err
		}
	}
	return nil
}

// ago returns how long ago t was, for people.
func ago(t, now time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return span(now.Sub(t)) + " ago"
}

// at returns a time, and how far it is from now.
func at(t, now time.Time) string {
	if t.IsZero() {
		return "-"
	}
	s := t.UTC().Format("2006-01-02 15:04:05Z")
	if d := t.Sub(now); d >= 0 {
		return s + " (in " + span(d) + ")"
	}
	return s + " (" + ago(t, now) + ")"
}

// span returns a duration in at most two units.
func span(d time.Duration) string {
	d = d.Abs().Round(time.Second)
	switch {
	case d < time.Minute:
		return d.String()
	case d < time.Hour:
		return fmt.Sprintf("%dm %ds", d/time.Minute, d%time.Minute/time.Second)
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh %dm", d/time.Hour, d%time.Hour/time.Minute)
	}
	return fmt.Sprintf("%dd %dh", d/(24*time.Hour), d%(24*time.Hour)/time.Hour)
}

// rate returns a bit rate for people.
func rate(n int64) string {
	if n == 0 {
		return "-"
	}
	return units.BitRate(n)
}

// percentOf returns a share in percent.
func percentOf(share float64) string {
	if share > 0 && share < 0.1 {
		return fmt.Sprintf("%.1f%%", 100*share)
	}
	return fmt.Sprintf("%.0f%%", 100*share)
}

// dash returns s, and - for an empty cell.
func dash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}
