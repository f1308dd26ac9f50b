package doctor

import (
	"fmt"
	"strings"
	"unicode"

	"weir/internal/protocol/api"
)

// Describe returns a node's answer about an audience for people, in the form of a [Report].
func Describe(h *api.Headroom) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", printable(h.Answer))
	var r Report
	for _, from := range h.Findings {
		f := Finding{Check: printable(from.Check), Status: Status(from.Status), Found: printable(from.Found),
			Why: printable(from.Why + " " + from.Advice)} // the advice leads up to the commands
		for _, command := range from.Fix {
			f.Fix = append(f.Fix, printable(command))
		}
		f.print(&b)
		r.Findings = append(r.Findings, f)
	}
	fmt.Fprintf(&b, "\nProblems: %d. Notes: %d. Cannot tell: %d.\n", r.Count(Problem), r.Count(Note), r.Count(Unknown))
	return b.String()
}

// printable keeps the texts of other machines from controlling the terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}
