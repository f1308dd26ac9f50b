package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
)

// A removal outlasts an origin that restarts: it fails after maxFailures, with removalPause after each.
const maxFailures, removalPause = 15, 2 * time.Second

// A Found is a rehearsal whose subscribers a service had.
type Found struct {
	Name    string    `json:"name"`
	Machine string    `json:"machine,omitempty"` // on which it was started, if that is known
	Expires time.Time `json:"expires,omitzero"`  // when its subscribers do
	Running bool      `json:"running"`           // it may be, so its subscribers have stayed
	Removed int       `json:"removed"`           // subscribers
}

// Clean removes the subscribers of the rehearsals that are over, and of those that are named. A rehearsal is over when its
// head has expired or is gone, or when its process on this machine is.
func Clean(ctx context.Context, admin *api.Client, named []string, say func(string)) ([]Found, error) {
	all := []Found{}
	for after := namePrefix; ; {
		s, err := firstAfter(ctx, admin, after)
		if err != nil || s == nil || !strings.HasPrefix(subscriber.Fold(s.Name), namePrefix) {
			return all, err
		}
		after = s.Name
		m, isTest := tagOf(s)
		if !isTest {
			continue
		}
		after = m.head + "-~" // which follows all its viewers
		f := Found{Name: m.head, Machine: m.machine, Expires: s.Expires}
		f.Running = m.isHead && s.State == api.SubscriberActive && !m.hasDied() && !slices.Contains(named, m.head)
		if !f.Running {
			say("removing the test subscribers that " + m.head + " has left")
			if f.Removed, err = remove(ctx, admin, m.run); err != nil {
				return all, fmt.Errorf("remove the test subscribers of %s: %w", m.head, err)
			}
		}
		all = append(all, f)
	}
}

// remove removes the subscribers of a run, and returns how many. The head goes first, so if this is interrupted, any machine
// can tell that the rest is left over.
func remove(ctx context.Context, admin *api.Client, run string) (removed int, _ error) {
	for failures := 0; ; {
		n, more, err := removeSome(ctx, admin, run)
		removed += n
		if err == nil && !more {
			return removed, nil
		} else if err == nil {
			continue
		}
		failures++
		refusal, isRefusal := errors.AsType[*api.Error](err)
		if isRefusal && refusal.Status < http.StatusInternalServerError || failures == maxFailures || !backoff.Sleep(ctx, removalPause) {
			return removed, err
		}
	}
}

// removeSome removes a page of the subscribers of a run, and reports whether it has found any.
func removeSome(ctx context.Context, admin *api.Client, run string) (removed int, found bool, _ error) {
	page, err := admin.Subscribers(ctx, url.Values{"q": {namePrefix + " " + run}, "limit": {strconv.Itoa(api.MaxRemovedSubscribers)}})
	versions := map[string]string{}
	for _, s := range page.Subscribers {
		if m, isTest := tagOf(&s); isTest && m.run == run {
			versions[s.Name] = s.Version
		}
	}
	if err != nil || len(versions) == 0 {
		return 0, false, err
	}
	result, err := admin.RemoveSubscribers(ctx, versions)
	if err == nil && len(result.Changed) == len(versions) {
		err = errors.New("something else keeps changing them")
	}
	return len(result.Removed), true, err
}
