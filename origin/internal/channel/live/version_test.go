package live

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/output/hls"
)

// Who waits for a part of a window that begins anew is told that there is another.
func TestNewWindowEndsWaiting(t *testing.T) {
	if s := (&Version{Next: 5}); !s.meets(Goal{MSN: 4, Part: 3}) {
		t.Error("it waits on")
	}
}

// A segment that is as long as those before it is taken for whole, and hinted past. Once it has
// gone on, what follows of it is hinted at.
func TestPreloadHintAfterASegmentOfUsualLength(t *testing.T) {
	one := []Part{{Duration: 360 * time.Millisecond}}
	s := &Version{Target: 2, PartTarget: 360 * time.Millisecond, Next: 8, Window: []*Segment{{Number: 7, Duration: one[0].Duration, Parts: one}}}
	s.Open = &Segment{Number: 8}
	for n, want := range []string{"8.0", "9.0", "8.2", "8.3"} {
		s.Parts = nil
		for range n {
			s.Parts = append(s.Parts, one[0])
		}
		msn, i, ok := s.Hint()
		if got := fmt.Sprintf("%d.%d", msn, i); got != want || !ok {
			t.Errorf("with %d parts the hint is %s, want %s", n, got, want)
		}
	}
}

// Segments of audio have 93 or 94 frames, the last of them in a part of their own. Six parts of 93 frames are not the end
// of one: a player that follows hints would ask for the wrong part.
func TestPreloadHintBeforeAShortLastPart(t *testing.T) {
	parts := func(frames ...time.Duration) (all []Part) {
		for _, n := range frames {
			all = append(all, Part{Duration: n * 1024 * time.Second / 48000})
		}
		return all
	}
	before := parts(15, 15, 15, 16, 16, 15, 1)
	s := &Version{Target: 2, PartTarget: 343 * time.Millisecond, Next: 8, Window: []*Segment{{Number: 7, Duration: Total(before), Parts: before}}}
	s.Open, s.Parts = &Segment{Number: 8}, parts(16, 15, 15, 16, 16, 15)
	if msn, i, _ := s.Hint(); msn != 8 || i != 6 {
		t.Errorf("the hint is %d.%d, want 8.6", msn, i)
	}
}

// An open segment gets the name of a new epoch. Players have URLs of its first parts already, which stay.
func TestPartKeepsTheNameItWasListedUnder(t *testing.T) {
	const lasts = 500 * time.Millisecond
	parts := []Part{{Duration: lasts, Of: "old-8.m4s"}, {Duration: lasts}}
	before, seg := &Segment{Number: 7, Name: "old-7.m4s", Duration: 2 * time.Second}, &Segment{Number: 8, Name: "new-8.m4s", Parts: parts}
	c := NewPlaylist("hi", &Group{}, NewMetrics(nil), &Version{})
	f := func(s *Version, hint string) {
		t.Helper()
		s.Epoch, s.Target, s.PartTarget, s.Window = "new", 2, lasts, s.Log
		c.Publish(s)
		text := string(hls.Media(c.listing(s)).Append(nil))
		for name, want := range map[string]bool{"old-8.p0.m4s": true, "new-8.p1.m4s": true, "new-8.p0.m4s": false, "old-8.p1.m4s": false, "other-8.p0.m4s": false} {
			id, _ := ParsePart(name)
			_, is, _, err := c.awaitPart(t.Context(), id)
			if listed := strings.Contains(text, name); (err == nil) != want || listed != want || (is == &parts[id.Index]) != want {
				t.Errorf("%s: listed %v, found %v, %v; want %v", name, listed, is, err, want)
			}
		}
		if !strings.Contains(text, `TYPE=PART,URI="`+hint) {
			t.Errorf("the hint is not %s:\n%s", hint, text)
		}
	}
	f(&Version{Log: []*Segment{before}, Next: 8, Open: seg, Parts: parts}, "new-8.p2.m4s")
	f(&Version{Log: []*Segment{before, seg}, Next: 9}, "new-9.p0.m4s")
}

// Playlists over the past are rendered anew when segments in memory are replaced, and only then.
func TestRevision(t *testing.T) {
	c := NewPlaylist("hi", &Group{}, NewMetrics(nil), &Version{})
	f := func(want, next uint64, log ...*Segment) {
		t.Helper()
		c.Publish(&Version{Log: log, Next: next})
		if c.Latest().Revision() != want {
			t.Errorf("revision %d, want %d", c.Latest().Revision(), want)
		}
	}
	one, two, three := &Segment{Number: 1}, &Segment{Number: 2}, &Segment{Number: 3}
	f(0, 3, one, two)
	f(0, 4, two, three)
	f(1, 4, &Segment{Number: 2}, three)
	f(1, 4, three)
	f(2, 3)
}

// The recorder deletes a file of the log while viewers request parts that only the disk has.
func TestPartWhoseFileIsBeingDeleted(t *testing.T) {
	seg := &Segment{Number: 7, Name: "e-7.m4s", Parts: []Part{{To: 1}}}
	r := &Rendition{Name: "hi", Live: NewPlaylist("hi", &Group{}, NewMetrics(nil), &Version{Log: []*Segment{seg}, Next: 8})}
	c := New(Options{Read: func(context.Context, seglog.Ref) (web.Body, error) { return web.Bytes([]byte("x")), nil }})
	c.Add(r)
	go func() {
		for i, places := 0, [2]*seglog.Ref{nil, {}}; t.Context().Err() == nil; i++ {
			seg.Disk.Store(places[i%2])
		}
	}()
	for range 500_000 {
		if f, err := c.Open(t.Context(), "hi", "e-7.p0.m4s"); err == nil {
			f.Body.Close()
		} else if !strings.Contains(err.Error(), "no such segment") {
			t.Fatal(err)
		}
	}
}

// An input has died within a segment, and a fill follows that. It does not tell how long the next input's segments are.
func TestPreloadHintAfterAFill(t *testing.T) {
	parts := slices.Repeat([]Part{{Duration: 320 * time.Millisecond}}, 5)
	cut := &Segment{Number: 6, Duration: Total(parts), Parts: parts}
	fill := &Segment{Number: 7, Duration: 200 * time.Millisecond, Upload: &pushed.Upload{}}
	s := &Version{Target: 2, PartTarget: 343 * time.Millisecond, Next: 8, Window: []*Segment{cut, fill}, Open: &Segment{Number: 8}, Parts: parts}
	if msn, i, _ := s.Hint(); msn != 8 || i != 5 {
		t.Errorf("the hint is %d.%d, want 8.5", msn, i)
	}
}
