package api

import (
	"errors"
	"net/http"
)

// ReasonCostsMore is that of a change that needs more of the machine, and is not confirmed.
const ReasonCostsMore = "costs_more"

// A Cost says what a change needs of the machine, as a sentence without its full stop.
type Cost string

// Error implements the error interface.
func (c Cost) Error() string {
	return string(c) + ": confirm with --yes, or in the API with ?confirm=true"
}

// CostOf returns the cost for which this node or another has refused a change, or "".
func CostOf(err error) Cost {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Cost
	}
	c, _ := errors.AsType[Cost](err)
	return c
}

// Refusal returns the error for a request that is not confirmed, or nil if it neither costs nor loses anything. One
// confirmation accepts both, so the error names both.
func (c Cost) Refusal(loss Loss) error {
	if c == "" {
		return loss.Refusal()
	}
	if loss != "" {
		c += Cost(". Also, " + loss.Warning())
	}
	return Errorf(http.StatusConflict, ReasonCostsMore, "%w", c)
}
