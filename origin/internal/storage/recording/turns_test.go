package recording

import (
	"testing"
	"testing/synctest"
	"time"
)

// However many channels there are, the disk syncs so many times a second and no more, and each
// channel has its turn when all others had theirs.
func TestSyncsAreBoundedForAnyNumberOfChannels(t *testing.T) {
	f := func(channels int, takes, within time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			var turns Turns
			const lasts = time.Minute
			type had struct {
				turns   int
				longest time.Duration // it waited for one
			}
			over := make(chan had)
			for i := range channels {
				go func() {
					began, h := time.Now(), had{}
					time.Sleep(time.Duration(i) * 2 * time.Second / time.Duration(channels))
					for ; time.Since(began) < lasts; h.turns++ {
						asked := time.Now()
						x := turns.Ask()
						<-x.Begins
						h.longest = max(h.longest, time.Since(asked))
						time.Sleep(takes)
						turns.End(x)
						time.Sleep(max(0, 2*time.Second-time.Since(asked))) // a segment
					}
					over <- h
				}()
			}
			total, longest := 0, time.Duration(0)
			for range channels {
				h := <-over
				total, longest = total+h.turns, max(longest, h.longest)
			}
			if longest > within {
				t.Errorf("one of %d channels waited %v for its turn", channels, longest)
			}
			if most := syncsAhead + int((lasts+within)/time.Second+1)*syncsPerSecond; total > most {
				t.Errorf("%d channels: %d syncs", channels, total)
			}
			if turns.busy != 0 || len(turns.queue) != 0 {
				t.Errorf("%d have a turn, %d wait", turns.busy, len(turns.queue))
			}
		})
	}
	f(100, time.Millisecond, 0)
	f(400, 20*time.Millisecond, time.Second)
	f(2000, 20*time.Millisecond, 9*time.Second)
	f(2000, time.Second, 33*time.Second) // 64 a second
}

// Who leaves the line, because its channel is gone, holds up nobody behind it.
func TestEndedTurnLetsTheNextBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var turns Turns
		var line []*Turn
		for range SyncsAtOnce + 2 {
			line = append(line, turns.Ask())
		}
		turns.End(line[SyncsAtOnce])
		if len(line[SyncsAtOnce+1].Begins) != 0 {
			t.Fatal("there is one more than may be")
		}
		turns.End(line[0])
		if len(line[SyncsAtOnce+1].Begins) != 1 {
			t.Error("the next has no turn")
		}
	})
}
