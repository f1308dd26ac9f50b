package subscribers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"weir/internal/storage/records"
)

// A stepStore calls a function before each write of many records.
type stepStore struct {
	records.Store
	steps  atomic.Int64
	before func(step int64) error
}

func (s *stepStore) Write(ctx context.Context, changes ...records.Change) error {
	if len(changes) > 10 {
		if err := s.before(s.steps.Add(1)); err != nil {
			return err
		}
	}
	return s.Store.Write(ctx, changes...)
}

const large = 2*importStep + 100

func sheetOf(streams int) []byte {
	sheet := []byte("name,password,streams\n")
	for i := range large {
		sheet = fmt.Appendf(sheet, "fan%05d,password,%d\n", i, streams)
	}
	return sheet
}

func withJournal(name string) func(*Options) { return func(o *Options) { o.Journal = name } }

func (r running) withStreams(streams int) (n int) {
	r.replica.mu.Lock()
	defer r.replica.mu.Unlock()
	for _, e := range r.replica.byKey {
		if e.terms.Value().streams == streams {
			n++
		}
	}
	return n
}

// The disk fills up halfway through the monthly renewal. Meanwhile the shop adds and changes customers, and then the origin
// restarts. The import ends whole, and undoes none of that.
func TestALargeImportLetsChangesPassAndOutlastsARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, journal := newStore(t, ""), filepath.Join(t.TempDir(), "import")
		full := &stepStore{Store: db, before: func(step int64) error {
			if step > 4 {
				return errors.New("no space")
			}
			return nil
		}}
		r := start(t, on(full), withJournal(journal))
		_, err := r.Bulk.Import(t.Context(), sheetOf(1), ImportOptions{})
		check(t, err)
		result, err := r.Bulk.Import(t.Context(), sheetOf(2), ImportOptions{})
		if err != nil || !strings.Contains(fmt.Sprint(result.Warnings), fmt.Sprint(large-importStep, " are left")) || len(r.Warnings()) != 1 || r.withStreams(2) != importStep {
			t.Fatalf("%+v, %v, %q", result, err, r.Warnings())
		}
		r.put("fan01000", `{"suspended": true}`)
		r.put("fan01001", `{"streams": 5}`)
		_, err = r.Accounts.Remove(t.Context(), "fan01002", "")
		check(t, err)

		r = start(t, on(db), withJournal(journal))
		synctest.Wait()
		suspended, _ := r.Accounts.Get(t.Context(), "fan01000")
		if _, kept := os.Stat(journal); r.withStreams(2) != large-2 || r.withStreams(5) != 1 || r.replica.size() != large-1 || !suspended.Suspended || kept == nil {
			t.Errorf("%d are renewed, of %v; %+v; %v", r.withStreams(2), r.replica.size(), suspended, kept)
		}
	})
}

// A customer pays while the monthly renewal is being stored, and waits only for the step that has begun.
func TestANewCustomerWaitsForOneStepOfAnImport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &stepStore{Store: newStore(t, "")}
		r := start(t, on(store), withJournal(filepath.Join(t.TempDir(), "import")))
		synctest.Wait() // until it has looked for a journal
		store.before = func(step int64) error {
			if step == 1 {
				go r.put("new", `{"password": "password"}`)
				synctest.Wait()
			} else if _, err := r.replica.find("new"); err != nil {
				t.Errorf("step %d has overtaken the customer", step)
			}
			return nil
		}
		_, err := r.Bulk.Import(t.Context(), sheetOf(1), ImportOptions{})
		if err != nil || store.steps.Load() != 3 || r.replica.size() != large+1 {
			t.Errorf("%v subscribers in %d steps: %v", r.replica.size(), store.steps.Load(), err)
		}
	})
}

func TestALargeImportThatCannotBeginStoresNothing(t *testing.T) {
	journal := filepath.Join(t.TempDir(), "import")
	r := start(t, on(&stepStore{Store: newStore(t, ""), before: func(int64) error { return errors.New("no space") }}), withJournal(journal))
	_, err := r.Bulk.Import(t.Context(), sheetOf(1), ImportOptions{})
	if _, kept := os.Stat(journal); err == nil || !r.Accounts.IsEmpty() || kept == nil {
		t.Errorf("%v, %v", err, kept)
	}
}

// A customer keeps their login and their subscription, whether they had the name before the import or take it meanwhile.
func TestAnImportOfOnlyNewSubscribersChangesNoCustomer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, journal := newStore(t, ""), filepath.Join(t.TempDir(), "import")
		r := start(t, withJournal(journal), on(&stepStore{Store: db, before: func(step int64) error {
			if step > 1 {
				return errors.New("no space")
			}
			return nil
		}}))
		r.put("FAN00007", `{}`)
		_, err := r.Bulk.Import(t.Context(), sheetOf(1), ImportOptions{OnlyNew: true})
		if err == nil || !strings.Contains(err.Error(), "has this name already") || r.replica.size() != 1 {
			t.Fatalf("%v subscribers: %v", r.replica.size(), err)
		}
		_, err = r.Accounts.Remove(t.Context(), "fan00007", "")
		check(t, err)
		_, err = r.Bulk.Import(t.Context(), sheetOf(1), ImportOptions{OnlyNew: true})
		check(t, err)
		late := r.put("fan01000", `{}`)

		r = start(t, on(db), withJournal(journal))
		synctest.Wait()
		if now, _ := r.Accounts.Get(t.Context(), late.Name); now.Version != late.Version || r.withStreams(1) != large-1 {
			t.Errorf("%d are imported, and the customer is %+v", r.withStreams(1), now)
		}
	})
}
