package player

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"weir/internal/web"
)

// pageName is the one HTML file. Its script shows the view that the URL names.
const pageName = "index.html"

// page returns the HTML for a request, with further header fields. It fits one packet, so it is not compressed.
func (b *bundle) page(req *web.Request, kind, latency, subPath string, fields ...string) *web.Response {
	latency = cmp.Or(latency, "auto")
	tag, preload := b.version+"-"+latency+subPath, ""
	if script := engine(req, kind); script != "" {
		tag += "-" + script
		preload = `<link rel="preload" as="script" href="` + filesPath + script + "?v=" + b.version + `">`
	}
	text := strings.Replace(strings.Replace(b.html, "LATENCY", latency, 1), "<!-- PRELOAD -->", preload, 1)
	text = strings.ReplaceAll(text, filesPath, subPath+filesPath)
	return web.NewResponse(http.StatusOK, web.Bytes([]byte(text)),
		append(fields, "Content-Type", "text/html; charset=utf-8", "ETag", `"`+tag+`"`, "Vary", "User-Agent")...)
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
