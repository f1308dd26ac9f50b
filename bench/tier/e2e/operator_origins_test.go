package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/testport"
	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// An operator runs two real origins from the page of an edge.
func TestTwoOriginsFromAnEdgesPageInChromium(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	p := chromium.Visit(t, "about:blank")
	t.Run("fleet", func(t *testing.T) { runARealFleet(t, p.In(t)) })
	t.Run("separate", func(t *testing.T) { endOnSeparateOrigins(t, p.In(t)) })
}

// startTwoOrigins starts origin1, origin2 and edge1, and logs in at the edge. With a database the origins are a fleet.
func startTwoOrigins(t *testing.T, p *chromium.Page, database string) *house {
	h := &house{t: t, dir: t.TempDir(), admin: map[string]string{}, nodes: map[string]*process{}}
	h.file("admin.token", pageEdgeToken+"\n")
	h.weir("token", "keygen", "--alg", "ES256", "--id", "k1", "--out", filepath.Join(h.dir, "k1"))
	port := testport.Loopback(t, 12)
	run := func(command, name, admin, config string) string {
		view, listen := port(), port()
		h.admin[name] = "http://" + listen
		h.file(name+".yaml", fmt.Sprintf("listen: %s\nadmin: {listen: %s, token_file: admin.token%s}\n%s", view, listen, admin, config))
		h.run(name, command, "--config", filepath.Join(h.dir, name+".yaml"))
		h.eventually(20*time.Second, name+" is ready", func() error { _, err := h.get(h.admin[name] + "/-/ready"); return err })
		return "http://" + view
	}
	var origins []string
	for _, name := range []string{"origin1", "origin2"} {
		config := fmt.Sprintf("ingest: {listen: %s, rtmp: %s, require_key: true}\nstore: {dir: %s}\nencoder: {hardware: 'off'}\n", port(), port(), name)
		if database != "" {
			config += fmt.Sprintf("database: %q\nfleet: {name: %s, listen: %s, capacity: 1000}\n", database, name, port())
		}
		origins = append(origins, run("origin", name, "", config))
	}
	h.edges = append(h.edges, run("edge", "edge1", fmt.Sprintf(", origins: [%s, %s], origin_token_file: admin.token", h.admin["origin1"], h.admin["origin2"]),
		"origins: ["+strings.Join(origins, ", ")+"]\nplayer: {serve: true}\n"+patientFetch()+
			"tokens: {keys: [{id: k1, alg: ES256, file: k1.pub.pem}]}\nissue: {key: {id: k1, alg: ES256, file: k1.pem}}\n"))
	p.Go(h.admin["edge1"])
	p.LogIn(pageEdgeToken)
	return h
}

// runARealFleet adds a pushed channel and a video, drains the channel's origin, and plays both by their links.
func runARealFleet(t *testing.T, p *chromium.Page) {
	file := filepath.Join(t.TempDir(), "Sintel.mp4")
	const clip = "-nostdin -v error -f lavfi -i testsrc=size=160x90:rate=10 -t 4 -pix_fmt yuv420p -preset ultrafast "
	if out, err := exec.Command("ffmpeg", append(strings.Fields(clip), file)...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	h := startTwoOrigins(t, p, pgserver.Start(t).URL)
	p.Click("Add a channel")
	p.Fill("Title", "News")
	p.Click("Add channel")
	push := p.Value("Server") + "/" + p.Value("Stream key")
	p.ShowsIn("[aria-label=inputs]", "not connected")
	p.ShowsIn("[aria-label=Details]", "Last segment None yet")
	p.Hides("starting")
	p.Hides("neither a pair nor a fleet")
	first := chromium.Await[string](p, `document.querySelector('[aria-label=Details]').innerText.match(/Origin\s+(origin\d)/)?.[1]`)
	second := map[string]string{"origin1": "origin2", "origin2": "origin1"}[first]
	p.Screenshots("waiting")

	p.ShowsIn(".tabs", "Settings") // the navigation has that word too
	p.Click("Settings")
	p.Fill("Title", "News 24")
	p.Holds(`(document.querySelector('main').focus(), true)`)
	p.Keys("\x1b/") // neither key leaves what was typed
	p.Click("Save")
	p.ShowsIn("h1", "News 24")

	p.Click("Machines")
	p.ShowsIn("[aria-label=nodes]", first+" origin alive 1", second+" origin alive 0")
	p.ShowsIn("[aria-label=nodes]", second+" origin alive 0 0 %") // it has no capacity while its probe of FFmpeg fails
	for _, to := range []string{second, first} {
		p.Click("Move a channel…")
		p.Fill("Channel", "news")
		p.Fill("To", to)
		p.Screenshots("move")
		p.Click("Move channel")
		p.ShowsIn("[aria-label=nodes]", to+" origin alive 1")
	}
	p.Click("Rebalance…")
	p.Shows("The load is even")
	p.ClickIn(first+"\n", "Drain…")
	p.Click("Drain node")
	p.ShowsIn("[aria-label=nodes]", first+" origin draining 0", second+" origin alive 1")
	p.Screenshots("machines")

	// The push URL that was copied before the move still works, as do the title and the settings at the new origin.
	sendVideo(t, "-g 30 -f flv", push)
	p.Click("Channels")
	p.ShowsIn("tr", "News 24 news live", second)
	p.Screenshots("list")
	p.Click("News 24")
	p.Plays()
	p.Screenshots("live")
	p.Click("Make a link")
	p.Click("Make the link")
	links := []string{p.Value("Player page")}
	p.Click("Done")

	p.Click("Videos")
	p.Shows("There are no videos yet")
	for _, name := range []string{"first.mp4", "second.mp4"} { // a drop adds to the list
		p.Holds(`(d => (d.items.add(new File(['x'], '` + name + `')), dispatchEvent(new DragEvent('drop', {dataTransfer: d})), true))(new DataTransfer())`)
		p.ShowsIn("dialog", name, "first.mp4")
	}
	p.Choose("Files", file)
	p.ShowsIn("legend", "Sintel.mp4")
	p.Click("Upload")
	p.ShowsIn("[aria-label=videos]", "Sintel")
	p.ClickIn("Changes", "Links")
	p.Click("Make a link")
	p.Fill("Opens", "One video")
	p.Holds(`document.querySelector('datalist option[value=sintel]') !== null`)
	p.Fill("Video", "sintel")
	p.Click("Make the link")
	links = append(links, p.Value("Player page"))
	p.Click("Done")
	p.Click("Changes")
	p.ShowsIn("tr", "channel news", "video sintel", first)
	p.Screenshots("changes")
	p.Click("Overview")
	p.ShowsIn(".figures", "Channels live 1 of 1", "on the fullest origin")
	p.Screenshots("overview")

	for _, link := range links {
		if !strings.HasPrefix(link, h.edges[0]) {
			t.Fatalf("the link is %s, and the edge is %s", link, h.edges[0])
		}
		p.Go(link)
		p.Plays()
	}
}

// endOnSeparateOrigins ends and resumes a channel on two origins that share nothing, and is warned before it deletes it.
func endOnSeparateOrigins(t *testing.T, p *chromium.Page) {
	h := startTwoOrigins(t, p, "")
	both := func(state string) {
		t.Helper()
		for _, name := range []string{"origin1", "origin2"} {
			awaitText(t, h.admin[name]+"/api/v1/channels/news", `"status": "`+state+`"`)
		}
	}
	for _, name := range []string{"origin1", "origin2"} {
		h.weir("channel", "add", "news", "--input", "test:160x90@10", "--admin", h.admin[name], "--admin-token", filepath.Join(h.dir, "admin.token"))
	}
	both("live")
	other := strings.TrimPrefix(h.admin["origin2"], "http://")
	p.Go(h.admin["edge1"] + "/#/channels/news")
	p.Shows("neither a pair nor a fleet", "also reach "+other)
	p.Click("End…")
	p.Click("End channel")
	both("ended")
	p.Click("Delete…")
	p.ShowsIn("dialog", "This does not reach "+other)
	p.Screenshots("delete")
	p.Click("Cancel")
	p.Click("Resume")
	both("live")

	h.nodes["origin2"].kill()
	p.Click("End…")
	p.Click("End channel")
	p.Shows("news is ended on only 1 of 2 origins")

	// A search that fails does not show the rows of the one before.
	p.Click("Channels")
	p.ShowsIn("tr", "news")
	h.nodes["origin1"].kill()
	p.ShowsIn("section", "no origin of admin.origins responds", "news")
	p.Fill("Search channels", "sport")
	p.Holds(`!document.querySelector('tr')`)
}
