package profiles

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/protocol/neighbours"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/storage/records"
)

func (s *Server) neighbours(version string) *neighbours.Table {
	return must(s.call(profile.Call{Op: profile.Read, Owners: []subscriber.ID{""}, Neighbours: &version})).Neighbours
}

func TestAnOriginLearnsOnlyWhileEdgesCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := onFile(t)
		var running sync.WaitGroup
		running.Go(func() { s.learning.run(t.Context(), s.note) })
		t.Cleanup(running.Wait)
		watch := func(name, first, second string) {
			owner := subscriber.NewID(name, 1)
			s.send(watched(owner, first, 1))
			s.send(change(owner, viewerapi.Memory{Favourites: []viewerapi.MemoryItem{{Kind: "vod", Name: "liked", At: 1}}})) // fills the base row
			s.send(watched(owner, second, 2))
		}
		for i := range neighbours.MinHouseholds {
			watch(fmt.Sprint("fan", i), "a", "b")
			watch(fmt.Sprint(subscriber.RehearsalName, i), "c", "d")
		}
		learnedFrom := func() float64 { return testutil.ToFloat64(s.metrics.learnedFrom) }
		time.Sleep(time.Hour)
		if learnedFrom() != 0 {
			t.Error("an origin that stands by has learned")
		}
		table := s.neighbours("")
		if strings.Join(table.Titles, " ") != "vod/a vod/b" || len(table.Lists[0]) == 0 || learnedFrom() != 5 {
			t.Fatalf("it has learned %v from %v households", table, learnedFrom())
		}

		s.send(change(subscriber.NewID("fan0", 1), viewerapi.Memory{Cleared: 3}))
		if s.neighbours(table.Version) != nil {
			t.Error("the edge is sent the table that it has")
		}
		time.Sleep(leastRest + 15*time.Second)
		if next := s.neighbours(table.Version); next == nil || len(next.Titles) > 0 {
			t.Errorf("after a history was deleted, the table is %v", next)
		}

		time.Sleep(unwantedAfter + 15*time.Second)
		s.learning.mu.Lock()
		defer s.learning.mu.Unlock()
		if s.learning.table != nil || learnedFrom() != 0 {
			t.Error("it keeps what it has learned although no edge calls")
		}
	})
}

// A stalling table fails its first scan after half a minute.
type stalling struct {
	records.Table
	failed bool
}

func (s *stalling) Scan(ctx context.Context, cursor string, keysOnly bool) ([]records.Row, string, error) {
	if s.failed {
		return s.Table.Scan(ctx, cursor, keysOnly)
	}
	s.failed = true
	time.Sleep(30 * time.Second)
	return nil, "", context.DeadlineExceeded
}

func TestLearningIsRepeatedSoonAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := onFile(t)
		s.store.table = &stalling{Table: s.store.table}
		var running sync.WaitGroup
		running.Go(func() { s.learning.run(t.Context(), s.note) })
		t.Cleanup(running.Wait)
		for began := time.Now(); s.neighbours("") == nil; time.Sleep(20 * time.Second) {
			if time.Since(began) > 5*time.Minute {
				t.Fatal("the origin still has no neighbours")
			}
		}
	})
}

func TestLearningTakesAQuarterOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		p := &shift{resumed: began}
		for range 100 {
			time.Sleep(10 * time.Millisecond)
			check(p.pause(t.Context()))
		}
		if p.worked != time.Second || time.Since(began) != 4*time.Second {
			t.Errorf("it has worked for %v of %v", p.worked, time.Since(began))
		}
	})
}

var historyLength = flag.Int("history", 30, "the mean length of the histories of BenchmarkLearning")

// BenchmarkLearning learns from -households subscribers with one profile each, who watch 20,000 titles. The bar for a
// million is a minute of CPU time and 500 MB.
func BenchmarkLearning(b *testing.B) {
	const titles, batch = 20_000, 5000
	s, random := onFile(b), rand.New(rand.NewPCG(1, 1))
	popular := rand.NewZipf(random, 1.1, 100, titles-1)
	for first := 0; first < *households; first += batch {
		var keys []string
		var rows [][]byte
		for i := first; i < min(first+batch, *households); i++ {
			history := make([]viewerapi.MemoryItem, min(300, 2+int(random.ExpFloat64()*float64(*historyLength-1))))
			for j := range history {
				history[j] = viewerapi.MemoryItem{Kind: "vod", Name: fmt.Sprint("the-movie-", popular.Uint64()), At: 1.8e12 - int64(j), Position: 5300, Duration: 5400, Finished: true}
			}
			owner := subscriber.NewID(fmt.Sprintf("customer%07d", i), 1_700_000_000)
			keys = append(keys, keysOf(owner)...)
			rows = append(rows, change(owner, viewerapi.Memory{History: history[1:]}).Household, change(owner, viewerapi.Memory{History: history[:1]}).Household)
		}
		check(s.store.table.Update(b.Context(), keys, func(values [][]byte) { copy(values, rows) }))
	}
	var peak uint64
	var measured time.Time
	measure := func() error {
		if time.Since(measured) > 50*time.Millisecond {
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			peak, measured = max(peak, m.HeapInuse), time.Now()
		}
		return nil
	}
	runtime.GC()
	before := processTime()
	for b.Loop() {
		s.learning.wanted = time.Now().Add(time.Hour)
		check(s.learning.learn(b.Context(), measure))
	}
	seconds := (processTime() - before).Seconds() / float64(b.N)
	b.ReportMetric(seconds, "CPU-s")
	b.ReportMetric(float64(peak)/1e6, "heap-MB")
	b.ReportMetric(testutil.ToFloat64(s.metrics.learnedFrom), "households")
	b.ReportMetric(float64(len(slices.DeleteFunc(s.learning.table.Lists, func(list []byte) bool { return list == nil }))), "titles")
	if seconds > 60 || peak > 500e6 {
		b.Errorf("learning takes %.0f s of CPU time and %d MB", seconds, peak/1e6)
	}
}

func processTime() time.Duration {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
