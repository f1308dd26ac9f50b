package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"weir/internal/format/units"
	"weir/internal/protocol/api"
	"weir/node/operations/status"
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

// Run implements the command.
func (c *statusCmd) Run(ctx context.Context, e env) error {
	clients, err := c.clients()
	if err != nil {
		return err
	}
	s, err := status.Summarize(ctx, clients)
	if err != nil {
		return err
	}
	if c.JSON {
		err = printJSON(e, s)
	} else {
		err = printSummary(e.out, &s)
	}
	if err == nil && len(s.Problems) > 0 {
		return errFound
	}
	return err
}

// maxProblems is how many problems fit on a screen beside the rest.
const maxProblems = 10

func printSummary(w io.Writer, s *status.Summary) error {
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
		t.line("Page", s.Pages[i])
		if store := n.Status.Store; store != nil {
			t.line("Disk", fmt.Sprintf("%s used, %s free", units.Size(store.Bytes), units.Size(store.Free)))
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
	if len(s.Drained) > 0 {
		t.line("Drained", strings.Join(s.Drained, ", "))
	}
	if s.Channels != nil {
		var counts []string
		for _, name := range api.Statuses {
			if n := s.Channels.Statuses[name]; n > 0 {
				counts = append(counts, fmt.Sprint(n, " ", name))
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
			disk = units.Size(u.DiskFree) + " free"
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
		t.line(printable(m.Name), processor, units.Size(u.Memory)+" of "+units.Size(u.MemoryLimit), disk, in, out)
	}
	return t.print(w)
}
