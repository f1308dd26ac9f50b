package encoder

import (
	"io"
	"testing"
	"time"

	"weir/internal/encoder/fragment"
	"weir/internal/encoder/input"
	"weir/internal/synctest"
)

// A live HLS source arrives a segment at a time. Also after days, and with a clock that is off, its chunks are passed on
// evenly: the channel would take a pause between two segments for a stall, and fail over.
func TestLiveHLSStaysPacedForDays(t *testing.T) {
	for _, ppm := range []time.Duration{-100, 0, 100} {
		synctest.Test(t, func(t *testing.T) {
			const segment, chunk = 6 * time.Second, time.Second
			f := &feed{in: input.Input{Kind: input.HLS}, lead: 2500 * time.Millisecond}
			began, last, stalled := time.Now(), time.Now(), time.NewTimer(0)
			p := pacer{began: began}
			for at := time.Duration(0); at < 36*time.Hour; at += chunk {
				listed := at.Truncate(segment) - 2*segment // FFmpeg starts with the last three segments
				arrives := began.Add(listed + listed/1e6*ppm)
				time.Sleep(time.Until(arrives))
				if err := p.wait(t.Context(), f, &fragment.Chunk{Start: fragment.Zero + at, Duration: chunk}, stalled); err != nil {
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

// weir opens an HLS source that has just begun, and has no segment in hand. After the first pause its chunks are passed
// on evenly, or the channel would take the wait for each further segment for a stall.
func TestLiveHLSIsPacedFromItsFirstSegment(t *testing.T) {
	for _, segment := range []time.Duration{2 * time.Second, 6 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			const chunk = 200 * time.Millisecond
			f := &feed{in: input.Input{Kind: input.HLS}, lead: 2500 * time.Millisecond}
			began, last, stalled := time.Now(), time.Now(), time.NewTimer(0)
			p := pacer{began: began}
			for at := time.Duration(0); at < time.Minute; at += chunk {
				time.Sleep(time.Until(began.Add(at.Truncate(segment))))
				if err := p.wait(t.Context(), f, &fragment.Chunk{Start: fragment.Zero + at, Duration: chunk}, stalled); err != nil {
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
		go a.fill(t.Context(), func() (fragment.Chunk, error) {
			if read++; read > 6 {
				return fragment.Chunk{}, io.EOF
			}
			return fragment.Chunk{Start: time.Duration(read), Bytes: data}, nil
		})
		if synctest.Wait(); read != 4 {
			t.Errorf("%d chunks are read ahead, want 4", read)
		}
		for want := time.Duration(1); want <= 6; want++ {
			if c, err := a.next(); err != nil || c.Start != want {
				t.Fatalf("chunk %d, %v; want %d", c.Start, err, want)
			}
		}
		if _, err := a.next(); err != io.EOF {
			t.Error(err)
		}
	})
}
