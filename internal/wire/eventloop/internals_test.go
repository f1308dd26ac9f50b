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
	"net"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// With a release of Go that was not reviewed weir is as safe, and takes more processor time and memory.
func TestThisReleaseOfGoWasReviewed(t *testing.T) {
	relied := []string{"encrypt", "incSeq", "setTrafficSecret", "writeRecordLocked", "handleKeyUpdate", "readFromUntil",
		"readRecordOrCCS", "sendAlertLocked", "closeNotify"}
	if sum := sourceSum(t, relied); !reviewed() || sum != "60b52c7e596ca2b4" {
		t.Errorf("%s: compare %v in crypto/tls/conn.go with sealer.go, session.go and dropBuffers; then name the release in reviewed, and %s here",
			runtime.Version(), relied, sum)
	}
}

func TestTheShortcutsFitThisReleaseOfGo(t *testing.T) {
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

// A connection may come to rest with half a record in its buffer.
func TestDropBuffersKeepsHalfARecord(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	raw, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	line := &dripping{Conn: raw}
	c := tls.Client(line, &tls.Config{InsecureSkipVerify: true})
	defer c.Close()
	if _, err = io.WriteString(c, "GET / HTTP/1.1\r\nHost: weir\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, len("HTTP/1.1 404"))
	for line.drips, err = true, errAgain; err == errAgain; dropBuffers(c) {
		_, err = c.Read(got)
	}
	if string(got) != "HTTP/1.1 404" {
		t.Errorf("%q, %v", got, err)
	}
}

// A dripping connection has three bytes for one Read, and nothing for the next.
type dripping struct {
	net.Conn
	drips, dry bool
}

func (c *dripping) Read(p []byte) (int, error) {
	if !c.drips {
		return c.Conn.Read(p)
	}
	if c.dry = !c.dry; c.dry {
		return 0, errAgain
	}
	return c.Conn.Read(p[:3])
}

// sourceSum returns a checksum of functions of crypto/tls, without their comments.
func sourceSum(t *testing.T, names []string) string {
	files := token.NewFileSet()
	conn, err := parser.ParseFile(files, filepath.Join(build.Default.GOROOT, "src/crypto/tls/conn.go"), nil, 0)
	if err != nil {
		t.Fatal("this test needs the source of Go in GOROOT: ", err)
	}
	var source strings.Builder
	for _, d := range conn.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && slices.Contains(names, f.Name.Name) {
			_ = printer.Fprint(&source, files, f)
		}
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(strings.Fields(source.String()), " "))))
}
