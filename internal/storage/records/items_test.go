package records_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/records"
)

func (s *site) lists(items string) *site { return s.edit(fmt.Sprintf("packages=%q", items)) }

// A customer buys a pass at each origin of a split pair, or an operator changes their packages meanwhile.
func TestItemsWithKeysMergeLikeFields(t *testing.T) {
	for _, c := range [][3]string{
		{"basic,cup@1,final@2", "a@3,basic,cup@1", `a={"packages":"a@3,basic,cup@1,final@2"}`},
		{"basic,cup@1,final@2", "cup@1,sport", `a={"packages":"cup@1,final@2,sport"}`},
		{"basic", "basic,cup@1,final@2", `a={"packages":"basic,final@2"}`},
		{"basic", "cup@1", `a={}`},
		{"basic,cup@2", "cup@3", `a={"packages":"cup@3"} | a={"packages":"cup@2"}`},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, b := start(t, records.Options{}), start(t, records.Options{})
			meet(a.lists("basic,cup@1"), b)
			meet(a.lists(c[0]), b.lists(c[1]))
			a.has(c[2])
			b.has(c[2])
		})
	}
}

// The operator chooses the losing packages a day later. A pass that was bought meanwhile stays.
func TestRestoringAConflictKeepsOtherItems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := start(t, records.Options{}), start(t, records.Options{})
		meet(a.lists("basic"), b)
		meet(a.lists("kids"), b.lists("sport"))
		a.lists("final@2,sport")
		a.ok(records.Settle(t.Context(), a, must(records.Conflicts(t.Context(), a))[0].ID, true))
		a.has(`a={"packages":"final@2,kids"}`)
	})
}

func TestStampsOfRemovedItemsDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := start(t, records.Options{})
		for week := range 20 {
			a.lists(fmt.Sprintf("match%d@1", week))
			time.Sleep(7 * 24 * time.Hour)
		}
		if stamps := must(a.Get(t.Context(), "film", "a")).Fields; len(stamps) > 7 {
			t.Errorf("the record has the stamps %v", stamps)
		}
	})
}
