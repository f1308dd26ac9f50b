package devices

import (
	"errors"
	"slices"
	"sync"
	"testing"

	"weir/bench/tier"
)

// A viewer watches one player, in a subtest of their own.
type viewer struct {
	player
	device device
	t      *testing.T
	room   *room
	judged int // how many moments of the room's record lie behind

	waiting chan struct{} // the viewer sends before each event, and closes it when they leave
	resume  chan struct{} // the test sends after the event
}

// watch has a viewer of each device follow a script, all at the same time. An event happens when each of them waits for it
// or has failed.
func watch(t *testing.T, devices []device, script func(*viewer), events ...func()) {
	var viewers []*viewer
	var watching sync.WaitGroup
	for _, d := range devices {
		v := &viewer{device: d, waiting: make(chan struct{}, 1), resume: make(chan struct{})}
		viewers = append(viewers, v)
		watching.Go(func() {
			defer close(v.waiting)
			t.Run(d.name, func(t *testing.T) {
				v.t, v.room = t, newRoom(t)
				defer func() { t.Log("seen and heard:", v.room.record()) }()
				v.player = d.start(v.room)
				v.awaitEvent()
				script(v)
			})
		})
	}
	defer func() { // also if an event has failed
		for _, v := range viewers {
			close(v.resume)
		}
		watching.Wait()
	}()
	// The first event is that all players have started, which keeps the processor busy.
	for _, event := range slices.Concat([]func(){func() {}}, events) {
		viewers = slices.DeleteFunc(viewers, func(v *viewer) bool {
			_, there := <-v.waiting
			return !there
		})
		event()
		for _, v := range viewers {
			v.resume <- struct{}{}
		}
	}
}

// awaitEvent returns when the next event has happened.
func (v *viewer) awaitEvent() {
	v.waiting <- struct{}{}
	if _, happened := <-v.resume; !happened {
		v.t.Fatal("the event has not happened")
	}
}

// await waits until f holds for the moments that are not judged yet. It ends the test if the player stops before.
func (v *viewer) await(what string, f func(record) bool) {
	v.t.Helper()
	tier.Await(v.t, what, func() error {
		over, err := v.over()
		if f(v.room.record()[v.judged:]) {
			return nil
		}
		if over {
			v.t.Fatalf("%s: the player has stopped (error: %v)", what, err)
		}
		return errHang
	})
}

var errHang = errors.New("waited in vain")

// frozen is a standstill that only a fault explains: ten times the pause of a reconnect. A player that meets media times
// which start again waits for as long as the former publisher has sent, and that is longer.
const frozen = 10 * away

// sees waits until a source plays, and returns the first second of it that the viewer has seen and heard.
func (v *viewer) sees(s source, what string) (from int) {
	v.t.Helper()
	var played record
	v.await(what, func(r record) bool {
		played = r.untilItPlays(s)
		return played != nil
	})
	if still := played.standstill(); v.judged > 0 && still >= frozen {
		v.t.Errorf("the player has stood still for %v before %s", still, what)
	}
	v.judged += len(played)
	return played.seconds(s)[0]
}

// seesFrom is sees for a source that has to begin between two of its seconds.
func (v *viewer) seesFrom(s source, earliest, latest int, what string) {
	v.t.Helper()
	if from := v.sees(s, what); from < earliest || from > latest {
		v.t.Errorf("%s begins at %d s, and not between %d and %d s", what, from, earliest, latest)
	}
}

// seesTheEnd waits until the player stops by itself, which must be after a second of a source.
func (v *viewer) seesTheEnd(s source, last int) {
	v.t.Helper()
	tier.Await(v.t, "the end", func() error {
		over, err := v.over()
		must(v.t, err)
		if !over {
			return errHang
		}
		return nil
	})
	if !slices.Contains(v.room.record().seconds(s), last) {
		v.t.Errorf("the player has stopped without second %d of %v", last, s)
	}
}
