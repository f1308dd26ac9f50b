package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

func TestARepeatedChangeAppliesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls int
		var failure error
		route := appliedOnce(newOutcomes(), []Route{{"newPassword", func(*http.Request) (int, any, error) {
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

const withKey = api.RepeatField + ": k"

// counting returns a route that responds with the number of its call and the size of the body.
func counting() Route {
	var calls atomic.Int32
	return Route{"stopChannel", func(r *http.Request) (int, any, error) {
		size, err := io.Copy(io.Discard, uploadOf(r))
		return http.StatusOK, fmt.Sprintf("call %d has %d bytes", calls.Add(1), size), err
	}}
}

func TestAResponseIsRepeatedOnlyForItsRequestAndItsCaller(t *testing.T) {
	var access Access
	o := anOrigin(&access)
	o.API = []Route{counting()}
	h := listener(o).http.Handler
	long := strings.Repeat("x", 2*api.MaxBody)
	for range 2 {
		answers(t, post(h, stopNews, "ann", asAnn, withKey), 200, "call 1 has 3 bytes")
		answers(t, post(h, stopNews, "bob", asAnn, withKey), 200, "call 2 has 3 bytes")
		answers(t, post(h, stopNews, long, asAnn, withKey), 200, "call 3 has 131072 bytes")
		answers(t, post(h, stopNews, long+"x", asAnn, withKey), 200, "call 4 has 131073 bytes")
	}
	access.Named = []Token{{Name: ann.Name, Secret: ann.Secret, ReadOnly: true}}
	answers(t, post(h, stopNews, "ann", asAnn, withKey), 403, "read_only")
	access.Named = nil
	answers(t, post(h, stopNews, "ann", asAnn, withKey), 401, "admin_token")
}

func TestARepeatWaitsForItsChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		route := counting()
		o := anOrigin(new(Access))
		o.API = []Route{{route.id, func(r *http.Request) (int, any, error) {
			time.Sleep(time.Second)
			return route.call(r)
		}}}
		h := listener(o).http.Handler
		var both sync.WaitGroup
		for range 2 {
			both.Go(func() { answers(t, post(h, stopNews, "{}", asAnn, withKey), 200, "call 1 ") })
		}
		both.Wait()
	})
}

// The response is lost between the nodes, so only the last of them knows that the change has been made.
func TestAForwardedRepeatAppliesOnce(t *testing.T) {
	node := forNodes(appliedOnce(newOutcomes(), []Route{counting()}), slog.New(slog.DiscardHandler))
	o := anOrigin(new(Access))
	o.API = []Route{{"stopChannel", func(r *http.Request) (int, any, error) {
		var text string
		resp, err := node.Serve(r.Context(), &web.Request{Method: r.Method, Path: r.URL.Path, Header: repeatHeader(r)})
		if err == nil {
			err = decode(r.Context(), resp, &text)
		}
		return 0, nil, errors.Join(err, api.Errorf(http.StatusServiceUnavailable, "lost", "%s", text))
	}}}
	origins := Origins{URLs: []string{serveHTTP(t, listener(o).http.Handler).URL}, Token: originToken}
	edge := listener(Options{Access: func() Access { return Access{Token: edgeToken, Named: []Token{ann}} },
		Origins: func() Origins { return origins }, Part: partOf(api.PartEdge)}).http.Handler
	for range 2 {
		answers(t, post(edge, stopNews, "{}", asAnn, withKey), 503, "call 1 ")
		answers(t, post(edge, stopNews, "{}", asAdmin, withKey), 503, "call 2 ")
	}
	answers(t, post(edge, stopNews, "{}", asAnn), 503, "call 3 ")
	answers(t, post(edge, stopNews, "{}", asAnn), 503, "call 4 ")
}
