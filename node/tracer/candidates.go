package tracer

import (
	"context"
	"encoding/base64"
	"fmt"
	"iter"
	"slices"
	"strings"

	"weir/internal/base/abridge"
	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
	"weir/internal/protocol/watermark"
)

// maxSubjects bounds the memory of a list with very short lines.
const maxSubjects = 5_000_000

// candidates are the viewers whom a trace may name.
type candidates struct {
	subscribers iter.Seq[watermark.Viewer]
	subjects    []string // each may be a token's sub or its jti
	removed     map[watermark.Viewer]bool
	gaps        []string // who is missing, in sentences
}

func newCandidates(ctx context.Context, s Subscribers, r *api.TraceRequest) (*candidates, error) {
	subscribers, err := s.Viewers(ctx)
	if err != nil {
		return nil, err
	}
	list, err := base64.StdEncoding.DecodeString(r.SubjectsFile)
	if err != nil {
		return nil, api.Invalid("subjects_file", "is no base64: %v", err)
	}
	c := &candidates{subscribers: subscribers, subjects: slices.Clone(r.Subjects), removed: map[watermark.Viewer]bool{}}
	isBreak := func(r rune) bool { return r == '\n' || r == '\r' }
	for line := range strings.FieldsFuncSeq(string(textfile.Decode(list, textfile.Western)), isBreak) {
		if len(c.subjects) >= maxSubjects {
			return nil, api.Invalid("subjects_file", "has more than %d lines", maxSubjects)
		}
		c.subjects = append(c.subjects, unquoted(strings.TrimSpace(line)))
	}
	if r.Known == nil {
		c.gaps = append(c.gaps, "Links and sessions were not compared, since only edges know them. Start the trace at an edge to include them.")
	} else {
		c.subjects = append(c.subjects, r.Known.Subjects...)
		if len(r.Known.Missing) > 0 {
			c.gaps = append(c.gaps, fmt.Sprintf("Some links or sessions were not compared: %s.", abridge.Text(strings.Join(r.Known.Missing, "; "), 300)))
		}
	}
	c.subjects = slices.DeleteFunc(c.subjects, func(s string) bool { return s == "" })
	slices.Sort(c.subjects)
	c.subjects = slices.Compact(c.subjects)
	return c, nil
}

// unquoted returns a line without the quotes that an export as CSV puts around it.
func unquoted(line string) string {
	if len(line) < 2 || line[0] != '"' || line[len(line)-1] != '"' {
		return line
	}
	return strings.ReplaceAll(line[1:len(line)-1], `""`, `"`)
}

// all yields each candidate. The first stands for all viewers whom nothing identifies.
func (c *candidates) all(yield func(watermark.Viewer) bool) {
	if !yield(watermark.Viewer{}) {
		return
	}
	for v := range c.subscribers {
		if !yield(v) {
			return
		}
	}
	for v := range c.removed {
		if !yield(v) {
			return
		}
	}
	for _, s := range c.subjects {
		if !yield(watermark.ViewerOfToken(s, "")) || !yield(watermark.ViewerOfToken("", s)) {
			return
		}
	}
}

// accounts returns how many of so many candidates an operator would count.
func (c *candidates) accounts(compared int) int { return max(0, compared-1-len(c.subjects)) }
