package player

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"

	"weir/internal/transport/web"
)

var contentTypes = map[string]string{
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".json": "application/json",
	".txt":  "text/plain; charset=utf-8",
}

// A bundle is the page and what it loads.
type bundle struct {
	html    string           // the page, with the marks that [bundle.page] replaces
	files   map[string]*file // by name
	version string           // a hash of all files, which the page has in their paths

	early     string // the script that a title's page has inline
	earlyHash string // by which the Content-Security-Policy allows it
}

type file struct {
	contentType, version string
	plain, gzipped       []byte
	brotli               []byte // made by the build; nil: there is none
}

// lazyBundle returns a function that reads and gzips the files at its first call.
func lazyBundle(files fs.FS) func() (*bundle, error) {
	return sync.OnceValues(func() (*bundle, error) { return readBundle(files) })
}

func readBundle(files fs.FS) (*bundle, error) {
	names, _ := fs.Glob(files, "player/*") // fails only for a malformed pattern
	if len(names) == 0 {
		return nil, &web.Error{Status: http.StatusNotImplemented, Reason: "no_player",
			Err: errors.New("this weir has no player, since it was built without npm: build it with make build")}
	}
	texts, sum := map[string][]byte{}, sha256.New()
	for _, name := range append(names, "licences.txt") {
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return nil, fmt.Errorf("reading the player's files: %w", err)
		}
		sum.Write(text)
		texts[path.Base(name)] = text
	}
	b := &bundle{files: map[string]*file{}, version: hex.EncodeToString(sum.Sum(nil)[:8])}
	b.html = strings.ReplaceAll(string(texts[pageName]), "VERSION", b.version)
	b.early = string(texts[earlyName])
	earlySum := sha256.Sum256(texts[earlyName])
	b.earlyHash = "'sha256-" + base64.StdEncoding.EncodeToString(earlySum[:]) + "'"
	delete(texts, earlyName)
	for name, text := range texts {
		contentType := contentTypes[path.Ext(name)]
		if contentType == "" { // the page, or the Brotli of another file
			continue
		}
		var out bytes.Buffer
		z := gzip.NewWriter(&out)
		_, _ = z.Write(text) // a bytes.Buffer does not fail
		_ = z.Close()
		b.files[name] = &file{contentType: contentType, version: b.version, plain: text, gzipped: out.Bytes(), brotli: texts[name+".br"]}
	}
	return b, nil
}

// splitFile returns the parts of /play/files/VERSION/NAME. The version is in the path, since a CDN may leave the query
// out of its cache key. It is missing in the URLs that the manual names.
func splitFile(urlPath string) (version, name string) {
	rest := strings.TrimPrefix(urlPath, filesPath)
	version, name, versioned := strings.Cut(rest, "/")
	if !versioned || name == workerName { // the worker finds its scope by its URL, and so has only one
		return "", rest
	}
	return version, name
}

// priorityOf returns the Priority field of a file (RFC 9218). A browser asks for all scripts alike. But the page can
// request playlists while its engine is still on the way, and those and the media must not wait for a library.
func priorityOf(name string) string {
	if strings.HasPrefix(name, "main.") || name == startName {
		return "u=0"
	}
	return "u=4"
}

// response returns the file with further header fields, compressed if the client accepts that.
func (f *file) response(req *web.Request, fields ...string) *web.Response {
	body, tag := f.plain, f.version
	switch {
	case f.brotli != nil && prefersBrotli(&req.Header):
		body, tag, fields = f.brotli, tag+"-br", append(fields, "Content-Encoding", "br")
	case web.AcceptsGzip(&req.Header):
		body, tag, fields = f.gzipped, tag+"-gzip", append(fields, "Content-Encoding", "gzip")
	}
	return web.NewResponse(http.StatusOK, web.Bytes(body), append(fields, "Content-Type", f.contentType, "ETag", `"`+tag+`"`, "Vary", "Accept-Encoding")...)
}
