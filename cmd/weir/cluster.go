package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"weir/internal/base/abridge"
	"weir/internal/protocol/api"
)

type clusterCmd struct {
	Status  clusterStatusCmd  `cmd:"" help:"Show which edges are alive, their share of the keys and their load, and whether they agree."`
	Owner   clusterOwnerCmd   `cmd:"" help:"Show which edges request a URL from the origins, and why."`
	Drain   clusterDrainCmd   `cmd:"" help:"Move keys and new viewers to other edges, and wait until an edge is empty."`
	Undrain clusterUndrainCmd `cmd:"" help:"Undo drain."`
	Keys    clusterKeysCmd    `cmd:"" help:"Show which edges have which of the cluster's secrets: use it between the steps of a rotation."`
}

type clusterStatusCmd struct {
	Check     bool `help:"Exit with 1, and say why, unless this edge is ready and in its cluster, if it has one, and all members are alive and agree: for scripts that wait."`
	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (clusterStatusCmd) Help() string {
	return `Queries a running edge, which queries all others for their state. LOAD is the highest use of any limit of an
edge, CLOCK how far its clock is ahead of the queried edge's. Browsers show the same at /debug/cluster.

Examples:
  weir cluster status
  weir cluster status --admin http://edge2:9190 --admin-token admin.token
  until weir cluster status --check >/dev/null; do sleep 1; done
  weir cluster status --json | jq -r '.members[] | select(.state != "alive") | .name'`
}

// Run implements the command.
func (c *clusterStatusCmd) Run(ctx context.Context, e env) error {
	var all api.Cluster
	var asked *api.Client
	err := callAPI(&c.edgeFlags, e, func(client *api.Client) (a api.Cluster, err error) {
		asked = client
		all, err = client.Cluster(ctx)
		return all, err
	}, func(a api.Cluster) error { return printCluster(e, &a) })
	if err == nil && c.Check {
		return cmp.Or(all.Check(), checkServing(ctx, asked))
	}
	return err
}

func printCluster(e env, c *api.Cluster) error {
	t := newTable()
	t.line("asked", c.Node)
	t.line("zone", dash(c.Zone))
	if c.Shield != "" {
		t.line("shield", "zone "+c.Shield+": its owners are tried before the origins")
	}
	switch {
	case c.Ready:
		t.line("state", "ready")
	case c.Draining:
		t.line("state", "draining: not ready, owns nothing")
	default:
		t.line("state", "starting")
	}
	t.line("in flight", fmt.Sprintf("%d requests", c.Requests))
	t.line("agreement", agreement(c))
	for _, w := range c.Warnings {
		t.line("warning", w)
	}
	if err := t.print(e.out); err != nil {
		return err
	}
	fmt.Fprintln(e.out)
	t = newTable("MEMBER", "STATE", "ZONE", "WEIGHT", "SHARE", "LOAD", "VERSION", "CLOCK", "GOSSIP", "PEERS", "WHY")
	for i := range c.Members {
		m := &c.Members[i]
		load, version, clock := "-", "-", "-"
		if v := m.Vitals; v != nil {
			load, version = percentOf(v.Load), dash(v.Version)
			if !m.Self {
				clock = fmt.Sprintf("%+.3fs", v.ClockSkew.Duration().Seconds())
			}
		}
		t.line(m.Name, m.State, dash(m.Zone), m.Weight, percentOf(m.Share), load, version, clock, dash(m.Gossip), dash(m.Peer), dash(whyOf(m, c)))
	}
	if err := t.print(e.out); err != nil {
		return err
	}
	printRedirects(e, c.Members)
	return nil
}

// printRedirects says which edges take the viewers of others, and why the rest do not.
func printRedirects(e env, members []api.Member) {
	heading := "\nRedirected viewers:\n"
	for _, m := range members {
		if m.Intake == nil {
			continue
		}
		text := "none go to " + m.Name
		switch at := " at " + strings.Join(m.Intake.URLs, " and "); {
		case m.Intake.Open && m.Intake.SegmentsOnly:
			text = "only their segments go to the autoscaled " + m.Name + at
		case m.Intake.Open:
			text = "they go to " + m.Name + at
		}
		if m.Intake.Why != "" {
			text += "; " + m.Intake.Why
		}
		fmt.Fprintf(e.out, "%s  %s\n", heading, text)
		heading = ""
	}
}

// agreement says whether edges see the same owners.
func agreement(c *api.Cluster) string {
	switch {
	case !c.On:
		return "alone: neither cluster.secret_file nor cluster.join is given"
	case c.Agree == api.Agreed:
		return "yes: all members of the zone see the same owners (" + c.Hash + ")"
	case c.Agree == api.Disagreed:
		return "no: members see different owners; that is normal for some seconds after a change, and a partition if it lasts"
	}
	return "not known: not all members of the zone have responded"
}

// whyOf returns what is wrong with a member.
func whyOf(m *api.Member, c *api.Cluster) string {
	var why []string
	for _, s := range []string{m.Why, m.Trouble} {
		if s != "" {
			why = append(why, s)
		}
	}
	if v := m.Vitals; v != nil {
		if v.Remaining != nil {
			why = append(why, v.Remaining.String())
		}
		if v.Level > 1 { // level 1 is the planned load, and refuses no viewer
			why = append(why, "overloaded: refuses some requests")
		}
		if v.Hash != c.Hash && m.Zone == c.Zone {
			why = append(why, "sees other owners: "+v.Hash)
		}
		if v.ClockSkew.Duration().Abs() >= 2*time.Second {
			why = append(why, "its clock is wrong: beyond 30 s its requests are refused")
		}
	}
	return strings.Join(why, "; ")
}

type clusterOwnerCmd struct {
	URL       string `arg:"" name:"url" help:"A path with its query, or a whole URL, as viewers request it."`
	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (clusterOwnerCmd) Help() string {
	return `The edge with the highest score sends requests to the origins, on behalf of all edges of its zone; the
next one does if it fails. With a shield (cluster.shield) the owner in that zone is tried before the
origins: S1, and S2 if that one fails. A token in the URL is ignored, and so is the query except for
playlists. Requests with delivery directives (_HLS_msn, _HLS_part, _HLS_skip) have the same owner as
the playlist. Query two edges to see whether they agree.

Examples:
  weir cluster owner /live/news/720p/seg_00042.m4s
  weir cluster owner 'https://tv.example/t/TOKEN/live/news/720p/index.m3u8?_HLS_msn=42'`
}

// Run implements the command.
func (c *clusterOwnerCmd) Run(ctx context.Context, e env) error {
	return callAPI(&c.edgeFlags, e, func(client *api.Client) (api.Ownership, error) { return client.Owner(ctx, c.URL) },
		func(o api.Ownership) error {
			t := newTable()
			t.line("asked", o.Node)
			t.line(o.Kind, o.Key)
			t.line("ranked by", o.Hashed+" ("+o.Why+")")
			t.line("route", strings.Join(o.Way, " -> ")+" -> the origins"+ofRoute(o.Route))
			if err := t.print(e.out); err != nil {
				return err
			}
			fmt.Fprintln(e.out)
			t = newTable("RANK", "EDGE", "SCORE", "WEIGHT", "ZONE", "STATE", "WHY")
			for _, c := range o.Owners {
				rank, score := "-", "-"
				switch {
				case c.Rank > 0:
					rank = fmt.Sprint(c.Rank)
				case c.Shield > 0:
					rank = fmt.Sprint("S", c.Shield)
				}
				if c.Score > 0 {
					score = fmt.Sprintf("%.2f", c.Score)
				}
				t.line(rank, c.Name, score, c.Weight, dash(c.Zone), c.State, c.Why)
			}
			return t.print(e.out)
		})
}

type clusterKeysCmd struct {
	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (clusterKeysCmd) Help() string {
	return `Secrets are shown as fingerprints. To rotate them without downtime: add the new one as the second line
of cluster.secret_file on all edges and reload; when no edge misses it, make it the first line and
reload; when no edge uses the old one, remove that and reload.

Examples:
  weir cluster keys
  weir cluster keys --json | jq '.keys[] | select(.missing != [])'`
}

// Run implements the command.
func (c *clusterKeysCmd) Run(ctx context.Context, e env) error {
	return callAPI(&c.edgeFlags, e, func(client *api.Client) (api.Keys, error) { return client.Keys(ctx) },
		func(k api.Keys) error {
			if len(k.Keys) == 0 {
				_, err := fmt.Fprintln(e.out, "No member reports a secret: there is no cluster.secret_file.")
				return err
			}
			t := newTable("KEY", "OF "+k.Node, "USED BY", "KNOWN TO", "MISSING AT")
			for _, key := range k.Keys {
				own := "-"
				if key.Own {
					own = "yes"
				}
				t.line(key.Mark, own, list(key.Used), list(key.Known), list(key.Missing))
			}
			if err := t.print(e.out); err != nil || len(k.Silent) == 0 {
				return err
			}
			_, err := fmt.Fprintf(e.out, "\nNot known: %s.\n", list(k.Silent))
			return err
		})
}

// list returns some of the names, and how many more there are.
func list(names []string) string {
	return dash(abridge.List(names, 6))
}

// ofRoute names a route unless it is the default one.
func ofRoute(name string) string {
	if name == "" {
		return ""
	}
	return " of route " + name
}
