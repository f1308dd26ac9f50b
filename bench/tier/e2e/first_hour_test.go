package e2e

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// reportToSite has each iframe tell its site what it shows, since a site cannot look into another's frames.
const reportToSite = `
	if (window === top) addEventListener('message', ({data}) => { window[data.name] = data; });
	else setInterval(() => parent.postMessage({name: location.pathname.split('/').pop(), text: document.body?.innerText ?? '',
		frames: document.querySelector('video')?.getVideoPlaybackQuality().totalVideoFrames}, '*'), 100);`

// embeddingSite shows a video once the player of a channel has loaded. In the other order, an edge could not tell a short
// video that is all buffered from one that the viewer has left for the channel.
const embeddingSite = `<!doctype html><body style="display: flex">%s<template>%s</template><script>
	const timer = setInterval(() => {
		if (!window.news?.frames && !window.news?.text.includes('revoked')) return;
		clearInterval(timer);
		document.body.append(document.querySelector('template').content);
	}, 100);
</script>`

// With an empty directory and the page alone, an operator puts OBS on air, uploads a video, shows both on their own site,
// and cuts the viewer off.
func TestTheFirstHourInChromium(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	file := filepath.Join(t.TempDir(), "Sintel.mp4")
	const clip = "-nostdin -v error -f lavfi -i testsrc=size=160x90:rate=10 -f lavfi -i sine -t 20 -pix_fmt yuv420p -preset ultrafast "
	if out, err := exec.Command("ffmpeg", append(strings.Fields(clip), file)...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	n := served.Start(t, served.Options{Weir: weirBinary})
	p := chromium.Visit(t, n.LoginLink())
	embedCode := func() string {
		t.Helper()
		p.Click("Make a link")
		p.Fill("Viewer", "ann")
		p.Click("Make the link")
		defer p.Click("Done")
		return p.Value("Embed code")
	}

	p.Shows("Logged in as")
	p.Click("Add a channel")
	p.Fill("Title", "News")
	p.Click("Add channel")
	sendVideo(t, asOBS, p.Value("Server")+"/"+p.Value("Stream key"))
	p.Plays()
	channel := embedCode()

	p.Click("Videos")
	p.Click("Upload videos")
	p.Choose("Files", file)
	p.Value("Name")
	p.Click("Upload")
	p.ShowsIn("[aria-label=videos]", "Sintel")
	p.ClickIn("90p", "Sintel")
	video := embedCode()

	site := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, embeddingSite, channel, video)
	}))
	viewer := chromium.Visit(t, "about:blank", chromedp.Flag("autoplay-policy", "document-user-activation-required"),
		chromedp.Flag("disable-site-isolation-trials", true)) // so that the script reaches the iframes
	if _, err := chromedp.Call(viewer.Tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: reportToSite}); err != nil {
		t.Fatal(err)
	}
	viewer.Allow(n.Viewers)
	site = strings.Replace(site, "127.0.0.1", "localhost", 1)
	viewer.Go(site)
	viewer.Holds(`window.news?.frames > 10 && window.sintel?.frames > 10`)
	p.Click("Viewers")
	p.ShowsIn("main", "news", "sintel")

	p.Click("Links")
	p.ClickIn("Channel news", "Revoke…")
	p.Click("Revoke")
	viewer.Holds(`news.text.includes('This link has been revoked') && !sintel.text.includes('revoked')`)
	p.ClickIn("Video sintel", "Revoke…")
	p.Click("Revoke")
	p.ShowsIn("tr", "Video sintel ann revoked")
	viewer.Go(site)
	viewer.Holds(`[window.news, window.sintel].every(frame => frame?.text.includes('This link has been revoked') && !frame.frames)`)

	if out, err := n.Command("status").CombinedOutput(); err != nil || !strings.Contains(string(out), "1 live") {
		t.Errorf("weir status: %v\n%s", err, out)
	}
}
