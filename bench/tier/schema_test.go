package tier

import (
	"os"
	"strings"
	"testing"
)

func TestTheSchemaRefusesABrokenMPD(t *testing.T) {
	if os.Getenv(schemaKey) == "" {
		Unsupported(t, "only make test-schema has the schema of DASH")
	}
	const good = `<MPD xmlns="urn:mpeg:dash:schema:mpd:2011" profiles="urn:mpeg:dash:profile:isoff-live:2011" minBufferTime="PT2S"><Period/></MPD>`
	ValidMPD(t, []byte(good))
	if out, err := xmllint(t, []byte(strings.Replace(good, ` minBufferTime="PT2S"`, "", 1))); err == nil || !strings.Contains(string(out), "minBufferTime") {
		t.Errorf("an MPD without minBufferTime: %v, %s", err, out)
	}
}
