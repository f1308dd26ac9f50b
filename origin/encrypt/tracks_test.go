package encrypt_test

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/origin/internal/output/hls"
)

// stream is a channel with files by their names.
type stream struct {
	listed
	files folder
}

func (s stream) Open(ctx context.Context, _, name string) (media.File, error) {
	return s.files.Open(ctx, "", name)
}

// Origins begin with different segments of a timeline, and agree on its key whatever those tell.
func TestAnySegmentOfMPEGTSLeadsToTheSameKey(t *testing.T) {
	video, err := bench.NewSource("hi")
	if err != nil {
		t.Fatal(err)
	}
	whole := string(video.TS(0, 1))
	sizeless := strings.ReplaceAll(whole, "\x00\x00\x01\x67", "\x00\x00\x01\x6c")
	segment := func(n uint64) media.Segment { return media.Segment{Number: n, Epoch: "e", Ext: ".ts"} }
	for name, c := range map[string]struct {
		files folder
		edge  *media.Live
	}{
		"it states no size": {files: folder{"e-5.ts": sizeless, "e-6.ts": sizeless, "e-7.ts": whole}},
		"it is damaged":     {files: folder{"e-5.ts": "damaged", "e-4.ts": whole}},
		"it is lost":        {files: folder{"e-6.ts": whole}},
		"it has only parts": {folder{"e-6.p0.ts": whole}, &media.Live{Open: new(segment(6)), OpenParts: []media.Part{{Name: "e-6.p0.ts"}}}},
	} {
		src := stream{listed{tracks: map[string]*media.Listing{"v": {Segments: media.Slice{segment(5)}, Live: c.edge}}}, c.files}
		l, _, err := protect(t, media.AES128, "/live/c", src).List(t.Context(), "v", media.Query{})
		if err != nil || !strings.Contains(l.MarkAt(5), media.KeyID{'S', 'D'}.String()[:4]) {
			t.Errorf("%s: the key is not that of SD: %v", name, err)
		}
	}
	// An edge may request a video's segment from another origin than its playlist.
	f := folder{"v.m3u8": "#EXTINF:2,\n0.ts\n#EXTINF:2,\n1.ts\n", "0.ts": whole, "1.ts": sizeless}
	name := segments(t, protect(t, media.AES128, "/vod/v/1", f), "v.m3u8")[1].Name()
	if _, err := protect(t, media.AES128, "/vod/v/1", f).Open(t.Context(), "v.m3u8", name); err != nil {
		t.Error(err)
	}
}

// Where keys change between the starts of a segment's audio and its video, each playlist names the key of each segment.
func TestTracksThatChangeKeysASegmentApart(t *testing.T) {
	change := time.Unix(60, 0).Add(time.Time{}.Sub(new(media.Segment).KeyDate()))
	init := &media.Init{Location: media.Location{Name: "init-a.mp4"}, Tracks: []cmaf.Track{{Kind: cmaf.Audio, Codec: "mp4a.40.2"}}}
	for off, first := range map[time.Duration]int{0: 1, -time.Nanosecond: 2} {
		var list media.Slice
		for n := range 3 {
			list = append(list, media.Segment{Number: uint64(n), Epoch: "e", Ext: ".m4s", Init: init, Date: change.Add(off + time.Duration(n-1)*2*time.Second)})
		}
		l, _, err := protect(t, media.CBCS, "/live/c", listed{tracks: map[string]*media.Listing{"t": {Segments: list}}}).List(t.Context(), "t", media.Query{})
		if err != nil {
			t.Fatal(err)
		}
		m := hls.Media(l)
		for i, s := range m.Segments {
			_, _, id := media.CutMark(s.URI)
			if changed := i > 0 && s.Key != m.Segments[i-1].Key; changed != (i == first) || s.Discontinuity || !strings.Contains(s.Map.URI, id.String()) ||
				i > 0 && list[i].StartsRun(&list[i-1], time.Minute) != changed || bytes.HasPrefix(id[:], []byte("AUDIO1")) != (i >= first) {
				t.Errorf("segment %d, %v from the change:\n%s", i, off, m.Append(nil))
			}
		}
	}
}
