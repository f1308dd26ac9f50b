package hlsinput

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/dash"
	"weir/internal/format/textfile"
	"weir/playlist"
)

// A manifest is one version of an MPD.
type manifest struct {
	*dash.MPD
	read time.Time
	pace
	offered map[string]*dash.Representation // by the URIs of the index
}

// A pace is what the first version of an MPD has shown of when its segments exist.
type pace struct {
	skew      time.Duration // by which the source's clock is ahead of this machine's
	announces bool          // its timelines have segments that are yet to come
}

// mpdStart matches an MPD, or a comment that is too long to tell.
var mpdStart = regexp.MustCompile(`^\s*(<\?[^>]*>\s*|<!--(?s:.*?)-->\s*)*(<(\w+:)?MPD\b|<!--([^-]|-[^-])*-?$)`)

// IsMPD reports whether the first KiB of a response is that of an MPD.
func IsMPD(head []byte) bool { return mpdStart.Match(textfile.UTF8(head[:min(len(head), 1<<10)])) }

// readFirstMPD takes the MPD at the source's address, and sets the clock by it.
func (s *Source) readFirstMPD(ctx context.Context, text []byte, base *url.URL, header http.Header) (*index, error) {
	x, err := indexOfMPD(text, base)
	if err != nil {
		return nil, err
	}
	if x.mpd.Dynamic() {
		x.mpd.skew = s.skewOf(ctx, x, header)
		x.mpd.announces = x.mpd.listsAhead(x.mpd.offered[x.Variants[0].URI])
	}
	if s.index.Load() == nil && x.mpd.has(func(r *dash.Representation) bool { return r.Kind == "text" }) {
		s.warn(errors.New("weir takes no subtitles from an MPD"))
	}
	s.index.Store(x)
	return x, nil
}

func (m *manifest) has(such func(*dash.Representation) bool) bool {
	return slices.ContainsFunc(m.Periods, func(p dash.Period) bool { return len(choose(&p, such)) > 0 })
}

// skewOf returns by how much the source's clock is ahead. It goes by UTCTiming if it can, and else by the MPD's response.
func (s *Source) skewOf(ctx context.Context, x *index, header http.Header) time.Duration {
	const patience = 2 * time.Second
	address, stated := x.mpd.TimeSource()
	if at, err := x.base.Parse(address); err == nil && address != "" && x.mpd.has((*dash.Representation).GoesByClock) {
		ctx, stop := context.WithTimeout(ctx, patience)
		defer stop()
		text, _, _ := s.get(ctx, request{address: at, limit: 1 << 10}) // players do without it too
		if now := dash.ParseDate(text); !now.IsZero() {
			return time.Until(now)
		}
	}
	if stated.IsZero() {
		stated, _ = http.ParseTime(header.Get("Date"))
	}
	age, _ := strconv.ParseUint(header.Get("Age"), 10, 20)
	skew := stated.Sub(x.mpd.read)
	// A cache may or may not renew the date. An earlier time costs only latency, and a later one costs segments.
	if stated.IsZero() || skew < 0 && -skew < time.Duration(age+2)*time.Second {
		return 0
	}
	return skew
}

// reloadMPD returns the follower's playlist by the newest MPD. The followers of a source share their requests.
func (f *follower) reloadMPD(ctx context.Context, x *index) (*listing, error) {
	if f.list == nil || time.Since(x.mpd.read) < f.interval(false)*3/4 {
		return f.listingOf(x, f.list)
	}
	s := f.source
	_, err, _ := s.reloading.Do("", func() (any, error) {
		text, base, err := f.get(ctx, x.base, x.mpd.Location, nil, maxPlaylist)
		if err != nil {
			return nil, err
		}
		next, err := indexOfMPD(text, base)
		if err == nil {
			next.mpd.pace = x.mpd.pace
			s.index.Store(next)
		}
		return nil, err
	})
	if err != nil {
		return nil, err
	}
	if newest := s.index.Load(); newest.mpd != nil {
		x = newest
	}
	return f.listingOf(x, f.list)
}

// indexOfMPD returns an MPD as a multivariant playlist. That has the representations of the period with the most, since an
// advertisement often has fewer.
func indexOfMPD(text []byte, base *url.URL) (*index, error) {
	m, err := dash.Read(bytes.ToValidUTF8(textfile.UTF8(text), []byte("\ufffd")))
	if err != nil {
		return nil, fmt.Errorf("the MPD: %w", withoutQuotes(err))
	}
	fullest := &dash.Period{}
	for i := range m.Periods {
		p := &m.Periods[i]
		if needsDRM(p, "video") || needsDRM(p, "audio") {
			return nil, errDRM
		}
		if len(p.Representations) >= len(fullest.Representations) {
			fullest = p
		}
	}
	if len(fullest.Representations) == 0 {
		return nil, errors.New("the MPD has no representation")
	}
	video, audio := readable(fullest, "video"), bestAudio(readable(fullest, "audio"))
	if len(video)+len(audio) == 0 || len(video) == 0 && len(ofKind(fullest, "video")) > 0 || len(audio) == 0 && len(ofKind(fullest, "audio")) > 0 {
		return nil, fmt.Errorf("the MPD's codecs or segments: %w", ErrUnsupported)
	}
	x := &index{base: base, mpd: &manifest{MPD: m, read: time.Now(), offered: map[string]*dash.Representation{}}}
	offer := func(r *dash.Representation) string {
		uri := r.Kind + "/" + r.ID
		if x.mpd.offered[uri] != nil { // some sources repeat their IDs in each set
			uri += "/" + strconv.Itoa(len(x.mpd.offered))
		}
		x.mpd.offered[uri] = r
		return uri
	}
	for _, r := range audio {
		x.Renditions = append(x.Renditions, playlist.Rendition{Type: "AUDIO", Name: r.ID, Language: r.Language, URI: offer(r),
			Default: slices.Contains(r.Roles(), "main") && roleIn(r) == "", Characteristics: roleIn(r).Characteristics()})
	}
	for _, r := range video {
		x.Variants = append(x.Variants, playlist.Variant{URI: offer(r), Bandwidth: r.Bandwidth, Height: r.Height})
	}
	if len(video) == 0 {
		x.Variants = []playlist.Variant{{URI: x.audio(playlist.Variant{})[0].URI}}
	}
	return x, nil
}

func choose(p *dash.Period, such func(*dash.Representation) bool) (list []*dash.Representation) {
	for i := range p.Representations {
		if r := &p.Representations[i]; such(r) {
			list = append(list, r)
		}
	}
	return list
}

func ofKind(p *dash.Period, kind string) []*dash.Representation {
	return choose(p, func(r *dash.Representation) bool { return r.Kind == kind && !r.IsTrickMode() })
}

func needsDRM(p *dash.Period, kind string) bool {
	all := ofKind(p, kind)
	return len(all) > 0 && !slices.ContainsFunc(all, func(r *dash.Representation) bool { return !r.Protected })
}

// readable returns the representations of a kind that a track can read.
func readable(p *dash.Period, kind string) []*dash.Representation {
	return slices.DeleteFunc(ofKind(p, kind), func(r *dash.Representation) bool {
		known := slices.Contains([]string{"", "avc1", "avc3", "hvc1", "hev1", "mp4a", "ac-3", "ec-3"}, codecOf(r))
		return !known || r.Protected || strings.HasSuffix(r.MediaType(), "/webm") || !r.HasSegments()
	})
}

func codecOf(r *dash.Representation) string {
	name, _, _ := strings.Cut(strings.ToLower(r.Codecs()), ".")
	return name
}

func roleIn(r *dash.Representation) cmaf.Role {
	roles := map[string]cmaf.Role{"description": cmaf.Description, "enhanced-audio-intelligibility": cmaf.Dialogue, "commentary": cmaf.Commentary}
	for _, role := range r.Roles() {
		if roles[role] != "" {
			return roles[role]
		}
	}
	return ""
}

// bestAudio returns the best representation of each adaptation set. Of one language in several codecs it keeps AAC.
func bestAudio(all []*dash.Representation) (best []*dash.Representation) {
	all = all[:min(len(all), 16*maxAudio)]
	for i, r := range all {
		isBetter := func(o *dash.Representation) bool {
			if r.IsBeside(o) {
				return o.Bandwidth > r.Bandwidth || o.Bandwidth == r.Bandwidth && slices.Index(all, o) < i
			}
			return codecOf(o) == "mp4a" && codecOf(r) != "mp4a" && o.Language == r.Language && roleIn(o) == roleIn(r)
		}
		if !slices.ContainsFunc(all, isBetter) {
			best = append(best, r)
		}
	}
	return best
}
