package membership

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"reflect"
	"syscall"
	"time"

	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/system/statedir"
)

// ErrLeft says that a machine does not serve because it has left its service.
var ErrLeft = errors.New("this machine has left its service: run weir join with a new invitation, or delete keys/membership.json in its state directory to run it alone with the media that it has")

// startPatience is how long origins that do not respond delay the start of a member.
const startPatience = time.Second

// Check returns why a machine must not serve. One that has left loses all but its media here, unless it still runs.
func Check(cfg *config.Serve) error {
	err := checkState(cfg.State)
	if !errors.Is(err, ErrLeft) {
		return err
	}
	lock, err := statedir.Lock(cfg.State)
	if err != nil {
		return errors.Join(ErrLeft, err)
	}
	return errors.Join(checkLocked(cfg), lock.Close())
}

// checkLocked is [Check] for a caller that has locked the state directory.
func checkLocked(cfg *config.Serve) error {
	if err := checkState(cfg.State); !errors.Is(err, ErrLeft) {
		return err
	}
	s, err := readState(cfg.State)
	if err == nil {
		err = s.erase(cfg)
	}
	return errors.Join(ErrLeft, err)
}

func checkState(dir string) error {
	s, err := readState(dir)
	switch {
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ENOTDIR): // locking the directory says more
		return nil
	case s == nil:
		return err
	case s.Self.State == "":
		return fmt.Errorf("a join of this machine was interrupted: run weir join again, or empty %s to run it alone", dir)
	case s.hasLeft():
		return ErrLeft
	}
	return nil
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
	return checkLocked(cfg)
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
