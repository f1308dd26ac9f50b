package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// An operator imports a partner's list, which later loses most of its channels.
func TestASourceInChromium(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	var channels atomic.Int64
	channels.Store(5)
	partner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for i := range channels.Load() {
			fmt.Fprintf(w, "#EXTINF:-1 catchup=\"shift\",Sport %d\nhttp://%s/%[1]d.ts\n", i+1, r.Host)
		}
	}))
	t.Cleanup(partner.Close)
	n := served.Start(t, served.Options{Weir: weirBinary})
	p := chromium.Visit(t, n.LoginLink())
	p.Click("Partner lists")
	p.Shows("No list is imported yet")
	p.Click("Import a list")
	p.Fill("The list is", "A URL")
	p.Fill("URL", partner.URL+"/hunter22.m3u")
	p.Fill("Name of the source", "arena")
	p.Click("Preview")
	p.Shows("The import adds 5", "catch-up: 5 entries")
	p.Screenshots("import")
	p.Click("Import 5 channels")
	p.Shows("0 of 5 live")
	p.Click("Partner lists")
	p.Click("arena")
	p.Click("Edit")
	p.Fill("Hours between refreshes", "12")
	p.Click("Save")
	p.Shows("every 12 h")

	channels.Store(1)
	p.Click("Refresh now")
	p.Click("Take the shorter list")
	p.Shows("and is hidden")
	p.Hides("hunter22")
	p.Screenshots("source")
	p.Accessible()
	p.Click("Delete all gone")
	p.Click("Delete")
	p.Shows("Deleted 4 channels")
	p.Click("Restore")
	p.Shows("1 added")
}

// A partner's list names a camera, and later moves its channels out of a package. The operator decides on both.
func TestASourcesMovesAndAddressesInChromium(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	var group atomic.Value
	group.Store("Sport")
	partner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "#EXTINF:-1 group-title=%[1]q,One\nhttp://%[2]s/1.ts\n#EXTINF:-1 group-title=%[1]q,Two\nhttp://%[2]s/2.ts\n", group.Load(), r.Host)
		fmt.Fprintf(w, "#EXTINF:-1 group-title=Sport,Three\nhttp://%s/3.ts\n#EXTINF:-1,Camera\nhttp://127.0.0.2:1/4.ts\n", r.Host)
	}))
	t.Cleanup(partner.Close)
	n := served.Start(t, served.Options{Weir: weirBinary})
	for _, args := range [][]string{{"source", "add", "arena", partner.URL}, {"packages", "add", "paid", "--group", "Sport"}} {
		if out, err := n.Command(args...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v: %s", args, err, out)
		}
	}
	group.Store("News")
	p := chromium.Visit(t, n.LoginLink())
	p.Click("Partner lists")
	p.Click("arena")
	p.Click("Refresh now")
	p.Shows("The list has moved 2 channels", "from Sport (packages: paid) to News (packages: none)")
	p.Screenshots("moves")
	p.Accessible()
	p.ClickIn("One", "Decline")
	p.Shows("You declined its move", "The list has moved 1 channel")
	p.Click("Accept all")
	p.Hides("The list has moved")
	p.Hides("Camera")

	p.Click("Edit")
	p.Click("Allow private addresses")
	p.Click("Follow moves between packages")
	p.Click("Save")
	p.Hides("You declined its move")
	p.Click("Refresh now")
	p.Shows("Camera")
}

// A partner renames all channels at once, and the operator decides that they are the same stations.
func TestAnAmbiguousListInChromium(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	var title atomic.Value
	title.Store("Sport")
	partner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for i := range 3 {
			fmt.Fprintf(w, "#EXTINF:-1,%s %d\nhttp://%s/%[2]d.ts\n", title.Load(), i+1, r.Host)
		}
	}))
	t.Cleanup(partner.Close)
	n := served.Start(t, served.Options{Weir: weirBinary})
	if out, err := n.Command("source", "add", "arena", partner.URL).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	title.Store("Night")
	p := chromium.Visit(t, n.LoginLink())
	p.Click("Partner lists")
	p.Click("arena")
	p.Click("Refresh now")
	p.Shows("3 entries in doubt", "It has only the URL of sport-1 (Sport 1)")
	p.Screenshots("doubts")
	p.Accessible()
	p.Click("Go by URLs")
	p.Shows("0 added, 3 updated")
	p.Hides("in doubt")
}

// An operator corrects the encoding that weir has guessed for a list in Windows-1257.
func TestAListsEncodingInChromium(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	partner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "#EXTINF:-1,Télé\nhttp://%s/1.ts\n#EXTINF:-1 tvg-id=z,\xdeinios\nhttp://%[1]s/2.ts\n", r.Host)
	}))
	t.Cleanup(partner.Close)
	n := served.Start(t, served.Options{Weir: weirBinary})
	if out, err := n.Command("source", "add", "arena", partner.URL).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	p := chromium.Visit(t, n.LoginLink())
	p.Click("Partner lists")
	p.Click("arena")
	p.Shows("Line 3 is not UTF-8, and weir assumes", "Télé")
	p.Screenshots("guess")
	p.Click("Edit")
	p.Fill("Encoding", "baltic")
	p.Click("Save")
	p.Shows("is not a known encoding")
	p.Fill("Encoding", "cp1257")
	p.Click("Save")
	p.Shows("windows-1257")
	p.Click("Refresh now")
	p.Shows("Žinios")
	p.Hides("is not UTF-8")
}
