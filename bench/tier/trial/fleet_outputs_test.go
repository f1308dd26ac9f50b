package trial

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/internal/format/mpegts/streamtest"
)

// A recording keeps a transport stream while it arrives.
type recording struct {
	mu      sync.Mutex
	packets []byte
}

func startRecording(from io.Reader) *recording {
	r := &recording{}
	go func() { _, _ = io.Copy(r, from) }() // until the test closes it
	return r
}

func (r *recording) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.packets = append(r.packets, p...)
	return len(p), nil
}

func (r *recording) verdict() streamtest.Verdict {
	r.mu.Lock()
	defer r.mu.Unlock()
	return streamtest.Judge(r.packets)
}

// udpTarget returns the URL of an output, and what that receives.
func udpTarget(t *testing.T) (string, *recording) {
	t.Helper()
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return "udp://" + c.LocalAddr().String(), startRecording(c)
}

// Both origins can play both schedules. One pushes that which is placed, and none that which waits for a pair.
func TestAFleetPushesAScheduleOnlyWhereItIsPlaced(t *testing.T) {
	story(t)
	f := newFleet(t)
	first, placed := udpTarget(t)
	second, unplaced := udpTarget(t)
	f.startOrigins(2, fmt.Sprintf("vod: {%s}\nchannels:\n  cinema: {schedule: [movie], segment_duration: 1s, outputs: %q}\n"+
		"  waits: {schedule: [movie], segment_duration: 1s, outputs: %q, pair: true}\n", smallTitles, first, second))
	f.origins[0].command("vod", "add", movie(t), "movie")
	f.origins[0].until("the output", func() bool {
		v := placed.verdict()
		return v.Lasts > 3*time.Second || v.Faults != nil && len(v.Units) > 0
	})
	if v, none := placed.verdict(), unplaced.verdict(); v.Faults != nil || len(none.Units) > 0 {
		t.Errorf("placed: %+v; not placed: %+v", v, none)
	}
}

// A channel is pushed by one origin, and watched as MPEG-TS through any. Both go on when its origin is killed.
func TestOutputsAndMPEGTSFollowAChannelThroughAFleet(t *testing.T) {
	story(t)
	f := newFleet(t)
	target, pushed := udpTarget(t)
	f.startOrigins(2, "")
	airing, other := f.named(f.add(f.origins[0], "news", map[string]any{"outputs": target}).Origin)
	f.edge.awaitLive("news", time.Time{})
	streams := map[string]*recording{"the output": pushed}
	for name, view := range map[string]string{"the edge": f.edge.view, "the other origin": other.view} {
		resp, err := http.Get(view + "/live/news/index.ts")
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %v, %v", name, resp, err)
		}
		defer resp.Body.Close()
		streams[name] = startRecording(resp.Body)
	}
	goOn := func(when string) {
		for name, r := range streams {
			before := r.verdict().Units[0x100]
			other.until(name+" "+when, func() bool { return r.verdict().Units[0x100] > before+30 })
		}
	}
	goOn("at first")
	if v := streams["the output"].verdict(); v.Faults != nil { // as it would if both origins pushed
		t.Errorf("the output: %+v", v)
	}
	airing.end(syscall.SIGKILL)
	other.awaitLive("news", time.Now())
	goOn("after the move")
	for name, r := range streams {
		if v := r.verdict(); v.Faults != nil && name != "the output" { // that starts anew
			t.Errorf("%s: %+v", name, v)
		}
	}
}
