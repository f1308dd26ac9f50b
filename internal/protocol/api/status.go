package api

import (
	"time"

	"weir/internal/base/problem"
)

// Status is how a node is, as /-/ready shows it. A node with Reasons is not ready, and receives no traffic unless it is Needed.
type Status struct {
	State      string            `json:"state"`                // It is starting, ready or draining.
	Reasons    []string          `json:"reasons,omitempty"`    // Why the node is not ready.
	Needed     bool              `json:"needed,omitempty"`     // True if it is drained, but no other edge of its cluster can take its viewers.
	Warnings   []string          `json:"warnings,omitempty"`   // What is wrong although the node serves.
	Problems   problem.List      `json:"problems,omitempty"`   // The warnings, each with its code and subject.
	Origins    *OriginsStatus    `json:"origins,omitempty"`    // The origins of an edge.
	Members    int               `json:"members,omitempty"`    // How many edges of the cluster are alive.
	Advertised *AdvertisedStatus `json:"advertised,omitempty"` // Where the other edges reach this one.
	Streams    int               `json:"streams,omitempty"`    // How many channels an origin or an encoder has.
	Store      *StoreStatus      `json:"store,omitempty"`      // The disk of an origin.
	Peer       *PeerStatus       `json:"peer,omitempty"`       // The other origin of a pair.
}

// PeerStatus is how an origin stands with the other one of its pair.
type PeerStatus struct {
	State  string    `json:"state"`          // It is starting, away, catching_up or in_sync.
	Since  time.Time `json:"since,omitzero"` // When that state began.
	Behind []string  `json:"behind"`         // The channels and collections that this origin is catching up with.
}

// OriginsStatus is how many origins an edge can use.
type OriginsStatus struct {
	Up  int `json:"up"`  // How many are not known to fail.
	All int `json:"all"` // How many are configured.
}

// AdvertisedStatus is the address that an edge advertises to the others.
type AdvertisedStatus struct {
	Gossip string `json:"gossip"` // The address for gossip.
	Peers  string `json:"peers"`  // The address of the peer listener.
	By     string `json:"by"`     // What decided that, as a config key.
}

// StoreStatus is the state of an origin's disk. No state makes the origin unready: live playback
// does not need the disk.
type StoreStatus struct {
	State  string    `json:"state"`          // It is ok, slow, full or failing.
	Since  time.Time `json:"since,omitzero"` // When a state other than ok began.
	Behind string    `json:"behind"`         // How long the oldest segment has waited to be durable.
	Queue  int64     `json:"queue_bytes"`    // How many bytes wait to be written.
	Bytes  int64     `json:"bytes"`          // How many bytes the store has.
	Free   int64     `json:"free_bytes"`     // How many bytes are free on its disk.
}
