package ladder

import (
	"fmt"
	"slices"
	"strings"
)

// inventory returns [Plan.Inventory] for the source as it came.
func (p *plan) inventory(m *Media) (lines []string) {
	add := func(name, format, kind string, source int) {
		var made []string
		for _, t := range p.tracks {
			if t.Kind == kind && t.Source == source {
				made = append(made, t.Name)
			}
		}
		use := "left out"
		if made != nil {
			use = "published as " + strings.Join(made, ", ")
		}
		lines = append(lines, fmt.Sprintf("%s: %s; %s", name, format, use))
	}
	if m.Video != nil {
		add("video", m.Video.String(), "video", 0)
	}
	for i, s := range m.Audio {
		add(fmt.Sprint("audio ", i+1), s.String(), "audio", i)
	}
	return slices.Clip(lines) // the encoder appends the subtitles, and must not change the plan
}
