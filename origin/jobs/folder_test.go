package jobs

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
	"weir/origin/film"
)

func withLibrary(r *rig) {
	r.tree = r.TempDir()
	r.lay("zz.txt", "A library without a file is reported.")
}

// lay writes files into the folder, as pairs of a path and a text. Each has a time of its own.
func (r *rig) lay(pairs ...string) {
	r.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		time.Sleep(time.Millisecond)
		path := filepath.Join(cmp.Or(r.tree, r.watched), pair[0])
		r.must(errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(pair[1]), 0o600), os.Chtimes(path, time.Now(), time.Now())))
	}
}

func (r *rig) move(from, to string) {
	r.Helper()
	to = filepath.Join(r.tree, to)
	r.must(errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.Rename(filepath.Join(r.tree, from), to)))
}

// shows fails the test unless a film has this full title, poster and subtitles.
func (r *rig) shows(name, want string) {
	r.Helper()
	var s film.Sidecars
	r.shelf.set(func() { s = r.shelf.beside[name] })
	got := []string{s.FullTitle(s.Title), string(s.Poster)}
	for _, x := range s.Subtitles {
		got = append(got, x.Label+"="+string(x.Text))
	}
	if strings.Join(got, "|") != want {
		r.Fatalf("%s shows %q, want %s", name, got, want)
	}
}

// reports fails the test unless these files are listed as problems, and the log names each once.
func (r *rig) reports(want ...string) {
	r.Helper()
	var got []string
	for _, i := range r.Folders().Ignored {
		if i.Problem {
			got = append(got, i.Path)
		}
	}
	if !slices.Equal(got, want) {
		r.Fatalf("the problems are %+v, want %q", r.Folders().Ignored, want)
	}
	for _, path := range want {
		if n := r.log.count(`not taken" file=`+path+" ") + r.log.count(`not taken" file="`+path+`"`); n != 1 {
			r.Fatalf("%s is logged %d times: %s", path, n, r.log.b.String())
		}
	}
}

// Viewers get what appears or changes beside a video, and a video that is moved keeps its URL. Nothing is encoded twice.
func TestALibraryFollowsItsFilesWithoutEncodingAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, withLibrary)
		r.lay("Heat (1995)/Heat (1995).mkv", "h", "Heat (1995)/Heat (1995).de.srt", "Hallo", "Show/Season 1/S01E01.mkv", "s", "Кухня/Season 1/S01E01.mkv", "k",
			"A/Intro.mp4", "a", "B/Intro.mp4", "b")
		time.Sleep(later)
		all := []string{"heat-1995=H", "intro-" + digest("movie/intro//B")[:8] + "=B", "intro=A", Slug("Кухня", "series") + "-s01e01=K", "show-s01e01=S"}
		r.has(all...)
		r.shows("heat-1995", "Heat||de=Hallo")
		r.shows("show-s01e01", "Show S01E01|")
		r.counted("weir_vod_folder_updates_total", "", 0)

		r.lay("Heat (1995)/Heat (1995).de.srt", "Servus", "Heat (1995)/Subs/French.srt", "Salut", "Heat (1995)/poster.jpg", "P", "Heat (1995)/movie.nfo", "<movie><title>Hitze</title></movie>")
		r.move("A/Intro.mp4", "A/Welcome.mp4")
		r.move("Show/Season 1/S01E01.mkv", "TV/The Show/Season 1/S01E02 - Two.mkv")
		time.Sleep(later)
		r.shows("heat-1995", "Hitze|P|de=Servus|French=Salut")
		r.shows("show-s01e01", "The Show S01E02 Two|")
		r.shelf.set(func() {
			if got := r.shelf.beside["intro"].Untitled; got != "Welcome" {
				t.Errorf("a renamed file without a title is %q", got)
			}
		})

		r.stop()
		r.must(os.RemoveAll(r.options.Dir)) // the titles say what they were made of
		r.start()
		time.Sleep(later)
		r.has(all...)
		if r.stored() != 5 || r.Folders().Folders[0].Published != 5 || r.log.count("level=WARN") > 0 {
			t.Fatalf("%d films were stored: %+v %s", r.stored(), r.Folders(), r.log.b.String())
		}
		r.counted("weir_vod_folder_updates_total", "", 0)

		r.must(errors.Join(os.Remove(filepath.Join(r.tree, "Heat (1995)/Heat (1995).mkv")), os.Remove(filepath.Join(r.tree, "Heat (1995)/Heat (1995).de.srt"))))
		r.lay("Heat (1995)/Heat.1995.2160p.mp4", "hh")
		time.Sleep(later)
		r.has(append([]string{"heat-1995=HH"}, all[1:]...)...)
		r.shows("heat-1995", "Hitze|P|French=Salut")
	})
}

func TestRemarksOnSubtitlesAreListedByTheirFileAndAreNoProblem(t *testing.T) {
	s := &scan{watcher: &watcher{}}
	s.ignoreSidecars(video{}, []string{film.Remark{File: "a.de.srt", Text: "cues are left out: 2 unreadable"}.Note()})
	if all := s.folderReport.ignored; len(all) != 1 || all[0].Path != "a.de.srt" || all[0].Problem || !strings.Contains(all[0].Reason, "2 unreadable") {
		t.Errorf("%+v", all)
	}
}

func TestBadInputInALibraryIsSaidOnceAndRemovesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, withLibrary)
		r.lay("Show/tvshow.nfo", "<tvshow><title>Good</title></tvshow>", "Show/S01E01.mkv", "a", "Show/S01E02.mkv", "b", "Show/S01E02.de.srt", "?", "Show/Subs/S01E01.en.srt", "Hi")
		time.Sleep(later)
		r.lay("Show/tvshow.nfo", "<tvshow><tit", "Show/Show 1x01 1080p.mkv", "larger")
		r.must(errors.Join(os.Symlink("..", filepath.Join(r.tree, "Show/loop")), os.RemoveAll(filepath.Join(r.tree, "Show/Subs")), os.Symlink("away", filepath.Join(r.tree, "Show/Subs"))))
		time.Sleep(10 * later)
		r.shows("show-s01e01", "Good S01E01||en=Hi")
		r.must(os.Remove(filepath.Join(r.tree, "Show/Subs")))
		time.Sleep(later)
		unharmed := func() {
			t.Helper()
			r.has("show-s01e01=A", "show-s01e02=B")
			r.shows("show-s01e02", "Good S01E02|")
			r.reports("Show/S01E02.de.srt", "Show/Show 1x01 1080p.mkv", "Show/loop", "Show/tvshow.nfo")
		}
		unharmed()

		r.must(os.Rename(r.tree, r.tree+".away"))
		time.Sleep(later)
		r.must(os.Mkdir(r.tree, 0o700))
		time.Sleep(later)
		if len(r.Warnings()) != 1 || r.log.count("cannot be watched") != 2 || r.log.count("it has no files") != 1 {
			t.Errorf("%q %s", r.Warnings(), r.log.b.String())
		}
		r.must(errors.Join(os.Remove(r.tree), os.Rename(r.tree+".away", r.tree)))
		time.Sleep(later)
		unharmed()
		if len(r.Warnings()) > 0 || r.stored() != 2 {
			t.Errorf("%q; %d films were stored", r.Warnings(), r.stored())
		}
	})
}

// No file costs viewers another video, and a removed video stays removed.
func TestALibraryLeavesTheFilmsOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, withLibrary)
		r.add("mine", "m")
		r.lay("Romeo & Juliet (1996).mkv", "a", "mine.mkv", "x", "gone.mkv", "g")
		time.Sleep(later)
		r.must(os.Remove(filepath.Join(r.tree, "Romeo & Juliet (1996).mkv")))
		r.lay("Romeo + Juliet (1996).mkv", "b")
		r.shelf.change("gone", "")
		time.Sleep(later)
		r.has("mine=M", "romeo-juliet-1996-"+digest("movie/romeo + juliet (1996)/")[:8]+"=B", "romeo-juliet-1996=A")
		r.reports("mine.mkv")
		if !strings.Contains(r.Folders().Ignored[1].Reason, "removed") {
			t.Error(r.Folders())
		}
	})
}

// Another series of the same name, or a copy on another disk, does not take the place of a file that is away.
func TestOnlyAFileNearbyReplacesAFilm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, withLibrary)
		r.lay("UK/Office/Season 1/S01E01.mkv", "uk", "Heat.1995.720p/a.mkv", "a")
		time.Sleep(later)
		r.lay("US/Office/Season 1/S01E01.mkv", "us", "Heat.1995.1080p/b.mkv", "b")
		r.must(errors.Join(os.RemoveAll(filepath.Join(r.tree, "UK")), os.RemoveAll(filepath.Join(r.tree, "Heat.1995.720p"))))
		time.Sleep(later)
		r.has("heat-1995=B", "office-s01e01=UK")
		r.reports("US/Office/Season 1/S01E01.mkv")
	})
}

// No link publishes a file from outside the library, not even one that appears while a job waits.
func TestALibraryPublishesNothingThroughALinkThatLeadsOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, outside := newRig(t, 1, withLibrary), t.TempDir()
		link := func(name, to string) { r.must(os.Symlink(to, filepath.Join(r.tree, name))) }
		r.must(os.WriteFile(filepath.Join(outside, "private.mkv"), []byte("p"), 0o600))
		r.lay("a.mkv", "aaaaaa", "b.mkv", "b", ".store/c", "c")
		link("c.mkv", ".store/c")
		link("d.mkv", filepath.Join(outside, "private.mkv"))
		link("a.jpg", filepath.Join(outside, "private.mkv"))
		link("more", outside)
		time.Sleep(settle + pieceTime)
		if j := r.job("b"); j.State != api.JobQueued {
			t.Fatal(j)
		}
		r.must(os.Rename(filepath.Join(r.tree, "b.mkv"), filepath.Join(outside, "b.mkv")))
		link("b.mkv", filepath.Join(outside, "b.mkv"))
		time.Sleep(later)
		r.has("a=AAAAAA", "c=C")
		r.shows("a", "|")
		r.reports("a.jpg", "b.mkv", "d.mkv", "more")
	})
}

func TestUploadsAndNewFilesGoBeforeTheBacklogOfALibrary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, withLibrary, func(r *rig) { r.options.Settings = func() Settings { return Settings{MaxSize: 1 << 20, MaxJobs: 20} } })
		r.stop()
		for n := range 30 {
			r.lay(fmt.Sprint(n, ".mkv"), "xxx")
		}
		r.start()
		time.Sleep(settle + pieceTime)
		r.add("upload", "u")
		r.lay("new.mkv", "n")
		time.Sleep(later)
		if upload, added := r.job("upload"), r.job("new"); upload.State != api.JobDone || added.State != api.JobDone {
			t.Errorf("%+v\n%+v", upload, added)
		}
	})
}

// The titles of an earlier release do not say what they were made of, and nothing beside their files has gone into them.
func TestAnUpgradeLeavesTheFilmsOfTheWatchedFolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, watching)
		r.lay("Show.S01E02.Two.mkv", "a", "Show.S01E02.Two.nfo", "<episodedetails><title>Other</title></episodedetails>")
		time.Sleep(later)
		r.stop()
		r.shelf.set(func() { clear(r.shelf.beside) })
		r.must(stateFile[map[string]taken](r.Queue, ledgerFiles[watchFolder]).Save(map[string]taken{
			"Show.S01E02.Two.mkv": {Fingerprint: r.jobs["show-s01e02-two"].Fingerprint, Film: "show-s01e02-two", Version: "A"}}))
		r.start()
		time.Sleep(later)
		r.restart()
		time.Sleep(later)
		r.shows("show-s01e02-two", "|")
		r.lay("Show.S01E02.Two.en.srt", "Hi")
		time.Sleep(later)
		r.shows("show-s01e02-two", "Show S01E02 Other||en=Hi")
		if r.stored() != 1 {
			t.Errorf("%d films were stored", r.stored())
		}
	})
}

// A file that has failed is taken as soon as a key of vod allows it.
func TestFoldersFollowTheKeysOfVOD(t *testing.T) {
	for _, folder := range []func(*rig){watching, withLibrary} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 1, folder)
			r.add("mine", "m")
			r.lay("damaged.ts", "a?", "mine.mkv", "x", "mine.en.srt", "Hi")
			time.Sleep(later)
			r.has("mine=M")
			if r.Folders().Folders[0].Problems != 2 {
				t.Fatal(r.Folders())
			}
			r.stop()
			r.options.Settings = func() Settings {
				return Settings{MaxSize: 1 << 20, MaxJobs: 4, Replace: true, Defaults: api.JobDefaults{AcceptDamage: true}}
			}
			r.start()
			time.Sleep(later)
			r.has("damaged=A?", "mine=X")
			r.shows("mine", "||en=Hi")
		})
	}
}

// The jobs that wait when a mount vanishes add nothing to its one warning, and go on when it is back.
func TestALibraryMayVanishWhileItIsEncoded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, withLibrary)
		r.lay("a.mkv", "aa", "b.mkv", "bb", "c.mkv", "cc")
		time.Sleep(settle + pieceTime)
		if len(r.List()) != 2 {
			t.Fatalf("the library takes more than half of the queue: %+v", r.List())
		}
		r.must(os.Rename(r.tree, r.tree+".away"))
		time.Sleep(later)
		r.must(os.Rename(r.tree+".away", r.tree))
		time.Sleep(later)
		r.has("a=AA", "b=BB", "c=CC")
		if r.log.count("level=WARN")+r.log.count("level=ERROR") != 1 {
			t.Error(r.log.b.String())
		}
	})
}

// A store that fails does not have every file of a library encoded in vain.
func TestALibraryPausesWhileItsJobsFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, withLibrary)
		r.shelf.set(func() { r.shelf.fault = errors.New("no such bucket") })
		for n := range 10 {
			r.lay(fmt.Sprint(n, ".mkv"), "x")
		}
		time.Sleep(2 * later)
		if n := len(r.List()); n > 3 {
			t.Errorf("%d files have a job", n)
		}
		r.shelf.set(func() { r.shelf.fault = nil })
		time.Sleep(4 * later)
		if r.stored() != 10 {
			t.Errorf("%d films were stored", r.stored())
		}
	})
}

// The origins of a fleet encode each file of a shared library once, without a copy of it, also when one of them dies.
func TestAFleetSharesALibrary(t *testing.T) {
	inFleet(t, func(t *testing.T, s *site) {
		dir := t.TempDir()
		share := func(r *rig) { r.tree = dir }
		a, b := s.join("a", share), s.join("b", share)
		a.lay("film.mkv", "abc", "film.en.srt", "Hi")
		time.Sleep(settle + 10*time.Second)
		s.published(0, 0)
		if a.job("film").Origin == "b" {
			a, b = b, a
		}
		a.kill()
		time.Sleep(later)
		b.shows("film", "||en=Hi")
		a.revive()
		time.Sleep(later)
		s.published(1, 0)
		a.counted("weir_vod_jobs_total", notTaken, 0)
		b.counted("weir_vod_jobs_total", notTaken, 0)
	})
}

func TestAPairEncodesEachFileOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newRig(t, 1, withLibrary, func(r *rig) { r.options.Partner = NewPartner() })
		b := newRig(t, 1, func(r *rig) {
			r.tree, r.shelf, r.options.Library, r.options.Partner = a.tree, a.shelf, a.shelf, NewPartner()
		})
		a.must(errors.Join(a.options.Partner.Pull(t.Context(), b.options.Partner), b.options.Partner.Pull(t.Context(), a.options.Partner)))
		a.lay("a.mkv", "aaaaa", "b.mkv", "bbbbb", "c.mkv", "ccccc", "d.mkv", "ddddd", "bad.mkv", "?")
		time.Sleep(2 * later)
		a.has("a=AAAAA", "b=BBBBB", "c=CCCCC", "d=DDDDD")
		if x, y := len(a.capitals.finished()), len(b.capitals.finished()); x+y != 20 || x == 0 || y == 0 || a.log.count("level=ERROR")+b.log.count("level=ERROR") != 1 {
			t.Errorf("%d and %d pieces were encoded: %s %s", x, y, a.log.b.String(), b.log.b.String())
		}
	})
}

// An upload's subtitles are published with it, also by the origin that takes over its job, and can change afterwards.
func TestSidecarsGoToAnUploadOrToItsFilm(t *testing.T) {
	inFleet(t, func(t *testing.T, s *site) {
		a, b := s.join("a"), s.join("b")
		send := func(r *fleetRig, fingerprint, text string) error {
			_, err := r.SetSidecars(t.Context(), "film", api.Sidecars{Fingerprint: fingerprint, Details: api.Details{Title: "T"},
				Sidecars: []api.Sidecar{{Path: "film.en.srt", Kind: api.SidecarSubtitles, Label: "en", Data: base64.StdEncoding.EncodeToString([]byte(text))}}})
			return err
		}
		j, _, err := a.Submit(t.Context(), api.JobRequest{Film: "film", Size: 3, Fingerprint: "1"})
		a.must(errors.Join(err, send(a, "1", "Hi")))
		_, err = a.Upload(t.Context(), "film", j.ID, 0, strings.NewReader("abc"))
		a.must(err)
		s.published(0, 2)
		a.kill()
		b.ends("film", api.JobDone)
		b.shows("film", "T||en=Hi")
		b.refused("job_state", send(b, "2", "Other"))
		b.must(send(b, "1", "Hello"))
		b.shows("film", "T||en=Hello")
		s.published(1, 0)
	})
}

// BenchmarkLibrary looks over a library of 50,000 videos, each with subtitles and an .nfo file. The time that counts
// on a busy machine is the processor's.
func BenchmarkLibrary(b *testing.B) {
	dir, s := b.TempDir(), &shelf{films: map[string]string{}, generations: map[string]int64{}}
	for n := range 50_000 {
		stem := fmt.Sprintf("%s/Show %d (2010)/Season %02d/Show %[2]d (2010) - S%02[3]dE%02d - A Title [WEBDL-1080p]", dir, n/100, n/20%5+1, n%20+1)
		if n%5 == 0 {
			stem = fmt.Sprintf("%s/Movies/Movie %d (1999) {tmdb-%[2]d}/Movie %[2]d (1999)", dir, n)
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(stem), 0o700), os.WriteFile(stem+".mkv", []byte("x"), 0o600),
			os.Link(stem+".mkv", stem+".en.srt"), os.Link(stem+".mkv", stem+".nfo")); err != nil {
			b.Fatal(err)
		}
	}
	q, err := Open(Options{Dir: b.TempDir(), Room: Room{FS: disk.OS(), Dir: dir}, Library: s, Log: slog.New(slog.DiscardHandler),
		Settings: func() Settings { return Settings{MaxSize: 1, MaxJobs: 100} }})
	if err != nil {
		b.Fatal(err)
	}
	var w *watcher
	scan := func(b *testing.B, restart bool, published int) {
		cpu := processorTime()
		for b.Loop() {
			if restart {
				w = &watcher{q: q, kind: libraryFolder, dir: dir, report: &q.library}
				w.load()
			}
			_, err := w.scan(b.Context())
			if f := q.Folders().Folders[0]; err != nil || f.Published != published || f.Waiting != 50_000-published || len(q.List()) != 50 {
				b.Fatalf("%+v, %d jobs, %v", f, len(q.List()), err)
			}
		}
		b.ReportMetric((processorTime()-cpu).Seconds()/float64(b.N), "cpu-s/op")
	}
	b.Run("new", func(b *testing.B) { scan(b, true, 0) })
	if w == nil {
		b.Skip("the other cases need the case new")
	}
	for _, v := range w.videos[50:] {
		s.write(v.name, "X")
		s.setSidecars(v.name, film.Sidecars{Source: v.provenance.String()})
	}
	b.Run("restarted", func(b *testing.B) { scan(b, true, 49_950) })
	b.Run("unchanged", func(b *testing.B) { scan(b, false, 49_950) })
}

func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for a wrong argument
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
