package subscribers

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"weir/internal/protocol/subscriber"
)

func contentOf(t *testing.T, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// If bytes of the file are changed or lost, the edge serves a state that it once had, or none.
func TestNoDamagedSubscriberIsServed(t *testing.T) {
	name := filepath.Join(t.TempDir(), "subscribers.gz")
	bob := set("bob", "pw", "basic")
	bob.Subscriber.Suspended = true
	batchOf := func(change subscriber.Change, cursor string) []byte {
		return (&subscriber.Change{Op: subscriber.Commit, Cursor: cursor}).Append(change.Append(nil))
	}
	if err := os.WriteFile(name, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	batches := [][]byte{batchOf(bob, "1"), batchOf(set("cat", "pw"), "2")}
	var ends []int // of their members
	for _, frames := range batches {
		if err := (&file{name: name}).append(frames); err != nil {
			t.Fatal(err)
		}
		ends = append(ends, len(contentOf(t, name)))
	}
	whole := contentOf(t, name)

	f := func(content []byte, subscribers int) {
		t.Helper()
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
		c := New(Options{Secret: secret, File: name})
		err := c.load(t.Context())
		if err == nil || c.cursor != "" || !c.file.whole {
			t.Fatalf("the damage in %x is not noticed: %v, cursor %q", content, err, c.cursor)
		}
		if c.Len() != subscribers || c.loaded.Load() != (subscribers > 0) || c.HasAny() != (subscribers > 0) {
			t.Fatalf("%x gives %d subscribers, want %d", content, c.Len(), subscribers)
		}
	}
	f(nil, 0)
	f(append(slices.Clone(whole), make([]byte, 100)...), 2) // the size was durable, and the content was not
	for member, frames := range batches {
		start := bytes.Index(whole, frames)
		if start < 0 {
			t.Fatal("the file is compressed")
		}
		for _, at := range []int{start, start + 2, start + 23, start + len(frames) - 1, ends[member] - 8, ends[member] - 1} {
			flipped := slices.Clone(whole)
			flipped[at] ^= 2 // at start+23 this lifts bob's suspension
			f(flipped, member)
			f(whole[:at], member)
		}
	}
}

// After an upgrade the edge serves without an origin, and its next start is quick. An earlier release reads what it writes.
func TestACompressedFileOpensWholeAndIsWrittenAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 3000
		opts, frames := Options{File: filepath.Join(t.TempDir(), "subscribers.gz")}, framesOf(n)
		saveCompressed(t, opts.File, frames)
		o := newOrigin()
		o.down.Store(true)
		c, stop := start(t, opts, o)
		for i := range n {
			if c.account(keys.Code(keys.Hash(customer(i), "pw"))) == nil {
				t.Fatalf("the link of %s is lost", customer(i))
			}
		}
		logsIn(t, c, customer(n-1), "pw", nil)
		stop()

		content := contentOf(t, opts.File)
		in, err := gzip.NewReader(bytes.NewReader(content))
		if err != nil {
			t.Fatal(err)
		}
		if again, err := io.ReadAll(in); err != nil || !bytes.Equal(again, frames) || len(content) < len(frames) {
			t.Fatalf("%d bytes of frames became %d in a file of %d: %v", len(frames), len(again), len(content), err)
		}

		before, err := os.Stat(opts.File)
		c, stop = start(t, opts, o)
		logsIn(t, c, customer(0), "pw", nil)
		stop()
		after, failed := os.Stat(opts.File)
		if err := errors.Join(err, failed); err != nil || !os.SameFile(before, after) {
			t.Errorf("the next start writes the file again: %v", err)
		}
	})
}

// The file is written while changes go on, so it can have a subscriber several times. Only their last password and link work.
func TestTheLastOfASubscriberInTheFileHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var frames []byte
		for _, change := range []subscriber.Change{
			{Op: subscriber.RemoveSubscriber, Name: "bob", Stamp: subscriber.Stamp{Version: 1}}, {Op: subscriber.Commit},
			set("ann", "first"), set("bob", "pw"), set("Ann", "second"), set("cat", "pw"), set("ann", "third"),
			{Op: subscriber.Commit}, {Op: subscriber.RemoveSubscriber, Name: "cat"}, set("dan", "pw"), {Op: subscriber.Commit},
		} {
			frames = change.Append(frames)
		}
		opts := Options{File: filepath.Join(t.TempDir(), "subscribers.gz")}
		saveCompressed(t, opts.File, frames)
		c, _ := start(t, opts)
		for password, want := range map[string]error{"first": ErrUnknown, "second": ErrUnknown, "third": nil} {
			logsIn(t, c, "ann", password, want)
			if opens := c.account(keys.Code(keys.Hash("ann", password))) != nil; opens != (want == nil) {
				t.Errorf("the link of the %s password opens: %v", password, opens)
			}
		}
		logsIn(t, c, "bob", "pw", nil)
		logsIn(t, c, "cat", "pw", ErrUnknown)
		logsIn(t, c, "dan", "pw", nil)
		if c.Len() != 3 || len(c.history.removals) != 0 {
			t.Errorf("%d subscribers, and the removals %v", c.Len(), c.history.removals)
		}
	})
}

// Up to a fifth of the file are batches, which take four times as long one by one.
func TestTheBatchesOfAnImportAreIndexedWithTheWholeCopy(t *testing.T) {
	const n = 3000
	f := func(end []byte, cursor string) {
		t.Helper()
		name := filepath.Join(t.TempDir(), "subscribers.gz")
		saveCompressed(t, name, append(append(framesOf(10), framesOf(n)...), end...))
		c := New(Options{Secret: secret, File: name})
		if err := c.load(t.Context()); err != nil || c.Len() != n || c.cursor != cursor {
			t.Fatalf("%d subscribers at %q: %v", c.Len(), c.cursor, err)
		}
		if got, least := len(c.table.byName.slots), len(newIndex(n).slots); got < least || got > least+100 {
			t.Errorf("the index has grown to %d slots, and was not made with %d", got, least)
		}
	}
	f(nil, "all")
	f(new(set(customer(1), "other")).Append(nil), "") // no cursor stands for half a batch
}
