package profiles

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// A listing has all subscribers but "stranger".
type listing struct {
	times profile.LastPlaybacks
	since uint32

	unasked bool
}

func (l *listing) Postpone() bool {
	if l.unasked {
		l.since = 0
	}
	return l.unasked
}

func (*listing) IsEmpty() bool             { return false }
func (*listing) Has(id subscriber.ID) bool { return id != "stranger" }
func (l *listing) KnownSince(since uint32) { l.since = since }
func (l *listing) Forget()                 { clear(l.times) }

func (*listing) Loaded() <-chan struct{} {
	loaded := make(chan struct{})
	close(loaded)
	return loaded
}

func (l *listing) Raise(times profile.LastPlaybacks) {
	maps.DeleteFunc(times, func(id subscriber.ID, at uint32) bool { return at <= l.times[id] })
	maps.Copy(l.times, times)
}

// A lister is an origin that keeps last playbacks.
type lister struct {
	*Server
	*listing
	keeps *bool
}

func newLister(t testing.TB, like *Server) lister { return restarted(withActivity(t, like).o) }

// restarted returns an origin with the tables of another, after its first second.
func restarted(o Options) lister {
	l := lister{listing: &listing{times: profile.LastPlaybacks{}}, keeps: new(true)}
	o.Activity.Listing, o.Activity.Keeps = l.listing, func() bool { return *l.keeps }
	l.Server = New(o)
	l.tick()
	return l
}

func (l lister) tick() {
	check(l.pull(context.Background()))
	check(l.last.step(context.Background()))
}

func (l lister) sweepAll() {
	check(newActivitySweeper(l.activity, time.Time{}).sweep(context.Background()))
}

func (l lister) shows(t *testing.T, when string, since uint32, want profile.LastPlaybacks) {
	t.Helper()
	if !maps.Equal(l.times, want) || l.since != since {
		t.Errorf("%s: %v since %d, want %v since %d", when, l.times, l.since, want, since)
	}
}

func second(t time.Time) uint32 { return uint32(t.Unix()) }

func TestTheLastPlaybackOutlastsTheActivityAndARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := newLister(t, onFile(t)), time.Now()
		time.Sleep(time.Hour)
		latest := time.Now()
		for _, at := range []time.Time{latest, began, latest} {
			s.played("ann", "news", at)
		}
		refusal := profile.Activity{{Topic: profile.Topic{Kind: profile.Refused}, Until: latest.UnixMilli()}}
		must(s.call(profile.Call{Op: profile.Store, Notes: []profile.Note{{Owner: "bob", Activity: refusal.Pack()}}}))
		want := profile.LastPlaybacks{"ann": second(latest)}
		s.shows(t, "at once", second(began), want)
		s.tick()

		time.Sleep(2 * profile.ActivityLife)
		s.sweepAll()
		check((&sweeper{store: s.store, subscribers: s.o.Subscribers}).sweep(t.Context()))
		if all := s.dumpActivity(); all != "" {
			t.Error(all)
		}
		restarted(s.o).shows(t, "after a month", second(began), want)
	})
}

// The origin dies before it saves a playback, or one of the last release has taken it.
func TestASweepFindsLastPlaybacksInTheActivity(t *testing.T) {
	old, now := withActivity(t, onFile(t)), time.Now()
	old.played("ann", "news", now.Add(-time.Hour))
	s := restarted(old.o)
	s.sweepAll()
	s.tick()
	if s.since < second(now) {
		t.Error("the time before the upgrade counts as known")
	}
	restarted(s.o).shows(t, "after a sweep", s.since, profile.LastPlaybacks{"ann": second(now.Add(-time.Hour))})
}

// Else each origin of a fleet would save what one of them has taken.
func TestASweepLeavesANewPlaybackToTheOriginThatHasTakenIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newLister(t, onFile(t))
		b := restarted(a.o)
		time.Sleep(time.Minute)
		want := profile.LastPlaybacks{"ann": second(time.Now())}
		a.played("ann", "news", time.Now())
		b.sweepAll()
		b.shows(t, "while it may be saved", b.since, nil)

		again := restarted(a.o)
		again.sweepAll()
		again.shows(t, "after a crash", b.since, want)

		time.Sleep(savedWithin)
		b.sweepAll()
		b.shows(t, "if that origin stays away", b.since, want)
	})
}

// An unreadable table has no head.
type unreadable struct{ records.Table }

func (unreadable) Get(context.Context, []string) ([][]byte, error) { return nil, errQueue }

func TestAnOriginReadsManyPlaybacksOfAnotherOnlyWhenAsked(t *testing.T) {
	a := newLister(t, onFile(t))
	b := restarted(a.o)
	b.unasked = true
	play := func(viewers int, at uint32) {
		times := profile.LastPlaybacks{}
		for i := range viewers {
			times[subscriber.ID(fmt.Sprint("fan", i))] = at
		}
		a.last.note(times)
		a.tick()
	}
	agrees := func(when string) {
		t.Helper()
		b.tick()
		b.shows(t, when, a.since, a.times)
	}
	play(3, 1)
	agrees("with few playbacks")

	few := maps.Clone(b.times)
	play(100, 2)
	b.tick()
	b.shows(t, "with many", 0, few)
	table := b.last.table
	b.last.table = unreadable{table}
	if b.last.step(t.Context()) == nil {
		t.Error("the failure is not reported")
	}
	b.shows(t, "without the table", 0, few)
	b.last.table, b.unasked = table, false
	agrees("when asked")

	b.unasked = true
	play(100, 3)
	b.last.note(profile.LastPlaybacks{"fan0": 4})
	a.times["fan0"] = 4
	b.tick()
	if b.since != 0 || b.times["fan0"] != 4 || b.times["fan1"] != 2 {
		t.Errorf("after it has taken over: %v since %d", b.times, b.since)
	}
	b.unasked = false
	agrees("with a playback of its own")
}

func TestAnOriginReadsAShardThatItHasSavedOnlyIfAnotherHasChangedIt(t *testing.T) {
	a := newLister(t, onFile(t))
	b := restarted(a.o)
	table := &meteredTable{Table: a.last.table}
	a.last.table, a.unasked = table, true
	neighbour := subscriber.ID("bob")
	for i := 0; shardOf(neighbour) != shardOf("ann"); i++ {
		neighbour = subscriber.ID(fmt.Sprint("bob", i))
	}
	play := func(s lister, id subscriber.ID, at uint32, wantRead int) {
		t.Helper()
		s.last.note(profile.LastPlaybacks{id: at})
		s.tick()
		if table.shardsRead != wantRead {
			t.Errorf("after playback %d, %d shards were read", at, table.shardsRead)
		}
	}
	play(a, "ann", 1, 0)
	play(a, "ann", 2, 0)
	play(b, neighbour, 3, 0)
	play(a, "ann", 4, 1)
	play(a, "ann", 5, 1)
	a.shows(t, "in a fleet", b.since, profile.LastPlaybacks{"ann": 5, neighbour: 3})
}

// The playback waits while the origin learns of an erasure that has come before it.
func TestAPlaybackThatWaitsOutlastsAnEarlierErasure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newLister(t, onFile(t))
		b := restarted(a.o)
		a.played("bob", "news", time.Now())
		for _, keeps := range []bool{false, true} {
			time.Sleep(time.Hour)
			*b.keeps = keeps
			b.tick()
		}
		a.played("ann", "news", time.Now())
		check(a.last.follow(t.Context()))
		a.tick()
		a.shows(t, "when it is saved", b.since, profile.LastPlaybacks{"ann": second(time.Now())})
	})
}

func TestAnOriginThatStopsSavesTheLastPlaybacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLister(t, onFile(t))
		ctx, stop := context.WithCancel(t.Context())
		s.last.run(ctx, func(context.Context, error) {
			s.played("ann", "news", time.Now())
			stop()
		})
		restarted(s.o).shows(t, "after a stop", s.since, profile.LastPlaybacks{"ann": second(time.Now())})
	})
}

func TestAFleetSharesLastPlaybacksWhichGoWithTheSubscriberOrTheSetting(t *testing.T) {
	for name, open := range stores {
		t.Run(name, func(t *testing.T) {
			a := newLister(t, open(t))
			b, now := restarted(a.o), time.Now()
			a.played("ann", "news", now)
			b.played("ann", "news", now.Add(-time.Hour))
			b.played("bob", "news", now)
			for _, s := range []lister{a, b, a} {
				s.tick()
			}
			for _, s := range []lister{a, b} {
				s.shows(t, "in a fleet", a.since, profile.LastPlaybacks{"ann": second(now), "bob": second(now)})
			}

			a.o.Subscribers.(*allBut).gone = "bob"
			check(newActivitySweeper(a.activity, time.Time{}).removeGone(t.Context(), []subscriber.ID{"bob"}))
			if all := a.dump(); strings.Contains(all, "bob") || !strings.Contains(all, "ann") {
				t.Errorf("after the subscriber was deleted: %q", all)
			}

			*a.keeps, *b.keeps = false, false
			for _, s := range []lister{a, b} {
				s.tick()
				s.played("ann", "news", now)
				s.tick()
				s.shows(t, "after it was turned off", 0, nil)
			}
			if strings.Contains(a.dump(), "ann") {
				t.Error("a last playback is still stored")
			}
		})
	}
}

func TestASweepErasesTheLastPlaybackOfAFormerSubscriberWithoutActivity(t *testing.T) {
	s := newLister(t, onFile(t))
	check(s.last.merge(t.Context(), profile.LastPlaybacks{"ann": 1, "bob": 1}))
	s.o.Subscribers.(*allBut).gone = "bob"
	s.sweepAll()
	restarted(s.o).shows(t, "after a sweep", s.since, profile.LastPlaybacks{"ann": 1})
}

func TestAPairSharesLastPlaybacksAndTheirErasure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, began := newLister(t, onFile(t)), time.Now()
		a.played("ann", "news", began)
		a.tick()
		time.Sleep(2 * profile.ActivityLife)
		b := newLister(t, onFile(t))
		b.played("bob", "news", time.Now())
		a.o.Peer, b.o.Peer = b.PeerHandler, a.PeerHandler
		meet := func(when string, since uint32, want profile.LastPlaybacks) {
			for range 3 {
				b.tick()
				a.tick()
			}
			for _, s := range []lister{a, b} {
				s.shows(t, when, since, want)
				if must(s.pullPage(t.Context(), s.o.Peer())) {
					t.Errorf("%s: the pair does not come to rest", when)
				}
			}
		}
		meet("with a new origin", second(began), profile.LastPlaybacks{"ann": second(began), "bob": second(time.Now())})

		for _, keeps := range []bool{false, true} { // while b is away
			time.Sleep(time.Hour)
			*a.keeps = keeps
			a.tick()
		}
		a.played("dan", "news", time.Now())
		meet("after an erasure", second(time.Now()), profile.LastPlaybacks{"dan": second(time.Now())})
		if strings.Contains(a.dump()+b.dump(), "ann") {
			t.Error("an erased playback is still stored")
		}
	})
}

func TestLastPlaybacksMoveIntoTheDatabaseAndReturnFromASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before, began := newLister(t, onFile(t)), second(time.Now())
		check(before.last.merge(t.Context(), profile.LastPlaybacks{"ann": began, "stranger": began}))
		time.Sleep(time.Hour)

		restored := newLister(t, onFile(t))
		check(restored.RestoreLastPlaybacks(t.Context(), before.Table()))
		restored.tick()
		restored.shows(t, "from a snapshot", second(time.Now()), profile.LastPlaybacks{"ann": began})
		for _, keeps := range []bool{false, true} {
			*restored.keeps = keeps
			restored.tick()
			check(restored.RestoreLastPlaybacks(t.Context(), before.Table()))
			if strings.Contains(restored.dump(), "ann") {
				t.Error("a snapshot has brought back what was erased")
			}
		}

		o := before.o
		o.Database, _ = newFile(t)
		moved := restarted(o)
		check(moved.moveFile(t.Context()))
		moved.tick()
		moved.shows(t, "in the database", began, profile.LastPlaybacks{"ann": began, "stranger": began})
	})
}

// A meteredTable counts the bytes that are written to it and the shards that are read, or fails.
type meteredTable struct {
	records.Table
	written int
	fault   error

	shardsRead int
}

func (m *meteredTable) Get(ctx context.Context, keys []string) ([][]byte, error) {
	if keys[0] != headKey {
		m.shardsRead += len(keys)
	}
	return m.Table.Get(ctx, keys)
}

func (m *meteredTable) Update(ctx context.Context, keys []string, change func([][]byte)) error {
	if m.fault != nil {
		return m.fault
	}
	return m.Table.Update(ctx, keys, func(values [][]byte) {
		change(values)
		for _, value := range values {
			m.written += len(value)
		}
	})
}

func TestAKickOffIsSavedWithinABudgetAlsoAfterAFullDisk(t *testing.T) {
	s := newLister(t, onFile(t))
	all := func(at uint32) profile.LastPlaybacks {
		times := profile.LastPlaybacks{}
		for i := range 20_000 {
			times[subscriber.NewID(fmt.Sprint("customer", i), 1.7e9)] = at
		}
		return times
	}
	check(s.last.merge(t.Context(), all(1)))
	s.tick()
	table := &meteredTable{Table: s.last.table, fault: errQueue}
	s.last.table = table
	s.last.note(all(2))
	if s.last.step(t.Context()) == nil {
		t.Error("the failure is not reported")
	}
	table.fault = nil
	s.last.shardSize = 1 // as at an origin that has stood by since the table was empty
	for range 12 {
		table.written = 0
		s.tick()
		if table.written > 2*saveBytes {
			t.Errorf("%d bytes in a second", table.written)
		}
	}
	if !maps.Equal(restarted(s.o).times, all(2)) {
		t.Error("not all are saved")
	}
}

func TestADamagedShardYieldsOnlyWhatItHad(t *testing.T) {
	times := profile.LastPlaybacks{"1 ann": 7, "2 bob": 9}
	value := encodeShard([]playback{{"2 bob", 8}, {"1 ann", 7}, {"2 bob", 9}})
	for size := range len(value) + 1 {
		got, err := decodeShard(value[:size])
		if whole := size <= 1 || size == 11 || size == len(value); whole != (err == nil) {
			t.Errorf("%d bytes: %v", size, err)
		}
		for id, at := range timesOf(got) {
			if times[id] != at {
				t.Errorf("%d bytes: %v", size, got)
			}
		}
	}
}

// Those whose last playbacks are lost must not seem idle, whoever finds the damage and whatever the other origin remembers.
func TestAfterDamagePlaybacksAreKnownOnlyFromThenOn(t *testing.T) {
	shard := shardKey(shardOf("ann"))
	cut := func(value []byte) []byte { return value[:3] }
	for name, c := range map[string]struct {
		key    string
		damage func([]byte) []byte
	}{
		"a cut shard":     {shard, cut},
		"a shard is gone": {shard, func([]byte) []byte { return nil }},
		"another name":    {shard, func(value []byte) []byte { return []byte(strings.Replace(string(value), "ann", "anm", 1)) }},
		"a cut head":      {headKey, cut},
	} {
		for _, finder := range []string{"a start", "a write", "a move"} {
			if finder == "a move" && name != "a cut shard" {
				continue
			}
			t.Run(name+" and "+finder, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					a, b := newLister(t, onFile(t)), newLister(t, onFile(t))
					a.played("ann", "news", time.Now())
					a.tick()
					time.Sleep(time.Hour)
					check(a.Table().Update(t.Context(), []string{c.key}, func(values [][]byte) { values[0] = c.damage(values[0]) }))
					found, o := second(time.Now()), a.o
					switch finder {
					case "a write":
						check(a.last.merge(t.Context(), profile.LastPlaybacks{"ann": 1}))
					case "a move":
						o.Database, _ = newFile(t)
						check(restarted(o).moveFile(t.Context()))
					}
					for _, when := range []string{"at first", "after a restart", "with a peer"} {
						if when == "with a peer" {
							o.Peer = b.PeerHandler
						}
						if got := restarted(o).since; got != found {
							t.Errorf("%s: known since %d, want %d", when, got, found)
						}
						time.Sleep(time.Hour)
					}
				})
			})
		}
	}
}

// BenchmarkLastPlaybacks has those of a million subscribers. It reads all, as at a start, and then saves for some seconds
// of a kick-off.
func BenchmarkLastPlaybacks(b *testing.B) {
	s, times := newLister(b, onFile(b)), profile.LastPlaybacks{}
	for i := range 1_000_000 {
		times[subscriber.NewID(fmt.Sprintf("customer%07d", i), 1.7e9)] = 1
	}
	check(s.last.merge(b.Context(), times))
	began, size := cpuTime(b), 0
	check(eachIn(b.Context(), s.Table(), func(values [][]byte) error {
		s.last.timesInAll(values)
		return nil
	}))
	read := cpuTime(b) - began
	for rows, err := range records.Pages(b.Context(), s.Table(), false) {
		for _, row := range must(rows, err) {
			size += len(row.Value)
		}
	}
	s.tick()
	table := &meteredTable{Table: s.last.table}
	s.last.table = table
	ids, used := slices.Collect(maps.Keys(times)), cpuTime(b)
	for at := uint32(2); b.Loop(); at++ {
		some := profile.LastPlaybacks{}
		for i := range rowsPerSecond {
			some[ids[(int(at)*rowsPerSecond+i)%len(ids)]] = at
		}
		s.last.note(some)
		s.tick()
	}
	b.ReportMetric(float64(cpuTime(b)-used)/float64(table.written), "cpu-ns/saved-byte")
	b.ReportMetric(read.Seconds(), "cpu-s/read")
	b.ReportMetric(float64(size)/1e6, "MB")
}

func cpuTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
