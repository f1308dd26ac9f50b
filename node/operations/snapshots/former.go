package snapshots

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"weir/internal/base/problem"
	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/origin/backup"
)

const (
	// abandonedAfter is longer than any pause between two automatic snapshots.
	abandonedAfter = (maxRest + 1) * day

	// alertsFile is in a store's directory, and says where alerts go. Only the machine that wrote it can read it.
	alertsFile    = "alerts.age"
	maxAlertsFile = 64 << 10
)

// A neighbour is the directory of another store.
type neighbour struct {
	folder
	files []file // at least one
}

func (n neighbour) newest() file { return n.files[len(n.files)-1] }

// precedes reports whether the store had copies before a birth, and has made none since. One that still runs makes more.
// Both are dated in seconds. A copy from the birth's second counts as earlier, because a younger store never has one
// ([Keeper.nextDate]). The founder of a pair may have one that release 1.2 has dated.
func (n neighbour) precedes(b records.Birth) bool {
	return path.Base(n.where) != b.Founder && !n.files[0].made.After(b.At) && n.newest().made.Before(b.At.Add(clockSlack))
}

func listNeighbours(ctx context.Context, folders []folder) (all []neighbour, _ error) {
	for _, f := range folders {
		files, err := f.list(ctx)
		if err != nil && !errors.Is(err, fs.ErrPermission) { // that is another user's
			return nil, err
		}
		if len(files) > 0 {
			all = append(all, neighbour{f, files})
		}
	}
	return all, nil
}

// findFormer returns the store that this one may have replaced by mistake; nil: there is none.
func (k *Keeper) findFormer(all []neighbour) (former *neighbour) {
	born := k.o.Records.Birth()
	for _, n := range all {
		if !born.Accepted && n.precedes(born) && (former == nil || n.newest().made.After(former.newest().made)) {
			former = &n
		}
	}
	return former
}

// formerStock returns what the destination has that holds the newest copy of a former store; nil: none has any.
func (k *Keeper) formerStock() (newest *stock) {
	for _, c := range k.copiers {
		found, _ := c.stock()
		if found.former == nil || k.findFormer([]neighbour{*found.former}) == nil { // the peer may have come since
			continue
		}
		if newest == nil || found.former.newest().made.After(newest.former.newest().made) {
			newest = found
		}
	}
	return newest
}

func (k *Keeper) formerWarnings() problem.List {
	found := k.formerStock()
	if found == nil {
		return nil
	}
	return problem.List{problem.Newf(problem.FormerStateFound, "",
		"this origin has started with an empty state, although a former one has left snapshots: mount the state's disk and restart, "+
			"or stop weir, move the empty state away and run weir restore with %s/%s. If it is meant to be empty, run weir store adopt, "+
			"until which no snapshot is copied there", found.former.where, found.former.newest().name())}
}

// Adopt accepts that the store has started empty beside the snapshots of a former one, and reports whether it had.
func (k *Keeper) Adopt() (bool, error) {
	if k.formerStock() == nil {
		return false, nil
	}
	defer k.Wake()
	return true, k.o.Records.AcceptBirth()
}

// FormerAlerts returns where a former store of this machine sent alerts, while the origin warns that it has started empty.
func (k *Keeper) FormerAlerts() []string {
	if found := k.formerStock(); found != nil {
		return found.formerAlerts
	}
	return nil
}

// readAlerts returns the recipients that this machine has left in one of the directories, the latest first.
func (k *Keeper) readAlerts(ctx context.Context, all []neighbour) ([]string, error) {
	all = slices.SortedFunc(slices.Values(all), func(a, b neighbour) int { return byTime(b.newest(), a.newest()) })
	for _, n := range all {
		sealed, err := blob.ReadAll(ctx, n.store, n.prefix+alertsFile, maxAlertsFile)
		if errors.Is(err, blob.ErrNotFound) {
			continue
		} else if err != nil {
			return nil, err
		}
		if text, err := backup.Unseal(sealed, k.o.MachineID); err == nil { // else another machine has written it
			return strings.Fields(string(text)), nil
		}
	}
	return nil, nil
}

// saveAlerts leaves the recipients of alerts at the destination, since the settings that have them are lost with the state.
func (s *shelf) saveAlerts(ctx context.Context) error {
	if s.k.o.MachineID == "" {
		return nil
	}
	key, text := s.prefix+alertsFile, strings.Join(s.k.o.Alerts(), "\n")
	sealed, err := blob.ReadAll(ctx, s.store, key, maxAlertsFile)
	switch missing := errors.Is(err, blob.ErrNotFound); {
	case missing && text == "":
		return nil
	case err != nil && !missing:
		return err
	}
	if saved, err := backup.Unseal(sealed, s.k.o.MachineID); err == nil && string(saved) == text {
		return nil
	}
	if sealed, err = backup.Seal([]byte(text), s.k.o.MachineID); err != nil {
		return err
	}
	return s.store.Put(ctx, key, bytes.NewReader(sealed), int64(len(sealed)))
}

// encryptNeighbours encrypts the clear copies of stores that no longer run, and returns a directory that keeps some;
// "": none does. It waits for a stored key, since no origin has those snapshots to write them again.
func (s *shelf) encryptNeighbours(ctx context.Context, all []neighbour) (inClear string, _ error) {
	born := s.k.o.Records.Birth()
	for _, n := range all {
		ended := n.precedes(born) || time.Since(n.newest().made) > abandonedAfter
		for _, f := range n.files {
			if f.key != "" || s.keys.target == "" || s.keys.stored == "" {
				continue
			}
			if !ended {
				inClear = n.where
				break
			}
			s.work.begin()
			if _, err := n.rewrite(ctx, f, s.keys); err != nil {
				return n.where, err
			}
			if err := n.store.Delete(ctx, n.prefix+f.name()); err != nil {
				return n.where, fmt.Errorf("copies that are not encrypted cannot be deleted: %w", err)
			}
		}
	}
	return inClear, nil
}
