package encoder

import (
	"slices"
	"testing"
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
)

// A description that pauses is no reason for a failover.
func TestSilenceIsJudgedByTheProgramme(t *testing.T) {
	audio := cmaf.Track{Kind: cmaf.Audio}
	h := &fragment.Header{Tracks: []cmaf.Single{{Track: cmaf.Track{Kind: cmaf.Video}}, {Track: audio, Role: cmaf.Description}, {Track: audio}}}
	d := &detector{limits: Faults{Silent: time.Second}}
	if args := d.args(&follower{header: h}); !slices.Contains(args, "0:a:1") {
		t.Error(args)
	}
}

// A broadcast lists its audio description first, in MP2, and has the programme in AC-3 alone. Viewers of either codec
// hear the programme, and can choose the description.
func TestViewersHearTheProgramme(t *testing.T) {
	t.Parallel()
	file := clip(t, "a.ts", "V A -t 20 -map 0 -map 1 -map 1 -c:v libx264 -preset ultrafast -g 50 -c:a:0 mp2 -ac:a:0 2 -c:a:1 ac3 -ac:a:1 6"+
		" -metadata:s:a language=eng -disposition:a:0 visual_impaired")
	const menu = `audio eng English en 2 auto default
audio eng-description English (audio description) en 2 public.accessibility.describes-video auto
audio-ac-3 eng-ac3 English en 6 auto default
audio-ac-3 eng-description-ac3 English (audio description) en 2 public.accessibility.describes-video auto
`
	for ladder, variants := range map[string]string{
		"copy":  "180p avc1.42c00c,mp4a.40.2 with \"audio\"\n180p avc1.42c00c,ac-3 with \"audio-ac-3\"\n",
		"audio": "eng mp4a.40.2 with \"audio\"\neng-ac3 ac-3 with \"audio-ac-3\"\n",
	} {
		h := newHouse(t)
		h.set(h.channel(file, ladder))
		if got := h.menu(); got != menu+variants {
			t.Errorf("%s: got\n%swant\n%s", ladder, got, menu+variants)
		}
	}
}
