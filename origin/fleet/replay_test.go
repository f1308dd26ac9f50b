package fleet

import (
	"bytes"
	"crypto/rand"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestAReplayIsBounded(t *testing.T) {
	f := func(reads, size int, pause time.Duration, want int) {
		synctest.Test(t, func(t *testing.T) {
			all := make([]byte, reads*size)
			rand.Read(all)
			r := &replayer{stream: bytes.NewReader(all)}
			for range reads {
				time.Sleep(pause)
				if _, err := r.Read(make([]byte, size)); err != nil {
					t.Fatal(err)
				}
			}
			r.rewind()
			got, err := io.ReadAll(r)
			if err != nil || !bytes.Equal(got, all[len(all)-want:]) {
				t.Errorf("of %d reads of %d bytes, it repeats %d bytes (%v), want the last %d", reads, size, len(got), err, want)
			}
		})
	}
	f(30, 188, replayFor/10, 10*188)
	f(9, maxReplay/8, 0, maxReplay)
	f(maxReplayReads+1, 1, 0, maxReplayReads)
}
