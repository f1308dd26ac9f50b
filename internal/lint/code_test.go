package lint

import (
	"go/ast"
	"slices"
	"strconv"
	"strings"
	"testing"
)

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

// sockets are the calls that open, or stand for, a connection.
var sockets = map[string][]string{
	"net": {"Listen", "ListenTCP", "ListenUDP", "ListenPacket", "ListenUnix", "Dial", "DialTCP", "DialTimeout", "Dialer", "ListenConfig"},
	"net/http": {"Client", "Server", "Transport", "Get", "Post", "Head", "ListenAndServe", "Serve",
		"DefaultClient", "DefaultTransport", "DefaultServeMux", "Handle", "HandleFunc"},
}

// rim lists the packages and files that may have sockets, besides cmd, node and bench.
var rim = []string{
	"internal/transport/wire", "internal/transport/wire/wiretest", "internal/transport/upstream", "internal/transport/dns", "internal/storage/blob/s3", "internal/protocol/api/client.go",
	"edge/cluster", "internal/transport/hostaddr", "internal/storage/records/copyserver.go", "internal/storage/records/copyknock.go",
	"encoder/input/client.go", "encoder/input/confined.go", "encoder/input/gateway.go", "encoder/input/ipv6.go", "encoder/reading_pointer.go",
	"encoder/relay", "origin/jobs/worker.go", "origin/restream/datagrams.go", "origin/restream/rtmpconn.go",
}

func socketsAtTheRim(t *tree) (out []string) {
	for _, f := range t.gos {
		if f.test || slices.Contains(rim, f.dir) || slices.Contains(rim, f.path) || within(f.dir, "cmd") || within(f.dir, "node") || within(f.dir, "bench") {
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
				out = append(out, t.at(n.Pos(), "%s.%s: sockets live at the rim, in cmd, in node and in %s", x.Name, sel.Sel.Name, strings.Join(rim, ", ")))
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

// go doc is the map of the house; two sentences for one room confuse.
func TestEachPackageHasOneComment(t *testing.T) { holds(t, packageComments) }

// What init does happens before anybody can say how.
func TestNothingHappensInInit(t *testing.T) { holds(t, noInit) }

// A whole cluster runs in one test under a fake clock only while sockets stay at the rim.
func TestSocketsStayAtTheRim(t *testing.T) { holds(t, socketsAtTheRim) }

// What is left for later stands in an issue, not in the code.
func TestNothingIsLeftForLater(t *testing.T) { holds(t, noTodo) }

func TestTheCodeRulesCanFail(t *testing.T) {
	complains(t, packageComments, "0 package comments", "cache/x.go", "package cache")
	complains(t, packageComments, "2 package comments",
		"cache/x.go", "// Package cache x.\npackage cache", "cache/y.go", "// Package cache y.\npackage cache")
	complains(t, packageComments, "begins \"Package cache \"", "cache/x.go", "// This caches.\npackage cache")
	complains(t, noInit, "no init()", "cache/x.go", "package cache\nfunc init() {}")
	complains(t, socketsAtTheRim, "http.Get", "edge/x.go", "package edge\nimport \"net/http\"\nvar x = http.Get")
	complains(t, socketsAtTheRim, "n.Dial", "edge/x.go", "package edge\nimport n \"net\"\nvar x = n.Dial")
	complains(t, noTodo, "open an issue", "edge/x.go", "package edge\n// TO"+"DO: later")
	content(t, noInit, "cache/x.go", "package cache\ntype c int\nfunc (c) init() {}")
	content(t, socketsAtTheRim,
		"edge/x.go", "package edge\nimport \"net/http\"\nvar x = http.StatusOK",
		"cmd/weir/x.go", "package main\nimport \"net\"\nvar x = net.Listen")
}
