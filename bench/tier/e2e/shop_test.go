package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// startTinyService starts sooner than startSmallService, since its three channels have one short movie and no past.
func startTinyService(t *testing.T) *smallService {
	t.Helper()
	tier.Need(t, "ffmpeg")
	library := t.TempDir()
	said, err := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-f", "lavfi", "-i", "gradients=s=160x90:r=2:seed=1:d=60",
		"-pix_fmt", "yuv420p", "-preset", "ultrafast", filepath.Join(library, "Dragons.mkv")).CombinedOutput()
	if err != nil {
		t.Fatalf("ffmpeg: %v: %s", err, said)
	}
	s := &smallService{Node: served.Start(t, served.Options{Weir: weirBinary, OnlyWarnings: true, Config: `
origin:
  drain: {delay: 0s, timeout: 1s}
  catalog: {max_age: 1s}
  encoder: {hardware: "off"}
  vod: {ladder: [90p], preset: ultrafast, settle: 1s, library: ` + library + `}
  channels:
    one: {title: One, schedule: [dragons]}
    two: {title: Two, schedule: [dragons]}
    three: {title: Three, schedule: [dragons]}
`})}
	ann, err := s.API.Subscriber(t.Context(), http.MethodPut, "ann", map[string]any{"password": "secret12"})
	if err != nil {
		t.Fatal(err)
	}
	s.link = ann.Link
	s.awaits(t, s.Viewers, "/live/one/index.m3u8", "#EXTM3U")
	return s
}

// runs runs a command of the operator, and returns its output.
func (s *smallService) runs(t *testing.T, args ...string) string {
	t.Helper()
	out, err := s.Command(args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", args, err, out)
	}
	return string(out)
}

// startShop gives the service a shop. It returns its URL, and the URI and the Referer of each visit.
func (s *smallService) startShop(t *testing.T) (string, <-chan string) {
	t.Helper()
	visits := make(chan string, 10)
	shop := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/favicon.ico" {
			visits <- r.RequestURI + r.Referer()
		}
	}))
	t.Cleanup(shop.Close)
	if out, err := s.Command("settings", "set", "brand.renew_url=javascript:alert(1)").CombinedOutput(); err == nil || !strings.Contains(string(out), "brand.renew_url") {
		t.Errorf("a script is no URL: %v: %s", err, out)
	}
	s.runs(t, "settings", "set", "brand.name=Harbour TV", "brand.contact=help@tv.example.com", "brand.sign_up_url="+shop.URL+"/join?t={title}",
		"brand.renew_url="+shop.URL+"/renew?name={subscriber}&t={title}")
	s.awaits(t, s.Viewers, "/catalog/viewer/v1/service", "/renew?")
	return shop.URL, visits
}

// showsQRCode waits until a television shows an address beside a QR code, and both are on its screen.
func (d viewersDevice) showsQRCode(address string) {
	d.t.Helper()
	d.ShowsIn(".offer", address)
	d.Holds(`document.querySelector('.offer .qr').getBoundingClientRect().bottom < innerHeight && !document.querySelector('a[target]')`)
}

func TestCustomersFindTheShopWhereTheyNeedIt(t *testing.T) {
	story(t, tier.App)
	s := startTinyService(t)
	shop, visits := s.startShop(t)
	tv, phone := newTelevision(t), newPhone(t)
	phone.Allow(shop)
	buys := func(button, want string) {
		t.Helper()
		phone.Click(button)
		select {
		case got := <-visits:
			if got != want {
				t.Errorf("the shop receives %s, want %s", got, want)
			}
		case <-time.After(time.Minute):
			t.Fatalf("%s does not open the shop", button)
		}
		if _, err := chromedp.Call(phone.Tab, page.BringToFront, struct{}{}); err != nil {
			t.Fatal(err)
		}
	}

	tv.Go(s.Viewers + "/play/live/two")
	tv.showsQRCode(shop + "/join?t=live%2Ftwo")
	tv.examine("sign-up")
	phone.Go(s.Viewers + "/play/live/two")
	phone.Holds(`document.querySelector('.contact a').href === 'mailto:help@tv.example.com'`)
	phone.examine("sign-up")
	buys("Sign up", "/join?t=live%2Ftwo")

	// The link of a match that their package lacks. The television starts it by itself once they have paid.
	s.runs(t, "packages", "add", "basic", "--channels", "one,three")
	s.runs(t, "subscribers", "set", "ann", "--packages", "basic", "--expires", "2d")
	s.awaits(t, s.Viewers, "/catalog/viewer/v1/account", "basic")
	phone.logIn()
	phone.Shows("Your subscription does not include this", "Get access")
	phone.examine("buy")
	buys("Get access", "/renew?name=ann&t=live%2Ftwo")
	phone.Go(s.Viewers + "/play/?video=dragons")
	buys("Get access", "/renew?name=ann&t=vod%2Fdragons")
	tv.Go(s.Viewers + s.link)
	tv.Shows("Your subscription ends on", "On now")
	tv.focuses("Watch live")
	tv.examine("ends-soon")
	tv.selects(keyUp, "Renew")
	tv.showsQRCode(shop + "/renew?name=ann&t=")
	tv.ShowsIn("#subscription", "basic")
	tv.examine("account")
	tv.Go(s.Viewers + "/play/live/two")
	tv.showsQRCode(shop + "/renew?name=ann&t=live%2Ftwo")
	tv.examine("buy")
	s.runs(t, "packages", "add", "sport", "--channels", "two")
	s.runs(t, "subscribers", "set", "ann", "--packages", "basic,sport")
	tv.watches("Two", "/live/two/")

	posts := `fetch(%q + '/catalog/viewer/v1/%s', {method: 'POST', body: '%s'}).then((r) => r.json()).then((list) => list.profiles.pop().link)`
	phone.Holds(fmt.Sprintf(posts, s.link, "pin", `{"pin":"4711"}`))
	child := chromium.Await[string](phone.Page, fmt.Sprintf(posts, s.link, "profiles", `{"name":"Tom","age_limit":6,"unrated":true}`))
	s.runs(t, "subscribers", "set", "ann", "--expires", "2020-03-15T12:00:00Z")
	s.awaits(t, s.Viewers, "/catalog/viewer/v1/account", "expired")
	tv.Go(s.Viewers + "/play/")
	tv.Shows("Your subscription ended on March 1", "2020")
	tv.showsQRCode(shop + "/renew?name=ann&t=")
	tv.examine("expired")

	// A customer whose subscription has expired can still log in to renew.
	phone.Go(s.Viewers + "/play/?view=login")
	phone.logIn()
	phone.Shows("Your subscription ended on March 1")
	phone.examine("expired")
	buys("Renew", "/renew?name=ann&t=")
	phone.Click("Account")
	phone.ShowsIn("#subscription", "ended on", "basic", "sport")
	phone.examine("account")
	phone.Resize(1280)
	viewersDevice{phone.spectator, t, "desktop"}.examine("account")

	// A child is not sent to the shop.
	phone.Go(s.Viewers + "/play/live/one#link=" + strings.TrimPrefix(child, "/s/"))
	phone.Shows("Your subscription has expired", "Need help?")
	phone.Holds(`!document.querySelector('.offer, a[target]')`)

	// They renew under Account, and Home does not wait for its own next request.
	tv.Holds(`(window.whole = fetch) && !!(window.fetch = (url, init) => String(url).endsWith('/home') ? new Promise(() => {}) : whole(url, init))`)
	tv.Click("Account")
	tv.ShowsIn("#subscription", "ended on")
	s.runs(t, "subscribers", "set", "ann", "--expires", "30d")
	tv.ShowsIn("#subscription", "ends on")
	tv.push(keyBack)
	tv.Shows("Who is watching?")
}

// submits presses the button of a form, whose text is also the view's heading.
func (d viewersDevice) submits() {
	d.t.Helper()
	d.Holds(`!document.querySelector('form [type=submit][aria-disabled=false]').click()`)
}

// types enters texts into one field after the other with keys alone, and submits the form.
func (d viewersDevice) types(texts ...string) {
	d.t.Helper()
	d.Holds(`document.activeElement.name === 'password'`)
	for _, text := range texts {
		d.Keys(text)
		d.push(keyDown)
	}
	d.push(keyOK)
}

func TestCustomersChangeTheirPasswordAndLogOthersOut(t *testing.T) {
	story(t, tier.App)
	s := startTinyService(t)
	s.runs(t, "settings", "set", "profiles.serve=false") // so only the device has its favourites
	edge := s.joinEdge(t)
	tv, phone := newTelevision(t), newPhone(t)
	tv.Allow(edge)
	phone.Allow(s.Viewers)
	tv.Go(s.Viewers + s.link)
	tv.Shows("On now")
	phone.Go(edge + "/play/live/one")
	phone.logIn()
	phone.watches("One", "/live/one/")
	phone.Click("Favourite")

	tv.opens("Account")
	tv.Shows("Your subscription has no end date.")
	tv.selects(keyDown, "Change password")
	tv.Shows("IPTV apps stop")
	tv.examine("password")
	tv.types("secret12", "my own one", "my own one")
	tv.Shows("Your password is changed")
	tv.examine("password-done")
	tv.focuses("Home")
	tv.push(keyOK)
	tv.Shows("On now")
	phone.Shows("Log in to watch")

	phone.Fill("Password", "my own one")
	phone.Click("Log in")
	phone.watches("One", "/live/one/")
	phone.Go(edge + "/play/?view=account")
	phone.Click("Log out other devices")
	phone.Click("Keep my password")
	phone.Fill("Password", "secret12")
	phone.submits()
	phone.Shows("The password is wrong.")
	phone.examine("devices-keep")

	// The change is made, and its response is lost.
	phone.Holds(`(window.whole = fetch) && !!(window.fetch = (url, init) =>
		whole(url, init).then((response) => String(url).endsWith('/logout') ? Promise.reject(new TypeError('lost')) : response))`)
	phone.Fill("Password", "my own one")
	phone.submits()
	phone.Shows("except for IPTV apps that have your password")
	phone.Go(edge + "/play/?view=favourites")
	phone.ShowsIn(".card", "One")
	tv.Go(s.Viewers + "/play/")
	tv.Shows("Log in to watch")
	if shown := s.runs(t, "subscribers", "show", "ann"); !strings.Contains(shown, "changed password") || !strings.Contains(shown, "logged out others") {
		t.Error("the operator sees", shown)
	}
	operator := chromium.Visit(t, s.LoginLink())
	operator.Shows("Logged in as")
	operator.Go(s.Admin + "/#/subscribers/ann")
	operator.Shows("Changed their password", "Logged out other devices")

	phone.Go(edge + "/play/?view=password")
	phone.Fill("Current password", "my own one")
	phone.Fill("New password", "a third one")
	phone.Fill("Repeat the new password", "a third eno")
	phone.submits()
	phone.Shows("The two new passwords differ.")
	s.Kill()
	phone.Fill("Repeat the new password", "a third one")
	phone.submits()
	phone.Shows("The server has not confirmed the change.")
	phone.examine("password")
	phone.Go(edge + "/play/?view=account")
	phone.Shows("Your subscription has no end date.")
}

// A lost phone has the link in its storage and its cookie, and perhaps the password. The owner's other tab and their own
// cookie follow the new link.
func TestLoggingOthersOutStopsALostPhoneAndNoTabOfTheOwner(t *testing.T) {
	story(t, tier.App)
	s := startTinyService(t)
	lost, own := newPhone(t), newPhone(t)
	const cookieHasFollowed = `/^\d/.test(localStorage['weir-cookie'])`
	for _, d := range []viewersDevice{lost, own} {
		d.Go(s.Viewers + s.link)
		d.Shows("On now")
		d.Holds(cookieHasFollowed)
	}
	own.Holds(`!!(window.tab = open('/play/live/one', 'other', 'popup'))`)
	own.Holds(`tab.document.querySelector('video')?.currentTime > 0`)
	own.Click("Account")
	own.Click("Log out other devices")
	own.Fill("Current password", "secret12")
	own.examine("devices")
	chooses := func(password string) {
		own.Fill("New password", password)
		own.Fill("Repeat the new password", password)
		own.submits()
	}
	chooses("secret12")
	own.Shows("The new password must differ")

	// The other tab is refused before this one has the new link.
	own.Holds(`(window.whole = fetch) && !!(window.fetch = (url, init) => whole(url, init).then((response) =>
		String(url).endsWith('/password') ? new Promise((done) => window.deliver = () => done(response)) : response))`)
	chooses("my own one")
	own.Holds(`window.deliver && tab.document.body.innerText.includes('Log in to watch')`)
	own.Holds(`!deliver()`)
	own.Shows("all other devices are logged out")
	own.Holds(`(window.tab = open('', 'other')).document.querySelector('video')?.currentTime > 0`)
	own.Holds(`!tab.close()`)

	own.Holds(cookieHasFollowed)
	for _, d := range []viewersDevice{lost, own} {
		d.Go(s.Viewers + "/play/files/licences.txt")
		d.Holds(`!void localStorage.clear()`)
		d.Go(s.Viewers + "/play/")
	}
	own.Shows("On now")
	lost.Holds(`localStorage['weir-account']`) // its cookie has the former link
	lost.Shows("Log in to watch")
	lost.logIn()
	lost.Holds(`document.querySelector('form [role=alert]')`)
}
