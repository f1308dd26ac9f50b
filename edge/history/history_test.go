package history

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/disk"
	"weir/internal/storage/disk/disktest"
)

func same[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func hashOf(viewer int) uint64 { return rand.NewPCG(uint64(viewer), 7).Uint64() }

// A visit is a minute that a viewer has watched.
type visit struct {
	at      time.Time
	viewer  int
	title   string
	country string
}

func (v visit) addTo(t Tally) {
	for _, name := range []string{v.title, AllTitles} {
		for _, r := range []*Row{&t.Title(name).Row, t.Title(name).Part(Part{Country, v.country})} {
			r.Figures[Watched] += time.Minute.Milliseconds()
			r.Viewers.Add(hashOf(v.viewer), v.viewer%4 == 0)
		}
	}
}

// page returns one with visits of a minute.
func page(id uint64, visits ...visit) Page {
	t := Tally{}
	for _, v := range visits {
		v.addTo(t)
	}
	return NewPage(Ref{Level: Minute, Start: visits[0].at.Truncate(time.Minute).Unix(), ID: id, Version: 1}, t)
}

func read(t testing.TB, s *Shelf, q Query) *Result {
	t.Helper()
	r, err := s.Read(t.Context(), q)
	must(t, err)
	return r
}

func minutesIn(t testing.TB, s *Shelf, from time.Time, length time.Duration) int64 {
	t.Helper()
	return read(t, s, Query{From: from, To: from.Add(length), Step: Hour}).Figures[Watched] / time.Minute.Milliseconds()
}

// Whichever pages a report is made of, and whenever they have come, it has what the viewers did.
func TestAnyPeriodHasExactlyItsViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random, fake, began := rand.New(rand.NewPCG(1, 1)), disktest.NewFake(), time.Now()
		zone := time.FixedZone("India", 5*3600+1800)
		s := NewShelf(Options{Dir: "/h", FS: fake.FS()})
		var all []visit
		for step := range 400 {
			time.Sleep(time.Duration(random.IntN(40)) * time.Minute)
			at := time.Now().Add(-time.Duration(random.IntN(1<<random.IntN(12))) * time.Minute) // some come late
			var visits []visit
			for range 1 + random.IntN(5) {
				visits = append(visits, visit{at, random.IntN(300), fmt.Sprint("c", random.IntN(4)), []string{"BR", "NZ"}[random.IntN(2)]})
			}
			all = append(all, visits...)
			s.Put(page(uint64(step+1), visits...))
			if random.IntN(3) == 0 {
				must(t, s.Tidy(t.Context()))
			}
			if step%100 == 99 {
				must(t, s.Tidy(t.Context()))
				s = NewShelf(Options{Dir: "/h", FS: fake.FS()})
				must(t, s.Tidy(t.Context()))
			}

			from := began.Add(time.Duration(random.Int64N(int64(time.Since(began)+day))) - day).Truncate(time.Minute).In(zone)
			q := Query{From: from, To: from.Add(time.Minute << random.IntN(14)), Step: []Level{Minute, Hour, Day}[random.IntN(3)]}
			titles := Tally{}
			q.Choose = func(watched Tally) Tally { titles = watched; return watched }
			if random.IntN(2) == 0 {
				q.Titles = []string{"c1", "c2"}
			}
			want := Tally{}
			for _, v := range all {
				if !v.at.Before(q.From) && v.at.Before(q.To) && (q.Titles == nil || slices.Contains(q.Titles, v.title)) {
					v.addTo(want)
				}
			}
			got, curve := read(t, s, q), int64(0)
			compare := func(what string, got, want *Row) {
				n, reporting, margin := got.Viewers.Count()
				wantN, wantReporting, _ := want.Viewers.Count()
				same(t, fmt.Sprint("step ", step, ": ", what), fmt.Sprint(got.Figures[Watched], n, reporting, margin), fmt.Sprint(want.Figures[Watched], wantN, wantReporting, 0))
			}
			compare("all", &got.Row, &want.Title(AllTitles).Row)
			compare("Brazil", got.Part(Part{Country, "BR"}), want.Title(AllTitles).Part(Part{Country, "BR"}))
			compare("c1", &titles.Title("c1").Row, &want.Title("c1").Row)
			for _, p := range got.Curve {
				curve += p.Figures[Watched]
				same(t, "a point begins at midnight", q.Step != Day || p.Start.Hour()+p.Start.Minute() == 0, true)
			}
			same(t, "the curve", curve, got.Figures[Watched])
			same(t, "rounded", got.Rounded, false)
		}
	})
}

func TestManyViewersAreEstimatedWithinTheirMargin(t *testing.T) {
	for _, n := range []int{maxSample, 50_000, 1_000_000} {
		var first, second Row
		for i := range n {
			first.Viewers.Add(hashOf(i/2), false)
			second.Viewers.Add(hashOf(i), i%4 == 0)
		}
		first.Add(&second)
		got, reporting, margin := first.Viewers.Count()
		if math.Abs(float64(got)/float64(n)-1) > max(2.5*margin, 0.0002) || margin > 0.008 || math.Abs(float64(reporting)/float64(n)-0.25) > 0.01 {
			t.Errorf("%d viewers, of whom a quarter report, are %d (%d) with a margin of %.4f", n, got, reporting, margin)
		}
	}
}

// A flood of networks and titles must neither grow a page, nor change a total, nor hide the network that stalls.
func TestAFullPageKeepsItsTotalsAndItsTrouble(t *testing.T) {
	tally, random := Tally{}, rand.New(rand.NewPCG(2, 2))
	add := func(title string, p Part, f Figures) {
		for _, name := range []string{title, AllTitles} {
			for _, r := range []*Row{&tally.Title(name).Row, tally.Title(name).Part(p)} {
				r.Figures.Add(&f)
				r.Viewers.Add(random.Uint64(), false)
			}
		}
	}
	for i := range 12_000 {
		add("match", Part{Network, fmt.Sprint("net ", i)}, Figures{Watched: 60_000})
		add(fmt.Sprint("/vod/", i), Part{CDN, "fastly"}, Figures{Watched: 1000, CDNBytes: 10})
	}
	add("match", Part{Network, "bad"}, Figures{Watched: 60_000, Stalled: 5000})
	p := NewPage(Ref{Level: Minute, Start: 60, Version: 1}, tally)
	must(t, p.Check())
	got, err := Parse(p.Form)
	must(t, err)
	var sum Figures
	var billed int64
	for name, title := range got {
		if name != AllTitles {
			sum.Add(&title.Figures)
			billed += title.Part(Part{CDN, "fastly"}).Figures[CDNBytes]
		}
	}
	same(t, "it fits", len(p.Form) <= Minute.room() && got[Other] != nil, true)
	same(t, "the titles' time", sum[Watched], tally[AllTitles].Figures[Watched])
	same(t, "the CDN's bytes", billed, 120_000)
	same(t, "the stalls", got["match"].Part(Part{Network, "bad"}).Figures[Stalled], 5000)
}

func TestMinutesLastAMonthAndHoursOverAYear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, began := disktest.NewFake(), time.Now().UTC()
		s := NewShelf(Options{Dir: "/h", FS: fake.FS()})
		for range 410 {
			s.Put(page(1, visit{time.Now().Add(10 * time.Minute), 1, "news", "BR"}))
			time.Sleep(day)
			must(t, s.Tidy(t.Context()))
		}
		s.Put(page(1, visit{began.AddDate(50, 0, 0), 1, "news", "BR"})) // a wrong clock
		time.Sleep(10 * 365 * day)
		must(t, s.Tidy(t.Context()))
		f := func(daysAgo int, length time.Duration, want int64, rounded bool) {
			t.Helper()
			from := began.AddDate(0, 0, 410-daysAgo)
			r := read(t, s, Query{From: from, To: from.Add(length), Step: Minute})
			same(t, "minutes", r.Figures[Watched]/60_000, want)
			same(t, "rounded", r.Rounded, rounded)
		}
		f(31, 15*time.Minute, 1, false)
		f(40, 15*time.Minute, 0, true)
		f(40, 45*time.Minute, 1, true)
		f(400, time.Hour, 1, false)
		f(402, day, 0, false)
		days, err := fake.FS().ReadDir("/h")
		must(t, err)
		same(t, "directories", len(days), daysOfHours)

		small := NewShelf(Options{Dir: "/h", FS: fake.FS(), Size: 100 * slotSize})
		must(t, small.Tidy(t.Context()))
		same(t, "within its size", small.Status().Bytes <= 100*slotSize, true)
		same(t, "the last month", minutesIn(t, small, began.AddDate(0, 0, 380), 30*day), 30)
	})
}

func TestDayTotalsCountOnlyForWholeDays(t *testing.T) {
	s, start := NewShelf(Options{}), time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	old := Tally{AllTitles: {Row: Row{Figures: Figures{Watched: 180_000}}}}
	s.Put(NewPage(Ref{Level: Totals, Start: start.Unix(), Version: 1}, old))
	s.Put(page(1, visit{start.Add(12 * time.Hour), 1, "news", "BR"}))
	same(t, "a day in another zone", minutesIn(t, s, start.Add(-5*time.Hour), day), 4)
	same(t, "the day after", minutesIn(t, s, start.Add(19*time.Hour), day), 0)
	same(t, "a match at noon", minutesIn(t, s, start.Add(11*time.Hour), 2*time.Hour), 1)
	same(t, "matches are known from", read(t, s, Query{From: start, To: start.Add(time.Hour), Step: Hour}).Since.Sub(start), 12*time.Hour)
	same(t, "days are known from", read(t, s, Query{From: start, To: start.Add(day), Step: Hour}).Since.Sub(start), 0)
	same(t, "undated", read(t, s, Query{From: start, To: start.Add(day), Step: Day}).Undated, true)
}

func TestTheHistoryOutlastsAFullDiskAndADamagedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, began := disktest.NewFake(), time.Now()
		s := NewShelf(Options{Dir: "/h", FS: fake.FS()})
		first := page(1, visit{began, 1, "news", "BR"})
		s.Put(first)
		must(t, s.Tidy(t.Context()))
		second := page(1, visit{began, 1, "news", "BR"}, visit{began, 2, "news", "BR"})
		second.Version = 2
		s.Put(second)
		fake.Full(0)
		same(t, "the error", errors.Is(s.Tidy(t.Context()), syscall.ENOSPC) || errors.Is(s.Tidy(t.Context()), errNoRoom), true)
		same(t, "from memory", minutesIn(t, s, began, time.Hour), 2)
		restarted := NewShelf(Options{Dir: "/h", FS: fake.FS()})
		must(t, restarted.Tidy(t.Context()))
		same(t, "the earlier version has stayed", minutesIn(t, restarted, began, time.Hour), 1)

		fake.Room(1 << 30)
		time.Sleep(2 * time.Hour)
		must(t, s.Tidy(t.Context()))
		same(t, "waiting", s.Status().Waiting, 0)
		hour := Ref{Level: Hour, Start: began.Unix(), Version: 2}
		must(t, fake.Edit(s.path(file{hour, s.keyInUse}), func(b []byte) []byte { b[headerSize+leadSize+3]++; return b }))
		same(t, "missing", read(t, s, Query{From: began, To: began.Add(time.Hour), Step: Hour}).Missing, 1)
		same(t, "damaged", len(s.Status().Damaged), 1)
		must(t, s.Tidy(t.Context()))
		same(t, "made again", minutesIn(t, s, began, time.Hour), 2)
		same(t, "damaged", len(s.Status().Damaged), 0)
		files, err := fake.FS().ReadDir("/h/" + began.UTC().Format(time.DateOnly))
		must(t, err)
		same(t, "files", len(files), 2)
	})
}

// On a small disk the month of minutes gives way. The hours stay, whatever fills the disk.
func TestASmallDiskKeepsTheHoursAndTheLatestMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keepFree, days = 1 << 20, 20
		fake, began := disktest.NewFake(), time.Now()
		fake.Full(keepFree + 200<<10)
		s := NewShelf(Options{Dir: "/h", FS: fake.FS(), KeepFree: keepFree})
		watch := func(d time.Duration) error {
			for minute := range 30 {
				var visits []visit
				for viewer := range 50 {
					visits = append(visits, visit{time.Now().Add(time.Duration(minute) * time.Minute), viewer, "news", "BR"})
				}
				s.Put(page(1, visits...))
			}
			time.Sleep(d)
			return s.Tidy(t.Context())
		}
		hasMinutes := func(of int) bool {
			from := began.AddDate(0, 0, of)
			return !read(t, s, Query{From: from, To: from.Add(time.Minute), Step: Minute}).Rounded
		}
		for range days {
			must(t, watch(day))
		}
		same(t, "minutes of the first and the last day but one", fmt.Sprint(hasMinutes(0), hasMinutes(days-2)), "false true")

		fake.Full(0)
		same(t, "the disk is full", errors.Is(watch(day), errNoRoom), true)
		same(t, "minutes stay if that would not help", hasMinutes(days-2), true)
		for range 10 { // something else takes all that becomes free
			fake.Full(keepFree)
			_ = watch(day) // which fails once no minutes are left
		}
		same(t, "minutes are left", hasMinutes(days-2), false)
		restarted := NewShelf(Options{Dir: "/h", FS: fake.FS()})
		must(t, restarted.scan())
		same(t, "the time on the disk", minutesIn(t, restarted, began, days*day), days*30*50)
	})
}

// After a downgrade, the next upgrade finds all that the later release has written.
func TestAPageOfALaterReleaseIsLeftAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, began := disktest.NewFake(), time.Now()
		s, later := NewShelf(Options{Dir: "/h", FS: fake.FS()}), page(1, visit{began, 1, "news", "BR"})
		later.Form[0]++
		s.Put(later)
		s.Put(page(2, visit{began, 2, "news", "BR"}))
		must(t, s.Save())
		time.Sleep(2 * day)
		s = NewShelf(Options{Dir: "/h", FS: fake.FS()})
		must(t, s.Tidy(t.Context()))
		r := read(t, s, Query{From: began, To: began.Add(day), Step: Hour})
		same(t, "time, missing and damaged", fmt.Sprint(r.Figures[Watched], r.Missing, len(s.Status().Damaged)), "60000 1 0")
		_, err := s.Page(later.Ref)
		same(t, "another edge gets the other pages", errors.Is(err, fs.ErrNotExist), true)
		opened := fake.Calls(disktest.Open)
		must(t, s.Tidy(t.Context()))
		same(t, "files that are read again", fake.Calls(disktest.Open), opened)

		must(t, fake.Edit(s.path(file{later.Ref, s.keyInUse}), func(b []byte) []byte { b[headerSize] ^= formVersion ^ (formVersion + 1); return b }))
		s = NewShelf(Options{Dir: "/h", FS: fake.FS()})
		must(t, s.Tidy(t.Context()))
		same(t, "after the upgrade", minutesIn(t, s, began, day), 2)
	})
}

func TestHalfWrittenFilesOfAnyAgeAreRemoved(t *testing.T) {
	fake, dir := disktest.NewFake(), "/h/2020-01-01"
	must(t, fake.FS().MkdirAll(dir))
	must(t, disk.ReplaceShared(fake.FS(), dir+"/0000.minute.1.1.page.X.new", nil))
	s := NewShelf(Options{Dir: "/h", FS: fake.FS()})
	for _, want := range []int{1, 0} { // at first another process may be writing it
		must(t, s.Tidy(t.Context()))
		files, err := s.list("2020-01-01")
		must(t, err)
		same(t, "files", len(files), want)
	}
}

// A shelf at its size must not drop yesterday's minutes at midnight, when their last hour has no page yet.
func TestAFullShelfKeepsTheLastHourOfADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := NewShelf(Options{Dir: "/h", FS: disktest.NewFake().FS(), Size: 30 * slotSize}), time.Now()
		for range 20 {
			s.Put(page(1, visit{time.Now(), 1, "news", "BR"}))
			time.Sleep(time.Minute)
		}
		time.Sleep(time.Until(began.Add(day - 5*time.Minute)))
		for range 20 {
			s.Put(page(1, visit{time.Now(), 1, "news", "BR"}))
			time.Sleep(time.Minute)
			must(t, s.Tidy(t.Context()))
		}
		same(t, "minutes", minutesIn(t, s, began, 2*day), 40)
	})
}

func TestTheHistoryGoesOnAfterAClockWasAheadForWeeks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := NewShelf(Options{}), time.Now()
		for i := range daysOfMinutes {
			s.Put(page(1, visit{began.AddDate(1, 0, i), 1, "news", "BR"}))
		}
		for range 3 {
			s.Put(page(1, visit{time.Now(), 1, "news", "BR"}))
			time.Sleep(time.Minute)
			must(t, s.Tidy(t.Context()))
		}
		same(t, "minutes", minutesIn(t, s, began, day), 3)
	})
}

// Without a disk, or with a full one, old days must make room for the present. What is on the disk stays there.
func TestFullMemoryKeepsTheLatestPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, began := disktest.NewFake(), time.Now()
		s, first := NewShelf(Options{Dir: "/h", FS: fake.FS()}), page(1, visit{began, 1, "news", "BR"})
		s.Put(first)
		must(t, s.Tidy(t.Context()))
		fake.Full(0)
		first.Version++
		s.Put(first)
		large := make([]byte, MaxPage-slotSize)
		for i := range maxInMemory / MaxPage {
			s.Put(Page{Ref{Level: Day, Start: began.AddDate(0, 0, 1+i).Unix(), Version: 1}, large})
		}
		latest := page(1, visit{began.AddDate(0, 1, 0), 1, "news", "BR"})
		s.Put(latest)
		same(t, "it lacks the latest minute", s.Lacks(latest.Ref), false)
		same(t, "the disk is full", s.Tidy(t.Context()) != nil, true)
		same(t, "the version that was saved", minutesIn(t, s, began, time.Hour), 1)
	})
}

func TestADayOfTheCurveBeginsOnItsDateWhereSummerTimeSkipsMidnight(t *testing.T) {
	zone, err := time.LoadLocation("America/Santiago")
	must(t, err)
	s, noon := NewShelf(Options{}), time.Date(2024, 9, 8, 12, 0, 0, 0, zone)
	s.Put(page(1, visit{noon, 1, "news", "BR"}))
	p := read(t, s, Query{From: noon.Add(-day), To: noon.Add(day), Step: Day}).Curve[0]
	same(t, "the point", fmt.Sprint(p.Start.Format(time.DateTime), " ", p.Length), "2024-09-08 01:00:00 23h0m0s")
}

// Whatever another edge sends is refused, or can be written and read again.
func FuzzParse(f *testing.F) {
	f.Add(page(1, visit{time.Unix(60, 0), 4, "news", "BR"}, visit{time.Unix(60, 0), 5, "/vod/a", "NZ"}).Form)
	f.Add(Tally{}.Form(100))
	f.Fuzz(func(t *testing.T, form []byte) {
		var details encoder = form // checksums would keep the fuzzer from the details
		details.seal(0)
		_ = new(Title).addDetails(details, everything())
		tally, err := Parse(form)
		if err != nil {
			return
		}
		again, err := Parse(tally.Form(MaxPage))
		must(t, err)
		if !reflect.DeepEqual(again.Title(AllTitles).Figures, tally.Title(AllTitles).Figures) {
			t.Error("the totals differ")
		}
	})
}

// busyDay returns a day on which all of 2,000 titles were watched in each hour, by a million viewers.
func busyDay() Tally {
	t, random := Tally{}, rand.New(rand.NewPCG(3, 3))
	ranks := rand.NewZipf(random, 1.1, 1, 1999)
	for i := range 1_000_000 {
		f := Figures{Watched: 600_000, Starts: 1, EdgeBytes: 3e8, Reported: 600_000, Stalls: int64(i % 2), Stalled: 300}
		f.AddStart(time.Duration(random.IntN(3000)) * time.Millisecond)
		hash := random.Uint64()
		for _, name := range []string{fmt.Sprint("channel-", ranks.Uint64()), AllTitles} {
			title := t.Title(name)
			title.hour(i % hoursInDay).Add(&f)
			rows := []*Row{&title.Row}
			for by, values := range map[Split]uint64{Country: 20, Network: 400, Device: 8, Form: 4, Edge: 10, CDN: 2} {
				rows = append(rows, title.Part(Part{by, fmt.Sprint("value ", hash%values)}))
			}
			for _, r := range rows {
				r.Figures.Add(&f)
				r.Viewers.Add(hash, true)
			}
		}
	}
	return t
}

// BenchmarkRead reads from a year of full pages. The days of its zone begin at half past the hour, which is the worst case.
func BenchmarkRead(b *testing.B) {
	tally, s := busyDay(), NewShelf(Options{Dir: b.TempDir(), KeysDir: b.TempDir()})
	end := time.Now().UTC().Truncate(day)
	forms := map[Level][]byte{Day: tally.Form(Day.room())}
	for _, title := range tally {
		title.hours = nil
	}
	forms[Hour], forms[Minute] = tally.Form(Hour.room()), tally.Form(Minute.room())
	put := func(l Level, from, to int, version uint64) {
		for i := from; i <= to; i++ {
			s.Put(Page{Ref{Level: l, Start: end.Add(-time.Duration(i) * l.Length()).Unix(), Version: version}, forms[l]})
			must(b, s.Save())
		}
	}
	put(Day, 1, 366, 24*60)
	put(Hour, 1, 3*24, 60)
	put(Minute, 29*60+1, 33*60, 1) // only those that are read
	put(Minute, 53*60+1, 54*60, 1)
	to := end.Add(-day).Add(-330 * time.Minute).In(time.FixedZone("India", 330*60))
	fifty := func(watched Tally) Tally {
		chosen := Tally{}
		for _, name := range watched.ranked()[:50] {
			chosen[name] = watched[name]
		}
		return chosen
	}
	for name, q := range map[string]Query{
		"match":         {From: to.Add(-3 * time.Hour), To: to, Step: Minute, Titles: []string{"channel-0"}},
		"day":           {From: to.Add(-day), To: to, Step: Hour, Choose: fifty},
		"year":          {From: to.AddDate(0, 0, -364), To: to, Step: Day, Choose: fifty},
		"year of title": {From: to.AddDate(0, 0, -364), To: to, Step: Day, Titles: []string{"channel-0"}},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				read(b, s, q)
			}
		})
	}
}
