package output

import (
	"maps"
	"slices"

	"weir/playlist"
)

// sorted returns the renditions, video first and highest bit rate first.
func (o *Output) sorted() []*rendition {
	rank := map[string]int{"video": 0, "audio": 1, "text": 2}
	return slices.SortedFunc(maps.Values(o.renditions), func(a, b *rendition) int {
		switch {
		case a.Kind != b.Kind:
			return rank[a.Kind] - rank[b.Kind]
		case a.Default != b.Default:
			if a.Default {
				return -1
			}
			return 1
		case a.Rate != b.Rate:
			return int(b.Rate - a.Rate)
		case a.Name < b.Name:
			return -1
		}
		return 1
	})
}

// multivariant returns the playlist from which origins learn which renditions to expect, their groups and their
// languages.
func (o *Output) multivariant() []byte {
	m := &playlist.Multivariant{IndependentSegments: true}
	var sounds, texts string
	for _, r := range o.sorted() {
		uri := r.Name + "/index.m3u8"
		switch r.Kind {
		case "audio":
			sounds = "audio"
			m.Renditions = append(m.Renditions, playlist.Rendition{Type: "AUDIO", GroupID: sounds, Name: name(r), Language: r.Language, URI: uri, Default: r.Default, Autoselect: true})
		case "text":
			texts = "subs"
			m.Renditions = append(m.Renditions, playlist.Rendition{Type: "SUBTITLES", GroupID: texts, Name: name(r), Language: r.Language, URI: uri, Autoselect: true, Characteristics: r.Characteristics})
		}
	}
	captions := ""
	for _, r := range o.sorted() {
		if r.Kind != "video" {
			continue
		}
		v := playlist.Variant{URI: r.Name + "/index.m3u8", Bandwidth: max(1, r.Rate), Audio: sounds, Subtitles: texts}
		if r.Captions != "" {
			v.ClosedCaptions = "cc"
			if captions == "" {
				captions = r.Captions
				m.Renditions = append(m.Renditions, playlist.Rendition{Type: "CLOSED-CAPTIONS", GroupID: "cc", Name: "CC1", Language: captions, InstreamID: "CC1", Autoselect: true})
			}
		}
		m.Variants = append(m.Variants, v)
	}
	if len(m.Variants) == 0 { // audio only
		for _, r := range o.sorted() {
			if r.Kind == "audio" {
				m.Variants = append(m.Variants, playlist.Variant{URI: r.Name + "/index.m3u8", Bandwidth: max(1, r.Rate)})
			}
		}
		m.Renditions = slices.DeleteFunc(m.Renditions, func(r playlist.Rendition) bool { return r.Type == "AUDIO" })
	}
	return m.Append(nil)
}

func name(r *rendition) string {
	if r.Title != "" {
		return r.Title
	}
	return r.Name
}

// maxRenditions bounds the renditions that accumulate over changes of the source: an origin takes 64 for a channel.
const maxRenditions = 60

// assign maps the tracks of a new stream to renditions. Players load the multivariant playlist once, so every
// rendition has to continue: with the track of its name, else with one that would be a new rendition, else as a copy
// of the nearest one.
func (o *Output) assign(list []Rendition) {
	orphans := slices.DeleteFunc(o.sorted(), func(r *rendition) bool {
		return slices.ContainsFunc(list, func(x Rendition) bool { return x.Name == r.Name })
	})
	for _, want := range list {
		if r := o.renditions[want.Name]; r != nil {
			r.continueWith(want)
		} else if i := slices.IndexFunc(orphans, want.canContinue); i >= 0 {
			orphans[i].continueWith(want)
			orphans = slices.Delete(orphans, i, i+1)
		} else {
			o.add(want)
		}
	}
	for _, r := range slices.Backward(orphans) { // subtitles are the first to go
		if len(o.renditions) > maxRenditions || !r.substitute(list) {
			delete(o.renditions, r.Name)
			for _, p := range r.pushers {
				p.media.finish()
			}
		}
	}
}

// add begins a rendition.
func (o *Output) add(want Rendition) {
	r := &rendition{Rendition: want, first: o.number}
	for _, t := range o.targets {
		r.pushers = append(r.pushers, newPusher(t))
	}
	o.renditions[want.Name] = r
	o.startPushers(r)
}

// Inherit takes over the renditions of the channel's former Output, which has ended, so that their viewers can go on.
func (o *Output) Inherit(former *Output) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range former.renditions {
		o.add(r.Rendition)
	}
}
