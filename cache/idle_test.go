package cache

import (
	"testing"
	"time"
)

// Segments that all viewers have passed leave memory. Those that are still watched stay, and so do videos.
func TestOnlyIdleLiveObjectsAreDropped(t *testing.T) {
	bubble(t, func(t *testing.T) {
		c := newCache(t, Options{})
		u := &slowly{slab: c.opts.Slab}
		get := func(key string) (*Object, Outcome) {
			t.Helper()
			query := Query{Key: key, Class: Segment, Recorded: key == "/video"}
			o, how, err := c.Get(t.Context(), query, u.fill(1000, "Cache-Control", "max-age=600"))
			if err != nil {
				t.Fatal(err)
			}
			return o, how
		}
		f := func(key string, want Outcome) {
			t.Helper()
			o, how := get(key)
			o.Release()
			if how != want {
				t.Errorf("%s: %v, want %v", key, how, want)
			}
		}
		f("/passed", Miss)
		f("/popular", Miss)
		f("/video", Miss)
		paused, _ := get("/paused")
		time.Sleep(time.Minute)
		f("/popular", Hit)
		time.Sleep(5 * time.Second)
		c.DropIdleLive(8 * time.Second)
		paused.Release()
		f("/popular", Hit)
		f("/paused", Hit)
		f("/video", Hit)
		f("/passed", Miss)
		time.Sleep(time.Minute) // for that fill
	})
}
