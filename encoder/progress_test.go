package encoder

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
)

// On a machine that is too small, an operator reads why viewers are later every minute.
func TestAnEncoderThatIsTooSlowIsLogged(t *testing.T) {
	in, err := input.Parse("srt://camera:9000")
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	c := &channel{log: slog.New(slog.NewTextHandler(&log, nil))}
	came := fragment.Chunk{Start: fragment.Zero, Duration: time.Minute}
	k := &clock{}
	now := time.Now()
	k.observe(now, came.End())
	r := &run{feed: &feed{in: in}, follower: newFollower(&fragment.Header{}, k, []fragment.Chunk{came})}
	r.began = now // an input may start with a burst
	c.warnIfSlow(r, now.Add(-20*time.Second))
	r.began = now.Add(-time.Minute)
	c.warnIfSlow(r, now.Add(-3*time.Second))
	if log.Len() > 0 {
		t.Error(log.String())
	}
	c.warnIfSlow(r, now.Add(-20*time.Second))
	if !strings.Contains(log.String(), "slower than the input") || !strings.Contains(log.String(), "age=20s") {
		t.Error(log.String())
	}
}

// After an hour in real time a channel falls to half of that. Its metrics show it within seconds.
func TestSpeedIsThatOfTheLastSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1)
		f := func(fps, speed float64) {
			t.Helper()
			if p := s.status().Progress; p.FPS != fps || p.Speed != speed {
				t.Errorf("%+v, want %v frames a second at a speed of %v", p, fps, speed)
			}
		}
		s.play(0, "avc1.a", time.Hour, true, 0)
		f(25, 1)
		s.play(0, "avc1.a", meterWindow+time.Second, true, -1000)
		f(12.5, 0.5)
	})
}

// Frames that an encoder never gets because it is too slow count as dropped.
func TestFramesThatAreSkippedAreCounted(t *testing.T) {
	second := fragment.Chunk{Key: true, Samples: 25, Bytes: make([]byte, maxBehind/4)}
	x := newFollower(&fragment.Header{Tracks: []cmaf.Single{{Track: cmaf.Track{Kind: cmaf.Video}}}}, &clock{}, slices.Repeat([]fragment.Chunk{second}, 5))
	if n := x.dropped(); n != 100 {
		t.Errorf("%d frames were dropped, want 100", n)
	}
	x.allLost = new(atomic.Int64)
	for range 4 {
		x.add(second)
	}
	if n := x.allLost.Load(); n != 100 {
		t.Errorf("the encoder counts %d further frames, want 100", n)
	}
}
