package lint

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/build"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// maxLines bounds a file: past it there is a second idea inside.
const maxLines = 500

func fileSizes(t *tree) (out []string) {
	for _, f := range t.gos {
		if f.lines > maxLines {
			out = append(out, t.at(f.syntax.Package, "%d lines: split the file, %d is the most", f.lines, maxLines))
		}
	}
	return out
}

// maxFiles bounds a package: past it there are two. Tests and files for other
// systems than Linux are not counted.
const maxFiles = 25

func packageSizes(t *tree) (out []string) {
	linux := build.Default
	linux.GOOS, linux.GOARCH, linux.CgoEnabled = "linux", "amd64", false
	linux.OpenFile = func(name string) (io.ReadCloser, error) { return t.fsys.Open(name) }
	linux.JoinPath = path.Join
	files := map[string]int{}
	for _, f := range t.gos {
		if ok, err := linux.MatchFile(f.dir, path.Base(f.path)); !f.test && (ok || err != nil) {
			files[f.dir]++
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(files)) {
		if files[dir] > maxFiles {
			out = append(out, fmt.Sprintf("%s: %d source files, %d are the most: merge what belongs to one type, "+
				"or make a second package", dir, files[dir], maxFiles))
		}
	}
	return out
}

func packageComments(t *tree) (out []string) {
	type pkg struct {
		first    *goFile
		comments int
	}
	pkgs := map[string]*pkg{}
	var order []string
	for _, f := range t.gos {
		if f.test {
			continue
		}
		p := pkgs[f.dir]
		if p == nil {
			p = &pkg{first: f}
			pkgs[f.dir], order = p, append(order, f.dir)
		}
		if f.syntax.Doc == nil {
			continue
		}
		p.comments++
		text := f.syntax.Doc.Text()
		want := "Package " + f.syntax.Name.Name + " "
		if f.syntax.Name.Name == "main" {
			want = "Command "
		}
		if !strings.HasPrefix(text, want) {
			out = append(out, t.at(f.syntax.Package, "the package comment begins %q", want))
		}
	}
	for _, dir := range order {
		if p := pkgs[dir]; p.comments != 1 {
			out = append(out, t.at(p.first.syntax.Package, "package %s has %d package comments: one file holds the one", dir, p.comments))
		}
	}
	return out
}

func noInit(t *tree) (out []string) {
	for _, f := range t.gos {
		for _, d := range f.syntax.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv == nil && fn.Name.Name == "init" {
				out = append(out, t.at(fn.Pos(), "no init(): New(Options) builds, and says so"))
			}
		}
	}
	return out
}

// skips lists the files that may skip a test, each with what the machine lacks.
// A skip anywhere else hides a test.
var skips = map[string]string{
	"internal/wire/eventloop/internals_test.go":    "the source of Go",
	"internal/wire/eventloop/pipe_linux_test.go":   "vmsplice, or large socket buffers",
	"internal/wire/tls_loops_test.go":              "epoll",
	"internal/wire/tls_records_test.go":            "instructions for AES",
	"cmd/weir/demo/demo_test.go":                   "a second loopback address",
	"bench/e2e/main_test.go":                       "a program that make deps installs; in CI its lack is a failure",
	"bench/e2e/compose_engine_test.go":             "no container engine, or one that cannot run a container",
	"bench/e2e/cachetests_test.go":                 "the cache tests of the web, an npm package",
	"bench/e2e/low_shaka_test.go":                  "Shaka, an npm package",
	"bench/e2e/release_test.go":                    "the repository's history, which a shallow clone or an archive lacks",
	"bench/e2e/steering_test.go":                   "a second address of loopback, which macOS has to be given",
	"bench/install/host_linux.go":                  "root, namespaces, cgroup2, or a program that make deps installs",
	"bench/kubernetes/main_test.go":                "the right to make namespaces, or a program that make deps installs; in CI its lack is a failure",
	"bench/trial/pair_test.go":                     "Linux, hls.js, or a program that make deps installs; in CI their lack is a failure",
	"bench/hosts/main_test.go":                     "network namespaces, which a container may not let be made, or nftables",
	"bench/manual/machine.go":                      "namespaces, which a container may not let be made; in CI their lack is a failure",
	"internal/encoder/ffmpeg/limits_linux_test.go": "a control group of its own for the test, or file attributes",
	"internal/disk/sync_linux_test.go":             "asynchronous syncs (io_submit), which a sandbox may forbid",
	"origin/internal/archive/world_test.go":        "a run without the race detector: make plain",
	"origin/internal/pair/world_test.go":           "a run without the race detector: make plain",
	"origin/slow_test.go":                          "a run without the race detector: make plain",
}

func noSilentSkips(t *tree) (out []string) {
	for _, f := range t.gos {
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				return true
			}
			sel, ok := call.Fun.(*ast.SelectorExpr)
			if ok && sel.Sel.Name == "Fuzz" {
				return false // within, a skip passes over one input
			}
			if !ok || !slices.Contains([]string{"Skip", "Skipf", "SkipNow"}, sel.Sel.Name) {
				return true
			}
			if x, ok := sel.X.(*ast.Ident); !ok || !slices.Contains([]string{"t", "b", "f", "tb", "rt"}, x.Name) {
				return true
			}
			switch {
			case len(call.Args) == 0:
				out = append(out, t.at(call.Pos(), "a skip says why"))
			case skips[f.path] == "":
				out = append(out, t.at(call.Pos(), "a skip that internal/lint does not know: what does the machine lack?"))
			}
			return true
		})
	}
	return out
}

// sockets are the calls that open, or stand for, a connection.
var sockets = map[string][]string{
	"net": {"Listen", "ListenTCP", "ListenUDP", "ListenPacket", "ListenUnix", "Dial", "DialTCP", "DialTimeout", "Dialer", "ListenConfig"},
	"net/http": {"Client", "Server", "Transport", "Get", "Post", "Head", "ListenAndServe", "Serve",
		"DefaultClient", "DefaultTransport", "DefaultServeMux", "Handle", "HandleFunc"},
}

func socketsAtTheRim(t *tree) (out []string) {
	for _, f := range t.gos {
		if f.test || slices.Contains([]string{"internal/wire", "internal/wire/wiretest", "internal/upstream", "internal/dns", "internal/blob/s3", "edge/cluster", "edge/cluster/internal/hostaddr"}, f.dir) ||
			strings.HasPrefix(f.dir, "cmd/") || strings.HasPrefix(f.dir, "bench") {
			continue
		}
		names := map[string][]string{} // by the local name of the import
		for _, imp := range f.syntax.Imports {
			p, _ := strconv.Unquote(imp.Path.Value)
			if list, ok := sockets[p]; ok {
				local := p[strings.LastIndex(p, "/")+1:]
				if imp.Name != nil {
					local = imp.Name.Name
				}
				names[local] = list
			}
		}
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			if x, ok := sel.X.(*ast.Ident); ok && slices.Contains(names[x.Name], sel.Sel.Name) {
				out = append(out, t.at(n.Pos(), "%s.%s: sockets live at the rim, in internal/wire, internal/upstream, internal/dns, internal/blob/s3, edge/cluster and cmd", x.Name, sel.Sel.Name))
			}
			return true
		})
	}
	return out
}

func noTodo(t *tree) (out []string) {
	for _, f := range t.gos {
		for _, g := range f.syntax.Comments {
			for _, c := range g.List {
				for _, word := range []string{"TO" + "DO", "FIX" + "ME", "XX" + "X:"} {
					if strings.Contains(c.Text, word) {
						out = append(out, t.at(c.Pos(), "%s: do it, or open an issue", word))
					}
				}
			}
		}
	}
	return out
}

// generatedSum is the last line of a generated file, for what stands before it.
const generatedSum = "\n// sha256 of the lines above: "

// releasedNames complains where the uses of a release's names were changed
// along with the names, as tools that rename do.
func releasedNames(t *tree) (out []string) {
	for _, f := range t.gos {
		if !strings.HasSuffix(f.path, "_released_test.go") {
			continue
		}
		text, sum, _ := strings.Cut(t.text(f.path), generatedSum)
		if sum != fmt.Sprintf("%x\n", sha256.Sum256([]byte(text))) {
			out = append(out, t.at(f.syntax.Package, "%s", "not as it was generated: take it back with git checkout, "+
				"and keep the released names in a compat.go of their package"))
		}
	}
	return out
}

// Programs outside use these names, and no tool renames them there.
func TestReleasedNamesStay(t *testing.T) { holds(t, releasedNames) }

// A newcomer reads one idea a file.
func TestFilesAreShort(t *testing.T) { holds(t, fileSizes) }

// A newcomer reads one package in a morning.
func TestPackagesAreSmall(t *testing.T) { holds(t, packageSizes) }

// go doc is the map of the house; two sentences for one room confuse.
func TestEachPackageHasOneComment(t *testing.T) { holds(t, packageComments) }

// What init does happens before anybody can say how.
func TestNothingHappensInInit(t *testing.T) { holds(t, noInit) }

// A skipped test looks like a passed one in the last line of a build.
func TestSkipsAreKnown(t *testing.T) { holds(t, noSilentSkips) }

// A whole cluster runs in one test under a fake clock only while sockets stay at the rim.
func TestSocketsStayAtTheRim(t *testing.T) { holds(t, socketsAtTheRim) }

// What is left for later stands in an issue, not in the code.
func TestNothingIsLeftForLater(t *testing.T) { holds(t, noTodo) }

func TestTheCodeRulesCanFail(t *testing.T) {
	complains(t, fileSizes, "split the file", "cache/x.go", "package cache\n"+strings.Repeat("\n", maxLines))
	var files []string
	for i := range maxFiles {
		files = append(files, fmt.Sprintf("cache/shelf/x%d.go", i), "package shelf")
	}
	content(t, packageSizes, append(files, "cache/shelf/x_test.go", "package shelf", "cache/shelf/x_darwin.go", "package shelf",
		"cache/shelf/other.go", "//go:build !linux\n\npackage shelf")...)
	complains(t, packageSizes, "make a second package", append(files, "cache/shelf/y.go", "package shelf")...)
	complains(t, packageComments, "0 package comments", "cache/x.go", "package cache")
	complains(t, packageComments, "2 package comments",
		"cache/x.go", "// Package cache x.\npackage cache", "cache/y.go", "// Package cache y.\npackage cache")
	complains(t, packageComments, "begins \"Package cache \"", "cache/x.go", "// This caches.\npackage cache")
	complains(t, noInit, "no init()", "cache/x.go", "package cache\nfunc init() {}")
	complains(t, noSilentSkips, "says why", "cache/x_test.go", "package cache\nfunc f() { t.SkipNow() }")
	complains(t, noSilentSkips, "does not know", "cache/x_test.go", "package cache\nfunc f() { t.Skip(`slow`) }")
	complains(t, socketsAtTheRim, "http.Get", "edge/x.go", "package edge\nimport \"net/http\"\nvar x = http.Get")
	complains(t, socketsAtTheRim, "n.Dial", "edge/x.go", "package edge\nimport n \"net\"\nvar x = n.Dial")
	complains(t, releasedNames, "git checkout", "x/a_released_test.go", "package x"+generatedSum+"00\n")
	complains(t, releasedNames, "git checkout", "x/a_released_test.go", "package x\n")
	content(t, releasedNames, "x/a_released_test.go", fmt.Sprintf("package x%s%x\n", generatedSum, sha256.Sum256([]byte("package x"))))
	complains(t, noTodo, "open an issue", "edge/x.go", "package edge\n// TO"+"DO: later")
	content(t, noSilentSkips, "cache/x_test.go", "package cache\nfunc g() { f.Fuzz(func(t *testing.T) { t.Skip(`long`) }) }")
	content(t, noInit, "cache/x.go", "package cache\ntype c int\nfunc (c) init() {}")
	content(t, socketsAtTheRim,
		"edge/x.go", "package edge\nimport \"net/http\"\nvar x = http.StatusOK",
		"cmd/weir/x.go", "package main\nimport \"net\"\nvar x = net.Listen")
}
