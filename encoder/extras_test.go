package encoder

import (
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/encoder/internal/fragment"
)

const (
	broadcast = "V A -t 60 -c:a aac -c:v libx264 -preset superfast -g 48 -sc_threshold 0 "
	openGOPs  = broadcast + "-x264-params open-gop=1:b-adapt=0:bframes=3"
)

// notes waits until the notes of the channel's first input have some words.
func (h *house) notes(words string) Status {
	h.t.Helper()
	var s Status
	h.until("a note says "+words, func() bool {
		s, _ = h.e.Status("c")
		return s.State == OnAir && strings.Contains(fmt.Sprint(s.Inputs[0].Notes), words)
	})
	return s
}

// startsWithIDR reports whether the second segment from now on does.
func (h *house) startsWithIDR() bool {
	h.t.Helper()
	m := h.publishes("180p", 3)
	_, media := h.get("/live/c/180p/" + m.Segments[len(m.Segments)-1].URI)
	return !(&fragment.Chunk{Key: true, Bytes: []byte(media)}).OpensGOP()
}

// A browser can join a copied channel at each segment, whatever GOPs its source has.
func TestWhatBrowsersCannotJoinIsEncoded(t *testing.T) {
	t.Parallel()
	for why, args := range map[string]string{"its GOPs are open": openGOPs, "it has intra refresh": broadcast + "-x264-params intra-refresh=1:bframes=0"} {
		t.Run(why, func(t *testing.T) {
			t.Parallel()
			h := newHouse(t)
			h.set(h.channel(clip(t, "a.ts", args), "copy"))
			h.notes("browsers cannot start to play the video, because " + why)
			if !h.startsWithIDR() {
				t.Error("the video is still copied")
			}
		})
	}
}

// Feeds from studios have more bits or colours than phones decode.
func TestWhatPhonesCannotDecodeIsEncoded(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"yuv422p", "yuv420p10le"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			h := newHouse(t)
			h.set(h.channel(clip(t, "a.ts", "V A -t 12 -c:a aac -c:v libx264 -preset ultrafast -g 25 -pix_fmt "+format), "copy"))
			h.publishes("180p", 2)
			if _, list := h.get("/live/c/index.m3u8"); !strings.Contains(list, `CODECS="avc1.64`) && !strings.Contains(list, `CODECS="avc1.42`) {
				t.Error(list)
			}
			h.notes("because it has 10 bits, 4:2:2 or 4:4:4")
		})
	}
}

// Viewers of IPTV apps keep their channel where weir must not encode it, and the operator reads who cannot watch.
func TestAChannelStaysOnAirWithoutItsExtras(t *testing.T) {
	t.Parallel()
	file := clip(t, "a.ts", openGOPs)
	for remedy, prepare := range map[string]func(*house, *Channel){
		"encoder.capacity":            func(h *house, _ *Channel) { h.e.env.capacity.limit = func() int { return 1 } },
		"turn encode_for_browsers on": func(_ *house, c *Channel) { c.NoBrowsers = true },
	} {
		t.Run(remedy, func(t *testing.T) {
			t.Parallel()
			h := newHouse(t)
			c := h.channel(file, "copy")
			prepare(h, &c)
			h.set(c)
			if s := h.notes(remedy); s.Renditions != nil || s.Restarts > 0 || !s.AppsOnly || h.startsWithIDR() {
				t.Errorf("the video is not copied: %+v", s)
			}
			if h.media("180p").IndependentSegments {
				t.Error("the playlist says that each segment decodes without the one before")
			}
		})
	}
}

// No frame of intra refresh is whole, although MP4 flags some as key frames.
func TestCopiedIntraRefreshIsNotCalledIndependent(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	c := h.channel(clip(t, "a.ts", broadcast+"-x264-params intra-refresh=1:bframes=0"), "copy")
	c.NoBrowsers = true
	h.set(c)
	h.notes("it has intra refresh")
	if h.publishes("180p", 3).IndependentSegments {
		t.Error("the playlist says that each segment decodes without the one before")
	}
}

// The FFmpeg that encodes for browsers hangs. Viewers of apps get the copy again, and not the backup.
func TestFailedExtrasAreNoFailedInput(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	news := h.channel(clip(t, "a.ts", openGOPs)+" slate", "copy")
	news.Stall = 4 * time.Second // FFmpeg may hang for twice as long
	h.set(news)
	h.notes("it is encoded")
	h.e.mu.Lock()
	c := h.e.channels["c"]
	h.e.mu.Unlock()
	c.mu.Lock()
	r := c.current
	c.mu.Unlock()
	h.publishes("180p", 1)
	if err := syscall.Kill(r.process.PID(), syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if s := h.notes("see in the log"); s.Input != 0 || s.Switches > 0 || s.Inputs[0].Error != "" || s.Renditions != nil {
		t.Errorf("%+v", s)
	}
}

// A viewer zaps between two channels that need encoding for browsers, on a machine with room for one.
func TestALingeringChannelGivesItsExtrasUp(t *testing.T) {
	k := capacity{limit: func() int { return 100 }}
	left, watched, third := &run{}, &run{}, &run{}
	if !k.extend(left, &channel{demand: &demand{}}, 90, time.Now()) || !k.extend(watched, &channel{}, 90, time.Now()) || !left.yields.Load() {
		t.Error("the channel that is watched has no room")
	}
	if k.extend(third, &channel{}, 90, time.Now()) || watched.yields.Load() {
		t.Error("a channel that is watched has lost its room")
	}
}

// A channel that keeps losing its room asks for it less and less often, so that browsers do not stop twice a minute.
func TestExtrasThatAreLostAgainAreTriedLater(t *testing.T) {
	var v review
	now := time.Now()
	for _, want := range []time.Duration{time.Minute, 2 * time.Minute, 4 * time.Minute} {
		v.note(&run{hasExtras: true}, now)
		v.note(&run{lacksExtras: true}, now)
		v.note(&run{lacksExtras: true}, now)
		if got := v.at.Sub(now); got != want {
			t.Errorf("after %v, want %v", got, want)
		}
	}
}

// A channel in MPEG-2 plays nowhere unless it is encoded, so it takes the room of one that only browsers need encoded. That
// one gets the room back when it is free.
func TestExtrasGiveWayToWhatCannotBeCopied(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	var limit atomic.Int64
	limit.Store(4) // each takes 2.5
	h.e.env.capacity.limit = func() int { return int(limit.Load()) }
	open, mpeg2 := h.channel(clip(t, "a.ts", openGOPs), "copy"), h.channel(clip(t, "b.ts", "V A -t 60 -c:a aac -c:v mpeg2video"), "copy")
	mpeg2.Name = "d"
	h.set(open)
	h.notes("it is encoded")

	h.set(open, mpeg2)
	h.notes("encoder.capacity")
	h.until("the channel in MPEG-2 is on air", func() bool {
		s, _ := h.e.Status("d")
		return s.State == OnAir
	})

	limit.Store(6)
	h.e.mu.Lock()
	c := h.e.channels["c"]
	h.e.mu.Unlock()
	c.mu.Lock()
	c.sources[0].review.at = time.Now()
	c.mu.Unlock()
	if s := h.notes("it is encoded"); s.Restarts > 0 {
		t.Errorf("%+v", s)
	}
}
