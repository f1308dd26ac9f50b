package rewrite

import (
	"strings"
	"testing"
)

func TestDefineHandsAParameterDownByAVariable(t *testing.T) {
	in := "#EXTM3U\r\n#EXT-X-TARGETDURATION:2\n#EXT-X-VERSION:9\n#EXT-X-MAP:URI=\"i.mp4\"\n#EXTINF:2,\na.m4s?x=1\n#EXTINF:2,\nhttps://other.example/b.m4s\n"
	want := "x#EXTM3U\n#EXT-X-VERSION:11\n#EXT-X-DEFINE:QUERYPARAM=\"token\"\n#EXT-X-TARGETDURATION:2\n#EXT-X-MAP:URI=\"i.mp4?token={$token}\"\n" +
		"#EXTINF:2,\na.m4s?x=1&token={$token}\n#EXTINF:2,\nhttps://other.example/b.m4s\n"
	if got, ok := Define([]byte("x"), []byte(in), "token"); !ok || string(got) != want {
		t.Errorf("%v\n%s\nwant\n%s", ok, got, want)
	}
	if got, ok := Define(nil, []byte(strings.Replace(in, "VERSION:9", "VERSION:13", 1)), "token"); !ok || !strings.Contains(string(got), "VERSION:13\n") {
		t.Errorf("a newer one: %s", got)
	}
	for _, in := range []string{"", "a.ts\n", "#EXTM3U\n", "#EXTM3U\nhttps://other.example/b.m4s\n"} {
		if got, ok := Define([]byte("x"), []byte(in), "token"); ok || string(got) != "x" {
			t.Errorf("%q becomes %q", in, got)
		}
	}
}
