package origin

import (
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/web"
	"weir/playlist"
)

// reconfigure gives channel c new settings, and calls meanwhile again and again until they are in force.
func (r *rig) reconfigure(c Channel, meanwhile func()) {
	r.Helper()
	if err := r.o.Configure(Channel{}, map[string]Channel{"c": c}); err != nil {
		r.Fatal(err)
	}
	var done atomic.Bool
	go func() { r.o.Reconfigure("c"); done.Store(true) }()
	for !done.Load() && !r.Failed() {
		meanwhile()
		runtime.Gosched()
	}
	synctest.Wait()
}

// Players give up at a 410, and caches keep a 404. No viewer gets either while a channel restarts, and the archive gets
// every segment.
func TestViewersAndTheArchiveMissNothingOfAReconfiguredChannel(t *testing.T) {
	tier.Long(t)
	c := Channel{DVR: 2 * time.Minute, Archive: time.Hour}
	onDisk(t, 1, Options{Defaults: c, Bucket: blob.NewMemory()}, func(m *machine) {
		past := "/live/c/@" + time.Now().UTC().Format("20060102T150405Z") + "/180p/"
		e := m.encoder(bench.EncoderOptions{Continuous: true})
		const rounds, each = 12, 20
		for range rounds {
			m.run(e, each)
			before := m.watch("180p")
			c.Window = 40*time.Second + (c.Window+time.Second)%(10*time.Second)
			m.reconfigure(c, func() {
				if p := m.watch("180p"); p == nil || p.MediaSequence+uint64(len(p.Segments)) != before.MediaSequence+uint64(len(before.Segments)) {
					m.Errorf("the playlist is %s", sketch(p))
				}
			})
		}
		if n := strings.Count(m.log.String(), "channel restarts"); n != rounds {
			m.Errorf("%d restarts", n)
		}
		a := m.get(past + "index.m3u8")
		p, err := playlist.ParseMedia([]byte(a.body))
		if err != nil {
			m.Fatal(a, err)
		}
		m.is("the past", sketch(p), strings.Repeat("x", rounds*each))
		if m.metric("weir_archive_uploaded_bytes_total") == 0 {
			m.Error("nothing is in the archive")
		}
	})
}

// Low-latency viewers wait for a part that the channel will not publish before its restart.
func TestWaitingViewersAreAnsweredWhenAChannelIsReconfigured(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		n := s.nextSegment()
		s.open(5)
		s.chunk()
		calls := []*call{s.at(n, 1), s.ask(s.hint())}
		for _, c := range calls {
			c.waits()
		}
		s.reconfigure(Channel{Window: time.Minute}, func() { time.Sleep(time.Millisecond) })
		for _, c := range calls {
			c.is(503)
		}
		time.Sleep(maxAhead)
	})
}

// filled returns the bytes of segment i of [machine.fill].
func filled(i int) string { return strings.Repeat(string(rune('a'+i)), eveningSegment) }

// fill pushes a window of segments, and returns their names once they have left memory.
func (m *machine) fill() (names []string) {
	m.Helper()
	for i := range 15 {
		m.put(fmt.Sprintf("x%d.ts", i), filled(i))
		m.put("index.m3u8", window("x", i+1))
		time.Sleep(2 * time.Second)
	}
	for _, s := range m.media("main").Segments {
		names = append(names, s.URI)
	}
	time.Sleep(11 * time.Second)
	if n := m.o.inUse(); n >= eveningSegment {
		m.Fatalf("%d bytes are in memory", n)
	}
	return names
}

// A request finds the channel, then a restart closes the log, and only then the request gets to the disk. The viewer
// receives the segment as soon as the restart is done.
func TestReadFromDiskWaitsForARestart(t *testing.T) {
	onDisk(t, 1, Options{}, func(m *machine) {
		names := m.fill()
		found := m.o.viewed(m.Context(), "c").pub.View
		err := m.o.ConfigureChannel("c", &Channel{Window: time.Minute})
		if err != nil {
			m.Fatal(err)
		}
		m.disk.Stall(disktest.ReadDir) // the log cannot be opened again
		m.o.Reconfigure("c")
		resumes := time.Now().Add(2*time.Second + time.Millisecond)
		time.AfterFunc(time.Until(resumes), m.disk.Resume)

		file, err := found.Open(m.Context(), "main", names[0])
		if late := time.Since(resumes); late != 0 {
			m.Errorf("the response came %v after the restart", late)
		}
		if err != nil {
			m.Fatal(err)
		}
		defer file.Body.Close()
		got, err := web.ReadAll(m.Context(), file.Body, eveningSegment)
		if err != nil || string(got) != filled(0) {
			m.Errorf("%d bytes, %v", len(got), err)
		}
		if n := m.metric("weir_store_reads_total", "error"); n > 0 {
			m.Errorf("%v reads count as errors of the disk", n)
		}
	})
}

// Slow viewers hold no memory, and read the rest of their segment from disk. No restart cuts their downloads.
func TestDownloadsFromDiskOutlastRestarts(t *testing.T) {
	onDisk(t, 1, Options{Memory: 32 * eveningSegment}, func(m *machine) {
		var downloads []*web.Response
		for _, name := range m.fill() {
			resp, err := m.o.Viewers().Serve(m.Context(), &web.Request{Method: "GET", Path: "/live/c/main/" + name})
			if err != nil {
				m.Fatal(err)
			}
			defer resp.Close()
			downloads = append(downloads, resp)
		}
		m.reconfigure(Channel{Window: time.Minute}, synctest.Wait)
		m.reconfigure(Channel{Window: 2 * time.Minute}, synctest.Wait)
		for i, resp := range downloads {
			got, err := web.ReadAll(m.Context(), resp.Body, eveningSegment)
			if err != nil || string(got) != filled(i) {
				m.Errorf("segment %d: %d bytes, %v", i, len(got), err)
			}
		}
	})
}

// Without a disk, only its checkpoint keeps the numbers of a fleet's channel from going back. The fleet starts a channel
// that it finds missing, and so does an encoder, but neither has that checkpoint.
func TestAFleetsChannelIsNeverMissingWhileItRestarts(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		moves := r.o.Moves()
		if err := moves.Continue("c", 1, nil); err != nil {
			r.Fatal(err)
		}
		push := func(prefix string) *playlist.Media {
			for i := range 5 {
				r.put(fmt.Sprint(prefix, i, ".ts"), fmt.Sprint(prefix, i))
				r.put("index.m3u8", window(prefix, i+1))
				time.Sleep(2 * time.Second)
			}
			m, err := playlist.ParseMedia([]byte(r.get("/live/c/main/index.m3u8").body))
			if err != nil {
				r.Fatal(err)
			}
			return m
		}
		before := push("x")
		swept := 0
		r.log.onLine.Store(new(func(line string) {
			if strings.Contains(line, "channel restarts with new settings") {
				swept++
				if moves.Checkpoint("c") == nil {
					r.Error("the channel is missing")
				}
			}
		}))
		if err := r.o.ConfigureChannel("c", &Channel{Window: 8 * time.Second}); err != nil {
			r.Fatal(err)
		}
		r.o.Reconfigure("c")
		after := push("y")
		if swept != 1 || after.MediaSequence < before.MediaSequence+uint64(len(before.Segments)) {
			r.Errorf("after %d restarts the playlist starts at %d, and did at %d before", swept, after.MediaSequence, before.MediaSequence)
		}
	})
}
