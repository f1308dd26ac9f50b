package playout_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench"
	"weir/internal/media"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/film"
	"weir/origin/playout"
	"weir/playlist"
)

var update = flag.Bool("update", false, "rewrite the golden files in testdata")

// A station is an origin with films and schedules. It writes down every response that a viewer gets.
type station struct {
	*testing.T
	origin   *origin.Origin
	films    *film.Library
	playout  *playout.Playout
	viewers  web.Handler
	store    *outageStore
	registry *prometheus.Registry
	out      strings.Builder
}

// An outageStore fails all reads while it is down.
type outageStore struct {
	blob.Store
	down atomic.Bool
}

func (s *outageStore) Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error) {
	if s.down.Load() {
		return nil, errors.New("connection refused")
	}
	return s.Store.Get(ctx, key, off, n)
}

// golden runs f under a fake clock, and compares the responses and some counters with a file in testdata.
func golden(t *testing.T, name, counters string, f func(s *station)) {
	underClock(t, func(s *station) {
		f(s)
		s.counters(regexp.MustCompile(counters))
		s.compare("testdata/" + name + ".golden")
	})
}

func underClock(t *testing.T, f func(s *station)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 12, 26, 12, 0, 0, 0, time.UTC)))
		f(newStation(t))
	})
}

func newStation(t *testing.T) *station {
	s := &station{T: t, store: &outageStore{Store: blob.NewMemory()}, registry: prometheus.NewRegistry()}
	var err error
	s.origin, err = origin.New(origin.Options{OpenIngest: true, Defaults: origin.Channel{DVR: time.Hour}, Registerer: s.registry,
		Store: &origin.Store{Dir: "/data", FS: disktest.NewFake().FS(), KeepFree: 1}})
	s.must(err)
	s.films, err = film.New(film.Options{Store: s.store, Exclusive: true, Registerer: s.registry})
	s.must(err)
	stored := s.films.Viewers(s.origin.Viewers())
	s.playout, err = playout.New(playout.Options{Source: stored, Find: s.find, Journal: blob.NewMemory(), Registerer: s.registry,
		Hold: func(p playout.Programme) func() { return s.films.Hold(p.Name, p.Version) }})
	s.must(err)
	s.viewers = s.playout.Viewers(stored)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for _, run := range []func(context.Context) error{s.origin.Run, s.films.Run, s.playout.Run} {
		running.Go(func() { _ = run(ctx) })
	}
	t.Cleanup(func() { stop(); running.Wait(); s.must(s.origin.Close()) })
	synctest.Wait()
	return s
}

func (s *station) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *station) find(names []string) (map[string]playout.Programme, error) {
	found := map[string]playout.Programme{}
	for _, name := range names {
		if f, ok := s.films.Get(name); ok {
			found[name] = playout.Programme{Name: name, Version: f.Version, Path: f.Path()}
		} else if _, ok := s.origin.Asset(name); ok {
			found[name] = playout.Programme{Name: name, Version: "1", Path: "/vod/" + name + "/"}
		}
	}
	return found, nil
}

func (s *station) elapse(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
	fmt.Fprintf(&s.out, "=== %s\n\n", time.Now().UTC().Format(time.TimeOnly))
}

// request writes down a response, and returns it with its body. Text is written as it is, and media as a checksum.
func (s *station) request(method, target string, header ...string) (*web.Response, string) {
	s.Helper()
	path, query, _ := strings.Cut(target, "?")
	began := time.Now()
	resp, err := s.viewers.Serve(s.Context(), &web.Request{Method: method, Path: path, Query: query, Header: web.NewHeader(header...)})
	fmt.Fprintln(&s.out, strings.Join(append([]string{">", method, target}, header...), " "))
	if err != nil {
		resp = web.ErrorResponse(err)
		s.out.WriteString("error ")
	}
	defer resp.Close()
	fmt.Fprintf(&s.out, "%d after %v, may pause: %v\n", resp.Status, time.Since(began), resp.MayPause != nil)
	for f := range resp.Fields() {
		if f.Name != media.AiredField {
			fmt.Fprintf(&s.out, "%s: %s\n", f.Name, f.Value)
		}
	}
	isSegment := strings.HasPrefix(path, "/live/") && (strings.HasSuffix(path, ".m4s") || strings.HasSuffix(path, ".ts"))
	if resp.Status == http.StatusOK && isSegment && resp.Get(media.AiredField) == "" {
		s.Errorf("%s does not tell when it was broadcast", path)
	}
	var body bytes.Buffer
	if resp.Body != nil && method != http.MethodHead {
		_, err = web.Copy(s.Context(), &body, resp.Body, 0)
		s.must(err)
	}
	text := body.Bytes()
	if resp.Status == http.StatusOK && resp.Get("Content-Encoding") == "gzip" { // its bytes depend on the release of Go
		r, err := gzip.NewReader(&body)
		s.must(err)
		text, err = io.ReadAll(r)
		s.must(err)
	}
	switch {
	case method == http.MethodHead && resp.Body != nil:
		fmt.Fprintf(&s.out, "%d bytes\n\n", resp.Body.Len())
	case utf8.Valid(text) && !bytes.Contains(text, []byte{0}) && len(header) == 0:
		fmt.Fprintf(&s.out, "%s\n", text)
	default:
		fmt.Fprintf(&s.out, "%d bytes, sha256 %x\n\n", len(text), sha256.Sum256(text))
	}
	return resp, string(text)
}

func (s *station) get(targets ...string) {
	s.Helper()
	for _, target := range targets {
		s.request(http.MethodGet, target)
	}
}

// variously requests a file with each method and each header field that changes a response.
func (s *station) variously(target string) {
	s.Helper()
	resp, _ := s.request(http.MethodHead, target)
	s.request(http.MethodGet, target, "Accept-Encoding", "gzip")
	s.request(http.MethodGet, target, "If-None-Match", resp.Get("ETag"))
	s.request(http.MethodGet, target, "Range", "bytes=10-29")
	s.request(http.MethodGet, target, "Range", "bytes=99999999-")
	s.request(http.MethodOptions, target)
	s.request(http.MethodPost, target)
}

// play requests a multivariant playlist, its media playlists, and every so many of the files that those name.
// It returns the last media playlist and the last file.
func (s *station) play(target string, every int) (list, file string) {
	s.Helper()
	for _, list = range s.follow(target) {
		for i, name := range slices.Backward(s.follow(list)) {
			if i%every == 0 || strings.Contains(name, "init") {
				s.get(name)
				if !strings.Contains(name, "init") {
					file = name
				}
			}
		}
	}
	return list, file
}

// follow requests a playlist, and returns the paths that it names.
func (s *station) follow(target string) (paths []string) {
	s.Helper()
	resp, text := s.request(http.MethodGet, target)
	if resp.Status != http.StatusOK {
		s.Fatalf("%s: %d %s", target, resp.Status, text)
	}
	for line := range strings.Lines(text) {
		uri := strings.TrimSpace(line)
		if _, rest, ok := strings.Cut(line, `URI="`); ok {
			uri, _, _ = strings.Cut(rest, `"`)
		}
		if u, err := (&url.URL{Path: target}).Parse(uri); err == nil && uri != "" && uri[0] != '#' && u.Host == "" && !slices.Contains(paths, u.Path) {
			paths = append(paths, u.Path)
		}
	}
	return paths
}

// toPeer writes down what the other origin of a pair gets. A journal is stored in that form too.
func (s *station) toPeer(paths ...string) {
	viewers := s.viewers
	s.viewers = s.playout.Shared()
	s.get(paths...)
	s.viewers = viewers
}

// counters writes down the counters whose names match.
func (s *station) counters(names *regexp.Regexp) {
	families, err := s.registry.Gather()
	s.must(err)
	for _, f := range families {
		for _, m := range f.Metric {
			if name := f.GetName(); m.GetCounter().GetValue() > 0 && names.MatchString(name) {
				for _, l := range m.Label {
					name += " " + l.GetName() + "=" + l.GetValue()
				}
				fmt.Fprintln(&s.out, name, m.Counter.GetValue())
			}
		}
	}
}

func (s *station) compare(file string) {
	if *update {
		s.must(os.WriteFile(file, []byte(s.out.String()), 0o644))
	}
	got, want := strings.Split(s.out.String(), "\n"), strings.Split(s.read(file), "\n")
	request := ""
	for i, line := range got[:min(len(got), len(want))] {
		if strings.HasPrefix(line, "> ") {
			request = line
		}
		if line != want[i] {
			s.Fatalf("%s:%d, in the response to %s\n got %s\nwant %s\n-update rewrites the file", file, i+1, request, line, want[i])
		}
	}
	if len(got) != len(want) {
		s.Fatalf("%d lines, and %s has %d", len(got), file, len(want))
	}
}

func (s *station) read(file string) string {
	p, err := os.ReadFile(file)
	s.must(err)
	return string(p)
}

// add stores a film of pairs of path and content, and returns the directory of its version.
func (s *station) add(name string, files ...string) string {
	s.Helper()
	folder := fstest.MapFS{}
	for pair := range slices.Chunk(files, 2) {
		folder[pair[0]] = &fstest.MapFile{Data: []byte(pair[1])}
	}
	info, err := s.films.Add(s.Context(), name, folder, nil)
	s.must(err)
	return info.Path()
}

func finished(body string) string {
	return "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:2\n#EXT-X-PLAYLIST-TYPE:VOD\n" + body + "#EXT-X-ENDLIST\n"
}

// addLadder stores a film in fragmented MP4 with two variants, subtitles, and all extras.
func (s *station) addLadder(name string, segments int) string {
	const picture = "\xff\xd8\xff\xe0\x00\x10JFIF\x00 a picture \xff\xd9"
	files := []string{"master.m3u8", `#EXTM3U
#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID="s",NAME="Deutsch",LANGUAGE="ger",AUTOSELECT=YES,URI="de.m3u8"
#EXT-X-STREAM-INF:BANDWIDTH=70000,RESOLUTION=160x90,FRAME-RATE=25,SUBTITLES="s"
90p/index.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=150000,RESOLUTION=320x180,FRAME-RATE=25,SUBTITLES="s"
180p/index.m3u8
`,
		"de.m3u8", fmt.Sprintf("#EXTM3U\n#EXT-X-TARGETDURATION:8\n#EXTINF:%d,\nalle Sätze.vtt\n#EXT-X-ENDLIST\n", 2*segments),
		"alle Sätze.vtt", "WEBVTT\n\n00:00.500 --> 00:03.000\nEins\n\n00:04.100 --> 00:05.000\nZwei\n",
		"poster.jpg", picture, "sheet.jpg", picture, "chapters.json", `[{"start-time": 0}]` + "\n",
		"thumbnails.vtt", "WEBVTT\n\n00:00.000 --> 00:06.000\nsheet.jpg#xywh=0,0,16,9\n"}
	for _, dir := range []string{"90p/", "180p/"} {
		list := "#EXT-X-MAP:URI=\"init.mp4\"\n"
		for i := range segments {
			file := fmt.Sprint(i, ".m4s")
			list, files = list+"#EXTINF:2,\n"+file+"\n", append(files, dir+file, s.read("../../bench/clip/"+dir+file))
		}
		files = append(files, dir+"index.m3u8", finished(list), dir+"init.mp4", s.read("../../bench/clip/"+dir+"init.mp4"))
	}
	return s.add(name, files...)
}

// addRanges stores a film in one file, whose playlist has byte ranges, a gap and a discontinuity.
func (s *station) addRanges(name string) string {
	all := s.read("../../bench/clip/144p/init.mp4")
	list := fmt.Sprintf("#EXT-X-MAP:URI=\"all.mp4\",BYTERANGE=\"%d@0\"\n", len(all))
	for i, tag := range []string{"", "#EXT-X-GAP\n", "", "", "#EXT-X-DISCONTINUITY\n", ""} {
		segment := s.read(fmt.Sprint("../../bench/clip/144p/", i%4, ".m4s"))
		list, all = fmt.Sprintf("%s%s#EXTINF:2,\n#EXT-X-BYTERANGE:%d@%d\nall.mp4\n", list, tag, len(segment), len(all)), all+segment
	}
	return s.add(name, "film.m3u8", finished(list), "all.mp4", all)
}

// addTS stores a film in MPEG-TS whose audio has playlists of its own, in two languages.
func (s *station) addTS(name string) string {
	list := func(file string) string {
		segment := "#EXTINF:0.725,\n" + file + "\n"
		return finished(segment + "#EXT-X-DISCONTINUITY\n" + segment)
	}
	return s.add(name, "index.m3u8", `#EXTM3U
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="Français",LANGUAGE="fr",CHANNELS="2",URI="audio/fr.m3u8"
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="English",LANGUAGE="en",DEFAULT=YES,AUTOSELECT=YES,URI="audio/en.m3u8"
#EXT-X-STREAM-INF:BANDWIDTH=90000,AUDIO="a"
video.m3u8
`, "video.m3u8", list("v.ts"), "audio/fr.m3u8", list("../a.ts"), "audio/en.m3u8", list("../a.ts"),
		"v.ts", s.read("../../internal/format/mpegts/testdata/hlg-sei.ts"), "a.ts", s.read("../../internal/format/mpegts/testdata/aac.ts"))
}

// addAsset cuts an asset out of a live channel.
func (s *station) addAsset(name string) { s.addRecording(name, 2) }

// addRecording is addAsset for a channel with so many variants.
func (s *station) addRecording(name string, rungs int) {
	e, err := bench.NewEncoder(bench.EncoderOptions{Ingest: s.origin.Ingest(), Channel: "news", Rungs: rungs})
	s.must(err)
	start := time.Now()
	for range 10 {
		s.must(e.Step(s.Context()))
		time.Sleep(bench.ClipSegment)
	}
	_, err = s.origin.MakeAsset(s.Context(), origin.AssetRequest{Asset: name, Channel: "news", Start: start, End: start.Add(12 * time.Second)})
	s.must(err)
}

func (s *station) air(schedules map[string]string) {
	all := map[string]playout.Channel{}
	for name, schedule := range schedules {
		c := playout.Channel{Segment: 2 * time.Second, DVR: 10 * time.Minute}
		if name == "slow" { // its segments are too long for blocking reloads
			c = playout.Channel{Segment: 10 * time.Second}
		}
		for line := range strings.SplitSeq(schedule, ",") {
			e, err := playout.ParseEntry(line)
			s.must(err)
			c.Schedule = append(c.Schedule, e)
		}
		all[name] = c
	}
	s.must(s.playout.Configure(all))
	synctest.Wait()
}

// span returns the directory of a span of a channel, in seconds from now. Without an end it is open.
func span(channel string, seconds ...time.Duration) string {
	s := playlist.Span{Start: time.Now().Add(seconds[0] * time.Second)}
	if len(seconds) > 1 {
		s.End = time.Now().Add(seconds[1] * time.Second)
	}
	return "/live/" + channel + "/" + s.String() + "/"
}

// Players and caches get the same bytes and header fields for films from one release to the next.
func TestFilmResponsesMatchTheGoldenFile(t *testing.T) {
	golden(t, "films", "responses|weir_films", func(s *station) {
		version := s.addLadder("ladder", 3)
		list, segment := s.play("/vod/ladder/index.m3u8", 1)
		s.get(version+"index.m3u8", version+"poster.jpg", version+"thumbnails.vtt", version+"sheet.jpg", "/vod/ladder/thumbnails.vtt", "/vod/ladder/chapters.json")
		for _, target := range []string{"/vod/ladder/index.m3u8", list, segment, "/vod/ladder/poster.jpg", "/vod/ladder/thumbnails.vtt"} {
			s.variously(target)
		}
		s.addRanges("ranges")
		_, all := s.play("/vod/ranges/index.m3u8", 1)
		s.request(http.MethodGet, all, "Range", "bytes=131000-132000")
		ts := s.addTS("ts")
		s.play("/vod/ts/index.m3u8", 1)
		s.get("/vod/ladder", "/vod/ladder/", "/vod/ladder/90p/index.m3u8", "/vod/ladder/sheet.jpg", "/vod/ts/poster.jpg", version, version+"none.m3u8",
			version+"90p/9.m4s", list+"?_HLS_msn=99", "/vod/ladder/@20261226T120000Z/index.m3u8", "/vod/Ladder/index.m3u8", "/vod/none/index.m3u8",
			strings.Replace(ts, "/ts/", "/ladder/", 1)+"index.m3u8", strings.Replace(ts, "/ts/", "/none/", 1)+"v.ts")

		s.store.down.Store(true)
		s.get(segment, version+"index.m3u8")
		s.request(http.MethodHead, segment)
		s.store.down.Store(false)

		s.addLadder("ladder", 4)
		s.get("/vod/ladder/index.m3u8", list, segment)
		s.must(s.films.Remove(s.Context(), "ladder"))
		s.get("/vod/ladder/index.m3u8", "/vod/ladder/poster.jpg", list, segment)
		s.must(s.films.Remove(s.Context(), "ts"))
		s.addAsset("ts")
		s.get("/vod/ts/index.m3u8", "/vod/ts/none/index.m3u8", ts+"v.ts")
	})
}

// The same holds for scheduled channels, whose media are those of films and assets with other times.
func TestScheduleResponsesMatchTheGoldenFile(t *testing.T) {
	golden(t, "schedules", "weir_playout|weir_films_read", func(s *station) {
		s.addLadder("ladder", 4)
		s.addRanges("ranges")
		s.addTS("ts")
		s.addAsset("match")
		channels := map[string]string{"tv": "ladder,ranges,12:00:45 match", "ts": "ts", "slow": "ladder", "empty": "none"}
		s.air(channels)
		s.elapse(41 * time.Second)
		list, segment := s.play("/live/tv/index.m3u8", 3)
		s.play("/live/ts/index.m3u8", 7)
		s.get("/live/slow/index.m3u8")
		for _, target := range []string{"/live/tv/index.m3u8", list, segment} {
			s.variously(target)
		}
		status, _ := s.playout.Status("tv")
		for _, n := range []uint64{1, status.Last, status.Last + 3, status.Last + 2} {
			s.request(http.MethodGet, fmt.Sprint(list, "?_HLS_msn=", n), "Accept-Encoding", "gzip")
		}
		id, _, _ := strings.Cut(segment, "-")
		dir := strings.TrimSuffix(list, "index.m3u8")
		s.get(list+"?_HLS_msn=x", list+"?_HLS_part=1", list+"?_HLS_skip=YES", "/live/tv", "/live/tv/none/index.m3u8", "/live/tv/none/1.m4s", dir, dir+"iframes.m3u8", dir+"x/index.m3u8",
			dir+"init-x.mp4", segment+"x", id+"-1.m4s", id+"-99999999999.m4s", "/live/empty/index.m3u8", "/live/empty/main/index.m3u8", span("empty", -9)+"index.m3u8")

		past, _ := s.play(span("tv", -31, -19)+"index.m3u8", 99)
		s.variously(past)
		s.play(span("tv", -11)+"index.m3u8", 99)
		for _, dir := range []string{span("tv", -20, 20), span("tv", 60), span("tv", -3600), span("tv", -3600, -3000), span("tv", -90000, -10), span("slow", -20), "/live/tv/@x/"} {
			s.get(dir+"index.m3u8", dir+"160x90/index.m3u8")
		}
		s.get(span("tv", -200, -60)+"160x90/index.m3u8", span("tv", -9)+"none/index.m3u8", span("tv", -9)+"160x90/1.m4s", span("tv", -9))

		s.store.down.Store(true)
		s.get(s.follow("/live/slow/160x90/index.m3u8")[1])
		s.store.down.Store(false)

		channels["tv"], channels["ts"] = "ranges", "none"
		s.air(channels)
		s.elapse(24 * time.Second)
		s.get("/live/tv/index.m3u8", list, "/live/ts/index.m3u8", "/live/ts/audio-fr/index.m3u8", span("ts", -30, -8)+"audio-fr/index.m3u8", span("ts", -10, -8)+"index.m3u8")
		s.toPeer("/notes", "/journal/tv", "/journal/ts")
		s.must(s.films.Remove(s.Context(), "ladder"))
		s.get(segment)
		s.elapse(11 * time.Minute)
		s.get(segment, "/live/ts/audio-fr/index.m3u8", "/live/tv/subtitles-de/index.m3u8")
		s.playout.Dismiss()
		status, _ = s.playout.Status("tv")
		s.get(fmt.Sprint(list, "?_HLS_msn=", status.Last+1))
	})
}
