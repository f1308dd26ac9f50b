package eventloop

import (
	"bytes"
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
	if err := CheckShortcuts(new(tls.Conn)); err != nil {
		t.Errorf("%v: review crypto/tls/conn.go, then name the release in reviewedRelease", err)
	}
}

// A minor release of Go may change the code that the sealer mirrors. The builds of packages and images run this test.
func TestShortcutsRunOnlyOnReviewedCode(t *testing.T) {
	relied := []string{"encrypt", "incSeq", "setTrafficSecret", "writeRecordLocked", "handleKeyUpdate", "readFromUntil",
		"readRecordOrCCS", "sendAlertLocked", "closeNotify"}
	if sum := sourceSum(t, relied); reviewed(runtime.Version()) && sum != "5b149a8388e20cf6" {
		t.Errorf("%s: compare %v in crypto/tls/conn.go with sealer.go, session.go and dropBuffers; then name %s here",
			runtime.Version(), relied, sum)
	}
}

// Each way in which another release of Go can differ has an error that names it.
func TestShortcutsThatDoNotFitSayWhy(t *testing.T) {
	type halfConn struct {
		version uint16
		cipher  any
		seq     [8]byte
		err     error
	}
	type conn struct {
		rawInput, hand  bytes.Buffer
		input           bytes.Reader
		out             halfConn
		closeNotifySent bool
	}
	f := func(version string, c any, want string) {
		t.Helper()
		if err := checkShortcuts(version, c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
	}
	const minor = reviewedRelease + ".99"
	f("go1.99.0", new(tls.Conn), "built with go1.99.0")
	f(minor, &struct{ rawInput *bytes.Buffer }{nil}, "no field rawInput")
	f(minor, &struct {
		rawInput, hand bytes.Buffer
		input          bytes.Reader
	}{bytes.Buffer{}, bytes.Buffer{}, bytes.Reader{}}, "no field out.version")
	other := halfConn{tls.VersionTLS13, "no AEAD", [8]byte{}, nil}
	f(minor, &conn{bytes.Buffer{}, bytes.Buffer{}, bytes.Reader{}, other, false}, "the cipher of TLS 1.3 is a string")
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
		_ = c.CloseWrite()
		if sealed {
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
	c.dry = !c.dry
	if c.dry {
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
