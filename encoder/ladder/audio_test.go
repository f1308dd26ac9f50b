package ladder

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/format/cmaf"
)

// Two tracks are one entry of the audio menu only if their language and role are equal, and every browser can play the
// AAC group. Each rendition is shown with its source track, and with * if it is copied.
func TestAudioKeepsItsRoleInEachCodec(t *testing.T) {
	f := func(want string, audio ...AudioInfo) {
		t.Helper()
		tracks, _ := Tracks(&Ladder{copy: true, audio: true}, &Media{Audio: audio}, "h264")
		var got []string
		for _, x := range tracks {
			got = append(got, fmt.Sprint(x.Name, ":", x.Source, map[bool]string{true: "*"}[x.Copied]))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s, want %s", strings.Join(got, " "), want)
		}
	}
	s := func(language, codec string, role cmaf.Role) AudioInfo {
		return AudioInfo{Language: language, Codec: codec, Role: role}
	}
	const lc, mp2, ac3 = "mp4a.40.2", "mp4a.6B", "ac-3"
	f("eng:0 eng-description:1 eng-ac3:0* eng-description-ac3:1", s("eng", ac3, ""), s("eng", mp2, cmaf.Description))
	f("eng-description:0 eng:1 eng-description-ac3:3* eng-ac3:2*", s("eng", mp2, cmaf.Description), s("eng", mp2, ""), s("eng", ac3, ""), s("eng", ac3, cmaf.Description))
	f("ger:0* ger-ac3:1*", s("ger", lc, ""), s("deu", ac3, ""))
	f("fra-description:0* fra:1* fra-commentary:2*", s("qad", lc, cmaf.Description), s("fra", lc, ""), s("", lc, cmaf.Commentary))
	f("deu:0* deu-description:1* deu-dialogue:2* qaa:3*", s("deu", lc, ""), s("mis", lc, cmaf.Description), s("qks", lc, cmaf.Dialogue), s("qaa", lc, ""))
	f("audio:0* audio-dialogue:1* audio-dialogue-2:2*", s("", lc, ""), s("", lc, cmaf.Dialogue), s("", lc, cmaf.Dialogue))
	for _, codec := range []string{mp2, "mp4a.69", "mp4a.40.32", "mp4a.40.33", "mp4a.40.34", "mp4a.A9"} {
		f("audio:0", s("", codec, ""))
	}
	for _, codec := range []string{"mp4a.40.5", "mp4a.40.29", "mp4a.67"} {
		f("audio:0*", s("", codec, ""))
	}
}
