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
	Node     string      `json:"node"` // that responds
	Nodes    []FleetNode `json:"nodes"`
	Problems []string    `json:"problems,omitempty"`
}

// A FleetNode is an origin or an encoder machine.
type FleetNode struct {
	Name     string   `json:"name"`
	State    string   `json:"state"`  // alive, draining or dead
	Origin   bool     `json:"origin"` // else it only encodes
	Pair     string   `json:"pair,omitempty"`
	Address  string   `json:"address"`
	Version  string   `json:"version,omitempty"`
	Labels   []string `json:"labels,omitempty"`
	Channels int      `json:"channels"` // that it publishes or encodes
	Load     float64  `json:"load"`     // what encoding them costs, in percent of a core
	Capacity float64  `json:"capacity"` // likewise
	Trouble  string   `json:"trouble,omitempty"`
}

// A Placement says where in a fleet a channel runs.
type Placement struct {
	Origin     string  `json:"origin,omitempty"`  // an origin or a pair; "": it has none yet
	Encoder    string  `json:"encoder,omitempty"` // the same, or an encoder machine; "": weir does not encode it
	Generation uint64  `json:"generation,omitempty"`
	Cost       float64 `json:"cost"` // of encoding it, in percent of a core
	Problem    string  `json:"problem,omitempty"`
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
