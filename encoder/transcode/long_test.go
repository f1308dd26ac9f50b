package transcode

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
)

var tenHours = flag.Bool("ten-hours", false, "also encode a tiny film of ten hours, which takes minutes")

// scanned returns a file whose video has frames at these times, in milliseconds as Matroska has them.
func scanned(t testing.TB, declared string, frames int, at func(n int) float64) *File {
	t.Helper()
	f := &File{name: "long.mkv", size: 1 << 35}
	f.Streams = []*stream{{Type: "video", Codec: "hevc", Width: 1920, Height: 1080, Rate: declared}}
	f.video, f.lead = f.Streams[0], f.Streams[0]
	r, w := io.Pipe()
	go func() {
		var lines []byte
		for n := range frames {
			lines = fmt.Appendf(lines, "stream_index=0|pts_time=%.3f|size=9000|flags=%s\n", at(n), map[bool]string{true: "K_"}[n%240 == 0])
			if n%500 == 0 || n == frames-1 {
				_, _ = w.Write(lines)
				lines = lines[:0]
			}
		}
		_ = w.Close()
	}()
	must(t, f.scan(r, &Options{}))
	f.rate, f.regular = f.video.timing.frameRate(ratio(declared))
	return f
}

func TestFrameRateIsWhatTheFramesHave(t *testing.T) {
	f := func(declared string, at func(n int) float64, want string, regular bool) {
		t.Helper()
		if file := scanned(t, declared, 3001, at); file.rate.String() != want || file.regular != regular {
			t.Errorf("%v, regular: %v; want %s, %v", file.rate, file.regular, want, regular)
		}
	}
	f("2997/125", func(n int) float64 { return float64(n) / 23.976 }, "24000/1001", true)
	f("1000/1", func(n int) float64 { return float64(n) / 24 }, "24/1", true)
	f("25/1", func(n int) float64 { return float64(n) / 17 }, "17/1", true)
	f("30000/1001", func(n int) float64 { return float64(n*5/2) * 1001 / 60000 }, "24000/1001", false) // pulldown
	f("90000/1", func(n int) float64 { return float64(n)/30 + float64(n/100) }, "30/1", false)         // a screen that is often static
	f("1/5", func(n int) float64 { return float64(n) * 5 }, "1/1", false)
}

func TestTenHoursArePlannedAndAssembledInLittleMemory(t *testing.T) {
	tier.Long(t)
	const frames = 10 * 3600 * 24
	p, err := NewPlan(scanned(t, "24000/1001", frames, func(n int) float64 { return float64(n) * 1001 / 24000 }),
		Settings{Ladder: []string{"108p: 100kbit/s"}, Segment: 30 * time.Second, Piece: 10 * time.Minute})
	must(t, err)
	if text, _ := json.Marshal(p); p.Frames != frames || len(text) > 50<<10 {
		t.Fatalf("%d frames in a plan of %d bytes", p.Frames, len(text))
	}
	// The segments are files of 40 MB that take no room, behind a real init segment.
	real := transcode(t, clip(t, "a.mp4", "24000/1001", x264+"-an -t 0.1"), Settings{Ladder: []string{"copy"}})
	film := &film{t: t, plan: p, pieces: t.TempDir(), dir: filepath.Join(t.TempDir(), "film")}
	big, init := write(t, film.pieces, "big", ""), real.read("108p/init.mp4")
	must(t, os.Truncate(big, 40e6))
	for n, x := range p.Pieces {
		dir, r := film.pieceDir(n), result{Plan: p.ID, Piece: n}
		must(t, os.Mkdir(dir, 0o755))
		for _, track := range x.Tracks {
			write(t, dir, initName(track), init)
			made := trackResult{Init: int64(len(init)), Start: x.From * 15015}
			for from := x.From; from < x.To; from = p.cutAfter(from) {
				must(t, os.Link(big, filepath.Join(dir, segmentName(track, len(made.Segments)))))
				made.Segments = append(made.Segments, segment{Ticks: (min(x.To, p.cutAfter(from)) - from) * 15015, Bytes: 40e6, Key: 1000})
			}
			r.Tracks = append(r.Tracks, made)
		}
		text, _ := json.Marshal(r)
		write(t, dir, resultName, string(text))
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err = Assemble(t.Context(), p, film.pieceDir, film.dir, Options{})
	must(t, err)
	runtime.ReadMemStats(&after)
	if after.TotalAlloc-before.TotalAlloc > 30e6 {
		t.Errorf("%d bytes were allocated, for 100 GB of segments", after.TotalAlloc-before.TotalAlloc)
	}
	if d := film.length("108p"); (d - 36036*time.Second).Abs() > time.Millisecond {
		t.Errorf("the playlist lasts %v", d)
	}
	if *tenHours {
		encodeTenHours(t)
	}
}

func (f *film) length(rendition string) (d time.Duration) {
	for line := range strings.Lines(f.read(rendition + "/index.m3u8")) {
		if s, ok := strings.CutPrefix(line, "#EXTINF:"); ok {
			one, _ := parseSeconds(strings.Trim(s, ",\n"))
			d += one
		}
	}
	return d
}

func encodeTenHours(t *testing.T) {
	dir := t.TempDir()
	clipIn(t, dir, "six.mkv", "2/1", x264+"-bf 0 -c:a pcm_u8 -ar 8000")
	run(t, dir, nil, "-stream_loop 5999 -i six.mkv -c copy -an long.mkv")
	film := transcode(t, filepath.Join(dir, "long.mkv"), Settings{Ladder: []string{"90p: 50kbit/s"}, Preset: "ultrafast", Piece: 30 * time.Minute})
	v := film.watch("90p", "")
	if len(v.frames) != 72000 || (film.length(film.audio())-10*time.Hour).Abs() > 50*time.Millisecond {
		t.Errorf("%d frames, and audio for %v", len(v.frames), film.length(film.audio()))
	}
	v.shows(t, "2/1", 72000, func(i int) int { return i % 12 })
}

// BenchmarkLadder720p encodes a minute of 720p with a piece on each processor.
func BenchmarkLadder720p(b *testing.B) {
	dir := b.TempDir()
	run(b, dir, nil, "-f lavfi -i testsrc2=s=1280x720:r=25:d=10 -f lavfi -i anoisesrc=d=10"+x264+"-g 125 ten.mkv")
	run(b, dir, nil, "-stream_loop 5 -i ten.mkv -c copy film.mkv")
	src := Source{Path: filepath.Join(dir, "film.mkv")}
	busy := func() time.Duration {
		var usage syscall.Rusage
		must(b, syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	before := busy()
	for b.Loop() {
		p, err := planOf(b, src, Settings{Ladder: []string{"720p"}})
		must(b, err)
		film, next := &film{pieces: b.TempDir()}, make(chan int)
		var workers sync.WaitGroup
		for range runtime.NumCPU() {
			workers.Go(func() {
				for n := range next {
					if err := EncodePiece(b.Context(), p, n, src, film.pieceDir(n), options(b)); err != nil {
						b.Error(err)
					}
				}
			})
		}
		for n := range p.Pieces {
			next <- n
		}
		close(next)
		workers.Wait()
		_, err = Assemble(b.Context(), p, film.pieceDir, b.TempDir(), Options{})
		must(b, err)
	}
	b.ReportMetric(60*float64(b.N)/b.Elapsed().Seconds(), "x-real-time")
	b.ReportMetric((busy()-before).Seconds()/b.Elapsed().Seconds(), "cores")
}
