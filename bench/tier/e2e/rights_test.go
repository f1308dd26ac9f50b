package e2e

import (
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// An operator limits titles by the config and by commands. Subscribers and strangers get only what is for their country,
// in each list and in each form, also after a restart.
func TestTerritoriesAndFreeTitles(t *testing.T) {
	story(t, tier.Edge)
	config := edgeWithCountries(t) + "origin:\n  catalog: {max_age: 1s}\n"
	n, weir := servedVideos(t, config)
	weir("schedule", "set", "tv", "red", "--segment-duration", "1s")
	weir("packages", "add", "basic", "--all")
	ann, err := n.API.Subscriber(t.Context(), http.MethodPut, "ann", map[string]any{"password": "secret12", "packages": []string{"basic"}})
	if err != nil {
		t.Fatal(err)
	}
	home, abroad := visitor{address: inGermany}, visitor{address: inFrance}
	// has waits until a visitor may watch these titles and no other, and then reads their lists.
	has := func(v visitor, link, titles string) {
		t.Helper()
		lists := []string{link + "/playlist.m3u", link + "/catalog.json", link + "/catalog/index.json"}
		if link != "" {
			lists = append(lists, "/get.php?username=ann&password=secret12")
		}
		for _, title := range []string{"/live/tv", "/vod/red", "/vod/blue"} {
			name, status := title[strings.LastIndexByte(title, '/')+1:], http.StatusForbidden
			if strings.Contains(titles, name) {
				status = http.StatusOK
			}
			v.awaits(t, n.Viewers+link+title+"/index.m3u8", status, "")
		}
		for _, name := range []string{"tv", "red", "blue"} {
			marks := []string{`"name":"` + name + `"`, `,` + name + "\n"}
			listed := func(r outcome) bool {
				return strings.Contains(r.body, marks[0]) || strings.Contains(strings.ToLower(r.body), marks[1])
			}
			for _, list := range lists {
				if r := v.awaits(t, n.Viewers+list, http.StatusOK, ""); listed(r) != strings.Contains(titles, name) {
					t.Errorf("from %s, %s should have %q:\n%s", v.address, maskedText(list), titles, r.body)
				}
			}
		}
	}
	abroad.awaits(t, n.Viewers+ann.Link, http.StatusOK, "/live/tv/")
	abroad.awaits(t, n.Viewers+ann.Link+"/catalog/index.json", http.StatusOK, `"tv"`)
	home.awaits(t, n.Viewers+"/playlist.m3u", http.StatusForbidden, "token_missing")
	running := receive(t, "HTTP/1.1", n.Viewers+ann.Link+"/live/tv/index.ts") // from an address without a country

	weir("rights", "set", "--video", "red", "--countries", "de,AT")
	weir("rights", "set", "--video", "red", "--free")
	has(home, ann.Link, "tv red blue")
	has(abroad, ann.Link, "blue")
	has(home, "", "red")
	has(abroad, "", "")
	select {
	case <-running.done:
	case <-time.After(patience(smokeBound)):
		t.Error("a stream outside the territory goes on")
	}
	if r := abroad.awaits(t, n.Viewers+ann.Link+"/guide.xml", http.StatusOK, "<tv"); strings.Contains(r.body, "<channel") {
		t.Errorf("the EPG abroad is %s", r.body)
	}
	if said := strings.Join(strings.Fields(weir("rights", "list")), " "); !strings.Contains(said, "channels tv AT,DE no /vod/red videos red AT,DE yes its own setting") {
		t.Error(said)
	}
	if said, err := n.Command("rights", "set", "--channel", "tv", "--countries", "UK").CombinedOutput(); err == nil || !strings.Contains(string(said), "GB") {
		t.Errorf("a wrong code: %s", said)
	}

	weir("rights", "set", "--package", "basic", "--countries", "FR")
	has(home, ann.Link, "red")
	for list, want := range map[string]string{"rights": "packages basic FR", "packages": "basic 1 all all all all FR"} {
		if said := strings.Join(strings.Fields(weir(list, "list")), " "); !strings.Contains(said, want) {
			t.Error(said)
		}
	}
	home.awaits(t, n.Viewers+ann.Link+"/vod/blue/video.mp4", http.StatusForbidden, "territory")

	config += "  rights: [{videos: blue, countries: [NO, DE], free: true}]\n"
	if err := os.WriteFile(n.ConfigFile, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Signal(syscall.SIGHUP)
	has(home, "", "red blue")
	if said, err := n.Command("rights", "set", "--video", "blue", "--no-free").CombinedOutput(); err == nil || !strings.Contains(string(said), "config file") {
		t.Errorf("a title of the config: %s", said)
	}

	n.Stop()
	n = served.Start(t, served.Options{Weir: weirBinary, State: n.State, Config: config})
	if r := abroad.send(t, n.Viewers+"/vod/red/video.mp4", ""); !strings.HasPrefix(r.body, "territory") {
		t.Errorf("the first request after a restart: %d %.80q", r.StatusCode, r.body)
	}
	commandsOf(t, n)("rights", "reset", "--video", "red")
	has(abroad, ann.Link, "tv red")
}

// An operator makes a video free and limits another in the page. A visitor sees the free one, logs in, and reads why the
// other does not play.
func TestSettingRightsInChromium(t *testing.T) {
	story(t, tier.Admin)
	n, weir := servedVideos(t, "origin: {catalog: {max_age: 1s}}")
	weir("packages", "add", "basic", "--all")
	if _, err := n.API.Subscriber(t.Context(), http.MethodPut, "ann", map[string]any{"password": "secret12", "packages": []string{"all"}}); err != nil {
		t.Fatal(err)
	}
	s := spectate(t, n.LoginLink())
	base, _, _ := strings.Cut(n.LoginLink(), "#")
	s.Shows("Videos")
	s.Go(base + "#/videos/red")
	s.Click("Change rights…")
	s.Click("Free to all")
	s.Click("Save")
	s.Shows("The rights are saved.")
	s.Go(base + "#/subscribers?tab=packages")
	s.Click("Edit")
	s.Fill("Countries", "fr")
	s.Click("Save")
	s.Shows("only in France")
	s.Go(base + "#/videos/blue")
	s.Click("Change rights…")
	s.Fill("Countries", "de, at")
	weir("rights", "set", "--video", "blue", "--countries", "NO")
	s.Shows("Norway")
	s.Click("Save")
	s.ShowsIn(".conflict", "Countries NO de, at")
	s.Click("Save mine")
	s.Shows("Austria, Germany")
	s.Shows("edge.tokens.countries_file")
	s.Screenshots("rights")
	s.Accessible()

	visitor{address: inFrance}.awaits(t, n.Viewers+"/vod/red/index.m3u8", http.StatusOK, "")
	s.Allow(n.Viewers)
	s.Go(n.Viewers + "/play/")
	s.Shows("red")
	s.Hides("blue")
	s.Click("Log in")
	s.Fill("Name", "ann")
	s.Fill("Password", "secret12")
	s.Click("Log in")
	s.Shows("Account ann")
	s.Go(n.Viewers + "/play/vod/blue")
	s.Shows("This is not available in your country")
}
