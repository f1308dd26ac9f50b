package e2e

import (
	"fmt"
	"strings"
	"testing"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// Safari erases a page's storage, and keeps the cookies of its server. The device is then in the profile that it had,
// or logged out if it was, even if the edge could not be told.
func TestALoginOutlastsThePagesStorage(t *testing.T) {
	story(t, tier.App)
	s := startListed(t, 2, 1)
	site, fail := s.behindSwitch()
	parent := strings.TrimPrefix(s.link, s.Viewers)
	p := chromium.Visit(t, site+parent)
	const link = `JSON.parse(localStorage['weir-account']).link`
	const cookieHasFollowed = `/^\d/.test(localStorage['weir-cookie'])`
	erase := func() {
		t.Helper()
		p.Go(site + "/play/files/licences.txt")
		p.Holds(`!void localStorage.clear()`)
		fail("")
		p.Go(site + "/play/?view=account")
	}
	logInAndChoose := func(profile string) {
		t.Helper()
		p.Go(site + parent)
		p.Click(profile)
		p.Hides("Who is watching?")
		p.Holds(`JSON.parse(localStorage['weir-account']).profile`)
	}

	p.Shows("Channel 1")
	p.Holds(cookieHasFollowed + ` && !document.cookie`)
	erase()
	p.Shows("Log out")
	p.Holds(fmt.Sprintf(`%s === %q`, link, parent))

	p.Go(site + "/play/?view=profiles")
	p.Click("Add profile")
	p.Fill("Name", "Tim")
	p.Click("For a child")
	p.Fill("New PIN", "2468")
	p.Fill("Repeat the new PIN", "2468")
	p.Click("Save")
	p.Shows("Tim")
	p.Holds(cookieHasFollowed)
	fail("/play/login/")
	logInAndChoose("Tim")
	erase()
	p.Shows("Password")

	logInAndChoose("Tim")
	child := chromium.Await[string](p, cookieHasFollowed+` && `+link)
	erase()
	p.ShowsIn("h1", "Tim")
	p.Hides("Log out")
	p.Holds(fmt.Sprintf(`%s === %q && %[2]q !== %q`, link, child, parent))

	p.Go(site + "/play/?view=profiles") // the parent's link does not leave a child's profile
	p.Fill("PIN", "2468")
	p.Click("Continue")
	p.Holds(fmt.Sprintf(`%s === %q`, link, parent))
	for _, failing := range []string{"", "/play/login/"} {
		logInAndChoose("ann")
		p.Holds(cookieHasFollowed)
		p.Go(site + "/play/?view=account")
		fail(failing)
		p.Click("Log out")
		p.Shows("Password")
		erase()
		p.Shows("Password")
	}
}

// A viewer logs out of a shared computer and closes the tab at once. A week later Safari has erased the storage and the
// script's cookie, and the next visitor must not get the login.
func TestALogoutNeedsNoFurtherPage(t *testing.T) {
	story(t, tier.App)
	s := startListed(t, 2, 1)
	g := newGate(t, s.Viewers)
	p := chromium.Visit(t, g.url+strings.TrimPrefix(s.link, s.Viewers))
	p.Holds(`/^\d/.test(localStorage['weir-cookie'])`)
	p.Go(g.url + "/play/?view=account")
	p.Shows("Log out")
	g.on(`/play/$`, sendText("no app"))
	p.Click("Log out")
	p.Shows("no app")
	p.Holds(`!void localStorage.clear() && (document.cookie = 'weir-login-void=;Path=/play/login;Max-Age=0')`)
	p.Holds(`fetch('/play/login/restore', {method: 'POST', headers: {'Content-Type': 'application/json'}}).then((r) => r.status === 204)`)
}
