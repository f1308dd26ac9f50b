package directory

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/cowmap"
	"weir/internal/protocol/rights"
	"weir/internal/transport/web"
)

var notFound = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
	return nil, web.Errorf(http.StatusNotFound, "no such path")
})

func thousandChannels(generation uint64) *Directory {
	channels := map[string]Placement{}
	for i := range 1000 {
		channels[fmt.Sprint("channel-", i)] = Placement{Generation: generation, Origins: []string{fmt.Sprint("origin-", i%7)}}
	}
	return &Directory{Fleet: "f", Self: "a", Channels: cowmap.Of(channels)}
}

func TestFourHundredEdgesLearnOfAChangeAtOnceAndCostLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var current atomic.Pointer[Directory]
		var calls atomic.Int64
		current.Store(thousandChannels(1))
		s := NewServer(func() *Directory { calls.Add(1); return current.Load() })
		h := s.Before(notFound)
		first, etag, err := read(t.Context(), h, "")
		if err != nil || !reflect.DeepEqual(first.Directory, current.Load()) {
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
		"changes unasked":       {web.NewResponse(http.StatusOK, web.String(`{"since":"W/1"}`), "Content-Type", contentType), ErrUnreadable},
		"too large":             {web.NewResponse(http.StatusOK, web.Bytes(bomb.Bytes()), "Content-Type", contentType, "Content-Encoding", "gzip"), ErrUnreadable},
	} {
		d, err := new(Reader).Next(t.Context(), web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return c.resp, nil }))
		if d != nil || err == nil || errors.Is(err, ErrNone) != (c.want == ErrNone) || errors.Is(err, ErrUnreadable) != (c.want == ErrUnreadable) {
			t.Errorf("%s: %v, %v", name, d, err)
		}
	}
}

// A follower is a Reader of a server whose directory a test replaces.
type follower struct {
	*testing.T
	Reader
	current atomic.Pointer[Directory]
	server  web.Handler
	sent    int64 // bytes of the last response
}

func withFollower(t *testing.T, story func(*follower)) {
	synctest.Test(t, func(t *testing.T) {
		f := &follower{T: t}
		f.server = NewServer(f.current.Load).Before(notFound)
		story(f)
	})
}

// publish has the server take in a directory, of which the reader does not hear.
func (f *follower) publish(d *Directory) {
	f.current.Store(d)
	time.Sleep(checkEvery)
	_, _ = f.server.Serve(f.Context(), &web.Request{Method: http.MethodGet, Path: Path, Header: web.NewHeader("If-None-Match", f.ETag())})
}

// catchUp fails unless the reader then has the server's directory, and the ETag that a new server gives that.
func (f *follower) catchUp() {
	f.Helper()
	_, err := f.Next(f.Context(), web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		resp, err := f.server.Serve(ctx, req)
		if resp.Body != nil {
			f.sent = resp.Body.Len()
		}
		return resp, err
	}))
	if got, want := encode(f.last), encode(f.current.Load()); err != nil || !bytes.Equal(got, want) {
		f.Fatalf("the reader has %.500s, want %.500s: %v", got, want, err)
	}
	if want := newVersion(f.current.Load(), nil).etag; f.ETag() != want {
		f.Fatalf("its ETag is %s, want %s", f.ETag(), want)
	}
}

// The change of one title must not cost each edge all channels or rights. An edge of the last release receives all.
func TestAReaderReceivesOnlyWhatHasChanged(t *testing.T) {
	withFollower(t, func(f *follower) {
		d := thousandChannels(1)
		d.Encrypted, d.Rights, d.RightsVersions = Encrypted{}, &rights.Rules{}, rights.Versions{}
		for name := range d.Channels.All() {
			d.Encrypted["/live/"+name] = "cbcs"
			(*d.Rights)["/live/"+name] = rights.Rule{Countries: rights.Countries{"DE"}}
			d.RightsVersions["/live/"+name] = 1
		}
		change := func(whole bool, edit func()) {
			f.Helper()
			d = new(*d)
			edit()
			f.publish(d)
			f.catchUp()
			if f.sent > 400 != whole {
				f.Errorf("%d bytes", f.sent)
			}
		}
		change(true, func() {})
		first, rules := f.ETag(), f.last.Rights
		change(false, func() { d.Channels = d.Channels.With(map[string]*Placement{"channel-1": nil, "new": {Generation: 1}}) })
		change(false, func() { d.Encrypted = patched(d.Encrypted, map[string]*string{"/live/channel-1": nil}) })
		if f.last.Rights != rules {
			f.Error("the edge has to go through the same rights again")
		}
		change(false, func() { d.Rights = new(patched(*d.Rights, map[string]*rights.Rule{"/live/channel-1": nil})) })
		rules = f.last.Rights
		change(false, func() {
			d.RightsVersions = patched(d.RightsVersions, map[string]*int64{"/live/channel-1": new(int64(2))})
		})
		if f.last.Rights == rules {
			f.Error("the edge does not notice a new version")
		}
		resp, err := f.server.Serve(f.Context(), &web.Request{Method: http.MethodGet, Path: Path, Header: web.NewHeader("If-None-Match", first, "Prefer", prefersWait)})
		if err != nil || resp.Body.Len() != int64(len(encode(d))) {
			f.Errorf("another client receives %+v, %v", resp, err)
		}
		change(true, func() {
			for i := range maxSteps + 1 {
				d = new(*d)
				d.Self = fmt.Sprint(i)
				f.publish(d)
			}
		})
	})
}

// An edge that misses versions, or whose origin restarts or forgets its rights for a while, must end with the same limits.
func TestAReaderEndsWithTheServersDirectoryWhateverItMisses(t *testing.T) {
	withFollower(t, func(f *follower) {
		random := rand.New(rand.NewPCG(1, 2))
		lists := []rights.Countries{nil, {}, {"DE"}, {"AT", "DE"}}
		channels, encrypted, rules, versions := cowmap.Map[Placement]{}, Encrypted{}, rights.Rules{}, rights.Versions{}
		for range 500 {
			name, n := fmt.Sprint("/live/", random.IntN(4)), random.IntN(4)
			encrypted, rules, versions = maps.Clone(encrypted), maps.Clone(rules), maps.Clone(versions)
			switch random.IntN(6) {
			case 0:
				channels = channels.With(map[string]*Placement{name: {Generation: uint64(n)}})
			case 1:
				encrypted[name] = []string{"", "cbcs"}[n%2]
			case 2:
				rules[name] = rights.Rule{Countries: lists[n], Free: n == 0}
			case 3:
				versions[name] = int64(n)
			default:
				channels = channels.With(map[string]*Placement{name: nil})
				delete(encrypted, name)
				delete(rules, name)
				delete(versions, name)
			}
			d := &Directory{Channels: channels, Encrypted: encrypted, Rights: new(rules), RightsVersions: versions}
			switch random.IntN(12) {
			case 0:
				d = &Directory{Channels: channels, Unsure: true}
			case 1:
				f.server = NewServer(f.current.Load).Before(notFound)
			}
			f.publish(d)
			if random.IntN(2) == 0 {
				f.catchUp()
			}
		}
	})
}
