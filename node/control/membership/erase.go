package membership

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
	"weir/node/config"
)

// setAsideDirs is the pattern of the directories that have what former memberships have left.
const setAsideDirs = "left-*"

// erase deletes all of a machine that has left but its media, of which it may have the only copy. The caller has locked the
// state directory.
func (s *state) erase(cfg *config.Serve) error {
	if s.Role == api.PartOrigin && s.wasLastOrigin() {
		return nil
	}
	self := machine{Key: s.Self.Key, Name: s.Self.Name, Role: s.Self.Role, State: s.Self.State, Left: s.Self.Left}
	*s = state{Membership: config.Membership{Role: s.Role}, Service: s.Service, OwnKey: s.OwnKey, Invitation: s.Invitation, Self: self}
	failures := []error{s.write(cfg.State)}
	e := eraser{store: cfg.Origin.Store.Dir,
		spared: []string{keyPath(cfg.State, config.MembershipFile), cfg.Origin.VOD.Library, cfg.Origin.VOD.Watch, cfg.Origin.Ingest.Watch.Dir}}
	formers, _ := fs.Glob(os.DirFS(cfg.State), setAsideDirs) // the pattern is valid
	for _, top := range append(formers, "") {
		for _, name := range []string{config.KeysDir, config.OriginDir, config.EdgeDir} {
			failures = append(failures, e.sweep(filepath.Join(cfg.State, top, name), name, secret.IsMedia))
		}
	}
	isHarmless := func(name string) bool { return len(secret.InFile(name)) == 0 } // a directory of the config may have others' files too
	for _, elsewhere := range [][2]string{
		{cfg.Origin.Store.Dir, config.OriginDir},
		{cfg.Edge.Cluster.StateDir, config.EdgeDir},
		{below(cfg.Edge.Viewers.Dir, "history"), config.EdgeDir + "/viewers/history"},
	} {
		failures = append(failures, e.sweep(elsewhere[0], elsewhere[1], isHarmless))
	}
	if err := errors.Join(failures...); err != nil {
		return fmt.Errorf("delete the service's secrets from this machine: %w", err)
	}
	return nil
}

// wasLastOrigin reports whether the service has no other origin, as when two have removed each other. Its records are then the
// only ones.
func (s *state) wasLastOrigin() bool { return len(s.View.Origins) > 0 && len(s.otherOrigins()) == 0 }

func below(dir, name string) string {
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, name)
}

// An eraser deletes files. It follows no link below the directories that it is given.
type eraser struct {
	store  string   // store.dir, which may lie in another directory that is swept
	spared []string // files and directories
}

// sweep deletes the files in a directory, which may be "" or missing, unless they stay. That gets each path as the table of
// secrets has it, where the directory is called as.
func (e eraser) sweep(dir, as string, stays func(name string) bool) error {
	if dir == "" || slices.ContainsFunc(e.spared, func(spared string) bool { return isSameFile(spared, dir) }) {
		return nil
	}
	if isSameFile(dir, e.store) {
		as = config.OriginDir
	}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	failures := []error{err}
	for _, entry := range entries {
		file, name := filepath.Join(dir, entry.Name()), filepath.Join(as, entry.Name())
		switch {
		case stays(name), entry.Name() == "lost+found", slices.Contains(e.spared, file):
		case entry.IsDir():
			failures = append(failures, e.sweep(file, name, stays))
			_ = os.Remove(file) // it stays if anything in it does
		default:
			failures = append(failures, os.Remove(file))
		}
	}
	return errors.Join(failures...)
}

func isSameFile(a, b string) bool {
	one, err := os.Stat(a)
	other, otherErr := os.Stat(b)
	return err == nil && otherErr == nil && os.SameFile(one, other)
}
