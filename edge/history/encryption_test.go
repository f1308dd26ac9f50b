package history

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/disk"
	"weir/internal/storage/disk/disktest"
)

// filesOn returns the contents of all files below a directory, by their paths.
func filesOn(t *testing.T, fake *disktest.Fake, dir string) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	list, _ := fake.FS().ReadDir(dir) // it may be missing
	for _, info := range list {
		name := path.Join(dir, info.Name)
		if _, err := time.Parse(time.DateOnly, info.Name); err == nil {
			for name, content := range filesOn(t, fake, name) {
				all[name] = content
			}
			continue
		}
		must(t, fake.Edit(name, func(b []byte) []byte { all[name] = bytes.Clone(b); return b }))
	}
	return all
}

func putFile(t *testing.T, fake *disktest.Fake, name string, content []byte) {
	t.Helper()
	must(t, fake.FS().MkdirAll(path.Dir(name)))
	must(t, disk.ReplaceShared(fake.FS(), name, content))
}

// openShelf returns a shelf that has read its disk.
func openShelf(t *testing.T, fake *disktest.Fake, secrets ...string) *Shelf {
	t.Helper()
	s := NewShelf(Options{Dir: "/h", FS: fake.FS(), Secrets: func() []string { return secrets }})
	must(t, s.Tidy(t.Context()))
	return s
}

func reencrypt(t *testing.T, s *Shelf) {
	t.Helper()
	more, err := s.Reencrypt(t.Context())
	must(t, err)
	same(t, "more and outdated", fmt.Sprint(more, s.Outdated()), "false 0")
}

// sampled returns the page of a minute with some viewers, of whom it has room for only the lowest hashes.
func sampled(at time.Time, from, to int) Page {
	t := Tally{}
	for viewer := from; viewer < to; viewer++ {
		visit{at, viewer, "after-dark", "BR"}.addTo(t)
	}
	return Page{Ref{Level: Minute, Start: at.Unix(), ID: 1, Version: 1}, t.Form(1000)}
}

// figuresOf returns all that a shelf says of a week.
func figuresOf(t *testing.T, s *Shelf, from time.Time) string {
	t.Helper()
	text, err := json.Marshal(read(t, s, Query{From: from, To: from.Add(7 * day), Step: Day}))
	must(t, err)
	return string(text)
}

// wantHidden fails unless the disk has so many files, none of which shows a title or a viewer's hash.
func wantHidden(t *testing.T, fake *disktest.Fake, files int) {
	t.Helper()
	var hash encoder
	hash.number(hashOf(1) >> 33 << 1)
	all := filesOn(t, fake, "/h")
	same(t, "files", len(all), files)
	for name, content := range all {
		if !strings.HasSuffix(name, encryptedSuffix) || bytes.Contains(content, hash) || bytes.Contains(content, []byte("after-dark")) {
			t.Errorf("%s is in the clear", name)
		}
	}
}

// Wherever the power is cut during the upgrade, reports stay the same. So do estimates, and those of a time across it.
func TestPagesInTheClearAreEncryptedWithTheSameFigures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now().Add(time.Minute)
		past := []Page{page(2, visit{began, 1, "after-dark", "NZ"}), sampled(began, 2, 900), sampled(began.Add(day), 500, 1200)}
		later, want := sampled(began.Add(2*day), 700, 1500), NewShelf(Options{})
		for _, p := range past {
			want.Put(p)
		}
		before := figuresOf(t, want, began)
		want.Put(later)
		if _, _, margin := read(t, want, Query{From: began, To: began.Add(7 * day), Step: Day}).Viewers.Count(); margin == 0 {
			t.Fatal("the viewers are no estimate")
		}
		for written, isCut := int64(0), true; isCut; written += 61 {
			fake := disktest.NewFake()
			for _, p := range past {
				putFile(t, fake, "/h/"+file{Ref: p.Ref}.name(), p.Form)
			}
			s := openShelf(t, fake)
			same(t, "outdated", s.Outdated(), len(past))
			fake.KillAfter(written)
			_, err := s.Reencrypt(t.Context())
			isCut = err != nil
			fake.PowerCut(rand.New(rand.NewPCG(1, uint64(written))))

			s = openShelf(t, fake)
			same(t, "after the cut", figuresOf(t, s, began), before)
			reencrypt(t, s)
			s.Put(later)
			must(t, s.Tidy(t.Context()))
			wantHidden(t, fake, len(past)+1)
			same(t, "across the upgrade", figuresOf(t, openShelf(t, fake), began), figuresOf(t, want, began))
		}
	})
}

// An edge may have been off while its secrets were replaced, and may lose or gain them.
func TestTheHistoryOutlastsEachChangeOfSecrets(t *testing.T) {
	fake, began := disktest.NewFake(), time.Now().Add(day).Truncate(time.Minute)
	s := openShelf(t, fake)
	s.Put(sampled(began, 0, 900))
	must(t, s.Save())
	want := figuresOf(t, s, began)
	for _, secret := range []string{"first", "second"} {
		s = openShelf(t, fake, secret)
		same(t, "under the former key", figuresOf(t, s, began), want)
		reencrypt(t, s)
		wantHidden(t, fake, 1)
	}
	same(t, "without a secret", figuresOf(t, openShelf(t, fake), began), want)

	copied := disktest.NewFake()
	for name, content := range filesOn(t, fake, "/h") {
		putFile(t, copied, name, content)
	}
	same(t, "with the secret of the service", figuresOf(t, openShelf(t, copied, "third", "second"), began), want)
	stranger := openShelf(t, copied, "first")
	reencrypt(t, stranger)
	must(t, stranger.Tidy(t.Context()))
	same(t, "with a replaced secret", fmt.Sprint(len(stranger.Refs()), stranger.Status().Locked), "0 1")
	for name, content := range filesOn(t, fake, "/h-keys") {
		putFile(t, copied, name, content)
	}
	must(t, stranger.Tidy(t.Context()))
	same(t, "with the stored keys", figuresOf(t, stranger, began), want)
	same(t, "locked", stranger.Status().Locked, 0)
}

func TestALockedPageGivesWayToAnotherEdgesCopy(t *testing.T) {
	fake, p := disktest.NewFake(), sampled(time.Now().Add(day).Truncate(time.Minute), 0, 9)
	lost := deriveKey("lost")
	putFile(t, fake, "/h/"+file{p.Ref, lost.id}.name(), lost.encrypt(p.Form))
	s := openShelf(t, fake)
	same(t, "it lacks the page", s.Lacks(p.Ref), true)
	s.Put(p)
	must(t, s.Tidy(t.Context()))
	same(t, "locked", s.Status().Locked, 0)
	wantHidden(t, fake, 1)
}

// A page under a random key that a restart forgets would be lost.
func TestNoPageIsWrittenBeforeItsKey(t *testing.T) {
	fake, p := disktest.NewFake(), sampled(time.Now().Add(day).Truncate(time.Minute), 0, 9)
	s := openShelf(t, fake)
	s.Put(p)
	fake.FailSome(disktest.Create, keySuffix, 1, syscall.EIO)
	same(t, "it fails", s.Save() != nil, true)
	wantHidden(t, fake, 0)
	must(t, s.Save())
	same(t, "after a restart it lacks the page", openShelf(t, fake).Lacks(p.Ref), false)
}

// Processes that share a directory do not get a new secret at the same moment.
func TestProcessesWithDifferentKeysLoseNoPage(t *testing.T) {
	for _, began := range []time.Time{time.Now().UTC().Truncate(day), time.Now().UTC().Truncate(day).Add(-9 * day)} {
		fake, p := disktest.NewFake(), sampled(began, 0, 9)
		putFile(t, fake, "/h/"+file{Ref: p.Ref}.name(), p.Form)
		both := []*Shelf{openShelf(t, fake, "former"), openShelf(t, fake, "new")}
		for turn := range 6 {
			s := both[turn%2]
			minutesIn(t, s, began, time.Minute) // which may find that the file is gone
			must(t, s.Tidy(t.Context()))
			reencrypt(t, s)
			must(t, s.Tidy(t.Context()))
			same(t, "minutes", minutesIn(t, s, began, time.Minute), 9)
		}
	}
}

func TestEncryptingGoesOnWhereItHasStopped(t *testing.T) {
	fake, p := disktest.NewFake(), sampled(time.Now().Add(day).Truncate(time.Minute), 0, 9)
	putFile(t, fake, "/h/"+file{Ref: p.Ref}.name(), p.Form)
	s := NewShelf(Options{Dir: "/h", FS: fake.FS(), KeepFree: 1 << 20})
	fake.Full(10_000)
	must(t, s.Tidy(t.Context()))
	over, cancel := context.WithCancel(t.Context())
	cancel()
	more, err := s.Reencrypt(over)
	same(t, "more", fmt.Sprint(more, err), "true <nil>")
	reencrypt(t, s) // also on a disk that is nearly full
}

func TestAFileOfZerosIsDamagedAndNotOfALaterRelease(t *testing.T) {
	fake, began := disktest.NewFake(), time.Now().Add(day).Truncate(time.Minute)
	s := openShelf(t, fake, "secret")
	s.Put(sampled(began, 0, 9))
	must(t, s.Save())
	for name := range filesOn(t, fake, "/h") {
		must(t, fake.Edit(name, func(b []byte) []byte { return slices.Repeat([]byte{0}, len(b)) }))
	}
	same(t, "minutes", minutesIn(t, s, began, time.Hour), 0)
	same(t, "damaged", len(s.Status().Damaged), 1)
}
