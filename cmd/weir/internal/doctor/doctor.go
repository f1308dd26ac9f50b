// Package doctor finds what on a machine will hurt with many viewers.
//
// It leaves nothing changed, and asks the network only for the addresses of names
// in the configs. Each threshold is a sum that its finding states. What it cannot
// read is "cannot tell", never a guess.
package doctor

import (
	"context"
	"fmt"
	"slices"
	"sync"
)

// A Status says how much a finding matters.
type Status string

// The statuses.
const (
	OK      Status = "ok"
	Note    Status = "note"    // costs something, and nothing fails
	Problem Status = "problem" // viewers will notice
	Unknown Status = "unknown" // cannot be determined from here
)

// A Finding is the result of one check.
type Finding struct {
	Check  string   `json:"check"`
	Status Status   `json:"status"`
	Found  string   `json:"found"`
	Why    string   `json:"why,omitempty"`     // what happens, and the sum behind the threshold
	Fix    []string `json:"fix,omitempty"`     // commands for root, in order
	OnHost bool     `json:"on_host,omitempty"` // Fix is for the host: this container or network namespace may not do it
	Advice string   `json:"advice,omitempty"`  // what to do that is no command
}

// Options say what to examine. All but Configs must be given.
type Options struct {
	Viewers int64 // at once, on this machine
	Configs Configs
	System  System
}

// exam is what the checks share. They run at the same time, and none changes it.
type exam struct {
	Options
	nodes     []node
	processes []process
}

// Examine runs all checks. An error means that a config which the operator named is wrong.
func Examine(ctx context.Context, o Options) (*Report, error) {
	x := &exam{Options: o}
	x.processes = x.running(ctx)
	unread, err := x.loadNodes()
	if err != nil {
		return nil, err
	}
	checks := []func() []Finding{
		x.openFiles, x.memory, x.backlog, x.ports, x.tcpBuffers, x.udpBuffers, x.conntrack, x.congestion, x.largePages, x.clock,
		func() []Finding { return x.names(ctx) },
		func() []Finding { return x.disks(ctx) },
		func() []Finding { return x.encoders(ctx) },
	}
	found := make([][]Finding, len(checks))
	var all sync.WaitGroup
	for i, check := range checks {
		all.Go(func() { found[i] = check() })
	}
	all.Wait()
	r := &Report{Viewers: o.Viewers, Configs: []string{}, Container: x.container(), Findings: append(unread, slices.Concat(found...)...)}
	for _, n := range x.nodes {
		r.Configs = append(r.Configs, n.file)
	}
	return r, ctx.Err()
}

// perViewer is how many connections a viewer has: over HTTP/1.1, players load video and audio side by side.
const perViewer = 2

func (x *exam) connections() int64 { return perViewer * x.Viewers }

func ok(check, format string, args ...any) []Finding {
	return []Finding{{Check: check, Status: OK, Found: fmt.Sprintf(format, args...)}}
}

func unknown(check, format string, args ...any) []Finding {
	return []Finding{{Check: check, Status: Unknown, Found: fmt.Sprintf(format, args...)}}
}
