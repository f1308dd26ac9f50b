package admin

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/protocol/api"
)

const (
	maxRepeatKey   = 128
	maxRepeatBytes = 16 << 20 // of all responses that are kept for repeats
)

// An outcome is the response to a change that has succeeded.
type outcome struct {
	status int
	body   document
}

// appliedOnce returns routes that respond to the repeat of a change as they did at first, and do not apply it again. A
// client whose connection was cut cannot tell whether its change has arrived. A change that has failed is tried anew.
func (a *Server) appliedOnce(routes []Route) []Route {
	return wrapped(routes, func(op *api.Operation, call Call) Call {
		if op.Audit < api.Listed {
			return call
		}
		return func(r *http.Request) (int, any, error) {
			mark := r.Header.Get(api.RepeatField)
			if mark == "" {
				return call(r)
			}
			if len(mark) > maxRepeatKey {
				return 0, nil, api.BadRequest("%s: allowed are %d bytes", api.RepeatField, maxRepeatKey)
			}
			key := fmt.Sprintf("%q", []string{callerOf(r).label(), op.ID, r.URL.RequestURI(), mark})
			first, err := loadcache.Compute(r.Context(), a.outcomes, key, func() (outcome, int64, error) {
				// The cut must not stop it halfway: that would count as a failure, whatever is stored by then.
				status, response, err := call(r.WithContext(context.WithoutCancel(r.Context())))
				if err != nil {
					return outcome{}, 0, err
				}
				body, err := documentOf(nil, op, response, nil)
				time.AfterFunc(api.RepeatsWithin, func() { a.outcomes.Forget(key) })
				return outcome{status, body}, int64(len(body.text)), err
			})
			return first.status, first.body, err
		}
	})
}
