package evening

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/format/mpegts/damagetest"
	"weir/playlist"
)

// Media that come too slowly fail an evening, and a viewer's own pause does not.
func TestABufferNoticesAStall(t *testing.T) {
	f := func(every, pause time.Duration, want error) {
		synctest.Test(t, func(t *testing.T) {
			ctx, fail := context.WithCancelCause(t.Context())
			b := newBuffer(plan{stay: time.Minute, pause: pause}, fail)
			defer b.close()
			for ctx.Err() == nil {
				if err := b.put(ctx, segment); err != nil {
					fail(err)
				}
				time.Sleep(every)
			}
			if got := context.Cause(ctx); !errors.Is(got, want) || b.paused != (pause > 0) {
				t.Errorf("a segment every %v: %v, want %v; paused: %v", every, got, want, b.paused)
			}
		})
	}
	f(segment, 0, errLeft)
	f(segment, time.Minute, errLeft)
	f(segment*6/5, 0, errStalled)
	f(15*time.Second, 0, errNoStart)
}

// Lost packets fail an evening, and so does one lost frame behind continuity counters that run on.
func TestAHoleInMPEGTSIsFound(t *testing.T) {
	tier.Need(t, "ffmpeg")
	clip := damagetest.Clapper{Length: 4 * segment}.Clip(t)
	looped := func() (stream []byte) {
		for _, datagram := range damagetest.Loop(clip).Until(6 * segment) {
			stream = append(stream, datagram...)
		}
		return stream
	}
	if video, err := newTransportStream().read(looped()); err != nil || video.Round(time.Second) != 6*segment {
		t.Errorf("a whole stream has %v: %v", video, err)
	}
	if _, err := newTransportStream().read(slices.Delete(looped(), 100*packetSize, 107*packetSize)); err == nil {
		t.Error("lost packets pass")
	}
	mute := looped()
	for packet := range slices.Chunk(mute, packetSize) {
		if pes := pesHeader(packet); pes != nil && pes[3]&0xf0 != 0xe0 {
			clear(pes)
		}
	}
	if _, err := newTransportStream().read(mute); err == nil {
		t.Error("a stream without audio passes")
	}
	clip.Length += frame
	if _, err := newTransportStream().read(looped()); err == nil {
		t.Error("a lost frame passes")
	}
}

// A cache that fills is no leak.
func TestALeakDoesNotLevelOff(t *testing.T) {
	var filling, leaking []sample
	for i := range 100 {
		filling = append(filling, sample{memory: float64(500+10*min(i, 50)) * mebibyte})
		leaking = append(leaking, sample{memory: float64(500+5*i) * mebibyte})
	}
	if !memoryUse.levelsOff(filling) || memoryUse.levelsOff(leaking) {
		t.Error(memoryUse.quarters(filling), memoryUse.quarters(leaking))
	}
}

// A video that ends early fails an evening, and so does catch-up that plays the present.
func TestAPlaylistOfTheWrongExtentIsFound(t *testing.T) {
	now := time.Now()
	m := &playlist.Media{Segments: []playlist.Segment{{Duration: trailerLength, ProgramDateTime: now}}}
	f := func(p plan, passes bool) {
		t.Helper()
		if err := p.checkExtent(m); (err == nil) != passes {
			t.Errorf("%+v: %v", p, err)
		}
	}
	f(plan{length: trailerLength}, true)
	f(plan{length: movieLength}, false)
	f(plan{from: now.Add(segment)}, true)
	f(plan{from: now.Add(-time.Minute)}, false)
}
