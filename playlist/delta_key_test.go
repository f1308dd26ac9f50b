package playlist

import (
	"strings"
	"testing"
	"time"
)

// hls.js would take the segments of an update for clear, if their key were among the skipped tags.
func TestADeltaUpdateRepeatsTheKeyInForce(t *testing.T) {
	const key = "#EXT-X-KEY:METHOD=AES-128,URI=\"k\"\n"
	m, err := ParseMedia([]byte("#EXTM3U\n#EXT-X-TARGETDURATION:2\n" + key + strings.Repeat("#EXTINF:2,\ns.ts\n", 10)))
	if err != nil {
		t.Fatal(err)
	}
	d, ok := m.Delta(12*time.Second, false, nil, nil)
	if !ok {
		t.Fatal("nothing is skipped")
	}
	if _, after, _ := strings.Cut(string(d.Append(nil)), "#EXT-X-SKIP"); strings.Count(after, key) != 1 {
		t.Errorf("after the skipped segments:%s", after)
	}
}
