package encoder

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/internal/output"
	"weir/encoder/internal/subtitle"
	"weir/internal/format/cmaf"
)

// renditions returns the plan's video and audio, each with the track that FFmpeg writes it as.
func (r *run) renditions() []output.Rendition {
	list := make([]output.Rendition, len(r.plan.Tracks))
	for i, t := range r.plan.Tracks {
		list[i] = output.Rendition{Name: t.Name, Title: t.Title, Named: t.Named, Track: i, Kind: t.Kind, Language: t.Language, Role: t.Role, Group: t.Codec, Rate: t.Rate, Place: t.Place}
		list[i].Refreshes = t.Kind == cmaf.Video && t.Copied && r.obstacle == cmaf.IntraRefresh
		if t.Captions {
			list[i].Captions = r.captionLanguage()
		}
	}
	return list
}

// captionLanguage returns that of the first audio, which CC1 transcribes. CEA-608 names none.
func (r *run) captionLanguage() string {
	for _, t := range r.plan.Tracks {
		if t.Kind == cmaf.Audio {
			return cmp.Or(t.Language, "und")
		}
	}
	return "und"
}

// keepAtmos declares the Dolby Atmos of the tracks that FFmpeg copies, which FFmpeg 5.1 leaves out of its header.
func (r *run) keepAtmos(h *fragment.Header) error {
	audio := slices.DeleteFunc(slices.Clone(r.follower.header.Tracks), func(t cmaf.Single) bool { return t.Kind != cmaf.Audio })
	for i, t := range r.plan.Tracks {
		if t.Kind != cmaf.Audio || !t.Copied || audio[t.Source].Objects() == 0 {
			continue
		}
		init, err := cmaf.WithObjects(h.Tracks[i].Init, audio[t.Source].Objects())
		if err != nil {
			return fmt.Errorf("declare the Atmos of %s: %w", t.Name, err)
		}
		h.Tracks[i].Init = init
	}
	return nil
}

// subtitles returns the run's subtitle renditions. later is how far the run's media time is ahead of the input's.
func (r *run) subtitles(later time.Duration) (list []output.Rendition) {
	for _, t := range r.follower.texts {
		x := output.Rendition{Kind: cmaf.Text, Name: "subtitles", Language: t.language, Title: t.title, Text: subtitle.View{Track: t.track, Later: later}}
		if t.language != "" {
			x.Name += "-" + t.language
		}
		if t.impaired {
			x.Name += "-impaired"
			x.Characteristics = "public.accessibility.transcribes-spoken-dialog,public.accessibility.describes-music-and-sound"
		}
		if x.Title == "" {
			x.Title = t.language
			if t.impaired {
				x.Title = strings.TrimSpace(t.language + " (hearing impaired)")
			}
		}
		name := x.Name
		for n := 2; slices.ContainsFunc(list, func(o output.Rendition) bool { return o.Name == x.Name }); n++ {
			x.Name = name + "-" + strconv.Itoa(n)
		}
		list = append(list, x)
	}
	return list
}
