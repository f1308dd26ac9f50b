package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAnEncoderWarnsThatItPushesNoOutputs(t *testing.T) {
	file := filepath.Join(t.TempDir(), "encoder.yaml")
	if err := os.WriteFile(file, []byte("channels: {news: {outputs: 'udp://239.1.1.1:5000'}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, warnings, err := LoadEncoder(file); err != nil || !strings.Contains(warnings.Error(), "channels.news.outputs: does nothing") {
		t.Errorf("an encoder: %v, %v", warnings, err)
	}
	if _, warnings, err := LoadOrigin(file); err != nil || len(warnings) > 0 {
		t.Errorf("an origin: %v, %v", warnings, err)
	}
}
