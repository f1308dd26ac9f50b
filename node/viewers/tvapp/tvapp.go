// Package tvapp makes the operator's apps for LG's webOS and Samsung's Tizen. Each is a folder for the maker's own
// packager, with a manifest, icons, and the launcher of ui/src/launcher, which opens the service.
//
// It promises that the operator's texts stay text in each file, and that the same service gets the same IDs again.
package tvapp

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"html/template"
	"image"
	"io/fs"
	"maps"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"weir/internal/protocol/viewerapi"
	"weir/node/internal/viewers/player"
)

// An App is what the packages are made of.
type App struct {
	Site    *url.URL // as [ParseSite] returns it
	ID      string   // as [CheckID] allows it; "": the site's host, backwards
	Version string   // as [CheckVersion] allows it
	Brand   viewerapi.Identity
	Logo    image.Image // nil: a play symbol
}

// The folders of [App.Files].
const (
	WebOS = "webos"
	Tizen = "tizen"
	Store = "store" // has the images that the makers' stores ask for
)

// Files returns the files by their paths. It takes the launcher and its texts from the bundles of package ui.
func (a App) Files(bundles fs.FS) (map[string][]byte, error) {
	a.Brand.Name = a.Name()
	if !colourForm.MatchString(a.Brand.Colour) {
		a.Brand.Colour = player.DefaultColour
	}
	files, err := a.images()
	if err != nil {
		return nil, err
	}
	if files[WebOS+"/appinfo.json"], err = a.appInfo(); err != nil {
		return nil, err
	}
	files[Tizen+"/config.xml"] = a.widget()
	for _, platform := range []string{WebOS, Tizen} {
		if err := a.addLauncher(files, platform, bundles); err != nil {
			return nil, fmt.Errorf("make the launcher: %w", err)
		}
	}
	return files, nil
}

// Name returns the brand's name as one line without control characters, which XML forbids, or else the site's host.
func (a App) Name() string {
	words := strings.FieldsFunc(a.Brand.Name, func(r rune) bool { return r == ' ' || unicode.IsControl(r) })
	return cmp.Or(strings.Join(words, " "), a.Site.Hostname())
}

var (
	colourForm  = regexp.MustCompile(`^#[0-9a-fA-F]{6}$`)
	idForm      = regexp.MustCompile(`^[a-z0-9][a-z0-9-]*(\.[a-z0-9-]+)+$`)
	reservedID  = regexp.MustCompile(`^com\.(palm|webos|lge)`)
	versionForm = regexp.MustCompile(`^(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,4})$`)
)

// CheckID says why an ID does not suit LG.
func CheckID(id string) error {
	switch {
	case !idForm.MatchString(id):
		return fmt.Errorf("%q is not like com.example.tv, of small letters, digits, hyphens and dots", id)
	case reservedID.MatchString(id):
		return fmt.Errorf("%q begins like the IDs of LG's own apps", id)
	}
	return nil
}

// CheckVersion says why a version does not suit both makers. Samsung's limits are the lower ones.
func CheckVersion(version string) error {
	numbers := versionForm.FindStringSubmatch(version)
	exceeds := func(i, limit int) bool {
		n, _ := strconv.Atoi(numbers[i]) // it has only digits
		return n > limit
	}
	if numbers == nil || exceeds(1, 255) || exceeds(2, 255) || exceeds(3, 65535) {
		return fmt.Errorf("%q is not three numbers like 1.0.0, up to 255.255.65535", version)
	}
	return nil
}

// WebOSID returns the ID by which LG knows the app.
func (a App) WebOSID() string {
	if a.ID != "" {
		return a.ID
	}
	host := strings.ToLower(a.Site.Hostname())
	labels := strings.Split(host, ".")
	slices.Reverse(labels)
	id := strings.Join(labels, ".") + strings.ReplaceAll(strings.ToLower(a.Site.Path), "/", ".")
	if _, err := netip.ParseAddr(host); err == nil || CheckID(id) != nil {
		return fmt.Sprintf("tv.weir.app%.4x", sha256.Sum256([]byte(host+a.Site.Path)))
	}
	return id
}

// tizenPackage returns the ID of Samsung's package, which has ten letters and digits.
func (a App) tizenPackage() string {
	return fmt.Sprintf("w%x", sha256.Sum256([]byte(a.WebOSID())))[:10]
}

// TizenID returns the ID by which Samsung knows the app.
func (a App) TizenID() string { return a.tizenPackage() + ".TV" }

// appInfo returns the manifest for webOS. With disableBackHistoryAPI the app gets Back as a key.
func (a App) appInfo() ([]byte, error) {
	return json.MarshalIndent(map[string]any{
		"id": a.WebOSID(), "version": a.Version, "title": a.Brand.Name, "vendor": a.Brand.Name,
		"type": "web", "main": "index.html", "resolution": "1920x1080", "disableBackHistoryAPI": true,
		"icon": "icon.png", "largeIcon": "large-icon.png", "iconColor": a.Brand.Colour,
		"splashBackground": "splash.png", "bgColor": player.Background,
	}, "", "  ")
}

// widgetForm is the manifest for Tizen. Its version 6.5 is the first whose browser runs the app. Media may come from any
// host, since edges and CDNs change while the package stays.
const widgetForm = `<?xml version="1.0" encoding="UTF-8"?>
<widget xmlns="http://www.w3.org/ns/widgets" xmlns:tizen="http://tizen.org/ns/widgets" id="%s" version="%s" viewmodes="maximized">
  <tizen:application id="%s" package="%s" required_version="6.5"/>
  <name>%s</name>
  <icon src="icon.png"/>
  <content src="index.html"/>
  <access origin="*" subdomains="true"/>
  <feature name="http://tizen.org/feature/screen.size.normal.1080.1920"/>
  <tizen:profile name="tv-samsung"/>
  <tizen:privilege name="http://tizen.org/privilege/internet"/>
  <tizen:privilege name="http://tizen.org/privilege/tv.inputdevice"/>
  <tizen:setting screen-orientation="landscape" background-support="disable" hwkey-event="enable"/>
</widget>
`

func (a App) widget() []byte {
	escaped := func(text string) string {
		var out strings.Builder
		_ = xml.EscapeText(&out, []byte(text)) // a strings.Builder does not fail
		return out.String()
	}
	return fmt.Appendf(nil, widgetForm, escaped(a.home()), escaped(a.Version), a.TizenID(), a.tizenPackage(), escaped(a.Brand.Name))
}

func (a App) home() string { return a.Site.String() + "/play/" }

//go:embed index.html
var pageForm string

func (a App) addLauncher(files map[string][]byte, platform string, bundles fs.FS) error {
	for _, name := range []string{"launcher.js", "launcher.css"} {
		file, err := fs.ReadFile(bundles, "launcher/"+name)
		if err != nil {
			return errors.New("this weir was built without npm: build it with make build")
		}
		files[platform+"/"+name] = file
	}
	texts, err := launcherTexts(bundles)
	if err != nil {
		return err
	}
	page, err := template.New("index.html").Parse(pageForm)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	err = page.Execute(&out, map[string]any{"Brand": a.Brand, "Host": a.Site.Host,
		"Service": map[string]any{"home": a.home(), "platform": platform, "texts": texts}})
	files[platform+"/index.html"] = out.Bytes()
	return err
}

// launcherTexts returns the texts that the launcher shows, by language and key.
func launcherTexts(bundles fs.FS) (map[string]map[string]any, error) {
	names, _ := fs.Glob(bundles, "player/*.json") // fails only for a malformed pattern
	all := map[string]map[string]any{}
	for _, name := range names {
		var sections map[string]map[string]any
		file, err := fs.ReadFile(bundles, name)
		if err == nil {
			err = json.Unmarshal(file, &sections)
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
		texts := map[string]any{"player.retry": sections["player"]["player.retry"], "exit.yes": sections["browsing"]["exit.yes"]}
		maps.Copy(texts, sections["launcher"])
		all[strings.TrimSuffix(path.Base(name), ".json")] = texts
	}
	return all, nil
}
