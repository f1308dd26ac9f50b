package jobs

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
)

// The operator sees how fast a film is encoded and how long it will take, and viewers see nothing until all is there.
func TestAFilmIsEncodedOnAllWorkersAndPublishedWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2)
		r.add("film", "abcdef")
		time.Sleep(pieceTime + time.Millisecond)
		j := r.job("film")
		if j.State != api.JobEncoding || j.PiecesDone != 2 || j.Pieces != 6 || j.Speed != 12 || j.Left.Duration() != 21*time.Second || !slices.Equal(j.Machines, []string{"origin"}) {
			t.Errorf("%+v", j)
		}
		r.counted("weir_vod_jobs", "encoding", 1)
		r.has()
		j = r.ends("film", api.JobDone)
		if j.Ended.Sub(j.Added) != 3*pieceTime || j.Speed != 12 {
			t.Errorf("%+v", j)
		}
		r.has("film=ABCDEF")
		r.noWork()
		r.counted("weir_vod_jobs_total", "done", 1)
		r.counted("weir_vod_pieces_total", "local", 6)
	})
}

// A folder of short films keeps all processors busy, and the first film does not wait for later ones.
func TestTheNextJobTakesIdleWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := newRig(t, 2), time.Now()
		for _, name := range []string{"abc", "d", "ef"} {
			r.add(name, name)
			time.Sleep(time.Millisecond)
		}
		for name, want := range map[string]time.Duration{"abc": 2 * pieceTime, "d": 2 * pieceTime, "ef": 3 * pieceTime} {
			if took := r.ends(name, api.JobDone).Ended.Sub(began); took != want {
				t.Errorf("%s is done after %v, want %v", name, took, want)
			}
		}
	})
}

// A restart costs only the pieces that were being encoded.
func TestFinishedPiecesAreNotEncodedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		r.add("film", "abcd")
		time.Sleep(2*pieceTime + time.Second)
		r.stop()
		r.must(os.Mkdir(filepath.Join(r.options.Dir, "incoming.LEFT"), 0o700))
		r.must(os.WriteFile(filepath.Join(r.options.Dir, "other.damaged.json"), []byte("{"), 0o600))
		r.start()
		if j := r.ends("film", api.JobDone); j.Speed != 6 {
			t.Errorf("%vx real time: the pieces of before count", j.Speed)
		}
		if got := r.capitals.finished(); !slices.Equal(got, []int{0, 1, 2, 3}) {
			t.Errorf("pieces %v were encoded", got)
		}
		r.has("film=ABCD")
		r.noWork()
		r.restart()
		time.Sleep(time.Minute)
		r.ends("film", api.JobDone)
		if r.shelf.adds != 1 || r.log.count("other.damaged.json") == 0 {
			t.Errorf("stored %d times; log: %s", r.shelf.adds, r.log.b.String())
		}
	})
}

// One FFmpeg that is killed costs its piece, not the film.
func TestAPieceIsTriedTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		r.capitals.killed.Store(true)
		r.add("film", "ab")
		r.ends("film", api.JobDone)
		r.has("film=AB")
	})
}

func cutAfter(text string) io.Reader {
	return io.MultiReader(strings.NewReader(text), iotest.ErrReader(io.ErrUnexpectedEOF))
}

// The same request goes on with an upload, also after a crash that left unrecorded bytes behind.
func TestAnUploadGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, asked := newRig(t, 1), api.JobRequest{Film: "film", Size: 5, Fingerprint: "1"}
		first, _, err := r.Submit(t.Context(), asked)
		r.must(err)
		_, err = r.Upload(t.Context(), "film", first.ID, 0, cutAfter("ab"))
		r.refused("bad_request", err)
		r.must(os.WriteFile(filepath.Join(r.dir(first.ID), "source"), []byte("ab??"), 0o600))
		r.restart()
		j, created, err := r.Submit(t.Context(), asked)
		if err != nil || created || j.ID != first.ID || j.Received != 2 {
			t.Fatalf("%+v %v %v", j, created, err)
		}
		_, err = r.Upload(t.Context(), "film", j.ID, 0, strings.NewReader("abcde"))
		r.refused("upload_offset", err)
		_, err = r.Upload(t.Context(), "film", "film.other", 2, strings.NewReader("cde"))
		r.refused("job_state", err)
		_, err = r.Upload(t.Context(), "film", j.ID, 2, strings.NewReader("c"))
		r.must(err)
		_, err = r.Upload(t.Context(), "film", j.ID, 3, strings.NewReader("de"))
		r.must(err)
		r.ends("film", api.JobDone)
		r.has("film=ABCDE")
		if j, _, err = r.Submit(t.Context(), asked); err != nil || j.State != api.JobDone {
			t.Errorf("the same request after the end: %+v %v", j, err)
		}
		asked.Ladder = "360p"
		_, _, err = r.Submit(t.Context(), asked)
		r.refused("film_exists", err)
	})
}

// What has come some seconds before a kill is not sent again. Two uploads never write at once.
func TestAnUploadIsRecordedWhileItArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		j, _, err := r.Submit(t.Context(), api.JobRequest{Film: "film", Size: 5})
		r.must(err)
		body, to := io.Pipe()
		ended := make(chan error)
		go func() { _, err := r.Upload(t.Context(), "film", j.ID, 0, body); ended <- err }()
		synctest.Wait()
		time.Sleep(syncEvery)
		_, _ = to.Write([]byte("abc"))
		synctest.Wait()
		var saved record
		_, unread := stateFile[record](r.Queue, j.ID+recordSuffix).Load(&saved)
		r.must(unread)
		if saved.Received != 3 {
			t.Errorf("%+v", saved)
		}
		_, err = r.Upload(t.Context(), "film", j.ID, 3, strings.NewReader("de"))
		r.refused("upload_busy", err)
		_, err = r.Cancel(t.Context(), "film")
		r.must(err)
		_, _ = to.Write([]byte("de"))
		r.refused("job_state", <-ended)
		r.ends("film", api.JobCancelled)
		r.noWork()
	})
}

// Nothing of a bad request stays on the disk or in the queue.
func TestUploadsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 0)
		f := func(reason string, asked api.JobRequest, body io.Reader) {
			t.Helper()
			_, err := r.Add(t.Context(), asked, body)
			r.refused(reason, err)
			r.noWork()
		}
		f("bad_name", api.JobRequest{Film: "../film"}, nil)
		f("bad_request", api.JobRequest{Film: "film", Ladder: "huge"}, nil)
		f("too_large", api.JobRequest{Film: "film", Size: 1<<20 + 1}, nil)
		f("too_large", api.JobRequest{Film: "film"}, strings.NewReader(strings.Repeat("a", 1<<20+1)))
		f("bad_request", api.JobRequest{Film: "film", Size: 1}, strings.NewReader("ab"))
		f("bad_request", api.JobRequest{Film: "film"}, strings.NewReader(""))
		f("bad_request", api.JobRequest{Film: "film"}, cutAfter("ab"))
		for _, name := range []string{"a", "b", "c", "d"} {
			_, _, err := r.Submit(t.Context(), api.JobRequest{Film: name, Size: 1})
			r.must(err)
		}
		_, _, err := r.Submit(t.Context(), api.JobRequest{Film: "e", Size: 1})
		r.refused("queue_full", err)
		time.Sleep(keepWork + 2*time.Second)
		r.ends("a", api.JobFailed, "a: upload: nothing has come")
		r.noWork()
	})
}

// A job that fails or is cancelled leaves viewers the film that it was to replace.
func TestABadReplacementLeavesTheFilm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2)
		r.add("film", "old")
		r.ends("film", api.JobDone)
		left := func(state api.JobState, inError ...string) {
			t.Helper()
			r.ends("film", state, inError...)
			r.has("film=OLD")
			r.noWork()
		}
		r.add("film", "ne?")
		left(api.JobFailed, "film.mkv: probe")
		r.add("film", "ne!w")
		left(api.JobFailed, "film.mkv: encode letter 2")
		r.add("film", "new")
		time.Sleep(pieceTime + time.Second)
		_, err := r.Cancel(t.Context(), "film")
		r.must(err)
		left(api.JobCancelled)
		_, err = r.Cancel(t.Context(), "film")
		r.refused("job_state", err)

		r.add("film", "new")
		time.Sleep(pieceTime + time.Second)
		r.disk.free.Store(keepFree)
		left(api.JobFailed, "film.mkv: encode letter 2", "store.keep_free")
		_, err = r.Add(t.Context(), api.JobRequest{Film: "film", File: "film.mkv", Replace: true}, strings.NewReader("new"))
		r.refused("disk_full", err)
		r.disk.free.Store(keepFree + roomSlack)
		_, err = r.Add(t.Context(), api.JobRequest{Film: "film", File: "film.mkv", Replace: true}, strings.NewReader("new"))
		r.refused("disk_full", err)
		left(api.JobFailed, "film.mkv: upload", "store.keep_free")
		r.counted("weir_vod_jobs_total", "failed", 4)
	})
}

// Hours of encoding are not lost to a bucket that is away.
func TestWorkIsKeptWhenTheStoreFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		r.shelf.set(func() { r.shelf.fault = errors.New("no such bucket") })
		r.add("film", "ab")
		r.add("forgotten", "c")
		r.ends("film", api.JobFailed, "film.mkv: store: no such bucket")
		r.ends("forgotten", api.JobFailed)
		r.restart()
		r.shelf.set(func() { r.shelf.fault = nil })
		_, err := r.Retry(t.Context(), "film", false)
		r.must(err)
		r.ends("film", api.JobDone)
		r.has("film=AB")
		if got := r.capitals.finished(); len(got) != 3 {
			t.Errorf("pieces %v were encoded", got)
		}
		time.Sleep(keepWork + 2*time.Second)
		r.noWork()
		_, err = r.Retry(t.Context(), "forgotten", false)
		r.refused("job_state", err)
	})
}

// A name has one owner, also while its film is being made.
func TestANameIsTakenOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		r.add("film", "abc")
		_, _, err := r.Submit(t.Context(), api.JobRequest{Film: "film", Size: 1})
		r.refused("job_exists", err)
		_, err = r.Reserve(t.Context(), "film")
		r.refused("film_exists", err)
		time.Sleep(pieceTime + time.Second)
		r.add("film", "de")
		r.ends("film", api.JobDone)
		r.has("film=DE")
		r.noWork()
		_, err = r.Reserve(t.Context(), "film")
		r.refused("film_exists", err)

		release, err := r.Reserve(t.Context(), "asset")
		r.must(err)
		go func() { _, _, _ = r.Submit(t.Context(), api.JobRequest{Film: "asset", Size: 1}) }()
		synctest.Wait()
		_, err = r.Get("asset")
		r.refused("no_such_job", err)
		release()
		synctest.Wait()
	})
}

// The record of a job goes when many newer ones have ended.
func TestOldRecordsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		r.add("first", "a")
		first := r.ends("first", api.JobDone)
		r.mu.Lock()
		for n := range maxEnded {
			name := strings.Repeat("x", n+1)
			r.jobs[name] = &job{record: record{ID: name, Film: name, State: api.JobDone, Ended: time.Now().Add(time.Second)}}
		}
		r.mu.Unlock()
		time.Sleep(2 * time.Second)
		if _, err := os.Stat(r.dir(first.ID) + recordSuffix); err == nil || len(r.List()) != maxEnded {
			t.Errorf("%d jobs, and the first: %v", len(r.List()), err)
		}
	})
}
