package pair_test

import (
	"bytes"
	"context"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/internal/redundancy/pair"
	"weir/playlist"
)

// Both origins run on the one fake clock. B acts as if its clock were ahead when every time that reaches it is moved
// back by that much, and every time that it states is moved forward. Only the numbers and names that an origin derives
// from its clock stay as they are.

// stamp matches a time in JSON, in a playlist, or in the path of a span.
var stamp = regexp.MustCompile(`2\d{3}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)|2\d{7}T\d{6}Z`)

func shifted(text string, by time.Duration) string {
	return stamp.ReplaceAllStringFunc(text, func(s string) string {
		for _, layout := range []string{"2006-01-02T15:04:05.000Z07:00", time.RFC3339Nano, "20060102T150405Z"} {
			if t, err := time.Parse(layout, s); err == nil {
				return t.Add(by).Format(layout)
			}
		}
		return s
	})
}

// startAhead starts an origin whose clock is so far ahead of its peer's.
func (n *node) startAhead(by time.Duration) {
	n.startWith(&origin.Peer{Client: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		out := *req
		out.Path = shifted(req.Path, by)
		if req.Body != nil {
			body, err := io.ReadAll(req.Body)
			if err != nil {
				return nil, err
			}
			if strings.Contains(req.Path, "/update/") {
				body = pair.ShiftUpdate(body, by, shifted)
			} else {
				body = []byte(shifted(string(body), by))
			}
			out.Body = bytes.NewReader(body)
		}
		resp, err := n.callPeer(ctx, &out)
		if err != nil || resp.Body == nil || strings.Contains(req.Path, "/view/") && !strings.HasSuffix(req.Path, ".m3u8") {
			return resp, err
		}
		text, err := web.ReadAll(ctx, resp.Body, 1<<30)
		resp.Body = web.Bytes([]byte(shifted(string(text), -by)))
		return resp, err
	})})
}

// withOtherClocks runs f with origins whose clocks differ: once with B's ahead, once with it behind. A is started.
func withOtherClocks(t *testing.T, config origin.Channel, f func(w *world, ahead time.Duration)) {
	tier.Unraced(t)
	for _, ahead := range []time.Duration{7 * time.Minute, -7 * time.Minute} {
		t.Run(ahead.String(), func(t *testing.T) {
			inWorld(t, config, func(w *world) {
				w.a.withDisk()
				w.b.withDisk()
				w.a.startAhead(-ahead)
				f(w, ahead)
			})
		})
	}
}

// A viewer who changes to the other origin finds the past that they know, and dates that go on from there.
func TestAFailoverToAnotherClockKeepsDatesAndDVR(t *testing.T) {
	withOtherClocks(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second}, func(w *world, ahead time.Duration) {
		began := time.Now()
		// dvr returns all that an origin has, with the dates that its viewers get.
		dvr := func(n *node, ahead time.Duration) (string, []playlist.Segment) {
			path := past(began.Add(-ahead), "hi")
			n.playsAll(path, "hi")
			_, text := n.get("/live/c/" + path)
			text = shifted(text, ahead)
			m, err := playlist.ParseMedia([]byte(text))
			if err != nil {
				w.Fatal(err)
			}
			return text, m.Segments
		}
		a := ts.push(w, "c@a", 0, w.a)
		time.Sleep(time.Minute + 700*time.Millisecond)
		w.b.startAhead(ahead)
		w.b.awaitReady()
		w.whole("c@b", bench.FeedOptions{TS: true, Start: time.Hour}, w.b)
		time.Sleep(20 * time.Second)
		has(w, "the warnings", strings.Join(w.a.process().PeerStatus().Warnings.Texts(), "\n"), "differs from this one's by "+ahead.String())
		before, known := dvr(w.a, 0)
		a.stop()
		w.a.kill()
		time.Sleep(time.Minute)

		after, all := dvr(w.b, ahead)
		if !strings.HasPrefix(after, before) || len(known) != 40 || len(all) < len(known)+29 {
			w.Fatalf("B has\n%s\nafter A had\n%s", after, before)
		}
		is(w, "discontinuities", strings.Count(after, "#EXT-X-DISCONTINUITY\n"), 1)
		for i, s := range all[1:] {
			if step := s.ProgramDateTime.Sub(all[i].ProgramDateTime); step < target || step > 2*target {
				w.Errorf("the date of %s is %v after the last", s.URI, step)
			}
		}

		w.a.startAhead(-ahead)
		w.a.awaitReady()
		time.Sleep(time.Second)
		after, _ = dvr(w.b, ahead)
		w.b.kill()
		returned, _ := dvr(w.a, 0)
		is(w, "the DVR of the origin that returned", returned, after)
	})
}

// withTwoClocksAndEncoders has encoders a, b and c push to both origins.
func withTwoClocksAndEncoders(t *testing.T, f func(w *world)) {
	withOtherClocks(t, origin.Channel{}, func(w *world, ahead time.Duration) {
		w.b.startAhead(ahead)
		time.Sleep(time.Second)
		for i, name := range []string{"c@a", "c@b", "c@c"} {
			ts.push(w, name, i, w.a, w.b)
			time.Sleep(2700 * time.Millisecond)
		}
		time.Sleep(10 * time.Second)
		f(w)
	})
}

// The operator gives one command in each split, so the other origin brings back an older one that its clock has dated.
func TestACommandOverridesOneThatAnotherClockDated(t *testing.T) {
	tier.Long(t)
	withTwoClocksAndEncoders(t, func(w *world) {
		apart := func(command func() error) {
			w.set(func() { w.cut = true })
			time.Sleep(3 * time.Second)
			is(w, "the command", command(), nil)
			time.Sleep(3 * time.Second)
			w.set(func() { w.cut = false })
			time.Sleep(15 * time.Second)
		}
		for i, encoder := range []string{"b", "c", "a"} {
			apart(func() error { return []*node{w.a, w.b}[i%2].process().Switch("c", encoder) })
			is(w, "on air", w.a.onAir()+w.b.onAir(), encoder+encoder)
		}
		for _, order := range [][2]*node{{w.a, w.b}, {w.b, w.a}} {
			apart(func() error { return order[0].process().End("c") })
			is(w, "after end", w.a.stream().State.String()+" "+w.b.stream().State.String(), "ended ended")
			apart(func() error { return order[1].process().Resume("c") })
			is(w, "after resume", w.a.stream().State.String()+" "+w.b.stream().State.String(), "live live")
		}
	})
}

// Both origins take a command in one split, so neither date builds on the other.
func TestTheLaterSwitchInOneSplitHoldsWhateverTheClocksSay(t *testing.T) {
	tier.Long(t)
	withTwoClocksAndEncoders(t, func(w *world) {
		w.set(func() { w.cut = true })
		time.Sleep(3 * time.Second)
		is(w, "switch at A", w.a.process().Switch("c", "b"), nil)
		time.Sleep(20 * time.Second)
		is(w, "switch at B", w.b.process().Switch("c", "c"), nil)
		time.Sleep(5 * time.Second)
		w.set(func() { w.cut = false })
		time.Sleep(20 * time.Second)
		is(w, "on air", w.a.onAir()+w.b.onAir(), "cc")
	})
}

func TestTheLaterStateInOneSplitHoldsWhateverTheClocksSay(t *testing.T) {
	withTwoClocksAndEncoders(t, func(w *world) {
		w.set(func() { w.cut = true })
		time.Sleep(3 * time.Second)
		is(w, "end at A", w.a.process().End("c"), nil)
		time.Sleep(time.Second)
		is(w, "resume at A", w.a.process().Resume("c"), nil)
		time.Sleep(20 * time.Second)
		is(w, "end at B", w.b.process().End("c"), nil)
		time.Sleep(5 * time.Second)
		w.set(func() { w.cut = false })
		time.Sleep(20 * time.Second)
		is(w, "state", w.a.stream().State.String()+" "+w.b.stream().State.String(), "ended ended")
	})
}

// A's command is dated just after an earlier one of B, and so by B's clock.
func TestTheLaterSwitchHoldsAfterAnEarlierOneByTheOtherClock(t *testing.T) {
	tier.Long(t)
	withTwoClocksAndEncoders(t, func(w *world) {
		cut := func(is bool, lasts time.Duration) { w.set(func() { w.cut = is }); time.Sleep(lasts) }
		cut(true, 3*time.Second)
		is(w, "the earlier switch", w.b.process().Switch("c", "a"), nil)
		cut(false, 30*time.Second)
		cut(true, 3*time.Second)
		ts.watch(w, w.b)
		is(w, "switch at A", w.a.process().Switch("c", "b"), nil)
		time.Sleep(20 * time.Second)
		is(w, "switch at B", w.b.process().Switch("c", "c"), nil)
		time.Sleep(5 * time.Second)
		cut(false, 20*time.Second)
		is(w, "on air", w.a.onAir()+w.b.onAir(), "cc")
	})
}
