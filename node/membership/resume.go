package membership

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"syscall"
	"time"

	"weir/internal/protocol/api"
	"weir/node/config"
)

// ErrLeft says that a machine does not serve because it has left its service.
var ErrLeft = errors.New("this machine has left its service: run weir join with a new invitation, or move its state directory away to run it alone")

// startPatience is how long origins that do not respond delay the start of a member.
const startPatience = time.Second

// Check returns why the machine with a state directory must not serve. An edge or an encoder that has left loses its
// secrets and its copy of the subscribers here. An origin keeps all, since it may have the only copy of a recording.
func Check(dir string) error {
	s, err := readState(dir)
	switch {
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ENOTDIR): // locking the directory says more
		return nil
	case s == nil:
		return err
	case s.Self.State == "":
		return fmt.Errorf("a join of this machine was interrupted: run weir join again, or empty %s to run it alone", dir)
	case !s.hasLeft():
		return nil
	case s.Role != api.PartOrigin:
		return errors.Join(ErrLeft, s.deleteSecrets(dir))
	}
	return ErrLeft
}

func (s *state) deleteSecrets(dir string) error {
	s.Membership, s.View, s.Shared = config.Membership{}, view{}, shared{}
	s.Roster = roster{}
	failures := []error{s.write(dir)}
	for _, name := range []string{config.PullKeyFile, config.SubscribersSecretFile, clusterKeyFile, encoderKeyFile, databaseFile, sharedDir} {
		failures = append(failures, os.RemoveAll(keyPath(dir, name)))
	}
	for _, name := range []string{config.SubscribersCopyFile, config.ProfileChangesFile} {
		failures = append(failures, os.RemoveAll(filepath.Join(dir, config.EdgeDir, name)))
	}
	return errors.Join(failures...)
}

// Resume brings a machine's layer up to date before its node starts, and completes a join. A member starts also if no
// origin responds. The caller has locked the state directory.
func Resume(ctx context.Context, cfg *config.Serve) error {
	dir := cfg.State
	was, err := readState(dir)
	if was == nil {
		return err
	}
	s := *was
	s.migrateOpenPorts()
	if err := checkNoClone(ctx, &s, s.Self.Address); err != nil {
		return err
	}
	s.followInterface()
	if err := s.Self.choosePorts(cfg, nil); err != nil {
		return err
	}
	if err := catchUp(ctx, &s, dir); err != nil {
		return err
	}
	if listed := s.listedAddress(); listed != was.Self.Address { // a copy may have replaced this machine while it was off
		if err := checkNoClone(ctx, &s, listed); err != nil {
			return err
		}
	}
	s.derive(time.Now())
	if reflect.DeepEqual(was, &s) {
		return nil
	}
	if err := s.write(dir); err != nil && s.Self.State != was.Self.State { // else it starts on a full disk too, and warns
		return err
	}
	return Check(dir)
}

func catchUp(ctx context.Context, s *state, dir string) error {
	c, err := newClient(s)
	if err != nil {
		return err
	}
	defer c.close()
	joining := s.Self.State == api.MachineJoining
	timeout := startPatience
	if joining {
		timeout = requestTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var n news
	q := s.inquiry()
	q.Shared = math.MaxInt64 // the running node takes those, once it has checked them
	c.prefer(s.Via)
	err = c.call(ctx, s.contacts(), followPath, q, &n)
	if local := c.local.Load(); local != nil && s.Roams && !isOwnAddress(s.Self.Address) {
		s.Self.Address = *local
	}
	switch {
	case err == nil:
		s.Self.State = api.MachineJoined
		if s.entersFleet(n.View) { // the running node does so, once it has reached the database
			n.View.Database = database{}
		}
		s.takeView(n.View)
		s.takeRosterOf(n)
		s.Forgotten = false
	case hasReason(err, reasonRemoved):
		s.leave()
	case joining:
		return fmt.Errorf("the join is not complete, and weir join goes on with it: %w", err)
	}
	return nil
}
