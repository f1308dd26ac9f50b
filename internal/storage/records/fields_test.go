package records_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/records"
)

// edit changes fields of the record "a", as in "x=1 y=", or with "" removes it.
func (s *site) edit(fields string) *site {
	s.t.Helper()
	time.Sleep(time.Second)
	old := must(s.Get(s.t.Context(), "film", "a"))
	change := records.Change{Kind: "film", Key: "a", Replaces: old.Version, ByField: true}
	value := map[string]json.RawMessage{}
	if old.Value != nil {
		s.ok(json.Unmarshal(old.Value, &value))
	}
	for f := range strings.FieldsSeq(fields) {
		name, text, _ := strings.Cut(f, "=")
		value[name] = json.RawMessage(text)
		if text == "" {
			delete(value, name)
		}
		change.Value = must(json.Marshal(value))
	}
	s.ok(s.Write(s.t.Context(), change))
	return s
}

func withOneRecord(t *testing.T) (a, b *site) {
	a, b = start(t, records.Options{}), start(t, records.Options{})
	meet(a.edit("x=0 y=0"), b)
	return a, b
}

// One origin of a split pair renews a customer, and the other changes their streams.
func TestChangesOfDifferentFieldsBothHold(t *testing.T) {
	for _, c := range [][3]string{
		{"x=1", "y=2", `a={"x":1,"y":2}`},
		{"x=", "z=3", `a={"y":0,"z":3}`},
		{"x=1", "x=1 y=2", `a={"x":1,"y":2}`},
		{"x=1 z=3", "x=2 y=2", `a={"x":2,"y":2,"z":3} | a={"x":1,"y":2,"z":3}`},
		{"", "y=2", `| a={"x":0,"y":2}`},
		{"x=1", "", `| a={"x":1,"y":0}`},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, b := withOneRecord(t)
			meet(a.edit(c[0]), b.edit(c[1]))
			a.has(c[2])
			b.has(c[2])
		})
	}
}

// The other origin changes the record again before it has seen the merge, which must not count as knowing both sides.
func TestAMergeOutlastsTheNextChangeOfOneSide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := withOneRecord(t)
		a.edit("x=1").pull(b.edit("y=1"))
		meet(a, b.edit("y=2"))
		b.has(`a={"x":1,"y":2}`)
	})
}

// A customer was removed and added again. Nothing of the former one goes into the new one.
func TestFieldsOfTwoRecordsOfOneKeyAreNotMixed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := withOneRecord(t)
		b.edit("y=2")
		meet(a.edit("").edit("z=1").edit("z=2"), b)
		b.has(`a={"z":2} | a={"x":0,"y":2}`)
	})
}

// The operator chooses the losing expiry a day later. What was changed meanwhile stays.
func TestRestoringAConflictChangesOnlyItsFields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := withOneRecord(t)
		meet(a.edit("x=1"), b.edit("x=2"))
		a.edit("y=5")
		a.ok(records.Settle(t.Context(), a, must(records.Conflicts(t.Context(), a))[0].ID, true))
		meet(a, b)
		b.has(`a={"x":1,"y":5}`)
	})
}

// Under any order of edits and one-sided pulls the pair ends the same, and each value is in force, kept as a conflict, or
// was replaced by an operator who saw it.
func TestNoFieldIsLostUnreported(t *testing.T) {
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1))
			a, b := withOneRecord(t)
			sites, open := [...]*site{a, b}, map[string]bool{}
			for n := 1; n <= 30; n++ {
				i := random.IntN(2)
				if random.IntN(3) == 0 {
					sites[i].pull(sites[1-i])
					continue
				}
				field := string("xyz"[random.IntN(3)])
				var before map[string]int
				a.ok(json.Unmarshal(must(sites[i].Get(t.Context(), "film", "a")).Value, &before))
				delete(open, fmt.Sprintf("%q:%d", field, before[field]))
				open[fmt.Sprintf("%q:%d", field, 100+n)] = true
				sites[i].edit(fmt.Sprint(field, "=", 100+n))
			}
			meet(a, b)
			shown := string(must(a.Get(t.Context(), "film", "a")).Value)
			if other := string(must(b.Get(t.Context(), "film", "a")).Value); other != shown {
				t.Errorf("seed %d: the origins have %s and %s", seed, shown, other)
			}
			for _, c := range must(records.Conflicts(t.Context(), a)) {
				shown += string(c.Over(json.RawMessage("{}")))
			}
			for value := range open {
				if !strings.Contains(shown, value) {
					t.Errorf("seed %d: %s is gone from %s", seed, value, shown)
				}
			}
		})
	}
}
