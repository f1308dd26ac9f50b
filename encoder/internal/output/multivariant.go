package output

import (
	"cmp"
	"maps"
	"slices"

	"weir/internal/format/cmaf"
	"weir/internal/format/language"
	"weir/playlist"
)

// sorted returns the renditions: video from the highest bit rate down, then audio and subtitles in the source's order.
func (o *Output) sorted() []*rendition {
	rank := map[string]int{cmaf.Video: 0, cmaf.Audio: 1, cmaf.Text: 2}
	return slices.SortedFunc(maps.Values(o.renditions), func(a, b *rendition) int {
		if a.Kind == cmaf.Video && b.Kind == cmaf.Video {
			return cmp.Or(cmp.Compare(b.Rate, a.Rate), cmp.Compare(a.Name, b.Name))
		}
		return cmp.Or(rank[a.Kind]-rank[b.Kind], a.order-b.order, cmp.Compare(a.Name, b.Name))
	})
}

// variants returns the video renditions in the order of the multivariant playlist.
func (o *Output) variants() []*rendition {
	list := slices.DeleteFunc(o.sorted(), func(r *rendition) bool { return r.Kind != cmaf.Video })
	slices.SortStableFunc(list, func(a, b *rendition) int { return a.Place - b.Place })
	return list
}

// audioGroups returns the audio renditions by codec. The first of a group is its default: the programme's own audio,
// wherever the source has it.
func (o *Output) audioGroups() (groups [][]*rendition) {
	for _, r := range o.sorted() {
		if r.Kind != cmaf.Audio {
			continue
		}
		switch i := slices.IndexFunc(groups, func(g []*rendition) bool { return g[0].Group == r.Group }); {
		case i < 0:
			groups = append(groups, []*rendition{r})
		case r.Role == "" && groups[i][0].Role != "":
			groups[i] = slices.Insert(groups[i], 0, r)
		default:
			groups[i] = append(groups[i], r)
		}
	}
	return groups
}

// audioMenu describes a group of audio renditions.
func audioMenu(id string, group []*rendition) (menu []playlist.Rendition) {
	for i, r := range group {
		// Members with AUTOSELECT=YES "SHOULD have a distinct combination of LANGUAGE, ASSOC-LANGUAGE, FORCED, and
		// CHARACTERISTICS" (RFC 8216 4.3.4.1.1). No setting of a player selects a commentary.
		manual := i > 0 && r.Role == cmaf.Commentary ||
			slices.ContainsFunc(group[:i], func(x *rendition) bool { return x.Role == r.Role && language.Same(x.Language, r.Language) })
		menu = append(menu, playlist.Rendition{Type: "AUDIO", GroupID: id, Name: name(r), Language: r.Language, URI: r.Name + "/index.m3u8",
			Default: i == 0, Autoselect: !manual, Manual: manual, Characteristics: r.Role.Characteristics()})
	}
	return menu
}

// multivariant returns the playlist from which origins learn which renditions to expect, their order, their groups
// and their languages.
func (o *Output) multivariant() []byte {
	m := &playlist.Multivariant{IndependentSegments: true}
	var audio, texts string
	var audioOnly []playlist.Variant
	for _, group := range o.audioGroups() {
		id := cmp.Or(group[0].Group, "audio")
		audio = cmp.Or(audio, id)
		m.Renditions = append(m.Renditions, audioMenu(id, group)...)
		audioOnly = append(audioOnly, playlist.Variant{URI: group[0].Name + "/index.m3u8", Bandwidth: max(1, group[0].Rate), Audio: id})
	}
	for _, r := range o.sorted() {
		if r.Kind == cmaf.Text {
			texts = "subs"
			m.Renditions = append(m.Renditions, playlist.Rendition{Type: "SUBTITLES", GroupID: texts, Name: name(r), Language: r.Language, URI: r.Name + "/index.m3u8", Autoselect: true, Characteristics: r.Characteristics})
		}
	}
	captions := ""
	for _, r := range o.variants() {
		v := playlist.Variant{URI: r.Name + "/index.m3u8", Bandwidth: max(1, r.Rate), Audio: audio, Subtitles: texts}
		if r.Captions != "" {
			v.ClosedCaptions = "cc"
			if captions == "" {
				captions = r.Captions
				m.Renditions = append(m.Renditions, o.captionMenu(captions)...)
			}
		}
		m.Variants = append(m.Variants, v)
	}
	if len(m.Variants) == 0 {
		m.Variants = audioOnly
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
	for order, want := range list {
		r := o.renditions[want.Name]
		if r != nil {
			r.continueWith(want)
		} else if i := slices.IndexFunc(orphans, want.canContinue); i >= 0 {
			r = orphans[i]
			r.continueWith(want)
			orphans = slices.Delete(orphans, i, i+1)
		} else {
			r = o.add(want)
		}
		r.order = order
	}
	for i, r := range slices.Backward(orphans) { // subtitles are the first to go
		r.order = len(list) + i
		r.Place = r.order
		if len(o.renditions) > maxRenditions || !r.substitute(list) {
			delete(o.renditions, r.Name)
			for _, p := range r.pushers {
				p.media.finish()
			}
		}
	}
}

// add starts a rendition.
func (o *Output) add(want Rendition) *rendition {
	r := &rendition{Rendition: want, first: o.number}
	for _, t := range o.targets {
		r.pushers = append(r.pushers, newPusher(t))
	}
	o.renditions[want.Name] = r
	o.startPushers(r)
	return r
}

// Inherit takes over the renditions of the channel's former Output, which has ended, so that their viewers can go on.
func (o *Output) Inherit(former *Output) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range former.renditions {
		o.add(r.Rendition).order = r.order
	}
}
