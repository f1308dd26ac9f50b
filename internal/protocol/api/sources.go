package api

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"weir/internal/base/problem"
)

// SourcesPath lists the partners' lists that weir remembers. An [ImportRequest] makes one.
const SourcesPath = "/api/v1/sources"

// A Source is a partner's list that weir remembers. Of its URL and its login it shows only the host.
type Source struct {
	Name        string   `json:"name"`                        // Its name.
	Kind        string   `json:"kind" enum:"file,url,xtream"` // Where the list comes from.
	From        string   `json:"from,omitempty"`              // The name of the file, or the host of the URL.
	Prefix      string   `json:"prefix,omitempty"`            // It is in front of its channels' names.
	Groups      []string `json:"groups,omitempty"`            // New channels are taken only from these groups.
	BackupOf    string   `json:"backup_of,omitempty"`         // The source to whose channels it gives a further input.
	Every       Seconds  `json:"every"`                       // How often it is refreshed. With 0, only on request.
	Connections int      `json:"connections"`                 // How many connections it allows. With 0, any number.
	EPG         bool     `json:"epg"`                         // Whether the EPG that it names is used.
	Guides      []string `json:"guides,omitempty"`            // The hosts of that EPG.

	Version string `json:"version,omitempty"` // It differs when its settings do.

	AllowPrivate bool `json:"allow_private,omitempty"` // Its streams and its EPG may be at any private address.
	FollowGroups bool `json:"follow_groups,omitempty"` // It moves channels between packages without asking.
	Unverified   bool `json:"unverified,omitempty"`    // It has verify_tls false, or its URL has.
	Moves        int  `json:"moves,omitempty"`         // How many moves of channels between packages wait for an operator.

	Headers map[string]string `json:"headers,omitempty"` // The headers of its requests, also those behind its URL. A secret value is ***.

	Encoding string `json:"encoding,omitempty"` // The encoding that an operator has given it.
	Guess    Guess  `json:"guess,omitzero"`     // Without that, the one that weir has guessed for its last list. It is absent if the list was UTF-8.

	Listed      int          `json:"listed"`                 // How many of its channels the list has.
	Gone        int          `json:"gone"`                   // How many have left the list, and are hidden.
	Deleted     int          `json:"deleted"`                // How many an operator has deleted.
	Changed     time.Time    `json:"changed,omitzero"`       // When its channels last changed.
	Checked     time.Time    `json:"checked,omitzero"`       // When this origin last requested the list, if it has since its start.
	Problem     string       `json:"problem,omitempty"`      // What was wrong with the last refresh.
	ProblemCode problem.Code `json:"problem_code,omitempty"` // The code of that problem.
	Dropped     []Dropped    `json:"dropped,omitempty"`      // What the list says, and weir does not keep.
	Skipped     []Dropped    `json:"skipped,omitempty"`      // Its entries that weir cannot play, by their reasons.
}

// Sources is a list of sources.
type Sources struct {
	Sources []Source `json:"sources"` // All of them, in the order in which apps list their channels.
}

// SourceSettings changes a source. What is left out stays as it is.
type SourceSettings struct {
	Groups      []string `json:"groups,omitzero"`       // New channels are taken only from these groups. A * stands for any text, and an empty array for all.
	Every       *Seconds `json:"every,omitempty"`       // How often its URL is refreshed: 0 for never, or at least 60. A new source has six hours.
	Connections *int     `json:"connections,omitempty"` // How many connections it allows. With 0, what its Xtream account says, or any number.
	EPG         *bool    `json:"epg,omitempty"`         // Whether the EPG that it names is used, as it is for a new source.

	AllowPrivate *bool `json:"allow_private,omitempty"` // Whether its streams and its EPG may be at any private address, and not only at the list's own. A new source has false.
	FollowGroups *bool `json:"follow_groups,omitempty"` // Whether it may move channels between packages without asking. A new source has false.
	VerifyTLS    *bool `json:"verify_tls,omitempty"`    // Whether the certificates of the list, its streams and its EPG are verified, as they are for a new source.

	Headers map[string]string `json:"headers,omitempty"` // Headers to set for its list, streams, EPG and logos, such as User-Agent. An empty value removes one, and the others stay.

	Encoding *string `json:"encoding,omitempty"` // The encoding of the list's lines that are not UTF-8, such as windows-1251. The source keeps it. With an empty text, weir guesses it, as for a new source.

	AcceptMoves  []string `json:"accept_moves,omitempty"`  // These channels go to the groups to which the list has moved them.
	DeclineMoves []string `json:"decline_moves,omitempty"` // These keep their groups, without a warning until the list moves them again.

	Version string `json:"version,omitempty"` // With an outdated one, the request gets 409 changed.
}

// The states of a source's channel. Gone is also a result of an import.
const (
	InList  = "listed"
	Gone    = "gone"
	Deleted = "deleted"
)

// A SourceChannel is a channel of a source.
type SourceChannel struct {
	Channel  string     `json:"channel"`                          // Its name.
	Title    string     `json:"title"`                            // Its title in the list.
	State    string     `json:"state" enum:"listed,gone,deleted"` // Whether the list has it, it has left the list, or an operator has deleted it.
	Left     time.Time  `json:"left,omitzero"`                    // When it left the list.
	OwnInput bool       `json:"own_input,omitempty"`              // An operator has removed the list's URL from its inputs.
	Move     *GroupMove `json:"move,omitempty"`                   // The list has other groups for it, which it has not taken.
}

// A GroupMove is a list's change of a channel's groups that would change which packages have the channel.
type GroupMove struct {
	From         []string `json:"from,omitempty"`          // The groups that the channel has.
	To           []string `json:"to,omitempty"`            // Those that the list has for it.
	FromPackages []string `json:"from_packages,omitempty"` // The packages that have it by its groups.
	ToPackages   []string `json:"to_packages,omitempty"`   // Those that would have it by the list's.
	Declined     bool     `json:"declined,omitempty"`      // An operator has declined it. Otherwise it waits for one.
}

// SourceChannels is a list of a source's channels.
type SourceChannels struct {
	Channels []SourceChannel `json:"channels"` // Those that are gone or whose moves wait, and then the others in the list's order.
	Total    int             `json:"total"`    // How many match, on all pages.
}

// A RefreshRequest has the origin fetch a source's list now.
type RefreshRequest struct {
	Force  bool `json:"force,omitempty"`   // True takes a list that has lost most of its channels, or is ambiguous. A channel in doubt then goes by its title and its EPG ID.
	ByURL  bool `json:"by_url,omitempty"`  // True takes an ambiguous list, and leaves each channel in doubt on its URL, whatever that shows now.
	DryRun bool `json:"dry_run,omitempty"` // True reports what would happen, and changes nothing.

	Encoding *string `json:"encoding,omitempty"` // The encoding of the list's lines that are not UTF-8, such as windows-1251. The source keeps it. With an empty text, weir guesses it, as for a new source.
}

// A RestoreRequest adds deleted channels of a source again, and gives others the list's URL back.
type RestoreRequest struct {
	Channels []string `json:"channels,omitempty"` // Their names. Without any, all deleted channels that the list still has.
}

// Sources returns all sources.
func (c *Client) Sources(ctx context.Context) (a Sources, err error) {
	_, err = c.request(ctx, http.MethodGet, SourcesPath, nil, &a)
	return a, err
}

// Source returns one source.
func (c *Client) Source(ctx context.Context, name string) (a Source, err error) {
	_, err = c.request(ctx, http.MethodGet, sourcePath(name), nil, &a)
	return a, err
}

// SourceChannels returns the channels of a source.
func (c *Client) SourceChannels(ctx context.Context, name string) (a SourceChannels, err error) {
	_, err = c.request(ctx, http.MethodGet, sourcePath(name)+"/channels", nil, &a)
	return a, err
}

// ChangeSource changes the settings of a source.
func (c *Client) ChangeSource(ctx context.Context, name string, r SourceSettings) (a Source, err error) {
	_, err = c.request(ctx, http.MethodPatch, sourcePath(name), r, &a)
	return a, err
}

// RemoveSource forgets a source. Its channels stay.
func (c *Client) RemoveSource(ctx context.Context, name string) (a Source, err error) {
	_, err = c.patient().request(ctx, http.MethodDelete, sourcePath(name), nil, &a)
	return a, err
}

// RefreshSource has the origin fetch a source's list.
func (c *Client) RefreshSource(ctx context.Context, name string, r RefreshRequest) (a Import, err error) {
	_, err = c.patient().request(ctx, http.MethodPost, sourcePath(name)+"/refresh", r, &a)
	return a, err
}

// RestoreChannels restores channels of a source.
func (c *Client) RestoreChannels(ctx context.Context, name string, r RestoreRequest) (a Import, err error) {
	_, err = c.patient().request(ctx, http.MethodPost, sourcePath(name)+"/restore", r, &a)
	return a, err
}

func sourcePath(name string) string { return SourcesPath + "/" + url.PathEscape(name) }

func sourceOperations() []Operation {
	return []Operation{
		{ID: "listSources", Route: "GET /api/v1/sources", Summary: "List the sources",
			Allow: Readers, Redact: URLPaths, Audit: Silent, Forward: AfterSync,
			Responses: ok(Sources{})},
		{ID: "getSource", Route: "GET /api/v1/sources/{name}", Summary: "Get a source",
			Allow: Readers, Redact: URLPaths, Audit: Silent, Forward: AfterSync,
			Responses: ok(Source{})},
		{ID: "listSourceChannels", Route: "GET /api/v1/sources/{name}/channels", Summary: "List a source's channels",
			Allow: Readers, Redact: URLPaths, Audit: Silent, Forward: AfterSync,
			Query: paged("name, title or state"), Responses: ok(SourceChannels{})},
		{ID: "changeSource", Route: "PATCH /api/v1/sources/{name}", Summary: "Change a source",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Description: "An import that names the source gives it another file, URL or login.", Body: SourceSettings{}, Responses: ok(Source{})},
		{ID: "refreshSource", Route: "POST /api/v1/sources/{name}/refresh", Summary: "Refresh a source",
			Allow: Operators, Redact: Nothing, Audit: ListedUnlessDryRun, Forward: AfterSync,
			Body: RefreshRequest{}, Responses: ok(Import{})},
		{ID: "restoreSourceChannels", Route: "POST /api/v1/sources/{name}/restore", Summary: "Restore channels of a source",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Body: RestoreRequest{}, Responses: ok(Import{})},
		{ID: "removeSource", Route: "DELETE /api/v1/sources/{name}", Summary: "Remove a source",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync,
			Description: "Its channels stay as they are. A backup takes its inputs with it.", Responses: ok(Source{})},
	}
}
