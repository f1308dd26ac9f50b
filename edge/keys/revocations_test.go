package keys

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/problem"
	"weir/internal/storage/disk"
	"weir/internal/storage/disk/disktest"
	"weir/token"
)

func revocation(value string) token.Revocation {
	now := time.Now()
	return token.Revocation{By: token.BySubject, Value: value, Before: now, Until: now.Add(time.Hour), Made: now}
}

func openRevocations(t testing.TB, file string) *Revocations {
	t.Helper()
	r, err := NewRevocations(RevocationsOptions{File: func() string { return file }})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// kept reads a file as a start does.
func kept(t testing.TB, file string) int {
	t.Helper()
	return len(openRevocations(t, file).Set.All(time.Now()))
}

// A script throws out thousands of customers. Each is written down when the call is back, and
// none costs a list of all that are known: it was 215 ms with 100,000.
func TestRevocationsAreAppendedToTheFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "revoked.json")
	r := openRevocations(t, file)
	save := func() {
		t.Helper()
		if err := r.save(); err != nil {
			t.Error(err)
		}
	}
	r.add(revocation("first"))
	save()
	first, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	size := first.Size()
	for i := range 50 {
		r.add(revocation(fmt.Sprint("gone", i)))
		save()
		now, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}
		if grown := now.Size() - size; !os.SameFile(first, now) || grown > 2*first.Size() {
			t.Fatalf("number %d wrote another file, or %d bytes", i, grown)
		}
		size = now.Size()
		if n := kept(t, file); n != i+2 {
			t.Fatalf("%d of %d are kept", n, i+2)
		}
	}
	lines := r.disk.lines
	var many sync.WaitGroup
	r.disk.mu.Lock() // a write that takes a while
	for i := range 100 {
		many.Go(func() { r.add(revocation(fmt.Sprint("together", i))); save() })
	}
	for waiting, end := 0, time.Now().Add(30*time.Second); waiting < 100; time.Sleep(time.Millisecond) {
		r.mu.Lock()
		waiting = len(r.unsaved)
		r.mu.Unlock()
		if time.Now().After(end) {
			t.Fatalf("%d of 100 wait for it", waiting)
		}
	}
	r.disk.mu.Unlock()
	many.Wait()
	if n := r.disk.lines - lines; n != 1 || kept(t, file) != 151 {
		t.Errorf("100 at once were written by %d writes, and %d are kept", n, kept(t, file))
	}
	r.close()
	if text, err := os.ReadFile(file); err != nil || bytes.IndexByte(text, '\n') >= 0 || kept(t, file) != 151 {
		t.Errorf("after a stop it is no plain list of all: %v, %.100s", err, text)
	}
}

// What a crash cut off was never answered; all before it holds. Whatever else is wrong in the file
// is told, and no revocation is forgotten in silence.
func TestRevocationFileSurvivesCrash(t *testing.T) {
	file := filepath.Join(t.TempDir(), "revoked.json")
	list := func(values ...string) string {
		var all []token.Revocation
		for _, v := range values {
			all = append(all, revocation(v))
		}
		return string(revocationList(all))
	}
	f := func(text string, want int) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		all, err := readRevocations(file)
		if want < 0 && err == nil || want >= 0 && (err != nil || len(all) != want) {
			t.Errorf("%.80q: %d, %v, want %d", text, len(all), err, want)
		}
	}
	two := list("a", "b")
	f(two, 2)
	f(strings.ReplaceAll(two, ",", ",\n")+"\n", 2) // somebody looked at it
	f(two+"\n"+list("c")+"\n"+list("d", "e"), 5)
	f(two+"\n"+list("c")+"\n"+list("d", "e")[:40], 3)
	f(two+"\n"+list("c")+"\n"+strings.Repeat("\x00", 40), 3)
	f(two+"\n", 2)
	f(two[:40], -1)
	f("", -1)
	f(two+"\n"+list("c")[:40]+"\n"+list("d"), -1)
}

// A disk that is nearly full has no room for the list anew, and has it for one revocation more.
func TestRevocationsAreAppendedWhenCompactionFails(t *testing.T) {
	file := filepath.Join(t.TempDir(), "revoked.json")
	r := openRevocations(t, file)
	for i := range 5 {
		r.add(revocation(fmt.Sprint("gone", i)))
		if err := r.save(); err != nil || kept(t, file) != i+1 {
			t.Errorf("number %d: %v, %d are kept", i, err, kept(t, file))
		}
		if i == 0 {
			r.disk.fs = noNewFiles{disk.Private()}
		}
		r.disk.tried = time.Time{} // a while later
		r.sync()
	}
	if r.disk.lines != 4 {
		t.Errorf("%d lines were appended, want 4", r.disk.lines)
	}
	r.disk.fs = disk.Private()
	r.close()
	if text, err := os.ReadFile(file); err != nil || bytes.IndexByte(text, '\n') >= 0 || kept(t, file) != 5 {
		t.Errorf("after a stop it is no plain list of all: %v, %.100s", err, text)
	}
}

type noNewFiles struct{ disk.FS }

func (noNewFiles) Create(string) (disk.File, error) { return nil, syscall.ENOSPC }

// An edge starts once with a clock that is years ahead, and rewrites its file. When the clock is right again the
// customer is still cut off, here and on an edge that has pulled from this one meanwhile.
func TestAFastClockErasesNoRevocation(t *testing.T) {
	file, other := filepath.Join(t.TempDir(), "revoked.json"), filepath.Join(t.TempDir(), "revoked.json")
	synctest.Test(t, func(t *testing.T) { // the clock of each bubble starts at the same time
		r := openRevocations(t, file)
		r.add(revocation("ann"))
		r.close()
	})
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(20 * 365 * 24 * time.Hour)
		r, puller := openRevocations(t, file), NewRevoker(RevokerOptions{Revocations: openRevocations(t, other)})
		r.add(revocation("bob"))
		r.close()
		if saves, _, err := puller.pullFrom(t.Context(), namedRevoker{NewRevoker(RevokerOptions{Revocations: r})}, ""); !saves || err != nil {
			t.Error(saves, err)
		}
		puller.close()
	})
	synctest.Test(t, func(t *testing.T) {
		for _, file := range []string{file, other} {
			if !openRevocations(t, file).Set.Reaches(&token.Claims{Subject: "ann"}, time.Now()) {
				t.Errorf("ann plays again by %s", file)
			}
		}
	})
}

type namedRevoker struct{ *Revoker }

func (namedRevoker) Name() string { return "other" }

// During an upgrade in place two processes have one file. Neither erases what the other has revoked.
func TestProcessesShareARevocationFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "revoked.json")
	a, b := openRevocations(t, file), openRevocations(t, file)
	for i, r := range []*Revocations{a, b, a, b, b, a} {
		r.add(revocation(fmt.Sprint("gone", i)))
		r.close()
		if kept(t, file) != i+1 {
			t.Fatalf("%d of %d are kept", kept(t, file), i+1)
		}
	}
	b.sync()
	a.sync()
	if b.disk.changed(file) || len(a.kept()) != 6 || len(b.kept()) != 6 {
		t.Errorf("they still write, or know only %d and %d", len(a.kept()), len(b.kept()))
	}
}

// BenchmarkRevocation is what one more costs that is on disk when it is answered.
func BenchmarkRevocation(b *testing.B) {
	for _, n := range []int{1000, 90_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			file := filepath.Join(b.TempDir(), "revoked.json")
			r := openRevocations(b, file)
			for i := range n {
				r.add(revocation(fmt.Sprint("known", i)))
			}
			if err := r.save(); err != nil {
				b.Fatal(err)
			}
			i := 0
			for b.Loop() {
				i++
				r.add(revocation(fmt.Sprint("gone", i%5000)))
				if err := r.save(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// The operator learns that a block would not outlast a stop, and a restart does not lift it.
func TestUnsavedRevocationsAreInTheStatusAndOutlastARestart(t *testing.T) {
	f := func(want string, breaks, heals func(*disktest.Fake)) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "revoked.json")
		synctest.Test(t, func(t *testing.T) {
			r, d := openRevocations(t, file), disktest.NewFake()
			r.disk.fs = d.FS()
			if err := d.FS().MkdirAll(filepath.Dir(file)); err != nil {
				t.Fatal(err)
			}
			breaks(d)
			r.add(revocation("pirate"))
			go r.sync()
			time.Sleep(saveTimeout)
			if w := r.Warnings(); !w.Has(problem.RevocationsUnsaved) || !strings.Contains(w[0].Text, want) {
				t.Errorf("the status says %v, want %s", w, want)
			}
			next := openRevocations(t, file)
			next.Inherit(r.Unsaved())
			if len(next.kept()) != 1 {
				t.Errorf("the next process has %v", next.kept())
			}
			heals(d)
			synctest.Wait()
			r.sync()
			if w := r.Warnings(); len(w) > 0 || r.Unsaved() != nil {
				t.Errorf("after the recovery the status says %v", w)
			}
		})
	}
	f("no space", func(d *disktest.Fake) { d.Full(0) }, func(d *disktest.Fake) { d.Room(-1) })
	f("does not respond", func(d *disktest.Fake) { d.Stall() }, (*disktest.Fake).Resume)
}
