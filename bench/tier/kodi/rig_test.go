package kodi

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"weir/bench/internal/fixture/kodi"
	"weir/bench/internal/fixture/xvfb"
	"weir/bench/tier"
)

func TestMain(m *testing.M) { os.Exit(tier.Offline(m)) }

// An app is a Kodi with its screen.
type app struct {
	*kodi.Kodi
	t      *testing.T
	screen *xvfb.Screen
}

const width, height = 320, 240

type object = kodi.Object

// startKodi starts Kodi on a screen of its own, with IPTV Simple Client set to a list.
func startKodi(t *testing.T, list string) *app {
	screen := xvfb.Start(t, width, height)
	settings := `<settings version="2"><setting id="m3uPathType">1</setting><setting id="m3uUrl">` + list + `</setting>
		<setting id="catchupEnabled">true</setting><setting id="catchupPlayEpgAsLive">false</setting>
		<setting id="catchupWatchEpgBeginBufferMins">0</setting><setting id="catchupWatchEpgEndBufferMins">0</setting></settings>`
	return &app{t: t, screen: screen, Kodi: kodi.Start(t, kodi.Options{
		Env:    []string{"DISPLAY=" + screen.Display},
		Files:  map[string]string{"addon_data/pvr.iptvsimple/settings.xml": settings},
		Addons: []string{"inputstream.ffmpegdirect", "pvr.iptvsimple"},
	})}
}

// The video is grey, and gets lighter by one step each second. After period seconds it starts again.
const (
	darkest = 36
	period  = 180
)

// second returns which second of the video is on the screen, to within one. ok is false if the screen shows no video.
func (k *app) second() (n int, ok bool) {
	k.t.Helper()
	row, err := k.screen.Row(height / 2)
	if err != nil {
		k.t.Fatal(err)
	}
	p := row[width/4]
	blue, green, red := int(p.B), int(p.G), int(p.R)
	n = (green*219+127)/255 + 16 - darkest
	return max(n, 0), n >= -1 && max(red, green, blue)-min(red, green, blue) <= 3
}

// distance returns by how many seconds the video has moved; it is negative if that went back.
func distance(from, to int) int { return (to-from+period+period/2)%period - period/2 }

// playsOn waits until the screen has shown four seconds of video, and returns the first and the last. After a jump, it counts anew.
func (k *app) playsOn() (first, last int) {
	k.t.Helper()
	first = -1
	tier.Await(k.t, "four seconds of video", func() error {
		n, ok := k.second()
		if step := distance(last, n); ok && (first < 0 || step < 0 || step > 3) {
			first = n
		}
		if ok {
			last = n
		}
		if !ok || distance(first, last) < 4 {
			return fmt.Errorf("from %d to %d, and now %d, %v", first, last, n, ok)
		}
		return nil
	})
	return first, last
}

// stop closes the player.
func (k *app) stop() {
	k.t.Helper()
	k.Must("Player.Stop", object{"playerid": 1}, nil)
	tier.Await(k.t, "the player to stop", func() error {
		if k.Playing() {
			return errors.New("it plays on")
		}
		return nil
	})
}
