package mpd

import (
	"strings"
	"testing"
	"time"

	"weir/internal/media"
)

// A television refuses an MPD without DVB's profile, and fails on one that claims it wrongly.
func TestTheProfileOfDVBIsClaimedOnlyWhereItIsMet(t *testing.T) {
	f := func(what string, want bool, change func(p *media.Presentation), segment func(*media.Listing, *media.Segment)) string {
		t.Helper()
		p := simple()
		p.Independent, p.Variants[0].FrameRate = true, 25
		if change != nil {
			change(p)
		}
		text := newTitle(t, p, 2*dvbPeriods, segment).player(t).Load().Text
		if strings.Contains(text, dvbProfiles) != want {
			t.Errorf("%s:\n%s", what, text)
		}
		return text
	}
	keyed := func(scheme media.Scheme) func(*media.Listing, *media.Segment) {
		return func(_ *media.Listing, s *media.Segment) {
			s.Protection = &media.Protection{Scheme: scheme, LicenseURL: "k"}
		}
	}
	text := f("a ladder", true, func(p *media.Presentation) {
		p.Variants = append(p.Variants, media.Variant{Track: "hi", Bandwidth: 2e6, Width: 854, Height: 480, FrameRate: 50, Audio: "g"})
	}, nil)
	says(t, text, `maxWidth="854" maxHeight="480" maxFrameRate="50" par="16:9"`, `sar="1:1"`, `"audio" lang="und"`)
	text = f("HDR beside SDR", true, func(p *media.Presentation) {
		p.Variants = append(p.Variants, media.Variant{Track: "hdr", Bandwidth: 2e6, FrameRate: 25, VideoRange: "PQ", Audio: "g"})
	}, nil)
	if sets := strings.Split(text, "<AdaptationSet")[1:]; strings.Contains(sets[0], "profiles") || !strings.Contains(sets[1], `profiles="`+liveProfile+`"`) {
		t.Errorf("not just the set of HDR is outside the profile:\n%s", text)
	}
	f("cenc", true, nil, keyed(media.CENC))
	f("cbcs", false, nil, keyed(media.CBCS))
	f("only HDR", false, func(p *media.Presentation) { p.Variants[0].VideoRange = "HLG" }, nil)
	f("open GOPs", false, func(p *media.Presentation) { p.Independent = false }, nil)
	f("long segments", false, nil, func(l *media.Listing, _ *media.Segment) { l.Target = 15 * time.Second })
	short := func(number uint64) func(*media.Listing, *media.Segment) {
		return func(_ *media.Listing, s *media.Segment) {
			if s.Number == number {
				s.Duration = 400 * time.Millisecond
			} else if s.Number > number {
				s.Date = s.Date.Add(-1600 * time.Millisecond)
			}
		}
	}
	if text := unplayed(t, short(3)); strings.Contains(text, dvbProfiles) {
		t.Errorf("a short segment:\n%s", text)
	}
	if text := unplayed(t, short(9)); !strings.Contains(text, dvbProfiles) {
		t.Errorf("a short segment at the end:\n%s", text)
	}
	f("many periods", false, nil, func(_ *media.Listing, s *media.Segment) { s.Timeline = s.Number })
}

// unplayed returns the MPD of a title with ten segments, whose bytes need not fit it.
func unplayed(t *testing.T, change func(*media.Listing, *media.Segment)) string {
	p := simple()
	p.Independent, p.Variants[0].FrameRate = true, 25
	return newTitle(t, p, 10, change).text(t, Index)
}

func TestTheCodecsOfDVB(t *testing.T) {
	for codecs, want := range map[string]bool{
		"avc1.42c00b avc1.4d401f avc3.64002a hvc1.1.6.L93.B0 hev1.2.4.L153.90 mp4a.40.2 mp4a.40.29 ec-3 stpp stpp.ttml.im1t":       true,
		"avc1.42001e avc1.640033 avc1.6e0028 hvc1.2.4.H153.B0 hvc1.2.4.L156.B0 hvc1.4.10.L93 av01.0.04M.08 mp4a.69 ac-3 Opus wvtt": false,
	} {
		for codec := range strings.FieldsSeq(codecs) {
			if dvbCodec.MatchString(codec) != want {
				t.Errorf("%s: want %v", codec, want)
			}
		}
	}
}
