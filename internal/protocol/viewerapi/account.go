package viewerapi

import "weir/internal/protocol/api"

// MinPassword is how many characters a password needs that a subscriber chooses.
const MinPassword = 8

// A Subscription is what a subscriber has bought.
type Subscription struct {
	Name     string        `json:"name"`                                  // The subscriber's name.
	State    string        `json:"state" enum:"active,expired,suspended"` // Only an active one plays. A running pass keeps it active after its end.
	Expires  int64         `json:"expires,omitempty"`                     // When it ends or has ended, but for the packages with their own end. If it is absent, it never does.
	Packages []HeldPackage `json:"packages"`                              // Their packages, with those that have ended.
}

// A HeldPackage is one of a subscriber's packages.
type HeldPackage struct {
	Name string `json:"name"`           // The operator's name for it.
	Ends int64  `json:"ends,omitempty"` // When it ends or has ended. If it is absent, it lasts as long as the subscription.
}

// A PasswordProof shows that the holder of a link is the subscriber.
type PasswordProof struct {
	Password string `json:"password"` // Their present password.
}

// A PasswordChange replaces a subscriber's password.
type PasswordChange struct {
	PasswordProof
	NewPassword string `json:"new_password"` // One line of at least 8 characters and at most 128 bytes.
}

// AccountOperations returns the operations by which subscribers help themselves.
func AccountOperations() []api.Operation {
	const account = Root + "account"
	return []api.Operation{
		{ID: "getSubscription", Route: "GET " + account, Summary: "Get the subscription with its end and its packages",
			Responses: ok(Subscription{})},
		{ID: "changePassword", Route: "POST " + account + "/password", Summary: "Replace the password and the link",
			Description: "The response has the new link. All other devices stop. A wrong password is 403 wrong_password. A new one that is not allowed is 400 bad_password, or 400 same_password if it is the present one.",
			Body:        PasswordChange{}, Responses: ok(Login{})},
		{ID: "logOutOthers", Route: "POST " + account + "/logout", Summary: "Replace the link, which logs out the devices that have no password",
			Description: "The response has the new link. The password stays, and so do the IPTV apps that log in with it. For a lost device, replace the password.",
			Body:        PasswordProof{}, Responses: ok(Login{})},
	}
}
