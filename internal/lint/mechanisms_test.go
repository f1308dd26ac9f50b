package lint

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// ownMechanisms has the files that look like a private version of a shared mechanism, and are none.
var ownMechanisms = map[string]string{
	"origin/internal/redundancy/pair/codec.go": "one function writes and reads a record, whose end reads as zeros",
}

// sharedMechanisms complains of the usual signs of a private state file, varint reader or joiner of gzip.
func sharedMechanisms(t *tree) (out []string) {
	for _, f := range t.gos {
		if f.test || within(f.dir, "bench") || ownMechanisms[f.path] != "" {
			continue
		}
		for _, d := range f.syntax.Decls {
			marshals := false
			ast.Inspect(d, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.BasicLit:
					if strings.Contains(n.Value, `\x1f\x8b\x08`) && f.dir != "internal/format/gzipjoin" {
						out = append(out, t.at(n.Pos(), "a header of gzip: join parts by package gzipjoin"))
					}
				case *ast.CallExpr:
					switch name := types.ExprString(n.Fun); name {
					case "json.Marshal", "json.MarshalIndent":
						marshals = true
					case "disk.Replace", "disk.ReplaceShared", "os.WriteFile":
						if marshals {
							out = append(out, t.at(n.Pos(), "%s of JSON: use a disk.StateFile", name))
						}
					case "binary.Uvarint", "binary.Varint":
						if _, ofField := n.Args[0].(*ast.SelectorExpr); ofField && f.dir != "internal/format/varint" {
							out = append(out, t.at(n.Pos(), "%s of a field: use a varint.Reader", name))
						}
					}
				}
				return true
			})
		}
	}
	return out
}

// Copies of a mechanism come to differ in what they do with a crash or with bad input.
func TestSharedMechanismsHaveNoPrivateVersions(t *testing.T) { holds(t, sharedMechanisms) }

func TestTheRuleOfSharedMechanismsCanFail(t *testing.T) {
	f := func(want, body string) {
		t.Helper()
		complains(t, sharedMechanisms, want, "cache/x.go", "package cache\n"+body)
	}
	f("disk.StateFile", "func f() { text, _ := json.Marshal(v); disk.Replace(fs, name, text) }")
	f("varint.Reader", "func (r *reader) f() { binary.Uvarint(r.rest) }")
	f("gzipjoin", `const header = "\x1f\x8b\x08\x00"`)
	content(t, sharedMechanisms, "cache/x.go", "package cache\nfunc f() { json.Marshal(v); binary.Uvarint(b) }\nfunc g() { disk.Replace(fs, name, key) }")
}
