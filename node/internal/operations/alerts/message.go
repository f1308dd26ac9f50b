package alerts

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"weir/internal/base/abridge"
	"weir/internal/base/redact"
	"weir/node/operations/status"
)

const (
	maxText    = 400 // bytes of one problem
	maxName    = 64  // bytes
	maxNames   = 10  // in a line
	maxLines   = 12  // of each of the two lists
	maxSubject = 120 // bytes
)

// A message is what all targets get, each in its format. It is also the body of a plain webhook. It never changes.
type message struct {
	Subject string    `json:"subject"`
	Text    string    `json:"text"`
	Began   []string  `json:"began"`
	Ended   []string  `json:"ended"`
	Open    int       `json:"open"` // how many problems last
	Test    bool      `json:"test,omitempty"`
	Node    string    `json:"node"`
	Time    time.Time `json:"time"`
}

func newMessage(node string, began, ended []status.Finding, open int) *message {
	m := &message{Began: linesOf(began), Ended: linesOf(ended), Open: open, Node: plain(node, maxName), Time: time.Now().UTC().Truncate(time.Second)}
	var lines []string
	for _, line := range m.Began {
		lines = append(lines, "Problem: "+line)
	}
	for _, line := range m.Ended {
		lines = append(lines, "Ended: "+line)
	}
	// A reader of mail or ntfy would decode what follows =? in a header (RFC 2047, 6.1).
	m.Subject = clip("weir: "+strings.ReplaceAll(lines[0], "=?", "= ?"), maxSubject)
	if len(lines) > 1 {
		m.Subject += fmt.Sprintf(" (and %d more)", len(lines)-1)
	}
	lasting := cmp.Or(map[int]string{0: "No problem is open.", 1: "1 problem is open."}[open], fmt.Sprintf("%d problems are open.", open))
	m.Text = strings.Join(lines, "\n") + "\n\n" + lasting + " " + m.signature()
	return m
}

func testMessage(node string) *message {
	m := &message{Subject: "weir: Test", Began: []string{}, Ended: []string{}, Test: true, Node: plain(node, maxName), Time: time.Now().UTC().Truncate(time.Second)}
	m.Text = "This is a test. You get a message here when a problem begins, and when it ends.\n\n" + m.signature()
	return m
}

func (m *message) signature() string {
	return "From weir on " + m.Node + ", " + m.Time.Format("2 Jan 2006 15:04:05 MST") + "."
}

// linesOf returns a line for each cause. What often explains the rest comes first.
func linesOf(all []status.Finding) []string {
	order := []string{status.Machine, status.Edge, status.FleetNode, "", status.Node, status.Channel, status.Video}
	slices.SortFunc(all, func(a, b status.Finding) int {
		return cmp.Or(slices.Index(order, a.Kind)-slices.Index(order, b.Kind), strings.Compare(a.Key, b.Key))
	})
	var groups []status.Finding
	index := map[string]int{}
	for _, f := range all {
		cause := f.Kind + " " + cmp.Or(f.Cause, f.Key)
		i, known := index[cause]
		if !known || f.Kind == "" || f.Kind == status.Node { // those are one for each cause already
			i = len(groups)
			index[cause] = i
			groups = append(groups, status.Finding{Kind: f.Kind, Text: f.Text})
		}
		groups[i].Names = append(groups[i].Names, f.Names...)
	}
	lines := []string{}
	for i, g := range groups {
		if i == maxLines-1 && len(groups) > maxLines {
			return append(lines, fmt.Sprintf("%d more (weir status)", len(groups)-i))
		}
		lines = append(lines, subjectOf(g)+g.Text)
	}
	return lines
}

// subjectOf names what has a problem.
func subjectOf(f status.Finding) string {
	switch n := len(f.Names); {
	case f.Kind == "" || n == 0:
		return ""
	case n == 1:
		return f.Kind + " " + f.Names[0] + ": "
	default:
		return fmt.Sprintf("%d %ss (%s): ", n, f.Kind, abridge.List(f.Names, maxNames))
	}
}

// cleaned returns findings as they may be stored and sent: bounded, each on one line, and without secrets.
func cleaned(all []status.Finding, secrets redact.Secrets) []status.Finding {
	const mostNames = 200
	out := make([]status.Finding, len(all))
	for i, f := range all {
		out[i] = status.Finding{Key: f.Key, Kind: f.Kind, Text: plain(secrets.Text(f.Text), maxText)}
		if !slices.Contains([]string{status.Machine, status.Edge, status.Channel}, f.Kind) { // its subject may be long, or have a secret
			out[i].Key = digest(f.Key)
		}
		if f.Cause != "" {
			out[i].Cause = digest(f.Cause)
		}
		for _, name := range f.Names[:min(len(f.Names), mostNames)] {
			out[i].Names = append(out[i].Names, plain(name, maxName))
		}
	}
	return out
}

func digest(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }

// plain returns a text as one line of at most so many bytes, without the characters that steer a terminal or the direction of writing.
func plain(text string, most int) string {
	return clip(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp) {
			return ' '
		}
		return r
	}, text), most)
}

// clip returns at most so many bytes of a text.
func clip(text string, most int) string {
	const more = "..."
	if len(text) <= most {
		return text
	}
	return abridge.Text(text, most-len(more)) + more
}
