package devices

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const glance = time.Second / 10

// A moment is what a viewer sees and hears at one glance.
type moment struct {
	seen  frameLabel
	heard source
}

// A record is a viewer's moments, in order.
type record []moment

// enough is how many seconds in a row count as playback. They span more than one segment of a channel.
const enough = 5

// seconds returns those of a source that were seen together with its tone, in order and without repetition.
func (r record) seconds(s source) (all []int) {
	for _, m := range r {
		if m.seen.source == s && m.heard == s {
			all = append(all, m.seen.second)
		}
	}
	return slices.Compact(all)
}

// untilItPlays returns the record up to the moment at which enough seconds of a source have followed each other, with
// its tone. It is nil if they have not.
func (r record) untilItPlays(s source) record {
	start, last := 0, -2
	for i, m := range r {
		if m.seen.source != s || m.heard != s {
			continue
		}
		if m.seen.second != last && m.seen.second != last+1 {
			start = m.seen.second
		}
		last = m.seen.second
		if last-start+1 == enough {
			return r[:i+1]
		}
	}
	return nil
}

// since returns the record from the first moment that shows this second or a later one.
func (r record) since(second int) record {
	i := slices.IndexFunc(r, func(m moment) bool { return m.seen.second >= second })
	if i < 0 {
		return nil
	}
	return r[i:]
}

// standstill returns the longest time for which the screen has shown the same second, or none.
func (r record) standstill() time.Duration {
	longest, start := 0, 0
	for i, m := range r {
		if m.seen != r[start].seen {
			start = i
		}
		longest = max(longest, i-start+1)
	}
	return time.Duration(longest) * glance
}

// String tells the record in stretches, such as "A3-9+A 6.5s": the picture, its seconds, the tone and the duration.
func (r record) String() string {
	var stretches []string
	for len(r) > 0 {
		n := 1
		for n < len(r) && r[n].follows(r[n-1]) {
			n++
		}
		stretches = append(stretches, fmt.Sprintf("%v%d-%d+%v %.1fs", r[0].seen.source, r[0].seen.second, r[n-1].seen.second, r[0].heard, (time.Duration(n)*glance).Seconds()))
		r = r[n:]
	}
	return strings.Join(stretches, ", ")
}

func (m moment) follows(before moment) bool {
	step := m.seen.second - before.seen.second
	return m.heard == before.heard && m.seen.source == before.seen.source && (step == 0 || step == 1)
}

// A player that freezes, loses its audio or keeps jumping back does not play.
func TestPlaybackNeedsMovingPicturesAndTheirTone(t *testing.T) {
	f := func(want bool, heard source, seconds ...int) {
		t.Helper()
		var r record
		for _, n := range seconds {
			r = append(r, moment{frameLabel{second, n}, heard})
		}
		if (r.untilItPlays(second) != nil) != want || r.untilItPlays(first) != nil {
			t.Errorf("%v: want %v", r, want)
		}
	}
	f(true, second, 0, 7, 7, 8, 9, 10, 11)
	f(false, second, 7, 7, 7, 7, 7, 7)
	f(false, second, 7, 8, 9, 7, 8, 9)
	f(false, nobody, 7, 8, 9, 10, 11)
	f(false, first, 7, 8, 9, 10, 11)
}
