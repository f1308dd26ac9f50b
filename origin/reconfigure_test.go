package origin

import (
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/blob"
	"weir/internal/synctest"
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
	tier.LongIfRaced(t)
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
