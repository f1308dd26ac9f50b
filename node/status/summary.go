// Package status asks nodes by their API whether all is well.
//
// It promises that weir status and the alerts see the same problems, and that a problem keeps its key while its figures
// change, whichever node is asked.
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
	"weir/internal/protocol/api"
)

// A Summary is what weir status shows. The parts that no node serves are absent.
type Summary struct {
	Problems   []string           `json:"problems"`
	Nodes      []api.Node         `json:"nodes"`
	Channels   *api.ChannelCounts `json:"channels,omitempty"`
	Videos     *int               `json:"videos,omitempty"`
	Recordings int                `json:"recordings,omitempty"`
	Jobs       int                `json:"jobs,omitempty"` // that are under way
	Viewers    *int               `json:"viewers,omitempty"`
	Fleet      []api.FleetNode    `json:"fleet,omitempty"`
	Machines   []api.Machine      `json:"machines,omitempty"`

	Pages []string `json:"-"` // the admin listener of each node

	findings   []Finding    // of channels, videos and the fleet
	notes      []string     // the problems that have no such finding, without the machines' warnings
	members    []api.Member // of the cluster
	incomplete bool         // a request has failed
}

// Summarize asks all nodes. The error says why none has responded.
func Summarize(ctx context.Context, clients []*api.Client) (Summary, error) {
	s := Summary{Problems: []string{}}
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
		s.note("", err.Error())
	}
	if len(s.Nodes) == 0 {
		return s, cmp.Or(failure, absence)
	}
	s.noteMachines()
	return s, nil
}

// noteMachines puts the warnings of all nodes before the other problems, which they often explain.
func (s *Summary) noteMachines() {
	all, rest := api.ListMachines(s.Machines), s.Problems
	s.Machines, s.Problems = all.Machines, []string{}
	for _, p := range all.Problems {
		if len(s.Machines) == 1 || strings.HasPrefix(p.Text, api.NodesDiffer) { // that names the nodes
			s.list("", p.Text)
		} else {
			s.list(affected("node", p)+": ", p.Text)
		}
	}
	for _, text := range rest {
		if !slices.ContainsFunc(s.Machines, func(m api.Machine) bool { return slices.Contains(m.Warnings, text) }) {
			s.list("", text)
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

// note adds problems that are told apart by their causes.
func (s *Summary) note(about string, texts ...string) {
	s.list(about, texts...)
	for _, text := range texts {
		if text != "" {
			s.notes = append(s.notes, about+text)
		}
	}
}

// list adds problems that are not listed yet.
func (s *Summary) list(about string, texts ...string) {
	for _, text := range texts {
		if text != "" && !slices.Contains(s.Problems, about+text) {
			s.Problems = append(s.Problems, about+text)
		}
	}
}

// has reports whether a request has succeeded, and notes why not unless the node lacks that part.
func (s *Summary) has(what string, err error) bool {
	if err != nil && !slices.Contains([]string{"no_such_path", "no_store"}, reasonOf(err)) {
		s.incomplete = true
		s.note(what+" cannot be listed: ", err.Error())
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
	s.note(n.Name+" is not ready: ", n.Status.Reasons...)
	all, err := c.Machines(ctx)
	if !s.has("the machines", err) || len(all.Machines) == 0 {
		s.Machines = append(s.Machines, api.Machine{Name: n.Name, Warnings: n.Status.Warnings})
	}
	s.Machines = append(s.Machines, all.Machines...)
	for _, m := range all.Machines {
		if n.OriginError == "" && slices.Contains(m.Parts, api.PartOrigin) { // cluster and fleet report the others
			s.note("origin "+m.Name+": ", m.Error)
		}
	}
	s.note("", n.OriginError)
	if s.Channels == nil && (n.Has(api.PartOrigin) || n.Has(api.PartEncoder) || n.Origin != "") {
		s.addOrigin(ctx, c, &n)
	}
	if n.Has(api.PartEdge) {
		if cluster, err := c.Cluster(ctx); s.has("the edges", err) {
			s.note("", cluster.Wrong()...)
			s.members = cluster.Members
		}
		if v, err := c.Viewers(ctx, ""); s.has("the viewers", err) {
			s.Viewers = &v.Viewers
			if q := v.Quality; q.Stalling > 1 && 10*q.Stalling >= q.Reporting {
				s.note("", fmt.Sprintf("%d of %d players stall (weir viewers)", q.Stalling, q.Reporting))
			}
		}
	}
	return nil
}

func (s *Summary) addOrigin(ctx context.Context, c *api.Client, n *api.Node) {
	if list, err := c.FindChannels(ctx, url.Values{"state": {api.WithProblems}}); s.has("the channels", err) {
		s.Channels = &list.Counts
		for _, channel := range list.Channels {
			s.findings = append(s.findings, named(Channel, channel.Name, channel.Cause()))
		}
		for _, p := range list.Problems {
			s.list(affected("channel", p)+": ", p.Text)
		}
	}
	if fleet, err := c.Fleet(ctx); s.has("the fleet", err) {
		s.Fleet = fleet.Nodes
		for _, node := range fleet.Nodes {
			s.list("node "+node.Name+": ", node.Trouble)
			if node.State == "dead" {
				s.list("", "node "+node.Name+" is dead (weir fleet status)")
				s.findings = append(s.findings, named(FleetNode, node.Name, "dead (weir fleet status)"))
			} else if node.Trouble != "" {
				s.findings = append(s.findings, named(FleetNode, node.Name, node.Trouble))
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
		var failed api.Problems
		for _, j := range jobs {
			if j.State == api.JobFailed {
				failed.Add(j.Film, j.Error)
				s.findings = append(s.findings, named(Video, j.Film, "failed: "+j.Error))
			} else if !j.State.Ended() {
				s.Jobs++
			}
		}
		for _, p := range failed.List() {
			verb := " have failed: "
			if p.Count == 1 {
				verb = " has failed: "
			}
			s.list(affected("video", p)+verb, p.Text)
		}
	}
}

func reasonOf(err error) string {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Reason
	}
	return ""
}
