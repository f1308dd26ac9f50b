package hlsinput

import (
	"testing"
	"testing/synctest"
	"time"
)

// Each letter is a segment of 6 s.
func TestALoopIsMoreThanARepeatedAdvertisement(t *testing.T) {
	for segments, want := range map[string]bool{
		"abcdefghij": false, "aaaaa": true, "ababab": true, "abcdeabcdea": true,
		"aVWXYZbcVWXYZ": false, "aVWXYZVWXYZ": false, "abababc": false,
	} {
		var l loopCheck
		loops := false
		for _, g := range []byte(segments) {
			loops = l.add([]byte{g}, 6*time.Second)
		}
		same(t, segments, loops, want)
	}
}

func TestAPlaylistThatHasEndedOrLoopsIsAClip(t *testing.T) {
	f := func(what string, want bool, change func(*list)) {
		synctest.Test(t, func(t *testing.T) {
			o := muxed()
			change(o.lists["v"])
			s := o.source("/v/list")
			_ = new(sink).read(t, s, time.Minute)
			same(t, what, s.IsClip(), want)
		})
	}
	f("live", false, func(*list) {})
	f("ended", true, func(l *list) { l.vod, l.last = true, 5 })
	f("the same segments", true, func(l *list) {
		l.body = func(n int) []byte { return (&list{video: true}).segment(n % 4) }
	})
}
