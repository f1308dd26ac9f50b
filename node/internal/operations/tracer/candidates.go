package tracer

import (
	"cmp"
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
	"weir/token"
)

// maxSubjects bounds the memory of a list with very short lines.
const maxSubjects = 5_000_000

// maxPairs bounds the subjects times the issuers, and so the time of a verdict.
const maxPairs = 2 * maxSubjects

// candidates are the viewers whom a trace may name.
type candidates struct {
	subscribers iter.Seq[watermark.Viewer]
	subjects    []string          // each may be a token's sub or its jti
	issuers     []string          // each may have signed those; "" is for links, and for the marks of release 1.2
	links       map[string]string // their subjects, by their IDs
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
	c := &candidates{subscribers: subscribers, issuers: append([]string{""}, r.Issuers...), removed: map[watermark.Viewer]bool{}}
	for _, text := range r.Subjects {
		c.add(text)
	}
	isBreak := func(r rune) bool { return r == '\n' || r == '\r' }
	list, _ = textfile.Decode(list, textfile.Western) // nothing is guessed
	for line := range strings.FieldsFuncSeq(string(list), isBreak) {
		if len(c.subjects) >= maxSubjects {
			return nil, api.Invalid("subjects_file", "has more than %d lines", maxSubjects)
		}
		c.add(unquoted(strings.TrimSpace(line)))
	}
	if r.Known == nil {
		c.gaps = append(c.gaps, "Links and sessions were not compared, since only edges know them. Start the trace at an edge to include them.")
	} else {
		c.links = r.Known.Links
		c.subjects = append(c.subjects, r.Known.Subjects...)
		c.issuers = append(c.issuers, r.Known.Issuers...)
		if len(r.Known.Missing) > 0 {
			c.gaps = append(c.gaps, fmt.Sprintf("Some links or sessions were not compared: %s.", abridge.Text(strings.Join(r.Known.Missing, "; "), 300)))
		}
	}
	c.subjects = slices.DeleteFunc(c.subjects, func(s string) bool { return s == "" })
	slices.Sort(c.subjects)
	c.subjects = slices.Compact(c.subjects)
	c.boundIssuers()
	return c, nil
}

// add takes a subject, an ID, or a whole token.
func (c *candidates) add(text string) {
	if strings.Count(text, ".") == 2 {
		if h, err := token.HolderOf(text); err == nil {
			text = cmp.Or(h.Subject, h.ID)
			c.issuers = append(c.issuers, h.Issuer)
		}
	}
	c.subjects = append(c.subjects, text)
}

// boundIssuers keeps each issuer once, and those first that the operator has named.
func (c *candidates) boundIssuers() {
	seen := map[string]bool{}
	c.issuers = slices.DeleteFunc(c.issuers, func(issuer string) bool {
		was := seen[issuer]
		seen[issuer] = true
		return was
	})
	if most := max(2, maxPairs/max(len(c.subjects), 1)); len(c.issuers) > most {
		c.gaps = append(c.gaps, fmt.Sprintf("Only %d of %d issuers were compared with so many subjects. Name the one that you suspect.", most-1, len(c.issuers)-1))
		c.issuers = c.issuers[:most]
	}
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
	for id, subject := range c.links { // release 1.2 has marked a link by its subject
		if !yield(watermark.ViewerOfToken("", "", id)) || !yield(watermark.ViewerOfToken("", subject, id)) {
			return
		}
	}
	for _, issuer := range c.issuers {
		for _, s := range c.subjects {
			if !yield(watermark.ViewerOfToken(issuer, s, "")) || !yield(watermark.ViewerOfToken(issuer, "", s)) {
				return
			}
		}
	}
}

// accounts returns how many of so many candidates an operator would count.
func (c *candidates) accounts(compared int) int {
	return max(0, compared-1-len(c.links)-(2*len(c.issuers)-1)*len(c.subjects))
}
