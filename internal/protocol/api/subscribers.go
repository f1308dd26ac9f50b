package api

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"time"
)

// The paths of the API about subscribers, on origins. A name follows the first two.
const (
	SubscribersPath       = "/api/v1/subscribers"
	PackagesPath          = "/api/v1/packages"
	PackageChoicesPath    = "/api/v1/package-choices"
	SubscribersImportPath = "/api/v1/subscribers-import"
	SubscribersExportPath = "/api/v1/subscribers-export"
)

// The states of a subscriber.
const (
	SubscriberActive    = "active"
	SubscriberExpired   = "expired"
	SubscriberSuspended = "suspended"
)

// A Subscriber is a customer who watches with a name and a password, or with a link.
type Subscriber struct {
	Name string `json:"name"` // What they log in with. Case does not count.
	// Active subscribers may watch their packages. Expired ones may watch only what their running passes open.
	State      string    `json:"state" enum:"active,expired,suspended"`
	ExternalID string    `json:"external_id,omitempty"` // Their ID in your billing system.
	Note       string    `json:"note,omitempty"`        // Your own text about them.
	Packages   []string  `json:"packages"`              // What they may watch for as long as the subscription lasts.
	Expires    time.Time `json:"expires,omitzero"`      // When the subscription ends, and its packages with it. If it is absent, it never does. Passes do not depend on it.
	Streams    int       `json:"streams,omitempty"`     // How many concurrent streams they may have. If it is absent, there is no limit.
	MaxHeight  int       `json:"max_height,omitempty"`  // The highest video that they may watch, in lines.
	MaxBitrate int64     `json:"max_bitrate,omitempty"` // The highest bit rate that they may watch, in bits a second.
	Suspended  bool      `json:"suspended"`             // True if they are suspended.
	Created    time.Time `json:"created"`               // When they were added.
	Version    string    `json:"version"`               // It differs after each change.
	Link       string    `json:"link,omitempty"`        // The path of their link, to put behind the viewers' URL. Lists and read-only tokens do not get it.
	Password   string    `json:"password,omitempty"`    // Only the response to the request for which weir has generated it has this.
	Warnings   []string  `json:"warnings,omitempty"`    // Why they cannot watch or log in, other than by their state, and what to check about their passes.
	// The packages that they have until some time, each with its end. A pass stays here for up to 30 days after that.
	Passes map[string]time.Time `json:"passes,omitempty"`

	// When they were last seen playing anything. It is absent if no playback is known, and while activity.keep is false. It is no part of their version.
	LastPlayback time.Time `json:"last_playback,omitzero"`

	ChangedPassword time.Time `json:"changed_password,omitzero"`  // When they last changed their password themselves.
	LoggedOutOthers time.Time `json:"logged_out_others,omitzero"` // When they last logged their other devices out, which replaced their link.
}

// A SubscriberRequest adds or changes a subscriber. A field that is left out stays as it is.
type SubscriberRequest struct {
	Password   *string   `json:"password,omitempty"`    // Without it, weir generates one for a new subscriber. Another password changes the link too. Your last one, which they have since replaced by their own, changes nothing and returns a warning.
	ExternalID *string   `json:"external_id,omitempty"` // Their ID in your billing system, which no other subscriber may have.
	Note       *string   `json:"note,omitempty"`        // Your own text about them, of up to 1,000 bytes.
	Packages   *[]string `json:"packages,omitempty"`    // What they may watch. The default is the package all while there is no other and the request has no passes, and else none.
	// Names of packages, each with the end of a pass for it: a time or a date, as for expires. "" or null removes that pass. Passes that are not named stay, and so do packages. A running pass gets shorter only if the request has a version.
	Passes map[string]string `json:"passes,omitempty"`
	// When the subscription ends: a time by RFC 3339, a date such as 2027-01-31 for the end of that day in UTC, or never, which is the default.
	Expires    *string `json:"expires,omitempty"`
	Streams    *int    `json:"streams,omitempty"`     // How many concurrent streams they may have, up to 100. The default, 0, sets no limit.
	MaxHeight  *int    `json:"max_height,omitempty"`  // The highest video that they may watch, in lines. The default, 0, sets no limit.
	MaxBitrate *int64  `json:"max_bitrate,omitempty"` // The highest bit rate that they may watch, in bits a second. The default, 0, sets no limit.
	Suspended  *bool   `json:"suspended,omitempty"`   // True ends their streams, and refuses new ones.
	Version    string  `json:"version,omitempty"`     // The request fails with 409 unless the subscriber has this version. "new" stands for a name that is free.
}

// Subscribers are one page of the subscribers, by name.
type Subscribers struct {
	Subscribers []Subscriber `json:"subscribers"`    // The subscribers, without their links.
	Total       int          `json:"total"`          // How many match the request, on all pages.
	Next        string       `json:"next,omitempty"` // The value of after for the next page. It is absent on the last page.
	// From this time on, weir knows all playbacks. It is absent while activity.keep is false.
	PlaybacksSince time.Time `json:"playbacks_since,omitzero"`
	Warnings       []string  `json:"warnings,omitempty"` // Why the filter idle selects nobody, or may select too many.
}

// A PackageRequest says what a package contains. A field that is left out is empty.
type PackageRequest struct {
	All      bool     `json:"all,omitempty"`      // True stands for all channels and videos.
	Channels []string `json:"channels,omitempty"` // Names of channels.
	Videos   []string `json:"videos,omitempty"`   // Names of videos and assets.
	Groups   []string `json:"groups,omitempty"`   // Groups of the catalogue, with the channels and videos that are in them at any time.
	Series   []string `json:"series,omitempty"`   // Titles of series, with all their episodes.
	// Codes of ISO 3166-1, such as DE. The package opens its titles only in these countries, and without any in all.
	Countries []string `json:"countries,omitempty"`
	// It differs after each change, and a request that names another gets 409 changed. "new" stands for a name that is free.
	Version string `json:"version,omitempty"`
}

// A Package is a set of channels and videos that subscribers can have.
type Package struct {
	Name string `json:"name"` // Its name, in lower case.
	PackageRequest
	Subscribers int      `json:"subscribers"`        // How many subscribers have it, or a running pass for it.
	Warnings    []string `json:"warnings,omitempty"` // Which of its names the catalogue does not have now. Lists leave this out.
}

// A PackageChoice is something that a package can contain.
type PackageChoice struct {
	// The field of a package that takes it.
	Field string `json:"field" enum:"channels,videos,groups,series"`
	Name  string `json:"name"`            // What to put into that field.
	Title string `json:"title,omitempty"` // The title of a channel or a video.
}

// PackageChoices are one page of what packages can contain.
type PackageChoices struct {
	Choices []PackageChoice `json:"choices"` // The groups, the channels, the series and the videos.
	Total   int             `json:"total"`   // How many match the request, on all pages.
}

// Packages are one page of the packages, by name.
type Packages struct {
	Packages []Package `json:"packages"` // The packages. The one named all always exists.
	Total    int       `json:"total"`    // How many match the request, on all pages.
}

// A SubscribersImport is the result of importing a CSV file.
type SubscribersImport struct {
	Added     int `json:"added"`     // How many subscribers are new.
	Updated   int `json:"updated"`   // How many were changed.
	Unchanged int `json:"unchanged"` // How many were as the file has them.
	Suspended int `json:"suspended"` // How many of the new and changed ones the import suspends.
	Opened    int `json:"opened"`    // How many become active: new ones, and those who had expired or were suspended.
	Endless   int `json:"endless"`   // How many become active without an end, or lose their end.
	Generated int `json:"generated"` // How many of the new ones have no password in the file, and get a generated one.
	// A CSV file with the name, password and link of each of those. weir cannot show it again. A dry run has none.
	Passwords string   `json:"passwords,omitempty"`
	Warnings  []string `json:"warnings,omitempty"` // What to check, such as columns that were not read.
}

// A SubscribersExport is one part of a CSV file with all subscribers. It has no passwords and no links.
type SubscribersExport struct {
	CSV  string `json:"csv"`            // Its lines. The first part starts with the header.
	Next string `json:"next,omitempty"` // The value of after for the next part. It is absent in the last part.
}

// Subscribers returns a page of the subscribers.
func (c *Client) Subscribers(ctx context.Context, query url.Values) (a Subscribers, err error) {
	_, err = c.request(ctx, http.MethodGet, SubscribersPath+"?"+query.Encode(), nil, &a)
	return a, err
}

// Subscriber sends a request about one subscriber. body is nil or a [SubscriberRequest].
func (c *Client) Subscriber(ctx context.Context, method, name string, body any) (a Subscriber, err error) {
	_, err = c.request(ctx, method, SubscribersPath+"/"+url.PathEscape(name), body, &a)
	return a, err
}

// NewPassword has weir generate another password for a subscriber.
func (c *Client) NewPassword(ctx context.Context, name string) (a Subscriber, err error) {
	_, err = c.request(ctx, http.MethodPost, SubscribersPath+"/"+url.PathEscape(name)+"/password", nil, &a)
	return a, err
}

// NewLink gives a subscriber another link.
func (c *Client) NewLink(ctx context.Context, name string) (a Subscriber, err error) {
	_, err = c.request(ctx, http.MethodPost, SubscribersPath+"/"+url.PathEscape(name)+"/link", nil, &a)
	return a, err
}

// ImportSubscribers imports a CSV file. Only ctx limits how long that takes.
func (c *Client) ImportSubscribers(ctx context.Context, file io.Reader, query url.Values) (a SubscribersImport, err error) {
	_, err = c.Forward(ctx, Forwarded{Method: http.MethodPost, Target: SubscribersImportPath + "?" + query.Encode(),
		Header: http.Header{"Content-Type": {"text/csv"}}, Body: file, Size: -1}, &a)
	return a, err
}

// ExportSubscribers returns the part of the export that follows a name.
func (c *Client) ExportSubscribers(ctx context.Context, after string) (a SubscribersExport, err error) {
	_, err = c.request(ctx, http.MethodGet, SubscribersExportPath+"?after="+url.QueryEscape(after), nil, &a)
	return a, err
}

// Packages returns all packages.
func (c *Client) Packages(ctx context.Context) (a Packages, err error) {
	_, err = c.request(ctx, http.MethodGet, PackagesPath, nil, &a)
	return a, err
}

// Package sends a request about one package. body is nil or a [PackageRequest].
func (c *Client) Package(ctx context.Context, method, name string, body any) (a Package, err error) {
	_, err = c.request(ctx, method, PackagesPath+"/"+url.PathEscape(name), body, &a)
	return a, err
}

func subscriberOperations() []Operation {
	const one = "/api/v1/subscribers/{name}"
	version := []Parameter{optional("version", "", "It is removed only if it has this version.")}
	return []Operation{
		{ID: "listSubscribers", Route: "GET /api/v1/subscribers", Summary: "List the subscribers",
			Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Query: []Parameter{
				optional("q", "", "Words that must all occur in the name, external ID or note. Case does not count. A subscriber's link finds its owner."),
				optional("external_id", "", "Only the subscriber with exactly this ID."),
				optional("state", "", "Only those that are active, expired or suspended."),
				optional("package", "", "Only those that have this package, or a running pass for it."),
				optional("expires", "", "never selects those whose subscription has no end."),
				optional("idle", "", "A duration, such as 30d. It selects active subscribers who have played nothing in that time. Those who were added within it do not count, nor do test subscribers, nor does anybody if playbacks_since is within it."),
				optional("after", "", "Only those after this name. Unlike offset, it skips none and repeats none while the list changes."),
				optional("offset", 0, "How many to skip."), optional("limit", 0, "How many to list at most. The default is 100, and the limit 10,000."),
			}, Responses: ok(Subscribers{})},
		{ID: "getSubscriber", Route: "GET " + one, Summary: "Get a subscriber",
			Allow: Private, Redact: SubscriberLink, Audit: Silent, Forward: Nowhere,
			Responses: ok(Subscriber{})},
		activityOperation(),
		sharingOperation(),
		{ID: "setSubscriber", Route: "PUT " + one, Summary: "Add or change a subscriber",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "A repeated request changes nothing more.", Body: SubscriberRequest{},
			Responses: []Response{{200, Subscriber{}, "The subscriber existed."}, {201, Subscriber{}, "The subscriber is new."}}},
		{ID: "changeSubscriber", Route: "PATCH " + one, Summary: "Change a subscriber",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "Unlike PUT, it fails with 404 if no subscriber has the name.",
			Body:        SubscriberRequest{}, Responses: ok(Subscriber{})},
		{ID: "removeSubscriber", Route: "DELETE " + one, Summary: "Remove a subscriber",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Query: version, Responses: ok(Subscriber{})},
		subscribersRemovalOperation(),
		{ID: "newPassword", Route: "POST " + one + "/password", Summary: "Generate a new password and link",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "The former password and link stop working.", Responses: ok(Subscriber{})},
		{ID: "newLink", Route: "POST " + one + "/link", Summary: "Replace a subscriber's link",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "The former link never works again. The password stays.", Responses: ok(Subscriber{})},
		{ID: "importSubscribers", Route: "POST /api/v1/subscribers-import", Summary: "Import subscribers",
			Allow: Operators, Redact: Nothing, Audit: ListedUnlessDryRun, Forward: Nowhere,
			Description: "The body is a CSV file of up to 256 MiB, as it was saved. All its rows are stored, or none. The fields of an error name its lines.",
			Query: []Parameter{
				optional("dry_run", false, "True reports what would happen, and changes nothing."),
				optional("only_new", false, "True refuses a file with a name that is taken, so that no subscriber is changed."),
				optional("date_order", "", "dmy or mdy, for a file whose dates, such as 01/02/2027, do not tell."),
				optional("time_zone", "", "The zone of dates and times that name none, such as Europe/Berlin. The default is UTC."),
				optional("ignore_columns", "", "Headings or numbers of columns that do not count, with commas between them. Otherwise an unread column that may have dates or states refuses the file."),
				optional("expires", "", "never lets a cell without a date mean that the subscription has no end, also if it has one now."),
			}, Body: Media("text/csv"), Responses: ok(SubscribersImport{})},
		{ID: "exportSubscribers", Route: "GET /api/v1/subscribers-export", Summary: "Export the subscribers",
			Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Query: []Parameter{optional("after", "", "The value of next in the part before.")}, Responses: ok(SubscribersExport{})},
		{ID: "listPackages", Route: "GET /api/v1/packages", Summary: "List the packages",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Query: paged("name"), Responses: ok(Packages{})},
		{ID: "listPackageChoices", Route: "GET /api/v1/package-choices", Summary: "List what packages can contain",
			Allow: Readers, Redact: URLPaths, Audit: Silent, Forward: Nowhere,
			Query: paged("name or title"), Responses: ok(PackageChoices{})},
		{ID: "getPackage", Route: "GET /api/v1/packages/{name}", Summary: "Get a package",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Package{})},
		{ID: "setPackage", Route: "PUT /api/v1/packages/{name}", Summary: "Add or replace a package",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "The body may have 2 MiB.", Body: PackageRequest{},
			Responses: []Response{{200, Package{}, "The package existed."}, {201, Package{}, "The package is new."}}},
		{ID: "removePackage", Route: "DELETE /api/v1/packages/{name}", Summary: "Remove a package",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "It fails with 409 while a subscriber has it, or a running pass for it.",
			Query:       version, Responses: ok(Package{})},
	}
}
