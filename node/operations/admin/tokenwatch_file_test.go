package admin

import (
	"path/filepath"
	"testing"
)

// Without its notes, a new edge would miss a token that ends while it is stopped.
func TestTokensAreNotedBeforeTheStateDirectoryExists(t *testing.T) {
	file := filepath.Join(t.TempDir(), "edge", "viewers", "admin-tokens.json")
	first, next := NewTokenWatch(file), NewTokenWatch(file)
	first.known = map[string]string{"billing": "digest"}
	if err := first.file.Save(first.known); err != nil {
		t.Fatal(err)
	}
	if _, err := next.file.Load(&next.known); err != nil || next.known["billing"] != "digest" {
		t.Errorf("the next start knows %v: %v", next.known, err)
	}
}
