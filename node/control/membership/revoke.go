package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
)

// Tunnels refuse a removed machine by its key. Gossip and an origin's plain port know only shared secrets, so an origin
// replaces those.

const (
	// spreadWithin is how long all machines take to refuse a removed one. Until then they would tell it the new secret.
	spreadWithin = 3 * interval / 2
	// turnEvery is how long an origin leaves the replacement to the next older one.
	turnEvery = 15 * time.Second
	// retryAfter is the pause after a replacement that has failed.
	retryAfter = 5 * time.Second
)

// revoke replaces the secrets with which removed machines could still gossip, fetch or forge a watermark, until ctx is done.
func (ro *Rotation) revoke(ctx context.Context) {
	due := map[string]time.Time{} // by the kind of secret
	atRemoval := slices.DeleteFunc(secret.Replaceable(), func(s secret.Secret) bool { return !s.Replacement.AtRemoval })
	for now := range loop.OnBeat(ctx, interval/2) {
		s := ro.store.state.Load()
		if s == nil || s.hasLeft() {
			continue
		}
		for _, one := range atRemoval {
			kind, after := one.Name, one.Replacement.After
			what := problem.New(problem.RemovedMachineHasSecret, kind, "a removed machine still has the "+kind+" secret")
			removed, found := ro.formerHolder(kind)
			if !found || after != "" && (ro.awaitsNewSecret(after) || ro.ledger.HasFormer(after)) {
				delete(due, kind)
				ro.faults.report(ctx, what, nil)
				continue
			}
			if err := s.obstacle(kind); err != nil {
				delete(due, kind)
				ro.faults.report(ctx, what, fmt.Errorf("%s, and %w", removed.Name, err))
				continue
			}
			if due[kind].IsZero() {
				turn := slices.IndexFunc(joined(s.View.Origins), func(o machine) bool { return o.Key == s.Self.Key })
				due[kind] = now.Add(spreadWithin + time.Duration(max(turn, 0))*turnEvery)
			}
			if now.Before(due[kind]) {
				continue
			}
			err := ro.replace(ctx, kind, removed)
			due[kind] = time.Now().Add(retryAfter)
			if err != nil && time.Since(removed.Removed) > maxHandover { // an earlier replacement may have been in the way
				ro.faults.report(ctx, what, err)
			}
		}
	}
}

// formerHolder returns the removed machine whose access ends last, if it has the secret that is in use. It finds none while
// any still has access, and so could learn the next one.
func (ro *Rotation) formerHolder(kind string) (last machine, found bool) {
	if ro.registry == nil || ro.ledger == nil {
		return last, false
	}
	var end time.Time
	for _, o := range ro.registry.machines() {
		if _, mayRejoin := ro.registry.invitation(o.Invitation); o.Removed.IsZero() && !o.Seen.IsZero() && !mayRejoin {
			o.Removed = o.Left
		}
		if o.Removed.IsZero() || !needsLedger(o.Role) {
			continue
		}
		if o.hasAccess(time.Now(), ro.origin.Fleet) {
			return last, false
		}
		for _, t := range []time.Time{o.Removed, o.accessEnds()} { // one that was still joining has had no access left
			if t.After(end) {
				last, end, found = o, t, true
			}
		}
	}
	return last, found && !ro.ledger.ReplacedAfter(kind, end)
}

// awaitsNewSecret reports whether a removed machine has the secret that is in use.
func (ro *Rotation) awaitsNewSecret(kind string) bool {
	_, found := ro.formerHolder(kind)
	return found
}

// obstacle returns why only an operator can replace a secret now.
func (s *state) obstacle(kind string) error {
	hasOwnCluster := func(m machine) bool { return m.isAdmitted() && m.OwnCluster }
	switch {
	case !slices.Contains(s.closedPorts(), Peers), slices.ContainsFunc(s.Roster.Machines, hasOwnCluster):
		return fmt.Errorf("it could learn a new one at edge.cluster.peers, which is open for edges that have not joined. "+
			"If you do not trust that machine, shut it out in the firewall, and run weir secret replace %s", kind)
	case kind == api.SecretPull && s.hasClients(clientsShareKey):
		return errors.New("the origins are open for a CDN or an edge that may use the same. " +
			"If you do not trust that machine, check that those have a key of their own in keys/pull.key, and run weir secret replace pull")
	}
	return nil
}

func (ro *Rotation) replace(ctx context.Context, kind string, removed machine) error {
	err := ro.ledger.Withdraw(ctx, kind)
	if err == nil {
		ro.log.Info("the "+kind+" secret is replaced, because a machine was removed", "node", removed.Name)
	}
	return err
}
