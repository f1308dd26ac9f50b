// Command reference generates the OpenAPI documents and the manual's reference pages. Run it in the repository's root:
//
//	go run ./cmd/weir/reference
//
// The two APIs are described by the tables of operations in internal/protocol/api and internal/protocol/viewerapi and the comments of their
// types, and the config by the commented files in deploy. A test fails when a generated file is stale.
package main

import (
	"fmt"
	"os"
	"slices"
)

func main() {
	if err := write(); err != nil {
		fmt.Fprintln(os.Stderr, "reference:", err)
		os.Exit(1)
	}
}

func write() error {
	files, lacking, err := generate()
	if err != nil {
		return err
	}
	for name, text := range files {
		if err := os.WriteFile(name, text, 0o644); err != nil {
			return err
		}
	}
	for _, what := range lacking {
		fmt.Fprintln(os.Stderr, what, "needs a comment")
	}
	return nil
}

// generate returns the generated files by their paths, and the keys and fields that their sources do not explain.
func generate() (files map[string][]byte, lacking []string, err error) {
	roots := make([]key, len(configFiles))
	for i, f := range configFiles {
		if roots[i], err = readKeys(f); err != nil {
			return nil, nil, err
		}
	}
	codes, err := readCodes()
	if err != nil {
		return nil, nil, err
	}
	doc, err := describeAPI(roots[0], codes)
	if err != nil {
		return nil, nil, err
	}
	text, err := encodeAPI(doc)
	if err != nil {
		return nil, nil, err
	}
	viewerText, viewerFields, err := describeViewerAPI()
	if err != nil {
		return nil, nil, err
	}
	keys, fields, problems := configPage(roots), apiPage(doc), problemsPage(codes)
	return map[string][]byte{
		"internal/protocol/api/openapi.json":       text,
		"internal/protocol/viewerapi/openapi.json": viewerText,
		"docs/reference/config.md":                 []byte(keys.String()),
		"docs/reference/problems.md":               []byte(problems.String()),
		"docs/reference/secrets.md":                []byte(secretsPage().String()),
		"docs/reference/api-operations.md":         []byte(fields.String()),
		"docs/reference/viewer-api-operations.md":  []byte(viewerFields.String()),
	}, slices.Concat(keys.lacking, fields.lacking, problems.lacking, viewerFields.lacking), nil
}
