package grid

import (
	"strings"
	"testing"
	"time"

	"weir/origin/internal/channel/live"
)

// cutBy cuts chunks of these durations, "!" before those that a decoder can start with.
func cutBy(target time.Duration, chunks string) string {
	g := PartBuilder{Target: target}
	var parts []live.Part
	add := func(p live.Part) { parts = append(parts, p) }
	at := int64(0)
	for word := range strings.FieldsSeq(chunks) {
		key := strings.HasPrefix(word, "!")
		d, err := time.ParseDuration(strings.TrimPrefix(word, "!"))
		if err != nil {
			panic(err)
		}
		at += int64(d)
		g.Add(Chunk{To: at, Dur: d, Independent: key}, add)
	}
	if p, ok := g.Finish(); ok {
		add(p)
	}
	var out []string
	from := int64(0)
	for _, p := range parts {
		word := p.Duration.String()
		if p.Independent {
			word = "!" + word
		}
		if p.From != from {
			word += " from elsewhere"
		}
		from = p.To
		out = append(out, word)
	}
	if from != at {
		out = append(out, "bytes are missing")
	}
	return strings.Join(out, " ")
}

// Parts are as few as can be, within 85 to 100 percent of PART-TARGET but for the last.
func TestGrid(t *testing.T) {
	f := func(target time.Duration, chunks, want string) {
		t.Helper()
		if got := cutBy(target, chunks); got != want {
			t.Errorf("%v: %s: %s, want %s", target, chunks, got, want)
		}
	}
	f(400*time.Millisecond, "!400ms 400ms 400ms", "!400ms 400ms 400ms")
	f(400*time.Millisecond, "!100ms 100ms 100ms 100ms 100ms", "!400ms 100ms")
	f(360*time.Millisecond, "!360ms 320ms 360ms 320ms 360ms 280ms", "!360ms 320ms 360ms 320ms 360ms 280ms") // 25 frames a second by a third of one
	f(342*time.Millisecond, "!333333333ns 333333333ns 333333334ns", "!333.333ms 333.333ms 333.334ms")       // they add up to a second
	f(342*time.Millisecond, "341333333ns 341333333ns 298666667ns", "341.333ms 341.333ms 298.667ms")         // sound
	f(time.Second, "!1500ms 200ms 900ms 100ms", "!1.5s 200ms 900ms 100ms")                                  // one that fits none, and one that has no room
	f(time.Second, "40ms 40ms !40ms", "!120ms")
	f(330*time.Millisecond, strings.Repeat("33333334ns ", 21), "300ms 300ms 100ms") // nine frames; a tenth would be too much
	f(time.Second, "", "")
}

// The PART-TARGET that is learned is one chunk, or what makes about a third of a second, in whole
// milliseconds.
func TestPartTargetIsLearned(t *testing.T) {
	f := func(d, want time.Duration) {
		t.Helper()
		if got := PartTargetFor(d); got != want {
			t.Errorf("%v: %v, want %v", d, got, want)
		}
	}
	f(0, 0)
	f(time.Second, time.Second)
	f(time.Second/3, 334*time.Millisecond)
	f(341333333, 342*time.Millisecond)
	f(200*time.Millisecond, 200*time.Millisecond)
	f(time.Second/30, 334*time.Millisecond)
	f(100*time.Millisecond, 300*time.Millisecond)
	f(199*time.Millisecond, 398*time.Millisecond)
}
