package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"weir/internal/storage/records"
)

const (
	profilesPath = storePrefix + records.ProfilesFile // in a manifest
	newProfiles  = records.ProfilesFile + ".new"      // in a backup's directory while it is made
)

// addProfiles adds viewers' profiles, from their file or else from the database. Fresh says that the database has responded
// as the fleet's.
func (m *maker) addProfiles(ctx context.Context, s Store, fresh bool) error {
	thaw, err := records.FreezeTable(ctx, filepath.Join(s.Dir, records.ProfilesFile))
	if err != nil {
		return err
	}
	found, err := m.addProfilesFrom(ctx, m.store.Root, records.ProfilesFile)
	err = errors.Join(err, thaw())
	switch {
	case err != nil || s.DumpProfiles == nil:
		return err
	case found:
		m.Notes = append(m.Notes, "viewers' profiles are those of "+records.ProfilesFile+", which the origin has not moved into the database yet")
		return nil
	case !fresh:
		return m.keepProfiles()
	}
	if err := m.dir.RemoveAll(newProfiles); err != nil {
		return err
	}
	dump := records.NewTableFile(filepath.Join(m.dir.Name(), newProfiles))
	err = errors.Join(s.DumpProfiles(ctx, dump), dump.Close())
	if err == nil {
		_, err = m.addProfilesFrom(ctx, m.dir.Root, newProfiles)
	}
	return errors.Join(err, dump.Remove())
}

func (m *maker) addProfilesFrom(ctx context.Context, dir *os.Root, name string) (found bool, err error) {
	info, err := dir.Stat(name)
	if err == nil {
		err = m.add(ctx, profilesPath, info, dir, name)
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errGone) {
		return false, nil
	}
	return true, err
}

// keepProfiles lists the profiles of the former backup again, since no origin has a copy of the database's.
func (m *maker) keepProfiles() error {
	if _, ok := m.copyOf(m.formerProfiles); !ok {
		m.Notes = append(m.Notes, "viewers' profiles are only in the database, and so not in the backup")
		return nil
	}
	m.Notes = append(m.Notes, "viewers' profiles are those of the former backup")
	return m.list(m.formerProfiles)
}
