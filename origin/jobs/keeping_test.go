package jobs

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"weir/internal/base/synctest"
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
