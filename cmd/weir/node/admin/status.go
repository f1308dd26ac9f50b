package admin

import "time"

// Status is what /-/ready answers. A node with Reasons is not ready.
type Status struct {
	State      string            `json:"state"`
	Reasons    []string          `json:"reasons,omitempty"`
	Warnings   []string          `json:"warnings,omitempty"` // what is wrong although the node serves
	Origins    *OriginsStatus    `json:"origins,omitempty"`
	Members    int               `json:"members,omitempty"` // of the cluster, alive
	Advertised *AdvertisedStatus `json:"advertised,omitempty"`
	Streams    int               `json:"streams,omitempty"`
	Store      *StoreStatus      `json:"store,omitempty"`
	Peer       *PeerStatus       `json:"peer,omitempty"`
}

// PeerStatus is how an origin stands with the other one of its pair.
type PeerStatus struct {
	State  string    `json:"state"` // starting, away, catching_up, in_sync
	Since  time.Time `json:"since,omitzero"`
	Behind []string  `json:"behind"` // the channels and collections that this origin is catching up with
}

// OriginsStatus is how many origins an edge can use.
type OriginsStatus struct {
	Up  int `json:"up"` // not known to fail
	All int `json:"all"`
}

// AdvertisedStatus is the address that an edge advertises to the others.
type AdvertisedStatus struct {
	Gossip string `json:"gossip"`
	Peers  string `json:"peers"`
	By     string `json:"by"` // what decided that, as a config key
}

// StoreStatus is the state of an origin's disk. No state makes the origin unready: live playback
// does not need the disk.
type StoreStatus struct {
	State  string    `json:"state"` // ok, slow, full, failing
	Since  time.Time `json:"since,omitzero"`
	Behind string    `json:"behind"` // how long the oldest segment has waited to be durable
	Queue  int64     `json:"queue_bytes"`
	Bytes  int64     `json:"bytes"`
	Free   int64     `json:"free_bytes"`
}
