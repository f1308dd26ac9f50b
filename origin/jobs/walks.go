package jobs

import (
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// The fingerprint of a folder of HLS is that of all its files, which takes a walk. A folder is walked when it is new, or
// when the listing or one of its landmarks shows a change. Only a segment that is overwritten in place shows in neither,
// so all folders are also walked in turn, at a pace that does not depend on their number.
const (
	landmarksPerSecond = 1000
	filesPerSecond     = 200
	walkAfter          = time.Minute      // at the soonest, for a folder that shows no change
	maxCredit          = 10 * time.Second // of these paces, which one scan may use
)

// A landmark is a directory or a playlist of a folder, as it was before it was read. Copies and encoders change some.
type landmark struct {
	name  string // within the folder
	inode inode
}

// An inode tells whether a file has changed, even if a copy has restored its time of modification.
type inode struct {
	number                  uint64
	size, modified, changed int64
}

// inodeOf returns zero for a file that cannot be reached.
func inodeOf(path string) inode {
	var s unix.Stat_t
	if unix.Stat(path, &s) != nil {
		return inode{}
	}
	return inode{s.Ino, s.Size, s.Mtim.Nano(), s.Ctim.Nano()}
}

// A walk is what the watcher remembers of a folder's files.
type walk struct {
	listed      string // the fingerprint of the folder itself
	fingerprint string
	landmarks   []landmark
	files       int
	at          time.Time
	isDue       bool           // the folder may have changed
	declined    *circumstances // in which these files have got no job; nil: they were not tried
}

// The circumstances are what decides, beside a folder's files, whether it gets a job.
type circumstances struct {
	generation int64
	replace    bool
}

// walks keeps the last walk of each folder of HLS.
type walks struct {
	last            map[string]*walk // by the path in the watched folder
	glances, rounds rota
	again           time.Duration // that this scan has spent on folders which it knew
	count           int           // of all walks
}

// plan forgets the folders that have left, and notes which of the others are due.
func (ws *walks) plan(dir string, videos []video) {
	known := make(map[string]*walk, len(ws.last))
	var paths []string
	for i := range videos {
		if v := &videos[i]; v.Folder && ws.last[v.Path] != nil {
			known[v.Path] = ws.last[v.Path]
			paths = append(paths, v.Path)
		}
	}
	ws.last, ws.again = known, 0
	ws.glances.advance(paths, landmarksPerSecond, func(path string) int {
		w := known[path]
		w.isDue = w.isDue || slices.ContainsFunc(w.landmarks, func(l landmark) bool { return inodeOf(filepath.Join(dir, path, l.name)) != l.inode })
		return len(w.landmarks)
	})
	ws.rounds.advance(paths, filesPerSecond, func(path string) int {
		w := known[path]
		if time.Since(w.at) < walkAfter {
			return 0
		}
		w.isDue = true
		return w.files + len(w.landmarks)
	})
}

// fingerprint returns that of a folder's files, and walks it if that is due.
func (ws *walks) fingerprint(dir string, v video) string {
	last := ws.last[v.Path]
	if last != nil && !last.isDue && last.listed == v.fingerprint {
		return last.fingerprint
	}
	w := &walk{listed: v.fingerprint, fingerprint: "unreadable", at: time.Now(), isDue: true}
	if src, err := NewSource(filepath.Join(dir, v.Path)); err == nil { // submit says why not
		w.fingerprint, w.landmarks, w.files, w.isDue = src.Fingerprint, src.landmarks, len(src.files), false
	}
	if last != nil {
		ws.again += time.Since(w.at)
	}
	ws.last[v.Path] = w
	ws.count++
	return w.fingerprint
}

// outdate has the next scan walk a video, if it is a folder.
func (ws *walks) outdate(v video) {
	if w := ws.last[v.Path]; w != nil {
		w.isDue = true
	}
}

// decline notes that a video has got no job. A folder is then not tried in that way again before its next walk.
func (ws *walks) decline(v video, c circumstances) {
	if w := ws.last[v.Path]; w != nil {
		w.declined = &c
	}
}

func (ws *walks) isDeclined(v video, c circumstances) bool {
	w := ws.last[v.Path]
	return w != nil && w.declined != nil && *w.declined == c
}

// A rota visits folders in turn, and goes on at the next scan where its pace has stopped it.
type rota struct {
	next int
	paid time.Time // until when the visits so far last at that pace
}

// advance visits each path at most once. visit returns for how many files it counts.
func (r *rota) advance(paths []string, perSecond int, visit func(path string) (files int)) {
	now := time.Now()
	if oldest := now.Add(-maxCredit); r.paid.Before(oldest) {
		r.paid = oldest
	}
	for n := 0; n < len(paths) && r.paid.Before(now); n++ {
		r.next %= len(paths)
		r.paid = r.paid.Add(time.Duration(visit(paths[r.next])) * time.Second / time.Duration(perSecond))
		r.next++
	}
}
