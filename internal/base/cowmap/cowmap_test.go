package cowmap_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"weir/internal/base/cowmap"
)

// Each version keeps its entries whatever is made of it, and any two versions know where they differ.
func TestVersionsAreLikeCopiesOfAPlainMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	versions := []cowmap.Map[int]{{}}
	copies := []map[string]int{{}}
	for value := 1; value < 200; value++ {
		from := max(0, len(versions)-1-random.IntN(3))
		plain := maps.Clone(copies[from])
		changes := map[string]*int{}
		for range random.IntN(30) {
			key := fmt.Sprint(random.IntN(600))
			if random.IntN(3) == 0 {
				changes[key] = nil
				delete(plain, key)
			} else {
				changes[key] = new(value)
				plain[key] = value
			}
		}
		versions = append(versions, versions[from].With(changes))
		copies = append(copies, plain)
	}
	for i, m := range versions {
		if got := maps.Collect(m.All()); !maps.Equal(got, copies[i]) {
			t.Fatalf("version %d has %v, want %v", i, got, copies[i])
		}
		other := random.IntN(len(versions))
		var want []string
		for n := range 600 {
			key := fmt.Sprint(n)
			value, ok := m.Lookup(key)
			if value != copies[i][key] || ok != (value != 0) || ok != m.Has(key) || value != m.Get(key) {
				t.Fatalf("version %d has %d (%v) for %s, want %d", i, value, ok, key, copies[i][key])
			}
			if value != copies[other][key] {
				want = append(want, key)
			}
		}
		got := m.Differences(versions[other])
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Fatalf("versions %d and %d differ in %v, want %v", i, other, got, want)
		}
	}
}

func TestNoChangeMakesNoVersion(t *testing.T) {
	value := new(1)
	m := cowmap.Of(map[string]int{"a": 2}).With(map[string]*int{"b": value})
	if m.With(map[string]*int{"b": value, "absent": nil}) != m {
		t.Error("the same pointer and the removal of an absent key made a version")
	}
	if m.With(map[string]*int{"b": new(1)}) == m {
		t.Error("another pointer made no version")
	}
}
