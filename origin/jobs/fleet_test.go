package jobs

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/origin/film"
)

// A site is what the origins of a fleet share.
type site struct {
	*testing.T
	db      *records.DB
	bucket  blob.Store // nil: there is none
	shelf   *shelf
	origins sync.Map // by name
}

// A fleetRig is an origin of a site, and its way to the database.
type fleetRig struct {
	*rig
	cut, dead atomic.Bool
}

type uplink struct {
	records.Store
	cut *atomic.Bool
}

func (uplink) ID() string                   { return "fleet" }
func (u uplink) Sync(context.Context) error { return u.Err() }

func (u uplink) Err() error {
	if u.cut.Load() {
		return api.Errorf(http.StatusServiceUnavailable, "database", "the database does not respond")
	}
	return nil
}

func (u uplink) Write(ctx context.Context, changes ...records.Change) error {
	if err := u.Err(); err != nil {
		return err
	}
	return u.Store.Write(ctx, changes...)
}

func inFleet(t *testing.T, f func(t *testing.T, s *site)) {
	synctest.Test(t, func(t *testing.T) {
		db, err := records.Open(records.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = db.Close() })
		f(t, &site{T: t, db: db, bucket: blob.NewMemory(), shelf: &shelf{films: map[string]string{}, generations: map[string]int64{}}})
	})
}

func (s *site) join(name string, change ...func(*rig)) *fleetRig {
	o := &fleetRig{}
	s.origins.Store(name, o)
	o.rig = newRig(s.T, 1, append([]func(*rig){func(r *rig) {
		r.shelf, r.options.Library = s.shelf, s.shelf
		r.options.Fleet = &Fleet{Name: name, Database: uplink{s.db, &o.cut}, Bucket: s.bucket, Takes: true, Alive: func(name string) bool {
			other, _ := s.origins.Load(name)
			return !other.(*fleetRig).dead.Load() && !other.(*fleetRig).cut.Load()
		}}
	}}, change...)...)
	return o
}

func (o *fleetRig) kill()   { o.dead.Store(true); o.stop() }
func (o *fleetRig) revive() { o.dead.Store(false); o.start() }

// published fails the test unless so many films were published, and the bucket has so many sources.
func (s *site) published(films, sources int) {
	s.Helper()
	time.Sleep(3 * time.Second)
	var adds, stored int
	s.shelf.set(func() { adds = s.shelf.adds })
	for range s.bucket.List(s.Context(), SourcesPrefix, "") {
		stored++
	}
	if adds != films || stored != sources {
		s.Fatalf("%d films were published and the bucket has %d sources, want %d and %d", adds, stored, films, sources)
	}
}

// The title comes although its origin has died, and that origin does not make it again when it returns.
func TestAnotherOriginTakesOverTheJobOfADeadOne(t *testing.T) {
	inFleet(t, func(t *testing.T, s *site) {
		a, b, c := s.join("a"), s.join("b"), s.join("c")
		a.add("film", "abcd")
		s.published(0, 1)
		if all := b.List(); len(all) != 1 || all[0].Origin != "a" || b.OriginOf("film") != "a" || a.OriginOf("film") != "" {
			t.Fatalf("another origin lists %+v", all)
		}
		_, err := b.Add(t.Context(), api.JobRequest{Film: "film", Replace: true}, strings.NewReader("x"))
		b.refused("job_exists", err)
		_, err = b.Reserve(t.Context(), "film")
		b.refused("film_exists", err)

		a.kill() // a restart loses no job
		time.Sleep(takeOverAfter - 2*time.Second)
		a.revive()
		time.Sleep(5 * time.Second)
		if j := b.job("film"); j.Origin != "a" {
			t.Fatalf("after a restart the job is %+v", j)
		}
		a.kill()
		taker := map[string]*fleetRig{"b": b, "c": c}[b.ends("film", api.JobDone).Origin]
		if n := len(b.capitals.finished()) + len(c.capitals.finished()); n != 4 || len(taker.capitals.finished()) != 4 {
			t.Fatalf("the other origins encoded %d pieces", n)
		}
		a.revive()
		time.Sleep(time.Minute)
		a.has("film=ABCD")
		a.ends("film", api.JobDone)
		a.noWork()
		s.published(1, 0)
	})
}

// An origin that has only lost the database must not publish what an operator has cancelled at another.
func TestAJobThatWasCancelledElsewhereIsNotPublished(t *testing.T) {
	inFleet(t, func(t *testing.T, s *site) {
		a, b := s.join("a"), s.join("b")
		a.add("film", "a")
		s.published(0, 1)
		a.cut.Store(true)
		_, err := b.Cancel(t.Context(), "film")
		b.must(err)
		time.Sleep(time.Minute)
		a.cut.Store(false)
		s.published(0, 0)
		a.ends("film", api.JobCancelled)
		a.noWork()
	})
}

// fickle is a library that loses the database while it stores its first film.
type fickle struct {
	*shelf
	lose func() error
}

func (f *fickle) AddWith(ctx context.Context, name string, generation int64, folder fs.FS, s film.Sidecars, progress func(done, total int64)) (film.Info, []string, error) {
	if lose := f.lose; lose != nil {
		f.lose = nil
		return film.Info{}, nil, lose()
	}
	return f.shelf.AddWith(ctx, name, generation, folder, s, progress)
}

func TestAJobWaitsForTheDatabase(t *testing.T) {
	inFleet(t, func(t *testing.T, s *site) {
		library := &fickle{shelf: s.shelf}
		a, b := s.join("a", func(r *rig) { r.options.Library = library }), s.join("b")
		library.lose = func() error { a.cut.Store(true); b.cut.Store(true); return errors.New("connection reset") }
		a.add("film", "ab")
		time.Sleep(time.Hour)
		_, err := b.Add(t.Context(), api.JobRequest{Film: "other"}, strings.NewReader("x"))
		b.refused("database", err)
		_, err = a.Cancel(t.Context(), "film")
		a.refused("database", err)
		a.restart()
		s.published(0, 1)
		if own, other := a.job("film"), b.job("film"); own.State != api.JobStoring || other.State.Ended() {
			t.Fatalf("without the database the job is %+v and %+v", own, other)
		}
		b.cut.Store(false) // the first to be back must not take the other for long dead
		time.Sleep(5 * time.Second)
		a.cut.Store(false)
		if j := b.ends("film", api.JobDone); j.Origin != "a" || len(a.capitals.finished()) != 2 {
			t.Fatalf("the job is %+v after the pieces %v", j, a.capitals.finished())
		}
		s.published(1, 0)
	})
}

// Without a bucket only its origin has the file. The job says so, and the same upload works at another origin.
func TestAJobWithoutAStoredSourceCanBeUploadedAgain(t *testing.T) {
	inFleet(t, func(t *testing.T, s *site) {
		s.bucket = nil
		a, b := s.join("a"), s.join("b")
		req := api.JobRequest{Film: "film", Size: 2, Fingerprint: "f"}
		upload := func(o *fleetRig) {
			j, _, err := o.Submit(t.Context(), req)
			o.must(err)
			_, err = o.Upload(t.Context(), "film", j.ID, j.Received, strings.NewReader("ab"))
			o.must(err)
		}
		upload(a)
		time.Sleep(time.Second)
		a.kill()
		time.Sleep(time.Hour)
		if j := b.job("film"); j.State != api.JobQueued || len(j.Notes) != 1 || !strings.Contains(j.Notes[0], "only origin a has the file") {
			t.Fatalf("the job is %+v", j)
		}
		upload(b)
		b.ends("film", api.JobDone)
		b.has("film=AB")
	})
}

// The jobs that an origin had before it joined are listed, and can be taken over.
func TestJobsFromBeforeTheFleetGoOn(t *testing.T) {
	inFleet(t, func(t *testing.T, s *site) {
		var fleet *Fleet
		a, b := s.join("a", func(r *rig) { fleet, r.options.Fleet = r.options.Fleet, nil }), s.join("b")
		a.add("film", "abc")
		a.stop()
		a.options.Fleet = fleet
		a.start()
		s.published(0, 1)
		a.kill()
		b.ends("film", api.JobDone)
		b.has("film=ABC")
		b.counted("weir_vod_jobs_taken_over_total", "", 1)
	})
}

// Origins that watch one folder make each title once, also when the one that took a file dies.
func TestOriginsShareAWatchedFolder(t *testing.T) {
	inFleet(t, func(t *testing.T, s *site) {
		dir := t.TempDir()
		watch := func(r *rig) { r.watched = dir }
		a, b := s.join("a", watch), s.join("b", watch)
		a.must(os.WriteFile(filepath.Join(dir, "film.mkv"), []byte("abc"), 0o600))
		time.Sleep(settle + 10*time.Second)
		if a.job("film").Origin == "b" {
			a, b = b, a
		}
		a.kill()
		b.ends("film", api.JobDone)
		a.revive()
		time.Sleep(10 * time.Minute)
		s.published(1, 0)
		a.must(os.WriteFile(filepath.Join(dir, "film.mkv"), []byte("wxyz"), 0o600))
		time.Sleep(10 * time.Minute)
		a.has("film=WXYZ")
		s.published(2, 0)
		a.counted("weir_vod_jobs_total", notTaken, 0)
		b.counted("weir_vod_jobs_total", notTaken, 0)
	})
}

// An origin helps another with the processors that its own jobs leave idle.
func TestAnOriginEncodesPiecesOfAnother(t *testing.T) {
	inFleet(t, func(t *testing.T, s *site) {
		a, b := s.join("a"), s.join("b")
		busy := Busy(s.db)
		w := &Worker{Fleet: func() []string { return slices.DeleteFunc(busy(), func(o string) bool { return o == "b" }) }, Beside: b.Queue, Key: "farm-key", Machine: "b",
			Room: Room{FS: disk.OS(), Dir: b.options.Dir}, Transcoder: b.capitals, Client: &http.Client{Transport: a.cable()}, Log: b.options.Log}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = w.Run(ctx) })
		defer running.Wait()
		defer cancel()
		began := time.Now()
		a.add("long", "abcdefghij")
		b.add("short", "ab")
		a.ends("long", api.JobDone)
		b.ends("short", api.JobDone)
		if took := time.Since(began); took < 6*pieceTime || took > 7*pieceTime {
			t.Errorf("12 pieces took %v on two processors", took)
		}
		a.has("long=ABCDEFGHIJ", "short=AB")
		a.counted("weir_vod_pieces_total", pieceElsewhere, 4)
	})
}

// A container that is created anew has another host name, and the same disk.
func TestAnOriginWithANewNameKeepsItsJobs(t *testing.T) {
	inFleet(t, func(t *testing.T, s *site) {
		s.bucket = nil
		a, b := s.join("a"), s.join("b")
		a.add("film", "abc")
		time.Sleep(pieceTime + time.Second)
		a.stop()
		s.origins.Store("renamed", &fleetRig{})
		a.options.Fleet.Name = "renamed"
		a.start()
		time.Sleep(4 * time.Second) // the lease of the old name runs out
		a.dead.Store(true)
		if j := b.ends("film", api.JobDone); j.Origin != "renamed" || len(a.capitals.finished()) != 3 {
			t.Fatalf("the job is %+v after the pieces %v", j, a.capitals.finished())
		}
		b.has("film=ABC")
	})
}

// A request that is refused while an origin is down must not cost the file that only that origin has.
func TestARefusedRequestLeavesADeadOriginItsJob(t *testing.T) {
	inFleet(t, func(t *testing.T, s *site) {
		s.bucket = nil
		a, b := s.join("a"), s.join("b")
		s.shelf.change("film", "OLD")
		_, err := a.Add(t.Context(), api.JobRequest{Film: "film", Replace: true}, strings.NewReader("ab"))
		a.must(err)
		time.Sleep(time.Second)
		a.kill()
		_, err = b.Retry(t.Context(), "film", false)
		b.refused("job_state", err)
		_, _, err = b.Submit(t.Context(), api.JobRequest{Film: "film", Size: 1, Fingerprint: "other"})
		b.refused("job_state", err)
		_, err = b.Upload(t.Context(), "film", "film.former", 0, strings.NewReader("x"))
		b.refused("job_state", err)
		a.revive()
		b.ends("film", api.JobDone)
		b.has("film=AB")
	})
}
