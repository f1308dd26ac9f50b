package origin

import (
	"slices"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/storage/disk/disktest"
	"weir/origin/internal/storage/recording"
	"weir/playlist"
)

// What is published while the disk syncs what came before is known to the next process too: it
// lists it at once, under its name and with its length, so that nobody sees anything taken back.
func TestSegmentsPublishedDuringASyncSurviveAKill(t *testing.T) {
	onDisk(t, 33, Options{Defaults: Channel{Window: 12 * time.Second, DVR: 5 * time.Minute}}, func(m *machine) {
		e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1})
		m.run(e, 6)
		m.disk.Stall(disktest.Sync)
		m.run(e, 2)
		m.disk.ReleaseBlocked() // what was told of meanwhile is to be synced, too
		m.run(e, 2)
		was := m.watch("180p")
		m.disk.Kill(m.rng)
		m.disk.Resume()
		m.halt()
		m.again()
		is := m.watch("180p")
		if is == nil {
			m.Fatal("there is no playlist")
		}
		if before, now := was.Next(), is.Next(); now < before {
			m.Fatalf("the playlist ended before %d, and ends before %d", before, now)
		}
		for i := range was.Segments {
			n := was.MediaSequence + uint64(i)
			if n < is.MediaSequence {
				continue
			}
			a, b := &was.Segments[i], &is.Segments[n-is.MediaSequence]
			if a.URI != b.URI || a.Duration != b.Duration || !a.ProgramDateTime.Equal(b.ProgramDateTime) {
				m.Errorf("%d was %s of %v, and is %s of %v", n, a.URI, a.Duration, b.URI, b.Duration)
			}
		}
	})
}

// A busy disk is slow to create files. The gaps and the segment that an origin publishes first after a
// start need no new file, so a second kill does not take them back.
func TestTheFirstSegmentsAfterAStartSurviveAKill(t *testing.T) {
	onDisk(t, 37, Options{}, func(m *machine) {
		e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1})
		m.run(e, 3)
		for range 4 { // the reservation runs out, so the clock allows the next numbers
			time.Sleep(bench.ClipSegment)
			e.Skip()
		}
		m.kill()
		restored := m.restored("180p")
		m.disk.Stall(disktest.Create, disktest.Sync, disktest.SyncDir)
		m.run(e, 4)
		was := m.watch("180p")
		if was.Next() == restored.Next() {
			m.Fatal("nothing was published after the start")
		}
		m.disk.Kill(m.rng)
		m.disk.Resume()
		m.halt()
		m.again()
		if is := m.watch("180p"); is.Next() < was.Next() {
			m.Errorf("the playlist went back from %s to %s", sketch(was), sketch(is))
		}
	})
}

// Where many channels wait for their turn to be synced, a kill takes none of what waits: the next
// process lists the same media, and no gap.
func TestSegmentsWaitingForASyncSurviveAKill(t *testing.T) {
	onDisk(t, 35, Options{Defaults: Channel{Window: 12 * time.Second, DVR: 5 * time.Minute}}, func(m *machine) {
		e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1})
		m.run(e, 6)
		for range recording.SyncsAtOnce { // others have all turns there are
			m.o.turns.Ask()
		}
		m.run(e, 1) // it may have had one before
		syncs := m.disk.Calls(disktest.Sync)
		m.run(e, 2)
		if n := m.disk.Calls(disktest.Sync); n != syncs {
			t.Fatalf("%d syncs out of turn", n-syncs)
		}
		was := m.watch("180p")
		m.kill()
		is := m.watch("180p")
		if is == nil || is.Next() < was.Next() {
			t.Fatalf("the playlist ended before %d, and is %+v", was.Next(), is)
		}
		for i, s := range is.Segments {
			if n := is.MediaSequence + uint64(i); n < was.Next() && s.Gap {
				t.Errorf("%d is a gap", n)
			}
		}
	})
}

// What the disk had no time to be told of is known to no other process, and so is how far the
// other renditions were: a playlist says nothing of them until they go on, and never less than
// it did.
func TestReportsNeverGoBack(t *testing.T) {
	onDisk(t, 34, Options{Defaults: Channel{Window: 12 * time.Second, DVR: 5 * time.Minute}}, func(m *machine) {
		reports := func() []playlist.Report {
			m.Helper()
			p, err := playlist.ParseMedia([]byte(m.get("/live/c/180p/index.m3u8").body))
			if err != nil {
				m.Fatal(err)
			}
			return p.Reports
		}
		e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 2})
		m.run(e, 6)
		m.disk.Stall(disktest.Write)
		m.run(e, 1)
		was := reports()
		m.disk.Kill(m.rng)
		m.disk.Resume()
		m.halt()
		m.again()
		for _, why := range []string{"a kill", "a restart in good order before anything came"} {
			if is := reports(); len(was) != 1 || len(is) != 0 {
				m.Errorf("before %+v, after %s %+v", was, why, is)
			}
			m.halt()
			m.again()
		}
		m.run(e, 1)
		if is := reports(); len(is) != 1 || is[0].LastMSN <= was[0].LastMSN {
			m.Errorf("before %+v, after the next segment %+v", was, is)
		}
		m.halt()
		was = reports()
		m.again()
		if is := reports(); !slices.Equal(is, was) {
			m.Errorf("before %+v, after a restart in good order %+v", was, is)
		}
	})
}

// Whoever reads each version misses no number: also where an origin is killed again and again, and
// stands in for all numbers that may have been used with gaps, more than a window has room for. Only an outage that
// is longer than the window leaves numbers out, since viewers may have seen those leave.
func TestEachNumberIsListedOnceOverKills(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	onDisk(t, 36, Options{Defaults: Channel{Window: 12 * time.Second, DVR: 5 * time.Minute}}, func(m *machine) {
		e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1})
		m.run(e, 6)
		was, contiguous := m.watch("180p"), 0
		defer func() {
			if contiguous < 10 {
				m.Errorf("only %d versions have followed a kill and a short outage", contiguous)
			}
		}()
		edge := func(p *playlist.Media) time.Time { return p.Segments[len(p.Segments)-1].ProgramDateTime }
		for range 60 {
			for range 1 + m.rng.IntN(6) {
				for range m.rng.IntN(5) {
					time.Sleep(bench.ClipSegment)
					e.Skip()
				}
				m.kill()
			}
			for range 1 + m.rng.IntN(4) {
				m.run(e, 1)
				if m.rng.IntN(2) == 0 {
					m.kill() // before anybody has read it
				}
				is := m.restored("180p")
				if edge(is).Sub(edge(was)) <= 10*time.Second && is.Next() > was.Next()+1 {
					contiguous++
					if is.MediaSequence > was.Next() {
						m.Fatalf("%d to %d were never listed", was.Next(), is.MediaSequence-1)
					}
				}
				was = is
			}
		}
	})
}
