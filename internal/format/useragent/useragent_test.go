package useragent

import "testing"

func TestADeviceIsNamedByItsAppAndSystem(t *testing.T) {
	for agent, want := range map[string]string{
		"":                                 "An unknown app",
		"VLC/3.0.20 LibVLC/3.0.20":         "VLC/3.0.20",
		"IPTV Smarters Pro":                "IPTV Smarters Pro",
		"TiviMate/5.1 (Linux; Android 11)": "TiviMate/5.1 on Android",
		"Mozilla/5.0 (Windows NT 10.0) AppleWebKit/537.36 Chrome/130.0 Safari/537.36 Edg/130.0":                             "Edge on Windows",
		"Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) Version/18.0 Safari/604.1":                                  "Safari on an iPhone",
		"Mozilla/5.0 (SMART-TV; Linux; Tizen 6.0) AppleWebKit/537.36 TV Safari/537.36":                                      "A browser on a Samsung TV",
		"Mozilla/5.0 (X11; Linux x86_64; rv:130.0) Gecko/20100101 Firefox/130.0":                                            "Firefox on Linux",
		"Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/130.0 Safari/537.36": "Chrome on a Mac",
		"Mozilla/5.0 (Web0S; Linux/SmartTV) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/79.0 Safari/537.36 WebAppManager": "Chrome on an LG TV",
		"Dalvik/2.1.0 (Linux; U; Android 9; AFTMM Build/PS7233)":                                                            "Dalvik/2.1.0 on a Fire TV",
		"AppleCoreMedia/1.0.0.22A3354 (iPad; U; CPU OS 18_0 like Mac OS X; en_us)":                                          "AppleCoreMedia/1.0.0.22A3354 on an iPad",
		"ExoPlayerLib/2.19 (Linux;Android 13)":                                                                              "ExoPlayerLib/2.19 on Android",
		"Kodi/21.0 (Windows NT 10.0.19045; Win64; x64) App_Bitness/64":                                                      "Kodi/21.0 on Windows",
		"Mozilla/5.0 (X11; CrOS x86_64 14541.0.0) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/130.0 Safari/537.36":        "Chrome on ChromeOS",
		"Mozilla/5.0": "A browser",
	} {
		if got := Device(agent); got != want {
			t.Errorf("%q: %q, want %q", agent, got, want)
		}
	}
}

// Viewers choose the text, and operators list it.
func FuzzDevice(f *testing.F) {
	f.Add("Mozilla/5.0 (Linux; Android 9; AFTMM Build/PS7233) Chrome/79.0 Safari/537.36 [FBAN/x; +http://a]")
	f.Add("Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) Instagram 1.0 XiaoMi/MiuiBrowser/1")
	f.Fuzz(func(t *testing.T, agent string) {
		if Device(agent) == "" {
			t.Errorf("%q has no name", agent)
		}
	})
}

func TestADeviceIsOfOneKind(t *testing.T) {
	for agent, want := range map[string]Kind{
		"":                                     "",
		"curl/8.5.0":                           Other,
		"ExoPlayerLib/2.19 (Linux;Android 13)": Other,
		"TiviMate/5.1 (Linux; Android 11)":     IPTVApp,
		"Kodi/21.0 (Windows NT 10.0.19045; Win64; x64) App_Bitness/64":                            IPTVApp,
		"Dalvik/2.1.0 (Linux; U; Android 9; AFTMM Build/PS7233)":                                  TV,
		"Mozilla/5.0 (SMART-TV; Linux; Tizen 6.0) AppleWebKit/537.36 TV Safari/537.36":            TV,
		"AppleCoreMedia/1.0.0.22J357 (Apple TV; U; CPU OS 18_0 like Mac OS X; en_us)":             TV,
		"Mozilla/5.0 (iPad; CPU OS 18_0 like Mac OS X) Version/18.0 Mobile/15E148 Safari/604.1":   Tablet,
		"Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 Chrome/130.0 Safari/537.36":        Tablet,
		"Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 Chrome/130.0 Mobile Safari/537.36": Phone,
		"Mozilla/5.0 (X11; Linux x86_64; rv:130.0) Gecko/20100101 Firefox/130.0":                  Computer,
	} {
		if got := KindOf(agent); got != want {
			t.Errorf("%q: %q, want %q", agent, got, want)
		}
	}
}
