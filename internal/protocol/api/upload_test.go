package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// limitedOrigin is an origin below the path /weir of a proxy that limits bodies.
type limitedOrigin struct {
	limit, size int64

	mu       sync.Mutex
	source   []byte
	requests int
}

func (o *limitedOrigin) job() Job {
	j := Job{Film: "film", State: JobUploading, Size: o.size, Received: int64(len(o.source))}
	if j.Received == j.Size {
		j.State = JobQueued
	}
	return j
}

func (o *limitedOrigin) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.requests++
	body, _ := io.ReadAll(r.Body)
	switch {
	case r.ContentLength > o.limit:
		http.Error(w, "<html>", http.StatusRequestEntityTooLarge)
	case r.URL.Path != "/weir/api/v1/jobs/film/source" || r.URL.Query().Get("offset") != strconv.Itoa(len(o.source)):
		http.NotFound(w, r)
	default:
		o.source = append(o.source, body...)
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(o.job())
	}
}

// A file arrives whole through a proxy whatever its limit is, and takes one request where there is none.
func TestAnUploadAdaptsToTheLimitOfAProxy(t *testing.T) {
	file := make([]byte, 9<<20+5)
	_, _ = rand.NewChaCha8([32]byte{}).Read(file)
	f := func(limit int64, requests int, problem string) {
		t.Helper()
		o := &limitedOrigin{limit: limit, size: int64(len(file))}
		proxy := httptest.NewServer(o)
		defer proxy.Close()
		c, err := New(Options{URL: proxy.URL + "/weir/", SubPath: true})
		if err != nil {
			t.Fatal(err)
		}
		for tries := 0; tries < 20 && o.job().State == JobUploading; tries++ {
			_, err = c.Upload(t.Context(), o.job(), bytes.NewReader(file[len(o.source):]))
			if e, ok := errors.AsType[*Error](err); ok && e.Reason == ReasonProxyLimit {
				break
			}
		}
		if problem != "" && (err == nil || !strings.Contains(err.Error(), problem)) || problem == "" && !bytes.Equal(o.source, file) {
			t.Errorf("limit %d: %d bytes have arrived: %v", limit, len(o.source), err)
		}
		if o.requests != requests {
			t.Errorf("limit %d: %d requests, want %d", limit, o.requests, requests)
		}
	}
	f(10<<20, 1, "")
	f(1<<20, 2+10, "")
	f(300_000, 3+37, "")
	f(1000, 8, "client_max_body_size")
}
