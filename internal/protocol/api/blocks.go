package api

import (
	"context"
	"net/http"
	"time"
)

// Paths of the API that shuts viewers out, on edges.
const (
	BlocksPath           = "/api/v1/blocks"
	EndSessionsPath      = SessionsPath + "/end"
	SubscriberChecksPath = "/api/v1/subscriber-checks"
)

// A BlockRequest says which addresses edges refuse, and for how long.
type BlockRequest struct {
	// An address, or a prefix such as 192.0.2.0/24, whose host bits do not count. An IPv6 address stands for its /64.
	Address string   `json:"address"`
	For     *Seconds `json:"for,omitempty"` // How long edges refuse it, from now on. The default is a day, and the limit is 30 days.
	// True blocks a prefix that is wider than /16, or /32 of IPv6, or that overlaps clients.trusted_proxies or clients.exempt.
	Force bool     `json:"force,omitempty"`
	Lift  bool     `json:"lift,omitempty"` // True ends the block of exactly that address or prefix.
	Wait  *Seconds `json:"wait,omitempty"` // How long to wait for the other edges. The default is 2 seconds, and the limit is 60.
}

// An EndRequest says whose playback edges end, by exactly one of device and subject.
type EndRequest struct {
	Device  string   `json:"device,omitempty"`  // The device of a running session.
	Subject string   `json:"subject,omitempty"` // All devices of a subscriber, or of the sub of a running session.
	For     *Seconds `json:"for,omitempty"`     // How long they cannot play, from now on. The default is 10 minutes, and the limit is 30 days.
	Lift    bool     `json:"lift,omitempty"`    // True lets them play again.
	Wait    *Seconds `json:"wait,omitempty"`    // How long to wait for the other edges. The default is 2 seconds, and the limit is 60.
}

// A Block makes edges refuse some viewers for a time. Their links and tokens stay valid.
type Block struct {
	// Whom it refuses. An address gets nothing, and a device or an account no playback.
	Kind    string    `json:"kind" enum:"address,device,account"`
	Value   string    `json:"value"`             // The prefix, the device or the subject.
	Subject string    `json:"subject,omitempty"` // Whose device it is.
	Made    time.Time `json:"made"`              // When it was made.
	Until   time.Time `json:"until,omitzero"`    // When it ends. It is absent if the block was lifted.
}

// Blocks is a list of blocks.
type Blocks struct {
	Blocks []Block `json:"blocks"` // Those in force, the newest first.
	Total  int     `json:"total"`  // How many match the request.
}

// A Confirmation says which edges have applied a change.
type Confirmation struct {
	Done        bool     `json:"done"`                  // True if it is in force on all edges.
	Edges       int      `json:"edges"`                 // How many edges have confirmed it.
	Unconfirmed []string `json:"unconfirmed,omitempty"` // The edges that had not when the wait ended, and those that are lost.
}

// A BlockResult is a block that was just made or lifted.
type BlockResult struct {
	Block
	Confirmation

	Unsaved string `json:"unsaved,omitempty"` // Why this edge could not save it, if no other edge does. A restart then forgets it.
	Warning string `json:"warning,omitempty"` // It says that no edge has a directory for revocations.
}

// A SubscriberCheck says what edges should know of a subscriber, as in the response to a change.
type SubscriberCheck struct {
	Name      string   `json:"name"`                // The subscriber's name.
	Link      string   `json:"link"`                // The path of their link.
	Suspended bool     `json:"suspended,omitempty"` // True if they are suspended.
	Wait      *Seconds `json:"wait,omitempty"`      // How long to wait for the edges. The default is 2 seconds, and the limit is 60.
}

// Block blocks an address or lifts its block, and returns when all edges have applied that, or after r.Wait.
func (c *Client) Block(ctx context.Context, r BlockRequest) (b BlockResult, err error) {
	_, err = c.request(ctx, http.MethodPost, BlocksPath, r, &b)
	return b, err
}

// EndSessions is Block for a device or an account.
func (c *Client) EndSessions(ctx context.Context, r EndRequest) (b BlockResult, err error) {
	_, err = c.request(ctx, http.MethodPost, EndSessionsPath, r, &b)
	return b, err
}

// Blocks returns all that are in force.
func (c *Client) Blocks(ctx context.Context) (all Blocks, err error) {
	_, err = c.request(ctx, http.MethodGet, BlocksPath, nil, &all)
	return all, err
}

// CheckSubscriber returns when all edges have a subscriber's link and suspension, or after r.Wait.
func (c *Client) CheckSubscriber(ctx context.Context, r SubscriberCheck) (got Confirmation, err error) {
	_, err = c.request(ctx, http.MethodPost, SubscriberChecksPath, r, &got)
	return got, err
}
