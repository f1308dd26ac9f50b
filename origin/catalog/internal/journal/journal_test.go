package journal

import (
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/disk/disktest"
	"weir/internal/synctest"
	"weir/internal/web"
)

const file = "/store/catalog/changes.jsonl"

func open(t *testing.T, d *disktest.Fake) *Journal[string] {
	t.Helper()
	j, err := Open[string](d.FS(), file)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// set sets a key, or removes it for "".
func set(j *Journal[string], key, value string) error {
	c := Change[string]{Key: key}
	if value != "" {
		c.Value = &value
	}
	return j.Update(func() ([]Change[string], error) { return []Change[string]{c}, nil })
}

func get(j *Journal[string], key string) string {
	if v := j.Get(key); v != nil {
		return *v
	}
	return ""
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// What an operator was told is done outlasts a power cut, also one that follows a full disk.
func TestConfirmedChangesSurviveAPowerCut(t *testing.T) {
	for seed := range uint64(30) {
		d, rng := disktest.NewFake(), rand.New(rand.NewPCG(seed, 1))
		j := open(t, d)
		must(t, set(j, "a", "1"), set(j, "b", "2"), set(j, "a", ""))
		d.Fail(disktest.Sync, syscall.ENOSPC)
		if err := set(j, "b", "refused"); web.StatusOf(err) != 503 || get(j, "b") != "2" {
			t.Fatalf("got %v, and b is %q", err, get(j, "b"))
		}
		d.Fail(disktest.Sync, nil)
		must(t, set(j, "c", "3"), set(j, "d", "4"))
		d.Fail(disktest.Sync, syscall.EIO)
		_ = set(j, "torn", strings.Repeat("x", 9000))
		d.PowerCut(rng)
		d.Fail(disktest.Sync, nil)
		must(t, set(open(t, d), "e", "5"))
		j = open(t, d)
		if got := get(j, "a") + get(j, "b") + get(j, "c") + get(j, "d") + get(j, "e"); got != "2345" {
			t.Fatalf("seed %d: got %q", seed, got)
		}
	}
}

func TestTheFileIsCompactedAndDamageIsNamed(t *testing.T) {
	d := disktest.NewFake()
	j := open(t, d)
	for range 40 {
		must(t, set(j, "a", strings.Repeat("x", 100<<10)))
	}
	must(t, d.Edit(file, func(text []byte) []byte {
		if len(text) > 2<<20 {
			t.Errorf("the file has %d bytes", len(text))
		}
		return text[1:]
	}))
	if _, err := Open[string](d.FS(), file); err == nil || !strings.Contains(err.Error(), file+": line 1") {
		t.Errorf("got %v", err)
	}
}

// Both origins end up the same after a split, and a change wins over one that it knew of, though that has a later time.
func TestTwoJournalsConverge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := disktest.NewFake()
		a, b := open(t, disktest.NewFake()), open(t, d)
		exchange := func(want string) {
			t.Helper()
			must(t, a.Pull(t.Context(), b), b.Pull(t.Context(), a))
			for _, j := range []*Journal[string]{a, b, open(t, d)} {
				if got := get(j, "x") + get(j, "y") + get(j, "z"); got != want || j.Digest() != a.Digest() {
					t.Fatalf("got %q with digest %s, want %q with %s", got, j.Digest(), want, a.Digest())
				}
			}
			time.Sleep(time.Second)
		}
		must(t, set(a, "x", "1"), set(b, "x", "2"), set(a, "y", "3")) // at one instant
		exchange("23")
		a.latest = time.Now().Add(time.Hour).UnixMicro() // its clock is ahead
		must(t, set(a, "z", "4"), set(b, "y", ""))
		exchange("24")
		must(t, set(b, "z", "5"))
		exchange("25")
		time.Sleep(keepRemoved)
		a.Expire()
		if must(t, a.Pull(t.Context(), b)); len(a.entries) != 2 {
			t.Errorf("%d entries are left", len(a.entries))
		}
	})
}
