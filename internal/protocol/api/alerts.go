package api

import (
	"context"
	"net/http"
)

// AlertTestsPath is where an origin sends a test message.
const AlertTestsPath = "/api/v1/alert-tests"

// An AlertTest says what has become of a test message.
type AlertTest struct {
	Passed  bool          `json:"passed"`  // True if all targets have taken it.
	Targets []AlertResult `json:"targets"` // Those of alerts.to in their order, and then alerts.heartbeat.
}

// An AlertResult is the result of a test for one target.
type AlertResult struct {
	Target string `json:"target"`                                                        // Its URL, without secrets.
	Format string `json:"format" enum:"mail,slack,discord,telegram,ntfy,json,heartbeat"` // The form of its messages.
	Error  string `json:"error,omitempty"`                                               // Why it has not taken the message.
}

// TestAlerts has an origin send a message to all targets.
func (c *Client) TestAlerts(ctx context.Context) (a AlertTest, err error) {
	_, err = c.request(ctx, http.MethodPost, AlertTestsPath, nil, &a)
	return a, err
}

func alertOperations() []Operation {
	return []Operation{
		{ID: "testAlerts", Route: "POST " + AlertTestsPath, Summary: "Send a test message to all targets of alerts",
			Allow: Operators, Redact: Nothing, Audit: Logged, Forward: Nowhere,
			Description: "It takes at most 10 seconds, and also requests alerts.heartbeat. It fails with 400 if neither setting has a value.",
			Responses:   ok(AlertTest{})},
	}
}
