package node

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"weir/bench/fixture/s3server"
	"weir/bench/tier"
	"weir/internal/storage/blob"
	"weir/node/config"
	"weir/origin/film"
)

// filmFolder returns a film of three segments, which are random bytes under a remote key.
func filmFolder(seed, bytes int) (folder fstest.MapFS, segments []string) {
	folder = fstest.MapFS{}
	list := "#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n"
	random := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)})
	for i := range 3 {
		p, name := make([]byte, bytes), fmt.Sprintf("Brücke (%d) 100%%.ts", i)
		_, _ = random.Read(p)
		folder[name], segments = &fstest.MapFile{Data: p}, append(segments, string(p))
		list += "#EXTINF:4,\n" + name + "\n"
	}
	folder["index.m3u8"] = &fstest.MapFile{Data: []byte(list + "#EXT-X-ENDLIST\n")}
	return folder, segments
}

// filmsIn returns the library in the store.dir of an origin.
func filmsIn(t testing.TB, dir string) *film.Library {
	t.Helper()
	disk, err := blob.NewDisk(blob.DiskOptions{Dir: filepath.Join(dir, "objects")})
	if err != nil {
		t.Fatal(err)
	}
	l, err := film.New(film.Options{Store: disk, Exclusive: true})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func storeFilm(t testing.TB, l *film.Library, name string, seed, bytes int) (film.Info, []string) {
	t.Helper()
	folder, segments := filmFolder(seed, bytes)
	info, err := l.Add(t.Context(), name, folder, nil)
	if err != nil {
		t.Fatal(err)
	}
	return info, segments
}

// startFilmOrigin starts an origin with further lines of config.
func startFilmOrigin(t testing.TB, lines ...string) *running {
	t.Helper()
	file := filepath.Join(t.TempDir(), "origin.yaml")
	lines = append(lines, "listen: 127.0.0.1:0", "ingest: {listen: 127.0.0.1:0}", "admin: {listen: 127.0.0.1:0}", "encoder: {hardware: off}", "drain: {delay: 0s}")
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	c, _, err := config.LoadOrigin(file)
	if err != nil {
		t.Fatal(err)
	}
	c.Admin.Token = adminToken
	return startOrigin(t, c)
}

// filmStore returns the config of a store; "" and nil leave the disk and the bucket out.
func filmStore(dir string, bucket *s3server.Server) string {
	line := "store: {memory: 64MiB"
	if dir != "" {
		line += ", keep_free: 16MiB, dir: " + dir
	}
	if bucket != nil {
		line += ", s3: " + bucket.Config()
	}
	return line + "}"
}

func (r *running) filmURL(name string) string {
	return "http://" + r.Addrs().Viewers + "/vod/" + name + "/index.m3u8"
}

func (r *running) playsFilm(t *testing.T, name string, want []string) {
	t.Helper()
	if !slices.Equal(play(t, r.filmURL(name)), want) {
		t.Fatalf("film %s has other segments", name)
	}
}

func (r *running) filmIs(status int, name string) func() bool {
	return func() bool {
		got, _, _ := try("GET", r.filmURL(name))
		return got == status
	}
}

func (r *running) end(t *testing.T) {
	t.Helper()
	r.stop()
	if err := r.wait(t); err != nil {
		t.Fatal(err)
	}
}

// An edge's viewer gets a film whole or an error, and watches the old film on when it has been replaced.
func TestAFilmThroughAnEdge(t *testing.T) {
	dir := t.TempDir()
	old, oldSegments := storeFilm(t, filmsIn(t, dir), "film", 1, 300_000)
	_, segments := storeFilm(t, filmsIn(t, dir), "film", 2, 300_000)
	bad, _ := storeFilm(t, filmsIn(t, dir), "bad", 3, 300_000)
	for i, at := range []int{299_999, 0} {
		file := filepath.Join(dir, "objects/films/bad", bad.Version, fmt.Sprintf("Brücke (%d) 100%%.ts", i))
		p, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		p[at]++
		if err := os.WriteFile(file, p, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	o := startFilmOrigin(t, filmStore(dir, nil))
	eventually(t, "the origin has read its films", o.filmIs(200, "film"))
	e := startEdge(t, edgeConfig("http://"+o.Addrs().Viewers))
	e.playsFilm(t, "film", segments)
	e.playsFilm(t, "film/"+old.Version, oldSegments)
	if status, body, err := try("GET", "http://"+o.Addrs().Viewers+bad.Path()+"Br%C3%BCcke%20(0)%20100%25.ts"); err == nil {
		t.Errorf("damage at the end of a file is delivered: %d, %d bytes", status, len(body))
	}
	for _, n := range []*running{o, e} {
		base := "http://" + n.Addrs().Viewers
		if status, body := ask(t, "GET", base+bad.Path()+"Br%C3%BCcke%20(1)%20100%25.ts"); status != 503 {
			t.Errorf("damage is delivered: %d, %d bytes", status, len(body))
		}
		if status, body := ask(t, "GET", base+old.Path()+"Br%C3%BCcke%20(1)%20100%25.ts", "Range", "bytes=131000-131999"); status != 206 || body != oldSegments[1][131000:132000] {
			t.Errorf("a range: %d, %d bytes", status, len(body))
		}
	}
	if _, ready := ask(t, "GET", "http://"+o.Addrs().Admin+"/-/ready"); !strings.Contains(ready, "damaged or missing in the videos bad") || o.counter(t, "weir_films") != 2 {
		t.Error(ready)
	}
}

func TestFilmsMoveIntoABucketThatOtherOriginsServe(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir, bucket := t.TempDir(), s3server.Start(t)
	_, segments := storeFilm(t, filmsIn(t, dir), "film", 1, 300_000)
	bucket.Kill()
	mover, other := startFilmOrigin(t, filmStore(dir, bucket)), startFilmOrigin(t, filmStore("", bucket))
	eventually(t, "the origin has read the films on its disk", mover.filmIs(200, "film"))
	mover.playsFilm(t, "film", segments)
	if !other.filmIs(503, "film")() {
		t.Error("a film is not 503 while the bucket is down")
	}
	bucket.Restart()
	eventually(t, "the other origin has the film", other.filmIs(200, "film"))
	mover.end(t)
	other.playsFilm(t, "film", segments)
	bucket.Kill()
	_, list := ask(t, "GET", other.filmURL("film"))
	if status, _ := ask(t, "GET", resolve(t, resolve(t, other.filmURL("film"), uris(list)[0]), "Br%C3%BCcke%20(1)%20100%25.ts")); status != 503 {
		t.Errorf("a segment is %d without the bucket", status)
	}
}

// startWithFilms starts an origin of a pair whose store.dir is "store" in the site's directory.
func (s *pairSite) startWithFilms() *running {
	s.write("peer.key", pairKey)
	n := startFilmOrigin(s.t, filmStore(filepath.Join(s.dir, "store"), nil),
		"peer: {listen: 127.0.0.1:0, origins: ["+strings.Join(s.origins, ", ")+"], key_file: "+filepath.Join(s.dir, "peer.key")+"}")
	s.target.Store(new(n.Addrs().Peers))
	return n
}

// The operator stops the other origin as soon as the new one is ready, and viewers play on.
func TestANewOriginIsReadyWhenItHasTheFilms(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	_, segments := storeFilm(t, filmsIn(t, filepath.Join(a.dir, "store")), "film", 1, 4_000_000)
	first := a.startWithFilms()
	a.delay.Store(int64(30 * time.Millisecond))
	second := b.startWithFilms()
	eventually(t, "the new origin is ready and in sync", func() bool {
		status, body := ask(t, "GET", "http://"+second.Addrs().Admin+"/-/ready")
		if status == http.StatusOK && second.counter(t, "weir_films_uncopied") > 0 {
			t.Fatalf("it is ready without the film: %s", body)
		}
		return status == http.StatusOK && strings.Contains(body, `"in_sync"`)
	})
	first.end(t)
	second.playsFilm(t, "film", segments)
}

func TestAFilmThatCannotBeCopiedIsAWarningOfAReadyOrigin(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	bad, _ := storeFilm(t, filmsIn(t, filepath.Join(a.dir, "store")), "bad", 1, 16)
	if err := os.Remove(filepath.Join(a.dir, "store/objects/films/bad", bad.Version, "Brücke (1) 100%.ts")); err != nil {
		t.Fatal(err)
	}
	a.startWithFilms()
	second := b.startWithFilms()
	eventually(t, "the new origin is ready, and says what it lacks", func() bool {
		status, body := ask(t, "GET", "http://"+second.Addrs().Admin+"/-/ready")
		return status == http.StatusOK && strings.Contains(body, `"catching_up"`) && strings.Contains(body, "cannot copy the films of the other origin: the newest version is missing of the videos bad,")
	})
}

func TestThePairCopiesFilmsAndRemovals(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	library := filmsIn(t, filepath.Join(a.dir, "store"))
	_, segments := storeFilm(t, library, "film", 1, 600_000)
	storeFilm(t, library, "gone", 2, 16)
	first, second := a.startWithFilms(), b.startWithFilms()
	eventually(t, "both films are copied", func() bool {
		return second.counter(t, "weir_films") == 2 && second.counter(t, "weir_films_uncopied") == 0
	})
	first.end(t)
	second.playsFilm(t, "film", segments)
	if err := library.Remove(t.Context(), "gone"); err != nil {
		t.Fatal(err)
	}
	a.startWithFilms()
	eventually(t, "the removal is copied", second.filmIs(410, "gone"))
}

// BenchmarkFilmFirstByte measures what a viewer on a new connection waits through an edge: for both playlists, and then
// the first byte of the first segment, of 2 MB. Uncached films are new to the edge and to the origin's memory.
//
//	go test ./node -run '^$' -bench FilmFirstByte -benchtime 30x
func BenchmarkFilmFirstByte(b *testing.B) {
	for _, place := range []string{"disk", "s3"} {
		for _, state := range []string{"cached", "uncached"} {
			b.Run(place+"/"+state, func(b *testing.B) {
				dir, films := b.TempDir(), 1
				if state == "uncached" {
					films = min(b.N, 100)
				}
				for i, library := 0, filmsIn(b, dir); i < films; i++ {
					storeFilm(b, library, fmt.Sprint("film-", i), i, 2_000_000)
				}
				store := filmStore(dir, nil)
				if place == "s3" {
					bucket := s3server.Start(b)
					mover := startFilmOrigin(b, filmStore(dir, bucket))
					eventually(b, "the films move", func() bool { return strings.Contains(mover.log.String(), "all videos have moved") })
					store = filmStore("", bucket)
				}
				e := startEdge(b, edgeConfig("http://"+startFilmOrigin(b, store).Addrs().Viewers))
				viewers := films
				if state == "cached" {
					viewers = b.N
					firstByte(b, e.filmURL("film-0"))
				}
				var waits []time.Duration
				for i := range viewers {
					waits = append(waits, firstByte(b, e.filmURL(fmt.Sprint("film-", i%films))))
				}
				slices.Sort(waits)
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(waits[viewers/2].Seconds()*1000, "median-ms")
				b.ReportMetric(waits[viewers-1].Seconds()*1000, "worst-ms")
			})
		}
	}
}

func firstByte(b *testing.B, url string) (wait time.Duration) {
	client, began := &http.Client{Transport: &http.Transport{}}, time.Now()
	defer client.CloseIdleConnections()
	for range 3 {
		resp, err := client.Get(url)
		if err != nil {
			b.Fatal(err)
		}
		_, err = io.ReadFull(resp.Body, make([]byte, 1))
		wait = time.Since(began)
		rest, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != 200 {
			b.Fatal(url, resp.Status, err)
		}
		if strings.HasSuffix(url, ".m3u8") {
			url = url[:strings.LastIndexByte(url, '/')+1] + uris("#" + string(rest))[0]
		}
	}
	return wait
}
