package relay

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// A cutter breaks a response off after some bytes.
type cutter struct {
	http.ResponseWriter
	left int
}

func (c *cutter) Write(p []byte) (int, error) {
	n, err := c.ResponseWriter.Write(p[:min(len(p), c.left)])
	c.left -= n
	if n < len(p) {
		_ = http.NewResponseController(c.ResponseWriter).Flush()
		panic(http.ErrAbortHandler)
	}
	return n, err
}

func TestRelayKeepsSecretsAndSurvivesCuts(t *testing.T) {
	const secret = "k9Zx71hush"
	content := make([]byte, 100_000)
	_, _ = rand.Read(content)
	var failFrom atomic.Int64
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var from int64
		_, _ = fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &from)
		switch {
		case r.Header.Get("Authorization") != secret || r.URL.RawQuery != secret:
			w.WriteHeader(http.StatusForbidden)
		case failFrom.Load() > 0 && from >= failFrom.Load() && from < failFrom.Load()+20000:
			w.WriteHeader(http.StatusBadGateway)
		default:
			http.ServeContent(&cutter{w, 20000}, r, "", time.Time{}, bytes.NewReader(content))
		}
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	// read fetches the file from byte 7 on, as FFmpeg does after a seek.
	read := func(f File) ([]byte, error) {
		address, size, stop, err := f.Open(t.Context())
		if err != nil {
			return nil, err
		}
		if strings.Contains(address, secret) || size != int64(len(content)) {
			t.Errorf("%s has %d bytes", address, size)
		}
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
		req.Header.Set("Range", "bytes=7-")
		res, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		got, _ := io.ReadAll(res.Body) // FFmpeg takes an error for the end
		return got, stop()
	}
	far := File{URL: server.URL + "/file?" + secret, Header: http.Header{"Authorization": {secret}}, Client: server.Client()}
	if got, err := read(far); err != nil || !bytes.Equal(got, content[7:]) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	fails := func(f File, why string) {
		t.Helper()
		if _, err := read(f); err == nil || !strings.Contains(err.Error(), why) || strings.Contains(err.Error(), secret) {
			t.Errorf("%v, want %s", err, why)
		}
	}
	failFrom.Store(15000)
	fails(far, "502 Bad Gateway")
	fails(File{URL: far.URL, Client: far.Client}, "403 Forbidden")
	fails(File{URL: far.URL}, "certificate")
}
