package config

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"testing"
)

// Records have whole sizes and publishers' rates, and only kbit/s or Mbit/s in a ladder.
func TestSizesAndBitRatesAreStoredInOneForm(t *testing.T) {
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

func TestBytesASecondMayBeWrittenAsABitRate(t *testing.T) {
	load := func(bandwidth string) (*Edge, error) {
		dir := write(t, "edge.yaml", "origins: [http://o:1]\nlimits: {min_send_rate: 64kbit/s}\noverload: {bandwidth: "+bandwidth+"}\n")
		c, _, err := LoadEdge(filepath.Join(dir, "edge.yaml"))
		return c, err
	}
	for typed, want := range map[string]Size{"10Gbit/s": 1250e6, "2.5 Mbps": 312500, "1150MB": 1150e6, "1.5GiB": 1536 * MiB, "1bit/s": 1} {
		if c, err := load(typed); err != nil {
			t.Errorf("%s: %v", typed, err)
		} else if c.Overload.Bandwidth != want || c.Limits.MinSendRate != 8000 {
			t.Errorf("%s is %s, and 64kbit/s is %s", typed, c.Overload.Bandwidth, c.Limits.MinSendRate)
		}
	}
	for _, typed := range []string{"1150M", "1000000", "8MBps", "10Gb", "9Tbit/s"} {
		if _, err := load(typed); err == nil {
			t.Errorf("%s is accepted", typed)
		}
	}
}
