package drm

import (
	"context"
	"encoding/json"
	"math"
	"slices"
	"time"

	"weir/internal/media"
	"weir/internal/protocol/contentkey"
	"weir/internal/storage/records"
)

// The record of the plan.
const planKind, planKey = "drm", "plan"

// maxEras bounds the plan. Dates before its first era belong to that one.
const maxEras = 1000

// never is later than every date.
const never = math.MaxInt64 / 2

// A Layout says which tracks of a title share a key.
type Layout string

// The layouts, named as in drm.keys.
const (
	One        Layout = "one"
	AudioVideo Layout = "audio-video"
	Quality    Layout = "quality"
)

// tracks returns the tracks that have the same key as those of a type.
func (l Layout) tracks(kind media.TrackType) contentkey.Tracks {
	switch {
	case l == One:
		return contentkey.All
	case kind == media.AudioTrack:
		return contentkey.Audio
	case l == AudioVideo:
		return contentkey.Video
	case kind == media.SD:
		return contentkey.SD
	case kind == media.HD:
		return contentkey.HD
	}
	return contentkey.UHD
}

// all returns the tracks of each key.
func (l Layout) all() []contentkey.Tracks {
	return slices.Compact([]contentkey.Tracks{l.tracks(media.AudioTrack), l.tracks(media.SD), l.tracks(media.HD), l.tracks(media.UHD)})
}

// A plan says which settings hold for which dates, so that a change leaves the past as it is. Origins follow the plan in
// their records rather than their configs, and so agree while an operator changes one after the other. It never changes.
// Its dates and durations are in Unix seconds.
type plan struct {
	Secret   string `json:"secret"`             // the ID of the secret
	Replaced bool   `json:"replaced,omitempty"` // it is not the first
	Eras     []era  `json:"eras"`

	version int64 // of its record; 0: it is not in the records yet
}

// An era lasts until the next one starts.
type era struct {
	From   int64  `json:"from"`
	Rotate int64  `json:"rotate,omitempty"`
	Layout Layout `json:"keys"`
	Server string `json:"server,omitempty"` // a digest of the key server's settings; "": the keys are weir's own
}

func eraOf(s *Settings) era {
	return era{Rotate: int64(s.Rotate / time.Second), Layout: s.Layout, Server: s.Server.digest()}
}

func (e era) sameSettings(other era) bool {
	e.From = other.From
	return e == other
}

// periodStart returns when the key period of a date starts.
func (e era) periodStart(date int64) int64 {
	if e.Rotate == 0 {
		return e.From
	}
	return max(e.From, date-date%e.Rotate)
}

func (p *plan) last() era { return p.Eras[len(p.Eras)-1] }

// at returns the era of a date, and when it ends.
func (p *plan) at(date int64) (e era, end int64) {
	i, end := len(p.Eras)-1, int64(never)
	for ; i > 0 && p.Eras[i].From > date; i-- {
		end = p.Eras[i].From
	}
	return p.Eras[i], end
}

// next returns when the key period after that of a date starts.
func (p *plan) next(date int64) int64 {
	e, end := p.at(date)
	if e.Rotate == 0 {
		return end
	}
	return min(end, date-date%e.Rotate+e.Rotate)
}

// ofVideos returns the era of a date as videos see it, to which the period of rotation makes no difference.
func (p *plan) ofVideos(date int64) era {
	e, _ := p.at(date)
	for _, before := range slices.Backward(p.Eras) {
		if before.From > e.From {
			continue
		} else if before.Layout != e.Layout || before.Server != e.Server {
			break
		}
		e = before
	}
	e.Rotate = 0
	return e
}

// wholeMinute rounds a date up, so that origins which decide at about the same time decide the same.
func wholeMinute(date int64) int64 { return (date + 59) / 60 * 60 }

// parsePlan returns a plan that fits no secret if the record cannot be read.
func parsePlan(r records.Record) *plan {
	p := &plan{version: r.Version}
	if json.Unmarshal(r.Value, p) != nil || len(p.Eras) == 0 {
		p.Secret, p.Eras = "unreadable", []era{{Layout: One}}
	}
	return p
}

// RecordVersion returns the version of the record that says how keys are made; 0: there is none.
func (k *Keys) RecordVersion() int64 {
	if p := k.plan.Load(); p != nil {
		return p.version
	}
	return 0
}

func (k *Keys) readPlan(changes []records.Record) {
	for _, r := range changes {
		if r.Key == planKey && r.Value != nil {
			k.plan.Store(parsePlan(r))
		}
	}
}

// writePlan puts a plan in the place of the record with its version.
func (k *Keys) writePlan(ctx context.Context, p plan) error {
	value, err := json.Marshal(p)
	if err == nil {
		err = k.o.Records.Write(ctx, records.Change{Kind: planKind, Key: planKey, Value: value, Replaces: p.version})
	}
	if err != nil {
		return err
	}
	return k.plans.Sync(ctx)
}

// applySettings starts an era if the settings have changed. It does so once for each change, because two origins with
// different configs would otherwise take turns for ever.
func (k *Keys) applySettings(ctx context.Context, p *plan, s *secret, channels map[string]media.Scheme) error {
	want := eraOf(k.o.Settings())
	if !k.mayWrite() {
		return nil
	} else if p.version == 0 {
		return k.writePlan(ctx, *p)
	} else if want == k.applied || p.last().sameSettings(want) {
		k.applied = want
		return nil
	}
	// Running channels have no vendor's key to fall back on, so they keep weir's own until the first one is there.
	if want.Server != "" && p.last().Server == "" && !k.vendor.fetchFirst(ctx, s, want, channels) {
		return nil
	}
	if err := k.sync(ctx); err != nil || k.plan.Load() != p {
		return err
	}
	next, e := *p, want
	e.From = max(wholeMinute(k.soonest()), p.last().From+1)
	next.Eras = append(slices.Clone(p.Eras[max(0, len(p.Eras)+1-maxEras):]), e)
	if err := k.writePlan(ctx, next); err != nil {
		return err
	}
	k.applied = want
	k.o.Log.Info("the new settings of content keys take effect", "value", time.Unix(e.From, 0).UTC().Format(time.RFC3339))
	return nil
}
