package api

import (
	"context"
	"net/http"
	"slices"
	"time"
)

// NodePath is where a node says what it has, and who the caller is.
const NodePath = "/api/v1/node"

// The parts that an admin listener can have.
const (
	PartOrigin  = "origin"
	PartEdge    = "edge"
	PartEncoder = "encoder"
)

// A Node is what one admin listener offers to its caller.
type Node struct {
	Name        string     `json:"name"`                   // The node's name.
	Version     string     `json:"version"`                // The version of weir.
	Status      Status     `json:"status"`                 // How the node is.
	Parts       []string   `json:"parts"`                  // Whose API the listener serves: origin, edge, both, or encoder.
	Origin      string     `json:"origin,omitempty"`       // The admin listener to which this edge passes the origin's API. If it is absent, it passes nothing on.
	OriginError string     `json:"origin_error,omitempty"` // Why no origin of admin.origins can be used now.
	Unreached   []string   `json:"unreached,omitempty"`    // The other origins of admin.origins, if they are neither a pair nor a fleet. What is passed on does not reach them.
	Fleet       bool       `json:"fleet"`                  // True if the origin or encoder is a node of a fleet.
	Caller      Caller     `json:"caller"`                 // Who sent this request.
	Login       bool       `json:"login"`                  // True if the node has an admin token, so that an operator can log in.
	URLs        PublicURLs `json:"urls"`                   // Where viewers and publishers connect.
	Tokens      bool       `json:"tokens"`                 // True if viewers need a token.
	Links       bool       `json:"links"`                  // True if this listener makes links. They are the plain URLs where viewers need no token.
	LinksError  string     `json:"links_error,omitempty"`  // Why it makes none, and what to set.
	Player      bool       `json:"player"`                 // True if viewers can open the player's pages.
	Xtream      bool       `json:"xtream,omitempty"`       // True if IPTV apps can log in by the Xtream Codes API.
}

// Has reports whether the listener serves the API of a part.
func (n *Node) Has(part string) bool { return slices.Contains(n.Parts, part) }

// A Caller is who sent a request to an admin listener.
type Caller struct {
	Name     string    `json:"name"`             // The name of the operator, or of their admin token. It is empty for a reader on the node's machine who sent none.
	ReadOnly bool      `json:"read_only"`        // True if they can change nothing.
	Expires  time.Time `json:"expires,omitzero"` // When their login ends. If it is absent, they sent a lasting token, or none.
}

// PublicURLs are the scheme, host and port of a service's listeners. Only that for viewers may have a path, which is that
// of public_url. Each is absent if there is no such listener.
type PublicURLs struct {
	Viewers string `json:"viewers,omitempty"` // For viewers, as in https://tv.example.com.
	RTMP    string `json:"rtmp,omitempty"`    // For publishers, as in rtmp://tv.example.com:1935.
	RTMPS   string `json:"rtmps,omitempty"`   // For publishers, as in rtmps://tv.example.com:1936.
	SRT     string `json:"srt,omitempty"`     // For publishers, as in srt://tv.example.com:8890.
	HTTP    string `json:"http,omitempty"`    // For publishers that push HLS, as in http://tv.example.com:8081.
}

// Node returns what the node offers to this client.
func (c *Client) Node(ctx context.Context) (n Node, err error) {
	_, err = c.request(ctx, http.MethodGet, NodePath, nil, &n)
	return n, err
}
