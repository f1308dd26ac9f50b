package output

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
)

// A source loses key frames, or has them far apart. All renditions and the subtitles keep the target duration, except
// where video is only copied and long GOPs are the rule.
func TestLongGOPsAreCutBetweenKeyFrames(t *testing.T) {
	copied := &fragment.Header{Tracks: []cmaf.Single{header.Tracks[0], header.Tracks[2]}}
	text := Rendition{Name: "text", Kind: cmaf.Text}
	lists := map[*fragment.Header][]Rendition{header: append(slices.Clone(three), text), copied: {three[0], {Name: "en", Track: 1, Kind: cmaf.Audio}, text}}
	f := func(name string, h *fragment.Header, exact bool, want int, gops ...time.Duration) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const chunk = 200 * time.Millisecond
				g := &ingest{}
				s, at, audio := start(t, g).Begin(h, lists[h], time.Now(), exact), fragment.Zero, len(h.Tracks)-1
				write := func(track int, key bool) {
					s.Write(fragment.Chunk{Track: track, Start: at, Duration: chunk, Key: key || track == audio, Bytes: []byte("x")})
				}
				for _, gop := range gops {
					for i := range gop * time.Second / chunk {
						for track := audio; track >= 0; track-- {
							write(track, i == 0)
						}
						at += chunk
					}
				}
				s.End()
				synctest.Wait()
				lead := g.media(t, "720p")
				for _, r := range lists[h] {
					m := g.media(t, r.Name)
					if m.TargetDuration != want || m.MediaSequence != lead.MediaSequence || len(m.Segments) != len(lead.Segments) {
						t.Fatalf("want a target duration of %d, and the segments of the video:\n%s", want, g.texts[r.Name+"/index.m3u8"])
					}
					for i, x := range m.Segments {
						if x.Gap || x.ProgramDateTime.Sub(lead.Segments[i].ProgramDateTime).Abs() > chunk {
							t.Errorf("%s: segment %d: %+v", r.Name, i, x)
						}
					}
				}
			})
		})
	}
	f("a copy loses one key frame, then two", copied, false, 2, 2, 2, 4, 2, 6, 2)
	f("a copy loses every third", copied, false, 2, slices.Repeat([]time.Duration{2, 4}, 30)...)
	f("a copy with long GOPs loses one", copied, false, 5, 5, 5, 10, 5)
	f("a copy whose GOPs get long", copied, false, 10, 2, 2, 10, 10, 10)
	f("a ladder with a copy on top", header, false, 2, 4, 2, 10, 10, 10, 2)
	f("a ladder whose encoder misses a key frame", header, true, 2, 2, 4, 2)
}
