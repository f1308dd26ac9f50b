package lowlatency

import "testing"

func TestPartsAndBlockingReloadsAreLowLatency(t *testing.T) {
	f := func(path, query string, want bool) {
		t.Helper()
		if got := IsRequest(path, query); got != want {
			t.Errorf("%s?%s: %v", path, query, got)
		}
	}
	f("/live/tv/v/n0p8-17.p3.m4s", "", true)
	f("/live/tv/v/index.m3u8", "_HLS_msn=17&_HLS_part=3", true)
	f("/live/tv/v/index.m3u8", "token=a&_HLS_msn=17", true)
	f("/live/tv/v/index.m3u8", "_HLS_skip=YES", false)
	f("/live/tv/v/steady.m3u8", "_HLS_msn=17", false)
	f("/live/tv/v/ts.m3u8", "_HLS_msn=17", false)
	f("/live/tv/v/n0p8-17.m4s", "", false)
	f("/live/tv.p3/v/17.m4s", "", false)
	f("/logos/tv.png", "", false)
	f("/a.p", "", false)
	f("*", "", false)
}
