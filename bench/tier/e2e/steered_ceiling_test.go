package e2e

import (
	"fmt"
	"testing"

	"weir/bench/tier"
)

// Plain hls.js knows no CMSD. Its picture follows the operator's cap down and up all the same.
func TestPlainHLSJSFollowsACap(t *testing.T) {
	story(t, tier.Players, tier.Edge)
	h := keyedHouse(t, "none", `news: {input: ["test:320x180@10"], ladder: [180p, 90p]}`)
	h.awaitListed("news", 3)
	j := openJury(t)
	var players []juror
	for _, url := range []string{h.link("/live/news/index.m3u8"), h.edges[0] + "/live/news/steady.m3u8?token=" + h.token} {
		p := j.play("hlsjs", url, "preserveManualLevelOnError: true")
		p.playsOn(smokeRate)
		ask[int](p, "player.loadLevel = 1") // on a busy machine it might not rise by itself
		p.mayJump, p.steered = true, true
		players = append(players, p)
	}
	allShow := func(height int) {
		t.Helper()
		for _, p := range players {
			h.eventually(2*smokeBound, fmt.Sprint(p.name, " at ", height), func() error {
				if f := p.finding(); f.Height != height {
					return fmt.Errorf("%+v", f)
				}
				return nil
			})
			p.playsOn(smokeRate)
		}
	}
	free, capped := "player:", "quality: {caps: ['news:90p']}\nplayer:"
	allShow(180)
	for range 2 { // the second time its pathways have stale playlists
		h.reload(t, "e1", free, capped)
		allShow(90)
		h.reload(t, "e1", capped, free)
		allShow(180)
	}
}
