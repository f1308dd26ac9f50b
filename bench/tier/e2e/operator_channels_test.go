package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// sendVideo has FFmpeg push a test pattern until the returned function is called.
func sendVideo(t *testing.T, options string, url string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	const input = "-nostdin -v error -re -f lavfi -i testsrc2=size=320x180:rate=30 -f lavfi -i sine -c:v libx264 -preset superfast -pix_fmt yuv420p -c:a aac "
	cmd := exec.CommandContext(ctx, "ffmpeg", append(strings.Fields(input+options), url)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func() { cancel(); _ = cmd.Wait() } // it is killed
	t.Cleanup(stop)
	return stop
}

// asOBS is what OBS sends by default: a key frame every 250 frames, and B-frames.
const asOBS = "-g 250 -bf 2 -sc_threshold 0 -f flv"

// A new operator opens the printed link, and four clicks later OBS plays in the page. It plays again after OBS has
// reconnected, and the channel's key goes with the channel.
func TestAFirstChannelFromOBSInChromium(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary})
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")
	p.Click("Add a channel")
	p.Shows("Source")
	p.Screenshots("add")
	p.Click("Add channel")
	p.Click("Copy Server")
	p.Click("Copy Stream key")
	p.Shows("Waiting for your encoder")
	url := p.Value("Server") + "/" + p.Value("Stream key")
	p.Screenshots("waiting")
	began := time.Now()
	stop := sendVideo(t, asOBS, url)
	p.Plays()
	t.Log("OBS plays after", time.Since(began))
	p.Holds(`document.querySelector('video').muted`)
	p.Holds(`document.querySelector('video').getVideoPlaybackQuality().totalVideoFrames > 300`) // beyond one key frame interval
	p.Shows("Copied as it is")
	p.Screenshots("live")
	if c, err := n.API.Channel(t.Context(), "channel-1"); err != nil || c.Status != api.Live || len(c.Problems) > 0 {
		t.Errorf("%+v, %v", c, err)
	}

	stop()
	sendVideo(t, asOBS, url)
	p.Shows("1 restart")
	p.Holds(`(v => v && (window.before ??= v.buffered.end(v.buffered.length - 1), v.currentTime > before + 1))(document.querySelector('video'))`)

	p.Click("Channels")
	p.Holds(hasPicture)
	p.Click("channel-1")
	p.Click("Delete…")
	p.Shows("Also withdraw the stream key channel-1")
	p.Screenshots("delete")
	p.Click("Delete channel")
	p.Shows("channel-1 is deleted")
	if keys, err := n.API.Publishers(t.Context()); err != nil || keys.Total != 0 {
		t.Errorf("%+v, %v", keys, err)
	}
}

// An operator runs channels from the page, beside another one who uses the API. All parts share one node.
func TestRunningChannelsInChromium(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary, Config: `origin: {encoder: {hardware: 'off'}, channels: {
		own: {input: ['rtsp://admin:hunter2@127.0.0.1:9/1'], title: Own, window: 40s}}}`})
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")
	for _, part := range []struct {
		name string
		run  func(*testing.T, *served.Node, *chromium.Page)
	}{{"form", addWithMistakes}, {"edit", editBesideAnother}, {"actions", stopAndEnd}, {"config", seeTheConfigsChannel}, {"keys", switchEncodersWithAKey}} {
		if !t.Run(part.name, func(t *testing.T) {
			p := p.In(t)
			p.Go(n.Admin + "/#/channels")
			part.run(t, n, p)
			p.Holds(`!document.querySelector('img') && !document.body.innerHTML.includes('hunter2')`)
		}) {
			return
		}
	}
}

const openGroups = `[...document.querySelectorAll('details')].map(d => d.open = true)`

func addWithMistakes(t *testing.T, n *served.Node, p *chromium.Page) {
	p.Click("Add a channel")
	p.Fill("Title", "Own")
	p.Fill("Source", "A camera or a URL")
	p.Fill("URL", "/etc/passwd")
	p.Click("Add channel")
	p.ShowsIn(".field:has([name=channel])", "its inputs are in the config file")
	p.Fill("Title", "Nëws "+pageMarkup)
	if name := p.Value("Name"); name != "news-img-src-x-onerror-alert-1" {
		t.Error("the suggested name is", name)
	}
	p.Fill("Name", "news")
	p.Click("Add channel")
	p.ShowsIn(".field:has([name=address])", "config file alone")

	// Every key of the API has a field, a label of its own and a sentence of help.
	p.Holds(openGroups)
	p.Click("Add a programme")
	p.Click("Add a track")
	d, err := n.API.Definition(t.Context(), "news")
	if err != nil {
		t.Fatal(err)
	}
	for key := range d.Defaults {
		if key != "input" && key != "programmes" && key != "audio" {
			p.ShowsIn(".field:has([name="+key+"]) small", ".")
		}
	}
	p.Hides("Other settings")
	p.Fill("Source", "A test pattern")
	p.Fill("Backup inputs", "slate\nftp://x")
	p.Fill("DVR", "soon")
	p.Fill("Renditions", "[180p, 144p]")
	p.Fill("Preset", "ultrafast")
	p.Fill("Number", "7")
	p.Fill("Groups", "News, UK")
	p.Fill("Programme", "Weather")
	p.Fill("Starts at", "20:15")
	p.Fill("Length", "5m")
	p.Fill("Track of the input", "1")
	p.Fill("Role", "Main audio")
	p.Fill("Name in menus", "Studio")
	p.Click("Low latency")
	p.Holds(`[...document.querySelectorAll('details')].map(d => d.open = false)`)
	p.Click("Add channel")
	p.ShowsIn(".field:has([name=dvr])", "soon") // its group has opened
	p.ShowsIn(".field:has([name=backups])", "Line 2:")
	p.Holds(openGroups)
	p.Screenshots("mistakes")
	p.Accessible()
	p.Fill("Source", "A camera or a URL")
	p.Fill("URL", "test:320x180@10")
	p.Fill("Backup inputs", "rtsp://admin:hunter2@127.0.0.1:9/2")
	p.Fill("DVR", "2h")
	p.Click("Add channel")
	p.ShowsIn("h1", pageMarkup)
	p.Plays()
	p.Holds(`[...document.querySelectorAll('[aria-label=renditions] td.title')].map(e => e.innerText.trim()).join() === '180p,144p,audio'`)
	p.Screenshots("channel")
	p.Accessible()
	wantSettings(t, n, "map[audio:[map[name:Studio role:main track:1]] dvr:2h input:[test:320x180@10 rtsp://admin:***@127.0.0.1:9/2] ladder:[180p 144p] low_latency:false number:7 preset:ultrafast "+
		"programmes:[map[days:[] description: length:5m start:20:15 title:Weather]] tags:[News UK] title:Nëws "+pageMarkup+"]")

	p.Go(n.Admin + "/#/channels?add=1")
	p.Fill("Name", "news")
	p.Click("Add channel")
	p.ShowsIn(".field:has([name=channel])", "there is a channel news already")
}

func wantSettings(t *testing.T, n *served.Node, part string) {
	t.Helper()
	if d, err := n.API.Definition(t.Context(), "news"); err != nil || !strings.Contains(fmt.Sprint(d.Settings), part) {
		t.Errorf("%v, %v; want %s", d.Settings, err, part)
	}
}

func editBesideAnother(t *testing.T, n *served.Node, p *chromium.Page) {
	p.Click("Nëws")
	p.ShowsIn(".tabs", "Settings") // the navigation has that word too
	p.Click("Settings")
	p.Fill("Title", "Channel 7 HD")
	p.Holds(openGroups)
	p.Hides("Saving restarts")
	p.Fill("DVR", "3h")
	p.Shows("Saving restarts the channel")
	if out, err := n.Command("channel", "set", "news", "number=8", "title=Theirs", "tags=[Sport]", "low_latency=").CombinedOutput(); err != nil {
		t.Fatalf("%s, %v", out, err)
	}
	p.Click("Save")
	p.ShowsIn(".conflict", "Title Theirs Channel 7 HD")
	if p.Value("Title") != "Channel 7 HD" || p.Value("DVR") != "3h" {
		t.Error("the form has lost what was typed")
	}
	p.Screenshots("conflict")
	wantSettings(t, n, "dvr:2h")
	p.Click("Save mine")
	p.Shows("Channel 7 HD is saved")
	wantSettings(t, n, "map[audio:[map[name:Studio role:main track:1]] dvr:3h input:[test:320x180@10 rtsp://admin:***@127.0.0.1:9/2] ladder:[180p 144p] number:8 preset:ultrafast programmes:[map[")
	wantSettings(t, n, "tags:[Sport] title:Channel 7 HD]")
	p.Plays()
	p.Click("EPG")
	p.Shows("Weather")
}

func stopAndEnd(_ *testing.T, _ *served.Node, p *chromium.Page) {
	p.ShowsIn("tbody tr:first-child", "Channel 7 HD news live 8 Sport")
	p.Click("Channel 7 HD")
	p.Click("Stop…")
	p.Click("Stop channel")
	p.Shows("It is stopped")
	p.Click("Channels")
	p.ShowsIn("tbody tr:last-child .badge.dim", "stopped")
	p.Screenshots("list")
	p.ClickIn("Channel 7 HD", "Start")
	p.ShowsIn("tbody tr:first-child", "Channel 7 HD news live")
	p.Click("Channel 7 HD")
	p.Click("End…")
	p.Click("End channel")
	p.ShowsIn(".view-head .badge", "ended")
	p.Click("Resume")
	p.ShowsIn(".view-head .badge", "live")
	p.Click("Stop…")
	p.Click("Stop channel")
	p.Shows("It is stopped")
}

func seeTheConfigsChannel(_ *testing.T, _ *served.Node, p *chromium.Page) {
	p.Fill("Status", "problem")
	p.Hides("Channel 7 HD")
	p.Click("Own")
	p.Shows("No signal", "The encoder fails")
	p.ShowsIn("[aria-label=inputs]", "rtsp://admin:***@127.0.0.1:9/1", "refused")
	p.Hides("Delete…")
	p.Screenshots("failing")
	p.ShowsIn(".tabs", "Settings") // the navigation has that word too
	p.Click("Settings")
	p.Shows("The config file defines this channel", "Playlist window")
	p.Holds(`document.querySelector('[name=window]').value === '40s' && !document.querySelector('main form :is(input, select, button):enabled')`)
	p.Screenshots("owned")
}

func switchEncodersWithAKey(t *testing.T, n *served.Node, p *chromium.Page) {
	p.Click("Stream keys")
	p.Click("Make a stream key")
	p.Fill("Name", "studio")
	p.Fill("Channels", "Sport")
	p.Click("Make the key")
	p.ShowsIn(".field:has([name=channels])", "is not a channel pattern")
	p.Fill("Channels", "match, sport-*")
	p.Click("Make the key")
	p.Click("Other protocols")
	url, key := p.Value("HLS upload URL"), p.Value("Stream key")
	p.Screenshots("key")
	p.Click("Done")
	p.Screenshots("keys")
	if !strings.HasPrefix(key, "match?key=") {
		t.Error("the stream key is", key)
	}
	const hls = "-g 30 -sc_threshold 0 -f hls -hls_time 1 -hls_segment_type fmp4 -method PUT"
	sendVideo(t, hls, strings.Replace(url, "/match/", "/match@a/", 1))
	p.Go(n.Admin + "/#/channels/match")
	p.Shows("Encoder a has been on air")
	sendVideo(t, hls, strings.Replace(url, "/match/", "/match@b/", 1))
	p.Click("Put on air")
	p.Shows("Encoder b has been on air", "Unpin encoder b", "It accepts the stream key named studio")
	p.Screenshots("encoders")
	p.Click("Stream keys")
	p.ClickIn("studio", "Withdraw…")
	p.Click("Withdraw")
	p.Shows("There is no stream key yet")
}

// An operator imports 5,000 channels of a provider's list, and the list stays small and quick.
func TestThousandsOfChannelsInChromium(t *testing.T) {
	story(t, tier.Admin, tier.Timing)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary, Config: "origin: {ingest: {max_channels: 5000}}"})
	var list strings.Builder
	list.WriteString("\ufeff#EXTM3U\r\n")
	for i := 1; i <= 5010; i++ {
		fmt.Fprintf(&list, "#EXTINF:-1 tvg-chno=\"%d\" group-title=\"%s\",Channel %[1]d HD\r\nhttp://127.0.0.1:9/%[1]d.ts\r\n", i, map[bool]string{false: "TV", true: "Shop"}[i > 5000])
	}
	file := filepath.Join(t.TempDir(), "list.m3u")
	if err := os.WriteFile(file, []byte(list.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")
	p.Click("Channels")
	p.Shows("Put your first channel on air")
	p.Screenshots("empty")
	p.Click("Import a list")
	p.Fill("The list is", "Text that I paste")
	p.Fill("M3U text", "hello")
	p.Click("Preview")
	p.ShowsIn(".field:has([name=list])", "no M3U list")
	p.Fill("The list is", "A file")
	p.Choose("M3U file", file)
	p.Click("Preview")
	p.Shows("Choose fewer groups")
	p.Click("TV (5,000)")
	p.Shows("The import adds 5,000", "channel-1-hd")
	const whileAnotherGroupLoads = `(async box => {
		box.click();
		await new Promise(r => setTimeout(r));
		const {disabled} = document.querySelector('[aria-label=Preview] button.primary');
		box.click();
		return disabled ? 'disabled' : 'enabled';
	})(document.querySelector('[name=group][value=Shop]'))`
	if chromium.Await[string](p, whileAnotherGroupLoads) != "disabled" {
		t.Error("the groups that were chosen before can still be imported")
	}
	p.Screenshots("import")
	p.Accessible()
	if all, err := n.API.Channels(t.Context()); err != nil || len(all) > 0 {
		t.Fatalf("the preview has added %d channels: %v", len(all), err)
	}
	p.Click("Import 5,000 channels")
	p.Shows("0 of 5,000 live", "1–25 of 5,000")
	p.ShowsIn("select", "On demand (5,000)") // although weir serve has a DVR by default
	p.Screenshots("list")

	// quickest does something five times, and returns how long it took at best until the first row had a text.
	quickest := func(action, first string) time.Duration {
		return time.Duration(1e6 * chromium.Await[float64](p, `(async () => {
			const search = document.querySelector('input[type=search]'), times = [];
			for (let i = 1; i <= 5; i++) {
				const began = performance.now();
				`+action+`;
				while (document.querySelector('td.title a')?.innerText !== `+first+`) await new Promise(r => setTimeout(r, 5));
				times.push(performance.now() - began);
			}
			return Math.min(...times);
		})()`))
	}
	tier.AtMost(t, "a page turn among 5,000 channels", quickest(`document.querySelector('.pager button:last-child').click()`, "`Channel ${25 * i + 1} HD`"), 300*time.Millisecond)
	tier.AtMost(t, "a search among 5,000 channels", quickest("search.value = `Channel ${6 + i}`; search.dispatchEvent(new Event('input'))", "`Channel ${6 + i} HD`"), 300*time.Millisecond)
	p.Holds(`document.querySelectorAll('tbody tr').length === 25`)
	sizes := chromium.Await[[]int](p, `performance.getEntriesByType('resource').filter(r => /v1\/channels/.test(r.name)).map(r => r.decodedBodySize)`)
	if len(sizes) < 10 || slices.Max(sizes) > 32<<10 {
		t.Errorf("the responses have %v bytes", sizes)
	}
	t.Log("the largest response has", slices.Max(sizes), "bytes")
	changeAndDeleteAll(t, n, p)
}

// changeAndDeleteAll undoes the import of 5,000 channels, but for the first.
func changeAndDeleteAll(t *testing.T, n *served.Node, p *chromium.Page) {
	p.Click("Channels")
	p.Click("Select all 5,000")
	p.Click("Change…")
	p.Fill("Add to the group", "Basic")
	p.Fill("On air", "Stopped")
	p.Screenshots("change-many")
	p.Click("Change 5,000 channels")
	p.Shows("5,000 channels are changed")
	p.ShowsIn("tbody tr:first-child", "stopped", "TV, Basic")
	p.Click("Select all 5,000")
	p.Shows("5,000 selected")
	p.Holds(`(document.querySelector('[aria-label="Select Channel 1 HD"]').click(), true)`)
	p.Shows("4,999 selected")
	p.Screenshots("selection")
	p.Accessible()
	p.Click("Delete…")
	p.Click("Delete 4,999 channels")
	p.Shows("4,999 channels are deleted", "0 of 1 live")
	if all, err := n.API.Channels(t.Context()); err != nil || len(all) != 1 || all[0].Name != "channel-1-hd" {
		t.Errorf("%d channels are left: %v", len(all), err)
	}
}
