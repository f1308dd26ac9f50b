package subscribers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// Limits of a subscriber's values.
const (
	maxExternalID = 128  // bytes
	maxNote       = 1000 // bytes
	maxHeight     = 100_000
	minBitrate    = 10_000 // a lower one was meant in another unit
	maxBitrate    = 100e9
)

// never stands for no expiry.
const never = "never"

var errOnlyNever = api.Invalid("expires", "must be never, or be left out")

// Accounts lists subscribers, and changes one at a time.
type Accounts struct {
	replica    *replica
	writer     *writer
	editor     *editor
	departures *departures
	events     *eventFollower
	playbacks  *Playbacks
	feed       *Feed
	keys       *subscriber.Keys
}

func (e *entry) state(now time.Time) string {
	switch {
	case e.terms.Value().suspended:
		return api.SubscriberSuspended
	case hasPassed(e.expires, now):
		return api.SubscriberExpired
	}
	return api.SubscriberActive
}

// mayWatch reports whether a subscription or a pass opens anything.
func (e *entry) mayWatch(now time.Time) bool {
	state := e.state(now)
	return state == api.SubscriberActive || state == api.SubscriberExpired && e.hasRunningPass(now)
}

// hasPassed reports whether an expiry has; 0 never does.
func hasPassed(expires int64, now time.Time) bool { return expires != 0 && expires <= now.Unix() }

// describe returns a subscriber without their link.
func (a *Accounts) describe(e *entry) api.Subscriber {
	t, now := e.terms.Value(), time.Now()
	h := e.holdings(now)
	s := api.Subscriber{Name: e.name, State: e.state(now), ExternalID: e.externalID, Note: e.note, Packages: h.packages, Passes: h.ends(), Streams: t.streams,
		MaxHeight: t.maxHeight, MaxBitrate: t.maxBitrate, Suspended: t.suspended, Created: time.Unix(e.created, 0).UTC(), Version: fmt.Sprint(e.version)}
	if e.expires != 0 {
		s.Expires = time.Unix(e.expires, 0).UTC()
	}
	s.LastPlayback = a.playbacks.of(e)
	e.describeOwn(&s)
	if e.isKept {
		s.Warnings = append(s.Warnings, "only edges had them like this: weir store kept shows the difference, and any change takes them back")
	}
	if e.isNamesake() {
		s.Warnings = append(s.Warnings, "edges take them for a test subscriber by their name, so reports and totals leave them out: add them under another name")
	}
	s.Warnings = append(s.Warnings, h.warnings(e.expires, now)...)
	if t.secret != a.keys.HashID() {
		s.Warnings = append(s.Warnings, "their password was set with another secret, and does not work: put the former subscribers.secret_file back, or give them a new password")
	}
	return s
}

var errNoSubscriber = api.Errorf(http.StatusNotFound, "no_such_subscriber", "no subscriber has this name: weir subscribers list searches them")

// Get returns a subscriber with their link.
func (a *Accounts) Get(ctx context.Context, name string) (s api.Subscriber, _ error) {
	if err := a.playbacks.ready(ctx); err != nil {
		return s, err
	}
	return a.withLink(name)
}

// Peek returns a subscriber without waiting for their last playback, and without their link.
func (a *Accounts) Peek(name string) (s api.Subscriber, found bool) {
	e, _ := a.replica.find(name) // its only error is that there is none
	if e == nil {
		return s, false
	}
	return a.describe(e), true
}

func (a *Accounts) withLink(name string) (s api.Subscriber, _ error) {
	e, err := a.replica.find(name)
	if err == nil {
		s = a.describe(e)
		s.Link = a.feed.link(e)
	}
	return s, err
}

// Set changes a subscriber. With add it adds them if the name is free, and reports that.
func (a *Accounts) Set(ctx context.Context, name string, req api.SubscriberRequest, add bool) (s api.Subscriber, added bool, err error) {
	for range maxOvertaken {
		if s, added, err = a.setOnce(ctx, name, req, add); !errors.Is(err, records.ErrChanged) {
			break
		}
	}
	if err == nil && len(req.Passes) > 0 { // the end that it was sold for may change before the next beat
		a.events.movePasses(ctx)
	}
	return s, added, err
}

// maxOvertaken is how often a request is applied to a subscriber whom another origin changes at the same moment.
const maxOvertaken = 5

func (a *Accounts) setOnce(ctx context.Context, name string, req api.SubscriberRequest, add bool) (s api.Subscriber, added bool, _ error) {
	var generated string
	var repeated bool
	var longerPasses []string
	err := a.writer.change(ctx, func() ([]records.Change, error) {
		old, err := a.replica.find(name)
		added = old == nil
		if added && !add {
			return nil, err
		}
		if err := checkVersion(subscriberKind, name, req.Version, cmp.Or(old, &entry{}).version); err != nil {
			return nil, err
		}
		if added && req.Password == nil {
			generated = subscriber.NewPassword()
			req.Password = &generated
		}
		repeated = a.editor.repeatsReplaced(old, req.Password)
		if old != nil && req.Version == "" {
			req.Passes, longerPasses = old.holdings(time.Now()).keepLongerPasses(req.Passes, time.Now())
		}
		e, err := a.editor.edited(old, name, &req)
		if err != nil || e == old {
			return nil, err
		}
		return a.writer.replace(ctx, nil, old, e)
	})
	if err == nil {
		s, err = a.withLink(name)
		s.Password = generated
		s.Warnings = slices.Concat(s.Warnings, longerPasses, pastPasses(req.Passes, time.Now()))
	}
	if repeated {
		s.Warnings = append(s.Warnings, ownPasswordStays)
	}
	return s, added, err
}

// NewPassword gives a subscriber a generated password, and so another link.
func (a *Accounts) NewPassword(ctx context.Context, name string) (api.Subscriber, error) {
	password := subscriber.NewPassword()
	s, _, err := a.Set(ctx, name, api.SubscriberRequest{Password: &password}, false)
	if err == nil {
		s.Password = password
	}
	return s, err
}

// Remove removes a subscriber, and returns how they were. version may be "".
func (a *Accounts) Remove(ctx context.Context, name, version string) (was api.Subscriber, _ error) {
	err := a.writer.change(ctx, func() ([]records.Change, error) {
		e, err := a.replica.find(name)
		if err != nil {
			return nil, err
		}
		was = a.describe(e)
		if err := checkVersion(subscriberKind, name, version, e.version); err != nil {
			return nil, err
		}
		return a.departures.remove(ctx, nil, e)
	})
	return was, err
}

// IsEmpty reports whether there is no subscriber.
func (a *Accounts) IsEmpty() bool { return a.replica.size() == 0 }

// NewLink gives a subscriber another link. Their password stays.
func (a *Accounts) NewLink(ctx context.Context, name string) (api.Subscriber, error) {
	err := records.ErrChanged
	for try := 0; try < maxOvertaken && errors.Is(err, records.ErrChanged); try++ {
		err = a.writer.change(ctx, func() ([]records.Change, error) {
			old, err := a.replica.find(name)
			if err != nil {
				return nil, err
			}
			e := *old
			e.hash = old.hash.WithNewLink()
			return a.writer.replace(ctx, nil, old, &e)
		})
	}
	if err != nil {
		return api.Subscriber{}, err
	}
	return a.withLink(name)
}
