// Package status asks nodes by their API whether all is well.
//
// It promises that weir status and the alerts see the same problems, and that a problem keeps its key while its figures
// or its wording change, whichever node is asked.
package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"syscall"

	"weir/internal/base/abridge"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/operations/headroom"
)

// A Summary is what weir status shows. The parts that no node serves are absent.
type Summary struct {
	Problems   []string           `json:"problems"`
	Details    []Detail           `json:"problem_details"` // one for each of Problems
	Nodes      []api.Node         `json:"nodes"`
	Channels   *api.ChannelCounts `json:"channels,omitempty"`
	Videos     *int               `json:"videos,omitempty"`
	Recordings int                `json:"recordings,omitempty"`
	Jobs       int                `json:"jobs,omitempty"` // that are under way
	Viewers    *int               `json:"viewers,omitempty"`
	Fleet      []api.FleetNode    `json:"fleet,omitempty"`
	Drained    []string           `json:"drained,omitempty"` // the edges and the nodes of the fleet that are drained, or stop
	Machines   []api.Machine      `json:"machines,omitempty"`

	Pages []string `json:"-"` // the admin listener of each node

	findings   []Finding    // of channels, videos and the fleet
	notes      problem.List // the problems that have no such finding, without the machines' warnings
	members    []api.Member // of the cluster
	incomplete bool         // a request has failed
}

// A Detail is a line of a [Summary] with its code and its subject.
type Detail struct {
	problem.Problem
	Kind  string   `json:"kind,omitempty"`  // of what has the problem: node or channel; "": the subject says all
	Count int      `json:"count,omitempty"` // how many of those have it
	Names []string `json:"names,omitempty"` // the first three
}

// Summarize asks all nodes. The error says why none has responded.
func Summarize(ctx context.Context, clients []*api.Client) (Summary, error) {
	s := Summary{Problems: []string{}, Details: []Detail{}}
	var failure, absence error
	for _, client := range clients {
		err := s.add(ctx, client)
		_, silent := errors.AsType[*api.UnreachableError](err)
		// A machine need not run each kind of node, and another program may have the port of one that it lacks.
		if reasonOf(err) == "" && (!silent || errors.Is(err, syscall.ECONNREFUSED)) {
			absence = cmp.Or(absence, err)
			continue
		}
		failure = cmp.Or(failure, err)
		s.note(problem.New(problem.NodeSilent, client.URL(), err.Error()))
	}
	if len(s.Nodes) == 0 {
		return s, cmp.Or(failure, absence)
	}
	s.noteMachines()
	s.note(headroom.Unused(s.Machines, s.members)...)
	s.noteDrained()
	return s, nil
}

// noteMachines puts the warnings of all nodes before the other problems, which they often explain.
func (s *Summary) noteMachines() {
	all, rest := api.ListMachines(s.Machines), s.Details
	s.Machines, s.Problems, s.Details = all.Machines, []string{}, []Detail{}
	for _, p := range all.Problems {
		if len(s.Machines) == 1 || p.Code == problem.NodesDiffer { // that names the nodes
			s.listGroup(Node, "", p)
		} else {
			s.listGroup(Node, affected(Node, p)+": ", p)
		}
	}
	for _, d := range rest {
		if !slices.ContainsFunc(s.Machines, func(m api.Machine) bool { return m.Problems.Contains(d.Problem) }) {
			s.list(d)
		}
	}
}

// noteDrained names those that are out of service. That is a problem only for some minutes, and a drain may last for days.
func (s *Summary) noteDrained() {
	for _, m := range s.members {
		if m.State == "draining" {
			s.Drained = append(s.Drained, "edge "+m.Name)
		}
	}
	for _, n := range s.Fleet {
		if n.State == "draining" {
			s.Drained = append(s.Drained, "node "+n.Name)
		}
	}
}

// affected names the channels, videos or nodes that have a problem.
func affected(kind string, p api.Problem) string {
	names := strings.Join(p.Names, ", ")
	if p.Count == 1 {
		return kind + " " + names
	}
	return fmt.Sprintf("%d %ss (%s)", p.Count, kind, abridge.AndMore(names, p.Count-len(p.Names)))
}

// note adds problems that have no finding yet. Several nodes may report the same.
func (s *Summary) note(all ...problem.Problem) {
	for _, p := range all {
		if !slices.Contains(s.notes, p) {
			s.notes = append(s.notes, p)
			s.list(Detail{Problem: p})
		}
	}
}

// listGroup adds the line of a group. The label starts its text.
func (s *Summary) listGroup(kind, label string, g api.Problem) {
	s.list(Detail{problem.New(g.Code, g.Subject, label+g.Text), kind, g.Count, g.Names})
}

func (s *Summary) list(d Detail) {
	s.Problems = append(s.Problems, d.Text)
	s.Details = append(s.Details, d)
}

// has reports whether a request has succeeded, and notes why not unless the node lacks that part.
func (s *Summary) has(what string, err error) bool {
	if err != nil && !slices.Contains([]string{"no_such_path", "no_store"}, reasonOf(err)) {
		s.incomplete = true
		s.note(problem.New(problem.ListingFailed, what, what+" cannot be listed: "+err.Error()))
	}
	return err == nil
}

// add adds what one node knows.
func (s *Summary) add(ctx context.Context, c *api.Client) error {
	n, err := c.Node(ctx)
	if err != nil {
		return err
	}
	s.Nodes, s.Pages = append(s.Nodes, n), append(s.Pages, c.URL())
	for _, reason := range n.Status.Reasons {
		s.note(problem.New(problem.NodeNotReady, n.Name, n.Name+" is not ready: "+reason))
	}
	all, err := c.Machines(ctx)
	if !s.has("the machines", err) || len(all.Machines) == 0 {
		s.Machines = append(s.Machines, api.Machine{Name: n.Name, Warnings: n.Status.Warnings, Problems: n.Status.Problems})
	}
	s.Machines = append(s.Machines, all.Machines...)
	for _, m := range all.Machines {
		if m.Error != "" && n.OriginError == "" && slices.Contains(m.Parts, api.PartOrigin) { // cluster and fleet report the others
			s.note(problem.New(problem.OriginSilent, m.Name, "origin "+m.Name+": "+m.Error))
		}
	}
	if n.OriginError != "" {
		s.note(problem.New(problem.OriginSilent, "", n.OriginError))
	}
	if s.Channels == nil && (n.Has(api.PartOrigin) || n.Has(api.PartEncoder) || n.Origin != "") {
		s.addOrigin(ctx, c, &n)
	}
	if n.Has(api.PartEdge) {
		if cluster, err := c.Cluster(ctx); s.has("the edges", err) {
			s.note(cluster.Wrong()...)
			s.members = cluster.Members
		}
		if v, err := c.Viewers(ctx, ""); s.has("the viewers", err) {
			s.Viewers = &v.Viewers
			if q := v.Quality; q.Stalling > 1 && 10*q.Stalling >= q.Reporting {
				s.note(problem.Newf(problem.PlayersStall, "", "%d of %d players stall (weir viewers)", q.Stalling, q.Reporting))
			}
		}
	}
	return nil
}

func (s *Summary) addOrigin(ctx context.Context, c *api.Client, n *api.Node) {
	if list, err := c.FindChannels(ctx, url.Values{"state": {api.WithProblems}}); s.has("the channels", err) {
		s.Channels = &list.Counts
		for _, channel := range list.Channels {
			key, cause := channel.Cause()
			s.findings = append(s.findings, named(Channel, channel.Name, key, cause.Text))
		}
		for _, p := range list.Problems {
			s.listGroup(Channel, affected(Channel, p)+": ", p)
		}
	}
	if fleet, err := c.Fleet(ctx); s.has("the fleet", err) {
		s.Fleet = fleet.Nodes
		for _, node := range fleet.Nodes {
			if node.Trouble != "" {
				s.list(Detail{Problem: problem.New(problem.FleetNodeUnreachable, node.Name, "node "+node.Name+": "+node.Trouble)})
			}
			if node.State == "dead" {
				s.list(Detail{Problem: problem.New(problem.FleetNodeDead, node.Name, "node "+node.Name+" is dead (weir fleet status)")})
				s.findings = append(s.findings, named(FleetNode, node.Name, string(problem.FleetNodeDead), "dead (weir fleet status)"))
			} else if node.Trouble != "" {
				s.findings = append(s.findings, named(FleetNode, node.Name, string(problem.FleetNodeUnreachable), node.Trouble))
			}
		}
	}
	if n.Has(api.PartEncoder) {
		return
	}
	if videos, recordings, err := c.CountAssets(ctx); s.has("the videos", err) {
		s.Videos, s.Recordings = &videos, recordings
	}
	if jobs, err := c.Jobs(ctx); s.has("the jobs", err) {
		for _, j := range jobs {
			if j.State == api.JobFailed {
				failed := problem.New(problem.VideoFailed, j.Film, "video "+j.Film+" has failed: "+j.Error)
				s.list(Detail{Problem: failed})
				s.findings = append(s.findings, named(Video, j.Film, failed.ID(), "failed: "+j.Error))
			} else if !j.State.Ended() {
				s.Jobs++
			}
		}
	}
}

func reasonOf(err error) string {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Reason
	}
	return ""
}
