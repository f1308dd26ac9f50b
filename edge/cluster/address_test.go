package cluster

import (
	"strings"
	"testing"
)

// memberlist panics at more than 512 bytes, for which only the longest Public has room.
func TestTheLongestAddressTravelsInThePlaceOfPublic(t *testing.T) {
	m := meta{weight: 1, peer: ":1", used: 70, address: Address{Host: strings.Repeat("a", MaxHost), HTTP: 80, HTTPS: 8443, Named: true}}
	b := m.append(nil)
	if got, err := parseMeta(b); err != nil || got != m {
		t.Errorf("%+v, %v", got, err)
	}
	if longest := (meta{weight: 1, peer: ":1", public: strings.Repeat("a", maxPublic)}).append(nil); len(b) > len(longest) {
		t.Errorf("it takes %d bytes, and Public %d", len(b), len(longest))
	}
	m.address.Host = "e2.example@stranger.example"
	if got, _ := parseMeta(m.append(nil)); got.address.Host != "" {
		t.Errorf("it accepts %+v", got.address)
	}
}
