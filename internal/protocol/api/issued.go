package api

// TokenLabel comes before the name of an admin token in made_by, since an operator may have the same name.
const TokenLabel = "token "

// Issued is what a token or a password has made, and what still works after that has ended. Its logins, login links and
// invitations have ended with it.
type Issued struct {
	By         string   `json:"by"`                   // The name of the token or the operator.
	Text       string   `json:"text,omitempty"`       // All of this in words. It is absent if nothing is left.
	Links      []Link   `json:"links,omitempty"`      // The newest 100 links that are still valid.
	LinkCount  int      `json:"link_count,omitempty"` // How many links are still valid.
	Publishers []string `json:"publishers,omitempty"` // The publishers whose stream keys it has made.
	Operators  []string `json:"operators,omitempty"`  // The operators whom it has added, or given their password.
	Machines   []string `json:"machines,omitempty"`   // The machines that have joined by its invitations.
	Missing    []string `json:"missing,omitempty"`    // What could not be listed, and why.
}
