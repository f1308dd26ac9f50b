package e2e

import (
	"bytes"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"weir/bench/fixture/keyserver"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// keyTags returns the attributes of a playlist's tags EXT-X-KEY, by their key formats.
func keyTags(playlist string) map[string]map[string]string {
	tags := map[string]map[string]string{}
	for _, line := range regexp.MustCompile(`#EXT-X-KEY:.*`).FindAllString(playlist, -1) {
		attributes := map[string]string{}
		for _, m := range regexp.MustCompile(`([A-Z]+)=("[^"]*"|[^,]*)`).FindAllStringSubmatch(line, -1) {
			attributes[m[1]] = m[2]
			if strings.HasPrefix(m[2], "0x") {
				attributes[m[1]] = strings.ToLower(m[2])
			}
		}
		tags[attributes["KEYFORMAT"]] = attributes
	}
	return tags
}

// contentProtection returns what the elements ContentProtection of an MPD's first adaptation set say, by namespace and name.
func contentProtection(t *testing.T, text string) map[string]string {
	t.Helper()
	var mpd struct {
		Sets []struct {
			ContentProtection []struct {
				Scheme   string `xml:"schemeIdUri,attr"`
				Value    string `xml:"value,attr"`
				KeyID    string `xml:"urn:mpeg:cenc:2013 default_KID,attr"`
				Children []struct {
					XMLName xml.Name
					Text    string `xml:",chardata"`
				} `xml:",any"`
			}
		} `xml:"Period>AdaptationSet"`
	}
	if err := xml.Unmarshal([]byte(text), &mpd); err != nil || len(mpd.Sets) == 0 {
		t.Fatalf("%v:\n%s", err, text)
	}
	says := map[string]string{}
	for _, p := range mpd.Sets[0].ContentProtection {
		says[p.Scheme] = ""
		if p.Scheme == "urn:mpeg:dash:mp4protection:2011" { // the value of a system's element is only a label
			says[p.Scheme] = p.Value + " " + p.KeyID
		}
		for _, c := range p.Children {
			says[p.Scheme+" "+c.XMLName.Space+" "+c.XMLName.Local] = c.Text
		}
	}
	return says
}

// No DRM system but ClearKey plays here. So Shaka Packager gets the vendor's key and PSSH boxes, and must write what weir does.
func TestAVendorsSignallingIsThatOfShakaPackager(t *testing.T) {
	story(t, tier.Origin)
	tier.Need(t, "ffmpeg")
	vendor, dir := new(keyserver.Server), t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "auth"), []byte(keyserver.Authorization), 0o600); err != nil {
		t.Fatal(err)
	}
	const channel = "{input: 'test:160x90@10', ladder: [90p], preset: ultrafast, target_duration: 1s, low_latency: false, stall: 1m, encryption: %s}"
	n := served.Start(t, served.Options{Weir: weirBinary, Args: []string{"--public"}, Config: fmt.Sprintf("origin:\n  encoder: {hardware: off}\n"+
		"  channels: {cbcs: "+channel+", cenc: "+channel+"}\n  drm: {rotate: 0s, key_server: {url: '%s', header_file: %s/auth, timeout: 15s}}\n",
		"cbcs", "cenc", serve(t, vendor), dir)})
	source := filepath.Join(dir, "source.mp4")
	if out, err := smokeFFmpeg("-f lavfi -i color=s=160x90:r=10:d=1 -c:v libx264 -preset ultrafast " + source).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, scheme := range []string{"cbcs", "cenc"} {
		published := func(file string) (text string) {
			eventually(t, 30*time.Second, file, func() (err error) {
				text, err = get(t.Context(), n.Viewers+"/live/"+scheme+"/"+file)
				return err
			})
			return text
		}
		inMPD, playlist := contentProtection(t, published("index.mpd")), published("90p/index.m3u8")
		_, id, _ := strings.Cut(inMPD["urn:mpeg:dash:mp4protection:2011"], " ")
		kid, boxes := strings.ReplaceAll(id, "-", ""), [][]byte{keyserver.PSSH(keyserver.Widevine, id, scheme), keyserver.PSSH(keyserver.PlayReady, id, scheme)}
		args := []string{"in=source.mp4,stream=video,init_segment=init.mp4,segment_template=$Number$.m4s,playlist_name=video.m3u8", "--clear_lead", "0",
			"--enable_raw_key_encryption", "--protection_scheme", scheme, "--keys", fmt.Sprintf("key_id=%s:key=%x", kid, vendor.Key(id)),
			"--pssh", hex.EncodeToString(slices.Concat(boxes...)), "--mpd_output", "index.mpd", "--hls_master_playlist_output", "index.m3u8"}
		systems := 2
		if scheme == "cbcs" {
			args, systems = append(args, "--iv", hex.EncodeToString(keyserver.IV(id)), "--protection_systems", "FairPlay", "--hls_key_uri", "skd://"+id), 3
		}
		packager := exec.CommandContext(t.Context(), shakaPackager(t), args...)
		packager.Dir = dir
		if out, err := packager.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		written := func(name string) string {
			text, err := os.ReadFile(filepath.Join(dir, name))
			if err != nil {
				t.Fatal(err)
			}
			return string(text)
		}
		want, got := keyTags(written("video.m3u8")), keyTags(playlist)
		if diff := cmp.Diff(want, got); diff != "" || len(got) != systems {
			t.Errorf("%s: the tags of %v (-Shaka Packager +weir):\n%s", scheme, slices.Collect(maps.Keys(got)), diff)
		}
		if diff := cmp.Diff(contentProtection(t, written("index.mpd")), inMPD); diff != "" {
			t.Errorf("%s: the MPD (-Shaka Packager +weir):\n%s", scheme, diff)
		}
		init := []byte(published("90p/" + regexp.MustCompile(`EXT-X-MAP:URI="([^"]+)"`).FindStringSubmatch(playlist)[1]))
		if !bytes.Contains(init, boxes[0]) || !bytes.Contains(init, boxes[1]) || bytes.Count(init, []byte("pssh")) != strings.Count(written("init.mp4"), "pssh") {
			t.Errorf("%s: the init segment has other PSSH boxes than Shaka Packager's", scheme)
		}
		if resp := request(t, "HTTP/1.1", n.Viewers+"/live/"+scheme+"/weir-"+kid+".key"); resp.Body.Close() != nil || resp.StatusCode != http.StatusNotFound {
			t.Errorf("%s: the request for the vendor's key has status %d", scheme, resp.StatusCode)
		}
	}
}
