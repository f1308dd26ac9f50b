package snapshots

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"weir/node/config"
)

const (
	idLayout = "2006-01-02-150405"
	suffix   = ".zip"
	// encryptedSuffix follows it in the name of an encrypted copy.
	encryptedSuffix = ".age"
	// maxRecent bounds the snapshots that are not the first of their day.
	maxRecent = 200
	// lastHours is how many of those outlast the older days, since most mistakes are noticed soon.
	lastHours = 3
	// clockSlack is how far ahead of the clock a snapshot may be. Several within a second take the next seconds.
	clockSlack = time.Minute
)

// A file is a snapshot in some destination. Lists of them have the oldest first.
type file struct {
	made time.Time
	size int64
	key  string // the ID of the recovery key that it is encrypted to; "": it is not encrypted
}

func (f file) id() string { return f.made.Format(idLayout) }

func (f file) name() string {
	if f.key == "" {
		return f.id() + suffix
	}
	return f.id() + "." + f.key + suffix + encryptedSuffix
}

func byTime(a, b file) int { return a.made.Compare(b.made) }

// fileOf returns the snapshot that has a file's name, if it is one of a snapshot.
func fileOf(name string, size int64) (file, bool) {
	id, key, _ := strings.Cut(strings.TrimSuffix(strings.TrimSuffix(name, encryptedSuffix), suffix), ".")
	made, err := time.Parse(idLayout, id)
	f := file{made, size, key}
	return f, err == nil && f.name() == name
}

func listDir(dir string) (all []file, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		if f, ok := fileOf(e.Name(), info.Size()); ok && f.key == "" && info.Mode().IsRegular() {
			all = append(all, f)
		}
	}
	return all, nil
}

// newestOf returns the newest snapshot that is not from the future; zero: there is none.
func newestOf(all []file, now time.Time) file {
	for _, f := range slices.Backward(all) {
		if !f.made.After(now.Add(clockSlack)) {
			return f
		}
	}
	return file{}
}

// retain keeps all snapshots of the last day, and the first of each earlier day. While they are too large, the oldest go
// that are not the first of their day, but for the last few, and then the oldest of the rest. The newest always stays.
func retain(all []file, limits config.Backups, now time.Time) (kept, surplus []file) {
	newest := newestOf(all, now)
	var recent, daily []file
	var total int64
	for i, f := range all {
		first := i == 0 || !all[i-1].made.Truncate(day).Equal(f.made.Truncate(day))
		switch age := now.Sub(f.made); {
		case f == newest:
			kept = append(kept, f)
		case first && age <= limits.Keep:
			daily = append(daily, f)
		case age <= day:
			recent = append(recent, f)
		default:
			surplus = append(surplus, f)
			continue
		}
		total += f.size
	}
	early := max(0, len(recent)-lastHours)
	rest := slices.SortedFunc(slices.Values(slices.Concat(recent[early:], daily)), byTime)
	for i, f := range slices.Concat(recent[:early], rest) {
		if total > int64(limits.Max) || i < len(recent)-maxRecent {
			surplus = append(surplus, f)
			total -= f.size
		} else {
			kept = append(kept, f)
		}
	}
	slices.SortFunc(kept, byTime)
	return kept, surplus
}
