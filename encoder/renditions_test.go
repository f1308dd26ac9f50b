package encoder

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/encoder/ladder"
	"weir/playlist"
)

// Films from discs and editors have chapters, of which FFmpeg would make a further track.
func TestAFileWithChaptersGoesOnAir(t *testing.T) {
	t.Parallel()
	chapters := filepath.Join(t.TempDir(), "chapters")
	if err := os.WriteFile(chapters, []byte(";FFMETADATA1\n[CHAPTER]\nTIMEBASE=1/1\nSTART=0\nEND=1\ntitle=One\n[CHAPTER]\nTIMEBASE=1/1\nSTART=1\nEND=3\ntitle=Two\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"a.mp4", "a.mkv"} {
		file := clip(t, name, "V A -i "+chapters+" -map_chapters 2 -t 3 -c:a aac -c:v libx264 -preset ultrafast -g 50")
		for _, word := range []string{"copy", "180p"} {
			h := newHouse(t)
			h.set(h.channel(file, word))
			h.until("the channel has ended or failed", func() bool { s, _ := h.e.Status("c"); return s.State == Ended || s.Restarts > 0 })
			if s, _ := h.e.Status("c"); s.Restarts > 0 {
				t.Fatalf("%s, %s: %+v", name, word, s)
			}
			h.until("the playlist ends", func() bool { m := h.media("180p"); return m != nil && m.EndList })
			if got := h.decodes("180p", h.media("180p").Segments[0]); got != "h264,320,180,yuv420p,unknown,progressive,50" {
				t.Errorf("%s, %s: %s", name, word, got)
			}
		}
	}
}

// menu returns the audio renditions and the variants of the viewers' multivariant playlist, one in each line.
func (h *house) menu() (lines string) {
	h.t.Helper()
	var m *playlist.Multivariant
	h.until("there is a multivariant playlist", func() bool {
		_, text := h.get("/live/c/index.m3u8")
		m, _ = playlist.ParseMultivariant([]byte(text))
		return m != nil && len(m.Variants) > 0
	})
	for _, r := range m.Renditions {
		line := fmt.Sprintln(r.GroupID, r.URI, r.Name, r.Language, r.Channels, r.Characteristics, map[bool]string{true: "auto"}[r.Autoselect], map[bool]string{true: "default"}[r.Default])
		lines += strings.Join(strings.Fields(line), " ") + "\n"
	}
	for _, v := range m.Variants {
		lines += fmt.Sprintf("%s %s with %q\n", v.URI, v.Codecs, v.Audio)
	}
	return strings.ReplaceAll(lines, "/index.m3u8", "")
}

// A radio's listeners choose a language: players do not switch between them by bandwidth. What is copied keeps its channels.
func TestARadioHasAMenu(t *testing.T) {
	t.Parallel()
	f := func(args, want string) {
		t.Helper()
		h := newHouse(t)
		h.set(h.channel(clip(t, "a.ts", "A -t 20 "+args), "copy"))
		if got := h.menu(); got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	}
	f("-c:a aac -ac 6 -map 0 -map 0 -map 0 -metadata:s:a language=eng -metadata:s:a:0 language=fra", `audio fra Français fr 6 auto default
audio eng English en 6 auto
audio eng-2 English 2 en 6
fra mp4a.40.2 with "audio"
`)
	f("-c:a ac3", "audio mp4a.40.2 with \"\"\naudio-ac3 ac-3 with \"\"\n")
}

// A phone on a weak line can step down to about 200 kbit/s, and hears the same audio there.
func TestANamedLadderStartsInTheMiddleAndEndsLow(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	words, err := ladder.Expand("360p")
	if err != nil {
		t.Fatal(err)
	}
	file := clip(t, "a.mp4", "-f lavfi -i testsrc2=size=640x360:rate=25 -f lavfi -i anoisesrc=seed=1 -t 8 -c:a aac -c:v libx264 -preset ultrafast -b:v 900k -g 50")
	h.set(h.channel(file, words...))
	h.until("the playlist ends", func() bool { m := h.media("160p"); return m != nil && m.EndList })
	_, text := h.get("/live/c/index.m3u8")
	m, err := playlist.ParseMultivariant([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	var heights []int
	for _, v := range m.Variants {
		heights = append(heights, v.Height)
	}
	if !slices.Equal(heights, []int{240, 360, 160}) || len(m.Renditions) != 1 || m.Variants[2].Bandwidth > 250_000 {
		t.Errorf("the multivariant playlist is\n%s", text)
	}
	t.Log(text)
}
