package api

import (
	"slices"
	"strings"
)

// A Problem is one cause, with the channels or nodes that it affects.
type Problem struct {
	Text  string   `json:"text"`  // What is wrong with the first of them. The others may differ in figures and addresses.
	Count int      `json:"count"` // How many it affects.
	Names []string `json:"names"` // The names of the first three.
}

const maxProblemNames = 3

// Problems groups the problems of many channels or nodes by their cause. The zero value is empty.
type Problems struct {
	list  []Problem
	index map[string]int // in list, by cause
}

// Add adds all problems of one channel or node.
func (p *Problems) Add(name string, texts ...string) {
	if p.index == nil {
		p.index = map[string]int{}
	}
	own := map[string]bool{}
	for _, text := range texts {
		cause := causeOf(name, text)
		if own[cause] { // it has two that are alike, as about two addresses
			cause = text
		}
		own[cause] = true
		i, known := p.index[cause]
		if !known {
			i = len(p.list)
			p.index[cause] = i
			p.list = append(p.list, Problem{Text: text})
		}
		group := &p.list[i]
		group.Count++
		if len(group.Names) < maxProblemNames {
			group.Names = append(group.Names, name)
		}
	}
}

// List returns the causes. Those that affect the most come first.
func (p *Problems) List() []Problem {
	list := append([]Problem{}, p.list...)
	slices.SortStableFunc(list, func(a, b Problem) int { return b.Count - a.Count })
	return list
}

// NodesDiffer starts the warning about a config key that must agree. The key and a comma follow.
const NodesDiffer = "nodes differ in "

// NoUpload starts the problem of a channel whose uploads are overdue.
const NoUpload = "No upload has come"

// Cause returns a channel's problems as one text. Overdue uploads are left out if its own encoder says why.
func (c *Channel) Cause() string {
	all := c.Problems
	if len(all) > 1 && strings.HasPrefix(all[0], NoUpload) && c.Encoder != nil && c.Encoder.State == Failing {
		all = all[1:]
	}
	return strings.Join(all, " ")
}

// causeOf returns a text without what differs between those who share its cause: their name, figures, addresses and
// files, and the plural after a figure.
func causeOf(name, text string) string {
	if strings.HasPrefix(text, NodesDiffer) { // each node names those that it hears from
		cause, _, _ := strings.Cut(text, ",")
		return cause
	}
	var words []string
	for word := range strings.FieldsSeq(text) {
		word = strings.Trim(word, `.,:;()[]"'`)
		digit := strings.IndexAny(word, "0123456789")
		address := strings.Contains(word, "/") || digit > 0 && strings.ContainsAny(word, ".:")
		if word != name && digit != 0 && !address && word != "was" && word != "were" {
			words = append(words, strings.TrimSuffix(word, "s"))
		}
	}
	return strings.Join(words, " ")
}
