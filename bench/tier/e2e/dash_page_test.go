package e2e

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"weir/bench/fixture/keyserver"
	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// requested is true once the page has requested a URL that matches a regular expression.
func requested(pattern string) string {
	return fmt.Sprintf(`performance.getEntriesByType('resource').some((r) => new RegExp(%q).test(r.name))`, pattern)
}

// onEachPage runs a script before those of every page that the browser loads from now on.
func (s spectator) onEachPage(t *testing.T, script string) {
	t.Helper()
	if _, err := chromedp.Call(s.Tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: script}); err != nil {
		t.Fatal(err)
	}
}

// With DASH the player has all the controls that it has with HLS, and keeps the viewer's choices when it loads again.
func TestThePlayerHasEveryControlWithDASH(t *testing.T) {
	story(t, tier.App)
	h := keyedHouse(t, "none")
	h.operate("vod", "add", h.twoLanguages())
	s := spectate(t, h.edges[0]+"/play/?format=dash&token="+h.token)
	s.Click("Play")
	s.Holds(requested(`index\.mpd`))
	s.usesEveryControl(h)
	s.Holds("!" + requested(`\.m3u8\?.*CMCD`))
}

// A viewer of DASH waits for a channel, goes back in its DVR and returns to live, until their link is revoked.
func TestThePlayerFollowsAChannelWithDASH(t *testing.T) {
	story(t, tier.App)
	h := keyedHouse(t, "none", "news: {window: 8s, "+newsListing+"}")
	s := spectate(t, h.edges[0]+"/play/live/news?format=dash&token="+h.sign("--path /live/news/ --subject ann"))
	s.Shows("This channel is not on air")
	s.Holds(senses + ` && !(video.loop = false)`)
	h.pushRedThenBlue(8)
	s.playsOn(25)
	s.Holds(`colour(video, 20, 20) === 'blue' && ` + control("time-range") + `?.mediaSeekableEnd > 14`)
	s.Shows("behind live")
	s.Do(chromedp.MouseClickXY(s.point(control("time-range"), 0.05)))
	s.Holds(`colour(video, 20, 20) === 'red' && document.querySelector('.shifted') && ` + requested(`/@\d+/index\.mpd`))
	s.press("live-button")
	s.Holds(`colour(video, 20, 20) === 'blue' && !video.paused && !document.querySelector('.shifted')`)
	s.Holds(`!!document.querySelector('weir-video').playback.shaka.value`)
	if n := h.metric("e1", `weir_viewers{channel="news"`); n != 1 {
		t.Errorf("the player is %v viewers", n)
	}
	h.weir("token", "revoke", "--subject", "ann", "--admin", h.admin["e1"], "--admin-token", h.dir+"/admin.token")
	s.Shows("This link has been revoked")
	s.Holds(`video.readyState === 0`)
}

// The viewers' page and the operator's preview play each scheme without a setting, and only DASH loads Shaka. A browser
// that cannot decrypt says so.
func TestThePagesPlayEncryptedTitles(t *testing.T) {
	story(t, tier.App)
	h := keyedHouse(t, "cbcs", pattern("cbcs", "encryption: cbcs"), pattern("cenc", "encryption: cenc"), pattern("aes", "encryption: aes-128"))
	h.addTone("tone", 5)
	h.awaitListed("aes", 3)
	s := spectator{chromium.Visit(t, "about:blank", chromedp.Flag("host-resolver-rules", "MAP tv.example.com 127.0.0.1"))}
	insecure := func(url string) string { return strings.Replace(url, "127.0.0.1", "tv.example.com", 1) }
	link := func(title, format string) string {
		return h.edges[0] + "/play/" + title + "?format=" + format + "&token=" + h.token
	}
	for _, format := range []string{"hls", "dash"} {
		for _, title := range []string{"live/cbcs", "live/cenc", "live/aes", "vod/tone"} {
			s.Go(link(title, format))
			s.playsOn(smokeRate)
			got := chromium.Await[[3]bool](s.Page, `[!!`+theVideo+`.mediaKeys, `+requested(`shaka\.js`)+`, `+requested(`weir\.clearkey`)+`]`)
			if eme, dash := title != "live/aes", format == "dash"; got != [3]bool{eme, dash, eme && dash} {
				t.Errorf("%s as %s: a key system, Shaka's script, a licence: %v, after %s", title, format, got, maskedText(chromium.Await[string](s.Page,
					`performance.getEntriesByType('resource').map((r) => r.responseStatus + ' ' + r.name.split('?')[0].split('/').pop()).join(', ')`)))
			}
		}
		// Zapping keeps the video element, which has to give up its keys.
		s.Go(link("live/cbcs", format))
		s.playsOn(1)
		for _, next := range []string{"cenc", "aes", "cbcs"} {
			d := viewersDevice{s, t, "desktop"}
			d.push(keyChannelUp)
			d.watches(next, "/live/"+next+"/")
		}
		s.Go(insecure(link("live/cbcs", format)))
		s.Shows("This stream needs a secure connection")
	}
	s.Screenshots("insecure")
	s.Go(insecure(link("live/aes", "hls")))
	s.playsOn(smokeRate)

	s.Go(h.admin["origin"])
	s.LogIn(pageEdgeToken)
	for _, view := range []string{"channels/cbcs", "channels/aes"} {
		s.Go(h.admin["origin"] + "/#/" + view)
		s.Plays()
	}
	s.Go(h.admin["origin"] + "/#/videos/tone")
	s.Shows("160×90. You are not counted as a viewer.") // though it is paused
	s.Screenshots("preview")

	s.onEachPage(t, `navigator.requestMediaKeySystemAccess = () => Promise.reject(new DOMException('', 'NotSupportedError'));
		const decodingInfo = navigator.mediaCapabilities.decodingInfo.bind(navigator.mediaCapabilities);
		navigator.mediaCapabilities.decodingInfo = async (c) => c.keySystemConfiguration ? {supported: false, keySystemAccess: null} : decodingInfo(c);`)
	for _, format := range []string{"hls", "dash"} {
		s.Go(link("live/cbcs", format))
		s.Shows("This browser cannot decrypt the stream")
	}
	s.Go(h.admin["origin"] + "/#/channels/cbcs")
	s.Shows("There is no preview. It is encrypted")
}

// widevineByClearKey has a browser without Widevine offer its ClearKey under that name. Each request for a licence names
// the key IDs that replace KIDS.
const widevineByClearKey = `if (navigator.requestMediaKeySystemAccess) {
	const named = (access) => access && Object.defineProperty(access, 'keySystem', {value: 'com.widevine.alpha'});
	const plain = (list) => list?.map(({contentType}) => ({contentType}));
	const access = navigator.requestMediaKeySystemAccess.bind(navigator), info = navigator.mediaCapabilities.decodingInfo.bind(navigator.mediaCapabilities);
	navigator.requestMediaKeySystemAccess = (system, [c]) => system !== 'com.widevine.alpha' ? access(system, [c]) :
		access('org.w3.clearkey', [{videoCapabilities: plain(c.videoCapabilities), audioCapabilities: plain(c.audioCapabilities)}]).then(named);
	navigator.mediaCapabilities.decodingInfo = async (c) => {
		if (c.keySystemConfiguration?.keySystem !== 'com.widevine.alpha') return info(c);
		const r = await info({...c, keySystemConfiguration: {keySystem: 'org.w3.clearkey'}});
		return {...r, keySystemAccess: named(r.keySystemAccess)};
	};
	const generate = MediaKeySession.prototype.generateRequest;
	MediaKeySession.prototype.generateRequest = function () {
		return generate.call(this, 'keyids', new TextEncoder().encode(JSON.stringify({kids: KIDS})));
	};
}`

// The pages request a vendor's licences at the URL in the origin's config, with the credential of the viewer's link, and
// say so when the vendor refuses.
func TestThePagesRequestAVendorsLicences(t *testing.T) {
	story(t, tier.App)
	var vendor keyserver.Server
	var refuses atomic.Bool // all but the credential
	b64 := base64.RawURLEncoding
	licences := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Access-Control-Allow-Headers", "X-Entitlement")
		if r.Method == http.MethodOptions {
			return
		}
		var asked struct{ Kids []string }
		entitled := r.Header.Get("X-Entitlement") == "Bearer a+b" && r.URL.RawQuery == "user=ann%26bob"
		if json.NewDecoder(r.Body).Decode(&asked) != nil || refuses.Load() && !entitled {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		var keys []string
		for _, kid := range asked.Kids {
			id, _ := b64.DecodeString(kid)
			keys = append(keys, fmt.Sprintf(`{"kty": "oct", "kid": %q, "k": %q}`, kid, b64.EncodeToString(vendor.Key(hex.EncodeToString(id)))))
		}
		fmt.Fprintf(w, `{"keys": [%s]}`, strings.Join(keys, ","))
	}))
	h := keyedHouse(t, "cbcs")
	h.file("vendor.key", keyserver.Authorization+"\n")
	h.reload(t, "origin", "keys: audio-video", fmt.Sprintf("keys: audio-video, key_server: {url: %q, header_file: vendor.key, systems: [widevine], widevine_url: %q}",
		serve(t, &vendor), licences+"/widevine"))
	h.reload(t, "e1", "serve: true", "serve: true, licence_origins: ["+licences+"]")
	h.addTone("tone", 5)
	mpd, err := h.get(h.link("/vod/tone/index.mpd"))
	var kids []string
	for _, found := range regexp.MustCompile(`default_KID="(.*?)"`).FindAllStringSubmatch(mpd, -1) {
		id, _ := hex.DecodeString(strings.ReplaceAll(found[1], "-", ""))
		kids = append(kids, b64.EncodeToString(id))
	}
	if err != nil || len(kids) == 0 {
		t.Fatalf("%v: %s", err, mpd)
	}

	s := spectate(t, "about:blank")
	s.Allow(licences)
	fragment := ""
	each := func(check func()) {
		for _, format := range []string{"hls", "dash"} {
			s.Go(h.edges[0] + "/play/vod/tone?format=" + format + "&token=" + h.token + fragment)
			check()
		}
	}
	each(func() { s.Shows("This browser cannot decrypt the stream") })
	s.onEachPage(t, strings.Replace(widevineByClearKey, "KIDS", `["`+strings.Join(kids, `","`)+`"]`, 1))
	each(func() { s.playsOn(smokeRate); s.Holds(requested("/widevine")) })
	s.Go(h.admin["origin"])
	s.LogIn(pageEdgeToken)
	s.Go(h.admin["origin"] + "/#/videos/tone")
	s.Holds(theVideo + `?.play().then(() => true)`)
	s.Plays()
	refuses.Store(true)
	each(func() { s.Shows("There is no licence for this stream") })
	fragment = "#licence_header.X-Entitlement=Bearer%20a%2Bb&licence_query.user=ann%26bob"
	each(func() { s.playsOn(smokeRate) })
}
