package origin

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/playlist"
)

const contentKey = "0123456789abcdef"

// decrypted is a segment as a player that got the key reads it.
func decrypted(t *testing.T, s *playlist.Segment, body string) []byte {
	t.Helper()
	if s.Key == nil || s.Key.Method != "AES-128" {
		t.Fatalf("%s: key %+v", s.URI, s.Key)
	}
	iv, err := hex.DecodeString(strings.TrimPrefix(strings.ToLower(s.Key.IV), "0x"))
	if err != nil || len(iv) != 16 || len(body)%16 != 0 {
		t.Fatalf("%s: IV %q, %d bytes: %v", s.URI, s.Key.IV, len(body), err)
	}
	block, err := aes.NewCipher([]byte(contentKey))
	if err != nil {
		t.Fatal(err)
	}
	p := []byte(body)
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(p, p)
	return p[:len(p)-int(p[len(p)-1])]
}

// An encoder that encrypts keeps its keys to itself: weir passes on where players get them. The
// initialization vector follows from the encoder's number of a segment where it says none, and
// ours is another.
func TestEncryptedMediaArePassedOn(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	info := filepath.Join(dir, "info")
	for name, text := range map[string]string{"key": contentKey, "info": "https://keys.example/1\n" + filepath.Join(dir, "key") + "\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	clip := ffmpeg(t, append(lavfi(24), "-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-start_number", "7", "-hls_key_info_file", info, "-hls_segment_filename", "x%d.ts", "index.m3u8")...)
	text := strings.Replace(read(t, clip, "index.m3u8"), "#EXT-X-ENDLIST\n", "", 1)
	onDisk(t, 83, Options{Defaults: Channel{Window: 12 * time.Second, DVR: time.Hour}}, func(m *machine) {
		began := time.Now()
		for i := range 12 {
			m.put(fmt.Sprintf("x%d.ts", 7+i), read(t, clip, fmt.Sprintf("x%d.ts", 7+i)))
			at := strings.Index(text, fmt.Sprintf("x%d.ts", 7+i))
			m.put("master.m3u8", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=300000,RESOLUTION=320x180,CODECS=\"avc1.64000c,mp4a.40.2\"\nindex.m3u8\n")
			m.put("index.m3u8", text[:at]+fmt.Sprintf("x%d.ts\n", 7+i))
			time.Sleep(2 * time.Second)
		}
		whole := func(what string, list *playlist.Media, least int) {
			t.Helper()
			if list == nil || len(list.Segments) < least {
				t.Fatalf("%s: %+v", what, list)
			}
			for i := range list.Segments {
				s := &list.Segments[i]
				name := s.URI[strings.LastIndexByte(s.URI, '/')+1:]
				if n := decodes(t, what+" "+s.URI, decrypted(t, s, m.get("/live/c/main/"+name).body)); n != 50 || s.Key.URI != "https://keys.example/1" || s.Discontinuity {
					t.Errorf("%s: %s has %d pictures, key at %s", what, s.URI, n, s.Key.URI)
				}
			}
		}
		whole("live", m.media("main"), 6)
		m.halt()
		m.again()
		whole("live after a restart", m.media("main"), 6)
		if v := m.get("/live/c/index.m3u8").body; !strings.Contains(v, `CODECS="avc1.64000c,mp4a.40.2",RESOLUTION=320x180`) {
			t.Errorf("what only the encoder can tell of the media is not told: %s", v)
		}
		list, err := playlist.ParseMedia([]byte(m.get("/live/c/" + at(began, began.Add(10*time.Second)) + "/main/index.m3u8").body))
		if err != nil {
			t.Fatal(err)
		}
		whole("what is on disk alone", list, 4)
	})
}

// Media whose samples are encrypted tell their times all the same, and every key format is
// passed on.
func TestKeysOfDRMSystemsArePassedOn(t *testing.T) {
	mp4 := ffmpeg(t, append(lavfi(8), "-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_type", "fmp4", "-hls_segment_filename", "x%d.m4s", "index.m3u8")...)
	const keys = `#EXT-X-KEY:METHOD=SAMPLE-AES,URI="skd://key-1",KEYFORMAT="com.apple.streamingkeydelivery",KEYFORMATVERSIONS="1"
#EXT-X-KEY:METHOD=SAMPLE-AES,URI="data:text/plain;base64,AAAA",KEYFORMAT="urn:uuid:edef8ba9-79d6-4ace-a3c8-27dcd51d21ed",KEYFORMATVERSIONS="1"
`
	underClock(t, Options{}, func(r *rig) {
		r.put("init.mp4", read(t, mp4, "init.mp4"))
		for i := range 4 {
			r.put(fmt.Sprintf("x%d.m4s", i), read(t, mp4, fmt.Sprintf("x%d.m4s", i)))
		}
		text := list(0, "map=init.mp4", "x0.m4s", "x1.m4s", "x2.m4s", "x3.m4s")
		r.put("index.m3u8", strings.Replace(text, "#EXT-X-MAP", keys+"#EXT-X-MAP", 1))
		time.Sleep(2 * time.Second)
		m := r.media("main")
		if len(m.Segments) != 4 || discontinuities(m) != 0 {
			t.Fatal(r.get("/live/c/main/index.m3u8").body)
		}
		for _, s := range m.Segments {
			if s.Key == nil || s.Key.URI != "skd://key-1" || s.Key.IV != "" || len(s.Key.Also) != 1 {
				t.Errorf("%s: %+v", s.URI, s.Key)
			}
		}
		if text := r.get("/live/c/main/index.m3u8").body; strings.Count(text, "#EXT-X-KEY") != 2 {
			t.Errorf("the keys stand once where they do not change:\n%s", text)
		}
		if v := r.get("/live/c/index.m3u8").body; !strings.Contains(v, `CODECS="avc1.`) {
			t.Error(v)
		}
	})
}

// A key beside the encoder's playlist is not beside ours.
func TestAKeyWithoutAFullURLIsRefused(t *testing.T) {
	r := newRig(t, Options{})
	err := r.refused("/ingest/c/index.m3u8", strings.Replace(list(0, "x0.ts"), "#EXTINF", "#EXT-X-KEY:METHOD=AES-128,URI=\"live.key\"\n#EXTINF", 1), 415)
	if err == nil || !strings.Contains(err.Error(), "-hls_enc_key_url") || !strings.Contains(err.Error(), "live.key") {
		t.Error(err)
	}
	r.close()
}
