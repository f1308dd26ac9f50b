package subscribers

import (
	"bytes"
	"testing"
	"time"

	"weir/internal/base/synctest"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// saves returns a subscriber's record as a snapshot has it, and lets time pass.
func (r running) saves(key string) records.Record {
	rec, err := r.o.Records.Get(r.t.Context(), subscriberKind, key)
	check(r.t, err)
	time.Sleep(time.Hour)
	return rec
}

func (r running) restores(saved records.Record, o RestoreOptions) Outcome {
	r.t.Helper()
	all, err := r.NewRestorer(o).Restore(r.t.Context(), []records.Record{saved})
	check(r.t, err)
	return all[len(all)-1]
}

func (r running) removes(name string) {
	_, err := r.Remove(r.t.Context(), name, "")
	check(r.t, err)
	time.Sleep(time.Hour)
}

// isOffered gives the origin a change as an edge offers it.
func (r running) isOffered(c *subscriber.Change) {
	r.t.Helper()
	_, err := r.takeOffers(r.t.Context(), bytes.NewReader(c.Append(nil)))
	check(r.t, err)
}

func TestARepeatedRestoreChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t)
		r.put("ann", `{}`)
		saved := r.saves("ann")
		r.removes("ann")
		if first, again := r.restores(saved, RestoreOptions{}), r.restores(saved, RestoreOptions{}); first.After == nil || again.After != nil {
			t.Errorf("%+v, and then %+v", first, again)
		}
	})
}

// The name may be another customer's by now.
func TestARestoreSaysWhenTheNameWasGivenAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t)
		r.put("ann", `{}`)
		saved := r.saves("ann")
		r.removes("ann")
		r.put("ann", `{}`)
		for _, missing := range []bool{true, false} {
			if out := r.restores(saved, RestoreOptions{Missing: missing}); len(out.Notes) != 1 || (out.After == nil) != missing {
				t.Errorf("with only the missing %v: %+v", missing, out)
			}
		}
	})
}

// One origin knows of a removal only from an edge, and the operator undoes it there. Then the other origin returns.
func TestARestoreOutlastsTheRemovalThatItUndoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := start(t), start(t)
		a.put("ann", `{}`)
		mirror(t, a, b)
		saved := a.saves("ann")
		b.removes("ann")
		removal := b.saves("ann")
		a.isOffered(content{stamp: stampOf(&removal)}.subscriberChange("ann"))
		if out := a.restores(saved, RestoreOptions{Missing: true}); out.After == nil {
			t.Fatalf("%+v", out)
		}
		mirror(t, b, a)
		mirror(t, a, b)
		if a.IsEmpty() || b.IsEmpty() {
			t.Error("the subscriber is gone again")
		}
	})
}
