package browse

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"

	"weir/internal/transport/web"
)

// minGzipped is from how many bytes on gzip saves a packet.
const minGzipped = 1200

// A document is the body of a response. It has nothing of the viewer's link or token.
type document struct {
	plain   []byte
	gzipped []byte // nil: it is too short for that
	hash    string
}

func encode(body any) (*document, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	return newDocument(text), nil
}

func newDocument(text []byte) *document {
	d := &document{plain: text, hash: fmt.Sprintf("%.12x", sha256.Sum256(text))}
	if len(text) >= minGzipped {
		var out bytes.Buffer
		z := gzip.NewWriter(&out)
		_, _ = z.Write(text) // a bytes.Buffer does not fail
		_ = z.Close()
		d.gzipped = out.Bytes()
	}
	return d
}

func (d *document) response(req *web.Request) *web.Response {
	resp := web.NewResponse(http.StatusOK, web.Bytes(d.plain), "Content-Type", "application/json", "Cache-Control", "private, no-cache",
		"Vary", "Accept-Encoding", "X-Content-Type-Options", "nosniff", "ETag", `"`+d.hash+`"`)
	if d.gzipped != nil && web.AcceptsGzip(&req.Header) {
		resp.Body = web.Bytes(d.gzipped)
		resp.Header.Set("Content-Encoding", "gzip")
		resp.Header.Set("ETag", `"`+d.hash+`-gzip"`)
	}
	return resp
}
