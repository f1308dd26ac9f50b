package api

import (
	"slices"
	"strconv"
	"strings"

	"weir/internal/base/problem"
)

// A Problem is one code and subject, with the channels or nodes that have that problem.
type Problem struct {
	Code    problem.Code `json:"code,omitempty"`    // The kind of problem, or of the first if channels have several.
	Subject string       `json:"subject,omitempty"` // What it concerns, if that is not each of them itself.
	Text    string       `json:"text"`              // What is wrong with the first of them. The others may differ in figures and errors.
	Count   int          `json:"count"`             // How many it affects.
	Names   []string     `json:"names"`             // The names of the first three.
}

const maxProblemNames = 3

// ProblemGroups groups the problems of many channels or nodes by their codes and subjects. The zero value is empty.
type ProblemGroups struct {
	list  []Problem
	index map[string]int // in list, by key
}

// AddNode adds each problem of a node.
func (g *ProblemGroups) AddNode(name string, all problem.List) {
	seen := map[string]int{}
	for _, p := range all {
		seen[p.ID()]++ // a node may have two that are alike, and both are shown
		g.add(strconv.Itoa(seen[p.ID()])+" "+p.ID(), name, p)
	}
}

// AddChannel adds a channel to those that have all of its problems.
func (g *ProblemGroups) AddChannel(c *Channel) {
	key, cause := c.Cause()
	g.add(key, c.Name, cause)
}

func (g *ProblemGroups) add(key, name string, p problem.Problem) {
	if g.index == nil {
		g.index = map[string]int{}
	}
	i, known := g.index[key]
	if !known {
		i = len(g.list)
		g.index[key] = i
		g.list = append(g.list, Problem{Code: p.Code, Subject: p.Subject, Text: p.Text})
	}
	group := &g.list[i]
	group.Count++
	if len(group.Names) < maxProblemNames {
		group.Names = append(group.Names, name)
	}
}

// List returns the groups. Those that affect the most come first.
func (g *ProblemGroups) List() []Problem {
	list := append([]Problem{}, g.list...)
	slices.SortStableFunc(list, func(a, b Problem) int { return b.Count - a.Count })
	return list
}

// SetProblems sets both fields that have a channel's problems.
func (c *Channel) SetProblems(all problem.List) { c.ProblemDetails, c.Problems = all, all.Texts() }

// Cause returns a channel's problems as one, and a key that channels with the same problems share. Overdue uploads are
// left out if its own encoder says why.
func (c *Channel) Cause() (key string, cause problem.Problem) {
	all := c.ProblemDetails
	if len(all) == 0 {
		return "", cause
	}
	if all[0].Code == problem.NoUpload && all.Has(problem.EncoderFailing) {
		all = all[1:]
	}
	for _, p := range all {
		key += p.ID() + "\n"
	}
	return key, problem.New(all[0].Code, all[0].Subject, strings.Join(all.Texts(), " "))
}
