package admin

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"weir/internal/transport/web"
	"weir/ui"
)

var contentTypes = map[string]string{
	".html":  "text/html; charset=utf-8",
	".css":   "text/css; charset=utf-8",
	".js":    "text/javascript; charset=utf-8",
	".woff2": "font/woff2",
	".txt":   "text/plain; charset=utf-8",
}

// pagePolicy lets the page load only what this listener serves, and lets no string become markup or
// script. blob: is how Media Source Extensions play, and hls.js gives subtitle tracks a data: URL.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; connect-src 'self'; media-src 'self' blob: data:; img-src data:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

const noPage = "This binary was built without npm, so it has no operator's page. Install Node.js 26 with npm, and run make build again.\n" +
	"The API and the commands work, and /debug/ lists this listener's paths."

// Page is what the operator's page needs of a node beside its API.
type Page struct {
	Name, Version string
	Media         web.Handler     // serves /live/ and /vod/ as an origin does; nil: the page has no thumbnails and no preview
	Restricted    func() bool     // whether viewers need a permission, and so the operator the token; must be given with Media
	Licensers     func() []string // the sites of licence servers, which the preview may contact; may be nil

	files fs.FS // nil: those of package pages
}

// pageRoutes returns the operator's page, and what it loads below /page/.
func (a *Server) pageRoutes() []Route {
	p := a.o.Page
	files := pageFiles(p.files)
	root := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Vary", "Accept")
		switch page := files["index.html"]; {
		case !prefersHTML(r):
			a.paths().write(w, http.StatusOK)
		case page == nil:
			http.Error(w, noPage, http.StatusNotImplemented)
		default:
			if p.Licensers != nil {
				sites := strings.Join(append([]string{"connect-src 'self'"}, p.Licensers()...), " ")
				w.Header().Set("Content-Security-Policy", strings.Replace(pagePolicy, "connect-src 'self'", sites, 1))
			}
			page().ServeHTTP(w, r)
		}
	}
	file := func(r *http.Request) (int, any, error) {
		if file := files[r.PathValue("file")]; file != nil {
			return http.StatusOK, file(), nil
		}
		return http.StatusNotFound, http.NotFoundHandler(), nil
	}
	routes := []Route{{"page", byHandler(http.HandlerFunc(root))}, {"page/file", file}}
	if p.Media != nil {
		preview := byHandler(&media{page: p, slots: make(chan struct{}, maxMediaRequests)})
		routes = append(routes, Route{"page/live", preview}, Route{"page/vod", preview})
	}
	return routes
}

// pageFiles returns the handlers of the page's files by their names. Each is made at its first request,
// so that a node whose page is never opened compresses and holds nothing.
func pageFiles(files fs.FS) map[string]func() http.Handler {
	if files == nil {
		files = ui.Files()
	}
	names, _ := fs.Glob(files, "admin/*") // fails only for a wrong pattern
	all := map[string]func() http.Handler{}
	for _, name := range append(names, "licences.txt") {
		all[path.Base(name)] = sync.OnceValue(func() http.Handler { return pageFile(files, name) })
	}
	return all
}

// pageFile serves a file that browsers revalidate at each use, gzipped for those that accept it.
func pageFile(files fs.FS, name string) http.Handler {
	text, err := fs.ReadFile(files, name)
	if err != nil {
		return http.NotFoundHandler()
	}
	var gzipped bytes.Buffer
	z := gzip.NewWriter(&gzipped)
	_, _ = z.Write(text) // a bytes.Buffer does not fail
	_ = z.Close()
	sum := sha256.Sum256(text)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h, body, tag := w.Header(), text, hex.EncodeToString(sum[:8])
		if quality(r.Header.Get("Accept-Encoding"), "gzip") > 0 {
			body, tag = gzipped.Bytes(), tag+"-gzip"
			h.Set("Content-Encoding", "gzip")
		}
		h.Add("Vary", "Accept-Encoding")
		h.Set("Content-Type", contentTypes[path.Ext(name)])
		h.Set("Content-Security-Policy", cmp.Or(h.Get("Content-Security-Policy"), pagePolicy))
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache")
		h.Set("ETag", `"`+tag+`"`)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
	})
}
