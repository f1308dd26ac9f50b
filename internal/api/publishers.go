package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// PublishersPath is the path of the publishers' keys.
const PublishersPath = "/api/v1/publishers"

// The values of [Publisher.Source].
const (
	SourceFile = "file"
	SourceAPI  = "api"
)

// A PublisherRequest is the body of POST /api/v1/publishers.
type PublisherRequest struct {
	Name     string            `json:"name"`
	Channels []string          `json:"channels"`         // patterns, as in ingest.keys_file
	Limits   map[string]string `json:"limits,omitempty"` // as there, such as "rate": "20Mbit/s"
}

// A Publisher may push to channels.
type Publisher struct {
	PublisherRequest
	Source string    `json:"source"`
	Made   time.Time `json:"made,omitzero"`
	Secret string    `json:"secret,omitempty"` // only in the response that makes it
}

// Publishers is the response to GET /api/v1/publishers.
type Publishers struct {
	Publishers []Publisher `json:"publishers"`
}

// Publishers returns the publishers of ingest.keys_file and of the API, by name.
func (c *Client) Publishers(ctx context.Context) (a Publishers, err error) {
	_, err = c.request(ctx, http.MethodGet, PublishersPath, nil, &a)
	return a, err
}

// AddPublisher makes a publisher's key.
func (c *Client) AddPublisher(ctx context.Context, r PublisherRequest) (a Publisher, err error) {
	_, err = c.request(ctx, http.MethodPost, PublishersPath, r, &a)
	return a, err
}

// WithdrawPublisher withdraws a key that the API has made.
func (c *Client) WithdrawPublisher(ctx context.Context, name string) (a Publisher, err error) {
	_, err = c.request(ctx, http.MethodDelete, PublishersPath+"/"+url.PathEscape(name), nil, &a)
	return a, err
}
