package jobs

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
)

// later is long enough for a small file to settle and be encoded.
const later = 3 * time.Minute

func watching(r *rig) { r.watched = r.TempDir() }

// put writes a file into the drop folder, at the time of the fake clock.
func (r *rig) put(name, text string) {
	r.Helper()
	path := filepath.Join(r.watched, name)
	r.must(errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, time.Now(), time.Now())))
}

func (r *rig) stored() (n int) {
	r.shelf.set(func() { n = r.shelf.adds })
	return n
}

// A file becomes a film when its copy has ended, and again only when it changes.
func TestAWatchedFileIsTakenOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, watching)
		for _, text := range []string{"a", "ab", "abc"} {
			r.put("My Film.mkv", text)
			time.Sleep(settle - time.Second)
		}
		r.put("Caf\xe9.avi", "x")
		if all := r.List(); len(all) > 0 {
			t.Fatalf("a growing file is taken: %+v", all)
		}
		time.Sleep(later)
		cafe := NameOf("Caf\xe9.avi", false)
		r.has(cafe+"=X", "my-film=ABC")
		r.stop()
		records, _ := filepath.Glob(filepath.Join(r.options.Dir, "*"+recordSuffix))
		for _, name := range records { // as after a thousand other jobs
			r.must(os.Remove(name))
		}
		r.start()
		r.shelf.set(func() { delete(r.shelf.films, cafe) })
		time.Sleep(later)
		r.has("my-film=ABC")

		r.put("My Film.mkv", "xyz")
		time.Sleep(settle + pieceTime)
		r.put("My Film.mkv", "new") // while it is encoded
		time.Sleep(later)
		r.has("my-film=NEW")
		if text, err := os.ReadFile(filepath.Join(r.watched, "My Film.mkv")); string(text) != "new" || r.stored() != 3 {
			t.Errorf("the file has %q, %v; %d films were stored", text, err, r.stored())
		}

		r.must(os.Remove(filepath.Join(r.watched, "My Film.mkv")))
		time.Sleep(later)
		r.has("my-film=NEW")
		r.put("My Film.mp4", "mp")
		time.Sleep(later)
		r.has("my-film=MP")

		away := filepath.Join(t.TempDir(), "away")
		r.must(os.Rename(filepath.Join(r.watched, "My Film.mp4"), away))
		r.shelf.set(func() { clear(r.shelf.films) })
		time.Sleep(later)
		r.must(os.Rename(away, filepath.Join(r.watched, "My Film.mp4")))
		time.Sleep(later)
		r.has("my-film=MP")
		r.noWork()
	})
}

// Downloads, hidden files and what lies beside films are ignored.
func TestTheWatcherWaitsForDownloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, watching)
		for _, name := range []string{".a.mkv.Xy12", "b.mkv.part", "b.mkv", "c.MP4.crdownload", "d.srt", "Thumbs.db", "lost+found/x", "hls/index.m3u8", "hls/1.ts.tmp"} {
			r.put(name, "ab")
		}
		time.Sleep(later)
		if len(r.List()) > 0 || r.log.count("level=") > 0 {
			t.Fatalf("%+v %s", r.List(), r.log.b.String())
		}
		r.must(errors.Join(os.Remove(filepath.Join(r.watched, "b.mkv.part")), os.Remove(filepath.Join(r.watched, "hls/1.ts.tmp"))))
		time.Sleep(later)
		r.has("b=AB", "hls=ab")
		r.put("hls/720p/1.ts", "more")
		time.Sleep(later)
		if r.stored() != 3 {
			t.Errorf("%d films were stored", r.stored())
		}
	})
}

// The log names each file that cannot be taken once, and no file replaces a film that is not its own.
func TestABadWatchedFileIsReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, watching)
		r.add("mine", "a")
		r.put("mine.mkv", "b")
		r.put("twin.mkv", "c")
		r.put("twin.mp4", "d")
		r.put("bad.mkv", "?")
		r.put("series/1.mkv", "e")
		time.Sleep(10 * later)
		r.has("mine=A", "twin=C")
		for _, name := range []string{"mine.mkv", "twin.mp4", "series"} {
			if n := r.log.count(`is not taken" file=` + name); n != 1 {
				t.Errorf("%s is logged %d times", name, n)
			}
		}
		r.counted("weir_vod_jobs_total", "refused", 3)
		r.restart()
		time.Sleep(10 * later)
		if n := r.log.count("bad.mkv: probe"); n != 1 {
			t.Errorf("the bad file is logged %d times", n)
		}
		r.put("bad.mkv", "ok")
		time.Sleep(later)
		r.has("bad=OK", "mine=A", "twin=C")
	})
}

// A folder that is not mounted shows at /-/ready, and its files are not taken again when it is back.
func TestAWatchedFolderMayBeAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, watching)
		r.put("film.mkv", "a")
		time.Sleep(later)
		synctest.Wait() // a scan is due at this instant, and would fail with another error
		r.must(os.Rename(r.watched, r.watched+".away"))
		time.Sleep(later)
		if len(r.Warnings()) != 1 || r.log.count("cannot be watched") != 1 {
			t.Errorf("%q %s", r.Warnings(), r.log.b.String())
		}
		r.must(os.Mkdir(r.watched, 0o700))
		time.Sleep(later)
		r.must(errors.Join(os.Remove(r.watched), os.Rename(r.watched+".away", r.watched)))
		time.Sleep(later)
		if len(r.Warnings()) > 0 || r.stored() != 1 {
			t.Errorf("%q; %d films were stored", r.Warnings(), r.stored())
		}
	})
}

// A folder that is mounted only after the origin has started costs no piece that was encoded before.
func TestWorkIsKeptWhileAWatchedFileIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, watching)
		r.put("film.mkv", "abcd")
		for len(r.capitals.finished()) < 2 {
			time.Sleep(time.Second)
		}
		r.stop()
		r.must(os.Rename(r.watched, r.watched+".away"))
		r.start()
		r.ends("film", api.JobFailed, "film.mkv: read")
		r.must(os.Rename(r.watched+".away", r.watched))
		time.Sleep(later)
		r.has("film=ABCD")
		if len(r.capitals.finished()) != 4 {
			t.Errorf("pieces %v were encoded", r.capitals.finished())
		}
	})
}

// A store that is away for some minutes costs no film and no encoding. One that stays away is left alone.
func TestTheWatcherRetriesAFewTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, watching)
		r.shelf.set(func() { r.shelf.fault = errors.New("no such bucket") })
		r.put("film.mkv", "a")
		time.Sleep(3 * time.Hour)
		r.counted("weir_vod_jobs_total", "failed", maxTries)
		r.restart()
		time.Sleep(later)
		r.shelf.set(func() { r.shelf.fault = nil })
		time.Sleep(3 * later)
		r.has("film=A")
		if len(r.capitals.finished()) != 1 {
			t.Errorf("pieces %v were encoded", r.capitals.finished())
		}
	})
}

// A folder with more files than the queue takes leaves room for an upload, and a cancelled file stays so.
func TestTheWatcherLeavesRoomInTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, watching)
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			r.put(name+".mkv", name+name)
		}
		time.Sleep(settle + pieceTime)
		r.add("f", "f")
		_, err := r.Cancel(t.Context(), "b")
		r.must(err)
		time.Sleep(2 * later)
		r.ends("b", api.JobCancelled)
		r.has("a=AA", "c=CC", "d=DD", "e=EE", "f=F")
	})
}
