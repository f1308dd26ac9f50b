package catalog

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// titles returns those of the channel news, at any time.
func (r *rig) titles() string {
	r.Helper()
	all, err := r.Programmes("news", time.Time{}, at(0).AddDate(10, 0, 0))
	r.must(err)
	var titles []string
	for _, p := range all {
		titles = append(titles, p.Title)
	}
	return strings.Join(titles, " ")
}

func (r *rig) values() (n int) {
	for record, err := range records.All(r.Context(), r.opts.Records, recordKind) {
		r.must(err)
		if !strings.HasPrefix(record.Key, "migrated/") {
			n++
		}
	}
	return n
}

// meet has two origins pull from each other.
func meet(a, b *rig) {
	a.Helper()
	for range 2 {
		a.must(a.own.Mirror().Pull(a.Context(), b.own.Mirror()))
		b.must(b.own.Mirror().Pull(b.Context(), a.own.Mirror()))
	}
}

// journalLine returns a change as a release without records wrote it. A programme without a title is removed.
func journalLine(p Programme, micros int64) string {
	value := ""
	if p.Title != "" {
		value = fmt.Sprintf(`"value":{"programme":{"title":%q,"start":%q,"end":%q}},`, p.Title, p.Start.Format(time.RFC3339), p.End.Format(time.RFC3339))
	}
	return fmt.Sprintf(`[{"key":%q,%s"expires":%q,"time":%d}]`+"\n", programmeKey("news", p), value, p.End.Add(day).Format(time.RFC3339), at(0).UnixMicro()+micros)
}

func upgraded(t *testing.T, journal string) *rig {
	r := &rig{TB: t, dir: t.TempDir(), contents: new(news())}
	r.must(os.WriteFile(filepath.Join(r.dir, journalFile), []byte(journal), 0o600))
	r.open()
	return r
}

// A pair is upgraded one origin at a time. Both then have what either was told, and nothing conflicts.
func TestTheJournalsOfAPairAreMigrated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		both := journalLine(programme("A", 0, 1), 1) + journalLine(programme("", 0, 1), 2) + journalLine(programme("B", 0, 1), 3) +
			journalLine(programme("C", 1, 2), 4) + journalLine(programme("D", 2, 3), 5)
		a := upgraded(t, both+`[{"key":"torn`)
		same(t, a.titles(), "B C D")
		time.Sleep(time.Second)
		a.must(a.RemoveProgrammes("news", at(1), at(2)))
		b := upgraded(t, both+journalLine(programme("", 2, 3), 2000)+journalLine(programme("E", 3, 4), 3000))
		meet(a, b)
		for _, r := range []*rig{a, b} {
			r.open()
			same(t, r.titles(), "B E")
			conflicts, err := records.Conflicts(t.Context(), r.own)
			same(t, fmt.Sprint(conflicts, err), "[] <nil>")
		}
		a.must(os.WriteFile(filepath.Join(a.dir, journalFile), []byte("[]\nbroken\n[]\n"), 0o600))
		a.must(a.Close())
		_, err := New(Options{Dir: a.dir, Contents: a.opts.Contents, Cut: a.cut, Published: a.opts.Published})
		same(t, strings.Contains(fmt.Sprint(err), "changes.jsonl: line 2"), true)
	})
}

// Old programmes leave nothing behind, and the journal does not bring them back.
func TestOldProgrammesAreDropped(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	synctest.Test(t, func(t *testing.T) {
		r := upgraded(t, journalLine(programme("old", 0, 1), 1))
		r.run()
		time.Sleep(2 * day)
		r.must(r.SetProgrammes("news", []Programme{programme("new", 3*24*60, 3*24*60+1)}))
		time.Sleep(day + time.Second)
		r.stop()
		r.open()
		same(t, r.titles(), "new")
		left, err := r.own.Get(t.Context(), recordKind, programmeKey("news", programme("old", 0, 1)))
		same(t, fmt.Sprint(left.Version, err), "0 <nil>")
	})
}

// A start with a clock that is 30 days ahead erases no programme, and the recording is made when the clock is right.
func TestAWrongClockErasesNothing(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	c := news()
	c.Guide = filepath.Join(t.TempDir(), "guide.xml")
	file := func(start string) []byte {
		return []byte(`<tv><programme channel="news" start="` + start + `00" stop="` + start + `30"><title>` + start + `</title></programme></tv>`)
	}
	dir := t.TempDir()
	start := func(clock time.Duration, do func(*rig)) {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(60*day + clock)
			r := &rig{TB: t, dir: dir, contents: &c}
			r.open()
			r.run()
			do(r)
		})
	}
	const want = "2000022922 2000022923 Match"
	now := 60 * 24 * 60
	start(0, func(r *rig) {
		for _, hour := range []string{"2000022922", "2000022923"} {
			r.must(os.WriteFile(c.Guide, file(hour), 0o600))
			r.must(os.Chtimes(c.Guide, time.Now(), time.Now()))
			time.Sleep(2 * time.Second)
		}
		r.must(r.SetProgrammes("news", []Programme{programme("Match", now, now+60)}))
		r.record(RecordRequest{Title: "Match"})
		same(r, r.titles(), want)
	})
	start(30*day, func(r *rig) { time.Sleep(2*day + time.Second) }) // no programme is changed
	start(30*day, func(r *rig) {
		r.must(r.SetProgrammes("news", []Programme{programme("Other", 2*now, 2*now+1)}))
		r.stop()
		r.open()
		r.run()
		time.Sleep(23 * time.Hour)
		same(r, r.view().recordings[0].State, Failed)
		r.hasCut()
	})
	start(-30*day, func(r *rig) { time.Sleep(time.Minute) })
	start(30*time.Minute, func(r *rig) {
		same(r, r.titles(), want+" Other")
		time.Sleep(time.Hour)
		r.hasCut("00:00-01:00 at 01:00:00")
		same(r, r.Recordings()[0].State, Done)
	})
}

// A full catalogue makes room by dropping what is over, and else refuses.
func TestTheEntriesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, news())
		r.must(r.SetProgrammes("news", []Programme{programme("A", 0, 1)}))
		r.entries.bytes = maxBytes
		later := []Programme{programme("B", 3*24*60, 3*24*60+1)}
		same(t, web.ReasonOf(r.SetProgrammes("news", later)), "catalog_full")
		time.Sleep(2 * day)
		r.must(r.SetProgrammes("news", later))
		same(t, r.titles(), "B")
	})
}

// What the other origin changes while a recording is cut is not overwritten.
func TestACutActsOnlyOnTheRecordingThatItMeant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news(programme("A", 0, 1), programme("B", 50, 60))
		a, b := newRig(t, c), newRig(t, c)
		a.record(RecordRequest{Title: "A", Name: "x"})
		meet(a, b)
		a.recorder.opts.Cut = func(context.Context, string, string, time.Time, time.Time) error {
			b.must(b.Cancel("x"))
			b.record(RecordRequest{Title: "B", Name: "x"})
			meet(a, b)
			return nil
		}
		a.run()
		time.Sleep(2 * time.Minute)
		same(t, fmt.Sprint(a.Recordings()[0].Title, a.Recordings()[0].State, a.Warnings()), "Bpending[]")
	})
}

func TestARestoredStoreRefusesChanges(t *testing.T) {
	a, b := newRig(t, news()), newRig(t, news())
	file := filepath.Join(a.dir, "records.db")
	old, err := os.ReadFile(file)
	a.must(err)
	a.must(a.EditVersion(KindChannel, "news", "", Edit{Title: new("News")}))
	meet(a, b)
	a.must(a.Close())
	a.must(os.WriteFile(file, old, 0o600))
	a.open()
	meet(a, b)
	err = a.EditVersion(KindChannel, "news", "", Edit{Title: new("Other")})
	same(t, errors.Is(err, records.ErrNotAdopted) && web.StatusOf(err) == 409, true)
	same(t, a.Edited("news").Title, "News")
}

// A shelf is a Library that counts how often it is listed.
type shelf struct {
	all    []Film
	listed int
}

func (s *shelf) Changes() (map[string]*Film, bool) {
	s.listed++
	all := map[string]*Film{}
	for _, f := range s.all {
		all[f.Name] = &f
	}
	return all, true
}

func (s *shelf) Film(name string) (Film, bool) { return s.all[0], name == s.all[0].Name }

// Neither the passing of time nor an operator's change costs the whole library, or all entries.
func TestFilmsAreListedOnlyOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, reg := &shelf{all: library(3)}, prometheus.NewRegistry()
		r := &rig{TB: t, contents: new(news()), library: s, registry: reg}
		r.open()
		r.run()
		r.must(r.SetProgrammes("news", []Programme{programme("A", 0, 100)}))
		r.record(RecordRequest{Title: "A"})
		r.must(r.EditVersion(KindFilm, "film-0", "", Edit{Title: new("First")}))
		time.Sleep(time.Minute)
		r.stop()
		same(t, s.listed, 0)
		same(t, r.page("/catalog.json").Films[0].Title, "First")

		n := 0
		edit := func() { n++; r.must(r.EditVersion(KindFilm, "film-0", "", Edit{Title: new(fmt.Sprint(n))})); r.view() }
		few := testing.AllocsPerRun(10, edit)
		var many []Programme
		for i := range 5000 {
			many = append(many, programme("B", 200+i, 201+i))
		}
		r.must(r.SetProgrammes("news", many))
		told := &r.view().table.get("news").told[0]
		if allocs := testing.AllocsPerRun(10, edit); allocs > 2*few || told != &r.view().table.get("news").told[0] {
			t.Errorf("an edit takes %v allocations beside 5,000 programmes, and %v beside one", allocs, few)
		}

		s.all = library(4)
		r.run()
		r.must(testutil.GatherAndCompare(reg, strings.NewReader(`# HELP weir_catalog_entries Channels and videos that the catalogue lists.
# TYPE weir_catalog_entries gauge
weir_catalog_entries{kind="channel"} 1
weir_catalog_entries{kind="film"} 4
`), "weir_catalog_entries"))
	})
}
