package api

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/internal/base/problem"
)

// ClusterPath is the path of the API about an edge's cluster.
const ClusterPath = "/api/v1/cluster"

// A Cluster is what one edge knows of its cluster.
type Cluster struct {
	Node     string `json:"node"`             // The edge that responds.
	Zone     string `json:"zone"`             // Its zone.
	Shield   string `json:"shield,omitempty"` // The zone that this edge requests from before the origins, if that is another one.
	On       bool   `json:"on"`               // False if this edge is configured to run alone.
	Ready    bool   `json:"ready"`            // True if this edge should receive traffic.
	Draining bool   `json:"draining"`         // True if an operator has drained it, or it is stopping.
	Requests int64  `json:"requests"`         // The requests in flight at this edge, without those that wait for a part.
	Hash     string `json:"hash"`             // A digest of the zone's owners and their weights. Edges that agree have the same one.
	// Whether all members of the zone have that hash. "no" is normal for some seconds after a change. It is empty if they were not polled.
	Agree    string       `json:"agree" enum:"yes,no,unknown,"`
	Members  []Member     `json:"members"`            // The edges of the cluster, by name.
	Warnings []string     `json:"warnings"`           // This edge's own problems, with the config keys to check.
	Problems problem.List `json:"problems,omitempty"` // The warnings, each with its code and subject.
}

// goneFor is how long a member that is lost or drained is expected back. After that it is assumed
// to be so on purpose, and scripts, as one that restarts the others, do not wait for it.
const goneFor = 5 * time.Minute

// Wrong returns what is wrong with an edge and its cluster: its warnings, members that are
// neither alive nor excused, and that they disagree. It does not include that the edge is not ready.
func (c *Cluster) Wrong() problem.List {
	wrong := slices.Clone(c.Problems)
	for i := range c.Members {
		m := &c.Members[i]
		if m.State == "alive" || m.State == "other_zone" || m.Self && c.Draining || m.Excused || m.Gone.Duration() > goneFor {
			continue
		}
		text := "member " + m.Name + " is " + strings.ReplaceAll(m.State, "_", " ")
		if m.Why != "" {
			text += ": " + m.Why
		}
		wrong = append(wrong, problem.New(m.problemCode(), m.Name, text))
	}
	switch {
	case c.Agree == Disagreed:
		wrong = append(wrong, problem.New(problem.OwnersDiffer, "",
			"members see different owners: that is normal for some seconds after a change, and a partition if it lasts"))
	case c.Agree == Unknown:
		wrong = append(wrong, problem.New(problem.OwnersUnknown, "", "not all members of the zone report which owners they see"))
	}
	return wrong
}

// problemCode returns the code for the state of a member that is not alive.
func (m *Member) problemCode() problem.Code {
	switch m.State {
	case "lost":
		return problem.MemberLost
	case "failing":
		return problem.MemberFailing
	case "draining":
		return problem.MemberDraining
	}
	return problem.MemberUnroutable
}

// Check returns why an edge is not ready, and what is wrong with it and its cluster; nil:
// nothing.
func (c *Cluster) Check() error {
	wrong := c.Wrong().Texts()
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
	Name string `json:"name"` // The edge's name.
	Self bool   `json:"self"` // True for the edge that responds.
	// Requests to a failing member fail. An unroutable one advertises what this edge does not understand. A lost one is looked for during a day.
	State    string  `json:"state" enum:"alive,draining,failing,other_zone,unroutable,lost"`
	Why      string  `json:"why,omitempty"`     // Why it is not alive.
	Zone     string  `json:"zone"`              // Its zone.
	Weight   int     `json:"weight"`            // Its cluster.weight.
	Share    float64 `json:"share"`             // Its share of the cache keys in the responding edge's zone, from 0 to 1.
	Protocol int     `json:"protocol"`          // Its version of the protocol between edges, or 0 if that is not known.
	Gossip   string  `json:"gossip"`            // The address that it gossips from.
	Peer     string  `json:"peer"`              // The address at which it serves other edges.
	Gone     Seconds `json:"gone,omitempty"`    // How long it has been lost or draining. Health checks ignore the member after 300 seconds.
	Excused  bool    `json:"excused,omitempty"` // True if it is not alive and that is no problem: an autoscaler takes it away, or its machine has left.
	Vitals   *Vitals `json:"vitals,omitempty"`  // What it has just reported.
	Trouble  string  `json:"trouble,omitempty"` // Why it has reported nothing.
	Intake   *Intake `json:"intake,omitempty"`  // Whether viewers are redirected to it. It is absent outside a cluster.
}

// An Intake says whether an edge takes the starting viewers of others, as the responding edge sees it.
type Intake struct {
	Open bool     `json:"open"`           // True if viewers can be redirected to it now.
	URLs []string `json:"urls,omitempty"` // Its URLs for viewers at which it has been reached.
	Why  string   `json:"why,omitempty"`  // Why it takes no viewers, or not all.

	CutOff    bool `json:"cut_off,omitempty"`   // True if it announces URLs for viewers, and responds at none of them.
	Unchecked bool `json:"unchecked,omitempty"` // True if the first check of one of its URLs has not ended yet.
	// True if it is autoscaled, so that it sends only segments for the lasting edges. It gets whole viewers only if those would refuse them.
	SegmentsOnly bool `json:"segments_only,omitempty"`
}

// Vitals are what an edge reports of itself.
type Vitals struct {
	Version string  `json:"version"` // Its version of weir.
	Ready   bool    `json:"ready"`   // True if it should receive traffic.
	Load    float64 `json:"load"`    // The largest share of one of its limits that is in use, where 1 is the limit.
	Level   int     `json:"level"`   // Its overload level. Above 0 it refuses some requests.
	Hash    string  `json:"hash"`    // Its digest of the zone's owners.
	// How far its clock is ahead of the responding edge's, beyond what the round trip explains. Past 30 seconds its requests are refused.
	ClockSkew Seconds `json:"clock_skew"`
	RoundTrip Seconds `json:"round_trip,omitempty"` // How long it took to report.

	Remaining *Remaining `json:"remaining,omitempty"` // Who depended on it up to a second ago. It is absent unless it drains.
}

// An Ownership says which edges request a URL from the origins.
type Ownership struct {
	Node   string   `json:"node"`             // The edge that responds.
	Zone   string   `json:"zone"`             // Its zone.
	Route  string   `json:"route,omitempty"`  // The URL's route. It is absent for the default route.
	Path   string   `json:"path"`             // The path that is sent to the origin, without a token.
	Query  string   `json:"query"`            // The part of the query that is used.
	Kind   string   `json:"kind"`             // What the URL is, such as playlist, segment or init.
	Key    string   `json:"key"`              // The cache key.
	Hashed string   `json:"hashed"`           // The text that is hashed to choose the owner.
	Why    string   `json:"why"`              // Why that text is hashed.
	Shield string   `json:"shield,omitempty"` // The zone that this edge requests from before the origins, if that is another one.
	Way    []string `json:"way"`              // The edges that a viewer's request passes, from this one to the origins.
	Owners []Claim  `json:"owners"`           // The members, by score.
}

// A Claim is a member's rank among the owners of an object.
type Claim struct {
	Name   string  `json:"name"`             // The edge's name.
	Self   bool    `json:"self"`             // True for the edge that responds.
	Rank   int     `json:"rank"`             // Rank 1 fetches the object, and rank 2 is its fallback. A member with 0 may own nothing now.
	Shield int     `json:"shield,omitempty"` // Its rank in the shield zone.
	Score  float64 `json:"score"`            // Its score for this object. The highest one wins.
	Weight int     `json:"weight"`           // Its cluster.weight.
	Zone   string  `json:"zone"`             // Its zone.
	// Its state as a member.
	State string `json:"state" enum:"alive,draining,failing,other_zone,unroutable,lost"`
	Why   string `json:"why"` // Why it has that rank.
}

// Keys says which of the cluster's keys each member has, by their fingerprints.
type Keys struct {
	Node    string       `json:"node"`             // The edge that responds.
	Keys    []Key        `json:"keys"`             // This edge's keys in its order, then the others by fingerprint.
	Members []MemberKeys `json:"members"`          // The keys of each member.
	Silent  []string     `json:"silent,omitempty"` // The members that report no key, because they have none.
}

// A Key is one of the cluster's keys.
type Key struct {
	Mark    string   `json:"mark"`    // Its fingerprint.
	Own     bool     `json:"own"`     // True if this edge has it.
	Used    []string `json:"used"`    // The members that sign and encrypt with it.
	Known   []string `json:"known"`   // The members that accept it, including those that use it.
	Missing []string `json:"missing"` // The members that report keys, but not this one.
}

// MemberKeys lists the keys of one member.
type MemberKeys struct {
	Name  string   `json:"name"`  // The edge's name.
	Marks []string `json:"marks"` // The fingerprints of its keys, starting with the one that it uses.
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

// Keys returns which members know which of the cluster's keys.
func (c *Client) Keys(ctx context.Context) (a Keys, err error) {
	_, err = c.request(ctx, http.MethodGet, ClusterPath+"/keys", nil, &a)
	return a, err
}
