package jobs

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
)

func TestADropFolderFollowsALinkThatLeadsOutOnlyIfItIsToldTo(t *testing.T) {
	f := func(follows bool, want ...string) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 1, watching, func(r *rig) {
				r.options.Settings = func() Settings { return Settings{MaxSize: 1 << 20, MaxJobs: 20, WatchLinks: follows} }
			})
			private := filepath.Join(t.TempDir(), "private.mkv")
			r.must(os.WriteFile(private, []byte("p"), 0o600))
			r.must(os.Symlink(private, filepath.Join(r.watched, "link.mkv")))
			time.Sleep(later)
			r.has(want...)
			if named := r.Folders().Ignored; !follows && (len(named) != 1 || r.log.count("vod.watch_links") != 1) {
				t.Errorf("ignored: %+v", named)
			}
		})
	}
	f(false)
	f(true, "link=P")
}

// A script clears a drop folder, and an operator uploads a video again. Neither takes anything from a video, but a library does.
func TestOnlyALibraryTakesSidecarsAway(t *testing.T) {
	f := func(folder func(*rig), adds bool) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 1, folder)
			r.lay("a.mkv", "a", "a.de.srt", "Hallo")
			time.Sleep(later)
			r.must(os.Remove(filepath.Join(r.watched+r.tree, "a.de.srt")))
			r.add("upload", "u")
			time.Sleep(later)
			r.shelf.set(func() {
				if a := r.shelf.beside["a"]; len(a.Subtitles) > 0 || a.Adding != adds || !r.shelf.beside["upload"].Adding {
					t.Errorf("%+v", r.shelf.beside)
				}
			})
		})
	}
	f(watching, true)
	f(withLibrary, false)
}

// The page starts the jobs of all chosen files, and then uploads one after the other.
func TestAnotherFileDoesNotTakeAJobThatWaitsForItsUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		submit := func(file, fingerprint string) error {
			_, _, err := r.Submit(t.Context(), api.JobRequest{Film: "interview", File: file, Size: 3, Fingerprint: fingerprint})
			return err
		}
		r.must(submit("Interview.mp4", "1"))
		r.refused("job_exists", submit("Interview.mov", "2"))
		r.must(submit("Interview.mp4", "3")) // it was exported again
	})
}

// A name has one job, so the list of jobs has no other place for a file that has given way.
func TestAJobNamesTheFileWhoseJobItHasCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		f := func(file string, want ...string) {
			t.Helper()
			j, _, err := r.Submit(t.Context(), api.JobRequest{Film: "interview", File: file, Size: 3, Replace: true})
			r.must(err)
			if !slices.Equal(j.Notes, want) {
				t.Errorf("%s: %q, want %q", file, j.Notes, want)
			}
		}
		const note = "Interview.mp4 has made no video: its job had the same name, and was cancelled for this one"
		f("Interview.mp4")
		f("Interview.mp4")
		f("Interview.mov", note)
		f("Interview.mov", note)
		_, err := r.Cancel(t.Context(), "interview")
		r.must(err)
		f("Interview.mkv")
	})
}
