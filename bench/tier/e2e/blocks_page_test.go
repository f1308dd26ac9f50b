package e2e

import (
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// From a subscriber's view and from the list of sessions, the operator ends a running stream and blocks its network.
func TestThePageEndsSessionsAndBlocksNetworks(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary})
	weir := commandsOf(t, n)
	n.AwaitLog("found FFmpeg")
	weir("channel", "add", "tv", "--input", "test:160x90@25", "--ladder", "90p:100kbit/s", "--set", "preset=ultrafast")
	channel := linkIn(n, weir("subscribers", "add", "ann", "--streams", "0")) + "/live/tv/"
	eventually(t, time.Minute, "the channel", func() error { _, err := get(t.Context(), channel+"index.m3u8"); return err })
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")

	box := receive(t, "HTTP/1.1", channel+"index.ts")
	p.Go(n.Admin + "/#/subscribers/ann")
	p.Click("End…")
	p.ClickIn("Refuse playback for", "End playback")
	p.Shows("Ended on all edges")
	_ = box.awaitEnd() // it is cut
	p.Screenshots("account-sessions")
	p.Accessible()

	p.Go(n.Admin + "/#/viewers?tab=blocks")
	p.Click("Lift…")
	p.ClickIn("can play again", "Lift")
	p.Shows("Nothing is blocked")

	box = receive(t, "HTTP/1.1", channel+"index.ts")
	p.Go(n.Admin + "/#/viewers?tab=sessions")
	p.Click("Account…")
	other := receive(t, "HTTP/1.1", linkIn(n, weir("subscribers", "add", "bob"))+"/live/tv/index.ts")
	p.ShowsIn("dialog", "End all sessions…", "New link…", "Suspend…", "127.0.0.1")
	p.Screenshots("account-dialog")
	p.Click("Block…")
	p.Fill("What", "Its network, 127.0.0.1/24")
	p.ClickIn("Block it for", "Block")
	p.Shows("This shuts out 2 accounts.")
	p.ClickIn("This shuts out", "Shut them all out")
	p.Shows("127.0.0.0/24 is blocked on all edges")
	_ = other.awaitEnd()
	_ = box.awaitEnd()
	p.Go(n.Admin + "/#/viewers?tab=blocks")
	p.ShowsIn("table", "127.0.0.0/24")
	p.Screenshots("blocks")
}
