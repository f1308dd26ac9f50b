package transcode

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
)

func refused(t testing.TB, err error, expression string) {
	t.Helper()
	if !errors.Is(err, ErrBadFile) {
		t.Fatalf("%v, want ErrBadFile with %s", err, expression)
	}
	matches(t, err.Error(), expression)
}

func TestBadFilesAreRefusedByNameAndStep(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	clipIn(t, dir, "a.mkv", "25/1", x264+"-g 25 -movflags +faststart front.mp4 "+x264+" back.mp4 -c:v mpeg4 -c:a mp2 a.avi"+x264+"a.ts"+x264)
	f := func(name string, content []byte, expression string) {
		t.Helper()
		_, err := planOf(t, Source{Path: write(t, dir, name, string(content))}, Settings{AcceptDamage: true})
		refused(t, err, "^"+name+": "+expression)
	}
	read := func(name string, percent int) []byte {
		content, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		return content[:len(content)*percent/100]
	}
	f("empty.mkv", nil, "probe: the file is empty")
	f("letter.mp4", []byte(strings.Repeat("Dear Sir,\n", 100)), "probe: it is no video file")
	f("half.mkv", read("a.mkv", 50), "probe: the file is cut short: it ends at 0:00:0[23] of 0:00:06")
	f("half.avi", read("a.avi", 50), "probe: the file is cut short")
	f("half.mp4", read("front.mp4", 50), "probe: the file is cut short")
	f("nearly.mp4", read("front.mp4", 99), "probe: the file is cut short")
	f("unfinished.mp4", read("back.mp4", 50), "probe: .*without its index")
	// Each of these would make a film of another file.
	other := filepath.Join(dir, "a.ts")
	f("list.m3u8", []byte("#EXTM3U\n#EXT-X-TARGETDURATION:6\n#EXTINF:6,\nfile:"+other+"\n#EXT-X-ENDLIST\n"), "probe: (its format is hls|it is no video file)")
	f("list.mp4", []byte("ffconcat version 1.0\nfile a.ts\n"), "probe: its format is concat")
	_, err := planOf(t, Source{Path: dir, Name: "folder"}, Settings{})
	refused(t, err, "folder: probe: it is not a regular file")
}

func TestNamesMeanNothing(t *testing.T) {
	t.Parallel()
	path := clip(t, "a.mkv", "5/1", x264+"-an")
	for _, name := range []string{"-x", "pipe:0", `%d 'a' "b".png`} {
		renamed := filepath.Join(filepath.Dir(path), name)
		must(t, os.Rename(path, renamed))
		path = renamed
		if p, err := planOf(t, Source{Path: path}, Settings{}); err != nil || p.Frames != 30 || p.Name != name {
			t.Errorf("%s: %+v, %v", name, p, err)
		}
	}
}

func TestDamageIsAnErrorUnlessAccepted(t *testing.T) {
	f := func(name, args, expression string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := clip(t, name, "25/1", x264+"-g 25 -bf 0 -an -vf noise=alls=20:allf=t "+args)
			change(t, path, func(b []byte) []byte {
				copy(b[len(b)/2:], bytes.Repeat([]byte{0}, len(b)/50))
				return b
			})
			s := quick()
			_, err := attempt(t, Source{Path: path}, s)
			refused(t, err, name+": "+expression+".*--accept-damage")
			s.AcceptDamage = true
			film := transcode(t, path, s)
			film.warns("the file is damaged")
			if v := film.watch("90p", ""); len(v.frames) != 150 || v.frames[149].number != 149 {
				t.Errorf("%d frames", len(v.frames))
			}
		})
	}
	f("a.mp4", "", "encode video 0:00:0. to 0:00:0.: the file is damaged near 0:00:0[23]")
	f("a.mkv", "", "probe: the file is damaged in its container")
	f("a.ts", "", "encode video 0:00:0. to 0:00:0.: the file is damaged near 0:00:0[23]")
}

func TestDamagedAudioCountsExceptAtItsEnds(t *testing.T) {
	t.Parallel()
	s := Settings{Ladder: []string{"audio"}}
	transcode(t, clip(t, "ends.mkv", "1/1", "-vn -c:a mp2 -bsf:a noise=amount=eq(n\\,0)+eq(n\\,249)"), s)
	_, err := attempt(t, Source{Path: clip(t, "middle.mkv", "1/1", "-vn -c:a mp2 -bsf:a noise=amount=eq(n\\,140)")}, s)
	refused(t, err, "middle.mkv: encode audio track 1 .*: the file is damaged near 0:00:03")
}

func gone(t testing.TB, dir string) {
	t.Helper()
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s is left: %v", dir, err)
	}
}

func TestFailuresLeaveNothingAndSpoilNoOtherPiece(t *testing.T) {
	t.Parallel()
	src := Source{Path: clip(t, "a.mp4", "25/1", x264+"-g 25")}
	film := transcode(t, src.Path, quick())
	p, n := film.plan, slices.IndexFunc(film.plan.Pieces, func(x Piece) bool { return x.From == 50 })
	dir := film.pieceDir(n)
	assemble := func(o Options) error {
		_, err := Assemble(t.Context(), p, film.pieceDir, film.dir, o)
		return err
	}
	fails := func(err, cause error, dir, expression string) {
		t.Helper()
		if err == nil || cause != nil && !errors.Is(err, cause) || errors.Is(err, ErrBadFile) {
			t.Fatalf("%v, want %v", err, cause)
		}
		matches(t, err.Error(), expression)
		gone(t, dir)
	}
	fails(assemble(Options{Room: func(int64) error { return syscall.ENOSPC }}), syscall.ENOSPC, film.dir, "^a.mp4: assemble: ")

	if err := CheckPiece(p, n+1, dir); err == nil {
		t.Error("the result of another piece passes")
	}
	must(t, os.Truncate(filepath.Join(dir, segmentName(0, 1)), 10))
	fails(assemble(Options{}), nil, film.dir, "assemble: video 0:00:02 to 0:00:04: 0-1.m4s is not a file of")

	must(t, errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755), os.Symlink("/dev/full", filepath.Join(dir, segmentName(1, 1)))))
	fails(EncodePiece(t.Context(), p, n, src, dir, options(t)), syscall.ENOSPC, dir, "^a.mp4: encode video 0:00:02 to 0:00:04: .*no space left")

	ctx, cancel := context.WithCancel(t.Context())
	o := options(t)
	o.Progress = func(float64) { cancel() }
	fails(EncodePiece(ctx, p, n, src, dir, o), context.Canceled, dir, "^a.mp4: encode")

	var progress []float64
	o.Progress = func(done float64) { progress = append(progress, done) }
	must(t, EncodePiece(t.Context(), p, n, src, dir, o))
	if !slices.IsSorted(progress) || progress[0] != 0.5 || progress[len(progress)-1] != 1 {
		t.Errorf("progress %v", progress)
	}
	must(t, assemble(Options{}))

	// A file of the same size that ends early, as after a crash of its machine.
	change(t, src.Path, func(b []byte) []byte {
		end := bytes.LastIndex(b, []byte("moov")) - 4
		clear(b[end/2 : end])
		return b
	})
	p.Settings.AcceptDamage = true
	refused(t, EncodePiece(t.Context(), p, 0, src, t.TempDir(), o), "lasts 3.*s and not 6s")
	change(t, src.Path, func(b []byte) []byte { return b[1:] })
	refused(t, EncodePiece(t.Context(), p, n, src, t.TempDir(), o), "the file has changed")
}

// served is a Remote whose server reports an error, or none.
type served struct {
	path string
	err  error
}

func (s served) Open(context.Context) (string, int64, func() error, error) {
	info, err := os.Stat(s.path)
	if err != nil {
		return "", 0, nil, err
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, s.path) }))
	return server.URL + "/a", info.Size(), func() error { server.Close(); return s.err }, nil
}

func TestRemoteFileIsEncodedLikeALocalOne(t *testing.T) {
	t.Parallel()
	path := clip(t, "a.mp4", "25/1", x264+"-g 25")
	src := Source{Name: "far.mp4", Remote: served{path: path}}
	film, err := attempt(t, src, quick())
	must(t, err)
	v := film.watch("90p", film.audio())
	v.shows(t, "25/1", 150, same)
	v.beepsAt(t, beepAt)

	// This FFmpeg notes its niceness, once weir has set it.
	dir, o := t.TempDir(), options(t)
	tools := *o.Tools
	tools.Program = write(t, dir, "ffmpeg", fmt.Sprintf("#!/bin/sh\n%s \"$@\"\necho nice $(nice) > %s/seen\n", tools.Program, dir))
	must(t, os.Chmod(tools.Program, 0o755))
	tools.Sandbox.Off = true // for its note
	o.Tools, o.Nice = &tools, 19
	for err = syscall.ETXTBSY; errors.Is(err, syscall.ETXTBSY); { // a child of another test may still have it open
		err = EncodePiece(t.Context(), film.plan, 0, src, t.TempDir(), o)
	}
	seen, _ := os.ReadFile(filepath.Join(dir, "seen"))
	if err != nil || !bytes.HasSuffix(seen, []byte("nice 19\n")) {
		t.Errorf("%v: %s", err, seen)
	}

	src.Remote = served{path, syscall.ECONNRESET}
	if err := EncodePiece(t.Context(), film.plan, 0, src, t.TempDir(), options(t)); !errors.Is(err, syscall.ECONNRESET) || errors.Is(err, ErrBadFile) {
		t.Error(err)
	}
}

// An FFmpeg that hangs would keep its job, and all that wait behind it, for ever. One that is only slow goes on.
func TestASilentFFmpegIsEnded(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	src := Source{Path: write(t, t.TempDir(), "a.mp4", "a film")}
	f := func(script string) (err error) {
		c := command{program: write(t, t.TempDir(), "ffmpeg", "#!/bin/sh\n"+script), stdout: func(r io.Reader) error {
			_, err := io.ReadAll(r)
			return err
		}}
		must(t, os.Chmod(c.program, 0o755))
		for err = syscall.ETXTBSY; errors.Is(err, syscall.ETXTBSY); { // a child of another test may still have it open
			_, err = c.run(t.Context(), &src, &Options{Tools: new(ffmpeg.Tools), Patience: 3 * time.Second})
		}
		return err
	}
	if err := f("sleep 60"); fmt.Sprint(err) != "ffmpeg has written nothing for 3s, and was ended" || errors.Is(err, ErrBadFile) {
		t.Error(err)
	}
	must(t, f("for to in 1 2; do for i in 1 2 3 4 5 6 7; do echo slow >&$to; sleep 0.5; done; done"))
}

func TestSettingsAreCheckedWithoutAFile(t *testing.T) {
	refused(t, Settings{Ladder: []string{"4k"}}.Check(), "ladder: .*did you mean 2160p")
	refused(t, Settings{Codec: "vp8"}.Check(), "codec: ")
	refused(t, Settings{Preset: "quick"}.Check(), "preset: ")
	refused(t, Settings{Segment: time.Minute}.Check(), "segment: ")
	must(t, Settings{Ladder: []string{"720p: 3Mbit/s"}}.Check())
}
