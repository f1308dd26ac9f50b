package encoder

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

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
		for _, ladder := range []string{"copy", "180p"} {
			h := newHouse(t)
			h.set(h.channel(file, ladder))
			h.until("the channel has ended or failed", func() bool { s, _ := h.e.Status("c"); return s.State == Ended || s.Restarts > 0 })
			if s, _ := h.e.Status("c"); s.Restarts > 0 {
				t.Fatalf("%s, %s: %+v", name, ladder, s)
			}
			h.until("the playlist ends", func() bool { m := h.media("180p"); return m != nil && m.EndList })
			if got := h.decodes("180p", h.media("180p").Segments[0]); got != "h264,320,180,yuv420p,unknown,progressive,50" {
				t.Errorf("%s, %s: %s", name, ladder, got)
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
