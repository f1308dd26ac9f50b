package origin

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/wire"
	"weir/origin/internal/channel/live"
)

// Over a real connection: an answer that was held back is dated when it was made, not when it
// was asked for, or caches would hand it on as old; and a part comes in one go.
func TestAHeldAnswerIsDatedWhenItIsMade(t *testing.T) {
	tier.In(t, tier.Timing)
	tier.Long(t)
	t.Parallel()
	s := newStage(t)
	defer s.close()
	f, err := wire.NewFast(wire.FastOptions{Handler: s.o.Viewers()})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = f.Serve(ln) }()
	defer func() {
		ctx, stop := context.WithTimeout(context.Background(), 5*time.Second)
		defer stop()
		_ = f.Shutdown(ctx)
	}()
	now := s.r.View.Live.Latest()
	paths := []string{"hi/index.m3u8?" + s.next(), "hi/" + live.PartName(now.Open.Name, len(now.Parts))}
	type got struct {
		resp    *http.Response
		err     error
		at, end time.Time
	}
	answers := make([]chan got, len(paths))
	for i, path := range paths {
		answers[i] = make(chan got, 1)
		req, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+ln.Addr().String()+"/live/c/"+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			var g got
			g.resp, g.err = http.DefaultClient.Do(req)
			if g.err == nil {
				g.at = time.Now()
				_, g.err = io.Copy(io.Discard, g.resp.Body)
				g.end = time.Now()
				_ = g.resp.Body.Close()
			}
			answers[i] <- g
		}()
	}
	for s.r.View.Live.Waiting() < len(paths) {
		time.Sleep(time.Millisecond)
	}
	time.Sleep(1200 * time.Millisecond) // Date has whole seconds
	published := time.Now()
	s.publish()
	var slowest time.Duration
	for i, answer := range answers {
		g := <-answer
		if g.err != nil || g.resp.StatusCode != 200 {
			t.Fatal(paths[i], g.err, g.resp)
		}
		date, err := http.ParseTime(g.resp.Header.Get("Date"))
		if err != nil || date.Before(published.Truncate(time.Second)) {
			t.Errorf("%s: dated %v, published %v", paths[i], date, published)
		}
		if age := g.resp.Header.Get("Age"); age != "" {
			t.Errorf("%s: Age %s", paths[i], age)
		}
		slowest = max(slowest, g.end.Sub(g.at))
	}
	tier.AtMost(t, "from the first byte of a response to its last", slowest, 250*time.Millisecond)
}
