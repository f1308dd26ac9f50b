package encoder

import (
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/encoder/internal/fragment"
)

// A live HLS source arrives a segment at a time. Also after days, and with a clock that is off, its chunks are passed on
// evenly: the channel would take a pause between two segments for a stall, and fail over.
func TestLiveHLSStaysPacedForDays(t *testing.T) {
	for _, ppm := range []time.Duration{-100, 0, 100} {
		synctest.Test(t, func(t *testing.T) {
			const segment, chunk = 6 * time.Second, time.Second
			f := &feed{lead: 2500 * time.Millisecond}
			began, last, stalled := time.Now(), time.Now(), time.NewTimer(0)
			p := pacer{pace: buffered, began: began}
			for at := time.Duration(0); at < 36*time.Hour; at += chunk {
				listed := at.Truncate(segment) - 2*segment // weir starts with the last three segments
				arrives := began.Add(listed + listed/1e6*ppm)
				time.Sleep(time.Until(arrives))
				if err := p.wait(t.Context(), f, &arrival{Chunk: fragment.Chunk{Start: at, Duration: chunk}}, stalled); err != nil {
					t.Fatal(err)
				}
				if pause, behind := time.Since(last), time.Since(arrives); pause > chunk*3/2 || behind > 3*segment {
					t.Fatalf("%d ppm, after %v: a pause of %v, %v behind the source", ppm, at, pause, behind)
				}
				last = time.Now()
			}
		})
	}
}

// weir opens an HLS source that has just started, and has no segment in hand. After the first pause its chunks are passed
// on evenly, or the channel would take the wait for each further segment for a stall.
func TestLiveHLSIsPacedFromItsFirstSegment(t *testing.T) {
	for _, segment := range []time.Duration{2 * time.Second, 6 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			const chunk = 200 * time.Millisecond
			f := &feed{lead: 2500 * time.Millisecond}
			began, last, stalled := time.Now(), time.Now(), time.NewTimer(0)
			p := pacer{pace: buffered, began: began}
			for at := time.Duration(0); at < time.Minute; at += chunk {
				time.Sleep(time.Until(began.Add(at.Truncate(segment))))
				if err := p.wait(t.Context(), f, &arrival{Chunk: fragment.Chunk{Start: at, Duration: chunk}}, stalled); err != nil {
					t.Fatal(err)
				}
				if pause := time.Since(last); pause > 2*chunk && at != segment {
					t.Fatalf("segments of %v: a pause of %v at %v", segment, pause, at)
				}
				last = time.Now()
			}
		})
	}
}

// Chunks are fetched while earlier ones wait for their time, so that viewers do not notice a pause of the network. A
// source that is far ahead has to wait.
func TestReadAheadIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data, read := make([]byte, maxBehind/4), 0
		a := newReadAhead()
		go func() {
			defer a.close()
			for ; read < 6; read++ {
				a.put(t.Context(), nil, fragment.Chunk{Start: time.Duration(read + 1), Bytes: data})
			}
		}()
		synctest.Wait()
		if read != 4 {
			t.Errorf("%d chunks are read ahead, want 4", read)
		}
		for want := time.Duration(1); want <= 6; want++ {
			if c, err := a.next(t.Context()); err != nil || c.Start != want {
				t.Fatalf("chunk %d, %v; want %d", c.Start, err, want)
			}
		}
		if _, err := a.next(t.Context()); err != io.EOF {
			t.Error(err)
		}
	})
}

// A source that is passed on at once starts to deliver in bursts of 3 s. It gets a buffer at its second stall, and stays on
// air from then on. After a single stall its viewers keep their low latency.
func TestASourceThatDeliversInBurstsGetsABuffer(t *testing.T) {
	for _, bursts := range []time.Duration{3 * time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			const chunk, burst, from = 200 * time.Millisecond, 3 * time.Second, 9 * time.Second
			f := newFeed(feedOptions{lead: 2500 * time.Millisecond, gap: 1800 * time.Millisecond, log: slog.New(slog.DiscardHandler)})
			began, last, stalled, stalls := time.Now(), time.Now(), time.NewTimer(0), 0
			p := pacer{began: began}
			for at := time.Duration(0); at < time.Minute; at += chunk {
				arrives := began.Add(at + chunk)
				if at >= from && at < from+bursts {
					arrives = began.Add(at.Truncate(burst) + burst)
				}
				time.Sleep(time.Until(arrives))
				if err := p.wait(t.Context(), f, &arrival{Chunk: fragment.Chunk{Start: at, Duration: chunk}, at: arrives}, stalled); err != nil {
					t.Fatal(err)
				}
				if time.Since(last) > f.gap {
					stalls++
				}
				last = time.Now()
			}
			if delay := time.Since(began) - time.Minute; bursts == burst && (stalls != 1 || delay != 0) || bursts > burst && (stalls != 2 || delay > burst) {
				t.Errorf("bursts for %v: %d stalls, and a delay of %v", bursts, stalls, delay)
			}
		})
	}
}
