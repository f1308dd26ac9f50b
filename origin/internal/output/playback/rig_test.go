package playback_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench"
	"weir/internal/media"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/internal/output/twins/twinstest"
	"weir/playlist"
)

var update = flag.Bool("update", false, "rewrite the transcripts in testdata")

// A rig is an origin under a fake clock, and a transcript of what its viewers receive.
type rig struct {
	*testing.T
	*origin.Origin
	reg   *prometheus.Registry
	disk  *disktest.Fake
	began time.Time
	out   *strings.Builder
}

// golden runs f, and compares the transcript with the file in testdata that is named after the test.
func golden(t *testing.T, o origin.Options, f func(r *rig)) {
	var out strings.Builder
	inRig(t, o, &out, func(r *rig) { f(r); r.counters() })
	got, file := withoutChance(out.String()), "testdata/"+strings.TrimPrefix(t.Name(), "TestGolden")+".txt"
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	is, was := strings.Split(got, "\n== "), strings.Split(string(want), "\n== ")
	for i := range min(len(is), len(was)) {
		if is[i] != was[i] {
			t.Errorf("%s has\n%s\nand the origin responds with\n%s", file, was[i], is[i])
		}
	}
	if len(is) != len(was) {
		t.Errorf("%s has %d responses, and there are %d", file, len(was), len(is))
	}
}

func inRig(t *testing.T, o origin.Options, out *strings.Builder, f func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)))
		f((&rig{T: t, began: time.Now(), out: out}).another(o))
	})
}

// another starts an origin with an empty disk that writes to the same transcript.
func (r rig) another(o origin.Options) *rig {
	r.reg, r.disk = prometheus.NewRegistry(), disktest.NewFake()
	o.Registerer, o.OpenIngest = r.reg, true
	if o.Store != nil {
		o.Store = &origin.Store{Dir: "/data", KeepFree: 1, FS: r.disk.FS()}
	}
	var err error
	if r.Origin, err = origin.New(o); err != nil {
		r.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { defer close(ended); _ = r.Origin.Run(r.Context()) }()
	r.Cleanup(func() { <-ended; _ = r.Close() })
	synctest.Wait()
	return &r
}

// storedEpoch matches the epoch of an origin with a store, which ends with three random characters.
var storedEpoch = regexp.MustCompile(`\b(n0p[0-9a-z]{5})[0-9a-z]{3}\b`)

// logOffset matches a place in a log file, which depends on how the recorder has batched its writes.
var logOffset = regexp.MustCompile(`body at \d+`)

func withoutChance(text string) string {
	return logOffset.ReplaceAllString(storedEpoch.ReplaceAllString(text, "${1}xxx"), "body at N")
}

type answer struct {
	status int
	header web.Header
	body   []byte
}

func (r *rig) request(method, target string, header ...string) answer {
	file, query, _ := strings.Cut(target, "?")
	resp, err := r.Viewers().Serve(context.Background(), &web.Request{Method: method, Path: file, Query: query, Header: web.NewHeader(header...)})
	if err != nil {
		resp = web.ErrorResponse(err)
	}
	defer resp.Close()
	a := answer{status: resp.Status, header: resp.Flatten()}
	if resp.Body != nil {
		if a.body, err = web.ReadAll(context.Background(), resp.Body, 1<<30); err != nil {
			r.Errorf("%s %s: %v", method, target, err)
		}
	}
	return a
}

// get adds the responses to GET requests to the transcript.
func (r *rig) get(dir string, files ...string) {
	for _, file := range files {
		r.note("GET", dir+file)
	}
}

// note adds a response to the transcript: a playlist or an error as its text, media as their size and checksum. The
// ETag of a playlist depends on the random epoch, so the transcript says how it follows from the text.
func (r *rig) note(method, target string, header ...string) answer {
	began := time.Now()
	a := r.request(method, target, header...)
	fmt.Fprintf(r.out, "\n== %s %s", method, target)
	if len(header) > 0 && !strings.HasPrefix(header[0], "If-") {
		fmt.Fprintf(r.out, " %q", header)
	}
	fmt.Fprintf(r.out, "\n%d after %v\n", a.status, time.Since(began))
	isList, text := strings.Contains(target, ".m3u8"), a.body
	if a.header.Get("Content-Encoding") == "gzip" {
		z, err := gzip.NewReader(bytes.NewReader(text))
		if err == nil {
			text, err = io.ReadAll(z)
		}
		if err != nil {
			r.Errorf("%s: %v", target, err)
		}
	}
	whole := text
	if isList && (a.status == 206 || a.status == 304 || method == "HEAD") {
		whole = r.request("GET", target).body
	}
	sum := sha256.Sum256(whole)
	tags := strings.NewReplacer(fmt.Sprintf("%x", sum[:12]), "{sha256}",
		fmt.Sprintf("%08x%08x%08x", crc32.ChecksumIEEE(whole), crc32.Checksum(whole, crc32.MakeTable(crc32.Castagnoli)), len(whole)), "{crc}",
		web.ExposedHeaders, "{all}")
	for f := range a.header.All() {
		if f.Name != media.AiredField {
			fmt.Fprintf(r.out, "%s: %s | ", f.Name, tags.Replace(f.Value))
		}
	}
	isSegment := strings.HasPrefix(target, "/live/") && slices.Contains([]string{".m4s", ".ts", ".vtt"}, path.Ext(target))
	if a.status == 200 && isSegment && !a.header.Has(media.AiredField) {
		r.Errorf("%s does not tell when it was broadcast", target)
	}
	if isList || a.status >= 400 {
		fmt.Fprintf(r.out, "\n%s", text)
	} else {
		fmt.Fprintf(r.out, "\n%d bytes, CRC %08x\n", len(text), crc32.ChecksumIEEE(text))
	}
	return a
}

// forms notes a file as GET, HEAD, gzipped, by a range and by a condition.
func (r *rig) forms(target string) answer {
	a := r.note("GET", target)
	r.note("HEAD", target)
	r.note("GET", target, "Accept-Encoding", "gzip")
	r.note("GET", target, "Range", "bytes=2-9")
	r.note("GET", target, "Range", "bytes=99999999-")
	r.note("GET", target, "If-None-Match", a.header.Get("ETag"))
	return a
}

// play notes a media playlist, its first, last and missing segments, and its first init segment.
func (r *rig) play(target string) *playlist.Media {
	m, err := playlist.ParseMedia(r.note("GET", target).body)
	if err != nil {
		r.Fatalf("%s: %v\n%s", target, err, r.out)
	}
	for i, s := range m.Segments {
		if i == 0 || i == len(m.Segments)-1 || s.Gap {
			r.note("GET", beside(target, s.URI))
		}
		if i == 0 && s.Map != nil {
			r.note("GET", beside(target, s.Map.URI))
		}
	}
	return m
}

func beside(target, uri string) string { return path.Join(path.Dir(target), uri) }

// counters notes what viewers' requests have counted.
func (r *rig) counters() {
	families, _ := r.reg.Gather()
	r.out.WriteString("\n== counters\n")
	for _, f := range families {
		if slices.Contains([]string{"answers", "renderings", "stalled", "past_segments_rendered"}, strings.TrimSuffix(strings.TrimPrefix(f.GetName(), "weir_origin_"), "_total")) {
			for _, m := range f.GetMetric() {
				r.out.WriteString(f.GetName())
				for _, l := range m.GetLabel() {
					r.out.WriteString(" " + l.GetValue())
				}
				fmt.Fprintln(r.out, "", m.GetCounter().GetValue())
			}
		}
	}
}

// span returns the directory of a span of channel c, in seconds since the rig started; it is open if to is 0.
func (r *rig) span(from, to int) string {
	s := playlist.Span{Start: r.at(from)}
	if to != 0 {
		s.End = r.at(to)
	}
	return "/live/c/" + s.String() + "/"
}

func (r *rig) at(seconds int) time.Time {
	return r.began.Add(time.Duration(seconds) * time.Second).UTC()
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) put(file string, body io.Reader) error {
	_, err := r.Ingest().Serve(context.Background(), &web.Request{Method: "PUT", Path: "/ingest/c/" + file, Body: body})
	return err
}

// feed returns an encoder of channel c.
func (r *rig) feed(o bench.FeedOptions) *bench.Feed {
	o.Ingest, o.Channel = r.Ingest(), "c"
	f, err := bench.NewFeed(o)
	r.must(err)
	return f
}

// push has an encoder push n segments of two seconds.
func (r *rig) push(f *bench.Feed, n int) {
	for range n {
		time.Sleep(2 * time.Second)
		synctest.Wait()
		r.must(f.Step(r.Context()))
		synctest.Wait()
	}
}

// troubled pushes 20 s with a lost segment and a restart of the encoder.
func (r *rig) troubled(f *bench.Feed) {
	r.push(f, 3)
	time.Sleep(2 * time.Second)
	f.Cut(5)
	r.push(f, 3)
	f.Restart(0)
	r.push(f, 3)
}

// A chunker pushes the renditions hi and lo in chunks, five to a segment.
type chunker struct {
	*rig
	sources map[string]*bench.Source
	uploads map[string]*io.PipeWriter
	n       int                         // chunks so far
	marked  map[string]*twinstest.Video // empty: it has no watermark
	jump    int                         // is added to the patterns
	series  []string                    // is in the names of each segment so far, and of its init segment
	next    string                      // the series of the next segment
}

func (r *rig) chunker() *chunker { return r.chunkerOf(false) }

func (r *rig) chunkerOf(marked bool) *chunker {
	c := &chunker{rig: r, marked: map[string]*twinstest.Video{}, sources: map[string]*bench.Source{}, uploads: map[string]*io.PipeWriter{}}
	c.mark(marked)
	return c
}

// mark switches the watermark between two segments, by a new init segment and new names, as the encoder does.
func (c *chunker) mark(on bool) {
	clear(c.marked)
	if c.n > 0 {
		c.next = fmt.Sprintf("-%d-", c.n)
	}
	for _, name := range []string{"hi", "lo"} {
		src, err := bench.NewSource(name)
		c.must(err)
		init := src.Init()
		if on {
			c.marked[name] = twinstest.New(c.T, init, src.MP4(0, 1), bench.Unit)
			init = c.marked[name].Init
		}
		c.must(c.put(name+"/init"+c.next+".mp4", bytes.NewReader(init)))
		c.sources[name] = src
	}
}

func (c *chunker) push(chunks int) {
	for range chunks {
		time.Sleep(bench.Unit)
		if c.n%5 == 0 {
			c.series = append(c.series, c.next)
		}
		for _, name := range []string{"hi", "lo"} {
			synctest.Wait()
			if c.n%5 == 0 {
				body, w := io.Pipe()
				c.uploads[name] = w
				go c.put(fmt.Sprintf("%s/s%s%d.m4s", name, c.next, c.n/5), body)
				c.Cleanup(func() { _ = w.CloseWithError(io.ErrUnexpectedEOF) })
			}
			chunk := c.sources[name].MP4(time.Duration(c.n)*bench.Unit, 1)
			if video := c.marked[name]; video != nil {
				chunk = video.Chunk(c.n, uint8(firstPattern+c.jump+c.n/5))
			}
			_, _ = c.uploads[name].Write(chunk)
			synctest.Wait()
			if c.n%5 == 4 {
				_ = c.uploads[name].Close()
				synctest.Wait()
				text := "#EXTM3U\n#EXT-X-TARGETDURATION:2\n"
				for i, series := range c.series {
					if i == 0 || series != c.series[i-1] {
						text += "#EXT-X-MAP:URI=\"init" + series + ".mp4\"\n"
					}
					text += fmt.Sprintf("#EXTINF:2,\ns%s%d.m4s\n", series, i)
				}
				c.must(c.put(name+"/index.m3u8", strings.NewReader(text)))
			}
		}
		synctest.Wait()
		c.n++
	}
}
