package api

import (
	"context"
	"net/http"
)

// ImportPath takes the channels of an IPTV list.
const ImportPath = "/api/v1/import"

// MaxImport limits the body of an [ImportRequest], in bytes.
const MaxImport = 32 << 20

// An ImportRequest adds the channels of a list, and updates those that an earlier one added.
type ImportRequest struct {
	Entries  []Entry  `json:"entries,omitempty"`   // The channels of the list. Give one of entries, list and url.
	List     string   `json:"list,omitempty"`      // An M3U file as it was saved, in base64.
	URL      string   `json:"url,omitempty"`       // The http or https URL of an M3U list, which the origin fetches.
	Groups   []string `json:"groups,omitempty"`    // Only these groups are imported. A * stands for any text.
	Prefix   string   `json:"prefix,omitempty"`    // It is put in front of the channels' names.
	OnDemand *bool    `json:"on_demand,omitempty"` // Whether the channels are on demand. Without it, new channels are, and the others stay as they are.
	DryRun   bool     `json:"dry_run,omitempty"`   // True reports what would happen, and changes nothing.

	Source      string   `json:"source,omitempty"`      // The source that remembers the list, which is made if it is new. Without it, weir looks for the one that had this list.
	Username    string   `json:"username,omitempty"`    // With it, url is that of a server with the Xtream Codes API.
	Password    string   `json:"password,omitempty"`    // The password for that username.
	BackupOf    string   `json:"backup_of,omitempty"`   // A new source adds no channels, but gives those of this source a further input.
	Force       bool     `json:"force,omitempty"`       // True takes a list that has lost most of its channels, or is ambiguous. A channel in doubt then goes by its title and its EPG ID.
	ByURL       bool     `json:"by_url,omitempty"`      // True takes an ambiguous list, and leaves each channel in doubt on its URL, whatever that shows now.
	Every       *Seconds `json:"every,omitempty"`       // How often the source's URL is refreshed: 0 for never, or at least 60. A new source has six hours.
	Connections *int     `json:"connections,omitempty"` // How many connections the source allows. With 0, what its Xtream account says, or any number.
	EPG         *bool    `json:"epg,omitempty"`         // Whether the EPG that the source names is used, as it is for a new one.

	AllowPrivate *bool `json:"allow_private,omitempty"` // Whether its streams and its EPG may be at any private address, and not only at the list's own. A new source has false.
	FollowGroups *bool `json:"follow_groups,omitempty"` // Whether it may move channels between packages without asking. A new source has false.
	VerifyTLS    *bool `json:"verify_tls,omitempty"`    // Whether the certificates of the list, its streams and its EPG are verified, as they are for a new source.

	Headers map[string]string `json:"headers,omitempty"` // Headers to set for its list, streams, EPG and logos, such as User-Agent. An empty value removes one, and the others stay.

	Encoding *string `json:"encoding,omitempty"` // The encoding of the list's lines that are not UTF-8, such as windows-1251. The source keeps it. With an empty text, weir guesses it, as for a new source.

	From     string    `json:"from,omitempty"`     // The name of the file, or the URL, from which entries or list were read. The origin refreshes a URL.
	Complete bool      `json:"complete,omitempty"` // True says that entries are the whole list, so that the source's other channels have left it.
	Guides   []string  `json:"guides,omitempty"`   // With entries, the URLs of the EPG that the list names.
	Skipped  []Dropped `json:"skipped,omitempty"`  // With entries, those of the list that weir cannot play, by their reasons.
	Guess    Guess     `json:"guess,omitzero"`     // With entries, the encoding that their reader has guessed.
}

// A Guess says how the lines of a file were read that are not UTF-8, and whose encoding nobody has stated.
type Guess struct {
	Encoding string `json:"encoding"` // The encoding that was assumed. With utf-8, the lines only have damaged bytes.
	Line     int    `json:"line"`     // The first of those lines.
}

// An Entry is a channel as a list has it.
type Entry struct {
	Input    string   `json:"input"`               // The URL of its stream.
	Title    string   `json:"title"`               // Its title, from which its name is made.
	Logo     string   `json:"logo,omitempty"`      // The URL of its logo.
	Tags     []string `json:"tags,omitempty"`      // Its groups.
	Number   int      `json:"number,omitempty"`    // Its position in apps' lists.
	GuideID  string   `json:"guide_id,omitempty"`  // Its ID in the XMLTV file.
	StreamID int      `json:"stream_id,omitempty"` // Its ID in the Xtream Codes API. The channel gets it unless it has one, or another channel has this one.
	Radio    bool     `json:"radio,omitempty"`     // True lists it as a radio station until it is published with video.
	Omit     bool     `json:"omit,omitempty"`      // True skips it, and keeps other entries of the same title from taking its channel.

	SubNumber  int      `json:"sub_number,omitempty"`  // The 1 of the number 7.1.
	GuideName  string   `json:"guide_name,omitempty"`  // Its name in the XMLTV file, if that is not its title.
	GuideShift Seconds  `json:"guide_shift,omitempty"` // How much later than in that file its programmes start.
	Adult      bool     `json:"adult,omitempty"`       // True says that it is for adults.
	Dropped    []string `json:"dropped,omitempty"`     // What else the list says of it, for the report.
}

// What an import does with an entry.
const (
	Added     = "added"
	Updated   = "updated"
	Unchanged = "unchanged"
	Skipped   = "skipped"
)

// An Imported says what became of an entry. It contains no secret.
type Imported struct {
	Title   string `json:"title"`             // The entry's title.
	Channel string `json:"channel,omitempty"` // The name of its channel.
	// What the import did with it.
	Result string `json:"result" enum:"added,updated,unchanged,skipped,gone"`
	Why    string `json:"why,omitempty"` // Why it was skipped, or why its channel lacks the list's URL.
	// What makes it uncertain which channel the entry is.
	Doubt string `json:"doubt,omitempty"`
}

// An Import is the result of importing a list.
type Import struct {
	Entries  []Imported `json:"entries"`            // The entries that were not omitted, in order, and the channels that have left the list.
	Warnings []string   `json:"warnings,omitempty"` // What to check about the import as a whole.
	Groups   []Group    `json:"groups,omitempty"`   // All groups of list or url, by name.
	Refusal  string     `json:"refusal,omitempty"`  // In a dry run of list or url, why so many channels cannot be imported. With a guess, that the source has an encoding, in which the list has to be read again.
	Guides   []string   `json:"guides,omitempty"`   // In a dry run of list or url, the whole URLs of its url-tvg that catalog.guide lacks.

	Source  *Source   `json:"source,omitempty"`  // The source that remembers the list, as it is afterwards.
	Dropped []Dropped `json:"dropped,omitempty"` // What the list says, and weir does not keep.
}

// A Dropped is something that a list says, and that weir does not keep.
type Dropped struct {
	What    string `json:"what"`    // What it is.
	Entries int    `json:"entries"` // How many entries say it.
	Example string `json:"example"` // The title of the first of those.
}

// A Group is a group of an IPTV list.
type Group struct {
	Name     string `json:"name"`     // Its name, as the list spells it.
	Channels int    `json:"channels"` // How many of its entries are live streams.
}

// Import imports a list.
func (c *Client) Import(ctx context.Context, r ImportRequest) (a Import, err error) {
	_, err = c.patient().request(ctx, http.MethodPost, ImportPath, r, &a)
	return a, err
}

// patient returns the client for a request that takes as long as a list is.
func (c *Client) patient() *Client {
	return &Client{kind: c.kind, base: c.base, token: c.token, timeout: max(c.timeout, slow), http: c.http}
}
