package browse

import (
	"testing"
	"testing/synctest"

	"weir/internal/format/agerating"
	"weir/internal/protocol/lineup"
)

// withRatedWind runs a test in which the programme that is on the channel news has an age.
func withRatedWind(t *testing.T, age int, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		l, xmltv := sample()
		l.Channels[0].Stricter = lineup.Periods{{Start: 946683000, End: 946686600, Age: age}}
		test(newRig(t, l, xmltv))
	})
}

func TestAChildLearnsNothingOfAProgrammeAboveTheirAge(t *testing.T) {
	withRatedWind(t, 16, func(r *rig) {
		r.ageLimit = new(12)
		const grid = "grid?channel=news&from=946680000&to=946690000"
		r.want(grid, "rows.programmes.title", "Late Weather|news|Next Weather")
		r.want(grid, "rows.programmes.url", "/live/news/@946679400-946683000/index.m3u8|-|-")
		r.want("programme?channel=news", "programme.locked", "true")
		r.want("programme?channel=news", "programme.description", "-")
		r.want("search?q=weather", "programmes.programme.title", "Next Weather|Late Weather")
		r.want("home", "on_now.name", "tele")
	})
}

// The app begins a child's time bar there, since the edge refuses a span that begins earlier.
func TestAChildLearnsWhenTheLastLockedProgrammeEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, xmltv := sample()
		l.Channels[0].Stricter = lineup.Periods{{Start: 946670000, End: 946671000, Age: 16}, {Start: 946660000, End: 946661000, Age: 18},
			{Start: 946675000, End: 946676000, Age: 12}, {Start: 946690000, End: 946691000, Age: 16}}
		r := newRig(t, l, xmltv)
		r.ageLimit = new(12)
		r.want("title?id=live/news", "locked_until", "9.46671e+08")
	})
}

func TestAChannelIsOffHomeWhileItShowsAnAdultVideo(t *testing.T) {
	withRatedWind(t, agerating.Adult, func(r *rig) {
		r.want("home", "on_now.name", "tele")
		r.want("title?id=live/news", "now.title", "Wind & Weather")
		r.want("title?id=live/news", "now.adult", "true")
	})
}
