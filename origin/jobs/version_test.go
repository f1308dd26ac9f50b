package jobs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
)

// Whatever delays a job, viewers keep what was published or removed meanwhile, until the operator says otherwise.
func TestAJobReplacesOnlyWhatItMeant(t *testing.T) {
	asked := api.JobRequest{Film: "film", Size: 3, Fingerprint: "1", Replace: true}
	upload := func(r *rig, text string) {
		j, _, err := r.Submit(r.Context(), asked)
		r.must(err)
		_, err = r.Upload(r.Context(), "film", j.ID, j.Received, strings.NewReader(text))
		r.must(err)
	}
	delays := map[string]func(r *rig, change func()){
		"queue":   func(r *rig, change func()) { upload(r, "new"); change() },
		"upload":  func(r *rig, change func()) { upload(r, "n"); change(); upload(r, "ew") },
		"restart": func(r *rig, change func()) { upload(r, "new"); r.stop(); change(); r.start() },
		"retry": func(r *rig, change func()) {
			r.shelf.set(func() { r.shelf.fault = errors.New("no such bucket") })
			upload(r, "new")
			r.ends("film", api.JobFailed, "no such bucket")
			r.shelf.set(func() { r.shelf.fault = nil })
			change()
			_, err := r.Retry(r.Context(), "film", false)
			r.must(err)
		},
		"upgrade": func(r *rig, change func()) {
			upload(r, "new")
			r.stopAsEarlierRelease("film")
			change()
			r.start()
		},
	}
	for name, delay := range delays {
		for _, c := range []struct{ before, meanwhile string }{{"OLD", "OTHER"}, {"OLD", ""}, {"", "OTHER"}} {
			t.Run(name+"/"+c.before+"-"+c.meanwhile, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := newRig(t, 1)
					if c.before != "" {
						r.shelf.change("film", c.before)
					}
					delay(r, func() { time.Sleep(time.Second); r.shelf.change("film", c.meanwhile) })
					if j := r.ends("film", api.JobFailed, "changed or removed after the job was added"); !j.Kept || !j.Overtaken {
						t.Fatalf("%+v", j)
					}
					r.restart()
					_, err := r.Retry(t.Context(), "film", false)
					r.refused("job_overtaken", err)
					if now, _ := r.shelf.Newest("film"); now.Version != c.meanwhile {
						t.Fatalf("the film is %q", now.Version)
					}
					if c.meanwhile == "" { // the same command does it too
						_, _, err = r.Submit(t.Context(), asked)
					} else {
						_, err = r.Retry(t.Context(), "film", true)
					}
					r.must(err)
					if j := r.ends("film", api.JobDone); j.Overtaken || len(r.capitals.finished()) != 3 {
						t.Errorf("%+v; pieces %v were encoded", j, r.capitals.finished())
					}
					r.has("film=NEW")
					r.noWork()
				})
			})
		}
	}
}

// stopAsEarlierRelease stops the origin, and leaves a job that does not say what it replaces.
func (r *rig) stopAsEarlierRelease(name string) {
	r.stop()
	_, saved := r.find(name)
	saved.Replaces = nil
	r.must(r.save(saved))
}

// An upgrade costs no job that is under way.
func TestAJobOfAnEarlierReleaseReplacesAnOlderFilm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		r.shelf.change("film", "OLD")
		time.Sleep(time.Second)
		r.add("film", "new")
		r.stopAsEarlierRelease("film")
		r.start()
		r.ends("film", api.JobDone)
		r.has("film=NEW")
	})
}

// A folder that is a spool loses no film to a later file whose name becomes the same.
func TestAWatchedFileLeavesTheFilmOfAnotherTitle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, watching)
		for first, second := range map[string]string{"A & B.mkv": "A + B.mp4", "Père.mkv": "Pere.mkv", "Up.mkv": "UP.mkv",
			"Dr. No!/index.m3u8": "Dr. No?/index.m3u8"} {
			r.put(first, "a")
			time.Sleep(later)
			r.must(os.RemoveAll(filepath.Join(r.watched, strings.TrimSuffix(first, "/index.m3u8"))))
			r.put(second, "b")
			time.Sleep(later)
		}
		r.has("a-b=A", "dr-no=a", "pere=A", "up=A")
		r.counted("weir_vod_jobs_total", "refused", 4)
		if r.log.count("rename the file") != 4 {
			t.Error(r.log.b.String())
		}
	})
}

// The watcher does not retry a job whose film has changed. The operator may, and the film is then the file's again.
func TestAWatchedFileDoesNotUndoARemovalWhileItIsEncoded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, watching)
		r.put("film.mkv", "a")
		time.Sleep(later)
		r.put("film.mkv", "new")
		time.Sleep(settle + pieceTime)
		r.shelf.change("film", "")
		time.Sleep(10 * later)
		r.counted("weir_vod_jobs_total", "failed", 1)
		r.restart()
		time.Sleep(later)
		r.has()
		_, err := r.Retry(t.Context(), "film", true)
		r.must(err)
		time.Sleep(later)
		r.put("film.mkv", "last")
		time.Sleep(later)
		r.has("film=LAST")
	})
}

// A watched file does not delete the work that an upload of its name has left for a retry.
func TestAWatchedFileLeavesTheWorkOfAnUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, watching)
		r.add("film", "ab")
		r.shelf.change("film", "")
		r.put("film.mp4", "c")
		time.Sleep(later)
		if j := r.job("film"); j.File != "film.mkv" || !j.Kept {
			t.Errorf("%+v", j)
		}
	})
}

// What the watcher has forgotten neither brings a removed film back nor replaces a film.
func TestFilesStayTakenThoughTheWatcherForgetsThem(t *testing.T) {
	for name, forget := range map[string]func(*rig){
		"its state is lost": func(r *rig) {
			r.stop()
			r.must(os.RemoveAll(r.options.Dir))
			r.start()
		},
		"the folder is not mounted": func(r *rig) {
			r.must(errors.Join(os.Rename(r.watched, r.watched+".away"), os.Mkdir(r.watched, 0o700)))
			time.Sleep(later)
			r.must(errors.Join(os.Remove(r.watched), os.Rename(r.watched+".away", r.watched)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, 1, watching)
				for _, name := range []string{"file.mkv", "replaced.mkv", "folder/720p/1.ts", "folder/index.m3u8"} {
					r.put(name, "a")
				}
				time.Sleep(later)
				inodeTime := func(name string) int64 { return arrival(&Source{path: filepath.Join(r.watched, name)}).UnixMilli() }
				removed := inodeTime("folder/index.m3u8") + 1 // inodes do not follow the fake clock
				r.shelf.change("replaced", "OTHER")
				r.shelf.set(func() {
					for _, name := range []string{"file", "folder"} {
						delete(r.shelf.films, name)
						r.shelf.generations[name] = removed
					}
				})
				forget(r)
				time.Sleep(later)
				r.has("replaced=OTHER")
				if r.log.count("touch the file") != 2 {
					t.Error(r.log.b.String())
				}
				for _, name := range []string{"file.mkv", "folder/720p/1.ts"} {
					for r.put(name, "a"); inodeTime(name) < removed; {
						r.put(name, "a")
					}
				}
				time.Sleep(later)
				r.has("file=A", "folder=a", "replaced=OTHER")
			})
		})
	}
}
