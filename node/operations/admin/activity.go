package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/format/useragent"
	"weir/internal/protocol/api"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

// An Activity serves the playbacks and refusals of subscribers.
type Activity struct {
	Subscriber func(ctx context.Context, name string) (api.Subscriber, error)
	// Read is nil if the origin has no store for them.
	Read func(context.Context, subscriber.ID) (_ profile.Activity, kept bool, _ error)
	// Title returns that of a channel or a video, or "".
	Title func(isVideo bool, name string) string
}

// Routes returns its part of the API.
func (a Activity) Routes() []Route { return []Route{{"getSubscriberActivity", a.get}} }

func (a Activity) get(r *http.Request) (int, any, error) {
	s, err := a.Subscriber(r.Context(), r.PathValue("name"))
	result := api.SubscriberActivity{Playbacks: []api.SubscriberPlayback{}, Refusals: []api.SubscriberRefusal{}}
	if err != nil || a.Read == nil {
		return okWith(result, err)
	}
	events, kept, err := a.Read(r.Context(), subscriber.NewID(s.Name, s.Created.Unix()))
	if err != nil {
		return 0, nil, fmt.Errorf("reading the playbacks and refusals of %s: %w", s.Name, err)
	}
	result.Kept = kept
	for _, e := range events {
		if e.Kind == profile.Played {
			result.Playbacks = append(result.Playbacks, a.playbackOf(e))
			continue
		}
		explanation := cmp.Or(profile.Explain(e.Reason), "An edge of a later release refused it.")
		result.Refusals = append(result.Refusals, api.SubscriberRefusal{SubscriberEvent: a.describe(e), Count: e.Count, Reason: e.Reason, Explanation: explanation})
	}
	slices.SortStableFunc(result.Playbacks, func(x, y api.SubscriberPlayback) int { return y.At.Compare(x.At) })
	return okWith(result, nil)
}

func (a Activity) playbackOf(e profile.Event) api.SubscriberPlayback {
	overdue := isOverdue(e)
	return api.SubscriberPlayback{SubscriberEvent: a.describe(e), Playing: !e.Ended && !overdue, Overdue: overdue,
		Country: e.Place.Country, Network: e.Place.Label(),
		Reports: e.Reports, StartSeconds: float64(e.Start) / 1000, Stalls: e.Stalls, StalledSeconds: float64(e.Stalled) / 1000, Errors: e.Errors}
}

// isOverdue reports whether the news of a playback without an end are late by a fifth of their interval. Its edge has
// died, or waits for the origins' budget.
func isOverdue(e profile.Event) bool {
	return !e.Ended && time.Since(time.UnixMilli(e.Until)) >= profile.NewsAfter(e.Seldom)*6/5
}

func (a Activity) describe(e profile.Event) api.SubscriberEvent {
	d := api.SubscriberEvent{At: time.UnixMilli(e.At).UTC(), Until: time.UnixMilli(e.Until).UTC(), Title: e.Title,
		Device: useragent.Device(e.Device), UserAgent: e.Device, Edge: e.Edge}
	if name, isVideo := strings.CutPrefix(e.Title, "/vod/"); isVideo {
		d.Kind, d.Name, d.Title = "video", name, cmp.Or(a.Title(true, name), name)
	}
	if name, isChannel := strings.CutPrefix(e.Title, "/live/"); isChannel {
		d.Kind, d.Name, d.Title = "live", name, cmp.Or(a.Title(false, name), name)
	}
	if e.CatchUp {
		d.Kind = "catch_up"
	}
	return d
}
