package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// No way to get the setting wrong leaves a channel in the clear without a word.
func TestAMistakeInEncryptionIsNamed(t *testing.T) {
	load := func(load func(string, ...Flag) (*Origin, Problems, error), entry string) string {
		_, warnings, err := load(filepath.Join(write(t, "origin.yaml", "channels: {news: {input: test, "+entry+" }}"), "origin.yaml"))
		return fmt.Sprint(warnings, err)
	}
	for entry, want := range map[string]string{"encryption: CBCS": "did you mean cbcs?", "encryption: AES128": "did you mean aes-128?",
		"encryption: true": "allowed are none, cbcs", "encryption: off": "allowed are none, cbcs", "encryption:": "has no value",
		"encrytion: cbcs": "did you mean channels.news.encryption?"} {
		if said := load(LoadOrigin, entry); !strings.Contains(said, want) {
			t.Errorf("%s: %s", entry, said)
		}
	}
	const warning = "does nothing in an encoder"
	if encoder, origin := load(LoadEncoder, "encryption: cbcs"), load(LoadOrigin, "encryption: cbcs"); !strings.Contains(encoder, warning) || strings.Contains(origin, warning) {
		t.Errorf("an encoder says %s, and an origin %s", encoder, origin)
	}
}
