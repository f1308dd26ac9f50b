package muxed_test

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/format/mpegts/streamtest"
	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/output/playback"
	"weir/origin/internal/response"
	"weir/playlist"
)

// A storedFolder is a folder whose playlists viewers receive as they are, as those of a video.
type storedFolder struct{ *folder }

func (f storedFolder) Playlist(_ context.Context, file string) (hls.Text, media.Caching, error) {
	if !strings.HasSuffix(file, ".m3u8") {
		return nil, aMinute, nil
	}
	text, err := os.ReadFile(filepath.Join(f.dir, file))
	if err != nil {
		return nil, aMinute, response.NoFile(file, 0)
	}
	return response.NewPlaylist(text), aMinute, nil
}

func (f *folder) stored() web.Handler {
	return &playback.Mount{Renderings: f, Count: func(response.Kind, int, error) {},
		Find: func(_ context.Context, _, _, rest string) (media.Source, string, error) {
			return storedFolder{f}, rest, nil
		}}
}

// watchTS returns the multivariant playlist of MPEG-TS, and all segments of its first variant.
func watchTS(t *testing.T, h web.Handler) (*playlist.Multivariant, []byte) {
	t.Helper()
	_, text := get(t, h, progressive.Playlist)
	top, err := playlist.ParseMultivariant(text)
	if err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	_, text = get(t, h, top.Variants[0].URI)
	m, err := playlist.ParseMedia(text)
	if err != nil || !m.EndList {
		t.Fatalf("%v: %s", err, text)
	}
	var all []byte
	for _, s := range m.Segments {
		resp, p := get(t, h, path.Dir(top.Variants[0].URI)+"/"+s.URI)
		if resp.Status != http.StatusOK {
			t.Fatalf("%s: %d %s", s.URI, resp.Status, p)
		}
		all = append(all, p...)
	}
	return top, all
}

// Whatever the segments are, and however inexactly they are listed, viewers get all frames at their own times.
func TestEveryKindOfSegmentBecomesHLSInMPEGTS(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct{ options, streams string }{
		"two languages":           {h264 + " -map 1:a -map 1:a -c:a aac" + mp4 + apart + "␣a:1,agroup:x,language:fra,default:yes", "h264 aac,fra aac,deu "},
		"open GOPs":               {" -map 0:v -c:v libx265 -preset ultrafast -x265-params keyint=10:min-keyint=10:log-level=none -map 1:a -c:a ac3" + mp4 + together, "hevc ac3 "},
		"negative offsets":        {h264 + " -map 1:a -c:a aac -hls_segment_options movflags=+negative_cts_offsets" + mp4 + apart, "h264 aac,deu "},
		"MPEG-TS with MP3":        {h264 + " -map 1:a -c:a libmp3lame -b:a 64k" + together, "h264 mp3 "},
		"byte ranges":             {h264 + " -map 1:a -c:a aac -hls_flags single_file" + mp4 + apart, "h264 aac,deu "},
		"cuts between key frames": {h264 + " -g 15 -map 1:a -c:a aac -hls_flags split_by_time" + mp4 + together, "h264 aac "},
		"radio":                   {" -map 1:a -c:a aac -var_stream_map a:0" + mp4, "aac "},
	} {
		t.Run(name, func(t *testing.T) {
			_, p := watchTS(t, encode(t, c.options).stored())
			if v := streamtest.Judge(p); v.Faults != nil || v.Flagged > 0 {
				t.Errorf("%+v", v)
			}
			streams, times := play(t, p, "")
			video, audio := times[0], times[1]
			if streams != c.streams || len(video) != 40 && name != "radio" || audio[len(audio)-1]-audio[0] < 3900 {
				t.Fatalf("it has %q with %d frames of video, and audio from %d to %d ms", streams, len(video), audio[0], audio[len(audio)-1])
			}
			for i, at := range video {
				if off := at - 100*i - audio[0]; off < -50 || off > 50 || at-video[0] < 100*i-1 {
					t.Fatalf("frame %d is at %d ms, and the audio begins at %d", i, at, audio[0])
				}
			}
		})
	}
}

// Subtitles are those of the other form, so the video has to keep its times. Of two groups of audio it has the first.
func TestHLSInMPEGTSKeepsTheSubtitlesAndTheirTimes(t *testing.T) {
	f := encode(t, h264+" -bf 0 -map 1:a -map 1:a -c:a:0 aac -c:a:1 ac3 -output_ts_offset 1000"+apart+"␣a:1,agroup:y")
	f.edit(t, hls.Index, func(string) string {
		return `#EXTM3U
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="x",NAME="Stereo",LANGUAGE="de",URI="1/index.m3u8"
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="y",NAME="Surround",URI="2/index.m3u8"
#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID="s",NAME="German",URI="de/index.m3u8"
#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID="s",NAME="French",URI="fr.m3u8"
#EXT-X-STREAM-INF:BANDWIDTH=900000,CODECS="av01.0.00M.08,mp4a.40.2",AUDIO="x"
av1/index.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=320000,CODECS="avc1.64000b,mp4a.40.2",AUDIO="x",SUBTITLES="s"
0/index.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=640000,CODECS="avc1.64000b,ac-3",AUDIO="y",SUBTITLES="s"
0/index.m3u8
`
	})
	top, p := watchTS(t, f.stored())
	if v, r := top.Variants, top.Renditions; len(v) != 1 || v[0].Bandwidth != 490_000 || v[0].Audio != "" || v[0].Subtitles != "s" ||
		len(r) != 2 || r[0].URI != "de/index.m3u8" || r[1].URI != "fr.m3u8" {
		t.Errorf("the playlist is\n%s", top.Append(nil))
	}
	if streams, _ := play(t, p, ""); streams != "h264 aac,deu " {
		t.Errorf("the segments have %q", streams)
	}
	if err := os.WriteFile(filepath.Join(f.dir, "remuxed"), p, 0o600); err != nil {
		t.Fatal(err)
	}
	const first = "ffprobe -v error -select_streams v -read_intervals %+#1 -show_entries packet=pts -of csv=p=0 "
	if got, want := run(t, f.dir, first+"remuxed"), run(t, f.dir, first+"0/index0.ts"); got != want || want == "" {
		t.Errorf("the first frame is at %q, and is stored at %q", got, want)
	}
}

// Apps have the URL of MPEG-TS for every title, and it plays also where that cannot carry the media. A folder's own
// playlist of that name stays.
func TestATitleThatCannotBeMPEGTSRespondsWithItsIndex(t *testing.T) {
	opus := encode(t, h264+" -map 1:a -c:a libopus -strict -2"+mp4+together)
	opus.edit(t, hls.Index, func(string) string {
		return "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1,CODECS=\"avc1.64000b,Opus\"\n0/index.m3u8\n"
	})
	encrypted := encode(t, h264+" -map 1:a -c:a aac -hls_enc 1 -hls_enc_key 0123456789abcdef"+together)
	partly := encode(t, h264+" -map 1:a -c:a aac"+apart) // only the end of its audio is encrypted
	partly.edit(t, "1/index.m3u8", func(text string) string {
		return strings.Replace(text, "index2.ts\n", "index2.ts\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n", 1)
	})
	for _, f := range []*folder{opus, encrypted, partly} {
		_, want := get(t, f.stored(), hls.Index)
		if resp, got := get(t, f.stored(), progressive.Playlist); resp.Status != http.StatusOK || !bytes.Equal(got, want) {
			t.Errorf("%d\n%s", resp.Status, got)
		}
	}
	if resp, p := get(t, encrypted.stored(), "0/"+progressive.Playlist); resp.Status != http.StatusUnprocessableEntity {
		t.Errorf("a rendition that arrived encrypted: %d %s", resp.Status, p)
	}
	if err := os.WriteFile(filepath.Join(opus.dir, "0", progressive.Playlist), []byte("its own"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, p := get(t, opus.stored(), "0/"+progressive.Playlist); string(p) != "its own" {
		t.Errorf("the stored playlist has become\n%s", p)
	}
}
