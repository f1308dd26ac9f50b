package subscribers

import (
	"testing"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/subscriber"
)

const horror = 1_800_000_000 // when it begins; it lasts an hour

func familyChannel(t *testing.T) *lineup.Lineup {
	l, err := lineup.Parse([]byte(`{"videos": [{"dir": "/vod/cut/", "id": 2, "min_age": 12}], "channels": [{"dir": "/live/tv/", "id": 1, "age_rating": "FSK 6", "stricter": [
		{"start": 1800000000, "end": 1800003600, "age": 18}, {"start": 1800003600, "end": 1800007200, "age": 12}]}]}`), nil)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestAPathHasTheAgeOfAllThatItPlays(t *testing.T) {
	e := familyChannel(t).Channels[0]
	f := func(path string, sinceHorror int64, want int) {
		t.Helper()
		if got := ageOfProgrammes(e, "/live/tv/"+path, time.Unix(horror+sinceHorror, 0)); got != want {
			t.Errorf("%s, %d s after the start: %d, want %d", path, sinceHorror, got, want)
		}
	}
	for _, live := range []string{"index.m3u8", "hd/index.m3u8", "steady.mpd", "index.ts"} {
		f(live, -1, 0)
		f(live, 0, 18)
		f(live, 3599, 18)
		f(live, 3600, 12)
		f(live, 7200, 0)
	}
	f("hd/a1-17.m4s", 60, 0) // it may be of an earlier programme's catch-up
	f("@1799996400-1800000000/index.m3u8", 60, 0)
	f("@1799996400-1800000001/hd/index.m3u8", 60, 18)
	f("@1799996400-1800040000/ts.m3u8", -60, 0)
	f("@1799996400/index.m3u8", -60, 0)
	f("@1799996400/index.m3u8", 9000, 18)
	f("@20270115T080000Z-20270115T081000Z/video.mp4", 9000, 18)
	f("@1800003600-1800007200/index.ts", 9000, 12)
	f("@yesterday/index.m3u8", 9000, 18)
	e.Window = 3600
	f("index.m3u8", 7199, 18)
}

func TestAChildKeepsAChannelInItsListWhileItCannotPlayIt(t *testing.T) {
	l := familyChannel(t)
	child := &Account{Child: &subscriber.Child{AgeLimit: 12}, lineup: func() *lineup.Lineup { return l }}
	const path = "/live/tv/index.m3u8"
	during, after := time.Unix(horror, 0), time.Unix(horror+4000, 0)
	if !child.IsOldEnough(path) || child.MayPlay(path, during) || !child.MayPlay(path, after) {
		t.Errorf("it is listed: %t, plays at 18: %t, and at 12: %t", child.IsOldEnough(path), child.MayPlay(path, during), child.MayPlay(path, after))
	}
	if !new(Account).MayPlay(path, during) || child.MayPlay("/live/unknown/index.m3u8", after) {
		t.Error("a parent is refused, or a child plays an unknown channel")
	}
}

func TestAnUnratedRecordingNeedsTheAgeOfItsProgrammes(t *testing.T) {
	l := familyChannel(t)
	for child, want := range map[subscriber.Child]bool{{AgeLimit: 6, Unrated: true}: false, {AgeLimit: 12}: false, {AgeLimit: 12, Unrated: true}: true} {
		a := &Account{Child: &child, lineup: func() *lineup.Lineup { return l }}
		if a.IsOldEnough("/vod/cut/index.m3u8") != want {
			t.Errorf("%+v: want %t", child, want)
		}
	}
}
