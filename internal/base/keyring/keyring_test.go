package keyring

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
)

func ringOf(secrets ...string) *Ring {
	return New(len(secrets), func(i int) string { return secrets[i] })
}

func TestSecretsAreFoundInOrder(t *testing.T) {
	long := strings.Repeat("x", 256)
	r := ringOf("one", "two", "", "one", long, "three", "one", "")
	f := func(secret string, want ...int) {
		t.Helper()
		if got := slices.Collect(r.Find(secret)); !slices.Equal(got, want) || r.Has(secret) != (want != nil) {
			t.Errorf("%.20q is at %v, want %v", secret, got, want)
		}
	}
	f("one", 0, 3, 6)
	f("two", 1)
	f("three", 5)
	f(long, 4)
	f("")
	f("on")
	f("one ")
	if none := ringOf(); none.Has("one") || none.Has("") || none.Within("one") {
		t.Error("found in an empty list")
	}
}

// A key at a wrong place of a path is seen wherever it begins.
func TestSecretsWithinText(t *testing.T) {
	r := ringOf("weir_pk_4f1c2b9a", "weir_pk_77", "", "weir_pk_")
	one := ringOf("weir_pk_4f1c2b9a", "weir_pk_7712")
	f := func(r *Ring, text string, want bool) {
		t.Helper()
		if got := r.Within(text); got != want {
			t.Errorf("%q: %v", text, got)
		}
	}
	f(r, "/ingest/weir_pk_/x", true)
	f(one, "/ingest/weir_pk_4f1c2b9a/x", true)
	f(one, "/ingest/aweir_pk_7712", true)
	f(one, "weir_pk_7712.m3u8", true)
	f(one, "/ingest/weir_pk_771/weir_pk_4f1c2b9/x", false)
	f(one, "weir_pk", false)
	f(one, "", false)
}

// A list is digested when it is replaced, not when it is asked: also by many at once.
func TestARingIsMadeOncePerList(t *testing.T) {
	var f Follower[string]
	read := 0
	secret := func(s *string) string { read++; return *s } // under the follower's lock
	for _, list := range [][]string{{"a", "b"}, {"a", "b"}, {}, {"c"}} {
		read = 0
		rings := make([]*Ring, 8)
		var wg sync.WaitGroup
		for i := range rings {
			wg.Go(func() { rings[i] = f.Ring(list, secret) })
		}
		wg.Wait()
		if len(slices.Compact(rings)) != 1 || read > 3*len(list) {
			t.Errorf("%v: %d rings in a row, secrets read %d times", list, len(slices.Compact(rings)), read)
		}
	}
	if f.Ring(nil, secret).Has("c") {
		t.Error("a secret of the list before is still good")
	}
}

func BenchmarkFind(b *testing.B) {
	for _, n := range []int{10, 1000, 100_000} {
		r := New(n, func(i int) string { return fmt.Sprintf("secret%034d", i) })
		for _, who := range []string{fmt.Sprintf("secret%034d", n/2), "nobody's"} {
			b.Run(fmt.Sprintf("%d/%t", n, r.Has(who)), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					r.Has(who)
				}
			})
		}
	}
}

func BenchmarkNew(b *testing.B) {
	secrets := make([]string, 100_000)
	for i := range secrets {
		secrets[i] = fmt.Sprintf("secret%034d", i)
	}
	b.ReportAllocs()
	for b.Loop() {
		ringOf(secrets...)
	}
}

func BenchmarkWithin(b *testing.B) {
	r := New(100_000, func(i int) string { return fmt.Sprintf("secret%034d", i) })
	text := "/ingest/channel/" + strings.Repeat("rendition/", 8) + "segment00012345.m4s"
	for b.Loop() {
		r.Within(text)
	}
}
