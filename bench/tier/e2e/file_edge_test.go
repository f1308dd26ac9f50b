package e2e

import (
	"bytes"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/fixture/testport"
)

// The files of a fileEdge.
const (
	smallFile = "/vod/small.m4s" // fits one frame of HTTP/2 and one record of TLS
	largeFile = "/vod/large.m4s" // takes many of both, and ends inside one
)

// A fileEdge is an edge that listens for TLS alone, before an origin of two files with known
// bytes. It needs no encoder and starts in a fraction of a second.
type fileEdge struct {
	*house
	address string            // of the TLS listener
	files   map[string][]byte // by path
	fetches atomic.Int64      // requests for files that reached the origin
}

func buildFileEdge(t *testing.T) *fileEdge {
	t.Helper()
	port := testport.Loopback(t, 2)
	admin := port()
	e := &fileEdge{
		house:   &house{t: t, dir: t.TempDir(), admin: map[string]string{"edge": "http://" + admin}, nodes: map[string]*process{}},
		address: port(),
		files:   map[string][]byte{smallFile: make([]byte, 2<<10), largeFile: make([]byte, 3<<20+17)},
	}
	random := rand.NewChaCha8([32]byte{})
	_, _ = random.Read(e.files[smallFile])
	_, _ = random.Read(e.files[largeFile])
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, ok := e.files[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		e.fetches.Add(1)
		w.Header().Set("Cache-Control", "max-age=3600")
		w.Header().Set("Content-Type", "video/mp4")
		w.Header().Set("ETag", `"1"`)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
	}))
	t.Cleanup(origin.Close)
	e.selfSigned("edge", "edge.example")
	e.run("edge", "edge", "--listen", "none", "--tls-listen", e.address, "--tls-cert", e.certificate(),
		"--tls-key", filepath.Join(e.dir, "edge.key"), "--origin", origin.URL, "--admin", admin)
	e.eventually(20*time.Second, "the edge", func() error { _, err := e.get(e.admin["edge"] + "/-/ready"); return err })
	return e
}

// certificate is the path of the edge's certificate.
func (e *fileEdge) certificate() string { return filepath.Join(e.dir, "edge.pem") }

// serves fails the test unless a new connection of HTTP/2 gets the file at path.
func (e *fileEdge) serves(t *testing.T, path string) {
	t.Helper()
	client := &http.Client{Timeout: patience(time.Second),
		Transport: &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer client.CloseIdleConnections()
	resp, err := client.Get("https://" + e.address + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.ProtoMajor != 2 || resp.StatusCode != http.StatusOK || !bytes.Equal(body, e.files[path]) {
		t.Fatalf("%s: %s %s, %d bytes, %v; want the file's %d over HTTP/2", path, resp.Proto, resp.Status, len(body), err, len(e.files[path]))
	}
}

// endsInOrder stops the edge by SIGTERM: a connection or a request that it failed to let go of
// shows as a slow end or an exit code.
func (e *fileEdge) endsInOrder(t *testing.T) {
	t.Helper()
	if code := e.nodes["edge"].end(15 * time.Second); code != 0 {
		t.Errorf("the edge ended with %d", code)
	}
}
