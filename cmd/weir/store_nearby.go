package main

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weir/internal/base/problem"
	"weir/internal/storage/disk"
)

// Limits of the search for a store near store.dir.
const (
	nearbyEntries = 1000        // that are read of a directory, and directories that are listed
	nearbyWithin  = time.Second // a neighbour may be a mount that hangs
)

// nearbyStoreWarnings warns if dir is empty or missing while a directory below, above or beside it holds an origin's
// data, as after typing /var/lib/weir for /var/lib/weir/store. It only reads.
func nearbyStoreWarnings(dir string) problem.List {
	abs, err := filepath.Abs(dir)
	if dir == "" || err != nil {
		return nil
	}
	full, err := disk.Within(context.Background(), nil, nearbyWithin, func() (string, error) { return nearbyStore(abs), nil })
	if full == "" || err != nil {
		return nil
	}
	return problem.List{problem.Newf(problem.StoreDirEmpty, "",
		"store.dir %s is empty, but %s holds an origin's data: if you meant that one, correct store.dir and restart", abs, full)}
}

// nearbyStore returns a full store near dir; "": there is none, or dir is not empty.
func nearbyStore(dir string) string {
	if hasMedia(dir) {
		return ""
	}
	parent, near := filepath.Dir(dir), subdirs(dir)
	for _, child := range near {
		if len(near) < nearbyEntries {
			near = append(near, subdirs(child)...)
		}
	}
	near = slices.DeleteFunc(slices.Concat(near, []string{parent, filepath.Dir(parent)}, subdirs(parent)), func(d string) bool {
		return countOf(d, "live", "vod", "objects", "records.db") < 2 // other programs have one such name too
	})
	if i := slices.IndexFunc(near, hasMedia); i >= 0 {
		return near[i]
	}
	// A store whose films are in a bucket may have only records. Without the mark of an orderly stop, it may be
	// that of another origin on this machine, which has just started.
	if i := slices.IndexFunc(near, func(d string) bool { return countOf(d, "records.db", "clean") == 2 }); i >= 0 && countOf(dir, "records.db") == 0 {
		return near[i]
	}
	return ""
}

// hasMedia reports whether a store has channels, assets or films. A start alone leaves none of them.
func hasMedia(dir string) bool {
	return len(entries(filepath.Join(dir, "live"))) > 0 || len(entries(filepath.Join(dir, "vod"))) > 0 ||
		len(entries(filepath.Join(dir, "objects", "films"))) > 0
}

// countOf returns how many of the names exist in dir.
func countOf(dir string, names ...string) (n int) {
	for _, name := range names {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			n++
		}
	}
	return n
}

// subdirs returns the directories in dir, and links, which may lead to one.
func subdirs(dir string) (all []string) {
	for _, e := range entries(dir) {
		if e.Type()&(fs.ModeDir|fs.ModeSymlink) != 0 {
			all = append(all, filepath.Join(dir, e.Name()))
		}
	}
	slices.Sort(all)
	return all
}

// entries returns some of what dir has, and nothing if it cannot be read.
func entries(dir string) []fs.DirEntry {
	f, err := os.Open(dir + string(filepath.Separator)) // with the separator, a named pipe fails and does not block
	if err != nil {
		return nil
	}
	defer f.Close()
	all, _ := f.ReadDir(nearbyEntries)
	return all
}
