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
	Entries  []Entry `json:"entries"`
	Prefix   string  `json:"prefix,omitempty"`    // of the channels' names
	OnDemand *bool   `json:"on_demand,omitempty"` // nil: new channels are on demand, and the others stay as they are
	DryRun   bool    `json:"dry_run,omitempty"`
}

// An Entry is a channel as a list has it.
type Entry struct {
	Input   string   `json:"input"`
	Title   string   `json:"title"`
	Logo    string   `json:"logo,omitempty"`
	Tags    []string `json:"tags,omitempty"`
	Number  int      `json:"number,omitempty"`
	GuideID string   `json:"guide_id,omitempty"`
	Omit    bool     `json:"omit,omitempty"` // it is not imported now, and no other entry may take its channel
}

// What an import does with an entry.
const (
	Added     = "added"
	Updated   = "updated"
	Unchanged = "unchanged"
	Skipped   = "skipped"
)

// An Imported is what became of an entry. No secret is in it.
type Imported struct {
	Title   string `json:"title"`
	Channel string `json:"channel,omitempty"`
	Result  string `json:"result"`
	Why     string `json:"why,omitempty"` // it was skipped
}

// An Import has the entries that were not omitted, in order.
type Import struct {
	Entries  []Imported `json:"entries"`
	Warnings []string   `json:"warnings,omitempty"`
}

// Import imports a list.
func (c *Client) Import(ctx context.Context, r ImportRequest) (a Import, err error) {
	patient := &Client{kind: c.kind, base: c.base, token: c.token, timeout: max(c.timeout, slow), http: c.http}
	_, err = patient.request(ctx, http.MethodPost, ImportPath, r, &a)
	return a, err
}
