package api

// LogoutsPath is where an edge exchanges logouts with its admin.origins.
const LogoutsPath = "/api/v1/logouts"

// LoggedOut is the response to a logout.
type LoggedOut struct {
	Caller
	Unconfirmed []string `json:"unconfirmed,omitempty"` // The linked nodes that have not confirmed it. They get it as soon as they can be reached.
	Warning     string   `json:"warning,omitempty"`     // Where or when the login may still work.
}

// Logouts is what one node tells another about the logins that have ended before their time.
type Logouts struct {
	Digest  string   `json:"digest"`            // It is the same on two nodes that know the same logouts.
	Logouts []Logout `json:"logouts,omitempty"` // Those that the receiver may lack.
}

// A Logout says that a login has ended. Only a node that would accept the login can make one, and every node can check it.
type Logout struct {
	Key       string `json:"key"`       // An Ed25519 public key in base64, which stands for the holder and the admin token that signs their logins.
	Expires   int64  `json:"expires"`   // When the login would have ended, in Unix seconds.
	Signature string `json:"signature"` // Of that time, in base64.
}
