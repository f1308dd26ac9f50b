package config

import (
	"encoding/json"
	"fmt"
	"testing"
)

// A node of 1.1 reads the records during an upgrade. It takes whole sizes and publishers' rates, and only kbit/s or Mbit/s
// in a ladder.
func TestSizesAndBitRatesAreStoredAsTheLastReleaseReadsThem(t *testing.T) {
	f := func(got any, err error, want string) {
		t.Helper()
		if err != nil || fmt.Sprint(got) != want {
			t.Errorf("%v (%v), want %s", got, err, want)
		}
	}
	size, err := ParseSetting("store.max", "1.5GiB", nil)
	f(size, err, "1536MiB")
	rungs, err := ParseSetting("vod.ladder", "720p:2.5Mbps,360p:0.8Mbit/s,240p:300001bit/s", nil)
	f(rungs, err, "[720p:2500kbit/s 360p:0.8Mbit/s 240p:300.001kbit/s]")
	for typed, want := range map[string]string{"2.5Mbit/s": "2500kbit/s", "64.6k": "65kbit/s"} {
		p, _, err := IssuedPublisher("studio", []string{"*"}, map[string]string{"rate": typed, "max_upload": "1.5MiB"})
		f(p.Limits(), err, "map[max_upload:1536KiB rate:"+want+"]")
	}

	text := []byte(`{"input": "test", "dvr_max": "1.5GiB", "ladder": [{"720p": "2.5M"}, "360p"]}`)
	var own map[string]any
	if err := json.Unmarshal(text, &own); err != nil {
		t.Fatal(err)
	}
	c, _, err := ReadChannel(text, DefaultOrigin().Channels.Defaults, nil)
	c.Normalize(own)
	f(own, err, "map[dvr_max:1536MiB input:test ladder:[720p:2500kbit/s 360p]]")
}
