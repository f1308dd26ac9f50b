package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// dash.js has its token in the query. When its edge is drained and stops, it plays on from the other one.
func TestADASHPlayerMovesWhenItsEdgeDrains(t *testing.T) {
	story(t, tier.Edge)
	h := steeredHouse(t, 2, "2s")
	_, rest, _ := strings.Cut(h.url(0, "steer"), "/t/")
	token, _, _ := strings.Cut(rest, "/")
	p := openJury(t).play("dashjs", h.edges[0]+"/live/steer/index.mpd?token="+token,
		"streaming: {capabilities: {useMediaCapabilitiesApi: false}}") // that API refuses audio and video in one file
	p.playsOn(20)
	// last returns the edge that the player's last request for such a file went to.
	last := func(file string) string {
		return ask[string](p, `new URL(performance.getEntriesByType('resource').findLast((e) => e.name.includes('`+file+`')).name).origin`)
	}
	from := 0
	if last(".m4s") == h.edges[1] {
		from = 1
	}
	name := fmt.Sprintf("e%d", from+1)
	h.weir("cluster", "drain", "--admin", h.admin[name], "--admin-token", filepath.Join(h.dir, "admin.token"))
	h.eventually(20*time.Second, "the player leaves "+name, func() error {
		if media, mpd := last(".m4s"), last(".mpd"); media == h.edges[from] || mpd == h.edges[from] {
			return fmt.Errorf("media come from %s, and the MPD from %s", media, mpd)
		}
		return nil
	})
	h.replace(name, weirBinary)
	p.playsOn(50)
	p.leave()
}

// dash.js and Shaka leave each edge that is drained before it restarts, with their segments and with their MPD.
func TestDASHPlayersMoveWhenTheirEdgeDrains(t *testing.T) {
	story(t, tier.Players)
	h := steeredHouse(t, 2, "2s")
	j := openJury(t)
	all := j.playAll(strings.TrimSuffix(h.url(0, "steer"), "index.m3u8"), []seating{dashjsOnDASH, shakaOnDASH})
	for _, p := range all {
		ask[int](p, `(video.from = {}, video.note = (url) => { const u = new URL(url); video.from[u.pathname.split('.').pop()] = u.origin; },
			player.getNetworkingEngine?.().registerResponseFilter((_, r) => video.note(r.uri)),
			player.addResponseInterceptor?.(async (r) => (video.note(r.request.url), r)), 0)`)
		p.playsOn(smokeRate)
	}
	for i := range h.edges {
		name, other := fmt.Sprintf("e%d", i+1), h.edges[1-i]
		h.weir("cluster", "drain", "--until-stop", "--admin", h.admin[name], "--admin-token", filepath.Join(h.dir, "admin.token"))
		for _, p := range all {
			p.until("the move to "+other, func(finding) bool {
				from := ask[map[string]string](p, "video.from")
				return from["mpd"] == other && from["m4s"] == other && from["json"] == other
			})
		}
		h.replace(name, weirBinary)
		for _, p := range all {
			p.playsOn(smokeRate)
		}
	}
}
