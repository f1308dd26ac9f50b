package tvapp

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"weir/internal/protocol/viewerapi"
	"weir/ui"
)

func appAt(t *testing.T, address string) App {
	t.Helper()
	site, err := ParseSite(address)
	if err != nil {
		t.Fatal(err)
	}
	return App{Site: site, Version: "1.2.3"}
}

// The television shows the operator's name as they have written it, and their logo at the sizes that its maker wants.
func TestThePackagesHaveTheBrand(t *testing.T) {
	const name = `</script><b>"Tom's" & ]]> قناة 📺`
	green := color.RGBA{G: 0xff, A: 0xff}
	logo := image.NewRGBA(image.Rect(0, 0, 300, 100))
	draw.Draw(logo, logo.Rect, image.NewUniform(green), image.Point{}, draw.Src)
	app := appAt(t, "https://tv.example.com")
	app.Brand, app.Logo = viewerapi.Identity{Name: "\x01" + name + "\n", Colour: "#2f81f7", Contact: name}, logo
	files, err := app.Files(ui.Files())
	if err != nil {
		t.Fatal(err)
	}
	var info struct{ ID, Title, IconColor string }
	if err := json.Unmarshal(files["webos/appinfo.json"], &info); err != nil || info.Title != name || info.ID != "com.example.tv" || info.IconColor != "#2f81f7" {
		t.Errorf("appinfo.json has %+v: %v", info, err)
	}
	var widget struct {
		Name string `xml:"name"`
	}
	if err := xml.Unmarshal(files["tizen/config.xml"], &widget); err != nil || widget.Name != name {
		t.Errorf("config.xml has %+v: %v", widget, err)
	}
	if page := string(files["tizen/index.html"]); strings.Contains(page, "<b>") || !strings.Contains(page, "Beenden") {
		t.Errorf("the page has markup of the name, or lacks a text: %s", page)
	}
	for path, want := range map[string]image.Point{"webos/icon.png": {80, 80}, "webos/large-icon.png": {130, 130}, "webos/splash.png": {1920, 1080},
		"tizen/icon.png": {512, 423}, "store/lg-icon.png": {400, 400}, "store/samsung-logo.png": {1920, 1080}} {
		got, err := png.Decode(bytes.NewReader(files[path]))
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		_, _, _, alpha := got.At(0, 0).RGBA()
		centre := color.RGBAModel.Convert(got.At(want.X/2, want.Y/2))
		if got.Bounds().Max != want || centre != green || (alpha == 0) != (path == "store/samsung-logo.png") {
			t.Errorf("%s has the size %v, the centre %v and in its corner the alpha %d", path, got.Bounds().Max, centre, alpha)
		}
	}
}

func TestEachAddressGetsIDsThatTheMakersTake(t *testing.T) {
	f := func(address, site, id string) {
		t.Helper()
		app := appAt(t, address)
		if app.Site.String() != site || !strings.HasPrefix(app.WebOSID(), id) || CheckID(app.WebOSID()) != nil ||
			!regexp.MustCompile(`^\w{10}\.\w+$`).MatchString(app.TizenID()) {
			t.Errorf("%s is %s with the IDs %s and %s", address, app.Site, app.WebOSID(), app.TizenID())
		}
	}
	f(" TV.example.com/ ", "https://TV.example.com", "com.example.tv")
	f("HTTPS://example.com/tv/play/", "https://example.com/tv", "com.example.tv")
	f("http://192.0.2.1:8090", "http://192.0.2.1:8090", "tv.weir.app")
	f("http://[2001:db8::1]", "http://[2001:db8::1]", "tv.weir.app")
	f("palmtree.com", "https://palmtree.com", "tv.weir.app")
	f("localhost", "https://localhost", "tv.weir.app")
}

// A subscriber's link in a package would log in all who install it.
func TestWrongArgumentsAreRefused(t *testing.T) {
	for _, address := range []string{"", "ftp://tv", "https://", "tv/s/aaaaaaaaaaaaaa", "tv/play/#link=a", "tv/play/?token=a", "tv/t/a", "https://a:b@tv"} {
		if site, err := ParseSite(address); err == nil {
			t.Errorf("%q is taken as %s", address, site)
		}
	}
	for _, version := range []string{"1.0", "1.01.0", "256.0.0", "1.0.65536", "v1.0.0"} {
		if CheckVersion(version) == nil {
			t.Errorf("the version %q is taken", version)
		}
	}
	for _, id := range []string{"tv", "com.Example", "com..tv", "com.webos.tv", "../a.b"} {
		if CheckID(id) == nil {
			t.Errorf("the ID %q is taken", id)
		}
	}
}

func TestASiteWithoutTheAppIsNamed(t *testing.T) {
	f := func(service, want string) {
		t.Helper()
		site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if service == "" || r.URL.Path != viewerapi.Root+"service" {
				w.WriteHeader(http.StatusNotFound)
			}
			_, _ = w.Write([]byte(service))
		}))
		defer site.Close()
		if _, _, err := ReadBrand(t.Context(), site.Client(), appAt(t, site.URL).Site); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("for %q the error is %v, want %q", service, err, want)
		}
	}
	f("", "has the status 404: give the address")
	f("<html>", "is not weir")
	f("{}", "player.serve")
}
