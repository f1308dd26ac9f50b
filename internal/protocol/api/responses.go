package api

// A Reload lists the config keys that a reload found changed.
type Reload struct {
	Live    []string `json:"applied"`       // Those that are in force now.
	Restart []string `json:"needs_restart"` // Those that are not in force until the node restarts.

	Issued []Issued `json:"issued,omitempty"` // What is left of the admin tokens that the reload has ended.
}

// An OriginReport is one origin's response to an edge.
type OriginReport struct {
	Origin   string    `json:"origin"`           // The URL of its admin listener.
	Error    string    `json:"error,omitempty"`  // Why it did not list or change its channels.
	Status   *Status   `json:"status,omitempty"` // Its /-/ready. Only the list has this.
	Channels []Channel `json:"channels"`         // All its channels, or the one that was changed.
}

// OriginReports has the responses of an edge's origins.
type OriginReports struct {
	Origins []OriginReport `json:"origins"` // One for each of admin.origins.
}

// A RemovedAsset confirms that an asset or a video was removed.
type RemovedAsset struct {
	Removed string `json:"removed"` // Its name.
}

// A CancelledRecording confirms that a recording was cancelled.
type CancelledRecording struct {
	Cancelled string `json:"cancelled"` // The name that its asset would have had.
}
