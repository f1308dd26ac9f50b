package jobs

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/encoder/transcode"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
)

// Two more machines make a film three times as fast. A key for live channels gets nothing.
func TestPiecesAreSpreadOverMachines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		a, b, studio := r.machine("a", "farm-key", nil), r.machine("b", "farm-key", nil), r.machine("c", "studio-key", nil)
		r.add("film", "abcdefghi")
		time.Sleep(pieceTime / 2)
		if got := r.job("film").Machines; !slices.Equal(got, []string{"farm@a", "farm@b", "origin"}) {
			t.Error(got)
		}
		if j := r.ends("film", api.JobDone); j.Ended.Sub(j.Added) > 3*pieceTime+2*pollEvery {
			t.Errorf("it took %v", j.Ended.Sub(j.Added))
		}
		r.has("film=ABCDEFGHI")
		r.noWork()
		r.counted("weir_vod_pieces_total", "remote", 6)
		if left, _ := os.ReadDir(a.dir); len(left) > 0 || len(b.finished()) != 3 || len(studio.finished()) > 0 {
			t.Errorf("left %v; pieces %v and %v", left, b.finished(), studio.finished())
		}
		if n := r.log.count("vod.encoders does not name it"); n != 1 {
			t.Errorf("the refusal is logged %d times", n)
		}
	})
}

// A film is finished although a machine dies. One that is stopped costs no wait.
func TestTheLeaseOfADeadMachineExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 0)
		dying, stopped := r.machine("a", "farm-key", nil), r.machine("b", "farm-key", nil)
		r.add("film", "ab")
		time.Sleep(pieceTime / 2)
		dying.cut.Store(true)
		stopped.stop()
		if got := r.job("film").Machines; !slices.Equal(got, []string{"farm@a"}) {
			t.Error(got)
		}
		r.machine("c", "farm-key", nil)
		r.ends("film", api.JobDone)
		r.has("film=AB")
		r.counted("weir_vod_pieces_total", "expired", 1)
		r.counted("weir_vod_pieces_total", "failed", 0)
	})
}

// A machine with a broken FFmpeg, or behind a broken network, spoils no film.
func TestTheOriginEncodesWhatFailsElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		r.machine("a", "farm-key", errors.New("no libx264"))
		r.machine("b", "farm-key", nil).damaged.Store(true)
		r.add("film", "abcdef")
		r.ends("film", api.JobDone)
		r.has("film=ABCDEF")
		r.noWork()
		r.counted("weir_vod_pieces_total", "failed", 2)
		r.counted("weir_vod_pieces_total", "local", 6)
		if r.log.count("no libx264") == 0 || r.log.count("Content-Digest") == 0 {
			t.Error(r.log.b.String())
		}
	})
}

// Where the origin encodes nothing, the operator learns what the machines say.
func TestAJobFailsWhenNoMachineCanEncodeIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 0)
		broken := r.machine("a", "farm-key", errors.New("no libx264"))
		r.add("film", "a")
		r.ends("film", api.JobFailed, "no libx264 (on farm@a)")
		r.counted("weir_vod_pieces_total", "failed", maxFailures)
		broken.stop()
		time.Sleep(2 * leaseTime) // until the origin no longer counts on it
		r.machine("b", "farm-key", nil)
		r.add("film", "!")
		r.ends("film", api.JobFailed, "film.mkv: encode letter 0")
		r.counted("weir_vod_pieces_total", "failed", maxFailures+1)
		r.noWork()
	})
}

// Where the origin encodes nothing, a machine with a broken FFmpeg fails no film that a busy one can encode.
func TestAnotherMachineEncodesWhatFailsOnOne(t *testing.T) {
	f := func(fault error) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, 0)
			r.machine("good", "farm-key", nil)
			r.add("film", "abcd")
			time.Sleep(2 * pollEvery)
			for _, name := range []string{"a", "b", "c"} {
				r.machine(name, "farm-key", fault)
			}
			r.ends("film", api.JobDone)
			r.has("film=ABCD")
			r.counted("weir_vod_pieces_total", "failed", 3)
		})
	}
	f(errors.New("no libx264"))
	f(transcode.ErrBadFile) // as of an FFmpeg that lacks the decoder
}

// A machine that has failed gets pieces again when the others are gone, and a file that none can encode is refused.
func TestMachinesThatHaveFailedAreTheLastResort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 0)
		r.machine("a", "farm-key", nil).killed.Store(true)
		b := r.machine("b", "farm-key", nil)
		r.add("film", "abcde")
		time.Sleep(pieceTime + pieceTime/2)
		b.stop()
		r.ends("film", api.JobDone)
		r.machine("c", "farm-key", nil)
		synctest.Wait()
		r.add("film", "!")
		r.ends("film", api.JobFailed, "film.mkv: encode letter 0")
		r.counted("weir_vod_pieces_total", "failed", 3)
		r.has("film=ABCDE")
	})
}

// A cancelled job frees the machines that work on it.
func TestAMachineGivesUpACancelledPiece(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 0)
		m := r.machine("a", "farm-key", nil)
		r.add("film", "a")
		time.Sleep(pieceTime / 2)
		_, err := r.Cancel(t.Context(), "film")
		r.must(err)
		time.Sleep(pieceTime)
		if len(m.finished()) > 0 || r.log.count("level=WARN") > 0 {
			t.Errorf("pieces %v; log: %s", m.finished(), r.log.b.String())
		}
	})
}

func tarOf(headers ...*tar.Header) []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range headers {
		_ = w.WriteHeader(h)
		_, _ = w.Write(bytes.Repeat([]byte("x"), int(h.Size)))
	}
	_ = w.Close()
	return b.Bytes()
}

// Only the holder of a lease reads a film, and what it sends back stays within the piece's directory.
func TestTheDispatcherRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 0)
		client := &http.Client{Transport: r.cable()}
		ask := func(want int, key, method, path string, body []byte, byteRange ...string) []byte {
			t.Helper()
			req, _ := http.NewRequest(method, "http://origin"+piecesPath+path, bytes.NewReader(body))
			sum := sha256.Sum256(body)
			req.Header = http.Header{"Authorization": {"Bearer " + key}, "Content-Digest": {contentDigest(sum[:])}}
			if len(byteRange) > 0 {
				req.Header["Range"] = byteRange
			}
			resp, err := client.Do(req)
			r.must(err)
			text, _ := io.ReadAll(resp.Body)
			if resp.StatusCode != want {
				t.Fatalf("%s %s: %d %s, want %d", method, path, resp.StatusCode, text, want)
			}
			return text
		}
		lease := func() string {
			r.add("film", "abc")
			synctest.Wait()
			var o offer
			r.must(json.Unmarshal(ask(200, "farm-key", "POST", "", []byte("{}")), &o))
			return "/" + o.Lease
		}
		l := lease()
		for _, key := range []string{"", "wrong", "studio-key"} {
			ask(403, key, "POST", "", []byte("{}"))
			ask(403, key, "GET", l+"/source", nil)
		}
		ask(410, "rival-key", "GET", l+"/source", nil)
		ask(400, "farm-key", "POST", "", append(bytes.Repeat([]byte(" "), maxMessage), "{}"...))
		ask(404, "farm-key", "GET", l+"/plan.json", nil)
		ask(416, "farm-key", "GET", l+"/source", nil, "bytes=3-")
		if got := ask(206, "farm-key", "GET", l+"/source", nil, "bytes=1-"); string(got) != "bc" {
			t.Errorf("%q", got)
		}
		good := &tar.Header{Name: "letter.txt", Size: 1}
		for _, h := range []*tar.Header{{Name: "../escaped", Size: 1}, {Name: "/escaped"}, {Name: "a/b"}, {Name: ".."},
			{Name: "link", Typeflag: tar.TypeSymlink, Linkname: "../source"}, {Name: "hard", Typeflag: tar.TypeLink, Linkname: "letter.txt"}} {
			ask(400, "farm-key", "PUT", lease()+"/result", tarOf(good, h))
		}
		ask(400, "farm-key", "PUT", lease()+"/result", tarOf(&tar.Header{Name: "other.txt", Size: 1}))
		ask(413, "farm-key", "PUT", lease()+"/result", tarOf(good, &tar.Header{Name: "large", Size: 1 << 20}))
		l = lease()
		ask(204, "farm-key", "PUT", l+"/result", tarOf(good))
		ask(410, "farm-key", "GET", l+"/source", nil)
		l = lease()
		r.disk.free.Store(keepFree)
		ask(507, "farm-key", "PUT", l+"/result", tarOf(good))
		r.ends("film", api.JobFailed, "film.mkv: receive letter 0", "store.keep_free")
		r.noWork()
	})
}

// A killed worker leaves nothing for ever, and a second one on the machine keeps its work.
func TestAWorkerRemovesWhatAKilledOneLeft(t *testing.T) {
	w := &Worker{Room: Room{FS: disk.OS(), Dir: t.TempDir()}}
	for _, name := range []string{workPrefix + "dead", workPrefix + "alive", "other"} {
		if err := os.Mkdir(filepath.Join(w.Room.Dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
		unlock, err := w.Room.FS.Lock(filepath.Join(w.Room.Dir, name, "lock"))
		if err != nil {
			t.Fatal(err)
		}
		if name == workPrefix+"alive" {
			defer unlock()
		} else {
			_ = unlock()
		}
	}
	w.sweep()
	if left, _ := os.ReadDir(w.Room.Dir); len(left) != 2 || left[1].Name() != workPrefix+"alive" {
		t.Error(left)
	}
}
