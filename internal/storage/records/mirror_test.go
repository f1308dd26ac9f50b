package records_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// A site is one origin's store.
type site struct {
	*records.DB
	t *testing.T
	o records.Options
}

func start(t *testing.T, o records.Options) *site { return &site{open(t, o), t, o} }
func fresh(t *testing.T) *site                    { return start(t, records.Options{File: newFile(t)}) }

func (s *site) ok(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) restart() *site {
	s.ok(s.Close())
	return start(s.t, s.o)
}

// backup returns a function that starts a copy of the store as it is now.
func (s *site) backup() func() *site {
	var text bytes.Buffer
	s.ok(s.Snapshot(&text))
	return func() *site {
		o := s.o
		o.File = newFile(s.t)
		s.ok(os.WriteFile(o.File, text.Bytes(), 0o600))
		return start(s.t, o)
	}
}

// try makes changes such as "a=1", or "a=" for a removal.
func (s *site) try(changes string) error {
	for c := range strings.FieldsSeq(changes) {
		key, value, _ := strings.Cut(c, "=")
		change := records.Change{Kind: "film", Key: key, Replaces: must(s.Get(s.t.Context(), "film", key)).Version}
		if value != "" {
			change.Value = json.RawMessage(value)
		}
		if err := s.Write(s.t.Context(), change); err != nil {
			return err
		}
	}
	return nil
}

func (s *site) set(changes string) *site {
	s.t.Helper()
	s.ok(s.try(changes))
	return s
}

// has checks all values, and after a "|" the changes that have lost a conflict.
func (s *site) has(want string) {
	s.t.Helper()
	var values, lost []string
	for r, err := range records.All(s.t.Context(), s, "film") {
		s.ok(err)
		values = append(values, fmt.Sprintf("%s=%s", r.Key, r.Value))
	}
	for _, c := range must(records.Conflicts(s.t.Context(), s)) {
		lost = append(lost, fmt.Sprintf("%s=%s", c.Lost.Key, string(c.Lost.Value)))
	}
	slices.Sort(values)
	slices.Sort(lost)
	if got := strings.TrimRight(strings.Join(slices.Concat(values, []string{"|"}, lost), " "), " |"); got != want {
		s.t.Errorf("the store has %q, want %q", got, want)
	}
}

func (s *site) pull(from *site) { s.ok(s.Mirror().Pull(s.t.Context(), from.Mirror())) }

// meet has both pull until no digest changes, as the link of a pair does.
func meet(a, b *site) {
	for before := ""; before != a.Mirror().Digest()+b.Mirror().Digest(); {
		before = a.Mirror().Digest() + b.Mirror().Digest()
		a.pull(b)
		b.pull(a)
	}
}

// says checks the warnings for some words; "": there are none.
func (s *site) says(words string) {
	s.t.Helper()
	all := strings.Join(s.Warnings().Texts(), "\n")
	if _, err := s.Mirror().Lacks(); err != nil {
		all += err.Error()
	}
	if !strings.Contains(all, words) || words == "" && all != "" {
		s.t.Errorf("warnings %q, want %q", all, words)
	}
}

func (s *site) adopt(want bool) {
	s.t.Helper()
	if got := must(s.Adopt(s.t.Context(), func(bool) error { return nil })); got != want {
		s.t.Errorf("adopted: %v", got)
	}
}

func pair(t *testing.T, changes string) (a, b *site) {
	a, b = fresh(t).set(changes), fresh(t)
	meet(a, b)
	return a, b
}

func TestAChangeThatKnewOfAnotherWinsWhateverTheClocksSay(t *testing.T) {
	a, b := start(t, records.Options{File: newFile(t), Now: func() time.Time { return time.Now().AddDate(1, 0, 0) }}).set("x=1 y=1"), fresh(t)
	meet(a, b)
	for i := range 40 { // more writers than a record remembers
		b = b.restart().set(fmt.Sprint("x=", i))
	}
	meet(a, b.set("y="))
	a.has("x=39")
}

func TestOfTwoChangesInASplitOneWinsAndTheOtherIsKept(t *testing.T) {
	a, b := pair(t, "w=1 x=1 y=1 z=1")
	a.set("w=2 x=2 y=2 z=")
	b.o.Now = func() time.Time { return time.Now().Add(time.Minute) }
	b = b.restart().set("w=2 x=3 y= z=")
	meet(a, b)
	for _, s := range []*site{a, b} {
		s.has("w=2 x=3 y=2 | x=2 y=")
	}
	for _, c := range must(records.Conflicts(t.Context(), a)) {
		a.ok(records.Settle(t.Context(), a, c.ID, c.Lost.Key == "y"))
	}
	meet(a, b)
	b.has("w=2 x=3")
}

// One origin has settled a conflict, and the other removes its winner before it hears of that.
func TestTheWinnerOfAConflictCanBeRemovedMeanwhile(t *testing.T) {
	a, b := pair(t, "x=1")
	b.set("x=2")
	a.set("x=")
	a.pull(b)
	meet(a, b.set("x="))
	a.has("| x=")
}

func TestAForeignStoreChangesNothingUntilItIsAdopted(t *testing.T) {
	a, _ := pair(t, "intro=1 trailer=1 gone=1 gone=")
	test := fresh(t).set("intro=2 trailer=2 trailer= gone=2 own=2")
	meet(a, test)
	a.has("intro=1 trailer=1")
	test.has("gone=2 intro=2 own=2")
	a.says("were never a pair")
	test.says("weir store adopt")
	a.set("late=1")

	test.adopt(true)
	meet(a, test)
	for _, s := range []*site{a, test} {
		s.has("intro=1 late=1 own=2 trailer=1 | gone=2 intro=2")
		s.says("")
		s.adopt(false)
	}
}

func TestARestoredStoreFollowsItsPeerUntilItIsAdopted(t *testing.T) {
	a, b := pair(t, "x=1 y=1 z=1")
	restore := b.backup()
	meet(a, b.set("x=2 y="))
	for _, late := range []string{"", "x=3 z=3 n=3 n=4 n=5"} { // which take it past the positions that it has lost
		b = restore().set(late)
		meet(a, b)
		a.has("x=2 z=1")
		a.says("run weir store adopt against that origin")
		b.says("restored from a copy")
		if err := b.try("x=4"); !errors.Is(err, records.ErrNotAdopted) || b.MayWrite() == nil {
			t.Error(err)
		}
		a.adopt(false)
	}
	b.has("n=5 x=2 z=3 | x=3")
	b.adopt(true)
	meet(a, b.set("m=1"))
	a.has("m=1 n=5 x=2 z=3 | x=3")
	a.says("")
	b.says("")
}

func TestACopyOfThePeersStoreIsAdoptedLikeARestoredOne(t *testing.T) {
	a := fresh(t).set("x=1")
	b := a.backup()().set("x=3")
	meet(a.set("x=2"), b)
	a.has("x=2")
	b.says("a copy of the other origin's")
	b.adopt(true)
	meet(a, b.set("y=1"))
	a.has("x=2 y=1 | x=3")
}

func TestStoresThatNeedNoAdoption(t *testing.T) {
	old := func(o records.Options, version int64, value string) *site {
		s := start(t, o)
		s.ok(s.Merge(t.Context(), false, records.Record{Kind: "film", Key: "x", Value: json.RawMessage(value), Version: version}))
		return s
	}
	f := func(a, b *site, want string) {
		t.Helper()
		meet(a, b)
		a.has(want)
		b.has(want)
	}
	upgraded := func() records.Options { return records.Options{File: newFile(t), WasPaired: true} }
	a := old(upgraded(), 5, "1")
	f(a, old(upgraded(), 6, "2"), "x=2")
	f(a, old(records.Options{File: newFile(t)}, 0, "3"), "x=2")
	f(a, old(records.Options{}, 7, "4"), "x=4")
	meet(a, old(upgraded(), 8, "5")) // of another pair
	a.has("x=4")
}

func TestABucketTakesOnlyTheStoresThatBelongToIt(t *testing.T) {
	bucket := blob.NewMemory()
	with := func() *site { return start(t, records.Options{File: newFile(t), Bucket: bucket}) }
	admit := func(s *site, want string) {
		t.Helper()
		got := "refused"
		if s.MayWrite() == nil {
			t.Error("it may write before it is admitted")
		}
		err := s.Admit(t.Context(), "film", func(yield bool) error { got = fmt.Sprint("yield ", yield); return nil })
		if got != want || errors.Is(err, records.ErrNotAdopted) != (want == "refused") || (s.MayWrite() == nil) != (err == nil) {
			t.Errorf("%s, %v; want %s", got, err, want)
		}
	}
	a := with().set("x=1")
	admit(a, "yield true")
	restore := a.backup()
	a = a.set("x=2").restart()
	admit(a, "yield false")
	admit(with(), "yield true")
	b := with()
	meet(a, b)
	admit(b, "yield true")

	for words, s := range map[string]*site{"belongs to other stores": with().set("x=3"), "restored from a copy": restore()} {
		admit(s, "refused")
		s.says(words)
		s.adopt(true)
		admit(s.set("x=4").restart(), "yield false")
	}
	admit(restore(), "refused")
	a.o.Bucket = blob.NewMemory()
	a = a.restart()
	admit(a, "refused")
	a.says("another bucket or prefix")
}

func TestBlankStoresThatMeetABucketTogetherAreAPair(t *testing.T) {
	bucket := blob.NewMemory()
	a, b := start(t, records.Options{File: newFile(t), Bucket: bucket}), start(t, records.Options{File: newFile(t), Bucket: bucket})
	takeIn := func(s *site) error {
		return s.Merge(t.Context(), true, records.Record{Kind: "film", Key: "x", Value: json.RawMessage("1"), Version: 5})
	}
	a.ok(a.Admit(t.Context(), "film", func(bool) error {
		return errors.Join(takeIn(a), b.Admit(t.Context(), "film", func(bool) error { return takeIn(b) }))
	}))
	meet(a.set("y=1"), b)
	b.has("x=1 y=1")
}

// An origin of an earlier release has compacted the bucket's index, and is then upgraded.
func TestAChangeThatLostItsWritersOnTheWayCanBeRemoved(t *testing.T) {
	a, b := fresh(t).set("x=1"), fresh(t)
	stripped := must(a.Get(t.Context(), "film", "x"))
	stripped.Seen, stripped.By = nil, ""
	b.ok(b.Merge(t.Context(), false, stripped))
	a.ok(a.Merge(t.Context(), false, must(b.set("x=").Get(t.Context(), "film", "x"))))
	a.has("")
}

// What the peer sends is checked like anything else from the network.
func FuzzMirror(f *testing.F) {
	f.Add(`{"id":"b","knows":true}`, `{"records":[{"kind":"film","key":"x","value":1,"version":9,"seen":{"r":9},"by":"r"}],"end":{"run":"r","position":1}}`)
	f.Add(`{"id":"b"}`, `{"records":[{"kind":"conflict","key":"x","value":[],"version":-1}],"end":{"position":1}}`)
	f.Fuzz(func(t *testing.T, hello, page string) {
		s := start(t, records.Options{}).set("x=2")
		_ = s.Mirror().Pull(t.Context(), web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
			if req.Path == "/hello" {
				return web.Text(200, hello), nil
			}
			return web.Text(200, page), nil
		}))
		if s.try("x=3") == nil && string(must(s.Get(t.Context(), "film", "x")).Value) != "3" {
			t.Error("the record is stuck")
		}
	})
}

func BenchmarkANewOriginPulls100000Records(b *testing.B) {
	full := open(b, records.Options{File: newFile(b)})
	fill(b, full, 100_000)
	for b.Loop() {
		if err := open(b, records.Options{File: newFile(b)}).Mirror().Pull(b.Context(), full.Mirror()); err != nil {
			b.Fatal(err)
		}
	}
}
