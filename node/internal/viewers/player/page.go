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

// The scripts that a page may begin with.
const (
	mainName  = "main.js"
	hlsName   = "hls.js"
	earlyName = "early.js" // inline; it requests the playlists, main.js and hls.js in the best order
	startName = "start.js" // imports main.js
)

// noFavicon is in the HTML file, and keeps a browser from requesting one.
const noFavicon = `<link rel="icon" href="data:,">`

// page returns the HTML for a request, with further attributes of its root and header fields. It is small,
// so it is not compressed.
func (b *bundle) page(req *web.Request, kind string, s *Settings, subPath, marks string, fields ...string) *web.Response {
	text := strings.NewReplacer(
		"<html", "<html"+marks,
		"LATENCY", cmp.Or(s.Latency, "auto"),
		"<title>Player", "<title>"+html.EscapeString(cmp.Or(s.Brand.Name, "Player")),
		noFavicon, installTags(req, kind, s.Brand, subPath),
		filesPath, subPath+filesPath,
	).Replace(b.html)
	text = b.scripts(req, kind, subPath).Replace(text)
	// The tag covers the policy, since a browser would keep the former one after a 304.
	tag := fmt.Sprintf(`"%.12x"`, sha256.Sum256([]byte(text+b.policy(s))))
	fields = append(fields, "Vary", "User-Agent", "Content-Type", "text/html; charset=utf-8", "ETag", tag)
	return web.NewResponse(http.StatusOK, web.Bytes([]byte(text)), fields...)
}

// scripts returns what gives a page its scripts, in the order that its first frame needs.
func (b *bundle) scripts(req *web.Request, kind, subPath string) *strings.Replacer {
	query, _ := url.ParseQuery(req.Query) // keeps the parameters that are well-formed
	files := subPath + filesPath + b.version + "/"
	var early, preload string
	first := mainName
	switch script := engine(req, kind, query); {
	case script == hlsName && !query.Has("start"): // a channel's past has other playlists
		// The browser would request a main.js that the HTML names before the playlist.
		first = startName
		early = `<script data-files="` + files + `">` + b.early + "</script>"
	case script != "":
		preload = `<link rel="preload" as="script" href="` + files + script + `">`
	}
	return strings.NewReplacer("<!-- EARLY -->", early, files+mainName, files+first, "<!-- PRELOAD -->", preload)
}

// engine returns the script that a page will need to play, which the browser can load beside main.js. A wrong guess
// costs only time: the page loads what it needs.
func engine(req *web.Request, kind string, query url.Values) string {
	switch {
	case kind != kindPage && kind != kindEmbed, query.Get("autoplay") == "0":
		return ""
	case strings.Contains(req.Header.Get("User-Agent"), "iPhone"): // has a player of its own
		return ""
	case query.Get("format") == "dash":
		return "shaka.js"
	}
	return hlsName
}
