package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
)

type machinesCmd struct {
	List    machinesListCmd    `cmd:"" default:"withargs" help:"List the machines that have joined."`
	Address machinesAddressCmd `cmd:"" help:"Give this origin another address or DNS name."`
}

type machinesListCmd struct {
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (machinesListCmd) Help() string {
	return `An origin lists all of them, and another machine only the origins and itself. weir status says whether they are well.

Examples:
  weir machines`
}

// Run implements the command.
func (c *machinesListCmd) Run(ctx context.Context, e env) error {
	ask := func(client *api.Client) (api.Membership, error) { return client.Membership(ctx) }
	return needsServe(callAPI(c, e, ask, func(all api.Membership) error {
		if len(all.Machines) == 0 {
			_, err := fmt.Fprintln(e.out, "No machine has joined this one. weir invite makes an invitation.")
			return err
		}
		t := newTable("NAME", "ROLE", "ADDRESS", "STATE", "SINCE")
		for _, m := range all.Machines {
			state, since := m.State, m.Joined
			if !m.Missing.IsZero() {
				state, since = "missing", m.Missing
			}
			t.line(m.Name, m.Role, m.Address, state, since.Format(time.RFC3339))
		}
		err := t.print(e.out)
		sayWhoHasTheConfig(e, all)
		return err
	}))
}

// sayWhoHasTheConfig names the first machine's successor, if there is one.
func sayWhoHasTheConfig(e env, all api.Membership) {
	if all.Successor != "" {
		fmt.Fprintf(e.err, "The first machine was removed. %s has the service's config, in keys/inherited.yaml of its state directory.\n", all.Successor)
	}
}

type machinesAddressCmd struct {
	Address string `arg:"" help:"The IP address or the DNS name at which the other machines reach this origin."`
	Force   bool   `help:"Take it even if this origin does not reach itself there, as behind NAT."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (machinesAddressCmd) Help() string {
	return `The other machines follow within seconds. An origin whose interface gets another IP address needs no
command, only a restart.

Examples:
  weir machines address origin1.example.com`
}

// Run implements the command.
func (c *machinesAddressCmd) Run(ctx context.Context, e env) error {
	ask := func(client *api.Client) (api.JoinedMachine, error) {
		return client.SetAddress(ctx, api.AddressRequest{Address: c.Address, Force: c.Force})
	}
	return needsServe(callAPI(c, e, ask, func(m api.JoinedMachine) error {
		_, err := fmt.Fprintf(e.out, "The other machines now reach %s at %s.\n", m.Name, m.Address)
		return err
	}))
}

type leaveCmd struct {
	Name  string `arg:"" optional:"" help:"The machine's name, as weir machines shows it (default: this machine)."`
	Force bool   `help:"Remove it even if the other machines cannot take over, as when it is gone for good."`
	Yes   bool   `short:"y" help:"Confirm it. A terminal needs that."`

	Wait time.Duration `default:"1m" placeholder:"DURATION" help:"How long its viewers may play on before it is removed (default 1m). With --force they may not."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (leaveCmd) Help() string {
	return `The machine drains until it has no viewers, hands its channels over and stops. It then deletes all of the service but its
media: an origin also its records and its snapshots. To remove another machine, also one that is down, run this on an origin.
Take the machine out of your DNS name or load balancer first.

Examples:
  weir leave --yes
  weir leave edge2 --yes`
}

// Run implements the command.
func (c *leaveCmd) Run(ctx context.Context, e env) error {
	ask := func(client *api.Client) (api.JoinedMachine, error) { return c.remove(ctx, e, client) }
	err := needsServe(callAPI(c, e, ask, func(m api.JoinedMachine) error {
		if m.Role == api.PartOrigin {
			fmt.Fprintf(e.out, "Catch-up that %s has recorded stays only if the other origin of its pair or a bucket has it too.\n", m.Name)
			fmt.Fprintln(e.out, "It deletes all but its media. It has had the secrets admin, links, subscribers, content, watermarks, pair, fleet and service.")
		}
		_, err := fmt.Fprintf(e.out, "The %s %s has left the service. If you no longer trust it, shut it out of your network, and then run weir secret replace.\n", m.Role, m.Name)
		return err
	}))
	if isAbsent(err) {
		return fmt.Errorf("%w\nweir: to remove a machine that does not run, run weir leave NAME on an origin", err)
	}
	return err
}

func (c *leaveCmd) remove(ctx context.Context, e env, client *api.Client) (m api.JoinedMachine, _ error) {
	all, err := client.Membership(ctx)
	if err != nil {
		return m, err
	}
	name := cmp.Or(c.Name, all.Self)
	if name == "" {
		return m, errors.New("this machine has joined no service")
	}
	what := "this stops " + name + " and removes it from the service"
	if slices.ContainsFunc(all.Machines, func(m api.JoinedMachine) bool { return strings.EqualFold(m.Name, name) && m.Role == api.PartOrigin }) {
		what += ", deletes its records and snapshots, and takes away the catch-up that neither the other origin of its pair nor a bucket has"
	}
	if err := confirm(e, c.Yes, what); err != nil {
		return m, err
	}
	if c.Force {
		c.Wait = 0
	}
	err = waiterOf(e, client, c.Wait).Remove(ctx, all, name, func() (err error) {
		m, err = client.RemoveMachine(ctx, name, c.Force)
		return err
	})
	if err != nil {
		return m, err
	}
	if strings.EqualFold(m.Name, all.Self) {
		return m, awaitStop(ctx, client)
	}
	if now, err := client.Membership(ctx); err == nil && now.Successor != all.Successor { // weir machines says it too
		sayWhoHasTheConfig(e, now)
	}
	return m, nil
}

// awaitStop returns when a machine has drained, so that a script can turn it off next.
func awaitStop(ctx context.Context, client *api.Client) error {
	ctx, cancel := context.WithTimeout(ctx, 25*time.Minute) // above the limits of a handover, drain.delay and drain.timeout
	defer cancel()
	for backoff.Sleep(ctx, 200*time.Millisecond) {
		_, err := client.Membership(ctx)
		if _, gone := errors.AsType[*api.UnreachableError](err); gone && ctx.Err() == nil {
			return nil
		}
	}
	return errors.New("the machine is removed, and is still draining")
}
