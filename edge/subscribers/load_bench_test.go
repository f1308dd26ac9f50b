package subscribers

import (
	"bytes"
	"compress/gzip"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"weir/internal/protocol/subscriber"
)

var benchSubscribers = flag.Int("subscribers", 1_000_000, "how many subscribers BenchmarkLoad loads")

func customer(i int) string { return fmt.Sprintf("customer.%07d@example.com", i) }

// framesOf returns the frames of so many subscribers, who have a stamp and five packages on average, and a Commit.
func framesOf(n int) (frames []byte) {
	for i := range n {
		change := set(customer(i), "pw", "basic")
		for bit := range 8 {
			if i>>bit&1 == 1 {
				change.Subscriber.Packages = append(change.Subscriber.Packages, fmt.Sprint("addon", bit))
			}
		}
		change.Subscriber.Created, change.Subscriber.Expires = 1_700_000_000, 4_000_000_000
		change.Stamp = subscriber.Stamp{Writer: 7, Version: 1_700_000_000_000 + int64(i)}
		frames = change.Append(frames)
	}
	return (&subscriber.Change{Op: subscriber.Commit, Cursor: "all"}).Append(frames)
}

// saveCompressed writes frames as the releases before 1.1.0 do.
func saveCompressed(t testing.TB, name string, frames []byte) {
	t.Helper()
	var file bytes.Buffer
	w, _ := gzip.NewWriterLevel(&file, gzip.HuffmanOnly)
	_, err := w.Write(frames)
	if err := errors.Join(err, w.Close(), os.WriteFile(name, file.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
}

// BenchmarkLoad is how long an edge takes until it logs the last subscriber in: from a feed that has arrived, from its
// own file, and from the file of an earlier release.
func BenchmarkLoad(b *testing.B) {
	frames := framesOf(*benchSubscribers)
	own, earlier := filepath.Join(b.TempDir(), "own.gz"), filepath.Join(b.TempDir(), "earlier.gz")
	fromFile := func(c *Copy) error { return c.load(b.Context()) }
	fromFeed := func(c *Copy) error {
		for change, err := range subscriber.Decode(bytes.NewReader(frames)) {
			if err == nil {
				err = c.apply(change)
			}
			if err != nil {
				return err
			}
		}
		c.ready()
		return nil
	}
	writer := New(Options{Secret: secret, File: own})
	if err := errors.Join(fromFeed(writer), writer.replaceFile()); err != nil {
		b.Fatal(err)
	}
	saveCompressed(b, earlier, frames)

	f := func(name, file string, fill func(*Copy) error) {
		b.Run(name, func(b *testing.B) {
			runtime.GC()
			b.ReportAllocs()
			for b.Loop() {
				c := New(Options{Secret: secret, File: file})
				if err := fill(c); err != nil {
					b.Fatal(err)
				}
				if _, err := c.Login(customer(*benchSubscribers-1), "pw", netip.IPv6Loopback(), "tv", time.Now()); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
	f("feed", "", fromFeed)
	f("file", own, fromFile)
	f("earlier", earlier, fromFile)
}
