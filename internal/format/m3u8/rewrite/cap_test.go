package rewrite_test

import (
	"strings"
	"testing"

	"weir/internal/format/m3u8/rewrite"
	"weir/playlist"
)

const ladderOfThree = `#EXTM3U
#EXT-X-INDEPENDENT-SEGMENTS
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="en",URI="en/index.m3u8"
#EXT-X-STREAM-INF:BANDWIDTH=5000000,RESOLUTION=1920x1080,AUDIO="a"
hd/index.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=2000000,RESOLUTION=1280x720,AUDIO="a"

# a remark
sd/index.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=100000,CODECS="mp4a.40.2",AUDIO="a"
en/index.m3u8
#EXT-X-I-FRAME-STREAM-INF:BANDWIDTH=400000,RESOLUTION=1920x1080,URI="hd/iframes.m3u8"
#EXT-X-I-FRAME-STREAM-INF:BANDWIDTH=200000,RESOLUTION=1280x720,URI="sd/iframes.m3u8"
`

func TestCapLeavesOutWhatIsBetter(t *testing.T) {
	for _, c := range []struct {
		height    int
		bitrate   int64
		left, out int
		gone      string
	}{
		{0, 0, 3, 0, ""},
		{1080, 0, 3, 0, ""},
		{720, 0, 2, 2, "hd/"},
		{719, 0, 1, 4, "hd/ sd/"},
		{0, 2_000_000, 2, 2, "hd/"},
		{0, 99_999, 0, 5, "hd/ sd/ #EXT-X-STREAM-INF"},
	} {
		for _, eol := range []string{"\n", "\r\n"} {
			text := strings.ReplaceAll(ladderOfThree, "\n", eol)
			got, left, out, err := rewrite.Cap([]byte("x"), []byte(text), c.height, c.bitrate)
			if err != nil || left != c.left || out != c.out || got[0] != 'x' {
				t.Errorf("%+v: %d left, %d out, %v", c, left, out, err)
			}
			if c.out == 0 && string(got[1:]) != text {
				t.Errorf("%+v: changed: %q", c, got)
			}
			for gone := range strings.FieldsSeq(c.gone) {
				if strings.Contains(string(got), gone) {
					t.Errorf("%+v: %s is still there:\n%s", c, gone, got)
				}
			}
			if left > 0 {
				if m, err := playlist.ParseMultivariant(got[1:]); err != nil || len(m.Variants) != left {
					t.Errorf("%+v: %v in\n%s", c, err, got)
				}
			}
		}
	}
	media := "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\na.ts\n"
	if got, left, out, err := rewrite.Cap(nil, []byte(media), 1, 1); string(got) != media || left+out != 0 || err != nil {
		t.Errorf("a media playlist: %q, %d, %d, %v", got, left, out, err)
	}
}

func FuzzCap(f *testing.F) {
	f.Add(ladderOfThree, 720, int64(0))
	f.Add("#EXT-X-STREAM-INF:RESOLUTION=1x9999999999999999999\na", 1, int64(1))
	f.Fuzz(func(t *testing.T, text string, height int, bitrate int64) {
		got, left, out, err := rewrite.Cap(nil, []byte(text), height, bitrate)
		if err != nil {
			return
		}
		if len(got) > len(text) || out == 0 && string(got) != text {
			t.Errorf("%q becomes %q", text, got)
		}
		if _, left2, out2, err := rewrite.Cap(nil, got, height, bitrate); err != nil || left2 != left || out2 != 0 {
			t.Errorf("%q: again %d, %d, %v", got, left2, out2, err)
		}
	})
}
