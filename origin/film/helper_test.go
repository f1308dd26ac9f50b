package film

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

var errOutage = errors.New("connection refused")

// A faultyStore is one origin's way to a store. It counts requests, and fails or holds those that a test says.
type faultyStore struct {
	blob.Store
	fault    atomic.Pointer[func(ctx context.Context, op, key string) error]
	requests atomic.Int64
	files    atomic.Int64 // of films, that were put
}

func via(s blob.Store) *faultyStore { return &faultyStore{Store: s} }

func (s *faultyStore) fail(f func(ctx context.Context, op, key string) error) { s.fault.Store(&f) }
func (s *faultyStore) heal()                                                  { s.fault.Store(nil) }

func (s *faultyStore) ask(ctx context.Context, op, key string) error {
	s.requests.Add(1)
	if f := s.fault.Load(); f != nil {
		return (*f)(ctx, op, key)
	}
	return nil
}

func (s *faultyStore) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	if err := s.ask(ctx, "put", key); err != nil {
		return err
	}
	err := s.Store.Put(ctx, key, r, size)
	if err == nil && strings.HasPrefix(key, filesPrefix) {
		s.files.Add(1)
	}
	return err
}

func (s *faultyStore) Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error) {
	if err := s.ask(ctx, "get", key); err != nil {
		return nil, err
	}
	return s.Store.Get(ctx, key, off, n)
}

func (s *faultyStore) Delete(ctx context.Context, key string) error {
	if err := s.ask(ctx, "delete", key); err != nil {
		return err
	}
	return s.Store.Delete(ctx, key)
}

func (s *faultyStore) List(ctx context.Context, prefix, after string) iter.Seq2[blob.Info, error] {
	if err := s.ask(ctx, "list", prefix); err != nil {
		return func(yield func(blob.Info, error) bool) { yield(blob.Info{}, err) }
	}
	return s.Store.List(ctx, prefix, after)
}

func refuse(context.Context, string, string) error { return errOutage }

func hang(ctx context.Context, _, _ string) error {
	<-ctx.Done()
	return ctx.Err()
}

// after returns a fault that lets n requests through, and fails all later ones.
func after(n int64, err error) func(context.Context, string, string) error {
	var count atomic.Int64
	return func(context.Context, string, string) error {
		nth := count.Add(1)
		if nth > n {
			return err
		}
		return nil
	}
}

func keysOf(t testing.TB, s blob.Store, prefix string) (keys []string) {
	t.Helper()
	for object, err := range s.List(context.Background(), prefix, "") {
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, object.Key)
	}
	return keys
}

// flip changes one byte of an object.
func flip(t *testing.T, s blob.Store, key string, at int) {
	t.Helper()
	p, err := blob.ReadAll(t.Context(), s, key, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	p[(at+len(p))%len(p)] ^= 1
	if err := writeObject(t.Context(), s, key, p); err != nil {
		t.Fatal(err)
	}
}

// folderOf returns a film in segments of ten minutes, which are random bytes under a remote key.
func folderOf(seed byte, segments, bytes int) fstest.MapFS {
	folder := fstest.MapFS{"master.m3u8": {Data: []byte("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1000,RESOLUTION=160x90\nv/index.m3u8\n")}}
	var list strings.Builder
	list.WriteString("#EXTM3U\n#EXT-X-TARGETDURATION:600\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n")
	random := rand.NewChaCha8([32]byte{seed})
	for i := range segments {
		p := make([]byte, bytes)
		_, _ = random.Read(p)
		folder[fmt.Sprintf("v/%d.ts", i)] = &fstest.MapFile{Data: p}
		fmt.Fprintf(&list, "#EXTINF:600,\n%d.ts\n", i)
	}
	folder["v/index.m3u8"] = &fstest.MapFile{Data: []byte(list.String() + "#EXT-X-ENDLIST\n")}
	return folder
}

// short returns a film of an hour, in eight files.
func short(seed byte) fstest.MapFS { return folderOf(seed, 6, 160) }

// A site is an origin with the asset "match", and a library that runs.
type site struct {
	*Library
	t       *testing.T
	viewers web.Handler
	stop    func()
}

// newSite has to be called in a bubble of synctest.
func newSite(t *testing.T, o Options) *site {
	t.Helper()
	o.Assets = func() []string { return []string{"match"} }
	l, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = l.Run(ctx) })
	s := &site{Library: l, t: t, stop: func() { cancel(); running.Wait() }}
	t.Cleanup(s.stop)
	s.viewers = l.Viewers(web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		if req.Path == "/vod/match/index.m3u8" {
			return web.Text(http.StatusOK, "asset"), nil
		}
		resp := response.NotFound("no_such_asset", "no such asset", response.Soon)
		if strings.HasPrefix(req.Path, "/vod/match/") {
			resp.Header.Add("Cache-Tag", "weir-channel-news")
		}
		return resp, nil
	}))
	synctest.Wait()
	return s
}

func (s *site) add(name string, folder fstest.MapFS) Info {
	s.t.Helper()
	info, err := s.Add(s.t.Context(), name, folder, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return info
}

func (s *site) remove(name string) {
	s.t.Helper()
	if err := s.Remove(s.t.Context(), name); err != nil {
		s.t.Fatal(err)
	}
}

// settleConflict restores or discards the change of a film that has lost.
func (s *site) settleConflict(name string, restore bool) {
	s.t.Helper()
	all, err := records.Conflicts(s.t.Context(), s.opts.Records)
	i := slices.IndexFunc(all, func(c records.Conflict) bool { return c.Lost.Key == name })
	if err != nil || i < 0 {
		s.t.Fatalf("conflicts: %+v, %v", all, err)
	}
	if err := records.Settle(s.t.Context(), s.opts.Records, all[i].ID, restore); err != nil {
		s.t.Fatal(err)
	}
}

type answer struct {
	*web.Response
	text string
	cut  error
}

func (s *site) get(path string, header ...string) (a answer) {
	resp, err := s.viewers.Serve(s.t.Context(), &web.Request{Method: http.MethodGet, Path: path, Header: web.NewHeader(header...)})
	if err != nil {
		resp = web.ErrorResponse(err)
	}
	defer resp.Close()
	var text strings.Builder
	if resp.Body != nil {
		_, a.cut = web.Copy(s.t.Context(), &text, resp.Body, 0)
	}
	a.Response, a.text = resp, text.String()
	return a
}

func (s *site) answers(status int, paths ...string) {
	s.t.Helper()
	for _, path := range paths {
		if a := s.get(path); a.Status != status || a.cut != nil {
			s.t.Errorf("%s: %d %.100q %v, want %d", path, a.Status, a.text, a.cut, status)
		}
	}
}

// plays follows a multivariant playlist as a player does, and compares the segments with those of a folder.
func (s *site) plays(path string, folder fstest.MapFS) {
	s.t.Helper()
	below := func(path string) (paths []string) {
		s.t.Helper()
		a := s.get(path)
		if a.Status != http.StatusOK {
			s.t.Fatalf("%s: %d %s", path, a.Status, a.text)
		}
		for line := range strings.Lines(a.text) {
			if line[0] != '#' {
				u, _ := (&url.URL{Path: path}).Parse(strings.TrimSpace(line))
				paths = append(paths, u.Path)
			}
		}
		return paths
	}
	segments := below(below(path)[0])
	for i, path := range segments {
		if a := s.get(path); a.cut != nil || a.text != string(folder[fmt.Sprintf("v/%d.ts", i)].Data) {
			s.t.Fatalf("%s: %d, %d bytes, %v", path, a.Status, len(a.text), a.cut)
		}
	}
	if len(segments) == 0 {
		s.t.Fatal("no segments")
	}
}

// warns checks that there is a warning with these words, or none at all for "".
func (s *site) warns(words string) {
	s.t.Helper()
	if all := strings.Join(s.Warnings().Texts(), "\n"); !strings.Contains(all, words) || words == "" && all != "" {
		s.t.Errorf("warnings %q, want %q", all, words)
	}
}

const filmPath = "/vod/film/index.m3u8"

// elapse lets time pass, and all happen that is due at its end.
func elapse(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}
