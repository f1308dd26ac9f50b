package origin

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/origin/internal/input/publishers"
)

// An encoder lists the URL that it pushes to, in any form and in any place of a playlist or an MPD. Its stream key is then
// in no response, log, status or playlist for viewers.
func TestNoKeyOfAPushedPlaylistIsShown(t *testing.T) {
	tier.Long(t)
	issued, digest := publishers.Issue()
	const short, long, other = "s3cr~t-9", "a.key-of_more~than16", "another-origins-key"
	keys := func() []Publisher {
		return []Publisher{{Name: "a", Secret: short}, {Name: "b", Secret: long}, {Name: "c", Digest: digest}}
	}
	uris := func(key string) []string {
		whole := "http://weir:8081/ingest/k/" + key + "/c/"
		return []string{
			strings.Replace(whole, "://", ":/", 1), strings.TrimPrefix(whole, "http://"), strings.ReplaceAll(whole, "/", `\`),
			url.QueryEscape(whole), url.QueryEscape(url.QueryEscape(whole)), strings.ToUpper(whole), strings.Replace(whole, "/c/", "/d/", 1),
			"../../../" + key + "/c/", "k/" + strings.NewReplacer("~", "%7E", "w", "%77").Replace(key) + "/c/", "http:/me:" + key + "@weir/ingest/c/",
			"http:/weir/ingest/k/" + other + "/c/", "http:/weir/" + issued + "/",
		}
	}
	const mpd = `<MPD type="dynamic"><Period><AdaptationSet contentType="video"><Representation id="v">` +
		`<SegmentTemplate initialization="@init.mp4" media="@$Number$.m4s"/></Representation></AdaptationSet></Period></MPD>`
	head := list(0)
	files := [][2]string{ // @ stands for the URI
		{"v/index.m3u8", head + "#EXT-X-MAP:URI=\"@init.mp4\"\n#EXTINF:2,\n0.m4s\n#EXTINF:2,\n1.m4s\n"},
		{"v/index.m3u8", head + "#EXTINF:2,\n@0.m4s\n#EXTINF:2,\n@1.m4s\n"},
		{"v/index.m3u8", head + "#EXT-X-VERSION:@\n"},
		{"master.m3u8", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\n@v.m3u8\n"},
		{"a.mpd", mpd},
	}
	for _, key := range []string{short, long, issued} {
		underClock(t, Options{Publishers: keys}, func(r *rig) {
			var shown strings.Builder
			for i, uri := range uris(key) {
				for j, file := range files {
					channel := fmt.Sprintf("c%d-%d", i, j)
					send := func(path, body string) {
						header := []string{"Authorization", "Bearer " + key}
						path = "/ingest/" + channel + "/" + path
						if i%2 == 0 {
							path, header = strings.Replace(path, "/ingest/", "/ingest/k/"+key+"/", 1), nil
						}
						_, err := r.send("PUT", path, strings.NewReader(body), header...)
						fmt.Fprintln(&shown, err)
					}
					for range 3 {
						send("v/0.m4s", "media")
						send(file[0], strings.ReplaceAll(file[1], "@", uri))
						time.Sleep(10 * time.Second)
					}
					info, err := r.o.Stream(channel)
					fmt.Fprintln(&shown, info, err, r.get("/live/"+channel+"/index.m3u8").body)
				}
			}
			all := strings.ToLower(shown.String() + r.log.String())
			if !strings.Contains(all, "its init segment v/http:/weir:8081/ingest/k/***/c/init.mp4 never came") {
				t.Errorf("no message quotes a path, so the absence of keys shows nothing:\n%.2000s", all)
			}
			for _, secret := range []string{short[len(short)-3:] + "/", "t-9%", "t-9@", long[len(long)-6:], issued[2:12], other} {
				if at := strings.Index(all, secret); at >= 0 {
					t.Errorf("with the key %s, this is shown: %s", key, all[max(0, at-150):at+len(secret)])
				}
			}
		})
	}
}

// Some encoders name their files after the key, and some operators their channel.
func TestFilesThatAreNamedAfterTheKeyArePublished(t *testing.T) {
	f := func(key, channel, prefix string) {
		t.Helper()
		underClock(t, Options{Publishers: func() []Publisher { return []Publisher{{Name: "a", Secret: key}} }}, func(r *rig) {
			base := "/ingest/k/" + key + "/" + channel + "/"
			for path, body := range map[string]string{prefix + "0.ts": "first", prefix + "1.ts": "second"} {
				if _, err := r.send("PUT", base+path, strings.NewReader(body)); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := r.send("PUT", base+"index.m3u8", strings.NewReader(list(12345678, prefix+"0.ts", base+prefix+"1.ts"))); err != nil {
				t.Fatal(err)
			}
			if text := r.get("/live/" + channel + "/main/index.m3u8").body; strings.Count(text, "#EXTINF") != 2 || strings.Contains(text, "GAP") {
				t.Errorf("with the key %s, viewers get:\n%s", key, text)
			}
		})
	}
	f("channel1", "channel1", "channel1/channel1-")
	f("a-key-of-more-than-16", "a-key-of-more-than-16", "a-key-of-more-than-16-")
	f("12345678", "c", "seg")
}
