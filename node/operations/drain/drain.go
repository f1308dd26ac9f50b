// Package drain remembers that an edge is drained, and waits for its viewers. Commands wait through the API, and a node
// does so before it removes a machine.
package drain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
)

// Edges are those of a cluster, as one of them sees them. The name "" stands for that one.
type Edges interface {
	Cluster(context.Context) (api.Cluster, error)
	OrderDrain(ctx context.Context, edge string, order api.DrainOrder) (api.Drained, error)
}

// How often a Waiter asks the edge, and how often at most it reports a count that has changed.
const (
	pollEvery     = 500 * time.Millisecond
	progressEvery = 2 * time.Second
)

var errGone = errors.New("it has gone before it was empty")

// A Waiter waits until an edge is empty.
type Waiter struct {
	Edges Edges
	Wait  time.Duration                    // at most
	Say   func(format string, args ...any) // tells the operator
}

// AwaitEmpty keeps d.Remaining up to date until the edge is empty, or the wait is over.
func (w Waiter) AwaitEmpty(ctx context.Context, d *api.Drained) error {
	if !d.HasViewers() {
		return nil
	}
	waiting, cancel := context.WithTimeout(ctx, w.Wait)
	defer cancel()
	var said api.Remaining
	var saidAt time.Time
	for now := range loop.Every(waiting, pollEvery) {
		if *d.Remaining != said && now.Sub(saidAt) >= progressEvery {
			said, saidAt = *d.Remaining, now
			w.Say("waiting for %s: %v", d.Node, said)
		}
		if err := w.recount(waiting, d); err != nil && waiting.Err() == nil {
			return fmt.Errorf("wait for the viewers of %s: %w", d.Node, err)
		}
		if d.Remaining.IsEmpty() {
			return nil
		}
	}
	return ctx.Err()
}

// recount updates d.Remaining, or returns why the drain has ended.
func (w Waiter) recount(ctx context.Context, d *api.Drained) error {
	m, err := w.member(ctx, d.Node)
	switch {
	case err != nil:
		return err
	case m == nil:
		return errGone
	case m.Vitals == nil: // it may respond next time
	case m.Vitals.Ready:
		return errors.New("it was undrained or restarted, and takes viewers again")
	case m.Vitals.Remaining != nil:
		d.Remaining = m.Vitals.Remaining
	}
	return nil
}

// member returns an edge of the cluster; nil: there is none of that name, or it is lost.
func (w Waiter) member(ctx context.Context, edge string) (*api.Member, error) {
	c, err := w.Edges.Cluster(ctx)
	i := slices.IndexFunc(c.Members, func(m api.Member) bool { return m.Name == edge || edge == "" && m.Self })
	if i < 0 || c.Members[i].State == "lost" {
		return nil, err
	}
	return &c.Members[i], err
}

// Remove drains the edge of one of all machines, waits for its viewers, and then calls remove. If that fails, the edge goes
// back into service. An edge that does not respond is not waited for.
func (w Waiter) Remove(ctx context.Context, all api.Membership, machine string, remove func() error) error {
	edge, found := edgeOf(all, machine)
	if !found || w.Wait <= 0 {
		return remove()
	}
	m, err := w.member(ctx, edge)
	if err != nil {
		return notDrained(err)
	}
	if m == nil || m.Vitals == nil {
		return remove()
	}
	err = notDrained(w.empty(ctx, m, edge))
	if err == nil {
		err = remove()
	}
	if err == nil || !m.Vitals.Ready {
		return err
	}
	if _, stuck := w.Edges.OrderDrain(context.WithoutCancel(ctx), edge, api.Undrain); stuck != nil {
		w.Say("%s may still be drained: %v", m.Name, stuck)
	}
	return err
}

// empty drains an edge that is about to be removed, and waits for its viewers.
func (w Waiter) empty(ctx context.Context, m *api.Member, edge string) (err error) {
	d := api.Drained{Node: m.Name, Remaining: m.Vitals.Remaining}
	if m.Vitals.Ready || d.Remaining == nil { // else it drains already, and may be stopping, when it refuses the request
		if d, err = w.Edges.OrderDrain(ctx, edge, api.DrainUntilStop); err != nil {
			return err
		}
	}
	if d.Needed != "" {
		w.Say("%s", d.Needed)
	}
	err = w.AwaitEmpty(ctx, &d)
	if errors.Is(err, errGone) {
		return nil
	}
	if err == nil && d.HasViewers() {
		w.Say("after %v, %s has %v, who are now cut off", w.Wait, d.Node, d.Remaining)
	}
	return err
}

// notDrained returns the refusal of a removal whose drain has failed. err may be nil.
func notDrained(err error) error {
	if err == nil {
		return nil
	}
	return api.Errorf(http.StatusConflict, "cannot_leave", "%v (a wait of 0s, or force, removes the machine without a drain)", err)
}

// edgeOf returns the name of a machine's edge; "": this machine's. It finds none if the removal is sure to be refused: that
// of the only origin, or that of another machine by an edge.
func edgeOf(all api.Membership, machine string) (edge string, found bool) {
	var hasOtherOrigin bool
	for _, m := range all.Machines {
		switch {
		case m.State != api.MachineJoined || m.Role == api.PartEncoder:
		case strings.EqualFold(m.Name, machine):
			edge, found = cmp.Or(m.Edge, m.Name), true
		case m.Role == api.PartOrigin:
			hasOtherOrigin = true
		}
	}
	if strings.EqualFold(machine, all.Self) {
		return "", found && hasOtherOrigin
	}
	return edge, found && hasOtherOrigin && all.MayInvite
}
