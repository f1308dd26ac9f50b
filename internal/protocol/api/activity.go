package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// SubscriberActivity is what a subscriber has played and was refused in the last two weeks.
type SubscriberActivity struct {
	Kept      bool                 `json:"kept"`      // False while activity.keep is off, or the origin has no store.
	Playbacks []SubscriberPlayback `json:"playbacks"` // Up to 100, the latest first.
	Refusals  []SubscriberRefusal  `json:"refusals"`  // Up to 50, and up to 10 failed logins, the latest first.
}

// A SubscriberEvent is what playbacks and refusals have in common.
type SubscriberEvent struct {
	At        time.Time `json:"at"`                                        // When it began, by the edge's clock.
	Until     time.Time `json:"until"`                                     // Its last request that an origin knows of.
	Kind      string    `json:"kind,omitempty" enum:"live,catch_up,video"` // It is absent for a login or a list.
	Name      string    `json:"name,omitempty"`                            // Of the channel or the video.
	Title     string    `json:"title,omitempty"`                           // Its present title, or else its name.
	Device    string    `json:"device"`                                    // The app and the system, as far as the user agent tells them.
	UserAgent string    `json:"user_agent"`                                // Its first 200 bytes. The client chooses it.
	Edge      string    `json:"edge"`                                      // The name of the edge.
}

// A SubscriberPlayback is one title on one device, network and edge. A pause of up to five minutes does not end it.
type SubscriberPlayback struct {
	SubscriberEvent
	Country string `json:"country,omitempty"` // Where it began, as a code of ISO 3166-1. It needs tokens.countries_file on the edge.
	// A keyed hash of the network in which it began, such as v4-3fa2-91c0: the family, the /16 or /32, and the /24 or /48. It can be compared only with this subscriber's other playbacks.
	Network string `json:"network,omitempty"`

	Playing        bool    `json:"playing"`                   // Its edge reports it, and has not reported its end.
	Overdue        bool    `json:"overdue,omitempty"`         // Its edge has neither reported its end nor any news in time, so it may have gone on after until.
	Reports        bool    `json:"reports"`                   // The player sends CMCD. Otherwise the following are not known.
	StartSeconds   float64 `json:"start_seconds,omitempty"`   // The time to the first frame.
	Stalls         int64   `json:"stalls,omitempty"`          // How often it has stalled.
	StalledSeconds float64 `json:"stalled_seconds,omitempty"` // The length of those stalls together.
	Errors         int64   `json:"errors,omitempty"`          // How many errors the player has reported.
}

// A SubscriberRefusal is a run of equal refusals, with at most five minutes between two of them.
type SubscriberRefusal struct {
	SubscriberEvent
	Count       int64  `json:"count"`       // How many requests were refused.
	Reason      string `json:"reason"`      // The code that the viewer received, or wrong_password, not_on_air or origin_error.
	Explanation string `json:"explanation"` // The reason in plain words.
}

// SubscriberActivity returns the recent playbacks and refusals of a subscriber.
func (c *Client) SubscriberActivity(ctx context.Context, name string) (a SubscriberActivity, err error) {
	_, err = c.request(ctx, http.MethodGet, SubscribersPath+"/"+url.PathEscape(name)+"/activity", nil, &a)
	return a, err
}

func activityOperation() Operation {
	return Operation{ID: "getSubscriberActivity", Route: "GET /api/v1/subscribers/{name}/activity", Summary: "Get a subscriber's playbacks and refusals",
		Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
		Description: "Edges report them within seconds, or within minutes in a very large audience. A playback that runs is brought up to date every five minutes, or every thirty in such an audience, and sooner after a stall.",
		Responses:   ok(SubscriberActivity{})}
}
