package tracer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
	picture "weir/encoder/watermark"
	"weir/internal/protocol/api"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
)

var (
	key = watermark.KeyFromSeed(append([]byte{7}, make([]byte, 31)...))
	// The service has replaced its codes once, and then all of its key.
	second = watermark.Key{Pictures: key.Pictures, Codes: watermark.CodeKey{2}, Made: time.Date(2027, 2, 1, 0, 0, 0, 0, time.UTC)}
	third  = watermark.Key{Pictures: watermark.PictureKey{3}, Codes: watermark.CodeKey{3}, Made: time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)}

	ann     = watermark.Viewer{Kind: watermark.Subscriber, Name: "ann", Created: 1e9}
	bob     = watermark.Viewer{Kind: watermark.Subscriber, Name: "bob", Created: 1e9}
	removed = watermark.Viewer{Kind: watermark.Subscriber, Name: "ann", Created: 9e8}
)

type twoSubscribers struct{}

func (twoSubscribers) Viewers(context.Context) (iter.Seq[watermark.Viewer], error) {
	return slices.Values([]watermark.Viewer{ann, bob}), nil
}

func (twoSubscribers) NameOf(v watermark.Viewer) (string, bool) { return v.Name, v != removed }

func newTracer(t *testing.T) *Tracer {
	tr := New(Options{
		Keys:        func(context.Context) ([]watermark.Key, error) { return []watermark.Key{key}, nil },
		Subscribers: twoSubscribers{},
		Removed: func(_ context.Context, take func(watermark.Viewer)) error {
			take(removed)
			return nil
		},
		Program: "ffmpeg", Log: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
	t.Cleanup(func() { _ = tr.Close(context.Background()) })
	return tr
}

// A film is a capture in YUV4MPEG2 of any length, whose frames are drawn when they are read. It has segments of a second.
type film struct {
	viewer       watermark.Viewer
	length, mark time.Duration     // the mark begins at mark
	codes        watermark.CodeKey // zero: those of key
}

const (
	filmHeader = "YUV4MPEG2 W128 H72 F5:1 Ip A1:1 Cmono\n"
	filmFrame  = int64(len("FRAME\n") + 128*72)
)

var layout = picture.NewLayout(key.Pictures)

func (f film) size() int64 { return int64(len(filmHeader)) + 5*int64(f.length.Seconds())*filmFrame }

func (f film) frame(n int64) []byte {
	codes := cmp.Or(f.codes, key.Codes)
	code, pattern := codes.Code(f.viewer), watermark.Pattern(n/5+200)
	signs, noise := layout.Signs(pattern), rand.New(rand.NewPCG(uint64(n), 1))
	amplitude := 2 - 4*float32(code.Variant(pattern))
	if time.Duration(n)*time.Second/5 < f.mark {
		amplitude = 0
	}
	out := []byte("FRAME\n")
	for i := range 128 * 72 {
		out = append(out, byte(120+float32(noise.IntN(5))+amplitude*signs[i/256*picture.Columns+i%128/2]))
	}
	return out
}

func (f film) ReadAt(p []byte, offset int64) (n int, _ error) {
	if offset < int64(len(filmHeader)) {
		n = copy(p, filmHeader[offset:])
	}
	for n < len(p) {
		at := offset + int64(n-len(filmHeader))
		n += copy(p[n:], f.frame(at / filmFrame)[at%filmFrame:])
	}
	return n, nil
}

func (f film) open() *io.SectionReader { return io.NewSectionReader(f, 0, f.size()) }

// convert returns what FFmpeg makes of a film as a file with that name.
func convert(t *testing.T, f film, name string, args ...string) *io.SectionReader {
	file := filepath.Join(t.TempDir(), name)
	cmd := exec.Command("ffmpeg", slices.Concat([]string{"-v", "error", "-i", "-"}, args, []string{file})...)
	cmd.Stdin = f.open()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return sectionOf(content)
}

func sectionOf(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

// run traces a URL or a file as a client does.
func run(t *testing.T, tr *Tracer, r api.TraceRequest, file *io.SectionReader) api.Trace {
	t.Helper()
	if file != nil {
		r.File, r.Size = "capture", file.Size()
	}
	got, err := tr.Start(t.Context(), r, "carol")
	for err == nil && got.State == api.TraceRunning {
		if got.Wanted == nil {
			time.Sleep(10 * time.Millisecond)
			got, err = tr.Get(got.ID)
			continue
		}
		piece := make([]byte, got.Wanted.Size)
		if _, err = file.ReadAt(piece, got.Wanted.Offset); err == nil {
			got, err = tr.Receive(t.Context(), got.ID, got.Wanted.Offset, piece)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func expect(t *testing.T, got api.Trace, state api.TraceState, words ...string) {
	t.Helper()
	text := got.Text + " " + strings.Join(got.Notes, " ")
	t.Logf("%s after %v: %s", got.State, got.Read.Duration(), text)
	if got.State != state || (len(got.Suspects) == 1) != (state == api.TraceNamed) {
		t.Fatalf("it is %s with %d suspects, and not %s", got.State, len(got.Suspects), state)
	}
	for _, w := range words {
		if !strings.Contains(text, w) {
			t.Errorf("the answer lacks %q", w)
		}
	}
}

func needFFmpeg(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
}

func TestEachKindOfCaptureGetsItsAnswer(t *testing.T) {
	needFFmpeg(t)
	const minute = time.Minute
	lossless := []string{"-c:v", "libx264", "-preset", "ultrafast", "-qp", "0", "-g", "5", "-pix_fmt", "yuv420p"}
	utf16 := base64.StdEncoding.EncodeToString([]byte("\xff\xfex\x00\r\x00\n\x00\r\x00\n\x00 \x00j\x00\xf6\x00r\x00g\x00\r\x00\n\x00"))
	transport := convert(t, film{viewer: bob, length: minute}, "a.ts", lossless...)
	mp4 := convert(t, film{viewer: ann, length: minute}, "a.mp4", lossless...)
	for name, c := range map[string]struct {
		request api.TraceRequest
		file    *io.SectionReader
		state   api.TraceState
		words   []string
	}{
		"MP4 with its index at the end": {file: mp4, state: api.TraceNamed, words: []string{"subscriber ann. ", "less than 1 in"}},
		"MP4 that was cut off":          {file: io.NewSectionReader(mp4, 0, mp4.Size()/2), state: api.TraceFailed, words: []string{"has no index"}},
		"a start within a segment":      {file: io.NewSectionReader(transport, 10_001, transport.Size()-10_001), state: api.TraceNamed, words: []string{"subscriber bob"}},
		"a removed namesake":            {file: film{viewer: removed, length: minute}.open(), state: api.TraceNamed, words: []string{"has since been removed"}},
		"a subject in Notepad's file": {request: api.TraceRequest{SubjectsFile: utf16}, file: film{viewer: watermark.ViewerOfToken("", "jörg", ""), length: minute}.open(),
			state: api.TraceNamed, words: []string{`the subject "jörg"`}},
		"a link": {request: api.TraceRequest{Known: &api.TraceKnown{Links: map[string]string{"L1": "John", "L2": "John"}}}, file: film{viewer: watermark.ViewerOfToken("", "", "L1"), length: minute}.open(),
			state: api.TraceNamed, words: []string{`the ID "L1", which was made for "John"`}},
		"a reseller's customer": {request: api.TraceRequest{Subjects: []string{"1001"}, Known: &api.TraceKnown{Issuers: []string{"shop", "reseller"}}},
			file: film{viewer: watermark.ViewerOfToken("reseller", "1001", ""), length: minute}.open(), state: api.TraceNamed, words: []string{`"1001" from the issuer "reseller"`}},
		"an unknown subject":    {file: film{viewer: watermark.ViewerOfToken("", "eve", ""), length: 40 * time.Second}.open(), state: api.TraceNoMatch, words: []string{"none of the 3 candidates", "only edges know"}},
		"no account":            {file: film{length: minute}.open(), state: api.TraceNoMatch, words: []string{"without an account"}},
		"too short":             {file: film{viewer: ann, length: 12 * time.Second}.open(), state: api.TraceTooLittle, words: []string{"more of such video"}},
		"a limit":               {request: api.TraceRequest{Limit: api.Seconds(12 * time.Second)}, file: film{viewer: ann, length: time.Hour}.open(), state: api.TraceTooLittle, words: []string{"limit of 0:12"}},
		"no mark":               {file: film{length: 30 * time.Second, mark: time.Hour}.open(), state: api.TraceNoMark, words: []string{"not marked then"}},
		"a start after the end": {request: api.TraceRequest{From: api.Seconds(time.Hour)}, file: transport, state: api.TraceFailed, words: []string{"no video after 1:00:00"}},
		"no video":              {file: convert(t, film{length: time.Second}, "a.wav", "-f", "lavfi", "-i", "sine=d=1"), state: api.TraceFailed, words: []string{"it has no video"}},
		"a text":                {file: sectionOf([]byte("Dear Sir,\n")), state: api.TraceFailed, words: []string{"no video that FFmpeg"}},
		"a list of other files": {file: sectionOf([]byte("ffconcat version 1.0\nfile other.ts\n")), state: api.TraceFailed, words: []string{"no video file"}},
	} {
		t.Run(name, func(t *testing.T) {
			tr := newTracer(t)
			expect(t, run(t, tr, c.request, c.file), c.state, c.words...)
			_ = tr.Close(t.Context())
			if n := testutil.ToFloat64(tr.metrics.ended.WithLabelValues(string(c.state))); n != 1 {
				t.Errorf("the metric counts %v", n)
			}
		})
	}
}

// The DVR has the patterns of its time, and edges send it by the codes of today.
func TestATraceReadsAllKeysAndSaysWhenItRestsOnAFormerOne(t *testing.T) {
	needFFmpeg(t)
	tr := newTracer(t)
	tr.o.Keys = func(context.Context) ([]watermark.Key, error) { return []watermark.Key{third, second, key}, nil }
	for codes, replaced := range map[watermark.CodeKey]time.Time{key.Codes: second.Made, third.Codes: {}} {
		got := run(t, tr, api.TraceRequest{}, film{viewer: ann, codes: codes, length: time.Minute}.open())
		expect(t, got, api.TraceNamed, "subscriber ann")
		if s := got.Suspects[0]; !s.KeyReplaced.Equal(replaced) || strings.Contains(s.Text, "former key, which was replaced on 2027-02-01") == replaced.IsZero() {
			t.Errorf("the key was replaced at %v: %s", s.KeyReplaced, s.Text)
		}
	}
}

// An operator waits seconds for a capture of ten hours, also if its channel was marked later.
func TestOnlyLittleOfALongCaptureIsSent(t *testing.T) {
	needFFmpeg(t)
	f := film{viewer: ann, length: 10 * time.Hour, mark: 90 * time.Minute}
	got := run(t, newTracer(t), api.TraceRequest{}, f.open())
	expect(t, got, api.TraceNamed, "subscriber ann")
	if got.Received > f.size()/20 || got.Read.Duration() > 4*time.Minute || got.Duration.Duration() != f.length {
		t.Errorf("it has read %v of %v, and %d of %d bytes", got.Read.Duration(), got.Duration.Duration(), got.Received, f.size())
	}
	for _, s := range got.Suspects[0].Segments {
		if middle := (s.At + s.Duration/2).Duration(); middle < f.mark || watermark.Pattern(middle/time.Second+200) != watermark.Pattern(s.Pattern) {
			t.Errorf("pattern %d is not at %v", s.Pattern, middle)
		}
	}
}

// A restreamer's server cuts connections, and wants the User-Agent of a player.
func TestARestreamIsFollowedThroughABreak(t *testing.T) {
	needFFmpeg(t)
	stream := convert(t, film{viewer: bob, length: 2 * time.Minute}, "a.ts", "-c:v", "libx264", "-preset", "ultrafast", "-qp", "0", "-g", "5", "-pix_fmt", "yuv420p")
	var connections atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from, size := int64(0), stream.Size()/8/188*188
		n := connections.Add(1)
		switch {
		case r.UserAgent() != "VLC":
			w.WriteHeader(http.StatusForbidden)
			return
		case n > 1:
			from, size = size, stream.Size()
			defer func() { <-r.Context().Done() }()
		}
		_, _ = io.Copy(w, io.NewSectionReader(stream, from, size))
	}))
	defer server.Close()
	got := run(t, newTracer(t), api.TraceRequest{URL: server.URL + "/live.ts?password=hunter2|User-Agent=VLC"}, nil)
	expect(t, got, api.TraceNamed, "subscriber bob")
	if connections.Load() != 2 || got.Read.Duration() > 90*time.Second || strings.Contains(fmt.Sprint(got), "hunter2") {
		t.Errorf("after %d connections: %+v", connections.Load(), got)
	}
	expect(t, run(t, newTracer(t), api.TraceRequest{URL: server.URL + "/live.ts"}, nil), api.TraceFailed, "traced: FFmpeg: Server returned 403")
}

func TestARestreamersServerLeadsToNoOtherPrivateAddress(t *testing.T) {
	needFFmpeg(t)
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.2:0")
	if err != nil {
		t.Fatal(err)
	}
	private := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("it was reached") })}}
	private.Start()
	defer private.Close()
	pirate := httptest.NewServer(http.RedirectHandler(private.URL, http.StatusFound))
	defer pirate.Close()
	expect(t, run(t, newTracer(t), api.TraceRequest{URL: pirate.URL}, nil), api.TraceFailed, "another private address")
}

func TestFewTracesRunAtOnceAndEachCanBeCancelled(t *testing.T) {
	tr := newTracer(t)
	r := api.TraceRequest{File: "a.ts", Size: 1 << 40} // it waits for the first piece before it starts FFmpeg
	var first api.Trace
	for range maxRunning {
		first, _ = tr.Start(t.Context(), r, "carol")
	}
	for range maxKept {
		if _, err := tr.Start(t.Context(), r, "carol"); web.ReasonOf(err) != "busy" {
			t.Fatalf("one more: %v", err)
		}
		got, err := tr.Cancel(t.Context(), first.ID)
		if err != nil || got.State != api.TraceCancelled || got.Wanted != nil {
			t.Fatalf("%+v, %v", got, err)
		}
		if first, err = tr.Start(t.Context(), r, "carol"); err != nil {
			t.Fatal(err)
		}
	}
	if all := tr.List().Traces; len(all) != maxKept || all[maxKept-1].State != api.TraceRunning {
		t.Errorf("%d are listed, and the oldest is %s", len(all), all[len(all)-1].State)
	}
	for offset, piece := range map[int64][]byte{-api.TracePiece: nil, 1: nil, 1 << 40: nil, 0: []byte("short")} {
		if _, err := tr.Receive(t.Context(), first.ID, offset, piece); web.StatusOf(err) != http.StatusBadRequest {
			t.Errorf("a piece at %d: %v", offset, err)
		}
	}
}

func TestABadRequestStartsNoTrace(t *testing.T) {
	tr := newTracer(t)
	for want, r := range map[string]api.TraceRequest{
		"either a file or a URL": {},
		"is empty":               {File: "a.ts"},
		"6 hours":                {File: "a.ts", Size: 1, Limit: api.Seconds(7 * time.Hour)},
		"must name a server":     {URL: "/srv/film.mp4"},
		"name a server that":     {URL: "args: -i film.mp4"},
		"no protocol":            {URL: "gopher://tv.example/1"},
	} {
		if _, err := tr.Start(t.Context(), r, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v", r, err)
		}
	}
	tr.o.Keys = func(context.Context) ([]watermark.Key, error) { return nil, nil }
	if _, err := tr.Start(t.Context(), api.TraceRequest{File: "a.ts", Size: 1}, ""); web.ReasonOf(err) != "no_watermarks" {
		t.Errorf("without a key: %v", err)
	}
	if n := len(tr.List().Traces); n > 0 {
		t.Errorf("%d have started", n)
	}
}

func TestTheOddsNeverPromiseTooMuch(t *testing.T) {
	for chance, want := range map[float64]string{9e-7: "a million", 1.1e-7: "a million", 9e-8: "10 million", 9e-10: "a billion", 0: "a trillion"} {
		if got := odds(chance); got != want {
			t.Errorf("%g is less than 1 in %s", chance, got)
		}
	}
}
