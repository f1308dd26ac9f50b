package api

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/internal/backoff"
)

// ClusterPath is the path of the API about an edge's cluster.
const ClusterPath = "/api/v1/cluster"

// A Cluster is what one edge knows of its cluster.
type Cluster struct {
	Node     string   `json:"node"` // the edge that says so
	Zone     string   `json:"zone"`
	Shield   string   `json:"shield,omitempty"` // the zone whose owners are asked before the origins, if that is another one
	On       bool     `json:"on"`               // false: this edge is configured to be alone
	Ready    bool     `json:"ready"`            // this edge should get traffic
	Draining bool     `json:"draining"`         // an operator drained it, or it stops
	Requests int64    `json:"requests"`         // in flight at this edge, without those that wait for a part
	Hash     string   `json:"hash"`             // of who may own keys in this zone, with weights: equal where edges agree
	Agree    string   `json:"agree"`            // whether the zone's members do: see the constants; "": they were not asked
	Members  []Member `json:"members"`          // by name
	Warnings []string `json:"warnings"`         // what is wrong with this edge, and what to do; an older weir does not say
}

// goneFor is how long a member that is lost or drained is expected back. After that it is assumed
// to be so on purpose, and scripts, as one that restarts the others, do not wait for it.
const goneFor = 5 * time.Minute

// Wrong returns what is wrong with an edge and its cluster: its warnings, members that are
// not alive, and that they disagree. It does not include that the edge is not ready.
func (c *Cluster) Wrong() []string {
	wrong := slices.Clone(c.Warnings)
	for i := range c.Members {
		m := &c.Members[i]
		if m.State == "alive" || m.State == "other_zone" || m.Self && c.Draining || m.Gone.Duration() > goneFor {
			continue
		}
		text := "member " + m.Name + " is " + strings.ReplaceAll(m.State, "_", " ")
		if m.Why != "" {
			text += ": " + m.Why
		}
		wrong = append(wrong, text)
	}
	switch {
	case c.Agree == Disagreed:
		wrong = append(wrong, "members see different owners: that is normal for some seconds after a change, and a partition if it lasts")
	case c.Agree == Unknown && c.On: // an older weir says so of an edge alone
		wrong = append(wrong, "not all members of the zone report which owners they see")
	}
	return wrong
}

// Check returns why an edge is not ready, and what is wrong with it and its cluster; nil:
// nothing.
func (c *Cluster) Check() error {
	wrong := c.Wrong()
	switch {
	case c.Draining:
		wrong = append([]string{"not ready: it is draining"}, wrong...)
	case !c.Ready:
		wrong = append([]string{"not ready: it is starting"}, wrong...)
	}
	if len(wrong) == 0 {
		return nil
	}
	return errors.New(c.Node + ": " + strings.Join(wrong, "; "))
}

// Whether members see the same owners.
const (
	Agreed    = "yes"
	Disagreed = "no"      // one at least sees others
	Unknown   = "unknown" // one at least did not say
)

// A Member is an edge as another one sees it.
type Member struct {
	Name     string  `json:"name"`
	Self     bool    `json:"self"`
	State    string  `json:"state"`         // alive, draining, failing, other_zone, unroutable, lost
	Why      string  `json:"why,omitempty"` // why not alive
	Zone     string  `json:"zone"`
	Weight   int     `json:"weight"`
	Share    float64 `json:"share"`             // of the keys of the asked edge's zone, from 0 to 1
	Protocol int     `json:"protocol"`          // version of the protocol between edges; 0: not known
	Gossip   string  `json:"gossip"`            // address it gossips from
	Peer     string  `json:"peer"`              // address it answers edges on
	Gone     Seconds `json:"gone,omitempty"`    // for how long it has been lost or draining; an older weir does not say
	Vitals   *Vitals `json:"vitals,omitempty"`  // what it reported just now; nil: nothing
	Trouble  string  `json:"trouble,omitempty"` // why it reported nothing
}

// Vitals are what an edge reports of itself.
type Vitals struct {
	Version   string  `json:"version"`
	Ready     bool    `json:"ready"`
	Load      float64 `json:"load"`                 // largest share of a limit in use, from 0 to 1; of bandwidth above
	Level     int     `json:"level"`                // of overload: above 0 it refuses some requests
	Hash      string  `json:"hash"`                 // as in Cluster
	ClockSkew Seconds `json:"clock_skew"`           // how far its clock is ahead of the asked edge's; 0: no further than the round trip explains
	RoundTrip Seconds `json:"round_trip,omitempty"` // how long it took to say so
}

// An Ownership is which edges request a URL from the origins.
type Ownership struct {
	Node   string   `json:"node"` // who says so
	Zone   string   `json:"zone"`
	Route  string   `json:"route,omitempty"` // "": the default one
	Path   string   `json:"path"`            // as it goes upstream: without a token
	Query  string   `json:"query"`           // as far as it is used
	Kind   string   `json:"kind"`            // playlist, segment, init, other
	Key    string   `json:"key"`             // the cache key
	Hashed string   `json:"hashed"`
	Why    string   `json:"why"`              // why that is what is hashed
	Shield string   `json:"shield,omitempty"` // as in Cluster
	Way    []string `json:"way"`              // the edges that a viewer's request passes from this one to the origins
	Owners []Claim  `json:"owners"`
}

// A Claim is a member's rank among the owners of an object.
type Claim struct {
	Name   string  `json:"name"`
	Self   bool    `json:"self"`
	Rank   int     `json:"rank"`             // 1: it owns the object; 2: it would without the first; 0: it may own nothing now
	Shield int     `json:"shield,omitempty"` // the same in the shield zone
	Score  float64 `json:"score"`
	Weight int     `json:"weight"`
	Zone   string  `json:"zone"`
	State  string  `json:"state"`
	Why    string  `json:"why"`
}

// Drained is the response to draining an edge, or undoing that.
type Drained struct {
	Node     string `json:"node"`
	Draining bool   `json:"draining"`
	Ready    bool   `json:"ready"`
	Told     bool   `json:"told"`              // another edge knows, or there is none
	Warning  string `json:"warning,omitempty"` // why not
}

// Keys are which of the cluster's secrets each member has, by their fingerprints.
type Keys struct {
	Node    string       `json:"node"` // who says so
	Keys    []Key        `json:"keys"` // those of this edge in its order, then others by mark
	Members []MemberKeys `json:"members"`
	Silent  []string     `json:"silent,omitempty"` // members that report no key: they have none, or are of an older version
}

// A Key is one that a member knows.
type Key struct {
	Mark    string   `json:"mark"`
	Own     bool     `json:"own"`     // this edge has it
	Used    []string `json:"used"`    // members that sign and encrypt with it
	Known   []string `json:"known"`   // members that accept it, these included
	Missing []string `json:"missing"` // members that report keys, but not this one
}

// MemberKeys are the marks of one member, the key that it uses first.
type MemberKeys struct {
	Name  string   `json:"name"`
	Marks []string `json:"marks"`
}

// Cluster returns what an edge knows of its cluster.
func (c *Client) Cluster(ctx context.Context) (a Cluster, err error) {
	_, err = c.request(ctx, http.MethodGet, ClusterPath, nil, &a)
	return a, err
}

// Owner returns which edges request a path with its query, or a URL, from the
// origins.
func (c *Client) Owner(ctx context.Context, target string) (a Ownership, err error) {
	_, err = c.request(ctx, http.MethodGet, ClusterPath+"/owner?url="+url.QueryEscape(target), nil, &a)
	return a, err
}

// Drain moves an edge's keys and new viewers to others, while it still serves.
func (c *Client) Drain(ctx context.Context) (a Drained, err error) {
	_, err = c.request(ctx, http.MethodPost, ClusterPath+"/drain", nil, &a)
	return a, err
}

// Undrain undoes Drain.
func (c *Client) Undrain(ctx context.Context) (a Drained, err error) {
	_, err = c.request(ctx, http.MethodPost, ClusterPath+"/undrain", nil, &a)
	return a, err
}

// Keys returns which members know which of the cluster's keys.
func (c *Client) Keys(ctx context.Context) (a Keys, err error) {
	_, err = c.request(ctx, http.MethodGet, ClusterPath+"/keys", nil, &a)
	return a, err
}

// Quiet waits until an edge has no requests in flight, or ctx is done, and
// returns how many it had last.
func (c *Client) Quiet(ctx context.Context) (requests int64, err error) {
	for {
		a, err := c.Cluster(ctx)
		switch {
		case ctx.Err() != nil:
			return requests, nil
		case err != nil:
			return requests, err
		case a.Requests == 0:
			return 0, nil
		}
		requests = a.Requests
		if !backoff.Sleep(ctx, 500*time.Millisecond) {
			return requests, nil
		}
	}
}
