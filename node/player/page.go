package player

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"strings"

	"weir/internal/transport/web"
)

// pageName is the one HTML file. Its script shows the view that the URL names.
const pageName = "index.html"

// noFavicon is in the HTML file, and keeps a browser from requesting one.
const noFavicon = `<link rel="icon" href="data:,">`

// page returns the HTML for a request, with further attributes of its root and header fields. It is small,
// so it is not compressed.
func (b *bundle) page(req *web.Request, kind string, s *Settings, subPath, marks string, fields ...string) *web.Response {
	preload := ""
	if script := engine(req, kind); script != "" {
		preload = `<link rel="preload" as="script" href="` + subPath + filesPath + b.version + "/" + script + `">`
	}
	text := strings.NewReplacer(
		"<html", "<html"+marks,
		"LATENCY", cmp.Or(s.Latency, "auto"),
		"<title>Player", "<title>"+html.EscapeString(cmp.Or(s.Brand.Name, "Player")),
		noFavicon, installTags(req, kind, s.Brand, subPath),
		"<!-- PRELOAD -->", preload,
		filesPath, subPath+filesPath,
	).Replace(b.html)
	// The tag covers the policy, since a browser would keep the former one after a 304.
	tag := fmt.Sprintf(`"%.12x"`, sha256.Sum256([]byte(text+s.policy())))
	fields = append(fields, "Vary", "User-Agent", "Content-Type", "text/html; charset=utf-8", "ETag", tag)
	return web.NewResponse(http.StatusOK, web.Bytes([]byte(text)), fields...)
}

// engine returns the script that a page will need to play, which the browser can load beside main.js. A wrong guess
// costs only time: the page loads what it needs.
func engine(req *web.Request, kind string) string {
	query, _ := url.ParseQuery(req.Query) // keeps the parameters that are well-formed
	switch {
	case kind != kindPage && kind != kindEmbed, query.Get("autoplay") == "0":
		return ""
	case strings.Contains(req.Header.Get("User-Agent"), "iPhone"): // has a player of its own
		return ""
	case query.Get("format") == "dash":
		return "shaka.js"
	}
	return "hls.js"
}
