package mpd

import (
	"regexp"
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
)

const (
	liveProfile = "urn:mpeg:dash:profile:isoff-live:2011"
	mainProfile = "urn:mpeg:dash:profile:isoff-main:2011"
	// dvbProfiles are those of ETSI TS 103 285, which televisions with HbbTV 2 look for.
	dvbProfiles = "urn:dvb:dash:profile:dvb-dash:2014,urn:dvb:dash:profile:dvb-dash:isoff-ext-live:2014"
)

// The limits of DVB, in its section 4.5.
const (
	dvbBytes    = 256 << 10
	dvbPeriods  = 64
	dvbElements = 16 // sets of a period, and representations of a set
	dvbDuration = 15 * time.Second
	dvbShortest = 960 * time.Millisecond // of each segment but the last of a period
)

// dvbCodec matches H.264 Constrained Baseline, Main and High up to level 4.2, the main tier of H.265 Main and Main 10 up
// to level 5.1, AAC, E-AC-3 and TTML.
var dvbCodec = regexp.MustCompile(`^(avc[13]\.(42[4-7c-f].|4d..|64..)([01].|2[0-9a])|(hvc1|hev1)\.[12]\.\w+\.L(\d\d|1[0-4]\d|15[0-3])(\..*)?|mp4a\.40\.(2|5|29)|ec-3|stpp.*)$`)

// fitsDVB reports whether the MPD is within DVB's profile, apart from its size and its lists of segments. A set that is
// not says so itself, and televisions pass it over. But each kind of media needs one that is, with the main audio.
func (d *document) fitsDVB() bool {
	if d.partTarget() > 0 || len(d.periods) > dvbPeriods || d.longest() > dvbDuration {
		return false
	}
	for _, p := range d.periods {
		if slices.ContainsFunc(p.lists, (*representation).hasShortSegment) {
			return false
		}
		sets := d.setsOf(p)
		for _, s := range sets {
			fits := func(x *set) bool { return x.kind == s.kind && (x.main || x.kind == cmaf.Text) && d.setFitsDVB(x) }
			if len(sets) > dvbElements || !slices.ContainsFunc(sets, fits) {
				return false
			}
		}
	}
	return true
}

func (d *document) setFitsDVB(s *set) bool {
	switch {
	case len(s.lists) > dvbElements, s.protection != nil && s.protection.Scheme != media.CENC:
		return false
	case s.kind == cmaf.Video && (!d.Independent || s.videoRange != "SDR"):
		return false
	}
	return !slices.ContainsFunc(s.lists, func(r *representation) bool {
		return len(r.format.tracks) > 1 || !dvbCodec.MatchString(r.format.lead.Codec) || s.kind == cmaf.Video && r.frameRate() == 0
	})
}

// hasShortSegment reports whether a segment is too short for DVB, as one at a reconnect may be.
func (r *representation) hasShortSegment() bool {
	return slices.ContainsFunc(r.segments[:len(r.segments)-1], func(s media.Segment) bool { return s.Duration < dvbShortest })
}

// longest returns a duration that no segment exceeds: each is rounded to at most its target.
func (d *document) longest() (longest time.Duration) {
	for _, t := range d.tracks {
		if t.kind != cmaf.Text || t.Live != nil { // a video's subtitles may be one file, which DVB allows
			longest = max(longest, t.Target+time.Second/2)
		}
	}
	return longest
}
