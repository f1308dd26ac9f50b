package useragent

import "testing"

func TestADeviceIsNamedByItsAppAndSystem(t *testing.T) {
	for agent, want := range map[string]string{
		"":                                 "An unknown app",
		"VLC/3.0.20 LibVLC/3.0.20":         "VLC/3.0.20",
		"IPTV Smarters Pro":                "IPTV Smarters Pro",
		"TiviMate/5.1 (Linux; Android 11)": "TiviMate/5.1 on Android",
		"Mozilla/5.0 (Windows NT 10.0) AppleWebKit/537.36 Chrome/130.0 Safari/537.36 Edg/130.0": "Edge on Windows",
		"Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) Version/18.0 Safari/604.1":      "Safari on an iPhone",
		"Mozilla/5.0 (SMART-TV; Linux; Tizen 6.0) AppleWebKit/537.36 TV Safari/537.36":          "A browser on a Samsung TV",
	} {
		if got := Device(agent); got != want {
			t.Errorf("%q: %q, want %q", agent, got, want)
		}
	}
}
