package api

import (
	"context"
	"net/http"
	"net/url"
)

// FleetPath is the path of the API about a fleet of origins.
const FleetPath = "/api/v1/fleet"

// A Fleet is the origins and encoder machines that share a database.
type Fleet struct {
	Node     string      `json:"node"`               // The node that responds.
	Nodes    []FleetNode `json:"nodes"`              // All nodes of the fleet.
	Problems []string    `json:"problems,omitempty"` // What is wrong with the fleet.
	Moves    []Move      `json:"moves,omitempty"`    // The channels that are about to return to a node which is back.
}

// A FleetNode is an origin or an encoder machine.
type FleetNode struct {
	Name string `json:"name"` // Its fleet.name.
	// A draining node gives its channels to others. A dead one has stopped renewing its lease.
	State    string   `json:"state" enum:"alive,draining,dead"`
	Origin   bool     `json:"origin"`            // False if it only encodes.
	Pair     string   `json:"pair,omitempty"`    // The pair that it belongs to.
	Address  string   `json:"address"`           // Where the other nodes reach it.
	Version  string   `json:"version,omitempty"` // Its version of weir.
	Labels   []string `json:"labels,omitempty"`  // Its fleet.labels.
	Channels int      `json:"channels"`          // The number of channels that it publishes or encodes.
	Load     float64  `json:"load"`              // What encoding them costs, in percent of a core.
	Capacity float64  `json:"capacity"`          // How much encoding it accepts, in percent of a core.
	Trouble  string   `json:"trouble,omitempty"` // Why it cannot be reached.
}

// A Placement says where in a fleet a channel runs.
type Placement struct {
	Origin     string  `json:"origin,omitempty"`     // The origin or pair that publishes it. It is absent until it has one.
	Encoder    string  `json:"encoder,omitempty"`    // The origin, pair or encoder machine that encodes it. It is absent if weir does not encode it.
	Generation uint64  `json:"generation,omitempty"` // It grows when the channel moves.
	Cost       float64 `json:"cost"`                 // What encoding it costs, in percent of a core.
	Problem    string  `json:"problem,omitempty"`    // Why it fits on no node.
}

// A MoveRequest says where a channel is to move.
type MoveRequest struct {
	To    string `json:"to"`              // The name of a node or of a pair.
	Force bool   `json:"force,omitempty"` // True skips the check that the node can read the channel's input.
}

// A RebalanceRequest has a fleet even out its load.
type RebalanceRequest struct {
	DryRun bool `json:"dry_run,omitempty"` // True returns the moves, and makes none.
}

// Moves are the result of a move or a rebalance.
type Moves struct {
	Moves []Move `json:"moves"` // The list is empty if no channel has to move.
}

// A Move takes a channel from one node or pair to another.
type Move struct {
	Channel string `json:"channel"`           // The channel's name.
	From    string `json:"from"`              // Its origin before the move, or its encoder if the origin stays.
	To      string `json:"to"`                // The same after the move.
	Problem string `json:"problem,omitempty"` // Why the channel has not moved.
}

// Fleet returns the nodes of the fleet.
func (c *Client) Fleet(ctx context.Context) (a Fleet, err error) {
	_, err = c.request(ctx, http.MethodGet, FleetPath, nil, &a)
	return a, err
}

// DrainNode moves a node's channels to others, or undoes that.
func (c *Client) DrainNode(ctx context.Context, node string, drained bool) (a Fleet, err error) {
	verb := "/undrain"
	if drained {
		verb = "/drain"
	}
	_, err = c.request(ctx, http.MethodPost, FleetPath+"/nodes/"+url.PathEscape(node)+verb, nil, &a)
	return a, err
}

// RemoveNode forgets a dead node.
func (c *Client) RemoveNode(ctx context.Context, node string) (a Fleet, err error) {
	_, err = c.request(ctx, http.MethodDelete, FleetPath+"/nodes/"+url.PathEscape(node), nil, &a)
	return a, err
}

// ForceDrainNode drains a node, also if the others cannot read the inputs of its channels.
func (c *Client) ForceDrainNode(ctx context.Context, node string) (a Fleet, err error) {
	_, err = c.request(ctx, http.MethodPost, FleetPath+"/nodes/"+url.PathEscape(node)+"/drain?force=true", nil, &a)
	return a, err
}

// MoveChannel moves a channel to another node.
func (c *Client) MoveChannel(ctx context.Context, channel string, r MoveRequest) (a Moves, err error) {
	_, err = c.request(ctx, http.MethodPost, FleetPath+"/channels/"+url.PathEscape(channel)+"/move", r, &a)
	return a, err
}

// RebalanceFleet evens out the load of the nodes.
func (c *Client) RebalanceFleet(ctx context.Context, dryRun bool) (a Moves, err error) {
	_, err = c.request(ctx, http.MethodPost, FleetPath+"/rebalance", RebalanceRequest{DryRun: dryRun}, &a)
	return a, err
}
