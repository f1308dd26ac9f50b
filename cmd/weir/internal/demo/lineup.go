package demo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
)

// What a part of a pair is doing. An encoder may also be faulty or stalled.
const (
	stopped  = "stopped"
	waits    = "waits" // an origin for its channel, an encoder for an origin to take its first segment
	catches  = "catches up"
	leads    = "leads"
	follows  = "follows"
	onAir    = "on air"
	standsBy = "stands by"
)

// lineup returns what all parts do, as in "origin1 leads, origin2 follows | a on air, b stands by". An origin that
// does not respond is starting or stopping.
func (s *stage) lineup(ctx context.Context) string {
	var origins, encoders []string
	var leader api.Failover
	for _, x := range s.origins {
		state := stopped
		if x.running.Load() {
			state = waits
			switch c, err := x.channel(ctx); {
			case x.isBehind():
				state = catches
			case err != nil:
			case c.Role == api.Follower:
				state = follows
			case c.Role == api.Leader && c.Failover != nil:
				state, leader = leads, *c.Failover
			}
		}
		origins = append(origins, x.name+" "+state)
	}
	for _, e := range s.encoders {
		encoders = append(encoders, e.name+" "+e.state(leader.Encoders))
	}
	return strings.Join(origins, ", ") + " | " + strings.Join(encoders, ", ")
}

// state returns the best state of the encoder's pushes.
func (e *encoder) state(all []api.Push) string {
	own := slices.DeleteFunc(slices.Clone(all), func(p api.Push) bool { return p.Name != e.name })
	switch {
	case !e.running.Load():
		return stopped
	case len(own) == 0:
		return waits
	case slices.ContainsFunc(own, func(p api.Push) bool { return p.OnAir }):
		return onAir
	case slices.ContainsFunc(own, func(p api.Push) bool { return p.Health == api.Healthy }):
		return standsBy
	}
	return own[0].Health
}

// direct prints the lineup whenever it changes, and stops or starts the part that each line of in names, until ctx
// is done.
func (s *stage) direct(ctx context.Context, in io.Reader, out io.Writer) {
	names := make(chan string)
	go func() { // nothing can interrupt a read of the terminal, so this may outlast the demo
		for lines := bufio.NewScanner(in); in != nil && lines.Scan(); {
			select {
			case names <- strings.ToLower(strings.TrimSpace(lines.Text())):
			case <-ctx.Done():
				return
			}
		}
	}()
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for last := ""; ; {
		select {
		case <-ctx.Done():
			return
		case name := <-names:
			if err := s.toggle(ctx, name); err != nil && ctx.Err() == nil {
				fmt.Fprintln(out, err)
			}
		case <-tick.C:
			if now := s.lineup(ctx); now != last && ctx.Err() == nil {
				last = now
				fmt.Fprintf(out, "%s   %s\n", time.Now().Format(time.TimeOnly), now)
			}
		}
	}
}

// toggle stops a part that runs, and starts one that does not.
func (s *stage) toggle(ctx context.Context, name string) error {
	for _, p := range s.parts() {
		if p.name != name {
			continue
		}
		if err := p.set(ctx, !p.running.Load()); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	}
	return fmt.Errorf("%.40q is no part of the demo: type origin1, origin2, a or b", name)
}
