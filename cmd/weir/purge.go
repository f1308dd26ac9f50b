package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
)

type purgeCmd struct {
	URL purgeURLCmd `cmd:"" name:"url" help:"One URL: /live/news/720p/index.m3u8."`

	Prefix     purgePrefixCmd     `cmd:"" help:"A path and all below it: /vod/film/."`
	Channel    purgeChannelCmd    `cmd:"" help:"A channel, and the assets cut from it."`
	Tag        purgeTagCmd        `cmd:"" help:"All objects with a tag, which upstream gives in Cache-Tag or Surrogate-Key."`
	Everything purgeEverythingCmd `cmd:"" help:"Everything."`
	List       purgeListCmd       `cmd:"" help:"List the latest purges, and which edges have applied them."`
}

// purgeFlags are common to all kinds of purges.
type purgeFlags struct {
	Soft bool          `help:"Mark objects as stale instead of removing them: they may be served during revalidation, and if upstream fails."`
	Wait time.Duration `default:"10s" help:"How long to wait for the members of the cluster (default ${default})."`

	edgeFlags `embed:""`
}

type purgeURLCmd struct {
	URL        string `arg:"" help:"The path, or the whole URL. Without a query it includes all queries, and all variants of a playlist."`
	purgeFlags `embed:""`
}

// Run implements the command.
func (c *purgeURLCmd) Run(ctx context.Context, e env) error {
	if err := noWildcard(c.URL); err != nil {
		return err
	}
	return c.purge(ctx, e, api.PurgeRequest{URL: c.URL})
}

type purgePrefixCmd struct {
	Path       string `arg:"" help:"The path. It matches whole segments: /vod/film does not match /vod/films."`
	purgeFlags `embed:""`
}

// Run implements the command.
func (c *purgePrefixCmd) Run(ctx context.Context, e env) error {
	if err := noWildcard(c.Path); err != nil {
		return err
	}
	return c.purge(ctx, e, api.PurgeRequest{Prefix: c.Path})
}

// noWildcard refuses patterns as other caches have them. Here a * would be part of an object's name, and
// the purge would succeed and remove nothing.
func noWildcard(url string) error {
	path, _, _ := strings.Cut(url, "?")
	before, after, star := strings.Cut(path, "*")
	if !star {
		return nil
	}
	if after != "" {
		before = before[:strings.LastIndexByte(before, '/')+1]
	}
	return usageError{fmt.Errorf("%s: there are no wildcards: weir purge prefix %s purges that path and all below it. A * that is part of a name is written %%2A", url, cmp.Or(before, "/"))}
}

type purgeChannelCmd struct {
	Name       string `arg:"" channel:"" help:"The channel."`
	purgeFlags `embed:""`
}

// Run implements the command.
func (c *purgeChannelCmd) Run(ctx context.Context, e env) error {
	return c.purge(ctx, e, api.PurgeRequest{Channel: c.Name})
}

type purgeTagCmd struct {
	Tag        string `arg:"" help:"The tag."`
	purgeFlags `embed:""`
}

// Run implements the command.
func (c *purgeTagCmd) Run(ctx context.Context, e env) error {
	return c.purge(ctx, e, api.PurgeRequest{Tag: c.Tag})
}

type purgeEverythingCmd struct {
	Yes        bool `help:"Confirm: required on a terminal. Edges will request all that is watched from the origins again."`
	purgeFlags `embed:""`
}

// Run implements the command.
func (c *purgeEverythingCmd) Run(ctx context.Context, e env) error {
	if err := confirm(e, c.Yes || c.Soft, "this empties the caches of all edges"); err != nil {
		return err
	}
	return c.purge(ctx, e, api.PurgeRequest{Everything: true})
}

// purge sends a purge to one edge, and shows which others have applied it.
func (f *purgeFlags) purge(ctx context.Context, e env, r api.PurgeRequest) error {
	client, err := f.client()
	if err != nil {
		return err
	}
	if f.Wait < 0 || f.Wait > time.Hour {
		return usageError{errors.New("--wait: from 0s to 1h")}
	}
	at := time.Now().Add(f.Wait)
	var soon api.Seconds
	r.Soft, r.Wait = f.Soft, &soon
	p, err := client.Purge(ctx, r)
	if err != nil {
		return err
	}
	shown := map[string]bool{}
	for {
		if !f.JSON {
			showMembers(e, &p, shown)
		}
		if p.Done || !time.Now().Before(at) {
			break
		}
		if !backoff.Sleep(ctx, min(purgeLook, time.Until(at))) {
			return context.Cause(ctx)
		}
		if p, err = client.PurgeState(ctx, p.ID); err != nil {
			return fmt.Errorf("purge %s was made; its state is not known: %w", p.ID, err)
		}
	}
	return f.showPurge(e, &p)
}

// purgeLook is how often the state of a purge is read.
const purgeLook = 200 * time.Millisecond

// showMembers prints the edges that have applied a purge since the last call.
func showMembers(e env, p *api.Purge, shown map[string]bool) {
	for _, m := range p.Members {
		if m.Applied && !shown[m.Name] {
			shown[m.Name] = true
			fmt.Fprintf(e.out, "%s: applied\n", m.Name)
		}
	}
}

func (f *purgeFlags) showPurge(e env, p *api.Purge) error {
	left := notApplied(p)
	if f.JSON {
		if err := printJSON(e, p); err != nil {
			return err
		}
	} else {
		fmt.Fprintf(e.out, "%s purged, on %d of %d edges (%s)\n", whatOf(p), len(p.Members)-len(left), len(p.Members), p.ID)
	}
	if p.Warning != "" {
		fmt.Fprintf(e.err, "weir: %s: %s\n", p.Node, p.Warning)
	}
	if len(left) == 0 {
		return nil
	}
	fmt.Fprintf(e.err, "weir: not applied after %v: %s. These edges apply it as soon as they can be reached; weir purge list shows when\n", f.Wait, strings.Join(left, ", "))
	return errFound // and printed
}

func notApplied(p *api.Purge) (names []string) {
	for _, m := range p.Members {
		if !m.Applied {
			names = append(names, m.Name)
		}
	}
	return names
}

// whatOf describes what a purge removes.
func whatOf(p *api.Purge) string {
	what := p.Scope
	if p.Value != "" {
		what += " " + p.Value
	}
	if p.Soft {
		what += " (soft)"
	}
	return what
}

type purgeListCmd struct {
	edgeFlags `embed:""`
}

// Run implements the command.
func (c *purgeListCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	all, err := client.Purges(ctx)
	if err != nil {
		return err
	}
	if c.JSON {
		return printJSON(e, api.Purges{Purges: all})
	}
	if len(all) == 0 {
		_, err := fmt.Fprintln(e.out, "No purges since this edge started.")
		return err
	}
	now := time.Now()
	t := newTable("PURGED", "WHEN", "TOLD", "EDGES", "NOT YET")
	for _, p := range all {
		left := notApplied(&p)
		t.line(whatOf(&p), ago(p.At, now), p.Node, fmt.Sprintf("%d of %d", len(p.Members)-len(left), len(p.Members)), dash(strings.Join(left, ", ")))
	}
	return t.print(e.out)
}
