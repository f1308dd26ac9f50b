package e2e

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/Eyevinn/mp4ff/mp4"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	model "weir/internal/media"
	"weir/playlist"
)

// shakaPackager returns the path of that program.
func shakaPackager(t *testing.T) string {
	t.Helper()
	file, err := filepath.Abs("judge-packager/node_modules/shaka-packager/bin/packager-linux-" + strings.Replace(runtime.GOARCH, "amd64", "x64", 1))
	if _, missing := os.Stat(file); err != nil || missing != nil {
		t.Fatalf("Shaka Packager is not installed (make deps): %v", missing)
	}
	return file
}

// Two origins that share only a secret encrypt videos of all codecs and layouts, a schedule and a channel that weir
// encodes, under each scheme. They send the same bytes, which FFmpeg and Shaka Packager decrypt to the clear samples.
func TestOthersDecryptToTheClearSamples(t *testing.T) {
	story(t, tier.Origin)
	tier.Need(t, "ffmpeg")
	h := &house{t: t, dir: t.TempDir(), admin: map[string]string{}, nodes: map[string]*process{}}
	h.file("admin.token", "e2e-admin-token-0123456789\n")
	h.file("drm.secret", strings.Repeat("5e", 32)+"\n")
	const fmp4, apart = " -hls_segment_type fmp4", "v:0,agroup:a a:0,agroup:a"
	videos := map[string]struct{ size, options, streams string }{
		"h264":   {"1280x720", "-c:v libx264 -preset superfast -crf 40 -slices 2 -c:a aac" + fmp4, apart},
		"hevc":   {"192x144", "-c:v libx265 -x265-params log-level=none:open-gop=0 -tag:v hvc1 -c:a eac3" + fmp4, apart},
		"av1":    {"192x144", "-c:v libaom-av1 -cpu-used 8 -c:a ac3" + fmp4, apart},
		"ranges": {"192x144", "-c:v libx264 -c:a aac -hls_flags single_file -hls_segment_filename ranges/%v.jpg" + fmp4, apart},
		"muxed":  {"192x144", "-c:v libx264 -c:a aac" + fmp4, "v:0,a:0"},
		"ts":     {"192x144", "-c:v libx264 -c:a aac", "v:0,a:0"},
	}
	for name, v := range videos {
		cmd := smokeFFmpeg("-f lavfi -i testsrc2=r=10:d=3:s="+v.size+" -f lavfi -i sine=r=48000:d=3 -pix_fmt yuv420p -g 10 "+v.options+
			" -f hls -hls_time 1 -hls_playlist_type vod -master_pl_name index.m3u8 -var_stream_map", v.streams, name+"/track%v.m3u8")
		cmd.Dir = h.dir
		if err := os.Mkdir(filepath.Join(h.dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
		output(t, cmd, nil)
	}
	port, configs := testport.Loopback(t, 6), map[string]string{}
	var origins []string
	configure := func(scheme, channels string) {
		for name, text := range configs {
			h.file(name+".yaml", fmt.Sprintf("%svod: {encryption: %s}\nchannels:\n  defaults: {encryption: %[2]s, dvr: 1h}\n%s", text, scheme, channels))
			if node := h.nodes[name]; node == nil {
				h.run(name, "origin", "--config", filepath.Join(h.dir, name+".yaml"))
			} else if err := node.cmd.Process.Signal(syscall.SIGHUP); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, name := range []string{"o1", "o2"} {
		view, ingest, admin := port(), port(), port()
		origins, h.admin[name] = append(origins, "http://"+view), "http://"+admin
		configs[name] = fmt.Sprintf("listen: %s\ningest: {listen: %s}\nadmin: {listen: %s, token_file: admin.token}\nstore: {dir: %s, keep_free: 64MiB}\n"+
			"encoder: {hardware: off}\ndrm: {secret_file: drm.secret, public: true, keys: quality, rotate: 10s}\n", view, ingest, admin, name)
	}
	configure("none", "")
	for node, admin := range h.admin {
		h.eventually(20*time.Second, node+" ready", func() error { _, err := h.get(admin + "/-/ready"); return err })
		for name := range videos {
			h.weir("vod", "add", filepath.Join(h.dir, name), "--admin", admin, "--admin-token", filepath.Join(h.dir, "admin.token"))
		}
	}
	const channels = "  tv: {segment_duration: 2s, schedule: [h264]}\n  news: {input: 'test:128x72', target_duration: 1s}\n"
	configure("none", channels)
	h.eventually(30*time.Second, "the channel has segments", func() error { _, err := h.get(origins[0] + "/live/news/index.m3u8"); return err })
	began := time.Now().Unix()
	began += (10 + 7 - began%10) % 10 // the span has a change of keys
	span := fmt.Sprintf("/@%d-%d", began, began+6)
	titles := []string{"/live/tv" + span, "/live/news" + span}
	for name := range videos {
		titles = append(titles, "/vod/"+name)
	}
	clear := map[string][]string{}
	for _, title := range titles {
		var tracks []string
		h.eventually(40*time.Second, title+" is over", func() (err error) { tracks, err = finishedTracks(t, origins[0]+title, model.Clear); return err })
		for _, track := range tracks {
			for _, run := range keyRuns(t, track) {
				clear[title+"/"+filepath.Base(trackOf(track))] = append(clear[title+"/"+filepath.Base(trackOf(track))], samplesOf(t, run.data, "-i pipe:0")...)
			}
		}
	}

	for _, scheme := range []model.Scheme{model.CBCS, model.CENC, model.AES128} {
		configure(string(scheme), channels)
		ivs := map[string]bool{}
		for _, title := range titles {
			if title == "/vod/ts" && scheme != model.AES128 {
				continue
			}
			var tracks []string
			for _, origin := range []string{origins[1], origins[0]} {
				h.eventually(20*time.Second, title+" has "+string(scheme), func() (err error) { tracks, err = finishedTracks(t, origin+title, scheme); return err })
			}
			keys := map[string]bool{}
			for _, track := range tracks {
				what, runs := fmt.Sprint(track, " under ", scheme), keyRuns(t, track)
				if !strings.Contains(title, "news") && !slices.EqualFunc(runs, keyRuns(t, strings.Replace(track, origins[0], origins[1], 1)),
					func(a, b keyRun) bool { return bytes.Equal(a.data, b.data) }) {
					t.Errorf("%s: the origins send different bytes", what)
				}
				want, got := clear[title+"/"+filepath.Base(trackOf(track))], map[string][]string{}
				for _, run := range runs {
					keys[run.id] = true
					if scheme == model.AES128 {
						continue
					}
					got["FFmpeg"] = append(got["FFmpeg"], samplesOf(t, run.data, fmt.Sprintf("-decryption_key %x -f mp4 -i pipe:0", run.key))...)
					got["Shaka Packager"] = append(got["Shaka Packager"], run.decryptedByPackager(t)...)
					run.checkIVs(t, ivs)
				}
				if scheme == model.AES128 {
					got["FFmpeg"] = samplesOf(t, nil, "-allowed_extensions ALL -i "+track)
				}
				slices.Sort(want)
				for by, samples := range got {
					slices.Sort(samples)
					if len(want) < 20 || !slices.Equal(samples, want) {
						t.Errorf("%s: %s decrypts %d samples, which are not the %d clear ones", what, by, len(samples), len(want))
					}
				}
			}
			if want := len(tracks) * (1 + strings.Count(title, "@")); len(keys) != want {
				t.Errorf("%s has %d keys under %s, want %d", title, len(keys), scheme, want)
			}
		}
		if (len(ivs) > 0) != (scheme == model.CENC) {
			t.Errorf("%d samples have an IV of their own under %s", len(ivs), scheme)
		}
		// A folder's own names lead nowhere, also if they look like those of pictures.
		tracks, _ := finishedTracks(t, origins[0]+"/vod/ranges", scheme)
		if _, err := h.get(beside(tracks[0], "../0.jpg")); err == nil || !strings.Contains(err.Error(), "403") {
			t.Errorf("the file of a rendition under %s: %v", scheme, err)
		}
	}
	h.neverCounted(t, "o1", "weir_origin_encryption_failures_total")
}

// output runs a command to its end.
func output(t *testing.T, cmd *exec.Cmd, input []byte) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return string(out)
}

// samplesOf returns the size and the hash of each sample of FFmpeg's input. It decrypts several fragments only from a pipe.
func samplesOf(t *testing.T, data []byte, input string) (samples []string) {
	t.Helper()
	for _, m := range regexp.MustCompile(`(?m)^\d+,(?: *-?\d+,){3} *(\d+, [0-9a-f]{32})`).FindAllStringSubmatch(output(t, smokeFFmpeg(input+" -map 0 -c copy -f framemd5 -"), data), -1) {
		samples = append(samples, m[1])
	}
	return samples
}

func beside(base, uri string) string {
	u, _ := url.Parse(base)
	u, _ = u.Parse(uri)
	return u.String()
}

func trackOf(list string) string { return strings.TrimSuffix(list, "/index.m3u8") }

// finishedTracks returns the URLs of a title's media playlists, once they have ended and have a scheme.
func finishedTracks(t *testing.T, title string, scheme model.Scheme) (lists []string, _ error) {
	text, err := get(t.Context(), title+"/index.m3u8")
	if err != nil {
		return nil, err
	}
	for _, uri := range regexp.MustCompile(`[^"\n]+\.m3u8`).FindAllString(text, -1) {
		list := beside(title+"/", uri)
		m, err := mediaOf(t, list)
		if err != nil {
			return nil, err
		}
		if _, is, _ := model.CutMark(m.Segments[0].URI); is != scheme || !m.EndList || strings.Contains(list, "@") && !strings.HasPrefix(list, title) {
			return nil, fmt.Errorf("%s lists %s", list, m.Segments[0].URI)
		}
		lists = append(lists, list)
	}
	return slices.Compact(slices.Sorted(slices.Values(lists))), nil
}

// A keyRun is an init segment and the segments that follow it under one key.
type keyRun struct {
	id        string
	key, data []byte
}

func keyRuns(t *testing.T, list string) (runs []keyRun) {
	t.Helper()
	fetch := func(uri string, part *playlist.ByteRange) []byte {
		text, err := get(t.Context(), beside(list, uri))
		if err != nil {
			t.Fatal(err)
		}
		if part != nil {
			text = text[part.Offset:][:part.Length]
		}
		return []byte(text)
	}
	m, err := mediaOf(t, list)
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range m.Segments {
		if i == 0 || startsKeyRun(s, m.Segments[i-1]) {
			var run keyRun
			if _, _, id := model.CutMark(s.URI); s.Key != nil {
				run.id, run.key = id.String(), fetch(s.Key.URI, nil)
			}
			if s.Map != nil {
				run.data = fetch(s.Map.URI, s.Map.ByteRange)
			}
			runs = append(runs, run)
		}
		runs[len(runs)-1].data = append(runs[len(runs)-1].data, fetch(s.URI, s.ByteRange)...)
	}
	return runs
}

// startsKeyRun reports whether a segment has another key or another init segment than the one before it.
func startsKeyRun(s, before playlist.Segment) bool {
	return s.Key != nil && (before.Key == nil || s.Key.URI != before.Key.URI) || s.Map != nil && s.Map.URI != before.Map.URI
}

func (r keyRun) parse(t *testing.T) *mp4.File {
	t.Helper()
	f, err := mp4.DecodeFile(bytes.NewReader(r.data))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// decryptedByPackager gives it one track at a time, with the ID 1. It crashes on a single track with another ID, and
// decrypts wrongly under cbcs where video and audio in one file have one key.
func (r keyRun) decryptedByPackager(t *testing.T) (samples []string) {
	t.Helper()
	dir := t.TempDir()
	for i := range r.parse(t).Moov.Traks {
		data := bytes.Clone(r.data)
		keepTrack(data, i)
		if err := os.WriteFile(dir+"/in.mp4", data, 0o600); err != nil {
			t.Fatal(err)
		}
		output(t, exec.Command(shakaPackager(t), fmt.Sprintf("in=%s/in.mp4,stream=0,output=%[1]s/out.mp4", dir),
			"--enable_raw_key_decryption", "--keys", fmt.Sprintf("key_id=%s:key=%x", r.id, r.key)), nil)
		samples = append(samples, samplesOf(t, nil, "-ignore_editlist 1 -i "+dir+"/out.mp4")...)
	}
	return samples
}

// keepTrack gives the n-th track of boxes the ID 1, and makes free space of the others.
func keepTrack(p []byte, n int) {
	for i := 0; len(p) > 0; p = p[binary.BigEndian.Uint32(p):] {
		name, body := string(p[4:8]), p[8:binary.BigEndian.Uint32(p)]
		if name == "trak" || name == "trex" || name == "traf" {
			i++
			if i != n+1 {
				copy(p[4:], "free")
			}
		}
		switch name {
		case "moov", "trak", "mvex", "moof", "traf":
			keepTrack(body, n)
		case "tkhd":
			binary.BigEndian.PutUint32(body[12+8*body[0]:], 1)
		case "trex", "tfhd":
			binary.BigEndian.PutUint32(body[4:], 1)
		}
	}
}

// checkIVs fails the test if a sample has an IV that was seen under its key.
func (r keyRun) checkIVs(t *testing.T, seen map[string]bool) {
	t.Helper()
	for _, segment := range r.parse(t).Segments {
		for _, fragment := range segment.Fragments {
			for _, traf := range fragment.Moof.Trafs {
				for i := 0; traf.Senc != nil && i < len(traf.Senc.IVs); i++ {
					name := fmt.Sprintf("%x under %s", traf.Senc.IVs[i], r.id)
					if seen[name] {
						t.Fatalf("the IV %s repeats", name)
					}
					seen[name] = len(traf.Senc.IVs[i]) > 0
				}
			}
		}
	}
}
