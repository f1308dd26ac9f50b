package api

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"time"
)

// Paths of the API about secrets.
const (
	SecretsPath        = "/api/v1/secrets"
	SecretExchangePath = "/api/v1/secrets-exchange"
)

// The secrets that can be replaced.
const (
	SecretLinks       = "links"
	SecretSubscribers = "subscribers"
	SecretContent     = "content"
	SecretWatermarks  = "watermarks"
	SecretPull        = "pull"
	SecretCluster     = "cluster"
	SecretPair        = "pair"
	SecretFleet       = "fleet"
	SecretService     = "service"
	SecretAdmin       = "admin"
)

// Secrets says which nodes have which secrets. It names each by an ID.
type Secrets struct {
	Nodes    []NodeSecrets `json:"nodes"`              // This node, and then all that it reaches.
	Warnings []string      `json:"warnings,omitempty"` // What is left for you to do after a change.
	Token    string        `json:"token,omitempty"`    // The admin token that has just replaced another, if this node could not write it to its file.
}

// NodeSecrets are the secrets of one node.
type NodeSecrets struct {
	ID       string   `json:"id,omitempty"`       // It tells this process from others.
	Name     string   `json:"name"`               // The node's name.
	Parts    []string `json:"parts,omitempty"`    // What it runs: an origin, an edge, both, or an encoder.
	Secrets  []Secret `json:"secrets"`            // Those that it has.
	Replaces []string `json:"replaces,omitempty"` // The names of the secrets that its release can replace.
	Error    string   `json:"error,omitempty"`    // Why it has not responded, or has not taken a change.
}

// A Secret is one secret of a node.
type Secret struct {
	Name       string       `json:"name" enum:"links,subscribers,content,watermarks,pull,cluster,pair,fleet,service,admin"` // What it is for.
	ID         string       `json:"id"`                                                                                     // The ID of the secret that is in use.
	Until      time.Time    `json:"until,omitzero"`                                                                         // When it stops counting, if another is about to take over.
	Others     []SecretTerm `json:"others,omitempty"`                                                                       // The secrets that count beside it.
	File       string       `json:"file,omitempty"`                                                                         // Where the node's config has it.
	Outdated   bool         `json:"outdated,omitempty"`                                                                     // That file has an earlier secret, because the node may not write it.
	SharedWith string       `json:"shared_with,omitempty"`                                                                  // The config key that names that file for something else, which is why the node does not write it.
	Earliest   time.Time    `json:"earliest,omitzero"`                                                                      // No other secret can take over before then.
	Obstacle   string       `json:"obstacle,omitempty"`                                                                     // Why it cannot be replaced now.
}

// A SecretTerm is a secret that counts, and is not in use.
type SecretTerm struct {
	ID    string    `json:"id"`             // Its ID.
	From  time.Time `json:"from,omitzero"`  // When a new one takes over. It is absent until all nodes have it.
	Until time.Time `json:"until,omitzero"` // When a former one stops counting.
}

// A SecretRequest replaces a secret, or ends the time in which its former ones count.
type SecretRequest struct {
	// For how long the former secret still counts. For a replacement, the default is 30 days for links and subscribers, a day for content and pull, and 10 minutes for cluster, pair and fleet. watermarks, service and admin have none. To end that time, it is 0.
	Grace *Seconds `json:"grace,omitempty"`
	Force bool     `json:"force,omitempty"` // True goes on although a node does not respond, or cannot take the change.
}

// Secrets returns the secrets of all nodes.
func (c *Client) Secrets(ctx context.Context) (a Secrets, err error) {
	_, err = c.Forward(ctx, Forwarded{Method: http.MethodGet, Target: SecretsPath}, &a)
	return a, err
}

// ChangeSecret requests the verb replace or end for a secret. Only ctx limits how long that takes.
func (c *Client) ChangeSecret(ctx context.Context, name, verb string, req SecretRequest) (a Secrets, err error) {
	f, err := JSONPost(SecretsPath+"/"+url.PathEscape(name)+"/"+verb, req)
	if err == nil {
		_, err = c.Forward(ctx, f, &a)
	}
	return a, err
}

// JSONPost returns a POST with a body in JSON.
func JSONPost(target string, body any) (Forwarded, error) {
	text, err := json.Marshal(body)
	return Forwarded{Method: http.MethodPost, Target: target, Header: http.Header{"Content-Type": {"application/json"}},
		Body: bytes.NewReader(text), Size: int64(len(text))}, err
}

func secretOperations() []Operation {
	const one, exchange = SecretsPath + "/{name}", Media("application/json")
	return []Operation{
		{ID: "listSecrets", Route: "GET " + SecretsPath, Summary: "List the IDs of all nodes' secrets",
			Allow: TokenHolders, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Secrets{})},
		{ID: "replaceSecret", Route: "POST " + one + "/replace", Summary: "Replace a secret",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "The name is one that a Secret can have. Each request makes another secret, so do not repeat it blindly.",
			Body:        SecretRequest{}, Responses: ok(Secrets{})},
		{ID: "endFormerSecrets", Route: "POST " + one + "/end", Summary: "End the time in which former secrets count",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Body: SecretRequest{}, Responses: ok(Secrets{})},
		{ID: "getReplacements", Route: "GET " + SecretExchangePath, Summary: "Fetch the replacements of secrets",
			Allow: Operators, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Description: "It is for edges that have this node among their admin.origins.",
			Query:       []Parameter{optional("digest", "", "Says which ones the edge has.")}, Responses: ok(exchange)},
		{ID: "passReplacements", Route: "POST " + SecretExchangePath, Summary: "Pass replacements of secrets on",
			Allow: Operators, Redact: Nothing, Audit: Logged, Forward: Nowhere,
			Description: "It is for the same edges.", Body: exchange, Responses: ok(exchange)},
	}
}
