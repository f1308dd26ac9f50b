package main

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

const release = `package p
type Options struct { Size int; hidden bool }
type Reader interface { Read() int }
type List[T any] struct { Last T }
func (l *List[T]) Add(item T) {}
type Mode uint8
const Fast Mode = 1
const Name = "x"
var Err error
func (o *Options) Grow(by int) {}
func (m Mode) String() string { return "" }
func New(Options) (r Reader, err error) { return nil, nil }
`

// only is an importer that knows the one package that a test made.
type only struct{ pkg *types.Package }

func (o only) Import(string) (*types.Package, error) { return o.pkg, nil }

func compile(t *testing.T, path, src string, imp types.Importer) (*types.Package, error) {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, path+".go", src, 0)
	if err != nil {
		t.Fatalf("%v in\n%s", err, src)
	}
	conf := types.Config{Importer: imp}
	return conf.Check(path, fset, []*ast.File{f}, nil)
}

// Whoever upgrades finds out what no longer compiles before they do.
func TestProgramsThatUseAReleaseKeepCompiling(t *testing.T) {
	before, err := compile(t, "p", release, nil)
	if err != nil {
		t.Fatal(err)
	}
	uses := string(render(before, "v1"))
	f := func(old, new string) error {
		t.Helper()
		if !strings.Contains(release, old) {
			t.Fatalf("the release has no %q", old)
		}
		after, err := compile(t, "p", strings.Replace(release, old, new, 1), nil)
		if err != nil {
			t.Fatal(err)
		}
		_, err = compile(t, "main", uses, only{after})
		return err
	}
	good := func(old, new string) {
		t.Helper()
		if err := f(old, new); err != nil {
			t.Errorf("%q became %q: %v", old, new, err)
		}
	}
	bad := func(old, new string) {
		t.Helper()
		if f(old, new) == nil {
			t.Errorf("%q became %q, and nothing complains", old, new)
		}
	}
	good("Size int", "Size int; More string")
	good("type Mode uint8", "type mode uint8; type Mode = mode")
	good("by int", "n int")
	good("var Err error", "var Err, Other error")

	bad("Add(item T)", "Add(item *T)")
	bad("Size int", "Size int64")
	bad("Size int", "Sizes int")
	bad("Size int", "Size int; f func()") // no longer comparable
	bad("Read() int", "Read() int; Close()")
	bad("Read() int", "Read() int64")
	bad("uint8", "uint16")
	bad("Mode = 1", "Mode = 2")
	bad("const Name = \"x\"", "const Name = \"y\"")
	bad("Name =", "Title =")
	bad("Err error", "Err interface{ error; Timeout() bool }")
	bad("(o *Options) Grow(by int)", "(o *Options) Grow(by int64)")
	bad("(m Mode) String", "(m *Mode) String")
	bad("func New(Options)", "func New(*Options)")
	bad("func New(Options)", "func New(Options, ...int)")
}

// Internal types below a released package are closed to the generated tests too.
func TestInternalTypesAreHeldByAliasOrByTheirFields(t *testing.T) {
	inner, err := compile(t, "weir/p/internal/q", "package q; type Open int; type Closed struct{ Size int }", nil)
	if err != nil {
		t.Fatal(err)
	}
	outer, err := compile(t, "weir/p", `package p; import "weir/p/internal/q"; type Mode = q.Open; type T struct{ A q.Open; B q.Closed }`, only{inner})
	if err != nil {
		t.Fatal(err)
	}
	uses := string(render(outer, "v1"))
	if _, err := compile(t, "main", uses, only{outer}); err != nil {
		t.Errorf("%v in\n%s", err, uses)
	}
	for _, want := range []string{"*p.Mode = &v.A\n", "_ = &v.B\n", "*int = &v.B.Size\n"} {
		if !strings.Contains(uses, want) {
			t.Errorf("%q is not in\n%s", want, uses)
		}
	}
}

// A release promises the libraries, and not the services that only cmd/weir uses.
func TestOnlyLibrariesAreReleased(t *testing.T) {
	for dir, want := range map[string]bool{
		"edge": true, "edge/cluster/auth": true, "origin/encrypt": true, "encoder": false, "edge/internal/live": false,
		"edge/keys": false, "edge/subscribers": false, "origin/jobs": false, "origin/drm": false, "origin/fleet": false,
		"origin/policy": false, "origin/restream": false,
	} {
		source, err := build.ImportDir("../../../"+dir, 0)
		if err != nil {
			t.Fatal(err)
		}
		p := listedPackage{ImportPath: "weir/" + dir, Dir: source.Dir, GoFiles: source.GoFiles}
		if got, err := p.isReleased(); got != want || err != nil {
			t.Errorf("%s is released: %t, %v; want %t", dir, got, err, want)
		}
	}
}
