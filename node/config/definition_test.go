package config

import (
	"strings"
	"testing"
)

// name and cache are keys of nodes too, but an operator who runs weir channel set has not mixed up two files.
func TestAnUnknownKeyOfAChannelBlamesNoFile(t *testing.T) {
	for key, want := range map[string]string{"name": "set title", "cache": "unknown key"} {
		_, _, err := ReadChannel([]byte("{input: test, "+key+": a}"), DefaultOrigin().Channels.Defaults, nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", key, err, want)
		}
	}
}
