package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// The paths of the catalogue: channels/NAME or films/NAME follows the first, a name the second.
const (
	CatalogPath    = "/api/v1/catalog"
	RecordingsPath = "/api/v1/recordings"
)

// A Listing is what the catalogue says of a channel or film. In a request, a field that is left out stays as it is.
type Listing struct {
	Title       *string   `json:"title,omitempty"`
	Description *string   `json:"description,omitempty"`
	Logo        *string   `json:"logo,omitempty"`   // of a channel
	Poster      *string   `json:"poster,omitempty"` // of a film
	Tags        *[]string `json:"tags,omitempty"`
	Hidden      *bool     `json:"hidden,omitempty"`
	Number      *int      `json:"number,omitempty"`
	GuideID     *string   `json:"guide_id,omitempty"`
}

// A Programme is an entry of a channel's EPG.
type Programme struct {
	Title       string    `json:"title"`
	Subtitle    string    `json:"subtitle,omitempty"`
	Description string    `json:"description,omitempty"`
	Categories  []string  `json:"categories,omitempty"`
	Start       time.Time `json:"start"`
	End         time.Time `json:"end"`
}

// Programmes is a part of a channel's EPG.
type Programmes struct {
	Programmes []Programme `json:"programmes"`
}

// A RecordRequest chooses a programme of the EPG to become an asset.
type RecordRequest struct {
	Channel   string    `json:"channel"`
	Programme string    `json:"programme"`       // its title, or a part of that
	At        time.Time `json:"at,omitzero"`     // when it is on
	Next      bool      `json:"next,omitempty"`  // of several, the one that is on or comes next
	Asset     string    `json:"asset,omitempty"` // "": CHANNEL-TITLE-DATE-TIME
	Before    Seconds   `json:"before,omitempty"`
	After     Seconds   `json:"after,omitempty"`
}

// A Recording is a programme that becomes an asset.
type Recording struct {
	Asset   string    `json:"asset"`
	Path    string    `json:"path"` // at which it plays when it is done
	Channel string    `json:"channel"`
	Title   string    `json:"title"`
	Start   time.Time `json:"start"`
	End     time.Time `json:"end"`
	Before  Seconds   `json:"before"`
	After   Seconds   `json:"after"`
	State   string    `json:"state"`             // pending, done or failed
	Error   string    `json:"error,omitempty"`   // why it failed, or is being tried again
	Missing Seconds   `json:"missing,omitempty"` // of the programme in the asset
}

// Recordings is the list of them.
type Recordings struct {
	Recordings []Recording `json:"recordings"`
}

// listingPath returns the path of a name whose kind is "channel" or "film".
func listingPath(kind, name string) string {
	return CatalogPath + "/" + kind + "s/" + url.PathEscape(name)
}

func programmesPath(channel string, from, to time.Time) string {
	return listingPath("channel", channel) + "/programmes?from=" + from.UTC().Format(time.RFC3339) + "&to=" + to.UTC().Format(time.RFC3339)
}

// Listing returns what the catalogue says of a "channel" or "film".
func (c *Client) Listing(ctx context.Context, kind, name string) (a Listing, err error) {
	_, err = c.request(ctx, http.MethodGet, listingPath(kind, name), nil, &a)
	return a, err
}

// EditListing changes it.
func (c *Client) EditListing(ctx context.Context, kind, name string, l Listing) (a Listing, err error) {
	_, err = c.request(ctx, http.MethodPatch, listingPath(kind, name), l, &a)
	return a, err
}

// ResetListing takes back all changes.
func (c *Client) ResetListing(ctx context.Context, kind, name string) (a Listing, err error) {
	_, err = c.request(ctx, http.MethodDelete, listingPath(kind, name), nil, &a)
	return a, err
}

// Programmes returns those of a channel between two times.
func (c *Client) Programmes(ctx context.Context, channel string, from, to time.Time) (a Programmes, err error) {
	_, err = c.request(ctx, http.MethodGet, programmesPath(channel, from, to), nil, &a)
	return a, err
}

// AddProgrammes adds some to a channel's EPG, and returns the EPG of their time.
func (c *Client) AddProgrammes(ctx context.Context, channel string, all ...Programme) (a Programmes, err error) {
	_, err = c.request(ctx, http.MethodPost, listingPath("channel", channel)+"/programmes", Programmes{all}, &a)
	return a, err
}

// RemoveProgrammes removes those that were added between two times, and returns the EPG of that time.
func (c *Client) RemoveProgrammes(ctx context.Context, channel string, from, to time.Time) (a Programmes, err error) {
	_, err = c.request(ctx, http.MethodDelete, programmesPath(channel, from, to), nil, &a)
	return a, err
}

// Record records a programme. It returns when the asset is made, or at once if the programme is not over.
func (c *Client) Record(ctx context.Context, r RecordRequest) (a Recording, err error) {
	patient := &Client{kind: c.kind, base: c.base, token: c.token, timeout: max(c.timeout, slow), http: c.http}
	_, err = patient.request(ctx, http.MethodPost, RecordingsPath, r, &a)
	return a, err
}

// Recordings returns those that are pending, and those of the last seven days.
func (c *Client) Recordings(ctx context.Context) (a Recordings, err error) {
	_, err = c.request(ctx, http.MethodGet, RecordingsPath, nil, &a)
	return a, err
}

// CancelRecording forgets one that is pending or has failed.
func (c *Client) CancelRecording(ctx context.Context, asset string) error {
	_, err := c.request(ctx, http.MethodDelete, RecordingsPath+"/"+url.PathEscape(asset), nil, nil)
	return err
}
