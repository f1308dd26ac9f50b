package admin

import (
	"cmp"
	"compress/gzip"
	"net/http"
)

// minGzip is the size from which an answer is compressed. The operator's page reads the list of
// channels every few seconds, also on a phone.
const minGzip = 32 << 10

// A gzipWriter compresses a large answer. Its body must come in one Write, as a document does.
type gzipWriter struct {
	http.ResponseWriter
	status int
}

// WriteHeader implements [http.ResponseWriter]. The header waits for the body, whose size decides.
func (w *gzipWriter) WriteHeader(status int) { w.status = status }

// Write implements [http.ResponseWriter].
func (w *gzipWriter) Write(p []byte) (int, error) {
	if len(p) >= minGzip {
		w.Header().Set("Content-Encoding", "gzip")
	}
	w.ResponseWriter.WriteHeader(cmp.Or(w.status, http.StatusOK))
	if len(p) < minGzip {
		return w.ResponseWriter.Write(p)
	}
	z, _ := gzip.NewWriterLevel(w.ResponseWriter, gzip.BestSpeed) // fails only for a wrong level
	n, err := z.Write(p)
	return n, cmp.Or(err, z.Close())
}
