package subscribers

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/subscriber"
)

func removal(name string) subscriber.Change {
	return subscriber.Change{Op: subscriber.RemoveSubscriber, Name: name, Stamp: subscriber.Stamp{Writer: 1, Version: 1000}}
}

// fileHas reports whether a text is in a file, whose members are not compressed.
func fileHas(t *testing.T, file, text string) bool {
	t.Helper()
	synctest.Wait()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Contains(content, []byte(text))
}

// The first removal leaves the file at once, and the next ones at a pace that goes by its size. A restart forgets none.
func TestTheFileLosesTheNamesOfRemovedSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := Options{File: filepath.Join(t.TempDir(), "subscribers.gz")}
		o := newOrigin(set("zoltana", "pw"), set("quirin", "pw"), set("xaver", "pw"))
		for i := range 16_000 {
			o.add(set(customer(i), "pw"))
		}
		c, stop := start(t, opts, o)
		o.add(removal("zoltana"))
		if fileHas(t, opts.File, "zoltana") || !fileHas(t, opts.File, "quirin") {
			t.Error("the first removal has to wait")
		}
		o.add(removal("quirin"))
		time.Sleep(leastErasePause + time.Millisecond)
		if !fileHas(t, opts.File, "quirin") {
			t.Errorf("a file of %d bytes is written as often as a small one", c.file.size)
		}
		time.Sleep(5 * time.Second)
		if fileHas(t, opts.File, "quirin") {
			t.Error("the second removal stays in the file")
		}
		o.add(removal("xaver"))
		synctest.Wait()
		stop()

		o.down.Store(true)
		c, _ = start(t, opts, o)
		if fileHas(t, opts.File, "xaver") || !c.IsRemoved("Zoltana") || !c.IsRemoved("xaver") || c.IsRemoved(customer(1)) || c.IsRemoved("nobody") {
			t.Error("after a restart the file has a name, or the copy has forgotten a removal")
		}
	})
}

// An origin that was restored still has her. The edge knows only a hash, and gives the removal back under her name.
func TestAHashedRemovalWinsOverARestoredOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := Options{File: filepath.Join(t.TempDir(), "subscribers.gz")}
		gone := removal("zoltana")
		saveCompressed(t, opts.File, (&subscriber.Change{Op: subscriber.Commit}).Append(gone.Append(nil))) // as release 1.2 has it
		_, stop := start(t, opts)
		stop()
		c, _ := start(t, opts)
		for _, change := range []subscriber.Change{{Op: subscriber.Reset, Horizon: subscriber.Horizon{}}, set("Zoltana", "pw"), {Op: subscriber.Commit}} {
			if err := c.apply(&change); err != nil {
				t.Fatal(err)
			}
		}
		logsIn(t, c, "zoltana", "pw", ErrUnknown)
		if _, offered := c.nextOffer(); !bytes.Equal(offered, gone.Append(nil)) || fileHas(t, opts.File, "zoltana") || !fileHas(t, opts.File, c.removalKey("zoltana")) {
			t.Errorf("it offers %q, or its file has her name", offered)
		}
	})
}
