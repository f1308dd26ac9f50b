package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

type statusCmd struct {
	clientFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (statusCmd) Help() string {
	return `Shows the nodes that run on this machine, or the one that --admin names, with their channels, videos
and viewers, and what each machine of the service has in use. A problem is also whatever made a node refuse
viewers or lose media in the last five minutes, and a limit that is close. The exit code is 1 if there is one.

Examples:
  weir status
  weir status --json | jq .problems`
}

// A summary is what weir status shows. The parts that no node serves are absent.
type summary struct {
	Problems   []string           `json:"problems"`
	Nodes      []api.Node         `json:"nodes"`
	Channels   *api.ChannelCounts `json:"channels,omitempty"`
	Videos     *int               `json:"videos,omitempty"`
	Recordings int                `json:"recordings,omitempty"`
	Jobs       int                `json:"jobs,omitempty"` // that are under way
	Viewers    *int               `json:"viewers,omitempty"`
	Fleet      []api.FleetNode    `json:"fleet,omitempty"`
	Machines   []api.Machine      `json:"machines,omitempty"`

	pages []string // the admin listener of each node
}

// Run implements the command.
func (c *statusCmd) Run(ctx context.Context, e env) error {
	clients, err := c.clients()
	if err != nil {
		return err
	}
	s, err := summarize(ctx, clients)
	if err != nil {
		return err
	}
	if c.JSON {
		err = printJSON(e, s)
	} else {
		err = s.print(e.out)
	}
	if err == nil && len(s.Problems) > 0 {
		return errFound
	}
	return err
}

// summarize asks all nodes. The error says why none has responded.
func summarize(ctx context.Context, clients []*api.Client) (summary, error) {
	s := summary{Problems: []string{}}
	var failure, absence error
	for _, client := range clients {
		err := s.add(ctx, client)
		_, silent := errors.AsType[*api.UnreachableError](err)
		// A machine need not run each kind of node, and another program may have the port of one that it lacks.
		if reasonOf(err) == "" && (!silent || isAbsent(err)) {
			absence = cmp.Or(absence, err)
			continue
		}
		if reasonOf(err) == "no_such_path" {
			err = fmt.Errorf("the node at %s has an older version of weir: restart it after the upgrade", client.URL())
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
func (s *summary) noteMachines() {
	all, rest := api.ListMachines(s.Machines), s.Problems
	s.Machines, s.Problems = all.Machines, []string{}
	for _, p := range all.Problems {
		if len(s.Machines) == 1 || strings.HasPrefix(p.Text, api.NodesDiffer) { // that names the nodes
			s.note("", p.Text)
		} else {
			s.note(affected("node", p)+": ", p.Text)
		}
	}
	for _, text := range rest {
		if !slices.ContainsFunc(s.Machines, func(m api.Machine) bool { return slices.Contains(m.Warnings, text) }) {
			s.note("", text)
		}
	}
}

// affected names the channels, videos or nodes that have a problem.
func affected(kind string, p api.Problem) string {
	names := strings.Join(p.Names, ", ")
	if p.Count == 1 {
		return kind + " " + names
	}
	if more := p.Count - len(p.Names); more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("%d %ss (%s)", p.Count, kind, names)
}

// note adds problems that are not listed yet.
func (s *summary) note(about string, texts ...string) {
	for _, text := range texts {
		if text != "" && !slices.Contains(s.Problems, about+text) {
			s.Problems = append(s.Problems, about+text)
		}
	}
}

// has reports whether a request has succeeded, and notes why not unless the node lacks that part.
func (s *summary) has(what string, err error) bool {
	if err != nil && !slices.Contains([]string{"no_such_path", "no_store"}, reasonOf(err)) {
		s.note(what+" cannot be listed: ", err.Error())
	}
	return err == nil
}

// add adds what one node knows.
func (s *summary) add(ctx context.Context, c *api.Client) error {
	n, err := c.Node(ctx)
	if err != nil {
		return err
	}
	s.Nodes, s.pages = append(s.Nodes, n), append(s.pages, c.URL())
	s.note(n.Name+" is not ready: ", n.Status.Reasons...)
	all, err := c.Machines(ctx)
	// An older edge passes the request on to an origin, whose list lacks the edge.
	if !s.has("the machines", err) || len(all.Machines) == 0 ||
		n.Has(api.PartEdge) && !slices.Contains(all.Machines[0].Parts, api.PartEdge) {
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

func (s *summary) addOrigin(ctx context.Context, c *api.Client, n *api.Node) {
	if list, err := c.FindChannels(ctx, url.Values{"state": {api.WithProblems}}); s.has("the channels", err) {
		s.Channels = &list.Counts
		var problems api.Problems // an older node does not group them
		for _, channel := range list.Channels {
			problems.Add(channel.Name, channel.Cause())
		}
		for _, p := range problems.List() {
			s.note(affected("channel", p)+": ", p.Text)
		}
	}
	if fleet, err := c.Fleet(ctx); s.has("the fleet", err) {
		s.Fleet = fleet.Nodes
		for _, node := range fleet.Nodes {
			s.note("node "+node.Name+": ", node.Trouble)
			if node.State == "dead" {
				s.note("", "node "+node.Name+" is dead (weir fleet status)")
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
			} else if !j.State.Ended() {
				s.Jobs++
			}
		}
		for _, p := range failed.List() {
			verb := " have failed: "
			if p.Count == 1 {
				verb = " has failed: "
			}
			s.note(affected("video", p)+verb, p.Text)
		}
	}
}

// maxProblems is how many problems fit on a screen beside the rest.
const maxProblems = 10

func (s *summary) print(w io.Writer) error {
	t := newTable()
	switch n := len(s.Problems); n {
	case 0:
		t.line("All is well.")
	case 1:
		t.line("1 problem needs attention:")
	default:
		t.line(fmt.Sprintf("%d problems need attention:", n))
	}
	for i, text := range s.Problems {
		if i == maxProblems {
			t.line(fmt.Sprintf("  and %d more (weir status --json)", len(s.Problems)-i))
			break
		}
		t.line("  " + printable(text))
	}
	t.line()
	var urls api.PublicURLs
	for i, n := range s.Nodes {
		t.line("Node", fmt.Sprintf("%s (%s), weir %s, %s", n.Name, strings.Join(n.Parts, " and "), n.Version, n.Status.State))
		t.line("Page", s.pages[i])
		if store := n.Status.Store; store != nil {
			t.line("Disk", fmt.Sprintf("%s used, %s free", bytesOf(store.Bytes), bytesOf(store.Free)))
		}
		if peer := n.Status.Peer; peer != nil {
			t.line("Other origin", strings.ReplaceAll(peer.State, "_", " "))
		}
		if o := n.Status.Origins; o != nil && !n.Has(api.PartOrigin) {
			t.line("Origins", fmt.Sprintf("%d of %d up", o.Up, o.All))
		}
		if n.Status.Members > 1 {
			t.line("Edges", n.Status.Members)
		}
		urls = api.PublicURLs{Viewers: cmp.Or(n.URLs.Viewers, urls.Viewers), RTMP: cmp.Or(n.URLs.RTMPS, n.URLs.RTMP, urls.RTMP)}
	}
	if len(s.Fleet) > 0 {
		alive := slices.DeleteFunc(slices.Clone(s.Fleet), func(n api.FleetNode) bool { return n.State != "alive" })
		t.line("Fleet", fmt.Sprintf("%d of %d nodes alive", len(alive), len(s.Fleet)))
	}
	if s.Channels != nil {
		var counts []string
		for _, status := range api.Statuses {
			if n := s.Channels.Statuses[status]; n > 0 {
				counts = append(counts, fmt.Sprint(n, " ", status))
			}
		}
		t.line("Channels", cmp.Or(strings.Join(counts, ", "), "none"))
	}
	if s.Videos != nil && s.Jobs > 0 {
		t.line("Videos", fmt.Sprintf("%d, and %d under way", *s.Videos, s.Jobs))
	} else if s.Videos != nil {
		t.line("Videos", *s.Videos)
	}
	if s.Recordings > 0 {
		t.line("Recordings", s.Recordings)
	}
	if s.Viewers != nil {
		t.line("Viewers", *s.Viewers)
	}
	if urls.Viewers != "" {
		t.line("Viewers use", urls.Viewers)
	}
	if urls.RTMP != "" {
		t.line("Encoders use", urls.RTMP)
	}
	if err := t.print(w); err != nil {
		return err
	}
	fmt.Fprintln(w)
	return printMachines(w, s.Machines)
}

func printMachines(w io.Writer, all []api.Machine) error {
	t := newTable("MACHINE", "PROCESSOR", "MEMORY", "DISK", "NETWORK IN", "OUT")
	for _, m := range all {
		u := cmp.Or(m.Use, &api.MachineUse{})
		disk := "-"
		if u.DiskSize > 0 {
			disk = bytesOf(u.DiskFree) + " free"
		}
		if u.MemoryLimit == 0 { // it has not reported, or its system has no /proc
			t.line(printable(m.Name), "-", "-", disk, "-", "-")
			continue
		}
		processor := fmt.Sprintf("%s of %.3g cores", wholePercent(u.Processor), u.Cores)
		if u.Cores == 1 {
			processor = strings.TrimSuffix(processor, "s")
		}
		in, out := rate(max(1, u.Received)), rate(max(1, u.Sent)) // rate takes 0 for unknown
		t.line(printable(m.Name), processor, bytesOf(u.Memory)+" of "+bytesOf(u.MemoryLimit), disk, in, out)
	}
	return t.print(w)
}
