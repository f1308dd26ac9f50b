package restream

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/format/mpegts"
	"weir/origin/internal/output/frames"
)

// A wire notes when datagrams are sent.
type wire struct {
	times []time.Time
	data  []byte
}

func (w *wire) Write(p []byte) (int, error) {
	w.times, w.data = append(w.times, time.Now()), append(w.data, p...)
	return len(p), nil
}

func (*wire) Close() error { return nil }

// chunkAt returns two seconds of video that start at a second of the channel, with a key frame ten times the size of the others.
func chunkAt(at int64) *frames.Chunk {
	c := &frames.Chunk{Streams: []mpegts.Stream{{PID: mpegts.FirstPID, Coding: mpegts.H264}}}
	c.At.Time, c.Next.Time = at*second, (at+2)*second
	for i := range int64(50) {
		t := c.At.Time + i*second/25
		c.Frames = append(c.Frames, mpegts.Frame{PTS: t, DTS: t, Key: i == 0, Data: bytes.Repeat([]byte{1}, 5000+45000*int(1/(i+1)))})
	}
	return c
}

// Whatever the channel does, clock references rise, and leave when they are due: only a late chunk moves them.
func TestDatagramsLeaveAtThePaceOfTheirClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const now = 1_800_000_000
		w, k := &wire{}, &clock{}
		d, began := &datagrams{WriteCloser: w}, time.Now()
		for _, step := range []struct {
			at          int64
			after, ends time.Duration
			behind      bool
		}{
			{now, 0, 2 * time.Second, false},
			{now + 2, 0, 4 * time.Second, false},
			{now + 4, time.Second, 7 * time.Second, false},       // it is late, and comes in no burst
			{now + 20, 5 * time.Second, 14 * time.Second, false}, // after an outage
			{now - 3600, 0, 16250 * time.Millisecond, false},     // the clock was set back
			{now - 3598, 0, 18248 * time.Millisecond, true},
		} {
			time.Sleep(step.after)
			if _, err := d.send(t.Context(), k.admit(chunkAt(step.at), step.behind), k); err != nil {
				t.Fatal(err)
			}
			if off := time.Since(began) - step.ends; off.Abs() > 50*time.Millisecond {
				t.Errorf("the chunk at %d has ended %v after it should", step.at-now, off)
			}
		}
		first, last := int64(-1), int64(-1)
		for at := 0; at < len(w.data); at += packetSize {
			pcr, ok := mpegts.ClockReference(w.data[at:])
			if !ok {
				continue
			} else if first < 0 {
				first = pcr
			}
			off := w.times[at/datagramSize].Sub(began) - durationOf(pcr-first)
			if pcr <= last || off.Abs() > 80*time.Millisecond && (off-time.Second).Abs() > 80*time.Millisecond {
				t.Fatalf("the clock reference %d follows %d, and leaves %v after it is due", pcr, last, off)
			}
			if flagged := w.data[at+5]&0x80 != 0; last >= 0 && flagged != (durationOf(pcr-last) > 40*time.Millisecond) || flagged && pcr-last < second {
				t.Errorf("the clock advances by %v; it is flagged: %t", durationOf(pcr-last), flagged)
			}
			last = pcr
		}
		if len(w.data) != len(w.times)*datagramSize || durationOf(last-first) < 17*time.Second {
			t.Errorf("%d bytes in %d datagrams last %v", len(w.data), len(w.times), durationOf(last-first))
		}
	})
}

func TestOnlyTheChosenLanguageIsKept(t *testing.T) {
	chunk := func() *frames.Chunk {
		return &frames.Chunk{Streams: []mpegts.Stream{{Coding: mpegts.H264}, {Coding: mpegts.ADTS, Language: "eng"}, {Coding: mpegts.ADTS, Language: "ger"}},
			Frames: []mpegts.Frame{{Stream: 0}, {Stream: 1, PTS: 1}, {Stream: 2, PTS: 2}}}
	}
	c := chunk()
	if err := keepLanguage(c, "de"); err != nil || len(c.Streams) != 2 || len(c.Frames) != 2 || c.Frames[1].PTS != 2 || c.Streams[c.Frames[1].Stream].Language != "ger" {
		t.Errorf("%+v, %v", c, err)
	}
	if err := keepLanguage(chunk(), "fr"); err == nil {
		t.Error("a missing language is no error")
	}
}
