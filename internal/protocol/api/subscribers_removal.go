package api

import (
	"context"
	"net/http"
)

// SubscribersRemovalPath is where an origin removes many subscribers by one request.
const SubscribersRemovalPath = "/api/v1/subscribers-removal"

// MaxRemovedSubscribers is how many names a [SubscribersRemovalRequest] may have.
const MaxRemovedSubscribers = 10_000

// A SubscribersRemovalRequest names the subscribers to remove.
type SubscribersRemovalRequest struct {
	Subscribers map[string]string `json:"subscribers"` // Up to 10,000 names, each with the version that the subscriber must have, or with "" for any.
}

// A SubscribersRemoval is the result of removing many subscribers.
type SubscribersRemoval struct {
	Removed []string `json:"removed"` // The names of those who were removed, as the request has them.
	Missing []string `json:"missing"` // The names that no subscriber has.
	Changed []string `json:"changed"` // The names of those who stay, because they have another version.
}

// RemoveSubscribers removes those of the subscribers who have the versions.
func (c *Client) RemoveSubscribers(ctx context.Context, versions map[string]string) (a SubscribersRemoval, err error) {
	_, err = c.request(ctx, http.MethodPost, SubscribersRemovalPath, SubscribersRemovalRequest{Subscribers: versions}, &a)
	return a, err
}

func subscribersRemovalOperation() Operation {
	return Operation{ID: "removeSubscribers", Route: "POST " + SubscribersRemovalPath, Summary: "Remove many subscribers",
		Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
		Description: "It waits for an import that is under way. After an error some may be removed, and the request can be repeated.",
		Body:        SubscribersRemovalRequest{}, Responses: ok(SubscribersRemoval{})}
}
