package encrypt_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"testing"
	"time"

	"weir/bench"
	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/encrypt"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
)

// keys differ by track type, and change at each minute.
type keys struct{}

func (keys) InUse(_ context.Context, _ string, scheme media.Scheme, kind media.TrackType, date time.Time) (*media.Key, time.Time, error) {
	key := &media.Key{Protection: media.Protection{Scheme: scheme}}
	copy(key.KeyID[:], fmt.Sprint(kind, date.Minute()))
	return key, date.Truncate(time.Minute).Add(time.Minute), nil
}

func (k keys) ByID(ctx context.Context, title string, scheme media.Scheme, kind media.TrackType, _ media.KeyID) (*media.Key, error) {
	key, _, err := k.InUse(ctx, title, scheme, kind, time.Time{})
	return key, err
}

// A folder has files by their paths.
type folder map[string]string

func (folder) Playlist(context.Context, string) (hls.Text, media.Caching, error) {
	return nil, media.Caching{}, nil
}

func (folder) Describe(context.Context) (*media.Presentation, media.Caching, error) {
	return &media.Presentation{Variants: []media.Variant{{Track: "ts.m3u8"}}}, media.Caching{}, nil
}

func (f folder) List(_ context.Context, track string, _ media.Query) (*media.Listing, media.Caching, error) {
	l, err := hls.ParseListing(track, []byte("#EXTM3U\n#EXT-X-TARGETDURATION:2\n"+f[hls.PathOf(track)]+"#EXT-X-ENDLIST\n"))
	return l, media.Caching{}, err
}

func (f folder) Open(_ context.Context, track, name string) (media.File, error) {
	data, ok := f[path.Join(track, name)]
	if !ok {
		return media.File{}, response.NoFile(name, time.Second)
	}
	return media.File{Body: web.String(data)}, nil
}

func encrypter(scheme media.Scheme) *encrypt.Encrypter {
	return encrypt.New(func(context.Context, string) (media.Scheme, error) { return scheme, nil }, keys{}, nil)
}

func protect(t *testing.T, scheme media.Scheme, title string, src media.Source) media.Selection {
	t.Helper()
	sel, err := encrypter(scheme).Protect(t.Context(), media.Selection{Source: src, Whole: src, Title: title})
	if err != nil {
		t.Fatal(err)
	}
	return sel
}

func segments(t *testing.T, src media.Source, track string) []media.Segment {
	t.Helper()
	l, _, err := src.List(t.Context(), track, media.Query{})
	if err != nil {
		t.Fatal(track, err)
	}
	return slices.Collect(l.Segments.All())
}

// Subtitles and pictures stay clear, and no media pass for them. Each track has the key of what its bytes are.
func TestWhatStaysClearOfAFolder(t *testing.T) {
	video, err := bench.NewSource("hi")
	if err != nil {
		t.Fatal(err)
	}
	audio, _ := bench.NewSource("sound")
	text, _ := cmaf.WriteTextInit(1000)
	init, chunk := video.Init(), video.MP4(0, 1)
	hd := bytes.Replace(bytes.Replace(init, []byte("\x00\x60\x00\x36"), []byte("\x05\x00\x02\xd0"), 1), []byte("avcC"), []byte("free"), 1)
	f := folder{
		"v.m3u8":  fmt.Sprintf("#EXT-X-MAP:URI=\"all.jpg\",BYTERANGE=\"%d@0\"\n#EXTINF:2,\n#EXT-X-BYTERANGE:%d@%[1]d\nall.jpg\n", len(init), len(chunk)),
		"all.jpg": string(init) + string(chunk), "all.m3u8": "#EXT-X-MAP:URI=\"all.jpg\"\n#EXTINF:2,\nhd.vtt\n",
		"hd.m3u8": "#EXT-X-MAP:URI=\"hd.mp4\"\n#EXTINF:2,\nhd.vtt\n", "hd.mp4": string(hd), "hd.vtt": string(chunk),
		"ts.m3u8": "#EXTINF:2,\n0.ts\n", "0.ts": string(video.TS(0, 1)),
		"a.m3u8": "#EXTINF:2,\na.ts\n", "a.ts": string(audio.TS(0, 1)),
		"fake.m3u8": "#EXTINF:2,\nts.vtt\n", "ts.vtt": string(video.TS(0, 1)),
		"vtt.m3u8": "#EXTINF:2,\nen.VTT\n", "en.VTT": "\ufeffWEBVTT\r\n",
		"wvtt.m3u8": "#EXT-X-MAP:URI=\"t.mp4\"\n#EXTINF:2,\nt.m4s\n", "t.mp4": string(text), "t.m4s": "cues",
		"poster.jpg": "\xff\xd8\xff\xe0", "chapters.json": "[]",
	}
	sel := protect(t, media.AES128, "/vod/v/1", f)
	status := func(track, name string) int {
		if _, err := sel.Open(t.Context(), track, name); err != nil {
			return web.StatusOf(err)
		}
		return http.StatusOK
	}
	for track, kind := range map[string]media.TrackType{"v.m3u8": media.SD, "hd.m3u8": media.HD, "ts.m3u8": media.SD, "a.m3u8": media.AudioTrack} {
		s := segments(t, sel, track)[0]
		clear, _, _ := media.CutMark(s.Name())
		if !bytes.HasPrefix(s.Protection.KeyID[:], []byte(kind)) || status(track, clear) != http.StatusForbidden {
			t.Errorf("%s has the key %q, and its clear name the status %d", track, s.Protection.KeyID[:], status(track, clear))
		}
		for _, other := range []media.TrackType{media.AudioTrack, media.SD, media.HD, media.UHD} {
			key, _ := keys{}.ByID(t.Context(), "", media.AES128, other, media.KeyID{})
			if got := status(track, "s-0"+key.Mark()+path.Ext(clear)); (got == http.StatusOK) != (other == kind) {
				t.Errorf("%s with the key of %s: %d", track, other, got)
			}
		}
	}
	for _, track := range []string{"vtt.m3u8", "wvtt.m3u8"} {
		if s := segments(t, sel, track)[0]; s.Protection != nil || status(track, s.Name()) != http.StatusOK || s.Init != nil && status(track, s.Init.Name) != http.StatusOK {
			t.Errorf("%s lists %+v", track, s)
		}
	}
	if got, err := media.Read(t.Context(), sel, "all.m3u8", segments(t, sel, "all.m3u8")[0].Init.Location); !bytes.Equal(got, init) {
		t.Errorf("a clear init segment has %d bytes, and %d without its samples: %v", len(got), len(init), err)
	}
	for name := range f {
		if got, clear := status("", name), slices.Contains([]string{"en.VTT", "poster.jpg", "chapters.json"}, name); (got == http.StatusOK) != clear {
			t.Errorf("%s: %d", name, got)
		}
	}
	if err := encrypter(media.CENC).Check(t.Context(), "/vod/v", f); web.ReasonOf(err) != "cannot_encrypt" {
		t.Errorf("MPEG-TS under cenc: %v", err)
	}
}

// listed is a channel with one listing for each track.
type listed struct {
	media.Absent
	tracks map[string]*media.Listing
}

func (l listed) List(_ context.Context, track string, _ media.Query) (*media.Listing, media.Caching, error) {
	return l.tracks[track], media.Caching{}, nil
}

func TestAudioChangesKeysWithItsVideo(t *testing.T) {
	src := listed{tracks: map[string]*media.Listing{}}
	for track, off := range map[string]time.Duration{"video": 0, "early": -21 * time.Millisecond, "late": 21 * time.Millisecond} {
		var list media.Slice
		init := &media.Init{Location: media.Location{Name: "init-a.mp4"}, Tracks: []cmaf.Track{{Kind: cmaf.Audio, Codec: "mp4a.40.2"}}}
		for n := range 3 {
			list = append(list, media.Segment{Number: uint64(n), Epoch: "e", Ext: ".m4s", Init: init, Date: time.Unix(int64(58+2*n), 0).Add(off)})
		}
		src.tracks[track] = &media.Listing{Segments: list}
		s := segments(t, protect(t, media.CBCS, "/live/c", src), track)
		if s[0].Protection == s[1].Protection || s[1].Protection != s[2].Protection || s[0].Init.Name == s[1].Init.Name || !list[1].StartsRun(&list[0], time.Minute) {
			t.Errorf("%s does not change its key at the second segment: %+v", track, s)
		}
	}
}

// described is a folder with a presentation.
type described struct {
	folder
	variants []media.Variant
}

func (d described) Describe(context.Context) (*media.Presentation, media.Caching, error) {
	return &media.Presentation{Variants: d.variants}, media.Caching{}, nil
}

// Apple's players show these frames while a viewer seeks in a video.
func TestAFolderKeepsItsIFramePlaylists(t *testing.T) {
	video, err := bench.NewSource("hi")
	if err != nil {
		t.Fatal(err)
	}
	const list = "#EXT-X-MAP:URI=\"init.mp4\"\n#EXTINF:2,\n0.m4s\n"
	framed := media.Variant{Track: "v.m3u8", KeyFrameBandwidth: 9000, Codecs: "avc1.42c00a,mp4a.40.2"}
	sel := protect(t, media.CBCS, "/vod/v/1", described{
		folder{"v.m3u8": list, "other.m3u8": list, "init.mp4": string(video.Init()), "0.m4s": string(video.MP4(0, 1))},
		[]media.Variant{framed, framed, {Track: "other.m3u8"}},
	})
	p, _, err := sel.Describe(t.Context())
	if err != nil || !slices.Equal(p.KeyFrames, []media.Variant{{Track: "v.m3u8", Bandwidth: 9000, Codecs: "avc1.42c00a"}}) {
		t.Fatalf("%+v, %v", p, err)
	}
	if _, _, err := sel.Source.(media.Seekable).KeyFrames("other.m3u8"); web.StatusOf(err) != http.StatusNotFound {
		t.Errorf("a track without I-frames: %v", err)
	}
	l, _, err := sel.Source.(media.Seekable).KeyFrames("v.m3u8")
	if err != nil || !l.KeyFrames || !l.Ended {
		t.Fatalf("%+v, %v", l, err)
	}
	read := func(s media.Segment) []byte {
		data, err := media.Read(t.Context(), sel, "v.m3u8", s.Where())
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	frame, whole := read(slices.Collect(l.Segments.All())[0]), read(segments(t, sel, "v.m3u8")[0])
	if len(frame) == len(whole) || !bytes.HasPrefix(whole, frame) || !bytes.Contains(frame, []byte("senc")) {
		t.Errorf("the frame has %d of the segment's %d bytes, or others", len(frame), len(whole))
	}
}
