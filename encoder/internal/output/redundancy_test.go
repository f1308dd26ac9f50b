package output

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// An origin tells two encoders apart by their paths, also at the end of an event, and learns from each playlist whether
// it should prefer the other one.
func TestANamedEncoderReportsItsFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var faults []string
		deletes := 0
		g := &ingest{}
		o := Options{Channel: "c", Encoder: "b", Segment: 2 * time.Second, Ingest: []web.Handler{web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			mu.Lock()
			switch {
			case !strings.HasPrefix(req.Path, "/ingest/c@b/"):
				t.Errorf("%s %s", req.Method, req.Path)
			case req.Path == "/ingest/c@b/en/index.m3u8":
				faults = append(faults, req.Header.Get(web.MediaFault))
			case req.Method == "DELETE":
				deletes++
			}
			mu.Unlock()
			return g.Serve(ctx, req)
		})}}
		out, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		out.Finish(t.Context(), time.Now())
		go out.Run(t.Context())
		c, want := &channel{Output: out}, []string{"", "black", "black", ""}
		s := c.Begin(header, three, time.Now(), true)
		for i, fault := range want {
			c.SetFault(fault)
			c.play(s, time.Duration(i)*o.Segment, time.Duration(i+1)*o.Segment, 0)
		}
		synctest.Wait()
		if !slices.Equal(faults, want) || deletes != 1 {
			t.Errorf("faults %q, want %q; %d DELETE requests", faults, want, deletes)
		}
	})
}

// The origins of a pair take equal bytes as proof of one encoder, and then change the lead without a discontinuity.
func TestAllOriginsGetTheSameBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		steady, restarted := &ingest{}, &ingest{response: func(context.Context, string) error {
			if since := time.Since(began); since > 3*time.Second && since < 7*time.Second {
				return errors.New("connection refused")
			}
			return nil
		}}
		c := start(t, steady, restarted)
		c.play(c.Begin(header, three, began, true), 0, 5*time.Second, 100)
		c.play(c.Begin(header, three, time.Now(), true), 0, 6*time.Second, 100)
		synctest.Wait()
		if len(steady.files(".m4s")) != 18 || !maps.Equal(steady.texts, restarted.texts) {
			t.Errorf("one origin has %v, the other %v", steady.took, restarted.took)
		}
	})
}

// A reload restarts a channel once its uploads are done. Viewers of the origin that works do not wait for one that does
// not, but an origin that refuses everything is no reason to give up a slow one.
func TestFlushDoesNotWaitForAnOriginThatIsAway(t *testing.T) {
	type response = func(context.Context, string) error
	f := func(what string, first, second response, least, most time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			c := start(t, &ingest{response: first}, &ingest{response: second})
			s := c.Begin(header, three, time.Now(), true)
			c.play(s, 0, 3*time.Second, 0)
			s.End()
			began := time.Now()
			c.Flush()
			if time.Since(began) < least || time.Since(began) > most {
				t.Errorf("%s: it waits for %v", what, time.Since(began))
			}
		})
	}
	dead := func(context.Context, string) error { return errors.New("connection refused") }
	stopped := func(ctx context.Context, _ string) error { <-ctx.Done(); return ctx.Err() }
	refusing := func(context.Context, string) error { return web.Errorf(401, "no such key") }
	f("both work", nil, nil, 0, 20*time.Millisecond)
	f("one is dead", dead, nil, 0, flushOthers+20*time.Millisecond)
	f("one is stopped", nil, stopped, 0, flushOthers+20*time.Millisecond)
	f("none takes the files", refusing, stopped, flushWithin, flushWithin)
}

// Behind a proxy, an origin can lose the init segments without a failed upload. It gets them, and the refused segment, again.
func TestAnOriginThatAsksForTheInitSegmentGetsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{}
		g.response = func(_ context.Context, file string) error {
			g.mu.Lock()
			defer g.mu.Unlock()
			hasInit := slices.ContainsFunc(g.took, func(f string) bool { return strings.HasPrefix(f, path.Dir(file)+"/init") })
			if path.Ext(file) == ".m4s" && !hasInit {
				return web.Errorf(412, "its init segment never came")
			}
			return nil
		}
		c := start(t, g)
		s := c.Begin(header, three, time.Now(), true)
		c.play(s, 0, 4*time.Second, 0)
		synctest.Wait()
		g.took = nil
		c.play(s, 4*time.Second, 8*time.Second, 0)
		synctest.Wait()
		if len(g.files(".m4s")) != 6 || g.files("master.m3u8") == nil || c.reports() != nil {
			t.Errorf("%v, %q", g.took, c.reports())
		}
	})
}
