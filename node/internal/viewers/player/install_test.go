package player

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/draw"
	"image/png"
	"log/slog"
	"strings"
	"testing"

	"weir/internal/base/faultlog"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// A phone installs the app under the operator's name, and starts it with the viewer's token, also behind a proxy.
func TestThePageLeadsToAManifestWithIcons(t *testing.T) {
	const name = `</title>"LATENCY" & /play/files/`
	h := builtHandler(t)
	h.subPath = func(*web.Request) string { return "/tv" }
	h.Set(Settings{Hosts: h.settings.Load().Hosts, Brand: viewerapi.Identity{Name: name}})
	resp, page := send(t, h, `GET tv/play/link?view=live&token=a.b"`)
	for _, part := range []string{`<title>&lt;/title&gt;&#34;LATENCY&#34; &amp; /play/files/</title>`, `href="/tv/play/manifest.webmanifest?token=a.b%22"`} {
		if !strings.Contains(page, part) {
			t.Errorf("%s is not in\n%s", part, page)
		}
	}
	if !strings.Contains(resp.Get("Content-Security-Policy"), "manifest-src 'self'") || resp.Get("Cache-Control") != "private, no-cache" {
		t.Errorf("the page has %v", resp.Header)
	}
	var m struct {
		Name  string
		Start string `json:"start_url"`
		Icons []struct{ Src, Sizes string }
	}
	_, text := send(t, h, "GET tv"+manifestPath+"?token=a.b")
	if err := json.Unmarshal([]byte(text), &m); err != nil || m.Name != name || m.Start != "/tv/play/?token=a.b" || len(m.Icons) != 2 {
		t.Fatalf("%s: %v", text, err)
	}
	for _, icon := range m.Icons {
		_, file := send(t, h, "GET tv"+strings.TrimPrefix(icon.Src, "/tv"))
		if c, err := png.DecodeConfig(strings.NewReader(file)); err != nil || fmt.Sprintf("%dx%d", c.Width, c.Height) != icon.Sizes {
			t.Errorf("%+v is %+v: %v", icon, c, err)
		}
	}
	if _, page := send(t, h, "GET tv/embed/live/news"); strings.Contains(page, "manifest") {
		t.Errorf("an iframe has a manifest:\n%s", page)
	}
}

// Behind a CDN that ignores the query, a new logo shows at once.
func TestOnlyThePathOfTodaysIconIsKept(t *testing.T) {
	h := newHandler(t, Options{})
	f := func(path string, status int, caching string) {
		t.Helper()
		resp, _ := send(t, h, "GET tv"+path)
		if resp.Status != status || status == 200 && resp.Get("Cache-Control") != caching {
			t.Errorf("%s: %d with %v", path, resp.Status, resp.Header)
		}
	}
	f(iconURL(appleSize, viewerapi.Identity{}), 200, "max-age=3600")
	f(iconURL(appleSize, viewerapi.Identity{Colour: "#ff8001"}), 200, "no-cache")
	f("/play/icon-180.png?v=e3b0c442", 200, "no-cache")
	f("/play/icon-181.png", 404, "")
	f("/play/icon-180", 404, "")
}

func TestTheIconHasTheOperatorsLogoOrColour(t *testing.T) {
	h := newHandler(t, Options{})
	f := func(brand viewerapi.Identity, want string) {
		t.Helper()
		h.Set(Settings{Hosts: h.settings.Load().Hosts, Brand: brand})
		_, got := send(t, h, "GET tv"+iconURL(launcherSize, brand))
		if icon, err := png.Decode(strings.NewReader(got)); err == nil {
			got = fmt.Sprint(icon.At(launcherSize/2, launcherSize/2))
		}
		if !strings.Contains(got, want) {
			t.Errorf("with %+v: %s, want %s", brand, got, want)
		}
	}
	serveLogo := func(width int) {
		var file bytes.Buffer
		logo := image.NewRGBA(image.Rect(0, 0, width, 10))
		draw.Draw(logo, logo.Rect, Paint("#00ff00"), image.Point{}, draw.Src)
		if err := png.Encode(&file, logo); err != nil {
			t.Fatal(err)
		}
		h.next = teapot{web.NewResponse(200, web.Bytes(file.Bytes()))}
	}
	f(viewerapi.Identity{Colour: "#ff8001"}, "{255 128 1 255}")
	standsIn := func(why string) {
		t.Helper()
		var log strings.Builder
		h.log, h.faults = slog.New(slog.NewTextHandler(&log, nil)), faultlog.Log{}
		f(viewerapi.Identity{Logo: "/logo"}, "{82 196 228 255}")
		if !strings.Contains(log.String(), why) {
			t.Errorf("the log has %q, want %s", &log, why)
		}
	}
	standsIn("brand.logo: /logo has the status 418")
	serveLogo(maxLogoSide + 1)
	standsIn("2049x10 pixels")
	serveLogo(30)
	f(viewerapi.Identity{Logo: "/logo"}, "{0 255 0 255}")
}
