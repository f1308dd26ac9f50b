package subscribers

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
	"unique"

	"weir/internal/format/duration"
	"weir/internal/protocol/api"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

func keepingPlaybacks(o *Options) { o.KeepsPlaybacks = func() bool { return true } }

func (r running) plays(s api.Subscriber) {
	r.Playbacks.Raise(profile.LastPlaybacks{subscriber.NewID(s.Name, s.Created.Unix()): uint32(time.Now().Unix())})
}

// idle returns the total, the names and the warnings.
func (r running) idle(q Query) string {
	q.Limit = 10
	page, err := r.Accounts.List(r.t.Context(), q)
	check(r.t, err)
	var names []string
	for _, s := range page.Subscribers {
		names = append(names, s.Name)
	}
	return fmt.Sprint(page.Total, names, page.Warnings)
}

func TestOnlyThoseWhoAreKnownToHaveStoppedAreIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keeps := true
		r := start(t, func(o *Options) { o.KeepsPlaybacks = func() bool { return keeps } })
		month := Query{Idle: 30 * duration.Day}
		want := func(q Query, want string) {
			t.Helper()
			if got := r.idle(q); !strings.HasPrefix(got, want) {
				t.Errorf("%+v: %s, want %s", q, got, want)
			}
		}
		r.Playbacks.KnownSince(0)
		fan, stopped := r.put("fan", `{}`), r.put("stopped", `{}`)
		r.put("never", `{"note": "cash"}`)
		r.put("expired", `{"expires": "2000-01-01T01:00:00Z"}`)
		r.put("suspended", `{"suspended": true}`)
		r.put(subscriber.RehearsalName+"1", fmt.Sprintf(`{"note": %q}`, subscriber.RehearsalNote+"x"))
		want(month, "0 [] [the last playbacks are not known yet")

		time.Sleep(2 * time.Hour)
		r.Playbacks.KnownSince(uint32(time.Now().Unix()))
		r.plays(stopped)
		want(Query{Idle: time.Hour}, "0 [] [playbacks are known only since")
		time.Sleep(2 * time.Hour)
		hour := Query{Idle: time.Hour}
		r.put("new", `{}`)
		want(Query{State: api.SubscriberActive}, "5 ")
		want(hour, "3 [fan never stopped] []")
		r.plays(fan)
		r.put("fan", `{"streams": 2}`)
		want(hour, "2 [never stopped] []")
		r.plays(stopped)
		want(hour, "1 [never] []")
		want(Query{Idle: time.Hour, Words: []string{"cash"}}, "1 [never] []")
		want(Query{Idle: time.Hour, Package: "sport"}, "0 [] []")
		want(Query{Idle: time.Minute}, "1 [never] [edges report")

		keeps = false
		want(hour, "0 [] [playbacks are not kept")
		if strings.Contains(r.export(), "Z\r\n") {
			t.Error(r.export())
		}
	})
}

func TestALastPlaybackIsShownAndIsNoChangeOfTheSubscriber(t *testing.T) {
	r := start(t, keepingPlaybacks)
	r.Playbacks.KnownSince(1)
	ann := r.put("Ann", `{}`)
	digest := r.Feed.currentDigest()
	r.plays(ann)
	got, err := r.Accounts.Get(t.Context(), "ann")
	if err != nil || got.LastPlayback.Before(ann.Created) || got.Version != ann.Version || r.Feed.currentDigest() != digest {
		t.Errorf("%+v, %v", got, err)
	}
	file := r.export()
	again, err := r.load(file)
	if !strings.HasSuffix(file, ","+got.LastPlayback.Format(time.RFC3339)+"\r\n") || err != nil || again.Unchanged != 1 || len(again.Warnings) > 0 {
		t.Errorf("%q: %+v, %v", file, again, err)
	}

	_, err = r.Accounts.Remove(t.Context(), "ann", "")
	check(t, err)
	next := r.put("ann", `{}`)
	r.plays(ann)
	if !r.put("ann", `{}`).LastPlayback.IsZero() {
		t.Error("a later subscriber of the same name has it")
	}
	r.plays(next)
	r.Playbacks.Forget()
	if !r.put("ann", `{}`).LastPlayback.IsZero() {
		t.Error("it is not forgotten")
	}
}

// The other origin of a pair sends last playbacks and records by separate ways.
func TestALastPlaybackMayComeBeforeItsSubscriber(t *testing.T) {
	x, e := newIndex(), &entry{key: "ann", created: 5, terms: unique.Make(terms{})}
	x.raisePlayback(subscriber.NewID("ann", 5), 9)
	x.raisePlayback(subscriber.NewID("ann", 5), 7)
	x.set("ann", e)
	if e.played.at.Load() != 9 || len(x.unclaimed) > 0 {
		t.Error(e.played.at.Load(), x.unclaimed)
	}
}

func TestARequestAfterAStartWaitsForTheLastPlaybacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, keepingPlaybacks)
		ann := r.put("ann", `{}`)
		time.AfterFunc(time.Second, func() {
			r.plays(ann)
			r.Playbacks.KnownSince(1)
		})
		if file := r.export(); !strings.HasSuffix(file, "Z\r\n") {
			t.Error(file)
		}
	})
}

func TestARequestWaitsForLastPlaybacksThatWerePostponed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, keepingPlaybacks)
		r.Playbacks.KnownSince(1)
		ann := r.put("ann", `{}`)
		time.Sleep(wantedFor)
		if !r.Playbacks.Postpone() || !r.Playbacks.knownSince().IsZero() {
			t.Error("nobody has asked, yet the playbacks are wanted or count as known")
		}
		time.AfterFunc(time.Second, func() {
			if !r.Playbacks.Postpone() {
				r.plays(ann)
				r.Playbacks.KnownSince(1)
			}
		})
		if file := r.export(); !strings.HasSuffix(file, "Z\r\n") {
			t.Error(file)
		}
	})
}

// cpuTime returns that of the process, which other work on the machine changes little.
func cpuTime(t testing.TB) time.Duration {
	var used syscall.Rusage
	check(t, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// BenchmarkIdle lists and exports a million subscribers in memory, of whom a tenth have expired, and a third are idle.
func BenchmarkIdle(b *testing.B) {
	const n = 1_000_000
	r, random, now := start(b, keepingPlaybacks), rand.New(rand.NewPCG(1, 2)), time.Now()
	r.Playbacks.KnownSince(1)
	check(b, r.replica.ready(b.Context()))
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / 1e6
	}
	times := profile.LastPlaybacks{}
	r.replica.mu.Lock()
	for i := range n {
		key := fmt.Sprintf("customer%07d", i*7919%n)
		r.replica.set(key, &entry{key: key, name: key, created: 1, expires: now.AddDate(0, 0, 2*random.IntN(100)-19).Unix(),
			terms: unique.Make(terms{packages: []string{"basic", "basic,sport", "films"}[i%3]})})
		times[subscriber.NewID(key, 1)] = uint32(now.AddDate(0, 0, -random.IntN(45)).Unix())
	}
	r.replica.mu.Unlock()
	r.replica.all()
	runtime.GC()
	began := cpuTime(b)
	r.Playbacks.Raise(times)
	b.Logf("taking in all last playbacks: %v of CPU", cpuTime(b)-began)
	list := func(q Query) {
		q.Limit = 50
		_, err := r.Accounts.List(b.Context(), q)
		check(b, err)
	}
	before, began := heap(), cpuTime(b)
	list(Query{Idle: 30 * duration.Day})
	b.Logf("the first filter: %v of CPU, and %.0f MB more than %.0f MB", cpuTime(b)-began, heap()-before, before)
	for name, q := range map[string]Query{"page": {Offset: n / 2}, "idle": {Idle: 30 * duration.Day, Offset: n / 5}, "few": {Idle: 43 * duration.Day, Package: "sport"}} {
		b.Run(name, func(b *testing.B) {
			began := cpuTime(b)
			for b.Loop() {
				list(q)
			}
			b.ReportMetric((cpuTime(b)-began).Seconds()*1000/float64(b.N), "cpu-ms/op")
		})
	}
	b.Run("export", func(b *testing.B) {
		for b.Loop() {
			began, size := cpuTime(b), 0
			for after, more := "", true; more; more = after != "" {
				part, err := r.Bulk.Export(b.Context(), after)
				check(b, err)
				size, after = size+len(part.CSV), part.Next
			}
			b.ReportMetric((cpuTime(b) - began).Seconds(), "cpu-s")
			b.ReportMetric(float64(size)/1e6, "MB")
		}
	})
}
