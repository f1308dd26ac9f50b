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
	newProfiles  = records.ProfilesFile + ".new"      // in maker.scratch
)

// addProfiles adds viewers' profiles, from their file or else from the database. Fresh says that the database has responded
// as the fleet's.
func (m *maker) addProfiles(ctx context.Context, s Store, fresh bool) error {
	found, err := m.addProfilesFile(ctx, filepath.Join(s.Dir, records.ProfilesFile))
	switch {
	case err != nil || s.DumpProfiles == nil:
		return err
	case found:
		m.Notes = append(m.Notes, "viewers' profiles are those of "+records.ProfilesFile+", which the origin has not moved into the database yet")
		return nil
	case !fresh:
		return m.keepProfiles()
	}
	dump := records.NewTableFile(filepath.Join(m.scratch.Name(), newProfiles))
	err = errors.Join(s.DumpProfiles(ctx, dump), dump.Close())
	if err == nil {
		_, err = m.addProfilesFrom(ctx, m.scratch, newProfiles)
	}
	return errors.Join(err, dump.Remove())
}

// addProfilesFile adds the store's file. If no origin serves a copy of it, as when the origin runs on another machine, the
// file is locked against changes while it is read.
func (m *maker) addProfilesFile(ctx context.Context, file string) (found bool, _ error) {
	if err := m.scratch.RemoveAll(newProfiles); err != nil {
		return false, err
	}
	sum, err := records.CopyTable(ctx, file, filepath.Join(m.scratch.Name(), newProfiles), meter{&m.copier})
	switch {
	case err == nil:
		return true, m.addMade(ctx, profilesPath, newProfiles, sum)
	case !errors.Is(err, records.ErrNotServed) && !errors.Is(err, fs.ErrNotExist):
		return false, err
	}
	thaw, err := records.FreezeTable(ctx, file)
	if err != nil {
		return false, err
	}
	found, err = m.addProfilesFrom(ctx, m.store.Root, records.ProfilesFile)
	return found, errors.Join(err, thaw())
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
