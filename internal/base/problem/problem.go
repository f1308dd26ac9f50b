// Package problem describes what is wrong with a node or the service, for programs and for people.
//
// It promises that a problem keeps its code and its subject while it lasts, however its figures, its errors and its
// wording change. Code that groups problems, alerts or offers a remedy uses those two, and never reads the text.
package problem

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// A Code is a kind of problem.
type Code string

// A Problem is something that needs an operator's attention. Its code and its subject identify it.
type Problem struct {
	Code Code `json:"code"` // The kind of problem. Releases add codes, and rename none.
	// The channel, machine, source or other thing that it concerns. It is absent if that is the node or channel which has the problem.
	Subject string `json:"subject,omitempty"`
	Text    string `json:"text"` // What is wrong, for people. Its wording may change in any release.
}

// New returns a problem. The subject must have no figure or error that changes while the problem lasts.
func New(code Code, subject, text string) Problem { return Problem{code, subject, text} }

// Newf is [New] with a formatted text.
func Newf(code Code, subject, format string, args ...any) Problem {
	return New(code, subject, fmt.Sprintf(format, args...))
}

// Error returns the text, so that a function can fail with a problem. See [CodeOf].
func (p Problem) Error() string { return p.Text }

// CodeOf returns the code of the problem that err wraps, or else the fallback.
func CodeOf(err error, fallback Code) Code {
	p, _ := errors.AsType[Problem](err)
	return cmp.Or(p.Code, fallback)
}

// ID returns the code and the subject as one key.
func (p Problem) ID() string { return join(string(p.Code), p.Subject) }

// Because returns the problem with the error that causes it after its text.
func (p Problem) Because(err error) Problem { return Newf(p.Code, p.Subject, "%s: %v", p.Text, err) }

// Within returns the problem of a part, such as a route, as its node reports it. The label starts the text.
func (p Problem) Within(part, label string) Problem {
	return New(p.Code, join(part, p.Subject), label+": "+p.Text)
}

func join(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + " " + b
}

// Compare orders problems by their codes and subjects.
func Compare(a, b Problem) int {
	return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(a.Subject, b.Subject))
}

// A List has problems in the order in which operators should read them.
type List []Problem

// Texts returns the text of each problem, or nil if there is none.
func (l List) Texts() (all []string) {
	for _, p := range l {
		all = append(all, p.Text)
	}
	return all
}

// Has reports whether a problem has that code.
func (l List) Has(code Code) bool {
	return slices.ContainsFunc(l, func(p Problem) bool { return p.Code == code })
}

// Contains reports whether a problem has the code and the subject of p.
func (l List) Contains(p Problem) bool {
	return slices.ContainsFunc(l, func(other Problem) bool { return Compare(p, other) == 0 })
}
