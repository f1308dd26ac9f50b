package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
)

// playerHouse is an origin with more config, and an edge that has the player and requires tokens.
func playerHouse(t *testing.T, origin string) *house {
	t.Helper()
	return site{edges: 1, origin: origin, more: func(*house, int) string { return "player: {serve: true}\n" }}.build(t)
}

// sign returns a token with the flags of weir token sign.
func (h *house) sign(flags string) string {
	h.t.Helper()
	return strings.TrimSpace(h.weir(append([]string{"token", "sign", "--key", filepath.Join(h.dir, "k1.pem")}, strings.Fields(flags)...)...))
}

// A spectator uses the viewers' pages with a mouse.
type spectator struct{ *chromium.Page }

// spectate opens a page in a browser that has a mouse, which a headless one lacks. Chromium can forget
// that in Screenshots, so a test points at thumbnails before those.
func spectate(t *testing.T, url string) spectator {
	t.Helper()
	return spectator{chromium.Visit(t, url, chromedp.Flag("blink-settings", "primaryHoverType=2,availableHoverTypes=2,primaryPointerType=4,availablePointerTypes=4"))}
}

// theVideo is the player's video element.
const theVideo = `document.querySelector('video')`

// point moves the mouse to a share of the width of the element that an expression returns, once that is visible.
func (s spectator) point(element string, share float64) (x, y float64) {
	at := chromium.Await[[2]float64](s.Page, fmt.Sprintf(`(() => {
		const e = %s, box = e?.getBoundingClientRect();
		return box?.width && e.checkVisibility({visibilityProperty: true}) && !e.closest('[role=menu]')?.getAnimations().length &&
			[box.x + %v * box.width, box.y + box.height / 2];
	})()`, element, share))
	// The first move shows the controls, the second enters the element, and the third is one that the element follows.
	for _, x := range []float64{at[0] - 2, at[0] - 1, at[0]} {
		s.Do(chromedp.MouseEvent("mouseMoved", x, at[1]))
		s.Holds(`new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))`)
	}
	return at[0], at[1]
}

func control(name string) string {
	return fmt.Sprintf(`document.querySelector('.controls media-%s')`, name)
}

// press clicks one of the player's controls, such as play-button.
func (s spectator) press(name string) { s.Do(chromedp.MouseClickXY(s.point(control(name), 0.5))) }

// choose opens a menu, such as rendition, and clicks the item with a text.
func (s spectator) choose(menu, text string) {
	s.press(menu + "-menu-button")
	s.pick(menu, text)
}

// pick clicks an item of a menu that is open.
func (s spectator) pick(menu, text string) {
	s.Do(chromedp.MouseClickXY(s.point(fmt.Sprintf(`[document.querySelector('media-%s-menu')].flatMap((m) => m.getAnimations().length ? [] : m.radioGroupItems)
		.find((item) => item.textContent.trim() === %q)`, menu, text), 0.5)))
}

// playsOn waits until the video has no message over it, and shows so many more frames.
func (s spectator) playsOn(frames int) {
	s.Holds(`!void (window.frames0 = Infinity)`)
	s.Holds(fmt.Sprintf(`(() => {
		const n = %s.getVideoPlaybackQuality().totalVideoFrames; // which restarts with each load
		return n >= (frames0 = Math.min(frames0, n)) + %d && !document.querySelector('.message');
	})()`, theVideo, frames))
}

// restartEdge starts the first edge again, after it has been killed.
func (h *house) restartEdge() {
	h.run("e1", "edge", "--config", filepath.Join(h.dir, "e1.yaml"))
}
