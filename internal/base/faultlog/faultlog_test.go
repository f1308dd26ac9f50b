package faultlog

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// logged returns the lines that f has written, without their times.
func logged(t *testing.T, f func(l *Log, to *slog.Logger)) (lines []string) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		var l Log
		f(&l, slog.New(slog.NewTextHandler(&out, nil)))
		synctest.Wait()
		for line := range strings.Lines(out.String()) {
			_, line, _ = strings.Cut(strings.TrimSpace(line), " ")
			lines = append(lines, line)
		}
		if n := len(l.kinds["x"].own); n > maxOwn {
			t.Errorf("%d subjects are remembered", n)
		}
	})
	return lines
}

// A fault that strikes a thousand names a second is one line at once, and one a minute with their number,
// the last of them after the fault is over.
func TestFaultIsOneLineAMinute(t *testing.T) {
	lines := logged(t, func(l *Log, to *slog.Logger) {
		for i := range 100_000 {
			name := fmt.Sprint("n", i)
			l.Any("x").Among(name).Warn(to, "refused", "channel", name)
			time.Sleep(time.Millisecond + time.Nanosecond) // never at once with the minute's end
		}
		time.Sleep(2 * time.Minute)
	})
	if len(lines) != 3 || lines[0] != "level=WARN msg=refused channel=n0" ||
		lines[1] != `level=WARN msg=refused channel=n1 times=59999 among="[n1 n2 n3 n4 n5 n6 n7 n8]"` ||
		!strings.HasPrefix(lines[2], `level=WARN msg=refused channel=n60000 times=40000 among="[n60000 `) {
		t.Errorf("%d lines: %.600s", len(lines), strings.Join(lines, "\n"))
	}
}

// A channel with a lasting fault does not hide that of another, and a thousand channels that have one
// together write a handful of lines.
func TestFaultsOfFewSubjectsHaveLinesOfTheirOwn(t *testing.T) {
	lines := logged(t, func(l *Log, to *slog.Logger) {
		for i := range 30_000 {
			c := fmt.Sprint("c", i%1000)
			l.Of("x", c).Error(to, "gap", "channel", c)
			time.Sleep(time.Millisecond)
		}
		time.Sleep(3 * time.Minute)
	})
	if len(lines) != 2*(maxOwn+1) || lines[1] != "level=ERROR msg=gap channel=c1" {
		t.Errorf("%d lines: %s", len(lines), strings.Join(lines, "\n"))
	}
	if last := strings.Join(lines[maxOwn+1:], "\n"); !strings.Contains(last, "channel=c3 times=29") || !strings.Contains(last, "times=29879 among=") {
		t.Errorf("after a minute: %s", last)
	}
}

// What costs something to say is worked out for few lines.
func TestFaultAsksForFewWords(t *testing.T) {
	asked := 0
	logged(t, func(l *Log, to *slog.Logger) {
		for range 10_000 {
			if line := l.Any("x"); line != nil {
				asked++
				line.Among("same").Info(to, "refused")
			}
		}
		time.Sleep(3 * time.Minute)
	})
	if asked > maxAsked+2 {
		t.Errorf("asked %d times", asked)
	}
}

// An operator who reads that an input has ended can be sure that it did so then, and learns how often it did before.
func TestAllowedLinesAreWrittenWhenTheirFaultOccurs(t *testing.T) {
	lines := logged(t, func(l *Log, to *slog.Logger) {
		f := func(after time.Duration, why string) {
			time.Sleep(after)
			l.Logger(to, "x", why, time.Minute).Warn(why)
		}
		f(0, "refused")
		f(10*time.Second, "refused")
		f(10*time.Second, "unreachable")
		f(10*time.Second, "refused")
		f(30*time.Second, "refused")
		f(2*time.Minute, "refused")
		f(time.Second, "refused")
		time.Sleep(time.Hour)
	})
	const want = "level=WARN msg=refused|level=WARN msg=unreachable|level=WARN msg=refused suppressed=2|level=WARN msg=refused"
	if got := strings.Join(lines, "|"); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// Errors that differ each time, as by a port in their text, fill neither the log nor memory. When they are over, the
// next subjects have lines of their own again.
func TestEverNewSubjectsShareALine(t *testing.T) {
	lines := logged(t, func(l *Log, to *slog.Logger) {
		for round := range 2 {
			for i := range 1000 {
				l.Logger(to, "x", fmt.Sprint(round, i), time.Second).Warn("failed")
			}
			time.Sleep(time.Second)
		}
	})
	if len(lines) != 2*(maxOwn+1) || lines[len(lines)-1] != "level=WARN msg=failed suppressed=995" {
		t.Errorf("%d lines: %.600s", len(lines), strings.Join(lines, "\n"))
	}
}
