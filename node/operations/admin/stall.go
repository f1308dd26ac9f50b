package admin

import (
	"net/http"
	"time"
)

// maxStall is how long a client may read nothing of an answer. A scraper that hangs and tries again
// would otherwise accumulate connections and pages until viewers lack the memory.
const maxStall = 30 * time.Second

// cutOffStalled ends answers of h that are not read for so long.
func cutOffStalled(stall time.Duration, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s := &stallWriter{w, http.NewResponseController(w), stall}
		defer s.extend() // a small answer is written only when h has returned
		h.ServeHTTP(s, r)
	})
}

// A stallWriter moves the deadline on before each piece of an answer.
type stallWriter struct {
	http.ResponseWriter
	conn  *http.ResponseController
	stall time.Duration
}

// Write implements [http.ResponseWriter].
func (w *stallWriter) Write(p []byte) (n int, err error) {
	for len(p) > 0 && err == nil {
		var m int
		w.extend()
		m, err = w.ResponseWriter.Write(p[:min(len(p), 64<<10)])
		n, p = n+m, p[m:]
	}
	return n, err
}

func (w *stallWriter) extend() {
	_ = w.conn.SetWriteDeadline(time.Now().Add(w.stall)) // a recorder in a test has none
}

// Unwrap is how [http.ResponseController] finds the connection.
func (w *stallWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
