package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/bench"
)

// An origin serves any path whose last part begins with a size in bytes, for a day. What is
// below /paced/ it sends over a second, as an encoder makes it, and counts who asks.
type origin struct {
	addr     string
	identity identity // which caches before it show

	mu    sync.Mutex
	asked map[string]int // guarded by mu; how often, by path
}

func newOrigin() (*origin, error) {
	id, err := newIdentity()
	if err != nil {
		return nil, err
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	o := &origin{addr: ln.Addr().String(), identity: id, asked: map[string]int{}}
	go func() { _ = http.Serve(ln, o) }()
	return o, nil
}

// fetches returns how often a path below /paced/ was asked for.
func (o *origin) fetches(path string) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.asked[path]
}

// ServeHTTP implements [http.Handler].
func (o *origin) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:]
	size, kind, _ := strings.Cut(name, ".")
	n, err := strconv.Atoi(size)
	if err != nil || n < 0 || n > 16<<20 {
		http.NotFound(w, r)
		return
	}
	h := w.Header()
	h.Set("Content-Type", map[string]string{"m3u8": "application/vnd.apple.mpegurl", "ts": "video/mp2t", "aac": "audio/aac"}[kind])
	h.Set("Priority", map[string]string{"m3u8": "u=1", "ts": "u=3", "aac": "u=2"}[kind]) // as weir's own origin says it
	h.Set("Cache-Control", "max-age=86400")
	h.Set("ETag", `"`+size+`"`)
	h.Set("Content-Length", size)
	switch {
	case kind == "m3u8":
		_, _ = io.WriteString(w, bench.Finished(n))
	case strings.HasPrefix(r.URL.Path, "/paced/"):
		o.mu.Lock()
		o.asked[r.URL.Path]++
		o.mu.Unlock()
		pace(w, make([]byte, n))
	default:
		_, _ = w.Write(make([]byte, n))
	}
}

// stock writes what the origin answers to each path into a file below dir, for a server without a cache.
func (o *origin) stock(dir string, paths []string) error {
	for _, path := range paths {
		if err := download("http://"+o.addr+path, filepath.Join(dir, path)); err != nil {
			return fmt.Errorf("fetch %s: %w", path, err)
		}
	}
	return nil
}

// pace sends body in pieces, of which the first goes out at once and the last after a second.
func pace(w http.ResponseWriter, body []byte) {
	const pieces = 50
	begin, rc := time.Now(), http.NewResponseController(w)
	for i := range pieces {
		time.Sleep(time.Until(begin.Add(time.Duration(i) * time.Second / (pieces - 1))))
		if _, err := w.Write(body[len(body)*i/pieces : len(body)*(i+1)/pieces]); err != nil || rc.Flush() != nil {
			return
		}
	}
}
