package encoder

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
)

// A source goes on sending, but frozen video or silence. The next input takes over, also in a copied channel whose
// operator requests that, and also if it was not read ahead.
func TestFrozenAndSilentInputsGiveWay(t *testing.T) {
	t.Parallel()
	for fault, args := range map[string]string{frozen: "-f lavfi -i smptebars=size=320x180 A ", silent: "V -f lavfi -i anullsrc "} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			h := newHouse(t)
			c := h.channel(clip(t, "a.mp4", args+"-t 30 -preset ultrafast -g 25")+" test:160x90", "copy")
			c.Faults, c.Cold = Faults{Black: time.Second, Frozen: time.Second, Silent: time.Second}, true
			h.set(c)
			if s := h.shows("the next input", 1); s.Inputs[0].Fault != fault || s.Inputs[1].Fault != "" || s.Switches != 1 {
				t.Errorf("%+v", s)
			}
		})
	}
}

// addGOP gives a feed its nth second of video.
func addGOP(f *feed, n time.Duration) {
	h := &fragment.Header{Tracks: []cmaf.Single{{Track: cmaf.Track{Kind: cmaf.Video}}}}
	if f.fanout.isLive() { // only this goroutine sets it
		h = f.fanout.header()
	}
	f.add(h, fragment.Chunk{Start: fragment.Zero + n*time.Second, Duration: time.Second, Key: true})
}

// The detector starts before the first key frame, as it does where audio is the first track. The input is a standby file
// that opens with a black frame: it stays usable while it is paused, and is faulty once it has played black for too long.
func TestFaultsAreMeasuredInMediaTime(t *testing.T) {
	tier.Long(t)
	program := filepath.Join(t.TempDir(), "ffmpeg")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho lavfi.black_start=0 >&2\nexec cat >/dev/null\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Parallel()
	f := newFeed(feedOptions{tools: &ffmpeg.Tools{Program: program}, faults: Faults{Black: time.Millisecond}, log: slog.New(slog.DiscardHandler)})
	f.monitor.start(t.Context(), f.detect)
	t.Cleanup(f.monitor.wait)
	time.Sleep(tick)
	addGOP(f, 0)
	time.Sleep(time.Second + 3*tick)
	if f.status().Fault != "" {
		t.Error("a paused input became faulty")
	}
	for n := time.Duration(1); f.status().Fault != black; n++ {
		if n > 100 {
			t.Fatal("black video is not detected")
		}
		addGOP(f, n)
		time.Sleep(tick)
	}
}

// A long black scene takes a file off air. The file plays on, or viewers would never get it back.
func TestAFaultyFileIsNotPaused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFeed(feedOptions{log: slog.New(slog.DiscardHandler)})
		addGOP(f, 0)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		time.AfterFunc(5*time.Second, func() { f.noteFault(black, time.Now()) })
		if zero := f.pause(ctx); ctx.Err() != nil || time.Since(zero) != time.Second {
			t.Errorf("it resumes at %v of the file, want 1s: %v", time.Since(zero), ctx.Err())
		}
	})
}

// A still slide in a copied channel is reported to the origins and stays on air. Silence, which its operator has
// given a limit, still ends it.
func TestAReportedFaultChangesNoInput(t *testing.T) {
	f := newFeed(feedOptions{faults: Faults{Silent: time.Minute}, reported: Faults{Frozen: time.Second}, log: slog.New(slog.DiscardHandler)})
	d := &detector{limits: f.monitor.faults, reported: f.monitor.reported, since: map[string]time.Duration{frozen: 0, silent: 0}}
	c := &channel{sources: []*source{{feed: f}}}
	for _, want := range []struct {
		after    time.Duration
		fault    string
		givesWay bool
	}{{0, "", false}, {time.Second, frozen, false}, {time.Minute, silent, true}} {
		f.noteFault(d.fault(want.after), time.Now())
		if fault, givesWay := c.faultOf(0), f.condition(time.Now()).fault; fault != want.fault || givesWay != want.givesWay {
			t.Errorf("the fault is %q, and the input gives way: %v; want %+v", fault, givesWay, want)
		}
	}
}
