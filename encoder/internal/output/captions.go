package output

import (
	"fmt"
	"slices"

	"weir/encoder/internal/fragment"
	"weir/playlist"
)

// noteCaptions declares the channels of closed captions that a chunk is the first to use. A source sends a channel's
// commands only with its captions, so the first may come at any time.
func (s *Stream) noteCaptions(c *fragment.Chunk) {
	list := s.tracks[c.Track]
	if c.Track != s.leader || len(list) == 0 || list[0].Captions == "" {
		return
	}
	before := s.o.captions
	s.o.captions.Add(c)
	if slices.Equal(before[1:], s.o.captions[1:]) { // CC1 is always declared
		return
	}
	master := complete("master.m3u8", s.o.multivariant())
	for _, r := range s.o.renditions {
		r.needs = append([]*file{master}, r.needs[1:]...)
	}
}

// captionMenu describes the closed captions in the video, of which CC1 has that language. Nothing tells that of the others.
func (o *Output) captionMenu(language string) (menu []playlist.Rendition) {
	if language == "und" {
		language = ""
	}
	for i, used := range o.captions {
		id := fmt.Sprint("CC", i+1)
		if i == 0 {
			menu = append(menu, playlist.Rendition{Type: "CLOSED-CAPTIONS", GroupID: "cc", Name: id, Language: language, InstreamID: id, Autoselect: true})
		} else if used {
			menu = append(menu, playlist.Rendition{Type: "CLOSED-CAPTIONS", GroupID: "cc", Name: id, InstreamID: id})
		}
	}
	return menu
}
