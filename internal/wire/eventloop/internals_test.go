package eventloop

import (
	"crypto/tls"
	"io"
	"net/http/httptest"
	"runtime"
	"testing"
)

// With a release of Go that was not reviewed weir is as safe, and takes more processor time and memory.
func TestTheShortcutsFitThisReleaseOfGo(t *testing.T) {
	if !reviewed() {
		t.Fatalf("%s: compare halfConn.encrypt, Conn.writeRecordLocked, handleKeyUpdate and readRecordOrCCS of crypto/tls "+
			"with sealer.go and dropBuffers, then name the release in reviewed", runtime.Version())
	}
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	f := func(version uint16, sealed bool) {
		t.Helper()
		c, err := tls.Dial("tcp", server.Listener.Addr().String(), &tls.Config{InsecureSkipVerify: true, MaxVersion: version})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		s := newSealer(c)
		if (s != nil) != sealed {
			t.Fatalf("%s has a sealer: %v", tls.VersionName(version), s != nil)
		}
		_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nHost: weir\r\n\r\n")
		got := make([]byte, len("HTTP/1.1 404"))
		for i := range got { // what has not been read stays
			dropBuffers(c)
			_, err = c.Read(got[i : i+1])
		}
		if string(got) != "HTTP/1.1 404" {
			t.Errorf("%q, %v", got, err)
		}
		if _ = c.CloseWrite(); sealed {
			if b, err := s.seal(nil, []byte("more")); err == nil {
				t.Errorf("%d bytes were sealed behind close_notify", len(b))
			}
		}
	}
	f(tls.VersionTLS13, true)
	f(tls.VersionTLS12, false)
}
