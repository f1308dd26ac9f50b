package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// An operator gives themselves a password, sets the service up and adds an edge, without a config file or a restart.
func TestSettingsAndMachinesInChromium(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary, Config: "edge: {xtream: {time_zone: Europe/Berlin}}"})
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as admin")
	getAPassword(p)
	changeSettings(t, n, p)
	addAndRemoveAnEdge(t, n, p)

	p.Click("Changes")
	p.ShowsIn("tr", "Add an operator", "Invite a machine", "Change the service's settings")
	p.Holds(`[...document.querySelectorAll('tr')].some(r => /\bann\b/.test(r.innerText) && r.innerText.includes('Invite a machine'))`)
	if out, err := n.Command("operators", "remove", "ann").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	p.Shows("Without a password, run weir login")
	p.Hides("Logged in as")
}

const operatorsPassword = "a walk by the river"

func logInAsAnn(p *chromium.Page, password string) {
	p.Fill("Name", "Ann")
	p.Fill("Password", password)
	p.Keys(kb.Enter)
}

func getAPassword(p *chromium.Page) {
	const first = "the first password"
	p.Click("Settings")
	p.Click("Operators")
	p.Click("Add an operator")
	p.Fill("Name", "Ann")
	for _, c := range [][3]string{{first, "a typo", "passwords differ"}, {"short", "short", "use at least 12"}, {first, first, "ann can log in now"}} {
		p.Fill("Password", c[0])
		p.Fill("Repeat the password", c[1])
		p.Click("Add operator")
		p.ShowsIn(".field .bad, .toasts", c[2])
	}
	p.Click("Log out")
	p.Holds(`performance.getEntriesByType('navigation')[0].type === 'reload'`)
	p.Shows("Without a password, run weir login")
	p.Hides("Operators")
	logInAsAnn(p, "not the password")
	p.ShowsIn(".field .bad", "The name or the password is wrong")
	p.Screenshots("login")
	p.Accessible()
	logInAsAnn(p, first)

	// Whoever changes their own password stays logged in.
	p.ClickIn("ann (you)", "Edit…")
	p.Fill("New password", operatorsPassword)
	p.Fill("Repeat the password", operatorsPassword)
	p.Click("Save")
	p.Shows("ann is saved", "Logged in as ann")
	p.Screenshots("operators")
	p.Accessible()
}

func changeSettings(t *testing.T, n *served.Node, p *chromium.Page) {
	set := func(title, value string) {
		t.Helper()
		p.Click("Change… " + title)
		p.Fill(title, value)
		p.Click("Save")
	}
	shows := func(text string) { t.Helper(); p.ShowsIn(".settings li", text) }
	isOpen := func(want bool) {
		t.Helper()
		if _, err := get(t.Context(), n.Viewers+"/guide.xml"); (err == nil) != want {
			t.Errorf("without a link: %v", err)
		}
	}
	p.Click("Service")
	shows("Europe/Berlin config file " + n.ConfigFile + ":1 Read-only")
	isOpen(false)
	set("Open to all", "On")
	shows("On changed")
	isOpen(true)
	p.ClickIn("Open to all", "Reset…")
	p.Click("Reset")
	p.Shows("“Open to all” is reset")
	isOpen(false)

	set("Catch-up", "<b>soon</b>")
	p.ShowsIn(".field .bad", "<b>soon</b>")
	p.Screenshots("refused")
	p.Accessible()
	p.Fill("Catch-up", " 3h ")
	p.Click("Save")
	shows("3h changed")
	set("Videos' qualities", "[720p, 360p]")
	shows("720p 360p changed")

	p.Click("Change… Connection limits")
	p.Fill("Host", "provider.example")
	p.Fill("Connections", "2")
	p.Screenshots("limits")
	p.Click("Save")
	shows("provider.example: 2 changed")

	// An imported list adds its EPG to a source whose password the page never sees.
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `<tv><channel id="one"/></tv>`)
	}))
	t.Cleanup(provider.Close)
	own, listed := provider.URL+"/xmltv.php?password=hunter22", provider.URL+"/listed.xml"
	set("EPG sources", own)
	p.Shows("“EPG sources” is saved")
	p.Go(n.Admin + "/#/channels")
	p.Click("Import a list")
	p.Fill("The list is", "text")
	p.Fill("M3U text", fmt.Sprintf("#EXTM3U url-tvg=%q\n#EXTINF:-1,One\n%s/1.ts", listed, provider.URL))
	p.Click("Preview")
	p.Shows("The list names an EPG")
	p.Screenshots("import")
	p.Click("Settings")
	shows(provider.URL)
	p.Hides("hunter22")
	p.Screenshots("settings")
	p.Accessible()

	p.Click("Export as YAML…")
	yaml := p.Value("weir.yaml")
	for _, want := range []string{"dvr: 3h", "connections: 2", own} {
		if !strings.Contains(yaml, want) {
			t.Errorf("the export lacks %s:\n%s", want, yaml)
		}
	}
	p.Screenshots("export")
	p.Click("Close")
	p.Fill("Search settings", "catch-up changed")
	p.Holds(`document.querySelectorAll('.settings li').length === 1`)
}

func addAndRemoveAnEdge(t *testing.T, n *served.Node, p *chromium.Page) {
	p.Click("Machines")
	p.Click("Add a machine")
	p.Fill("This machine's address", "127.0.0.1")
	p.Screenshots("invite")
	p.Click("Make the invitation")
	command := strings.Fields(p.Value("Command"))
	p.Shows("Waiting for the machine")
	p.Screenshots("command")
	p.Accessible()
	edge := served.Start(t, served.Options{Weir: weirBinary, Join: command[len(command)-1], Args: []string{"--name", "edge2"}})
	p.Shows("edge2 has joined")
	p.Click("Done")

	p.Click("Add a machine")
	p.Click("For any number of edges")
	p.Click("Make the invitation")
	p.Click("Done")
	p.ShowsIn("[aria-label=members]", "edge2 edge 127.0.0.1")
	p.ShowsIn("[aria-label=machines]", "edge2")
	p.Screenshots("machines")
	p.Accessible()
	p.ClickIn("Any number of edges", "Withdraw…")
	p.Click("Withdraw invitation")
	p.Hides("Open invitations")

	// The password works on the new machine's page too.
	p.Go(edge.Admin + "/#/machines")
	logInAsAnn(p, "not the password")
	p.Shows("The name or the password is wrong")
	logInAsAnn(p, operatorsPassword)
	p.Shows("Logged in as ann", "edge2 (this machine)")

	p.Go(n.Admin + "/#/machines")
	p.ClickIn("(this machine)", "Remove…")
	p.Click("Remove machine")
	p.ShowsIn("dialog", "only origin")
	p.Hides("Remove it anyway")
	p.Click("Cancel")
	p.ClickIn("edge2", "Remove…")
	p.Click("Remove machine")
	p.Shows("edge2 is removed")
	edge.AwaitExit()
}
