package hlsinput

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"weir/internal/format/cmaf"
	"weir/playlist"
)

// Bounds of what is read of a multivariant playlist.
const (
	maxVariants = 8 // that are tried
	maxTexts    = 20

	// Audio renditions get the PIDs that no elementary stream may have (ISO 13818-1 table 2-3).
	firstAudioPID = 2
	maxAudio      = 14
)

// An index is the playlist at the source's address. A media playlist counts as the only variant, and an MPD as a
// multivariant playlist.
type index struct {
	playlist.Multivariant
	base  *url.URL  // after redirects
	media []byte    // nil: it is a multivariant playlist
	mpd   *manifest // nil: it is HLS
}

// readIndex reads the playlist at the source's address, from first unless that is nil.
func (s *Source) readIndex(ctx context.Context, first *http.Response) (*index, error) {
	var header http.Header
	text, base, err := s.get(ctx, request{address: s.Address, limit: maxPlaylist, response: first, header: &header})
	if err == nil && IsMPD(text) {
		return s.readFirstMPD(ctx, text, base, header)
	}
	if err == nil {
		text, err = tidy(text)
	}
	if err != nil {
		return nil, fmt.Errorf("the playlist: %w", err)
	}
	x := &index{base: base}
	if playlist.Kind(text) == playlist.KindMultivariant {
		m, err := playlist.ParseMultivariant(text)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", withoutQuotes(err), ErrUnsupported)
		}
		x.Multivariant = *m
	} else {
		x.Variants, x.media = []playlist.Variant{{}}, text
	}
	s.index.Store(x)
	return x, nil
}

// variants returns the variants, the best first.
func (x *index) variants() []playlist.Variant {
	list := slices.Clone(x.Variants)
	slices.SortStableFunc(list, func(a, b playlist.Variant) int {
		return cmp.Or(cmp.Compare(height(b), height(a)), cmp.Compare(b.Bandwidth, a.Bandwidth))
	})
	return list[:min(len(list), maxVariants)]
}

// height returns that of a variant's video; 0: it is not declared; -1: the variant has only audio.
func height(v playlist.Variant) int {
	for codec := range strings.SplitSeq(strings.ToLower(v.Codecs), ",") {
		name, _, _ := strings.Cut(strings.TrimSpace(codec), ".")
		if !slices.Contains([]string{"mp4a", "ac-3", "ec-3", "opus", "flac"}, name) {
			return v.Height
		}
	}
	return cmp.Or(v.Height, -1)
}

// variantLike finds a variant of an earlier index, whose URI and measured bandwidth may have changed.
func (x *index) variantLike(v playlist.Variant) playlist.Variant {
	distance := func(o playlist.Variant) []int64 {
		return []int64{abs(int64(height(o) - height(v))), differs(o.Codecs, v.Codecs), differs(pathOf(o.URI), pathOf(v.URI)), abs(o.Bandwidth - v.Bandwidth)}
	}
	return slices.MinFunc(x.Variants, func(a, b playlist.Variant) int { return slices.Compare(distance(a), distance(b)) })
}

// renditionLike finds a rendition of an earlier index. It returns r if that is no longer listed.
func (x *index) renditionLike(r playlist.Rendition) playlist.Rendition {
	if slices.Contains(x.Renditions, r) {
		return r
	}
	for _, o := range x.Renditions {
		if o.Type == r.Type && o.GroupID == r.GroupID && o.Name == r.Name && o.Language == r.Language && o.URI != "" {
			return o
		}
	}
	return r
}

// audio returns the audio renditions of a variant, the default first. One without a URI is in the variant itself.
func (x *index) audio(v playlist.Variant) (list []playlist.Rendition) {
	for _, r := range x.Renditions {
		if r.URI == v.URI {
			r.URI = ""
		}
		switch {
		case r.Type != "AUDIO" || r.GroupID != v.Audio:
		case r.Default && (len(list) == 0 || !list[0].Default):
			list = slices.Insert(list, 0, r)
		default:
			list = append(list, r)
		}
	}
	return list[:min(len(list), maxAudio)]
}

// subtitles returns those of a variant's group, or all if it names none.
func (x *index) subtitles(v playlist.Variant) (list []playlist.Rendition) {
	for _, r := range x.Renditions {
		known := slices.ContainsFunc(list, func(o playlist.Rendition) bool { return o.URI == r.URI })
		if r.Type == "SUBTITLES" && (v.Subtitles == "" || r.GroupID == v.Subtitles) && r.URI != "" && !r.Forced && !known {
			list = append(list, r)
		}
	}
	return list[:min(len(list), maxTexts)]
}

// languageOf returns a rendition's language if it can be part of a name: sources may say anything.
func languageOf(r playlist.Rendition) string {
	const maxTag = 35 // RFC 5646 4.4.1
	tag := strings.ToLower(r.Language)
	if tag == "und" || len(tag) > maxTag || strings.Trim(tag, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
		return ""
	}
	return tag
}

// roleOf returns what an audio rendition is for (HLSbis 4.4.6.1).
func roleOf(r playlist.Rendition) cmaf.Role {
	for _, role := range []cmaf.Role{cmaf.Description, cmaf.Dialogue, cmaf.Commentary} {
		if strings.Contains(r.Characteristics, role.Characteristics()) {
			return role
		}
	}
	return ""
}

func pathOf(uri string) string {
	path, _, _ := strings.Cut(uri, "?")
	return path
}

func differs(a, b string) int64 { return abs(int64(strings.Compare(a, b))) }

func abs(n int64) int64 { return max(n, -n) }
