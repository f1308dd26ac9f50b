package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
	"weir/node/config"
)

// JoinOptions configures [Join].
type JoinOptions struct {
	Invitation Invitation
	Config     *config.Serve // of this machine; the caller has locked its state directory
	Name       string        // "": that of the host
	Address    string        // "": the one from which it reaches the origin
	PublicHost string        // its steering.host; "": the default
	Zone       string        // its cluster.zone; "": that of the invitation, or else one by its distance
	// Check returns why the machine could not start with what it has received.
	Check func(context.Context) error
}

// Join takes an invitation, and stores what the machine needs to start. [Resume] completes the join. After a failure at
// any point, the same call goes on from there. On a member of the invitation's service it changes nothing.
func Join(ctx context.Context, o JoinOptions) (api.JoinedMachine, error) {
	if err := o.check(); err != nil {
		return api.JoinedMachine{}, err
	}
	dir := o.Config.State
	was, err := readState(dir)
	if err == nil {
		err = o.checkState(was)
	}
	if errors.Is(err, ErrLeft) { // it still has its secrets if it was killed while it drained
		err = checkLocked(o.Config)
	}
	if err != nil {
		return api.JoinedMachine{}, err
	}
	s := &state{Service: o.Invitation.service(), OwnKey: tunnel.NewKey(), Invitation: o.Invitation.id(), Via: o.Invitation.addresses, Roams: o.Address == "",
		PublicHost: o.PublicHost, Zone: o.Zone}
	if was != nil && was.isOf(s.Service) && !was.hasLeft() {
		s.OwnKey = was.OwnKey
		s.Service, s.FormerServices = was.Service, was.FormerServices // the invitation may name a key that was replaced
	}
	c, err := newClient(s)
	if err != nil {
		return api.JoinedMachine{}, err
	}
	defer c.close()
	if was.isMember() {
		return o.rejoin(ctx, c, was, s)
	}
	err = o.join(ctx, c, was, s)
	if hasReason(err, reasonRemoved) { // while it was joining: the next attempt needs another key
		s.leave()
		err = errors.Join(err, s.write(dir))
	}
	return s.Self.shown(), err
}

func (o *JoinOptions) check() (err error) {
	if o.Address != "" {
		o.Address, err = cleanAddress(o.Address)
	}
	if err == nil && o.Name != "" {
		err = checkName(o.Name)
	}
	if err != nil {
		return err
	}
	if err := checkZone(o.Zone); err != nil {
		return err
	}
	if o.PublicHost == "" {
		return nil
	}
	if o.PublicHost, err = config.EdgeHost(strings.TrimSpace(o.PublicHost)); err != nil {
		return fmt.Errorf("--public-host: %w", err)
	}
	return nil
}

// isMember reports whether a machine, whose state may be nil, has all that it needs to serve.
func (s *state) isMember() bool { return s != nil && s.Self.State != "" && !s.hasLeft() }

// CheckRunning is [Join] for a machine whose node runs. It returns an error unless that has joined by this invitation.
// It needs no lock.
func (o *JoinOptions) CheckRunning() error {
	was, err := readState(o.Config.State)
	if err == nil {
		err = o.checkState(was)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%w\nweir: weir runs on that state, so stop it first", err)
	case !was.isMember():
		return errors.New("this machine has left its service, and is still draining: run the same command again when weir has stopped")
	case was.Invitation != o.Invitation.id():
		return fmt.Errorf("this machine has joined already, and runs as the %s %s: stop weir first, or run weir leave to give it another role", was.Role, was.Self.Name)
	}
	return nil
}

func (o *JoinOptions) checkState(was *state) error {
	dir := o.Config.State
	store := filepath.Clean(o.Config.Origin.Store.Dir)
	const remedy = "move that directory away, or name another with --state DIR"
	switch {
	case was == nil:
		for _, used := range []string{keyPath(dir, ""), store, o.Config.Edge.Cluster.StateDir} {
			if hasFiles(used) {
				return fmt.Errorf("this machine already has a state in %s, whose keys, channels and subscribers a join would replace: %s", dir, remedy)
			}
		}
	case was.hasLeft() && was.Invitation == o.Invitation.id(): // as when a container is restarted
		return ErrLeft
	case was.hasLeft() && store != filepath.Join(dir, config.OriginDir) && hasFiles(store): // setAside does not move it
		return fmt.Errorf("this machine already has a state in %s (origin.store.dir), from before it left: move that directory away", store)
	case !was.isMember():
	case !was.isOf(o.Invitation.service()):
		return fmt.Errorf("the invitation is for another service: this machine already has a state in %s, as the %s %s. Run weir leave first, %s", dir, was.Role, was.Self.Name, remedy)
	case was.isFirst():
		return fmt.Errorf("%s is the state of the service's first machine: run weir join on the new one, or name another directory with --state DIR", dir)
	}
	return nil
}

// hasFiles reports whether a directory has more than a new disk or an interrupted write leaves.
func hasFiles(dir string) bool {
	entries, err := os.ReadDir(dir)
	counts := func(e fs.DirEntry) bool { return e.Name() != "lost+found" && filepath.Ext(e.Name()) != ".new" }
	return errors.Is(err, fs.ErrPermission) || slices.ContainsFunc(entries, counts)
}

// rejoin is Join for a member. That takes the invitation only if the service has forgotten or removed it, and starts
// anyway if no origin says so.
func (o *JoinOptions) rejoin(ctx context.Context, c *client, was, s *state) (none api.JoinedMachine, _ error) {
	dir := o.Config.State
	s.PublicHost, s.Zone = cmp.Or(s.PublicHost, was.PublicHost), cmp.Or(s.Zone, was.Zone)
	hasMoved := o.Address != "" && o.Address != was.Self.Address || s.PublicHost != was.PublicHost || s.Zone != was.Zone
	if was.Invitation != s.Invitation || hasMoved {
		was.PublicHost, was.Zone = s.PublicHost, s.Zone
		was.Via = s.Via // the origins may have other addresses by now
		if o.Address != "" {
			was.setAddress(o.Address)
		}
		was.derive(time.Now())
		if err := was.write(dir); err != nil {
			return none, err
		}
	}
	asking, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	c.prefer(s.Via)
	var offered offer
	err := c.call(asking, was.contacts(), previewPath, application{Secret: o.Invitation.head.Secret[:]}, &offered)
	switch {
	case hasReason(err, reasonRemoved): // while it was down
		was.leave()
		if err := was.write(dir); err != nil {
			return none, err
		}
		return Join(ctx, *o)
	case err == nil && offered.Role != was.Role:
		return none, fmt.Errorf("the invitation is for an %s, and this machine already has the state of an %s: run weir leave first", offered.Role, was.Role)
	case err != nil, offered.Listed:
		return was.Self.shown(), nil
	}
	s.Self.Ports = was.Self.Ports
	err = o.join(ctx, c, was, s)
	return s.Self.shown(), err
}

func (o *JoinOptions) join(ctx context.Context, c *client, was, s *state) error {
	a := application{Secret: o.Invitation.head.Secret[:], location: location{Tunnel: true}}
	var offered offer
	if err := c.call(ctx, s.Via, previewPath, a, &offered); err != nil {
		if !isRefusal(err) && !errors.Is(err, errOtherService) && was == nil && time.Now().After(o.Invitation.expires()) {
			return expired(o.Invitation.expires())
		}
		return err
	}
	if err := probe(ctx, offered.Origin.location, offered.sockets()); err != nil {
		return fmt.Errorf("this machine does not reach the origin %s, because %w. Open them in the firewall", offered.Origin.Name, err)
	}
	s.Self.Key, s.Self.Role, s.Self.Address = s.OwnKey.Fingerprint(), offered.Role, cmp.Or(o.Address, *c.local.Load())
	s.Zone = cmp.Or(s.Zone, offered.Zone)
	if s.Zone == "" {
		s.Zone = zoneFor(s.Self, offered.Landmarks.measure(ctx))
	}
	if err := s.Self.choosePorts(o.Config, offered.Taken[s.Self.Address]); err != nil {
		return err
	}
	a.Name, a.Exact, a.location = cmp.Or(o.Name, ownName(offered.Role)), o.Name != "", s.Self.location
	admitted, err := o.apply(ctx, c, was, s, a, s.Self.socketsFor(api.PartOrigin, offered.InFleet))
	if err != nil {
		return err
	}
	return o.store(ctx, s, admitted)
}

// apply uses the invitation. The machine's key is on the disk before that, since only it can use the invitation again.
func (o *JoinOptions) apply(ctx context.Context, c *client, was, s *state, a application, sockets []socket) (admitted admission, err error) {
	dir := o.Config.State
	var held heldPorts
	defer held.release()
	if err := held.hold(s.Self.location, sockets); err != nil {
		return admitted, err
	}
	if was != nil && (was.hasLeft() || was.Service != s.Service || was.Self.Role != s.Self.Role) {
		err = o.setAside(was)
	}
	if err == nil && !was.isMember() {
		err = s.write(dir)
	}
	if err != nil {
		return admitted, err
	}
	err = c.callOne(ctx, c.last, admitPath, a, &admitted)
	if isRefusal(err) && was == nil {
		err = errors.Join(err, os.Remove(keyPath(dir, config.MembershipFile)))
	}
	return admitted, err
}

// store writes what the origin has sent. The last write makes the machine a member.
func (o *JoinOptions) store(ctx context.Context, s *state, a admission) error {
	dir := o.Config.State
	s.Self, s.ServiceKey, s.View = a.Self, a.ServiceKey, a.View
	s.Self.State = ""
	if a.ServiceKey != nil {
		s.FormerKeys = a.FormerKeys
		s.trust(a.ServiceKey.Fingerprint())
	}
	s.takeRosterOf(a.news)
	_, s.HasContentKey = a.Secrets[keyPath("", contentKeyFile)]
	if err := writeFiles(dir, a.Secrets); err != nil {
		return err
	}
	if err := writeFiles(keyPath(dir, sharedDir), a.Contents); err != nil {
		return err
	}
	if a.Shared != nil {
		s.Shared = *a.Shared
	}
	s.derive(time.Now())
	if err := s.write(dir); err != nil {
		return err
	}
	if err := o.Check(ctx); err != nil {
		return fmt.Errorf("%w\nweir: no machine relies on this one yet. Correct that, and run the same weir join again", err)
	}
	s.Self.State = api.MachineJoining
	return s.write(dir)
}

// setAside moves what a former membership has left into a directory of its own. The keys go last, since they say
// what the rest is.
func (o *JoinOptions) setAside(was *state) error {
	if was.hasLeft() { // it may have learned that only now
		if err := was.erase(o.Config); err != nil {
			return err
		}
	}
	dir := o.Config.State
	aside := filepath.Join(dir, "left-"+time.Now().UTC().Format("20060102T150405.000"))
	if err := os.Mkdir(aside, 0o700); err != nil {
		return err
	}
	for _, name := range []string{config.OriginDir, config.EdgeDir, config.KeysDir} {
		if err := os.Rename(filepath.Join(dir, name), filepath.Join(aside, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
