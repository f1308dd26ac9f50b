package hlsfolder

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"
	"unicode/utf16"

	"weir/bench/tier"
	"weir/playlist"
)

// A dir is a folder in memory: contents by path. A content that begins with "->" is a symbolic link.
type dir map[string]string

func (d dir) fs() fs.FS {
	m := fstest.MapFS{}
	for name, text := range d {
		m[name] = &fstest.MapFile{Data: []byte(text)}
		if target, ok := strings.CutPrefix(text, "->"); ok {
			m[name] = &fstest.MapFile{Data: []byte(target), Mode: fs.ModeSymlink}
		}
	}
	return m
}

// with returns a copy with other contents: pairs of path and content, of which "" deletes.
func (d dir) with(pairs ...string) dir {
	out := maps.Clone(d)
	for p := range slices.Chunk(pairs, 2) {
		out[p[0]] = p[1]
		if p[1] == "" {
			delete(out, p[0])
		}
	}
	return out
}

func (d dir) edit(name string, pairs ...string) dir {
	changed := strings.NewReplacer(pairs...).Replace(d[name])
	if changed == d[name] {
		panic("the edit changes nothing in\n" + changed)
	}
	return d.with(name, changed)
}

func (d dir) cut(name string, bytes int) dir { return d.with(name, d[name][:bytes]) }

// packaged has FFmpeg write six seconds in segments of two, once for each list of output options, which ends with a path.
func packaged(t *testing.T, outputs ...string) (all []dir) {
	t.Helper()
	root := t.TempDir()
	for name, text := range map[string]string{"key": "0123456789abcdef", "key.info": "key.bin\nkey\n", "in.srt": "1\n00:00:00,500 --> 00:00:05,500\nHello\n"} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	args := strings.Fields("-nostdin -v error -f lavfi -i testsrc=s=160x90:r=10:d=6 -f lavfi -i sine=d=6 -i in.srt")
	for i, o := range outputs {
		if err := os.Mkdir(filepath.Join(root, fmt.Sprint(i)), 0o700); err != nil {
			t.Fatal(err)
		}
		const common = "-c:v libx264 -preset ultrafast -bf 2 -g 20 -pix_fmt yuv420p -c:a aac -b:a 24k -f hls -hls_time 2 -hls_playlist_type vod "
		args = append(args, strings.Split(common+strings.ReplaceAll(o, "@", fmt.Sprint(i)), " ")...)
	}
	cmd := exec.CommandContext(t.Context(), "ffmpeg", args...)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("FFmpeg writes the folders of this test: %v\n%s", err, out)
	}
	for i := range outputs {
		d, fsys := dir{}, os.DirFS(filepath.Join(root, fmt.Sprint(i)))
		err := fs.WalkDir(fsys, ".", func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			p, err := fs.ReadFile(fsys, name)
			d[name] = string(p)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, d)
	}
	return all
}

func textOf(t *testing.T, f *Folder, path string) string {
	t.Helper()
	if !f.Has(path) {
		t.Fatalf("the film has no %s", path)
	}
	r, err := f.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	p, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(p)
}

func utf16Of(text string) string {
	var b []byte
	for _, u := range utf16.Encode([]rune("\ufeff" + text)) {
		b = append(b, byte(u), byte(u>>8))
	}
	return string(b)
}

// taken checks a folder, and returns it if its stored playlists have each of the lines.
func taken(t *testing.T, d dir, lines ...string) *Folder {
	t.Helper()
	var done, total int64
	f, err := Check(t.Context(), d.fs(), func(d, t int64) { done, total = d, t })
	if err != nil {
		t.Fatal(err)
	}
	var all string
	var size int64
	for _, file := range f.Files {
		size += file.Size
		if IsPlaylist(file.Path) || file.Path == Thumbnails {
			all += textOf(t, f, file.Path)
		}
	}
	if done != size || total != size || f.Bytes != size || (f.Duration-6*time.Second).Abs() > 100*time.Millisecond {
		t.Errorf("%d of %d, %d bytes of %d, %v", done, total, f.Bytes, size, f.Duration)
	}
	if _, err := playlist.ParseMultivariant([]byte(textOf(t, f, Index))); err != nil {
		t.Error(err)
	}
	for _, line := range lines {
		if !strings.Contains(all, line) {
			t.Errorf("no %q in\n%s", line, all)
		}
	}
	return f
}

func refused(t *testing.T, d dir, words ...string) {
	t.Helper()
	_, err := Check(t.Context(), d.fs(), func(int64, int64) {})
	for _, w := range words {
		if err == nil || !strings.Contains(err.Error(), w) {
			t.Errorf("got %v, want %q in it", err, w)
		}
	}
}

// What packagers write is taken, and what would stop a player in the middle of a film is refused by the name of the file.
func TestFolders(t *testing.T) {
	tier.Long(t)
	const av = "-map 0 -map 1 "
	all := packaged(t, av+"@/index.m3u8", av+"-hls_segment_type fmp4 @/a.m3u8", av+"-hls_flags single_file @/a.m3u8",
		av+"-hls_segment_type fmp4 -hls_flags single_file @/a.m3u8", av+"-hls_key_info_file key.info @/a.m3u8", av+"-map 2 @/a.m3u8", "-map 1 @/a.m3u8",
		"-map 0 -map 0 -map 1 -b:v:0 40k -b:v:1 90k -s:v:0 96x54 -hls_segment_type fmp4 -master_pl_name top.m3u8 -var_stream_map v:0,agroup:a\tv:1,agroup:a\ta:0,agroup:a,language:de @/%v/index.m3u8",
		av+"-hls_playlist_type 0 -hls_list_size 2 @/a.m3u8", av+"-output_ts_offset 95439 @/a.m3u8",
		`-map 0 -vf select=lt(mod(t\,2)\,0.25)+gt(t\,3.95) -fps_mode vfr -force_key_frames 2,4 -bf 0 @/a.m3u8`,
		"-map 1 -f segment -segment_time 2 -segment_list @/a.m3u8 @/a%d.aac")
	ts, mp4, tsFile, mp4File, aes, subtitled, audio, ladder, window, wrapping, still, packed := all[0], all[1], all[2], all[3], all[4].with("key.bin", "0123456789abcdef"), all[5], all[6], all[7], all[8], all[9], all[10], all[11]
	const frames = "#EXTM3U\n#EXT-X-VERSION:4\n#EXT-X-TARGETDURATION:6\n#EXT-X-I-FRAMES-ONLY\n#EXTINF:6,\n#EXT-X-BYTERANGE:1880@376\nindex0.ts\n#EXT-X-ENDLIST\n"
	rename := func(name, uri string) dir {
		return ts.with("index1.ts", "", name, ts["index1.ts"]).edit("index.m3u8", "index1.ts", uri)
	}

	t.Run("as FFmpeg writes them", func(t *testing.T) {
		f := taken(t, ts.with("notes.txt", "x", "._index.m3u8", "x"), `CODECS="avc1.`, "RESOLUTION=160x90", "\nindex-1.m3u8\n")
		if len(f.Files) != 5 || textOf(t, f, "index1.ts") != ts["index1.ts"] || textOf(t, f, "index-1.m3u8") != ts["index.m3u8"] {
			t.Errorf("%d files, or they were changed", len(f.Files))
		}
		taken(t, mp4, `,mp4a.40.2"`)
		taken(t, tsFile)
		taken(t, mp4File)
		taken(t, wrapping)
		taken(t, still)
		taken(t, packed)
		taken(t, subtitled, "TYPE=SUBTITLES")
		if f := taken(t, aes, "RESOLUTION=160x90"); !f.Has("key.bin") {
			t.Error("the key is missing")
		}
		if f := taken(t, audio); !strings.HasSuffix(f.Renditions[0], "k") {
			t.Error(f.Renditions)
		}
		if f := taken(t, ladder); fmt.Sprint(f.Renditions[:2], f.Languages) != "[90p 54p] [de]" {
			t.Error(f.Renditions, f.Languages)
		}
	})
	t.Run("as other tools and people write them", func(t *testing.T) {
		same := taken(t, ts).Digest
		crlf := strings.ReplaceAll(ts["index.m3u8"], "\n", "\r\n")
		for _, text := range []string{"\ufeff" + crlf, utf16Of(crlf), "\n" + strings.ReplaceAll(ts["index.m3u8"], ",\n", ",\t\n"), strings.TrimSpace(ts["index.m3u8"])} {
			if !bytes.Equal(taken(t, ts.with("index.m3u8", text)).Digest, same) {
				t.Errorf("%q is another film", text)
			}
		}
		taken(t, ts.edit("index.m3u8", "DURATION:2", "DURATION:1"), "\n#EXT-X-TARGETDURATION:2\n")
		taken(t, ts.with("iframes.m3u8", frames), "#EXT-X-I-FRAME-STREAM-INF")
		taken(t, ts.edit("index.m3u8", "2.000000", " 2"))
		taken(t, ts.with("index.m3u8", "", "Film.M3U", ts["index.m3u8"]), "\nFilm-1.m3u8\n")
		taken(t, rename("é 1.ts", "%C3%A9%201.ts?v=2"), "\n%C3%A9%201.ts\n")
		taken(t, rename("é 1.ts", "é 1.ts"), "\n%C3%A9%201.ts\n")
		taken(t, rename("e\u0301.ts", "é.ts"), "\ne%CC%81.ts\n")
		taken(t, rename("100% #1.ts", "100% #1.ts"), "\n100%25%20%231.ts\n")
		taken(t, rename("b/c.ts", `.\b\c.ts`), "\nb/c.ts\n")
		taken(t, rename("a:b.ts", "./a:b.ts"), "\n./a:b.ts\n")
		taken(t, rename("real/c.ts", "link/d.ts").with("link", "->real", "real/d.ts", "->c.ts"), "\nlink/d.ts\n")
		taken(t, ts.with("index1.ts", "").edit("index.m3u8", "index1.ts", "#EXT-X-GAP\nindex1.ts"))
		taken(t, ts.edit("index.m3u8", "index0.ts\n", "index2.ts\n#EXT-X-DISCONTINUITY\n"))
		taken(t, ts.edit("index.m3u8", "#EXT-X-ENDLIST", "#EXT-X-PRELOAD-HINT:TYPE=PART,URI=\"gone.ts\"\n#EXT-X-ENDLIST"))
		taken(t, aes.with("key.bin", "").edit("a.m3u8", "key.bin", "https://keys.example/k?id=1"), `URI="https://keys.example/k?id=1"`)
		taken(t, ladder.with("other.m3u8", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nx\n", "top.m3u8", "", "master.m3u8", ladder["top.m3u8"]))
		nested := dir{"out/lists/top.m3u8": "#EXTM3U\n#EXT-X-SESSION-DATA:DATA-ID=\"a,URI=\",URI=\"d.json\"\n#EXT-X-STREAM-INF:BANDWIDTH=9\nv.m3u8\n", "out/lists/d.json": "{}",
			"out/lists/v.m3u8": strings.ReplaceAll(ts["index.m3u8"], "index", "../m/"), "out/m/0.ts": ts["index0.ts"], "out/m/1.ts": ts["index1.ts"], "out/m/2.ts": ts["index2.ts"]}
		taken(t, nested, `,URI="out/lists/d.json"`, "\nout/lists/v.m3u8\n", "\n../m/1.ts\n")
		if f := taken(t, subtitled.with("a0.vtt", utf16Of(subtitled["a0.vtt"]))); textOf(t, f, "a0.vtt") != subtitled["a0.vtt"] {
			t.Error("subtitles in UTF-16 stay so")
		}
	})
	t.Run("extras", func(t *testing.T) {
		const jpeg = "\xff\xd8\xff\xe0"
		full := ts.with(Poster, jpeg, "t/a b.jpg", jpeg, Thumbnails, "WEBVTT\r\n\r\n1\r\n00:00.000 --> 00:06.000\r\nt/a b.jpg#xywh=0,0,1,1\r\n", Chapters, "\ufeff[]",
			detailsFile, utf16Of(`{"title": "Die\tBrücke ", "tags": ["old", " "], "year": 1959}`))
		f := taken(t, full, "\nt/a%20b.jpg#xywh=0,0,1,1\n")
		if f.Title != "Die Brücke" || !slices.Equal(f.Tags, []string{"old"}) || !f.Has(Poster) || !f.Has("t/a b.jpg") || textOf(t, f, Chapters) != "[]" {
			t.Errorf("%+v", f.Details)
		}
		refused(t, full.with("t/a b.jpg", ""), "read the extras: thumbnails.vtt: line 5: t/a b.jpg")
		refused(t, full.with("t/a b.jpg", "private notes"), "thumbnails.vtt: line 5: t/a b.jpg is no image")
		refused(t, full.with("t/a b.jpg", "->../../a.jpg"), "the symbolic link t/a b.jpg: it leads out of the folder")
		taken(t, full.with("t/a b.jpg", "GIF89a"))
		refused(t, full.with(Poster, "<html>"), "poster.jpg: it is not an image")
		refused(t, full.with(Chapters, "["), "chapters.json: it is no JSON")
		refused(t, full.with(detailsFile, `{"tags": "old"}`), "film.json: it must read as")
	})
	t.Run("variables", func(t *testing.T) {
		taken(t, ladder.edit("top.m3u8", `NAME="`, `NAME="{$lang} `), "NAME=\"{\uff04lang} ")
	})
	t.Run("no film", func(t *testing.T) {
		refused(t, dir{"film.mkv": "x"}, "find the top playlist: the folder has no .m3u8 file")
		refused(t, ts.with("b.m3u8", ts["index.m3u8"]), "b.m3u8, index.m3u8: add one")
		refused(t, ts.with("master.m3u8", "<html>"), "master.m3u8: it does not begin with #EXTM3U")
		refused(t, ladder.with("b.m3u8", ladder["top.m3u8"]), "several multivariant playlists (b.m3u8, top.m3u8)")
		refused(t, ladder.with("1/index.m3u8", ""), "read the playlists: top.m3u8: line", "1/index.m3u8: file does not exist")
		refused(t, ladder.edit("top.m3u8", "1/index.m3u8", "top.m3u8"), "where a media playlist must be")
		refused(t, ladder.edit("top.m3u8", `GROUP-ID="`, `GROUP-ID="x`), "no EXT-X-MEDIA is of the AUDIO group")
		refused(t, ts.edit("index.m3u8", "#EXT-X-ENDLIST", ""), "index.m3u8: it has no EXT-X-ENDLIST")
		refused(t, ts.edit("index.m3u8", "index1", "\xe9"), "index.m3u8: it is not UTF-8")
		refused(t, window, "a.m3u8: it begins with a1.ts", "-hls_playlist_type vod")
		refused(t, ladder.with("0/index.m3u8", ladder["0/index.m3u8"][:strings.Index(ladder["0/index.m3u8"], "index0.m4s")]+"index0.m4s\n#EXT-X-ENDLIST\n"), "one is incomplete")
	})
	t.Run("out of the folder", func(t *testing.T) {
		for _, uri := range []string{"../index1.ts", "%2e%2e/index1.ts", `a\..\..\index1.ts`} {
			refused(t, ts.edit("index.m3u8", "index1.ts", uri), "index.m3u8: line 9", "out of the folder")
		}
		for _, uri := range []string{"https://a.example/1.ts?secret", "//a.example/1.ts", "/1.ts", "file:1.ts", `C:\1.ts`} {
			refused(t, ts.edit("index.m3u8", "index1.ts", uri), "1.ts is an absolute URL or path")
		}
		refused(t, ts.with("index1.ts", "->../index1.ts"), "the symbolic link index1.ts: it leads out")
		refused(t, ts.with("index1.ts", "->/index0.ts"), "the symbolic link index1.ts: it leads out")
		refused(t, ts.with("up", "->..").edit("index.m3u8", "index1.ts", "up/index1.ts"), "the symbolic link up: it leads out")
		refused(t, ts.with("index1.ts", "->index1.ts"), "loop")
		refused(t, ts.with("index1.ts", "", "index1.ts/x", "x"), "index1.ts: it is not a regular file")
		refused(t, aes.edit("a.m3u8", "key.bin", "../key.bin"), "out of the folder")
	})
	t.Run("missing, truncated and damaged", func(t *testing.T) {
		refused(t, ts.with("index1.ts", ""), "check the media of index.m3u8: index1.ts: file does not exist")
		refused(t, ts.cut("index1.ts", 5000), "index1.ts: it is truncated")
		for _, name := range []string{"index1.ts", "index2.ts"} {
			refused(t, ts.cut(name, len(ts[name])/188/2*188), name+": it is truncated")
		}
		refused(t, ts.with("index1.ts", ts["index1.ts"][:1880]+strings.Repeat("\x00", 1880)), "index1.ts: it is damaged", "byte 1880")
		refused(t, ts.with("index1.ts", "<html>404</html>"), "index1.ts: it is neither")
		refused(t, mp4.cut("a2.m4s", len(mp4["a2.m4s"])-1), "a2.m4s: it is truncated")
		refused(t, mp4.cut("init.mp4", 300), "init.mp4: it is no initialization section")
		refused(t, mp4.with("init.mp4", ""), "init.mp4: file does not exist")
		refused(t, mp4.edit("a.m3u8", "#EXT-X-MAP", "#"), "no EXT-X-MAP")
		refused(t, tsFile.cut("a.ts", len(tsFile["a.ts"])-188), "a.ts at byte", "the byte range ends at")
		refused(t, packed.cut("a1.aac", 1000), "a1.aac: it is truncated")
		refused(t, ts.with("iframes.m3u8", strings.Replace(frames, "1880@", "999999@", 1)), "iframes.m3u8: index0.ts at byte 376")
		refused(t, aes.cut("a1.ts", 5001), "a1.ts: it is truncated")
		refused(t, aes.cut("a1.ts", 188*16), "a1.ts: it is truncated")
		refused(t, aes.with("key.bin", "fedcba9876543210"), "a0.ts", "key is wrong")
		refused(t, aes.with("key.bin", "0123456789abcdef\n"), "key.bin is not 16 bytes")
	})
	t.Run("untruthful durations", func(t *testing.T) {
		refused(t, mp4.edit("a.m3u8", "2.000000", "1.0"), "a0.m4s: its EXTINF is 1s, but it lasts 1.8")
		refused(t, ts.edit("index.m3u8", "2.000000", "4.0", "DURATION:2", "DURATION:4"), "index0.ts: its EXTINF is 4s")
		refused(t, mp4.edit("a.m3u8", "2.000000", "2.9", "DURATION:2", "DURATION:3"), "a0.m4s: it is truncated, or its EXTINF is wrong")
		refused(t, ts.edit("index.m3u8", "#EXTINF:2.000000,\nindex1.ts\n", ""), "index2.ts begins 4s after it")
	})
}

// No playlist and no segment makes the check panic, or read a file that the folder does not have.
func FuzzCheck(f *testing.F) {
	for _, name := range []string{"unit.ts", "unit.m4s"} {
		segment, err := os.ReadFile("../../../../bench/unit/lo/" + name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add("#EXT-X-TARGETDURATION:1\n#EXTINF:0.4,\ns\n", segment)
		f.Add("#EXT-X-TARGETDURATION:1\n#EXT-X-MAP:URI=\"s\"\n#EXTINF:0.4,\n#EXT-X-BYTERANGE:376@0\ns\n", segment)
		f.Add("#EXT-X-TARGETDURATION:1\n#EXT-X-KEY:METHOD=AES-128,URI=\"k\",IV=0x1\n#EXTINF:0.4,\ns\n", segment[:1024])
	}
	f.Add("#EXT-X-MEDIA:TYPE=AUDIO,URI=\"a.m3u8\n#EXT-X-STREAM-INF:BANDWIDTH=1\ns\n", []byte("#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\nv\n#EXT-X-ENDLIST\n"))
	f.Fuzz(func(t *testing.T, list string, segment []byte) {
		d := dir{"a.m3u8": "#EXTM3U\n" + list + "\n#EXT-X-ENDLIST\n", "s": string(segment), "k": "0123456789abcdef", "v": "WEBVTT\n"}
		if f, err := Check(t.Context(), d.fs(), func(int64, int64) {}); err == nil {
			for _, file := range f.Files {
				if text := textOf(t, f, file.Path); !IsPlaylist(file.Path) && text != d[file.Path] {
					t.Errorf("%s is not of the folder", file.Path)
				}
			}
		}
	})
}
