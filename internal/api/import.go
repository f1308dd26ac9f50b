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
	Groups   []string `json:"groups,omitempty"`    // Only these groups of list or url are imported. A * stands for any text.
	Prefix   string   `json:"prefix,omitempty"`    // It is put in front of the channels' names.
	OnDemand *bool    `json:"on_demand,omitempty"` // Whether the channels are on demand. Without it, new channels are, and the others stay as they are.
	DryRun   bool     `json:"dry_run,omitempty"`   // True reports what would happen, and changes nothing.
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
	Result string `json:"result" enum:"added,updated,unchanged,skipped"`
	Why    string `json:"why,omitempty"` // Why it was skipped.
}

// An Import is the result of importing a list.
type Import struct {
	Entries  []Imported `json:"entries"`            // The entries that were not omitted, in order.
	Warnings []string   `json:"warnings,omitempty"` // What to check about the import as a whole.
	Groups   []Group    `json:"groups,omitempty"`   // All groups of list or url, by name.
	Refusal  string     `json:"refusal,omitempty"`  // In a dry run of list or url, why so many channels cannot be imported.
	Guides   []string   `json:"guides,omitempty"`   // In a dry run of list or url, the whole URLs of its url-tvg that catalog.guide lacks.
}

// A Group is a group of an IPTV list.
type Group struct {
	Name     string `json:"name"`     // Its name, as the list spells it.
	Channels int    `json:"channels"` // How many of its entries are live streams.
}

// Import imports a list.
func (c *Client) Import(ctx context.Context, r ImportRequest) (a Import, err error) {
	patient := &Client{kind: c.kind, base: c.base, token: c.token, timeout: max(c.timeout, slow), http: c.http}
	_, err = patient.request(ctx, http.MethodPost, ImportPath, r, &a)
	return a, err
}
