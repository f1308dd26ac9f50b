package hls

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

const storedMedia = `#EXTM3U
#EXT-X-TARGETDURATION:2
#EXT-X-MEDIA-SEQUENCE:7
#EXT-X-DISCONTINUITY-SEQUENCE:3
#EXT-X-MAP:URI="all.mp4",BYTERANGE="10@0"
#EXT-X-PROGRAM-DATE-TIME:2026-12-26T12:00:00Z
#EXTINF:2,
#EXT-X-BYTERANGE:20@10
all.mp4
#EXTINF:1.5,
#EXT-X-BYTERANGE:30
all.mp4
#EXT-X-GAP
#EXTINF:2,
https://example.com/none
#EXT-X-DISCONTINUITY
#EXT-X-KEY:METHOD=AES-128,URI="key"
#EXTINF:2,
../b/a%20b.m4s?x=1
#EXT-X-ENDLIST
`

const storedMultivariant = `#EXTM3U
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="in the variants"
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="apart",URI="a/en%20us.m3u8"
#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO="a"
./v/1/index.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=2,AUDIO="a"
x.m3u8/index.m3u8
`

// Names are those of files, relative to the track's directory, and segments keep their numbers, periods, dates and keys.
func TestStoredPlaylistsBecomeTheModel(t *testing.T) {
	l, err := ParseListing("v/low.m3u8", []byte(storedMedia))
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	for s := range l.Segments.All() {
		fmt.Fprintln(&got, s.Number, s.Timeline, s.Date.Format("04:05.0"), s.Name(), s.Location, s.Init.Location, s.Gap, s.Tags.FullyEncrypted())
	}
	const want = `7 3 00:00.0 ../all.mp4 &{../all.mp4 10 20} {../all.mp4 0 10} false false
8 3 00:02.0 ../all.mp4 &{../all.mp4 30 30} {../all.mp4 0 10} false false
9 3 00:03.5 gap-9 <nil> {../all.mp4 0 10} true false
10 4 00:00.0 ../../b/a b.m4s &{../../b/a b.m4s 0 0} {../all.mp4 0 10} false true
`
	if got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
	p, err := ParsePresentation([]byte(storedMultivariant))
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"a/en us.m3u8", "v/1", "x.m3u8/index.m3u8"}; !slices.Equal(p.Tracks(), want) {
		t.Errorf("tracks %q, want %q", p.Tracks(), want)
	}
}

func TestStoredPlaylistsNameOnlyFilesOfTheirFolder(t *testing.T) {
	for _, uri := range []string{"https://example.com/a", "/a", "%zz"} {
		_, inMedia := ParseListing("v", []byte(strings.Replace(storedMedia, "\nall.mp4", "\n"+uri, 1)))
		_, inMultivariant := ParsePresentation([]byte(strings.Replace(storedMultivariant, "./v/1/index.m3u8", uri, 1)))
		for _, err := range []error{inMedia, inMultivariant} {
			if _, ok := err.(ParseError); !ok {
				t.Errorf("%s: %v", uri, err)
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(storedMedia))
	f.Add([]byte(storedMultivariant))
	f.Fuzz(func(_ *testing.T, text []byte) {
		if p, err := ParsePresentation(text); err == nil {
			Multivariant(p, Index)
		}
		if l, err := ParseListing("v", text); err == nil {
			Media(l)
		}
	})
}
