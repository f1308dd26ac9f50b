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
	"testing"
	"testing/fstest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/cmd/weir/config"
	"weir/internal/api"
	"weir/internal/media"
	"weir/internal/progressive"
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
	if at := bytes.LastIndex(body, []byte("mdat")); at >= 0 {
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

// spellings returns the ways in which players and proxies write a path.
func spellings(p string) []string {
	dir, name := path.Split(p)
	area, rest, _ := strings.Cut(p[1:], "/")
	return []string{"/" + p, p + "?_HLS_skip=YES", p + "?x=1", p + ";x", p + "/", dir + "./" + name, dir + "/" + name, dir + "x/../" + name,
		fmt.Sprintf("/%s/%%%02x%s", area, rest[0], rest[1:]), fmt.Sprintf("%s%%%02X%s", dir, name[0], name[1:]), strings.ToUpper(p),
		"/" + area + "/" + strings.ToUpper(rest[:1]) + rest[1:], strings.TrimSuffix(dir, "/") + "%2F" + name,
		strings.TrimSuffix(p, path.Ext(p)) + ".vtt", strings.TrimSuffix(p, path.Ext(p)) + ".jpg"}
}

// storeFolder stores a video whose segments have an extension, and returns the directory of its version.
func (s *pairSite) storeFolder(name, ext string) string {
	s.t.Helper()
	folder, list := fstest.MapFS{}, "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:2\n#EXT-X-MAP:URI=\"init.mp4\"\n"
	for _, file := range []string{"init.mp4", "0.m4s", "1.m4s"} {
		data, err := os.ReadFile("../../../bench/clip/144p/" + file)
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
	info, err := s.origin.films.library.Add(s.t.Context(), name, folder, nil)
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
	for _, scheme := range []string{"cbcs", "aes-128"} {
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
			replaced := s.storeFolder("sintel", ".mp4")
			defer s.origin.films.library.Hold("sintel", path.Base(replaced))()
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
			eventually(t, "the edges find each other", func() bool { return edges[0].edge.cluster.Alive() == 2 && edges[1].edge.cluster.Alive() == 2 })
			withDisk := edgeConfig("http://" + s.Addrs().Viewers)
			withDisk.Cache.Disk = config.Disk{Dir: filepath.Join(t.TempDir(), "cache"), Max: 256 * config.MiB}
			down := startEdge(t, withDisk)

			span := fmt.Sprintf("@%d-%d/", began.Unix()-60, time.Now().Unix()-1)
			titles := []string{"/live/news/", "/live/cinema/", "/vod/bulletin/", "/vod/sintel/", "/vod/odd/", replaced}
			var roots []string
			for _, dir := range append(titles, "/vod/removed/", "/live/news/"+span, "/live/cinema/"+span) {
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
			for _, kind := range slices.Concat(titles, []string{`/vod/removed/`, `news/index\.ts`, `@.*index\.ts`, `bulletin/video\.mp4`, `sintel/video\.mp4`, progressive.Whole,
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

			if err := s.origin.origin.RemoveAsset("removed"); err != nil {
				t.Fatal(err)
			}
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
