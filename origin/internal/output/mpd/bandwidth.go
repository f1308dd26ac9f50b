package mpd

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/output/twins"
)

const (
	textBitRate = 1000
	// samples is how many segments tell the rate of audio whose source has not measured it.
	samples = 5
)

// bandwidth returns the bits a second of a representation. That of a video is its variant's, less the lowest audio of
// all, which edges add again for a limit of quality.
func (d *document) bandwidth(r *representation) int64 {
	switch {
	case r.kind == cmaf.Text:
		return textBitRate
	case r.variant.Track == "" && r.kind == cmaf.Video:
		return max(1, d.tracks[0].variant.Bandwidth)
	case r.kind == cmaf.Audio && (r.variant.Track == "" || r.about.Track != ""):
		return max(1, r.bitRate)
	}
	var audio int64
	for _, t := range d.tracks {
		if t.about.Kind == media.Audio && t.bitRate > 0 && (r.kind == cmaf.Video || t.about.Group == r.variant.Audio) {
			audio = min(cmp.Or(audio, math.MaxInt64), t.bitRate)
		}
	}
	return min(math.MaxUint32, max(1, r.variant.Bandwidth/4, r.variant.Bandwidth-audio))
}

// A rateKey names the segments that a bit rate was measured in.
type rateKey struct {
	initKey
	first media.Location
	count int
}

// measured returns the segments of a run that tell its bit rate. That of a span or a video depends on those alone. That of
// a schedule's window is kept for its init segment, so that it does not change with every version.
func measured(title string, t *track, r *run) (rateKey, []media.Segment) {
	key, list := rateKey{initKey: initKey{title, t.Track, r.segments[0].Init.Location}}, r.segments
	if t.Live != nil {
		return key, list
	}
	if !t.Ended { // a start-over grows
		list = list[:min(samples, len(list))]
	}
	key.first, key.count = list[0].Where(), len(list)
	return key, list
}

// peak returns the highest bit rate of some segments from all over a run, in whole kbit/s.
func (x *inits) peak(ctx context.Context, sel media.Selection, t *track, r *run) (int64, error) {
	key, list := measured(sel.Title, t, r)
	x.mu.Lock()
	peak := x.rates[key]
	x.mu.Unlock()
	if peak > 0 {
		return peak, nil
	}
	for i, n := 0, min(samples, len(list)); i < n; i++ {
		s := &list[(2*i+1)*len(list)/(2*n)]
		if s.Duration <= 0 || t.open && s == &t.segments[len(t.segments)-1] {
			continue
		}
		size, err := sizeOf(ctx, sel.Whole, t.Track, s)
		if status := web.StatusOf(err); err != nil && (status == http.StatusNotFound || status == http.StatusGone) {
			continue // a lost segment fails the request for it, and not the whole title
		} else if err != nil {
			return 0, fmt.Errorf("measure %s/%s/%s: %w", sel.Title, t.Track, s.Name(), err)
		}
		// The boxes of a very short segment are no peak.
		peak = max(peak, int64(math.Ceil(float64(size)*8/max(s.Duration, t.Target/2).Seconds()/1000))*1000)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.rates == nil || len(x.rates) >= maxInits {
		x.rates = map[rateKey]int64{}
	}
	x.rates[key] = min(peak, math.MaxUint32)
	return x.rates[key], nil
}

func sizeOf(ctx context.Context, src media.Source, track string, s *media.Segment) (int64, error) {
	at := s.Where()
	if size := cmp.Or(at.Length, s.Size); size > 0 {
		return twins.SizeOfVariant(s.Init, size), nil
	}
	if sized, ok := src.(media.Sized); ok {
		size, err := sized.Size(ctx, track, at.Name)
		return twins.SizeOfVariant(s.Init, size), err
	}
	p, err := media.Read(ctx, src, track, at)
	return int64(len(p)), err
}
