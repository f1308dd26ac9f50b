package node

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"weir/bench"
	"weir/bench/fixture/s3server"
	"weir/bench/tier"
	"weir/internal/format/dash"
	"weir/internal/media"
	"weir/internal/protocol/api"
	"weir/internal/protocol/progressive"
	"weir/node/config"
)

// A crawler requests all that viewers can reach of some titles, and looks for the samples in it that it has seen in the clear.
type crawler struct {
	*testing.T
	samples [][]byte
	known   map[string]bool
	learns  bool // the titles are still clear
}

func newCrawler(t *testing.T) *crawler { return &crawler{T: t, known: map[string]bool{}} }

// learn notes the end of the last samples in a clear file. It takes more than the 159 bytes in a row that cbcs can leave as they are.
func (w *crawler) learn(body []byte) {
	if at := bytes.LastIndex(body, []byte("mdat")); at >= 0 && !subtitles.Match(body) {
		w.samples = append(w.samples, body[max(0, len(body)-400):])
	}
}

// get returns the status of a path, and as much of its body as has to be there at once.
func (w *crawler) get(n *running, path string) (int, []byte) {
	w.Helper()
	ctx, cancel := context.WithTimeout(w.Context(), ample)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Addrs().Viewers+path, nil)
	if err != nil {
		w.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		w.Fatal(err)
	}
	defer resp.Body.Close()
	limit := int64(1 << 30)
	if strings.HasSuffix(path, progressive.Stream) {
		limit = 3 * 188
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, limit))
	if err != nil {
		w.Fatalf("%s: %v", path, err)
	}
	return resp.StatusCode, body
}

func (w *crawler) isClear(body []byte) bool {
	return len(body) > 376 && body[0] == 0x47 && body[188] == 0x47 && body[376] == 0x47 ||
		slices.ContainsFunc(w.samples, func(s []byte) bool { return bytes.Contains(body, s) })
}

var subtitles = regexp.MustCompile(`mdat\x00\x00..vtt[ce]`)
var uriIn = regexp.MustCompile(`(?m)^([^#\s]+)$|URI="([^"]+)"`)
var pathInOffer = regexp.MustCompile(`"path":"([^"]+)"()`)

// walk requests the paths that it knows and all that they lead to. It returns those with clear media, and those with other media.
func (w *crawler) walk(n *running, roots ...string) (clear, encrypted []string) {
	w.Helper()
	for _, p := range roots {
		w.known[p] = true
	}
	for todo := slices.Sorted(maps.Keys(w.known)); len(todo) > 0; todo = todo[1:] {
		p := todo[0]
		status, body := w.get(n, p)
		if w.learns {
			w.learn(body)
		}
		find := pathInOffer
		switch {
		case w.isClear(body):
			clear = append(clear, p)
			continue
		case status != http.StatusOK:
			continue
		case bytes.HasPrefix(body, []byte("#EXTM3U")):
			find = uriIn
			body = regexp.MustCompile(`#EXT-X-PRELOAD-HINT.*`).ReplaceAll(body, nil) // that request would wait
		case bytes.HasPrefix(body, []byte("<?xml")):
			find, body = uriIn, []byte(strings.Join(w.namesIn(body), "\n"))
		case !strings.HasSuffix(p, ".json"):
			if _, scheme, _ := media.CutMark(path.Base(p)); scheme != media.Clear && len(body) > 2048 {
				encrypted = append(encrypted, p)
			}
			continue
		}
		for _, m := range find.FindAllStringSubmatch(string(body), -1) {
			if next := resolve(w.T, p, m[1]+m[2]); strings.HasPrefix(next, "/") && !w.known[next] {
				w.known[next], todo = true, append(todo, next)
			}
		}
	}
	return clear, encrypted
}

// namesIn returns the init segments and the segments of an MPD.
func (w *crawler) namesIn(text []byte) (names []string) {
	w.Helper()
	m, err := dash.Read(text)
	if err != nil {
		w.Fatal(err)
	}
	for _, p := range m.Periods {
		for _, r := range p.Representations {
			names = append(names, r.InitURL())
			segments, _ := r.Segments(10)
			for _, s := range segments {
				names = append(names, s.URL)
			}
		}
	}
	return names
}

// grows requests the newest segment of video in the MPD of a channel, and then the next while it grows, under both its names.
func (w *crawler) grows(n *running, dir string) {
	w.Helper()
	_, text := w.get(n, dir+"index.mpd")
	m, err := dash.Read(text)
	if err != nil {
		w.Fatal(err)
	}
	last, _ := m.Periods[len(m.Periods)-1].Representations[0].Segments(1)
	clear, _, _ := media.CutMark(path.Base(last[0].URL))
	for _, number := range []uint64{last[0].Number, last[0].Number + 1} {
		name := strings.Replace(clear, fmt.Sprint("-", last[0].Number, "."), fmt.Sprint("-", number, "."), 1)
		if status, _ := w.get(n, dir+path.Join(path.Dir(last[0].URL), name)); status != http.StatusForbidden && status != http.StatusNotFound {
			w.Errorf("%s is %d", name, status)
		}
		p := dir + strings.Replace(last[0].URL, fmt.Sprint("-", last[0].Number, "."), fmt.Sprint("-", number, "."), 1)
		if status, body := w.get(n, p); status != http.StatusOK || bytes.Count(body, []byte("senc")) < bytes.Count(body, []byte("mfhd")) {
			w.Errorf("%s is %d, or clear", p, status)
		}
	}
}

// spellings returns the ways in which players and proxies write a path.
func spellings(p string) []string {
	dir, name := path.Split(p)
	area, rest, _ := strings.Cut(p[1:], "/")
	return []string{"/" + p, p + "?_HLS_skip=YES", p + "?x=1", p + ";x", p + "/", dir + "./" + name, dir + "/" + name, dir + "x/../" + name,
		fmt.Sprintf("/%s/%%%02x%s", area, rest[0], rest[1:]), fmt.Sprintf("%s%%%02X%s", dir, name[0], name[1:]), strings.ToUpper(p),
		"/" + area + "/" + strings.ToUpper(rest[:1]) + rest[1:], strings.TrimSuffix(dir, "/") + "%2F" + name,
		strings.TrimSuffix(p, path.Ext(p)) + ".vtt", strings.TrimSuffix(p, path.Ext(p)) + ".jpg", dir + "wvtt-0-" + name}
}

// storeFolder stores a video whose segments have an extension, and returns the directory of its version. With variants,
// its index is a multivariant playlist.
func (s *pairSite) storeFolder(name, ext string, variants ...string) string {
	s.t.Helper()
	folder, list := fstest.MapFS{}, "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:2\n#EXT-X-MAP:URI=\"init.mp4\"\n"
	for _, file := range []string{"init.mp4", "0.m4s", "1.m4s"} {
		data, err := os.ReadFile("../bench/clip/144p/" + file)
		if err != nil {
			s.t.Fatal(err)
		}
		if file != "init.mp4" {
			file = strings.Replace(file, ".m4s", ext, 1)
			list += "#EXTINF:2,\n" + file + "\n"
		}
		folder[file] = &fstest.MapFile{Data: data}
	}
	folder["index.m3u8"] = &fstest.MapFile{Data: []byte(list + "#EXT-X-ENDLIST\n")}
	index := "#EXTM3U\n"
	for _, file := range variants {
		folder[file], index = folder["index.m3u8"], index+"#EXT-X-STREAM-INF:BANDWIDTH=200000,CODECS=\"avc1.42c00c\",RESOLUTION=256x144\n"+file+"\n"
	}
	if len(variants) > 0 {
		folder["index.m3u8"] = &fstest.MapFile{Data: []byte(index)}
	}
	info, err := s.origin.Components().Videos.Add(s.t.Context(), name, folder, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return info.Path()
}

func (o operator) encrypt(kind, name, scheme string) api.Encryption {
	o.t.Helper()
	e, err := o.SetEncryption(o.t.Context(), kind, name, scheme)
	if err != nil {
		o.t.Fatal(err)
	}
	return e
}

// A viewer has learned every URL of a channel, its past, an asset, videos and a schedule while they were clear, and edges have
// cached them. The operator encrypts the channel and the videos, and purges nothing. None of those URLs, in any spelling, and
// none that the new playlists lead to, has a clear sample: at the origin, at the edges, and at one that was down meanwhile.
func TestNoURLOfAProtectedTitleHasAClearSample(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, scheme := range []string{"cbcs", "cenc", "cbcs-cenc", "aes-128"} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			s, ctx, w := loneSite(t), t.Context(), newCrawler(t)
			s.storeClip("free", 2)
			s.operated("channels: {defaults: {dvr: 1h}}")
			began := time.Now()
			feed, err := bench.NewChunkFeed(bench.ChunkOptions{Ingest: client(t, s.Addrs().Ingest), Channel: "news", Clock: new(bench.Clock)})
			if err == nil {
				defer feed.Kill()
				err = feed.Step(ctx, 5*time.Second)
			}
			if err != nil {
				t.Fatal(err)
			}
			feeding, stop := context.WithCancel(ctx)
			var fed sync.WaitGroup
			defer fed.Wait()
			defer stop()
			fed.Go(func() { _ = feed.Step(feeding, time.Hour) }) // segments stop growing if it fails
			episode := s.storeFolder("pilot", ".m4s")
			if _, err := s.EditListing(ctx, "film", "pilot", api.Listing{FactChanges: api.FactChanges{Series: new("Dragons")}}); err != nil {
				t.Fatal(err)
			}
			s.storeFolder("subtitled", ".m4s", "video.m3u8")
			if _, err := s.SetSubtitles(ctx, "subtitled", "en", []byte("WEBVTT\n\n00:00.000 --> 00:03.000\nHello\n"), ""); err != nil {
				t.Fatal(err)
			}
			replaced := s.storeFolder("sintel", ".mp4")
			defer s.origin.Components().Videos.Hold("sintel", path.Base(replaced))()
			s.storeFolder("sintel", ".m4s")
			odd := s.storeFolder("odd", ".jpg")
			s.schedule("cinema", "0", "sintel", "free")
			eventually(t, "the schedule is on air", func() bool { status, _ := s.view("/live/cinema/index.m3u8"); return status == http.StatusOK })
			for _, name := range []string{"bulletin", "removed"} {
				if _, err := s.MakeAsset(ctx, api.AssetRequest{Asset: name, Channel: "news"}); err != nil {
					t.Fatal(err)
				}
			}

			var edges []*running
			for i := range 2 {
				c := edgeConfig("http://" + s.Addrs().Viewers)
				c.Name, c.Cluster.Secret = fmt.Sprint("edge", i+1), "cluster-secret-16"
				if i > 0 {
					c.Cluster.Join = []string{edges[0].Addrs().Gossip}
				}
				edges = append(edges, startEdge(t, c))
			}
			eventually(t, "the edges find each other", func() bool { return edges[0].core.Seat.Alive() == 2 && edges[1].core.Seat.Alive() == 2 })
			withDisk := edgeConfig("http://" + s.Addrs().Viewers)
			withDisk.Cache.Disk = config.Disk{Dir: filepath.Join(t.TempDir(), "cache"), Max: 256 * config.MiB}
			down := startEdge(t, withDisk)

			span := fmt.Sprintf("@%d-%d/", began.Unix()-60, time.Now().Unix()-1)
			titles := []string{"/live/news/", "/live/cinema/", "/vod/bulletin/", "/vod/sintel/", "/vod/odd/", "/vod/subtitled/", replaced}
			var roots []string
			for _, dir := range append(titles, "/vod/removed/", episode, "/live/news/"+span, "/live/cinema/"+span) {
				for _, file := range []string{"index.m3u8", "index.mpd", progressive.Stream, progressive.File, progressive.StreamOffer, progressive.FileOffer} {
					roots = append(roots, dir+file)
				}
			}
			w.learns = true
			before, _ := w.walk(s.running, roots...)
			for _, n := range []*running{edges[0], edges[1], down, down} {
				found, _ := w.walk(n)
				before = append(before, found...)
			}
			for _, kind := range slices.Concat(titles, []string{`/vod/removed/`, episode, `news/index\.ts`, `@.*index\.ts`, `bulletin/video\.mp4`, `sintel/video\.mp4`, progressive.Whole,
				`weir-\d+-\d+\.ts`, `news/.*\.p\d+\.m4s`, `\.jpg`}) {
				if !slices.ContainsFunc(before, regexp.MustCompile(kind).MatchString) {
					t.Errorf("the walk has found no clear %s before the change", kind)
				}
			}
			w.learns = false
			last := before[slices.IndexFunc(before, func(p string) bool { return strings.HasPrefix(p, odd) && strings.HasSuffix(p, ".jpg") })]
			const free = "/vod/free/index.m3u8"
			play(t, "http://"+down.Addrs().Viewers+free)
			play(t, "http://"+down.Addrs().Viewers+free)
			down.end(t)

			if err := s.origin.Components().Origin.RemoveAssetByID("removed", ""); err != nil {
				t.Fatal(err)
			}
			if err := s.origin.Components().Videos.Remove(ctx, "pilot"); err != nil {
				t.Fatal(err)
			}
			s.encrypt("series", "Dragons", scheme)
			s.encrypt("videos", "subtitled", scheme)
			s.encrypt("channels", "news", scheme)
			s.encrypt("videos", "sintel", scheme)
			s.encrypt("videos", "odd", scheme)
			for _, p := range slices.Compact(slices.Sorted(slices.Values(before))) {
				if _, seen := w.known[path.Dir(p)+"/"]; !seen || !strings.HasSuffix(p, ".m4s") {
					w.known[path.Dir(p)+"/"] = true
					for _, other := range spellings(p) {
						w.known[other] = true
					}
				}
			}
			check := func(what string, n *running) {
				t.Helper()
				clear, encrypted := w.walk(n)
				if len(clear) > 0 {
					t.Errorf("%s serves %d clear files, such as %q", what, len(clear), clear[:min(8, len(clear))])
				}
				for _, title := range titles {
					if !slices.ContainsFunc(encrypted, func(p string) bool { return strings.HasPrefix(p, title) }) {
						t.Errorf("%s serves no encrypted media of %s", what, title)
					}
				}
			}
			check("the origin", s.running)
			if !slices.ContainsFunc(slices.Collect(maps.Keys(w.known)), regexp.MustCompile(`subtitled/.*init-wvtt`).MatchString) {
				t.Error("the walk has found no subtitles for DASH")
			}
			if scheme != "aes-128" {
				w.grows(s.running, "/live/news/")
			}
			for _, e := range edges {
				eventually(t, "the edge has learned of the last change", func() bool { status, _ := w.get(e, last); return status == http.StatusForbidden })
				check(e.Name(), e)
			}
			down = startEdge(t, withDisk)
			check("the edge that was down", down)
			segments := play(t, "http://"+down.Addrs().Viewers+free)
			if !w.isClear([]byte(segments[0])) || down.counter(t, "weir_cache_disk_reads_total", "outcome", "hit") == 0 {
				t.Error("the schedule's other video is no longer clear by itself, or no longer on the edge's disk")
			}
			t.Logf("%d URLs, of which %d were clear", len(w.known), len(slices.Compact(slices.Sorted(slices.Values(before)))))
		})
	}
}

// An origin with an empty disk encrypts the past of a channel that it reads from the bucket.
func TestNoURLOfAnArchiveHasAClearSample(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	bucket, w, began := s3server.Start(t), newCrawler(t), time.Now()
	open := func(scheme string) *running {
		return startFilmOrigin(t, filmStore(t.TempDir(), bucket), "channels: {news: {dvr: 1m, archive: 10m, encryption: "+scheme+"}}")
	}
	recorder := open("none")
	feed, err := bench.NewChunkFeed(bench.ChunkOptions{Ingest: client(t, recorder.Addrs().Ingest), Channel: "news", Clock: new(bench.Clock)})
	if err != nil {
		t.Fatal(err)
	}
	defer feed.Kill()
	eventually(t, "the bucket has a part of the channel", func() bool {
		return feed.Step(t.Context(), time.Second) == nil && recorder.counter(t, "weir_archive_uploaded_bytes_total") > 0
	})
	span := fmt.Sprintf("/live/news/@%d-%d/", began.Unix()-60, time.Now().Unix()-1)
	w.learns = true
	reader := open("none")
	eventually(t, "another origin serves that in the clear", func() bool {
		clear, _ := w.walk(reader, span+"index.m3u8", span+"index.mpd", span+progressive.Stream, span+progressive.File, span+progressive.StreamOffer, span+progressive.FileOffer)
		return len(clear) > 0
	})
	w.learns = false
	for _, scheme := range []string{"cbcs", "cenc", "cbcs-cenc", "aes-128"} {
		if clear, encrypted := w.walk(open(scheme)); len(clear) > 0 || len(encrypted) == 0 {
			t.Errorf("%s: %q are clear, and %d files encrypted", scheme, clear, len(encrypted))
		}
	}
}

// An edge whose origin is another edge drops its clear copies too, and serves the channel again when that is no longer encrypted.
func TestAnEdgeBehindAnEdgeKeepsNoClearSample(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s, w := loneSite(t), newCrawler(t)
	s.operated("channels: {defaults: {dvr: 1h}}")
	pushClip(t, s.Addrs().Ingest, "", "news")
	s.getsScheme("/live/news", "none")
	c := edgeConfig("http://" + startEdge(t, edgeConfig("http://"+s.Addrs().Viewers)).Addrs().Viewers)
	c.Name = "edge2"
	outer := startEdge(t, c)
	for i, scheme := range []string{"none", "cbcs", "none"} {
		w.learns = i != 1
		s.encrypt("channels", "news", scheme)
		eventually(t, "the edge serves the channel with "+scheme, func() bool {
			clear, encrypted := w.walk(outer, "/live/news/index.m3u8")
			return (len(clear) > 0) == (scheme == "none") && (len(encrypted) > 0) == (scheme == "cbcs")
		})
	}
}
