package iptv

import (
	"strings"
	"testing"
)

func TestAListNamesItsEPG(t *testing.T) {
	f := func(header, want string) {
		t.Helper()
		all, _, err := Parse([]byte(header+"\r\n#EXTINF:-1,One\r\nhttp://h/1"), "")
		if got := strings.Join(Guides(all, []string{"http://known/e"}), " "); err != nil || got != want {
			t.Errorf("%s names %q, want %q: %v", header, got, want, err)
		}
	}
	f(`#EXTM3U`, "")
	f("\ufeff"+`#extm3u URL-TVG="http://a/e?ids=1,2, https://b/e,http://known/e,https://b/e"`, "http://a/e?ids=1,2 https://b/e")
	f(`#EXTM3U tvg-shift=1 x-tvg-url="http://a/e"`, "http://a/e")
	f(`#EXTM3U url-tvg="guide.xml"`, "")
}
