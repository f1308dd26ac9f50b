package assets

import (
	"slices"

	"weir/internal/media"
)

// Info returns the programme of a name.
func (l *Library) Info(name string) (Info, bool) {
	if p := l.get(name); p != nil {
		return p.info(), true
	}
	return Info{}, false
}

func (p *programme) info() Info {
	info := p.is.Info
	info.Subtitled = slices.ContainsFunc(p.model.Alternatives, func(a media.Alternative) bool { return a.Kind == media.Subtitles })
	return info
}
