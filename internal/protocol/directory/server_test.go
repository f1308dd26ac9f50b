package directory

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/base/synctest"
	"weir/internal/transport/web"
)

var notFound = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
	return nil, web.Errorf(http.StatusNotFound, "no such path")
})

func thousandChannels(generation uint64) *Directory {
	d := &Directory{Fleet: "f", Self: "a", Channels: map[string]Placement{}}
	for i := range 1000 {
		d.Channels[fmt.Sprint("channel-", i)] = Placement{Generation: generation, Origins: []string{fmt.Sprint("origin-", i%7)}}
	}
	return d
}

func TestFourHundredEdgesLearnOfAChangeAtOnceAndCostLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var current atomic.Pointer[Directory]
		var calls atomic.Int64
		current.Store(thousandChannels(1))
		s := NewServer(func() *Directory { calls.Add(1); return current.Load() })
		h := s.Before(notFound)
		first, etag, err := read(t.Context(), h, "")
		if err != nil || !reflect.DeepEqual(first, current.Load()) {
			t.Fatalf("the first read: %v", err)
		}
		start := time.Now()
		var edges sync.WaitGroup
		for range 400 {
			edges.Go(func() {
				resp, err := h.Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: Path,
					Header: web.NewHeader("Accept-Encoding", "gzip", "If-None-Match", etag, "Prefer", prefersWait)})
				if err != nil || resp.Status != http.StatusOK || resp.Body.Len() > 5000 || time.Since(start) != 10*time.Second+checkEvery {
					t.Errorf("after %v: %+v, %v", time.Since(start), resp, err)
				}
			})
		}
		time.Sleep(5*time.Second + time.Millisecond)
		current.Store(thousandChannels(1)) // the same contents wake no request
		time.Sleep(5 * time.Second)
		current.Store(thousandChannels(2))
		edges.Wait()
		time.Sleep(time.Minute)
		if n := calls.Load(); n != 102 {
			t.Errorf("the server looked %d times, want ten times a second while requests wait", n)
		}
	})
}

func TestARequestWaitsNoLongerThanMaxWaitOrTheOriginRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewServer(func() *Directory { return &Directory{} })
		_, etag, _ := read(t.Context(), s.Before(notFound), "")
		time.AfterFunc(MaxWait+time.Second, s.Dismiss)
		for _, want := range []time.Duration{MaxWait, time.Second, 0} {
			start := time.Now()
			if d, same, err := read(t.Context(), s.Before(notFound), etag); d != nil || same != etag || err != nil || time.Since(start) != want {
				t.Errorf("after %v, want %v: %v, %q, %v", time.Since(start), want, d, same, err)
			}
		}
	})
}

func TestViewersOfACDNDoNotGetTheDirectory(t *testing.T) {
	h := NewServer(func() *Directory { return &Directory{} }).Before(notFound)
	if _, err := h.Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: Path, Header: web.NewHeader("CDN-Loop", "weir")}); web.StatusOf(err) != http.StatusNotFound {
		t.Errorf("got %v, want 404", err)
	}
}

func TestReadTellsOtherServersFromFailuresAndDamage(t *testing.T) {
	var bomb bytes.Buffer
	w := gzip.NewWriter(&bomb)
	w.Write(append(bytes.Repeat([]byte(" "), maxBytes), "{}"...))
	w.Close()
	for name, c := range map[string]struct {
		resp *web.Response
		want error // nil: another error
	}{
		"another server":        {web.Text(http.StatusNotFound, "no"), ErrNone},
		"a bucket":              {web.Text(http.StatusForbidden, "no"), ErrNone},
		"a page for every path": {web.NewResponse(http.StatusOK, web.String("{}"), "Content-Type", "application/json"), ErrNone},
		"an origin that starts": {web.Text(http.StatusServiceUnavailable, "later"), nil},
		"damaged":               {web.NewResponse(http.StatusOK, web.String(`{"channels":[`), "Content-Type", contentType), ErrUnreadable},
		"abridged unasked":      {web.NewResponse(http.StatusOK, web.String(`{"same_channels":true}`), "Content-Type", contentType), ErrUnreadable},
		"too large":             {web.NewResponse(http.StatusOK, web.Bytes(bomb.Bytes()), "Content-Type", contentType, "Content-Encoding", "gzip"), ErrUnreadable},
	} {
		d, err := new(Reader).Next(t.Context(), web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return c.resp, nil }))
		if d != nil || err == nil || errors.Is(err, ErrNone) != (c.want == ErrNone) || errors.Is(err, ErrUnreadable) != (c.want == ErrUnreadable) {
			t.Errorf("%s: %v, %v", name, d, err)
		}
	}
}

// The rights of one title must not cost each edge the list of all channels. An edge that does not ask for that gets the list.
func TestAReaderReceivesTheChannelsOnlyWhenTheyHaveChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var current atomic.Pointer[Directory]
		var sent int64
		h := NewServer(current.Load).Before(notFound)
		counting := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			resp, err := h.Serve(ctx, req)
			sent = resp.Body.Len()
			return resp, err
		})
		var r Reader
		f := func(d *Directory, whole bool) {
			t.Helper()
			current.Store(d)
			if got, err := r.Next(t.Context(), counting); err != nil || !reflect.DeepEqual(got, d) || sent > 1000 != whole {
				t.Errorf("%d bytes, %d channels: %v", sent, len(got.Channels), err)
			}
		}
		f(thousandChannels(1), true)
		first, encrypted := r.ETag(), *current.Load()
		encrypted.Encrypted = Encrypted{"/live/channel-7": "cbcs"}
		f(&encrypted, false)
		resp, err := h.Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: Path, Header: web.NewHeader("If-None-Match", first, "Prefer", prefersWait)})
		if err != nil || resp.Body.Len() < 30_000 {
			t.Errorf("another client receives %+v, %v", resp, err)
		}
		f(thousandChannels(1), false)
		f(thousandChannels(2), true)
	})
}
