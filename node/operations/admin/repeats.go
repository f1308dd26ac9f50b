package admin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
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

func newOutcomes() *loadcache.Cache { return loadcache.New(loadcache.Options{Bytes: maxRepeatBytes}) }

// appliedOnce returns routes that respond to the repeat of a change as they did at first, and do not apply it again. A
// client whose connection was cut cannot tell whether its change has arrived. A change that has failed is tried anew.
func appliedOnce(outcomes *loadcache.Cache, routes []Route) []Route {
	return wrapped(routes, func(op *api.Operation, call Call) Call {
		if op.Audit < api.Listed {
			return call
		}
		return func(r *http.Request) (int, any, error) {
			if r.Header.Get(api.RepeatField) == "" {
				return call(r)
			}
			key, err := repeatKey(op, r)
			if err != nil {
				return 0, nil, err
			}
			first, err := loadcache.Compute(r.Context(), outcomes, key, func() (outcome, int64, error) {
				// The cut must not stop it halfway: that would count as a failure, whatever is stored by then.
				uncut := r.Clone(context.WithoutCancel(r.Context()))
				uncut.Header.Set(api.RepeatField, key) // a node of a fleet to which it goes does not learn the caller
				status, response, err := call(uncut)
				if err != nil {
					return outcome{}, 0, err
				}
				body, err := documentOf(nil, op, response, nil)
				time.AfterFunc(api.RepeatsWithin, func() { outcomes.Forget(key) })
				return outcome{status, body}, int64(len(body.text)), err
			})
			return first.status, first.body, err
		}
	})
}

// repeatKey returns what a change shares only with its repeats. Of a long body it has the start and the length.
func repeatKey(op *api.Operation, r *http.Request) (string, error) {
	mark := r.Header.Get(api.RepeatField)
	if len(mark) > maxRepeatKey {
		return "", api.BadRequest("%s: allowed are %d bytes", api.RepeatField, maxRepeatKey)
	}
	start, err := peekUpload(r)
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	_, _ = fmt.Fprintf(sum, "%q %q %q %q %d %s", callerOf(r).label(), op.ID, r.URL.RequestURI(), mark, r.ContentLength, start) // it never fails
	return fmt.Sprintf("%x", sum.Sum(nil)), nil
}

// repeatHeader returns the field with which a change goes on to another node of a fleet, if it may be repeated.
func repeatHeader(r *http.Request) (h web.Header) {
	if key := r.Header.Get(api.RepeatField); key != "" {
		h.Set(api.RepeatField, key)
	}
	return h
}
