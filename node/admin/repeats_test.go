package admin

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/base/synctest"
	"weir/internal/protocol/api"
)

func TestARepeatedChangeAppliesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls int
		var failure error
		a := &Server{outcomes: loadcache.New(loadcache.Options{Bytes: maxRepeatBytes})}
		route := a.appliedOnce([]Route{{"newPassword", func(*http.Request) (int, any, error) {
			calls++
			return http.StatusOK, calls, failure
		}}})[0]
		f := func(operator, path, key string, want int) {
			t.Helper()
			ctx := context.WithValue(t.Context(), callerKey{}, caller{Caller: api.Caller{Name: operator}})
			r := httptest.NewRequestWithContext(ctx, http.MethodPost, path, nil)
			r.Header.Set(api.RepeatField, key)
			if _, _, err := route.call(r); !errors.Is(err, failure) || calls != want {
				t.Errorf("%s with the key %q at %s: %d calls, want %d: %v", operator, key, path, calls, want, err)
			}
		}
		f("ann", "/a", "k", 1)
		f("ann", "/a", "k", 1)
		f("bob", "/a", "k", 2)
		f("ann", "/b", "k", 3)
		f("ann", "/a", "", 4)
		f("ann", "/a", "", 5)
		time.Sleep(api.RepeatsWithin + time.Second)
		failure = errors.New("the disk is full")
		f("ann", "/a", "k", 6)
		failure = nil
		f("ann", "/a", "k", 7)
	})
}
