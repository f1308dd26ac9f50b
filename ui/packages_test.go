package ui

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

// A manifest is a package.json.
type manifest struct {
	Dependencies, DevDependencies map[string]string
}

func readManifest(t *testing.T, file string) (m manifest) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &m); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return m
}

// judges returns the manifests of the packages that only tests use.
func judges(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob("../bench/tier/*/judge*/package.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("found the judges %q: %v", files, err)
	}
	return files
}

// With a copy of their own, tests would pass with one version of a player while viewers receive another.
func TestNoJudgePinsALibraryThatTheAppShips(t *testing.T) {
	shipped := readManifest(t, "package.json").Dependencies
	for _, file := range judges(t) {
		judge := readManifest(t, file)
		for name := range shipped {
			if judge.Dependencies[name] != "" || judge.DevDependencies[name] != "" {
				t.Errorf("%s pins %s: take it from ui/node_modules", file, name)
			}
		}
	}
}
