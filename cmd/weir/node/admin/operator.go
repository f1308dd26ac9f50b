package admin

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"net/http"
	"path"
	"time"

	"weir/internal/web"
)

// pageFiles are the operator's page, and the libraries that were there when the binary was built.
//
//go:embed page all:vendor
var pageFiles embed.FS

var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".txt":  "text/plain; charset=utf-8",
}

// pagePolicy lets the page load only what this listener serves, and lets no string become markup or
// script. blob: is how Media Source Extensions play.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; media-src 'self' blob:; img-src data:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// Page is what the operator's page needs of a node beside its API.
type Page struct {
	Name, Version string
	Media         web.Handler // answers for /live/ as an origin does; nil: the page has no previews and no player
	Restricted    func() bool // whether viewers need a permission, and so the operator the token; must be given with Media
}

// pageNode tells the page which node it is on, and what its user may do there.
type pageNode struct {
	Name     string   `json:"name"`
	Version  string   `json:"version"`
	Paths    []string `json:"paths"`
	Status   Status   `json:"status"`
	Token    bool     `json:"token"`    // the node has an admin token
	Unlocked bool     `json:"unlocked"` // the request shows it
	Media    bool     `json:"media"`    // the node has something to play
	MayWatch bool     `json:"may_watch"`
}

// handlePage serves the operator's page at /, and what it loads below /page/. Its files hold no data
// and need no token, so that the page can ask for one.
func handlePage(mux *http.ServeMux, o *Options, g *guard) {
	index, all := serveIndex(o), paths(o)
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Vary", "Accept")
		if prefersHTML(r) {
			servePageFile(w, r, "index.html")
			return
		}
		index(w, r)
	})
	mux.HandleFunc("GET /page/{file}", func(w http.ResponseWriter, r *http.Request) { servePageFile(w, r, r.PathValue("file")) })
	media := &media{page: o.Page, guard: g, slots: make(chan struct{}, maxMediaRequests)}
	mux.Handle("GET /page/node", g.reading(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		has := o.Page.Media != nil
		writeJSON(w, http.StatusOK, pageNode{Name: o.Page.Name, Version: o.Page.Version, Paths: all, Status: o.Status(),
			Token: g.access().Token != "", Unlocked: g.hasToken(r), Media: has, MayWatch: has && media.mayWatch(r) == nil})
	})))
	if o.Page.Media != nil {
		mux.Handle("GET /page/live/", guarded(media.mayWatch, media))
	}
}

func servePageFile(w http.ResponseWriter, r *http.Request, name string) {
	text, err := pageFiles.ReadFile("page/" + name)
	if err != nil {
		text, err = pageFiles.ReadFile("vendor/" + name)
	}
	kind := contentTypes[path.Ext(name)]
	if err != nil || kind == "" {
		http.NotFound(w, r)
		return
	}
	sum := sha256.Sum256(text)
	h := w.Header()
	h.Set("Content-Type", kind)
	h.Set("Content-Security-Policy", pagePolicy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-cache")
	h.Set("ETag", `"`+hex.EncodeToString(sum[:8])+`"`)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(text))
}
