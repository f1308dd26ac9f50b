package encoder

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/internal/fragment"
)

// nvenc gives the house a card with sessions for one FFmpeg. The file holder has the process that holds them, and
// refusals returns how many others have asked meanwhile.
func (h *house) nvenc() (holder string, refusals func() int) {
	dir, tools := h.t.TempDir(), h.e.env.tools
	script := fmt.Sprintf(`#!/bin/sh
case "$*" in *h264_nvenc*)
	if kill -0 "$(cat %[1]s/holder)"; then echo >>%[1]s/refusals; echo "[error] OpenEncodeSessionEx failed" >&2; exit 1; fi
	echo $$ >%[1]s/holder
	for arg; do
		shift
		if [ "$arg" = h264_nvenc ]; then set -- "$@" libx264 -preset ultrafast; else set -- "$@" "$arg"; fi
	done
esac
exec %[2]s "$@"
`, dir, tools.Program)
	tools.Sandbox.Off = true // the script keeps its state in files
	tools.Hardware, tools.Program = ffmpeg.NVENC, filepath.Join(dir, "ffmpeg")
	if err := os.WriteFile(tools.Program, []byte(script), 0o700); err != nil {
		h.t.Fatal(err)
	}
	return filepath.Join(dir, "holder"), func() int {
		text, _ := os.ReadFile(filepath.Join(dir, "refusals"))
		return strings.Count(string(text), "\n")
	}
}

// The card cannot encode the backup and the returning input at once. The channel stays on it all the same.
func TestAChannelGivesUpItsOwnSessions(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	_, refusals := h.nvenc()
	port := h.port()
	c := h.channel(fmt.Sprintf("udp://127.0.0.1:%d test:160x90", port), "90p")
	c.Stall = time.Hour
	h.set(c)
	h.shows("the backup", 1)
	h.camera(port)
	if s := h.shows("the camera", 0); !slices.Contains(s.Command, "h264_nvenc") || refusals() != 1 {
		t.Errorf("%d refusals, %+v", refusals(), s)
	}
	h.publishes("90p", 1)
}

// Another program has the card for a while. The channel asks again after each backoff, and viewers notice only the return.
func TestAChannelReturnsToTheCard(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	holder, refusals := h.nvenc()
	if err := os.WriteFile(holder, fmt.Append(nil, os.Getpid()), 0o600); err != nil {
		t.Fatal(err)
	}
	h.set(h.channel("test:160x90", "90p"))
	first := h.shows("by software", 0)
	h.e.mu.Lock()
	c := h.e.channels["c"].channel
	h.e.mu.Unlock()
	endBackoff := func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.card.softwareUntil = time.Now()
	}
	endBackoff()
	h.until("the card refuses again", func() bool { return c.status().Restarts == 2 })
	h.publishes("90p", 1)
	if s := c.status(); s.Since != first.Since || !slices.Contains(s.Command, "libx264") || refusals() != 2 {
		t.Errorf("%d refusals, %+v", refusals(), s)
	}
	if err := os.Remove(holder); err != nil {
		t.Fatal(err)
	}
	endBackoff()
	h.until("the card encodes", func() bool { return slices.Contains(c.status().Command, "h264_nvenc") })
	h.publishes("90p", 1)
}

// A driver fails at some frames, long after the start. Viewers get software, and not one discontinuity after another.
func TestACardThatKeepsFailingOnAirIsGivenUp(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	holder, _ := h.nvenc()
	h.set(h.channel("test:160x90", "90p"))
	encodes := func(restarts int, encoder string) {
		h.until(encoder+" is on air", func() bool {
			s, _ := h.e.Status("c")
			return s.State == OnAir && s.Restarts == restarts && slices.Contains(s.Command, encoder)
		})
	}
	for restarts := range 2 {
		encodes(restarts, "h264_nvenc")
		text, _ := os.ReadFile(holder)
		pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
		if err == nil {
			err = syscall.Kill(pid, syscall.SIGKILL)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	encodes(2, "libx264")
}

// A channel starts the next run as soon as FFmpeg's output ends, which is before it knows why. If it then gives the card
// up, that run does not get on air either.
func TestARunThatStartedDuringAFailureIsGivenUpWithTheCard(t *testing.T) {
	s := &source{feed: &feed{}}
	c := &channel{sources: []*source{s}, log: slog.New(slog.DiscardHandler)}
	start := func() *run {
		x := newFollower(&fragment.Header{}, &clock{}, make([]fragment.Chunk, 1))
		r := &run{feed: s.feed, follower: x, began: time.Now(), ended: make(chan struct{})}
		r.hardware = c.card.tools(&ffmpeg.Tools{Hardware: ffmpeg.NVENC}, r).Hardware != ""
		return r
	}
	c.next = start()
	for i, givenUp := range []bool{false, true} {
		next := start()
		c.current, c.next = c.next, next
		c.current.onAir = time.Now()
		c.runEnded(c.current, errEnded)
		if (c.next == nil) != givenUp || next.follower.isEnded() != givenUp {
			t.Fatalf("after failure %d, the next run is wanted: %v, and ended: %v", i+1, c.next != nil, next.follower.isEnded())
		}
	}
	if start().hardware {
		t.Error("a new run uses the card")
	}
}
