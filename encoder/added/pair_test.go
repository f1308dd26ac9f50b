package added

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// A site is one origin's channels.
type site struct {
	*Channels
	t           testing.TB
	db          *records.DB
	store, file string
	paired      bool
	wasPaired   bool
}

// sites returns the origins of a pair that have met.
func sites(t *testing.T) (a, b *site) {
	a, b = newSite(t), newSite(t)
	a.restart()
	b.restart()
	agree(a, b, "")
	return a, b
}

func newSite(t testing.TB) *site {
	return &site{t: t, store: filepath.Join(t.TempDir(), "records.db"), file: filepath.Join(t.TempDir(), "channels.json"), paired: true}
}

func (s *site) restart() {
	s.t.Helper()
	if s.db != nil {
		s.must(s.db.Close())
	}
	db, err := records.Open(records.Options{File: s.store, WasPaired: s.wasPaired})
	s.must(err)
	s.t.Cleanup(func() { s.must(db.Close()) })
	s.db = db
	s.Channels, err = Open(Options{Records: db, File: s.file, Paired: s.paired, Log: slog.New(slog.DiscardHandler)})
	s.must(err)
}

func (s *site) read() string {
	s.t.Helper()
	text, err := os.ReadFile(s.file)
	s.must(err)
	return string(text)
}

func (s *site) startWith(text string) {
	s.t.Helper()
	s.must(os.WriteFile(s.file, []byte(text), 0o600))
	s.restart()
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) add(name, input string) {
	s.t.Helper()
	s.must(s.Define(name, json.RawMessage(`{ "input": "`+input+`" }`)))
}

// has compares the channels with a list such as "news=srt1 sport=(stopped)".
func (s *site) has(want string) {
	s.t.Helper()
	var all []string
	for _, name := range slices.Sorted(maps.Keys(s.all())) {
		var d struct{ Input string }
		_ = json.Unmarshal(s.Definition(name), &d)
		if s.IsStopped(name) {
			d.Input += "(stopped)"
		}
		all = append(all, name+"="+d.Input)
	}
	if got := strings.Join(all, " "); got != want {
		s.t.Fatalf("got %q, want %q", got, want)
	}
}

func meet(a, b *site) {
	a.t.Helper()
	for range 2 {
		a.must(a.db.Mirror().Pull(a.t.Context(), b.db.Mirror()))
		b.must(b.db.Mirror().Pull(b.t.Context(), a.db.Mirror()))
	}
	a.CatchUp()
	b.CatchUp()
}

// agree has the origins meet. They must then have these channels, also in their files, and no conflict.
func agree(a, b *site, want string) {
	a.t.Helper()
	meet(a, b)
	for _, s := range []*site{a, b} {
		s.has(want)
		conflicts, err := records.Conflicts(s.t.Context(), s.db)
		if lacks, why := s.db.Mirror().Lacks(); err != nil || lacks || len(conflicts) > 0 {
			s.t.Fatal(conflicts, err, why)
		}
		if s.file != "" {
			alone := &site{t: s.t, file: s.file}
			alone.restart()
			alone.has(want)
		}
	}
}

func TestADefinitionAndAStopInASplitBothHold(t *testing.T) {
	a, b := sites(t)
	a.add("news", "one")
	agree(a, b, "news=one")
	b.must(b.SetOnAir("news", false))
	a.add("news", "two")
	agree(a, b, "news=two(stopped)")
	b.must(b.Remove("news"))
	agree(a, b, "")
}

// An edit is a change, also if the file then says what it said earlier. A copy of that earlier file is none.
func TestOnlyAnEditOfTheFileIsAChange(t *testing.T) {
	a, b := sites(t)
	a.add("news", "one")
	old := a.read()
	a.add("news", "two")
	a.add("sport", "three")
	agree(a, b, "news=two sport=three")

	a.startWith(old)
	agree(a, b, "news=two sport=three")
	if kept, err := os.ReadFile(a.file + ignoredSuffix); string(kept) != old {
		t.Errorf("the copy is not kept: %v", err)
	}
	a.must(os.Remove(a.file))
	a.restart()
	agree(a, b, "news=two sport=three")

	a.startWith(strings.NewReplacer("\n", "\r\n", "  ", "\t").Replace(old)) // only an editor has saved it
	agree(a, b, "news=two sport=three")

	a.startWith(regexp.MustCompile(".*"+checksumPrefix+".*\n").ReplaceAllString(old, ""))
	agree(a, b, "news=one")
	a.startWith(strings.Replace(a.read(), `"one"`, `"four", "on_air": false`, 1))
	agree(a, b, "news=four(stopped)")
	a.startWith(`{"odd": 5}`)
	agree(a, b, "odd=")
}

// fileOf12 is as release 1.2 wrote it, with a checksum of spaces and tabs.
const fileOf12 = "{\n  \"news\": {\n    \"input\": \"one\"\n  }\n}\n \t \t\t \t \t  \t    \t\t\t\t  \t \t\t\t   \t\t\n"

func TestOnlyAnEditOfAFileOfRelease12IsAChange(t *testing.T) {
	a, b := sites(t)
	a.add("news", "two")
	a.startWith(fileOf12)
	agree(a, b, "news=two")
	if kept, err := os.ReadFile(a.file + ignoredSuffix); string(kept) != fileOf12 {
		t.Errorf("the copy is not kept: %v", err)
	}
	a.startWith(strings.Replace(fileOf12, "one", "three", 1))
	agree(a, b, "news=three")

	edited := a.read() // weir has written it anew, so it does not win a second time
	a.add("news", "four")
	a.startWith(edited)
	agree(a, b, "news=four")
	a.startWith(strings.TrimSpace(fileOf12))
	agree(a, b, "news=one")
}

// Neither a new store.dir nor one start with a foreign one changes what the peer has.
func TestAFileBesideAnotherStoreReplacesNothing(t *testing.T) {
	a, b := sites(t)
	a.add("news", "one")
	a.add("gone", "one")
	agree(a, b, "gone=one news=one")
	b.add("news", "two")
	b.add("sport", "two")
	b.must(b.Remove("gone"))
	a.store = filepath.Join(t.TempDir(), "records.db")
	a.startWith(strings.Replace(a.read(), "gone", `own": {"input": "three"}, "gone`, 1))
	a.has("gone=one news=one own=three")
	agree(a, b, "news=two own=three sport=two")

	foreign := newSite(t)
	foreign.restart()
	foreign.add("news", "test")
	foreign.must(foreign.db.Close())
	right := a.store
	for _, a.store = range []string{foreign.store, right} {
		a.restart()
		meet(a, b)
	}
	agree(a, b, "news=two own=three sport=two")
}

func TestARestoredStoreRefusesAChangeAndItsFileLacksIt(t *testing.T) {
	a, b := sites(t)
	old, err := os.ReadFile(a.store)
	a.must(err)
	a.add("news", "one")
	meet(a, b)
	a.must(a.db.Close())
	a.must(os.WriteFile(a.store, old, 0o600))
	a.restart()
	meet(a, b)
	if err := a.Remove("news"); !errors.Is(err, records.ErrNotAdopted) || web.StatusOf(err) != 409 || !strings.Contains(a.read(), "news") {
		t.Errorf("%v; the file has %s", err, a.read())
	}
}

const (
	earlierFile    = `{"news": {"input": "one"}, "sport": {"input": "two", "on_air": false}}`
	earlierHistory = `{"news": {"value": {"input": "one"}, "time": 5000000}, "gone": {"time": 6000000}, "news/on_air": {"time": 5000000},
		"sport": {"value": {"input": "two"}, "time": 7000000}, "sport/on_air": {"value": false, "time": 8000000}}`
)

// upgraded returns an origin that starts with the files of a release without records.
func upgraded(t *testing.T, file, history string) *site {
	s := newSite(t)
	s.wasPaired = true
	s.must(os.WriteFile(s.file+historySuffix, []byte(history), 0o600))
	s.startWith(file)
	return s
}

func TestTheHistoriesOfAPairAreMigrated(t *testing.T) {
	a := upgraded(t, earlierFile, earlierHistory)
	a.has("news=one sport=two(stopped)")
	a.must(a.SetOnAir("sport", true))
	// Meanwhile the other origin, whose clock is behind, replaces a channel. Then an operator edits its file.
	b := upgraded(t, `{"news": {"input": "new"}, "sport": {"input": "two", "on_air": false}, "film": {"input": "edit"}}`,
		strings.Replace(earlierHistory, `"one"}, "time": 5000000`, `"new"}, "time": 1000000, "draft": true, "after": 5000000`, 1))
	const want = "film=edit news=new sport=two"
	agree(a, b, want)

	a.startWith(earlierFile) // from a backup
	agree(a, b, want)
	a.store, a.wasPaired = filepath.Join(t.TempDir(), "records.db"), false // a new disk, beside the old history
	a.restart()
	agree(a, b, want)
	if text, _ := os.ReadFile(a.file + historySuffix); string(text) != earlierHistory {
		t.Error("the history was changed")
	}
}

func TestAnEditThatUndoesAllChangesSinceTheUpgradeIsAChange(t *testing.T) {
	a, b := upgraded(t, earlierFile, earlierHistory), upgraded(t, earlierFile, earlierHistory)
	a.add("news", "typo")
	agree(a, b, "news=typo sport=two(stopped)")
	a.startWith(strings.NewReplacer("typo", "one", "\n", "\r\n").Replace(a.read()))
	agree(a, b, "news=one sport=two(stopped)")
}

func TestAnOriginThatCannotWriteRunsTheOthersChannelsAndRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := sites(t)
		told := make(chan []string, 10)
		ctx, stop := context.WithCancel(t.Context())
		defer synctest.Wait()
		defer stop()
		go b.Run(ctx, func() { told <- b.Names() })
		<-told
		b.must(os.Remove(filepath.Dir(b.file)))
		a.add("news", "one")
		b.must(b.db.Mirror().Pull(ctx, a.db.Mirror()))
		if names, w := <-told, b.Warnings().Texts(); len(names) != 1 || len(w) != 1 || !strings.Contains(w[0], "encoder.channels_file") {
			t.Errorf("channels %q, warnings %q", names, w)
		}
		b.must(os.Mkdir(filepath.Dir(b.file), 0o700))
		time.Sleep(retryEvery + time.Second)
		if w := b.Warnings(); len(w) > 0 || !strings.Contains(b.read(), "news") {
			t.Errorf("warnings %q", w)
		}
	})
}
