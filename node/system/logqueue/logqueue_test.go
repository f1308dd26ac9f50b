package logqueue

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A reader takes what is written, unless it was told to hang or to fail.
type reader struct {
	mu   sync.Mutex // held while the reader hangs
	text bytes.Buffer
	err  error // guarded by mu; what writes end with
	most int   // guarded by mu; bytes that a write takes which fails
}

func (r *reader) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		n, _ := r.text.Write(p[:min(len(p), r.most)])
		return n, r.err
	}
	return r.text.Write(p)
}

func (r *reader) fail(err error, most int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.err, r.most = err, most
}

func (r *reader) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.text.String()
}

// queue is a Writer with room for a hundred bytes.
func queue(t *testing.T, r io.Writer) *Writer {
	t.Helper()
	w, err := New(Options{To: r, Bytes: 100, Lost: func(to io.Writer, n int64) { fmt.Fprintf(to, "lost %d\n", n) }})
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func say(w *Writer, from, to int) {
	for i := from; i < to; i++ {
		fmt.Fprintf(w, "line %04d\n", i) // ten bytes
	}
}

func expect(t *testing.T, r *reader, want string) {
	t.Helper()
	synctest.Wait()
	if got := r.String(); got != want {
		t.Errorf("the reader got\n%swant\n%s", got, want)
	}
}

func linesFrom(from, to int) string {
	var b strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintf(&b, "line %04d\n", i)
	}
	return b.String()
}

// A reader that hangs costs whoever logs nothing. Afterwards it has what found room, and is told how
// many lines are missing, where they are.
func TestLinesWaitForAReaderThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		read, hang := io.Pipe()
		w := queue(t, hang)
		say(w, 0, 1)
		synctest.Wait()
		say(w, 1, 25)
		time.Sleep(time.Minute)
		if behind, _ := w.Behind(); behind != time.Minute || w.Lost() != 15 {
			t.Errorf("%v behind, %d lost", behind, w.Lost())
		}
		r := new(reader)
		go func() { _, _ = io.Copy(r, read) }()
		expect(t, r, linesFrom(0, 10)+"lost 15\n")
		say(w, 25, 26)
		expect(t, r, linesFrom(0, 10)+"lost 15\n"+linesFrom(25, 26))
		if behind, _ := w.Behind(); behind != 0 || w.Lost() != 15 {
			t.Errorf("%v behind, %d lost", behind, w.Lost())
		}
		if err := w.Close(); err != nil {
			t.Error(err)
		}
		_ = hang.Close()
	})
}

// A collector that is restarted within a second misses nothing, and later is told how much.
func TestAReaderThatIsGoneMayComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(reader)
		w := queue(t, r)
		r.fail(syscall.EPIPE, 0)
		say(w, 0, 3)
		time.Sleep(again / 2)
		r.fail(nil, 0)
		time.Sleep(again)
		expect(t, r, linesFrom(0, 3))
		r.fail(syscall.EPIPE, 0)
		for i := 3; i < 10; i++ {
			say(w, i, i+1)
			time.Sleep(time.Minute)
		}
		if _, why := w.Behind(); w.Lost() != 7 || why != syscall.EPIPE {
			t.Errorf("%d lost, want 7: %v", w.Lost(), why)
		}
		r.fail(nil, 0)
		time.Sleep(again)
		expect(t, r, linesFrom(0, 3)+"lost 7\n")
		if behind, why := w.Behind(); behind != 0 || why != nil {
			t.Errorf("%v behind: %v", behind, why)
		}
		if err := w.Close(); err != nil {
			t.Error(err)
		}
	})
}

// A disk fills up within a line: what comes afterwards begins on a line of its own. A descriptor that
// another program made non-blocking loses nothing.
func TestLinesStayWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(reader)
		w := queue(t, r)
		r.fail(syscall.EAGAIN, 3)
		say(w, 0, 5)
		time.Sleep(time.Second)
		r.fail(nil, 0)
		time.Sleep(time.Second)
		expect(t, r, linesFrom(0, 5))
		r.fail(syscall.ENOSPC, 4)
		say(w, 5, 6)
		time.Sleep(again / 2)
		r.fail(syscall.ENOSPC, 0)
		time.Sleep(time.Minute)
		r.fail(nil, 0)
		time.Sleep(again)
		say(w, 6, 7)
		expect(t, r, linesFrom(0, 5)+"line\nlost 1\n"+linesFrom(6, 7))
		_ = w.Close()
	})
}

// What a process says last is read, if anybody reads; its end waits for nobody longer than so.
func TestCloseWritesWhatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := new(reader)
		w := queue(t, r)
		say(w, 0, 5)
		if err := w.Close(); err != nil {
			t.Error(err)
		}
		say(w, 5, 6)
		expect(t, r, linesFrom(0, 5))

		f := func(to io.Writer, took time.Duration) {
			t.Helper()
			w := queue(t, to)
			say(w, 0, 20)
			began := time.Now()
			if err := w.Close(); (err != nil) != (took > 0) || time.Since(began) != took {
				t.Errorf("%v after %v, want %v", err, time.Since(began), took)
			}
		}
		f(&reader{err: syscall.EPIPE}, 0)
		read, hang := io.Pipe()
		f(hang, defaultFlush)
		_ = read.Close()
	})
}

// Others may write to the same pipe, which takes no more than a page as a whole.
func TestPiecesAreWholeLines(t *testing.T) {
	f := func(text string, want int) {
		t.Helper()
		if got := whole([]byte(text)); got != want {
			t.Errorf("%d bytes of %d, want %d", got, len(text), want)
		}
	}
	f("a\nb\n", 4)
	f(strings.Repeat("123456789\n", 1000), 4090)
	f(strings.Repeat("x", 5000)+"\na\n", 5001)
	f(strings.Repeat("x", 5000), 5000)
}

func BenchmarkWrite(b *testing.B) {
	w, err := New(Options{To: io.Discard})
	if err != nil {
		b.Fatal(err)
	}
	line := []byte(strings.Repeat("x", 250) + "\n")
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			_, _ = w.Write(line)
		}
	})
	b.ReportMetric(float64(w.Lost())/float64(b.N), "lost/op")
}
