package membership

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

const (
	// notice is how long an origin serves on after its removal, so that all edges have turned to the others.
	notice = 3 * interval
	// maxHandover is how long a machine waits for the others to take its channels.
	maxHandover = 2 * time.Minute
)

// A resignation is a machine's request to be removed.
type resignation struct {
	Force bool `json:"force"`
}

// mustStay returns a refusal that force does not overcome.
func mustStay(format string, args ...any) error {
	return api.Errorf(http.StatusConflict, "must_stay", format, args...)
}

// cannotLeave returns one that it does.
func cannotLeave(format string, args ...any) error {
	return api.Errorf(http.StatusConflict, "cannot_leave", format, args...)
}

// Removals takes machines out of the service, and stops this one when it was removed.
type Removals struct {
	store        *store
	recorder     *recorder
	sharedConfig *SharedConfig
	keyring      *keyring
	registry     *registry // nil: the machine is no origin
	origin       *Origin
	busy         func() bool
	stop         func()
	log          *slog.Logger
}

// Remove removes a machine from the service. That machine drains and stops as soon as it learns of it.
func (rm *Removals) Remove(ctx context.Context, name string, force bool) (api.JoinedMachine, error) {
	name = strings.TrimSpace(name)
	s := rm.store.state.Load()
	if s != nil && strings.EqualFold(name, s.Self.Name) {
		return rm.resign(ctx, s, force)
	}
	if rm.registry == nil {
		return api.JoinedMachine{}, mustStay("an %s removes only itself: use %s", s.Role, namesOf(s.otherOrigins()))
	}
	if err := rm.registry.sync(ctx); err != nil {
		return api.JoinedMachine{}, err
	}
	found, known := rm.registry.named(name)
	if !known || s == nil {
		return api.JoinedMachine{}, api.Errorf(http.StatusNotFound, "no_such_machine", "no machine has joined as %.64q: weir machines shows those that have", name)
	}
	return rm.remove(ctx, found.Key, force, false)
}

// resign has another origin remove this machine, so that the record is on one that stays.
func (rm *Removals) resign(ctx context.Context, s *state, force bool) (api.JoinedMachine, error) {
	if len(s.otherOrigins()) == 0 {
		return api.JoinedMachine{}, mustStay("%s is the service's only origin: invite another first, or just stop weir", s.Self.Name)
	}
	c, err := newClient(s)
	if err != nil {
		return api.JoinedMachine{}, err
	}
	defer c.close()
	err = c.call(ctx, s.contacts(), removePath, resignation{force}, new(api.JoinedMachine))
	switch {
	case err == nil, hasReason(err, reasonRemoved):
	case hasReason(err, "cannot_leave"):
		return api.JoinedMachine{}, cannotLeave("%v", err)
	case isRefusal(err):
		return api.JoinedMachine{}, mustStay("%v", err)
	case hasReason(err, reasonUnknown) && rm.registry != nil:
		return api.JoinedMachine{}, mustStay("the other origin has not copied the service's records yet: wait until weir status shows that they are in sync")
	case rm.registry != nil:
		return api.JoinedMachine{}, mustStay("no other origin has removed this machine, which may be the last that has the service's data: %v", err)
	case !force:
		return api.JoinedMachine{}, cannotLeave("no origin has removed this machine: %v (--force removes the machine anyway)", err)
	}
	rm.store.changing.Lock()
	defer rm.store.changing.Unlock()
	err = rm.store.change((*state).leave)
	return rm.store.state.Load().Self.shown(), err
}

// removeSender removes a machine at its own request.
func (rm *Removals) removeSender(ctx context.Context, key string, r resignation) (api.JoinedMachine, error) {
	return rm.remove(ctx, key, r.Force, true)
}

// remove removes the machine with a key, which is not this one.
func (rm *Removals) remove(ctx context.Context, key string, force, resigns bool) (api.JoinedMachine, error) {
	rm.store.changing.Lock()
	defer rm.store.changing.Unlock()
	if rm.store.state.Load().hasLeft() {
		return api.JoinedMachine{}, mustStay("this origin is leaving the service itself")
	}
	leaver, err := rm.registry.member(key)
	if err == nil && leaver.State == api.MachineJoined && leaver.Role != api.PartEdge {
		err = rm.relieve(ctx, leaver, force)
	}
	if err == nil && leaver.Role == api.PartEncoder {
		err = rm.keyring.withdrawKey(ctx, leaver)
	}
	if err != nil {
		return api.JoinedMachine{}, err
	}
	if leaver.State == api.MachineJoined { // else no pair lingers for it
		leaver.Left = timestamp()
	}
	if leaver.Seen.IsZero() || !resigns { // the edges of an autoscaler leave all day, and their invitation would admit them again
		leaver.Removed = timestamp()
	}
	if force {
		leaver.Drain = 0
	}
	leaver.State = api.MachineLeft
	if err := rm.registry.write(ctx, leaver.change()); err != nil {
		return api.JoinedMachine{}, err
	}
	rm.log.Info("a machine was removed", "node", leaver.Name, "address", leaver.Address)
	err = rm.recorder.followRecords(ctx)
	rm.sharedConfig.keepShared(ctx) // the operator's next edit must find the successor in its role
	return leaver.shown(), err
}

// relieve has the other machines take over from an origin or an encoder, or returns why they cannot.
func (rm *Removals) relieve(ctx context.Context, leaver machine, force bool) error {
	if leaver.Role == api.PartOrigin && !force && rm.origin.LacksHistoryOf(ctx, leaver.edge()) {
		return cannotLeave("%s has not copied the history of viewers yet, and %s would delete what may be the only copy: wait for that, or give --force",
			rm.store.state.Load().Self.Name, leaver.Name)
	}
	fleet := rm.origin.Fleet
	if fleet == nil {
		if leaver.Channels > 0 && !force {
			return cannotLeave("%s encodes channels (%d) that would go off the air: remove them there and add them on another machine, or give --force", leaver.Name, leaver.Channels)
		}
		if leaver.Role == api.PartOrigin && !force && !rm.origin.InSync() {
			return notInSync(leaver)
		}
		return nil
	}
	if leaver.Role == api.PartOrigin && !force && rm.origin.LacksMedia() {
		return cannotLeave("%s has not copied all videos and recordings yet, so %s may have the only copy: wait for that, or give --force", rm.store.state.Load().Self.Name, leaver.Name)
	}
	if peer, paired := rm.registry.view().peerOf(leaver, time.Now()); paired && peer.State == api.MachineJoined && fleet.Alive(peer.node()) {
		if peer.Key == rm.store.state.Load().Self.Key && !force && !rm.origin.InSync() {
			return notInSync(leaver)
		}
		return nil // that has the same channels
	}
	err := unlessNotFound(fleet.CanSpare(leaver.node()))
	if err == nil {
		err = unlessNotFound(fleet.Drain(ctx, leaver.node(), true))
	}
	if err != nil && !force {
		return cannotLeave("%v (--force removes the machine anyway)", err)
	}
	return nil
}

func notInSync(leaver machine) error {
	return cannotLeave("the two origins are not in sync, so %s may have what the other lacks: wait until weir status shows that they are, or give --force if it is gone for good", leaver.Name)
}

// forgetNodes takes the machines that have left and stopped out of the fleet, where they would count as dead for a day.
func (rm *Removals) forgetNodes(ctx context.Context) error {
	fleet := rm.origin.Fleet
	if fleet == nil {
		return nil
	}
	var failures []error
	isRecent := func(o machine) bool { return o.Role != api.PartEdge && time.Since(o.Left) < forgetAfter }
	for _, o := range slices.DeleteFunc(rm.registry.machines(), func(o machine) bool { return !isRecent(o) }) {
		if _, reused := rm.registry.named(o.Name); reused || fleet.Alive(o.node()) {
			continue
		}
		if err := fleet.Remove(ctx, o.node()); !isConflict(err) { // it is still stopping, or another origin was quicker
			failures = append(failures, unlessNotFound(err))
		}
	}
	return errors.Join(failures...)
}

func isConflict(err error) bool { return err != nil && web.StatusOf(err) == http.StatusConflict }

// stopIfRemoved stops the node of a machine that was removed, once the others have taken over.
func (rm *Removals) stopIfRemoved() {
	s := rm.store.state.Load()
	if s == nil || !s.hasLeft() {
		return
	}
	since := time.Since(s.Self.Left)
	if s.Role == api.PartOrigin && since < notice || since < maxHandover && rm.busy() {
		return
	}
	rm.stop()
}
