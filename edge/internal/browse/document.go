package browse

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"

	"weir/edge/internal/playlistio"
	"weir/internal/transport/web"
)

// minGzipped is from how many bytes on gzip saves a packet.
const minGzipped = 1200

// compressors are reused, since a new one costs more than the response that it compresses.
var compressors = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}

// A document is the body of a response. It has nothing of the viewer's link or token. It is kept in only one form, so
// that those of hundreds of mixes of packages fit into the cache: nearly all apps accept gzip.
type document struct {
	plain   []byte // nil: it is gzipped
	gzipped []byte // nil: it is not worth that
	size    int64  // of the text
	hash    string // "": it is for one request
}

func encode(body any) (*document, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	return newDocument(text), nil
}

func newDocument(text []byte) *document {
	d := &document{size: int64(len(text)), hash: fmt.Sprintf("%.12x", sha256.Sum256(text))}
	if len(text) < minGzipped {
		d.plain = text
		return d
	}
	var out bytes.Buffer
	z := compressors.Get().(*gzip.Writer)
	defer compressors.Put(z)
	z.Reset(&out)
	_, _ = z.Write(text) // a bytes.Buffer does not fail
	_ = z.Close()
	d.gzipped = bytes.Clone(out.Bytes())
	return d
}

func (d *document) response(req *web.Request) (*web.Response, error) {
	keeping := "private, no-cache"
	if d.hash == "" {
		keeping = "private, no-store" // a browser would keep what follows from a history after that is deleted
	}
	resp := web.NewResponse(http.StatusOK, web.Bytes(d.plain), "Content-Type", "application/json", "Cache-Control", keeping,
		"Vary", "Accept-Encoding", "X-Content-Type-Options", "nosniff")
	tag := d.hash
	switch {
	case d.gzipped == nil:
	case web.AcceptsGzip(&req.Header):
		resp.Body = web.Bytes(d.gzipped)
		resp.Header.Set("Content-Encoding", "gzip")
		tag += "-gzip"
	default:
		text, err := playlistio.Gunzip(d.gzipped, d.size)
		if err != nil {
			return nil, fmt.Errorf("decompress a response of the viewers' API: %w", err)
		}
		resp.Body = web.Bytes(text)
	}
	if d.hash != "" {
		resp.Header.Set("ETag", `"`+tag+`"`)
	}
	return resp, nil
}
