package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/storage/records"
)

// maxListings bounds how often a directory is listed. A slow backup may never catch up with a live channel.
const maxListings = 5

// errGone says that a file was deleted or cut short after it was listed.
var errGone = errors.New("it has changed")

// errSkip has walk leave out a name, and what is below it.
var errSkip = errors.New("it is left out")

// rank orders the names of a directory, so that what names other files is copied before them.
func rank(name string) int {
	switch name {
	case "jobs": // a job that has ended has its video in the records
		return -4
	case assetsDir: // and again after the records, which may name an asset that has just come or gone
		return -3
	case recordsFile, fleetFile:
		return -2
	case "schedules", "objects/film-index":
		return -1
	case manifestsDir: // the origin finds the files of an unfinished version by its manifest
		return 1
	case liveDir: // it ages fastest
		return 1
	}
	return 0
}

// isLeftOut reports whether a backup does without a file or directory of store.dir.
func isLeftOut(name string) bool {
	switch name {
	case lockFile, recordsFile + records.ReserveSuffix, fleetFile + records.ReserveSuffix, records.ProfilesFile + records.LockSuffix, "objects/.incoming":
		return true
	case recordsFile + records.SocketSuffix, fleetFile + records.SocketSuffix, records.ProfilesFile + records.SocketSuffix:
		return true
	case trialFile:
		return true
	case SnapshotsDir: // they are backups themselves
		return true
	case records.ActivityFile, records.ActivityFile + records.LockSuffix: // it is personal data that may be kept for only two weeks
		return true
	case "catalog/images": // a restored origin fetches them again; uploads are records
		return true
	case "catalog/epg": // a restored origin makes it anew
		return true
	case "clean": // with this mark a restored origin would use the names of segments again that caches still hold
		return true
	}
	if path.Base(name) == lostAndFound { // also that of a disk that is mounted below store.dir; only root can read it
		return true
	}
	if mark, _ := path.Match("live/*.behind", name); mark { // a second name of the lock file
		return true
	}
	work, _ := path.Match("jobs/*/*", name) // a restored job encodes its source again
	return work && path.Base(name) != "source"
}

// walk visits what a backup takes of a directory of the store. A directory comes before its content.
//
// The origin writes a file's successor before it deletes the file, as when it compacts film-index or drops the
// oldest log of a channel. So walk lists a directory again if something in it is gone.
func walk(ctx context.Context, store directory, dir string, visit func(name string, info fs.FileInfo) error) error {
	visited := map[string]bool{}
	for listing, again := 0, true; again && listing < maxListings; listing++ {
		names, err := store.list(dir)
		if errors.Is(err, fs.ErrNotExist) && dir != "." {
			return nil
		} else if err != nil {
			return fmt.Errorf("store.dir %s: %w", store.Name(), err)
		}
		for i := range names {
			names[i] = path.Join(dir, names[i])
		}
		// By the slash, a job's ID.json comes just before its directory ID, whose source has at least what that file says.
		slices.SortFunc(names, func(a, b string) int { return cmp.Or(rank(a)-rank(b), strings.Compare(a+"/", b+"/")) })
		again = false
		for _, name := range names {
			if visited[name] || isLeftOut(name) {
				continue
			}
			info, err := store.Lstat(name)
			switch {
			case errors.Is(err, fs.ErrNotExist):
				err = errGone
			case err != nil:
				err = fmt.Errorf("store.dir %s: %w", store.Name(), err)
			case !info.IsDir() && !info.Mode().IsRegular():
				err = fmt.Errorf("%s is a symbolic link or a special file, which a backup cannot hold: put the files themselves there, or mount them",
					filepath.Join(store.Name(), name))
			default:
				if err = cmp.Or(context.Cause(ctx), visit(name, info)); err == nil && info.IsDir() {
					err = walk(ctx, store, name, visit)
				}
			}
			visited[name] = err != errGone
			if err == errGone {
				again = true
			} else if err != nil && err != errSkip {
				return err
			}
		}
	}
	return nil
}
