package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/fixture/s3server"
	"weir/internal/storage/blob"
	"weir/internal/storage/blob/blobtest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// environment returns a Getenv with these names and values, and nothing of the machine's.
func environment(pairs ...string) func(string) string {
	return func(name string) string {
		for pair := range slices.Chunk(pairs, 2) {
			if pair[0] == name {
				return pair[1]
			}
		}
		return ""
	}
}

// open returns the test server's bucket at an endpoint, with the server's keys unless o has an environment.
func open(t testing.TB, endpoint string, o Options) *Bucket {
	t.Helper()
	if o.Getenv == nil {
		o.Getenv = environment("AWS_ACCESS_KEY_ID", s3server.AccessKey, "AWS_SECRET_ACCESS_KEY", s3server.SecretKey)
	}
	if o.Bucket == "" {
		o.Bucket = s3server.Bucket
	}
	o.Endpoint = endpoint
	b, err := New(o)
	must(t, err)
	t.Cleanup(b.Close)
	return b
}

func put(b *Bucket, key string, data []byte) error {
	return b.Put(context.Background(), key, bytes.NewReader(data), int64(len(data)))
}

// says fails the test unless err has all the words, and no secret.
func says(t *testing.T, err error, words ...string) {
	t.Helper()
	text := fmt.Sprint(err)
	if err == nil || errors.Is(err, blob.ErrNotFound) || strings.Contains(text, s3server.SecretKey) ||
		slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) }) {
		t.Errorf("got the error %v, want one with %q", err, words)
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// intercept puts f between a bucket and the network.
func intercept(b *Bucket, f func(r *http.Request, next http.RoundTripper) (*http.Response, error)) {
	next := b.transport.next
	b.transport.next = roundTripFunc(func(r *http.Request) (*http.Response, error) { return f(r, next) })
}

func TestBucketConforms(t *testing.T) {
	t.Parallel()
	server, n := s3server.Start(t), 0
	blobtest.Conform(t, func(t *testing.T) blob.Store {
		n++
		return open(t, server.URL, Options{Prefix: fmt.Sprintf("/tv/%d/", n)})
	})
}

func TestAListHasManyPagesAndOnlyItsPrefix(t *testing.T) {
	t.Parallel()
	server := s3server.Start(t)
	b := open(t, server.URL, Options{Prefix: "tv"})
	must(t, errors.Join(put(open(t, server.URL, Options{Prefix: "tv2"}), "other", nil), put(b, "0", nil)))
	want := []string{"0"}
	for i := range pageSize + 5 {
		want = append(want, fmt.Sprintf("1%04d", i))
		must(t, os.Link(filepath.Join(server.Dir, "tv/0"), filepath.Join(server.Dir, "tv", want[i+1])))
	}
	_, err := b.client.PutObject(t.Context(), b.name, "tv/folder/", strings.NewReader(""), 0, "", "", minio.PutObjectOptions{DisableContentSha256: true})
	must(t, err)
	var got []string
	for info, err := range b.List(t.Context(), "", "") {
		must(t, err)
		got = append(got, info.Key)
	}
	if n := testutil.ToFloat64(b.metrics.requests.WithLabelValues("list", "ok")); !slices.Equal(got, want) || n != 2 {
		t.Errorf("%d objects in %v requests, want %d in 2", len(got), n, len(want))
	}
}

// A bit that flips on the way must not become part of a film.
func TestDamagedUploadsAreRefusedAndSentAgain(t *testing.T) {
	t.Parallel()
	b := open(t, s3server.Start(t).URL, Options{})
	damage := 0 // requests
	intercept(b, func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		if r.Method == http.MethodPut && r.ContentLength < 1000 && damage > 0 {
			damage--
			data, err := io.ReadAll(r.Body)
			must(t, err)
			data[0] ^= 1
			r.Body = io.NopCloser(bytes.NewReader(data))
		}
		return next.RoundTrip(r)
	})
	for _, size := range []int{100, partSize + 100} {
		data := make([]byte, size)
		damage = 1
		must(t, put(b, "a", data))
		if got, err := blob.ReadAll(t.Context(), b, "a", int64(size)); err != nil || !bytes.Equal(got, data) || damage != 0 {
			t.Errorf("%d bytes came back changed: %v", size, err)
		}
	}
	damage = tries
	says(t, put(b, "b", []byte("data")), "store s3://media/b", "damaged")
	if _, err := b.Stat(t.Context(), "b"); !errors.Is(err, blob.ErrNotFound) {
		t.Error(err)
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestNoPartsOfUploadsStayBehind(t *testing.T) {
	t.Parallel()
	b := open(t, s3server.Start(t).URL, Options{Prefix: "tv", Swept: []string{"films/"}})
	pending := func(want ...string) {
		t.Helper()
		found, err := b.client.ListMultipartUploads(t.Context(), b.name, "", "", "", "", 100)
		must(t, err)
		var got []string
		for _, u := range found.Uploads {
			got = append(got, u.Key)
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("pending uploads: %q, want %q", got, want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	err := b.Put(ctx, "films/a", readerFunc(func(p []byte) (int, error) {
		pending("tv/films/a")
		cancel()
		return len(p), nil
	}), 2*partSize)
	if !errors.Is(err, context.Canceled) || len(b.Warnings()) > 0 {
		t.Error(err, b.Warnings())
	}
	pending()

	all := []string{"films/of others", "tv/backup", "tv/films/of a killed origin"}
	for _, key := range all {
		_, err := b.client.NewMultipartUpload(t.Context(), b.name, key, minio.PutObjectOptions{})
		must(t, err)
	}
	must(t, b.sweep(t.Context(), time.Now().Add(-abandonedAfter)))
	pending(all...)
	must(t, b.sweep(t.Context(), time.Now().Add(time.Hour)))
	pending(all[:2]...)
}

// However many uploads wait for a slow server, and however large they are, only so much of them is in memory.
func TestUploadsHoldBoundedMemory(t *testing.T) {
	f := func(size int64, wantAtOnce int32) {
		t.Helper()
		b := open(t, "http://127.0.0.1:1", Options{Timeout: time.Hour})
		var sending atomic.Int32
		intercept(b, func(r *http.Request, _ http.RoundTripper) (*http.Response, error) {
			if r.Method != http.MethodPut {
				return respond(200, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"), nil
			}
			sending.Add(1)
			<-r.Context().Done()
			return nil, r.Context().Err()
		})
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		ctx, cancel := context.WithCancel(t.Context())
		const uploads = 50
		done := make(chan error)
		for range uploads {
			go func() { done <- b.Put(ctx, "a", readerFunc(func(p []byte) (int, error) { return len(p), nil }), size) }()
		}
		eventually(t, "uploads run", func() bool { return sending.Load() >= wantAtOnce })
		cancel()
		for range uploads {
			if err := <-done; !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		}
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; sending.Load() != wantAtOnce || used > uploadMemory+partSize {
			t.Errorf("objects of %d bytes: %d uploads at once, want %d; %d bytes allocated", size, sending.Load(), wantAtOnce, used)
		}
	}
	f(1000, 32)
	f(50<<30, 8)
}

func respond(status int, body string) *http.Response {
	return &http.Response{StatusCode: status, Status: fmt.Sprint(status), Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}
}

// The operator learns of an outage, and of its end, also while no object is requested.
func TestWarningsFollowAKilledServer(t *testing.T) {
	t.Parallel()
	server := s3server.Start(t)
	b := open(t, server.URL, Options{})
	must(t, put(b, "a", []byte("kept")))
	server.Kill()
	says(t, put(b, "b", []byte("lost")), "store s3://media/b", "store.s3.endpoint", "cannot be reached")
	_, err := b.Stat(t.Context(), "a")
	says(t, err, "read s3://media/a")
	says(t, b.Delete(t.Context(), "c"), "delete s3://media/c")
	b.probe(t.Context())
	if w := b.Warnings().Texts(); len(w) != 1 || !strings.Contains(w[0], "cannot be reached") {
		t.Errorf("warnings: %q", w)
	}
	server.Restart()
	b.probe(t.Context())
	if w := b.Warnings(); len(w) > 0 {
		t.Errorf("warnings: %q", w)
	}
	if got, err := blob.ReadAll(t.Context(), b, "a", 4); string(got) != "kept" || !slices.Equal(server.Keys(), []string{"a"}) {
		t.Errorf("%q, %v; keys %q", got, err, server.Keys())
	}
	if _, err := os.Stat(filepath.Join(server.Dir, probeKey)); err == nil {
		t.Error("the probe stays in the bucket")
	}
	if sent, received := testutil.ToFloat64(b.metrics.sent), testutil.ToFloat64(b.metrics.received); sent != float64(4+len(probeKey)) || received != 4 {
		t.Errorf("%v bytes sent, %v received", sent, received)
	}
}
