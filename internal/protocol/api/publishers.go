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

// A PublisherRequest describes a publisher for which weir makes a stream key.
type PublisherRequest struct {
	Name     string            `json:"name"`             // The publisher's name in logs and metrics.
	Channels []string          `json:"channels"`         // The channels that it may push to. A * stands for any text.
	Limits   map[string]string `json:"limits,omitempty"` // Its limits by name, written as in ingest.keys_file, such as "rate": "20Mbit/s".

	By string `json:"-"` // the caller
}

// A Publisher may push to channels.
type Publisher struct {
	PublisherRequest
	// Whether its key is in ingest.keys_file or was made by the API.
	Source string    `json:"source" enum:"file,api"`
	Made   time.Time `json:"made,omitzero"`     // When the API made it.
	MadeBy string    `json:"made_by,omitempty"` // The operator or the admin token that has made it.
	Secret string    `json:"secret,omitempty"`  // Its stream key. Only the response that makes the key has it.
}

// Publishers is a list of publishers.
type Publishers struct {
	Publishers []Publisher `json:"publishers"`     // The publishers, by name.
	Total      int         `json:"total"`          // How many match, on all pages.
	Open       bool        `json:"open,omitempty"` // Ingest is open to the origin's own machine and checks no key. The stream key is then the channel's name.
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
