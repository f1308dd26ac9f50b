package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"weir/encoder/transcode"
	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/origin/film"
	"weir/origin/jobs/internal/tree"
)

const (
	// A file that fails by no fault of its own is tried so often in one run of the origin, after twice the time each.
	maxTries   = 6
	firstRetry = time.Minute
)

// taken is what the ledger says of a file whose job has ended for good.
type taken struct {
	Fingerprint string   `json:"fingerprint"`
	Film        string   `json:"film"`
	Version     string   `json:"version,omitempty"` // of the last title that was made of the file
	Notes       []string `json:"notes,omitempty"`   // about its sidecars
	Stamp       string   `json:"stamp,omitempty"`   // of the sidecars that the notes are about
	Found       string   `json:"found,omitempty"`   // of a title of an earlier release: the stamp that its file had at the upgrade
	Error       string   `json:"error,omitempty"`   // why the file has made no title
	Credits     bool     `json:"credits,omitempty"` // its .nfo files were read by a release that takes the cast from them
	// Settings are those with which the file has failed. With others it is tried again.
	Settings *transcode.Settings `json:"settings,omitempty"`
}

// A sighting is a file as it has been since some time.
type sighting struct {
	fingerprint string
	since       time.Time
	arrived     time.Time // see [record.Arrived]
	stamp       string
	stamped     time.Time // since when its sidecars have been as they are
	trouble     []string  // why they are not applied
	orphaned    time.Time // since when the origin of its job has been dead
	refusal     string    // why it is not taken, which is logged
	generation  int64     // of its title at the last try; another one is another reason
	tries       int
	notBefore   time.Time
}

// postpone counts a try, and sets the time of the next.
func (s *sighting) postpone() {
	s.notBefore = time.Now().Add(backoff.Doubled(s.tries, firstRetry, time.Hour))
	s.tries++
}

// owns reports whether a title is still the one that was made of a file.
func (w *watcher) owns(t taken) bool {
	stored, ok := w.q.o.Library.Newest(t.Film)
	return ok && stored.Version == t.Version
}

func (w *watcher) note(v video, t taken) {
	if key := escape(v.Path); !reflect.DeepEqual(t, w.ledger[key]) {
		w.ledger[key], w.dirty = t, true
	}
}

// look does what is due for one video, and counts it.
func (s *scan) look(ctx context.Context, v video, name string, moved bool) {
	if v.Folder { // its fingerprint is that of all its files
		v.fingerprint = s.walks.fingerprint(s.dir, v)
	}
	seen, now := s.seen[v.Path], time.Now()
	if seen == nil || seen.fingerprint != v.fingerprint {
		seen = &sighting{fingerprint: v.fingerprint, since: now, arrived: s.arrival}
		s.seen[v.Path] = seen
	}
	if seen.stamp != v.stamp {
		seen.stamp, seen.stamped, seen.trouble = v.stamp, now, nil
	}
	stored, exists := s.q.o.Library.Newest(name)
	p, t := provenanceOf(stored), s.ledger[escape(v.Path)]
	// A migration: a title of an earlier release does not say what it was made of.
	if p.fingerprint == v.fingerprint && (p.key == v.key || moved) || exists && stored.Source == "" && t.Fingerprint == v.fingerprint && t.Version == stored.Version && t.Error == "" {
		s.Published++
		s.ignoreSidecars(v, s.keep(ctx, v, seen, stored))
		return
	}
	why, problem := s.take(ctx, v, seen, name), true
	t = s.ledger[escape(v.Path)]
	if why == "" && s.isFinal(v, t) {
		problem = t.Error != ""
		if problem {
			why = t.Error
		} else if !s.owns(t) { // else its job has just ended
			why = "its video " + t.Film + " was removed or replaced, or its job has failed or was cancelled: touch the file to add it again"
		}
	}
	if why == "" {
		s.Waiting++
	} else {
		s.ignore(tree.Ignored{Path: v.Path, Reason: why, Problem: problem}, false)
	}
}

// isFinal reports whether the ledger says that a file gets no further job.
func (w *watcher) isFinal(v video, t taken) bool {
	return t.Fingerprint == v.fingerprint && (t.Settings == nil || w.isCurrent(*t.Settings))
}

// isCurrent reports whether a job of a folder would have these settings now.
func (w *watcher) isCurrent(s transcode.Settings) bool {
	return w.q.o.Settings().of(api.JobRequest{}).Continues(s)
}

// keep applies the changes beside a file that is a title, and returns the notes about its sidecars.
func (s *scan) keep(ctx context.Context, v video, seen *sighting, stored film.Info) []string {
	t, p := s.ledger[escape(v.Path)], provenanceOf(stored)
	if t.Fingerprint != v.fingerprint || t.Version != stored.Version || t.Film != stored.Name || t.Stamp == "" && p.stamp != "" {
		t, seen.tries, seen.notBefore = taken{Fingerprint: v.fingerprint, Film: stored.Name, Version: stored.Version, Stamp: p.stamp, Credits: true}, 0, time.Time{}
		j, r := s.q.find(stored.Name)
		switch own := j != nil && r.Key == v.key && r.Fingerprint == v.fingerprint; {
		case own && s.q.status(j).State == api.JobStoring:
			return nil
		case own && r.hasWork(): // the other origin of the pair was faster
			s.q.withdraw(ctx, r)
		case own:
			t.Notes = r.LeftOut
		}
	}
	if t.Stamp != p.stamp { // another origin has applied a change, and lists its notes
		t.Stamp, t.Notes = p.stamp, nil
	}
	if stored.Source == "" { // an upgrade alone changes no title
		t.Found = cmp.Or(t.Found, v.stamp)
	}
	lacksCredits := !t.Credits && hasNFO(v)
	switch quiet := time.Since(seen.stamped); {
	case p.stamp == v.stamp && p.key == v.key && !lacksCredits, stored.Source == "" && t.Found == v.stamp:
		seen.trouble = nil
	case quiet < s.settle, time.Now().Before(seen.notBefore), s.isUnsure(v), s.q.fleet.isCutOff(), quiet < s.settle+s.partner().lag:
	default:
		seen.trouble = s.amend(ctx, v, seen, stored, &t)
	}
	s.note(v, t)
	return slices.Concat(t.Notes, seen.trouble)
}

func hasNFO(v video) bool {
	return slices.ContainsFunc(v.Sidecars, func(x tree.Sidecar) bool { return x.Kind == api.SidecarNFO || x.Kind == api.SidecarSeriesNFO })
}

// amend gives a title the sidecars that its file has now, and notes that in t. It returns why it cannot.
func (s *scan) amend(ctx context.Context, v video, seen *sighting, stored film.Info, t *taken) (trouble []string) {
	beside := s.sidecarsOf(v)
	if beside.unread {
		seen.postpone()
		if t.Stamp != "" { // a file that cannot be read for now is not removed from the title
			return beside.Notes
		}
	}
	if beside.Adding && !hasNFO(v) { // it may have been cleared away
		beside.Details = stored.Details().Over(beside.Details)
	}
	notes, err := s.q.o.Library.SetSidecars(ctx, stored.Name, beside.over(stored))
	switch {
	case ctx.Err() != nil, errors.Is(err, film.ErrChanged): // the next scan sees what another origin has done
	case err != nil:
		seen.postpone()
		return []string{"the changes beside it cannot be applied, retrying: " + err.Error()}
	default:
		t.Stamp, t.Notes = provenanceOf(film.Info{Source: beside.Source}).stamp, slices.Concat(beside.Notes, notes)
		t.Credits = true
		s.q.metrics.amended.Inc()
	}
	return nil
}

// isConfined reports whether the watcher follows no symbolic link that leads out of its folder.
func (w *watcher) isConfined() bool { return w.kind == libraryFolder || !w.q.o.Settings().WatchLinks }

// sidecarsOf reads the sidecars of a video.
func (w *watcher) sidecarsOf(v video) sidecars {
	s := loadSidecars(v.Details, v.Sidecars, func(n int) ([]byte, error) {
		name := filepath.Join(w.dir, v.Sidecars[n].Path)
		if w.isConfined() {
			if err := tree.Confine(w.dir, name); err != nil {
				return nil, err
			}
		}
		return tree.ReadFile(name, tree.MaxSize(v.Sidecars[n].Kind))
	})
	if s.unread {
		v.stamp = ""
	}
	s.Source, s.Adding = v.provenance.String(), w.kind == watchFolder
	if !v.Folder {
		s.Untitled = untitled(v.Path)
	}
	return s
}

// take starts the job of a file that is no title, if that is due. It returns why the file is not taken; "": it waits,
// or the ledger says why.
func (s *scan) take(ctx context.Context, v video, seen *sighting, film string) string {
	if s.isFinal(v, s.ledger[escape(v.Path)]) || (s.full || s.failing) && !s.busy[film] {
		return seen.refusal
	}
	path, now := filepath.Join(s.dir, v.Path), time.Now()
	r, found, foreign := s.q.latest(film)
	own := found && r.Watched == escape(path)
	if foreign || r.Taken { // the origins may share the folder, or each have one at that path
		own = r.Fingerprint == v.fingerprint && r.File == printable(v.Path, 255)
	}
	switch {
	case s.q.fleet.isCutOff():
		return ""
	case foreign && r.Key == v.key && isOfLibrary(v.key) && !r.State.Ended() && s.q.OriginOf(film) == "": // the bucket has no copy of the file
		seen.orphaned = cmp.Or(seen.orphaned, now)
		if now.Sub(seen.orphaned) < takeOverAfter {
			return ""
		}
	case found && !own && !foreign && r.Key == v.key && isOfLibrary(v.key) && !r.State.Ended(): // its file was moved, or another has won
		s.q.withdraw(ctx, r)
	case found && !own && (!r.State.Ended() || r.Kept && r.Watched == ""): // another job has the name
		return ""
	case own && s.follow(ctx, v, &r):
		seen.orphaned = time.Time{}
		if r.Overtaken {
			return r.Error
		}
		return ""
	}
	if own && r.State == api.JobFailed && !r.BadFile && (now.Before(seen.notBefore) || seen.tries >= maxTries) {
		return r.Error
	}
	if age := now.Sub(seen.since); age < s.settle || now.Before(seen.notBefore) || seen.tries >= maxTries || s.full || age < s.settle+s.partner().lag {
		return seen.refusal
	}
	if theirs, ok := s.partner().Jobs[film]; ok && theirs.Fingerprint == v.fingerprint {
		if !theirs.State.Ended() || theirs.State == api.JobDone && time.Since(theirs.Ended) < firstRetry { // its title is on the way
			return ""
		} else if s.follow(ctx, v, &theirs) {
			return ""
		}
	}
	generation := s.q.o.Library.Generation(film)
	if s.walks.isDeclined(v, s.circumstancesAt(generation)) {
		return seen.refusal
	}
	err := s.submit(ctx, v, seen, film, generation)
	if err == nil || ctx.Err() != nil {
		seen.refusal = ""
		return ""
	}
	if seen.refusal == "" || seen.generation != generation {
		s.refuse(tree.Ignored{Path: v.Path, Reason: err.Error()})
	}
	seen.refusal, seen.generation = err.Error(), generation
	return seen.refusal
}

func (w *watcher) circumstancesAt(generation int64) circumstances {
	return circumstances{generation, w.q.o.Settings().Replace}
}

// follow notes how the job of a file has ended, and reports whether there is nothing more to do for the file now.
func (s *scan) follow(ctx context.Context, v video, r *record) bool {
	current, t := r.Fingerprint == v.fingerprint, taken{Fingerprint: r.Fingerprint, Film: r.Film, Version: s.ledger[escape(v.Path)].Version}
	switch {
	case !r.State.Ended() && current:
		if theirs := s.partner().Jobs[r.Film]; theirs.Fingerprint == r.Fingerprint && !theirs.State.Ended() && cmp.Or(theirs.Added.Compare(r.Added), cmp.Compare(theirs.ID, r.ID)) < 0 {
			s.q.withdraw(ctx, *r)
		}
		return true
	case !r.State.Ended():
		_, _ = s.q.change(ctx, r.Film, func(j *job, now record) error { // it fails only if the job is gone
			if now.ID == r.ID {
				s.q.cancel(j)
			}
			return nil
		})
		return true
	case r.State == api.JobFailed && r.Overtaken: // the operator decides
		return current
	case r.State == api.JobFailed && (!r.BadFile || !s.isCurrent(r.Settings)), r.State == api.JobCancelled && !current:
		return false
	case r.State == api.JobFailed:
		t.Error, t.Settings = r.Error, &r.Settings
	case r.State == api.JobDone:
		t.Version = r.Version
	}
	s.note(v, t)
	return current
}

// withdraw removes a job that is needless, as if it had never been added.
func (q *Queue) withdraw(ctx context.Context, r record) {
	_, _ = q.change(ctx, r.Film, func(j *job, now record) error { // it fails only if the job is gone
		if now.ID == r.ID {
			q.halt(j)
			q.forget(j)
		}
		return nil
	})
}

// mayReplace reports whether a file replaces a title. It may if the title was made of this video. In the drop folder
// that includes a file that has left and differs only in its extension. The error says why the file cannot have the
// name at all.
func (s *scan) mayReplace(v video, src *Source, film string, generation int64) (bool, error) {
	own := func(source string) bool {
		t := s.ledger[escape(source)]
		return s.kind == watchFolder && t.Film == film && s.owns(t) && titleOf(source, film) == titleOf(v.Path, film)
	}
	switch info, stored := s.q.o.Library.Newest(film); {
	case stored && s.q.o.Settings().Replace, own(v.Path), slices.ContainsFunc(s.left[film], own):
		return true, nil
	case provenanceOf(info).key == v.key:
		if left := s.left[film]; len(left) > 0 && !s.owns(s.ledger[escape(v.Path)]) && !slices.ContainsFunc(left, func(was string) bool { return areNear(was, v.Path) }) {
			return false, fmt.Errorf("video %s was made of %s, which is gone: to replace it, move this file there, or set vod.replace", film, slices.Min(left))
		}
		return true, nil
	case stored:
		return false, fmt.Errorf("there is a video %s already, which was not made of this file: rename the file, add it by weir vod add --replace, or set vod.replace", film)
	case generation != 0 && generation > arrival(src).UnixMilli():
		// This does not depend on the ledger, which may be old or lost, or has forgotten the files of a folder that was away.
		return false, fmt.Errorf("video %s was removed after this file came: touch the file to add it again", film)
	}
	return false, nil
}

// areNear reports whether two files are in one folder, in two side by side, or in a folder and its parent. A file that
// is further away may be of another series of that name, or a copy whose original is on a disk that is not mounted.
func areNear(a, b string) bool {
	a, b = filepath.Dir(a), filepath.Dir(b)
	return filepath.Dir(a) == filepath.Dir(b) || filepath.Dir(a) == b || a == filepath.Dir(b)
}

// arrival returns when a source last changed or was moved to its place. Copying and moving may keep a file's time of
// modification, but not that of its inode.
func arrival(src *Source) (latest time.Time) {
	note := func(stat func(string, *unix.Stat_t) error, path string) {
		var s unix.Stat_t
		if stat(path, &s) == nil && time.Unix(s.Ctim.Unix()).After(latest) {
			latest = time.Unix(s.Ctim.Unix())
		}
	}
	note(unix.Lstat, src.path)
	note(unix.Stat, src.path)
	for _, f := range src.files {
		note(unix.Lstat, filepath.Join(src.path, f.name))
	}
	return latest
}

func (q *Queue) half() int { return (q.o.Settings().MaxJobs + 1) / 2 }

// isHalfFull reports whether the folders have taken their half of the queue. The rest is for uploads.
func (q *Queue) isHalfFull() bool {
	half := q.half()
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.checkBound("", nil, half) != nil
}

// submit starts a file's job.
func (s *scan) submit(ctx context.Context, v video, seen *sighting, film string, generation int64) error {
	src, err := NewSource(filepath.Join(s.dir, v.Path))
	if err != nil || src.Fingerprint != v.fingerprint {
		s.walks.outdate(v)
	}
	switch {
	case err != nil:
		return errors.New(tree.Unreadable(err))
	case src.Fingerprint != v.fingerprint:
		return nil
	case slices.ContainsFunc(src.files, func(f sourceFile) bool { return tree.IsPartial(f.name) }):
		s.walks.decline(v, s.circumstancesAt(generation))
		return nil
	}
	req := api.JobRequest{Film: film, File: v.Path, Size: src.Size, Fingerprint: src.Fingerprint}
	if err = src.Check(); err == nil {
		req.Replace, err = s.mayReplace(v, src, film, generation)
	}
	if err != nil {
		s.walks.decline(v, s.circumstancesAt(generation))
		return err
	}
	beside := s.sidecarsOf(v)
	if stored, ok := s.q.o.Library.Newest(film); ok {
		beside.Sidecars = beside.over(stored)
	}
	r := record{State: api.JobQueued, Watched: escape(src.path), Key: v.key, Folder: src.Folder, Received: src.Size, Replaces: &generation, sidecars: &beside}
	if s.kind == libraryFolder {
		r.Library, r.Arrived = escape(s.dir), seen.arrived
	}
	r.Confined = s.isConfined()
	_, _, err = s.q.submit(ctx, req, r)
	s.full = s.q.isHalfFull()
	switch {
	case err == nil:
		seen.postpone()
	case web.StatusOf(err) == http.StatusTooManyRequests, s.q.fleet != nil && web.ReasonOf(err) == "job_exists":
		return nil
	case web.StatusOf(err) >= http.StatusInternalServerError:
		seen.notBefore = time.Now().Add(firstRetry)
	}
	return err
}
