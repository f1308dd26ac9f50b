package api

import "time"

// ChangesPath is where a node lists who changed what.
const ChangesPath = "/api/v1/changes"

// A Change is a request that an operator sent to change something.
type Change struct {
	Time    time.Time `json:"time"`             // When the node responded.
	By      string    `json:"by"`               // The name of the admin token.
	Via     string    `json:"via,omitempty"`    // The name of the token of the edge that passed the request on.
	Address string    `json:"address"`          // The IP address of the operator.
	Node    string    `json:"node"`             // The node that handled the request.
	Action  string    `json:"action"`           // What was requested, as in: Stop a channel.
	Object  string    `json:"object,omitempty"` // The object that it was requested for, as in news.
	Status  int       `json:"status"`           // The HTTP status of the response. From 400 on, the request failed.
	Reason  string    `json:"reason,omitempty"` // Why it failed, as in the reason of an error.
}

// Changes are one page of the changes, the newest first.
type Changes struct {
	Changes []Change `json:"changes"`           // The changes of this node, and of the nodes that it works with.
	Total   int      `json:"total"`             // How many match the request.
	Missing []string `json:"missing,omitempty"` // Which nodes did not respond, so that their changes are not listed, and why.
}
