package apps

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/lineup"
)

// Most apps of the Xtream Codes API play MPEG-TS, and their viewers find the replay where the match was.
func TestAnEventInMPEGTSBecomesItsReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const start = 946684800 // now
		e := &lineup.Entry{Dir: "/live/final/", CatchUp: 3600, Event: &lineup.Event{Start: start, End: start + 1800}}
		for _, span := range []string{"", "@946684800-946686600/", ""} {
			got, err := (&mediaRequest{extension: "ts"}).path(e, "", time.UTC)
			if want := e.Dir + span + "index.ts"; got != want || err != nil {
				t.Errorf("%s, %v; want %s", got, err, want)
			}
			time.Sleep(30 * time.Minute)
		}
	})
}
