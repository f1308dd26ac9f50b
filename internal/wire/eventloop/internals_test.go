package eventloop

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/printer"
	"go/token"
	"io"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// With a release of Go that was not reviewed weir is as safe, and takes more processor time and memory.
func TestTheShortcutsFitThisReleaseOfGo(t *testing.T) {
	relied := []string{"encrypt", "incSeq", "setTrafficSecret", "writeRecordLocked", "handleKeyUpdate", "readFromUntil"}
	if sum := sourceSum(t, relied); !reviewed() || sum != "72d1d5071537cbbc" {
		t.Fatalf("%s: compare %v in crypto/tls/conn.go with sealer.go and dropBuffers; then name the release in reviewed, and %s here",
			runtime.Version(), relied, sum)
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

// sourceSum returns a checksum of functions of crypto/tls, without their comments.
func sourceSum(t *testing.T, names []string) string {
	files := token.NewFileSet()
	conn, err := parser.ParseFile(files, filepath.Join(build.Default.GOROOT, "src/crypto/tls/conn.go"), nil, 0)
	if err != nil {
		t.Skip("this machine lacks the source of Go: ", err)
	}
	var source strings.Builder
	for _, d := range conn.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && slices.Contains(names, f.Name.Name) {
			_ = printer.Fprint(&source, files, f)
		}
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(strings.Fields(source.String()), " "))))
}
