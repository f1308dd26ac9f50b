package player

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"net/url"

	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// manifestPath has the Web App Manifest, by which a phone installs the app to its home screen.
const manifestPath = "/play/manifest.webmanifest"

// The colours of the app's pages and of a brand without its own, as the app's theme.css has them.
const (
	Background    = "#0b0e14"
	DefaultColour = "#52c4e4"
)

const defaultName = "TV"

// installTags returns the elements of a page's head that name the manifest and the icons.
func installTags(req *web.Request, kind string, brand viewerapi.Identity, subPath string) string {
	link := func(rel, path string) string {
		return `<link rel="` + rel + `" href="` + html.EscapeString(subPath+path) + `">`
	}
	favicon := noFavicon // on a title's page it would share the line with the first frame
	switch kind {
	case kindEmbed:
		return favicon
	case kindCatalog:
		favicon = link("icon", iconURL(faviconSize, brand))
	}
	return favicon + link("manifest", manifestPath+tokenQuery(req)) + link("apple-touch-icon", iconURL(appleSize, brand)) +
		`<meta name="theme-color" content="` + Background + `">`
}

// tokenQuery returns a query with only the request's token, or "". An installed app has to start with that.
func tokenQuery(req *web.Request) string {
	query, _ := url.ParseQuery(req.Query) // keeps the parameters that are well-formed
	if token := query.Get("token"); token != "" {
		return "?token=" + url.QueryEscape(token)
	}
	return ""
}

func manifest(req *web.Request, brand viewerapi.Identity, subPath string, fields ...string) (*web.Response, error) {
	var icons []map[string]string
	for _, size := range []int{launcherSize, splashSize} {
		icons = append(icons, map[string]string{"src": subPath + iconURL(size, brand), "sizes": fmt.Sprintf("%dx%[1]d", size),
			"type": "image/png", "purpose": "any maskable"})
	}
	home := subPath + "/play/"
	text, err := json.Marshal(map[string]any{
		"name":             cmp.Or(brand.Name, defaultName),
		"id":               home,
		"scope":            home,
		"start_url":        home + tokenQuery(req),
		"display":          "standalone",
		"background_color": Background,
		"theme_color":      Background,
		"icons":            icons,
	})
	if err != nil {
		return nil, err
	}
	return tagged(text, "application/manifest+json", append(fields, "Cache-Control", revalidated(req))...), nil
}

// revalidated returns the Cache-Control of a page or a manifest, which repeat the request's token.
func revalidated(req *web.Request) string {
	if tokenQuery(req) != "" {
		return "private, no-cache"
	}
	return "no-cache"
}

// tagged returns a response whose ETag is a hash of its body.
func tagged(body []byte, contentType string, fields ...string) *web.Response {
	tag := fmt.Sprintf(`"%.12x"`, sha256.Sum256(body))
	return web.NewResponse(http.StatusOK, web.Bytes(body), append(fields, "Content-Type", contentType, "ETag", tag)...)
}
