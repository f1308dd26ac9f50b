package main

import (
	"bytes"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"weir/internal/protocol/api"
	"weir/internal/protocol/viewerapi"
)

// The page's types and the manual would describe an API or a config that the nodes do not have.
func TestTheGeneratedFilesAreCurrent(t *testing.T) {
	t.Chdir("../../..")
	files, lacking, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	for _, what := range lacking {
		t.Errorf("%s needs a comment", what)
	}
	for name, want := range files {
		if got, err := os.ReadFile(name); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is stale (%v): run go run ./cmd/weir/reference", name, err)
		}
	}
}

// Operators generate clients from the document with tools of their own.
func TestTheDocumentIsValidOpenAPI(t *testing.T) {
	for _, text := range []string{api.OpenAPI, viewerapi.OpenAPI} {
		doc, err := openapi3.NewLoader().LoadFromData([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if err := doc.Validate(t.Context(), openapi3.EnableSchemaFormatValidation()); err != nil || !doc.IsOpenAPI31OrLater() {
			t.Errorf("%s in OpenAPI %s: %v", doc.Info.Title, doc.OpenAPI, err)
		}
	}
}

// Scripts are built on reasons, also on those that appear only when something is wrong.
func TestEachReasonOfTheSourceIsDocumented(t *testing.T) {
	root := os.DirFS("../../..")
	f := func(dir string, pattern *regexp.Regexp) {
		t.Helper()
		n := 0
		err := fs.WalkDir(root, dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(root, name)
			for _, found := range pattern.FindAllStringSubmatch(string(text), -1) {
				n++
				if !slices.ContainsFunc(api.Reasons(), func(r api.Reason) bool { return r.Name == found[1] }) {
					t.Errorf("%s has the reason %s, and api.Reasons does not", name, found[1])
				}
			}
			return err
		})
		if err != nil || n == 0 {
			t.Fatalf("%s: %d matches of %s: %v", dir, n, pattern, err)
		}
	}
	for _, dir := range []string{"node", "internal/protocol/api", "origin/jobs", "origin/catalog", "edge"} {
		f(dir, regexp.MustCompile(`Errorf\(http\.Status\w+, "(\w+)",`))
	}
	f("origin/internal/channel/daterange", regexp.MustCompile(`Reason\w+ += "(\w+)"`))
}
