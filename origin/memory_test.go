package origin

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/web"
)

const eveningSegment = 64 << 10

// An evening pushes segments of 2 s to many channels at the same moments.
type evening struct {
	*rig
	encoder string      // the end of the channels' names in ingest URLs
	extra   int64       // bytes by which segments are larger than usual
	taken   [200]string // by channel: + for each segment that was taken, - for each that was refused
}

// play pushes n segments to the channels from first up to end.
func (e *evening) play(n, first, end int) {
	e.Helper()
	for range n {
		e.pushNext(first, end)
		time.Sleep(2 * time.Second)
		synctest.Wait()
	}
}

// pushNext pushes one segment to each of those channels, and takes no time.
func (e *evening) pushNext(first, end int) {
	e.Helper()
	for c := first; c < end; c++ {
		dir, i := fmt.Sprintf("/ingest/c%d%s/", c, e.encoder), len(e.taken[c])
		_, err := e.send("PUT", fmt.Sprintf("%sx%d.ts", dir, i), zeros(eveningSegment+e.extra))
		switch {
		case err == nil:
			e.taken[c] += "+"
		case web.ReasonOf(err) == "channel_refused" && strings.Contains(err.Error(), "store.memory"):
			e.taken[c] += "-"
		default:
			e.Fatal(err)
		}
		_, err = e.send("PUT", dir+"index.m3u8", strings.NewReader(window("x", i+1)))
		if err != nil {
			e.Fatal(err)
		}
		if used := e.o.inUse(); used > e.o.opts.Memory*5/4 {
			e.Fatalf("%d bytes are in use", used)
		}
	}
}

// went checks the ups and downs of the channels from first up to end, and what viewers and the operator see of them.
func (e *evening) went(first, end int, want string) {
	e.Helper()
	for c := first; c < end; c++ {
		if got := string(slices.Compact([]byte(e.taken[c]))); got != want {
			e.Errorf("c%d%s went %s, want %s", c, e.encoder, e.taken[c], want)
		}
		name, onAir := fmt.Sprint("c", c), strings.HasSuffix(want, "+")
		info, err := e.o.Stream(name)
		if err != nil || strings.Contains(info.Refused, "store.memory") == onAir {
			e.Errorf("%s: its status says %q, %v", name, info.Refused, err)
		}
		for _, path := range []string{"/index.m3u8", "/main/index.m3u8"} {
			a := e.get("/live/" + name + path)
			plays := a.status == 200 && !strings.Contains(a.body, "GAP")
			waits := a.status == 503 && strings.Contains(a.body, "store.memory")
			if plays != onAir || waits == onAir {
				e.Errorf("%s%s%s: %d %s", name, e.encoder, path, a.status, a.body)
			}
		}
	}
}

// fetchesWindow checks that a viewer receives each segment that a channel lists.
func (e *evening) fetchesWindow(channel string) {
	e.Helper()
	dir := "/live/" + channel + "/main/"
	for line := range strings.FieldsSeq(e.get(dir + "index.m3u8").body) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		a := e.get(dir + line)
		if len(a.body) != eveningSegment {
			e.Fatalf("%s%s: %d, %d bytes", dir, line, a.status, len(a.body))
		}
	}
}

// Channels whose needs are all unknown are no reason to refuse one.
func TestChannelsThatStartTogetherAreAllAdmitted(t *testing.T) {
	tier.Long(t)
	onDisk(t, 4, Options{Memory: 1000 * eveningSegment}, func(m *machine) {
		e := &evening{rig: m.rig, encoder: "@a"}
		e.play(10, 0, 200)
		e.went(0, 200, "+")
	})
}

// A channel that was too large returns by itself when its bit rate has fallen.
func TestRefusedChannelIsMeasuredAnew(t *testing.T) {
	underClock(t, Options{Memory: 40 * eveningSegment}, func(r *rig) {
		e := &evening{rig: r, extra: 3 * eveningSegment}
		e.play(5, 0, 1)
		e.went(0, 1, "+-")
		e.extra = 0
		e.play(170, 0, 1)
		e.went(0, 1, "+-+")
	})
}

// Of channels that start together, those that will fit lose nothing. The others are refused once, and return when the
// first have stopped.
func TestChannelsBeyondMemoryAreRefusedWholeAndReturn(t *testing.T) {
	tier.LongIfRaced(t)
	for _, encoder := range []string{"", "@a"} {
		underClock(t, Options{Memory: 90 * eveningSegment}, func(r *rig) {
			e := &evening{rig: r, encoder: encoder}
			e.play(50, 0, 7)
			e.play(5, 0, 8)
			e.went(0, 4, "+")
			e.went(4, 8, "-")
			logged := strings.Count(r.log.String(), "refused")
			if n := r.metric("weir_origin_channels_refused"); n != 4 || logged != 2*4 { // in message and reason
				t.Errorf("%v channels are refused\n%s", n, r.log)
			}
			if n := r.metric("weir_origin_refusals_total", "channel_refused"); n != 3*55+5 {
				t.Errorf("%v refusals are counted", n)
			}
			e.play(25, 4, 8)
			e.went(4, 8, "-+")
		})
	}
}

// With a disk, channels fit whose windows would not. When it fails, the oldest stay whole, and the others return with it.
func TestFailingDiskCostsOnlyTheYoungestChannels(t *testing.T) {
	tier.Long(t)
	f := func(fail, repair func(m *machine)) {
		t.Helper()
		onDisk(t, 2, Options{Memory: 90 * eveningSegment}, func(m *machine) {
			e := &evening{rig: m.rig}
			e.play(20, 0, 12)
			e.went(0, 12, "+")
			fail(m)
			for range 40 {
				e.play(1, 0, 12)
				e.fetchesWindow("c0")
			}
			e.went(4, 12, "+-")
			repair(m)
			e.play(30, 0, 12)
			e.went(0, 4, "+")
			e.went(4, 12, "+-+")
		})
	}
	f(func(m *machine) { m.disk.Full(0) }, func(m *machine) { m.disk.Full(-1) })
	for _, op := range []disktest.Op{disktest.Write, disktest.Sync} {
		f(func(m *machine) { m.disk.Fail(op, io.ErrShortWrite) }, func(m *machine) { m.disk.Fail(op, nil) })
	}
	f(func(m *machine) { m.disk.Stall() }, func(m *machine) { m.disk.Resume() })
}

// A disk that needs 8 s for each sync does not count as slow yet, but segments stay in memory for longer than forecast.
// The oldest channels lose nothing, and the youngest stay off the air until the disk has recovered.
func TestLaggingDiskCostsOnlyTheYoungestChannels(t *testing.T) {
	tier.Long(t)
	onDisk(t, 1, Options{Memory: 90 * eveningSegment}, func(m *machine) {
		e := &evening{rig: m.rig}
		e.play(10, 0, 16)
		m.disk.Stall(disktest.Sync)
		for range 6 {
			e.play(4, 0, 16)
			m.disk.ReleaseBlocked()
		}
		m.disk.Resume()
		e.play(35, 0, 16)
		e.went(0, 4, "+") // which of those in between fit depends on their turns to sync
		e.went(13, 16, "+-+")
		if n := m.metric("weir_origin_channels_refused") + m.metric("weir_origin_gaps_total"); n > 0 {
			t.Errorf("%v channels are still refused, or segments are gaps", n)
		}
	})
}

// While such a disk lets memory run over, only whole channels are refused: no upload of one on air fails.
func TestLaggingDiskFailsNoUploadOfAChannelOnAir(t *testing.T) {
	tier.Long(t)
	for _, channels := range []int{12, 21} {
		onDisk(t, 1, Options{Memory: 90 * eveningSegment}, func(m *machine) {
			e := &evening{rig: m.rig}
			e.play(10, 0, channels)
			m.disk.Stall(disktest.Sync)
			for range 6 {
				e.play(4, 0, channels)
				m.disk.ReleaseBlocked()
			}
			e.went(0, 4, "+")
		})
	}
}

// The channels that a working disk leaves room for lose nothing of their DVR either.
func TestAdmittedChannelsAreRecordedWhole(t *testing.T) {
	tier.LongIfRaced(t)
	onDisk(t, 3, Options{Memory: 40 * eveningSegment}, func(m *machine) {
		e := &evening{rig: m.rig}
		e.play(2, 0, 9)
		e.play(10, 0, 30)
		m.disk.Stall() // for a moment, in which more than a quarter of the memory waits for it
		e.play(2, 0, 30)
		m.disk.Resume()
		e.play(8, 0, 30)
		e.went(0, 9, "+")
		e.went(9, 30, "-")
		if n := m.metric("weir_store_lost_total"); n > 0 {
			t.Errorf("%v segments were not recorded", n)
		}
	})
}

// FFmpeg sends its init segment once. A channel that was refused from its start still plays when there is room.
func TestRefusedChannelKeepsItsInitSegment(t *testing.T) {
	tier.LongIfRaced(t)
	underClock(t, Options{Memory: 82 * eveningSegment}, func(r *rig) {
		e := &evening{rig: r}
		e.play(2, 0, 4)
		late := r.chunker("v", "lo")
		late.init()
		for i := range 70 {
			_, err := r.send("PUT", "/ingest/c/"+late.path(i), strings.NewReader(string(late.unit())))
			if i < 45 && err == nil {
				t.Fatal("the channel was admitted")
			}
			r.put("v.m3u8", fmt.Sprintf("#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n"+
				"#EXT-X-MAP:URI=%q\n#EXTINF:2,\n%s\n", i, late.mapPath(), late.path(i)))
			e.play(1, i/45*4, 4) // the others stop after 90 s
		}
		if list := r.media("v").Segments; len(list) == 0 || list[0].Gap {
			t.Errorf("listed: %v", list)
		}
	})
}
