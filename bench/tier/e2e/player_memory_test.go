package e2e

import (
	"fmt"
	"path/filepath"
	"testing"

	"weir/bench/tier"
)

// Without a login the browser alone remembers the position and the language, until the operator turns the history off.
func TestABrowserRemembersWithoutALogin(t *testing.T) {
	story(t, tier.App)
	tier.Need(t, "ffmpeg")
	h := playerHouse(t, "vod: {preset: ultrafast, segment: 2s, ladder: [90p]}\n")
	h.onDisk(t)
	h.weir("vod", "add", h.twoLanguages(), "--admin", h.admin["origin"], "--admin-token", filepath.Join(h.dir, "admin.token"))
	video := h.edges[0] + "/play/vod/tones?token=" + h.sign("--path /vod/")
	d := viewersDevice{spectate(t, video+"&start=10"), t, "desktop"}
	d.playsOn(1)
	position := d.pausesAt()
	d.beganAt(10)
	d.push(keyDown)
	d.selects(keyRight, "Audio")
	d.focuses("English")
	d.Holds(`getComputedStyle(document.activeElement.shadowRoot.activeElement).backgroundColor === 'rgb(242, 244, 248)'`)
	d.examine("audio")
	d.selects(keyDown, "Deutsch")
	d.push(keyBack, keyUp)
	d.Shows("Dawn")
	d.examine("details")
	d.Holds(`!void (window.left = ` + thePlayback + `)`)
	d.push(keyBack, keyBack)
	d.Shows("Continue watching")
	d.Holds(`!left.hls.value && !left.video.src`)

	d.Go(video)
	d.playsOn(1)
	d.beganAt(position)
	d.Holds(senses)
	d.Holds(`heard(1320)`)
	d.pausesAt()

	h.reload(t, "e1", "player: {", "profiles: {history: false}\nplayer: {")
	d.Go(video + "&start=10")
	d.Holds(`!localStorage['weir-memory'].includes('tones')`)
	d.playsOn(1)
	d.pausesAt()
	d.Go(video)
	d.playsOn(1)
	d.beganAt(0)
}

// A viewer who reads Arabic gets away from a channel that is off air, through a list with several pages.
func TestTheListOverThePictureTurnsItsPages(t *testing.T) {
	story(t, tier.App)
	config := "channels:\n"
	for n := 1; n <= 60; n++ {
		config += fmt.Sprintf("  c%d: {title: Channel %[1]d, number: %[1]d}\n", n)
	}
	h := playerHouse(t, config)
	d := newTelevision(t)
	d.atEachLoad(t, `Object.defineProperty(navigator, 'languages', {value: ['ar-EG']})`)
	d.Go(h.edges[0] + "/play/live/c50?token=" + h.sign("--path /live/"))
	d.Shows("هذه القناة لا تبث الآن", "القنوات", "Channel 50")
	d.examine("arabic-message")
	d.push(keyUp)
	d.focuses("Channel 50")
	d.push(keyDown)
	d.focuses("Channel 51")
	d.push(keyUp)
	d.focuses("Channel 50")
	d.examine("arabic-channels")
	d.push(keyUp, keyOK)
	d.ShowsIn("h1", "Channel 49")
	d.push(keyChannelUp, keyChannelUp, keyChannelUp)
	d.ShowsIn("h1", "Channel 52")
	d.Keys("7")
	d.push(keyOK)
	d.ShowsIn("h1", "Channel 7")
}
