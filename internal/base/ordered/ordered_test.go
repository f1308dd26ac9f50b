package ordered_test

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"weir/internal/base/ordered"
)

func sum(items []int) (n int) {
	for _, item := range items {
		n += item
	}
	return n
}

// Origins that came to one list by different changes must have the same pieces of it.
func TestChangedListsAreLikeNewOnes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	cutter := ordered.Cutter[int, int]{Name: strconv.Itoa, Make: sum}
	has := map[int]bool{}
	var list []int
	var runs []ordered.Run[int, int]
	for step := range 300 {
		var gone, added []int
		for _, n := range random.Perm(1500)[:random.IntN(1<<(step%11))] {
			if has[n] {
				gone = append(gone, n)
				delete(has, n)
			}
			if random.IntN(3) > 0 {
				added, has[n] = append(added, n), true
			}
		}
		before, was := list, slices.Clone(list)
		list = ordered.Patch(list, gone, added, cmp.Compare)
		if !slices.Equal(list, slices.Sorted(maps.Keys(has))) || !slices.Equal(before, was) {
			t.Fatalf("step %d: the list is wrong, or the earlier one has changed", step)
		}
		runs = cutter.Cut(list, runs)
		if !reflect.DeepEqual(runs, cutter.Cut(list, nil)) {
			t.Fatalf("step %d: the runs depend on the earlier ones", step)
		}
	}
}

func TestOneChangeMakesOneRunAnew(t *testing.T) {
	made := 0
	cutter := ordered.Cutter[int, int]{Name: strconv.Itoa, Make: func([]int) int { made++; return 0 }}
	var list []int
	for n := range 20_000 {
		list = append(list, n)
	}
	runs := cutter.Cut(list, nil)
	made = 0
	runs = cutter.Cut(ordered.Patch(list, []int{runs[9].Items[0]}, nil, cmp.Compare), runs)
	if made != 1 || len(runs) < 100 {
		t.Errorf("%d of %d runs were made after a removal", made, len(runs))
	}
	made = 0
	cutter.Holds = func(r ordered.Run[int, int]) bool { return r.Items[0] != 0 }
	cutter.Cut(list[:len(runs[0].Items)+len(runs[1].Items)], runs)
	if made != 1 {
		t.Errorf("%d runs were made when one no longer held", made)
	}
}
