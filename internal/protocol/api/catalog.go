package api

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"weir/internal/base/problem"
)

// The paths of the catalogue: channels/NAME or films/NAME follows the first, a name the second.
const (
	CatalogPath    = "/api/v1/catalog"
	RecordingsPath = "/api/v1/recordings"
)

// A Listing is what the catalogue says about a channel or a video. In a request, a field that is left out stays as it is.
type Listing struct {
	Title       *string   `json:"title,omitempty"`       // The name that apps and the player show.
	Description *string   `json:"description,omitempty"` // What it is about.
	Logo        *string   `json:"logo,omitempty"`        // The URL of a channel's logo.
	Poster      *string   `json:"poster,omitempty"`      // The URL of a video's poster.
	Backdrop    *string   `json:"backdrop,omitempty"`    // The URL of a wide image without text, which the viewers' app shows behind it.
	Featured    *bool     `json:"featured,omitempty"`    // True has the viewers' app lead with it, for those who may watch it.
	Tags        *[]string `json:"tags,omitempty"`        // The groups in which apps show it.
	Hidden      *bool     `json:"hidden,omitempty"`      // True leaves it out of the catalogue. It still plays.
	Number      *int      `json:"number,omitempty"`      // A channel's position in apps' lists. Channels with 0 follow the others.
	GuideID     *string   `json:"guide_id,omitempty"`    // A channel's ID in the XMLTV file and in apps.
	StreamID    *int      `json:"stream_id,omitempty"`   // A channel's ID in the Xtream Codes API. With 0, weir chooses one.
	SubNumber   *int      `json:"sub_number,omitempty"`  // What follows the dot in a number such as 7.1.
	GuideName   *string   `json:"guide_name,omitempty"`  // A channel's name in the XMLTV file, if that is not its title.
	GuideShift  *Seconds  `json:"guide_shift,omitempty"` // How much later a channel airs its programmes than the XMLTV file says.
	FactChanges
	// Version differs after each change by the API, and is "0" before the first. A request that names an outdated one
	// gets 409 changed.
	Version string `json:"version,omitempty"`
}

// A Programme is an entry of a channel's EPG.
type Programme struct {
	Title       string    `json:"title"`                 // The programme's title.
	Subtitle    string    `json:"subtitle,omitempty"`    // The title of the episode, or who plays.
	Description string    `json:"description,omitempty"` // What it is about.
	Categories  []string  `json:"categories,omitempty"`  // Its genres.
	Image       string    `json:"image,omitempty"`       // The URL of its image, or the path of an upload.
	Start       time.Time `json:"start"`                 // When it starts.
	End         time.Time `json:"end"`                   // When it ends.
	Added       bool      `json:"added,omitempty"`       // In a response: the API added it, and so can remove it.
}

// Programmes is a part of a channel's EPG.
type Programmes struct {
	Programmes []Programme `json:"programmes"`     // The programmes, by their start.
	Keeps      Seconds     `json:"keeps,omitzero"` // In a response: how far back the channel can be recorded; absent without DVR.
	// In a response: when the channel's stored media begin, or the present if it has none. Absent while that is not known.
	RecordedSince time.Time `json:"recorded_since,omitzero"`
}

// A GuideChannel is a channel with what its EPG has on now and next.
type GuideChannel struct {
	Name   string     `json:"channel"`          // The channel's name.
	Title  string     `json:"title"`            // Its title in the catalogue.
	Number int        `json:"number,omitempty"` // Its place in the list.
	Hidden bool       `json:"hidden,omitempty"` // Apps do not list it.
	Keeps  Seconds    `json:"keeps,omitzero"`   // How far back it can be recorded; absent without DVR.
	Now    *Programme `json:"now,omitempty"`    // What is on.
	Next   *Programme `json:"next,omitempty"`   // What follows within seven days.

	SubNumber int      `json:"sub_number,omitempty"` // What follows the dot in a number such as 7.1.
	GuideID   string   `json:"guide_id,omitempty"`   // Its ID in the EPG's sources, if one is set.
	ByName    *Station `json:"by_name,omitempty"`    // What it has found there by its name instead.
}

// A Station is a channel that has programmes in a source of the EPG.
type Station struct {
	GuideID string `json:"guide_id"` // Its ID, as LIST/ID if it is a partner's and another source has it too. A channel with this guide_id has its programmes.
	Title   string `json:"title"`    // Its first display-name, or else its ID.
}

// Stations lists the channels of the EPG's sources.
type Stations struct {
	Stations []Station `json:"stations"` // The stations, by their likeness and then by title.
	Total    int       `json:"total"`    // How many match, on all pages.
}

// Guide lists what is on now and next on each channel.
type Guide struct {
	Channels []GuideChannel `json:"channels"`          // The channels in the order of apps' lists; hidden ones come last.
	Total    int            `json:"total"`             // How many match, on all pages.
	Sources  []GuideSource  `json:"sources,omitempty"` // The files and URLs of catalog.guide on the origin that responds, in their order.
}

// A GuideSource says how a file or URL with XMLTV is.
type GuideSource struct {
	Source     string    `json:"source"`            // Its name, or its URL without secrets.
	Checked    time.Time `json:"checked,omitzero"`  // When it was last read or requested, also in vain; absent until the first attempt since the origin's start has ended.
	Read       time.Time `json:"read,omitzero"`     // When the EPG that is in use was read; absent if there is none.
	Channels   int       `json:"channels"`          // How many of the origin's EPG IDs have programmes in that EPG.
	Programmes int       `json:"programmes"`        // How many programmes those have.
	Ends       time.Time `json:"ends,omitzero"`     // When the last of them ends.
	Problem    string    `json:"problem,omitempty"` // Why it cannot be used, or why programmes are left out.

	ProblemCode problem.Code `json:"problem_code,omitempty"` // The code of that problem.

	Lists []string `json:"lists,omitempty"` // The partners' lists that name it.
	Shift Seconds  `json:"shift,omitzero"`  // How much later catalog.guide_shifts makes its programmes.

	Encoding string `json:"encoding,omitempty"` // The encoding that catalog.guide_encodings gives it.
	Guess    Guess  `json:"guess,omitzero"`     // The one that weir has guessed for the EPG that is in use. It is absent if nothing was guessed.
}

// A RecordRequest chooses a programme of the EPG to become an asset.
type RecordRequest struct {
	Channel   string    `json:"channel"`          // The channel to record from.
	Programme string    `json:"programme"`        // The programme's title, or a part of it.
	At        time.Time `json:"at,omitzero"`      // A time at which the programme is on, to choose among several.
	Next      bool      `json:"next,omitempty"`   // True chooses, among several, the one that is on or comes next.
	Asset     string    `json:"asset,omitempty"`  // The name of the asset. The default is CHANNEL-TITLE-DATE-TIME.
	Before    Seconds   `json:"before,omitempty"` // How much to record before the programme's start.
	After     Seconds   `json:"after,omitempty"`  // How much to record after its end.
}

// A Recording is a programme that becomes an asset.
type Recording struct {
	Asset   string    `json:"asset"`   // The name of the asset.
	Path    string    `json:"path"`    // The path at which it plays when it is done.
	Channel string    `json:"channel"` // The channel that is recorded.
	Title   string    `json:"title"`   // The programme's title.
	Start   time.Time `json:"start"`   // When the programme starts.
	End     time.Time `json:"end"`     // When the programme ends.
	Before  Seconds   `json:"before"`  // How much is recorded before its start.
	After   Seconds   `json:"after"`   // How much is recorded after its end.
	// It is pending until the programme is over and the asset is made.
	State   string  `json:"state" enum:"pending,done,failed"`
	Error   string  `json:"error,omitempty"`   // Why it failed or is being retried, or that it has gaps.
	Missing Seconds `json:"missing,omitempty"` // How much of the programme the asset lacks.
}

// Recordings is a list of recordings.
type Recordings struct {
	Recordings []Recording `json:"recordings"` // Those that are pending, and those of the last seven days.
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
	_, err = c.request(ctx, http.MethodPost, listingPath("channel", channel)+"/programmes", Programmes{Programmes: all}, &a)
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
