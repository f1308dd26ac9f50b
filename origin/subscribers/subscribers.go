package subscribers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
	"unique"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/token"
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

// A Query selects a page of subscribers. An empty field selects all.
type Query struct {
	Words          []string // in lower case
	ExternalID     *string
	State, Package string
	Expires        string // never: those without an end
	After          string
	Offset, Limit  int
}

// List returns a page of the subscribers.
func (r *Registry) List(ctx context.Context, q Query) (out api.Subscribers, _ error) {
	if !slices.Contains([]string{"", api.SubscriberActive, api.SubscriberExpired, api.SubscriberSuspended}, q.State) {
		return out, api.Invalid("state", "must be active, expired or suspended")
	}
	if q.Expires != "" && q.Expires != never {
		return out, errOnlyNever
	}
	if err := r.ready(ctx); err != nil {
		return out, err
	}
	var all []*entry
	r.mu.Lock()
	if q.ExternalID == nil {
		all = r.sorted()
	} else if e := r.byExternalID[*q.ExternalID]; e != nil {
		all = []*entry{e}
	}
	r.mu.Unlock()
	if now := time.Now(); len(q.Words) > 0 || q.State != "" || q.Package != "" || q.Expires != "" {
		q.Package = subscriber.Fold(q.Package)
		all = slices.DeleteFunc(slices.Clone(all), func(e *entry) bool { return !q.matches(e, now) })
	}
	out.Total, out.Subscribers = len(all), []api.Subscriber{}
	all = all[min(upTo(all, q.After)+q.Offset, len(all)):]
	for _, e := range all[:min(q.Limit, len(all))] {
		out.Subscribers = append(out.Subscribers, r.describe(e))
		if len(all) > q.Limit {
			out.Next = e.key
		}
	}
	return out, nil
}

func (q *Query) matches(e *entry, now time.Time) bool {
	if q.Expires == never && e.expires != 0 {
		return false
	}
	for _, word := range q.Words {
		if !strings.Contains(e.key, word) && !strings.Contains(strings.ToLower(e.externalID), word) && !strings.Contains(strings.ToLower(e.note), word) {
			return false
		}
	}
	return (q.State == "" || e.state(now) == q.State) && (q.Package == "" || slices.Contains(e.holdings(now).held(now), q.Package))
}

func (e *entry) state(now time.Time) string {
	switch {
	case e.terms.Value().suspended:
		return api.SubscriberSuspended
	case hasPassed(e.expires, now) && !e.holdings(now).hasRunningPass(now):
		return api.SubscriberExpired
	}
	return api.SubscriberActive
}

// hasPassed reports whether an expiry has; 0 never does.
func hasPassed(expires int64, now time.Time) bool { return expires != 0 && expires <= now.Unix() }

// describe returns a subscriber without their link.
func (r *Registry) describe(e *entry) api.Subscriber {
	t, now := e.terms.Value(), time.Now()
	h := e.holdings(now)
	s := api.Subscriber{Name: e.name, State: e.state(now), ExternalID: e.externalID, Note: e.note, Packages: h.packages, Passes: h.ends(), Streams: t.streams,
		MaxHeight: t.maxHeight, MaxBitrate: t.maxBitrate, Suspended: t.suspended, Created: time.Unix(e.created, 0).UTC(), Version: fmt.Sprint(e.version)}
	if e.expires != 0 {
		s.Expires = time.Unix(e.expires, 0).UTC()
	}
	e.describeOwn(&s)
	if e.isKept {
		s.Warnings = append(s.Warnings, "only edges had them like this: weir store kept shows the difference, and any change takes them back")
	}
	s.Warnings = append(s.Warnings, h.warnings(e.expires, now)...)
	if t.secret != r.keys.HashID() {
		s.Warnings = append(s.Warnings, "their password was set with another secret, and does not work: put the former subscribers.secret_file back, or give them a new password")
	}
	return s
}

// find returns the subscriber of a name, or nil and the error for that.
func (r *Registry) find(name string) (*entry, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.byKey[subscriber.Fold(name)]; e != nil {
		return e, nil
	}
	return nil, errNoSubscriber
}

var errNoSubscriber = api.Errorf(http.StatusNotFound, "no_such_subscriber", "no subscriber has this name: weir subscribers list searches them")

// Get returns a subscriber with their link.
func (r *Registry) Get(ctx context.Context, name string) (s api.Subscriber, _ error) {
	if err := r.ready(ctx); err != nil {
		return s, err
	}
	return r.withLink(name)
}

func (r *Registry) withLink(name string) (s api.Subscriber, _ error) {
	e, err := r.find(name)
	if err == nil {
		s = r.describe(e)
		s.Link = r.link(e)
	}
	return s, err
}

// Set changes a subscriber. With add it adds them if the name is free, and reports that.
func (r *Registry) Set(ctx context.Context, name string, req api.SubscriberRequest, add bool) (s api.Subscriber, added bool, err error) {
	for range maxOvertaken {
		if s, added, err = r.setOnce(ctx, name, req, add); !errors.Is(err, records.ErrChanged) {
			break
		}
	}
	if err == nil && len(req.Passes) > 0 { // the end that it was sold for may change before the next beat
		r.movePasses(ctx)
	}
	return s, added, err
}

// maxOvertaken is how often a request is applied to a subscriber whom another origin changes at the same moment.
const maxOvertaken = 5

func (r *Registry) setOnce(ctx context.Context, name string, req api.SubscriberRequest, add bool) (s api.Subscriber, added bool, _ error) {
	var generated string
	var repeated bool
	var longerPasses []string
	err := r.change(ctx, func() ([]records.Change, error) {
		old, err := r.find(name)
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
		repeated = r.repeatsReplaced(old, req.Password)
		if old != nil && req.Version == "" {
			req.Passes, longerPasses = old.holdings(time.Now()).keepLongerPasses(req.Passes, time.Now())
		}
		e, err := r.edited(old, name, &req)
		if err != nil || e == old {
			return nil, err
		}
		return r.replace(ctx, nil, old, e)
	})
	if err == nil {
		s, err = r.withLink(name)
		s.Password = generated
		s.Warnings = slices.Concat(s.Warnings, longerPasses, pastPasses(req.Passes, time.Now()))
	}
	if repeated {
		s.Warnings = append(s.Warnings, ownPasswordStays)
	}
	return s, added, err
}

// NewPassword gives a subscriber a generated password, and so another link.
func (r *Registry) NewPassword(ctx context.Context, name string) (api.Subscriber, error) {
	password := subscriber.NewPassword()
	s, _, err := r.Set(ctx, name, api.SubscriberRequest{Password: &password}, false)
	if err == nil {
		s.Password = password
	}
	return s, err
}

// Remove removes a subscriber, and returns how they were. version may be "".
func (r *Registry) Remove(ctx context.Context, name, version string) (was api.Subscriber, _ error) {
	err := r.change(ctx, func() ([]records.Change, error) {
		e, err := r.find(name)
		if err != nil {
			return nil, err
		}
		was = r.describe(e)
		if err := checkVersion(subscriberKind, name, version, e.version); err != nil {
			return nil, err
		}
		return r.remove(ctx, nil, e)
	})
	return was, err
}

// edited returns what a request makes of a subscriber, and old itself if that is the same. If old is nil, the request
// must have a password. The errors quote no value, since a password may stand in the wrong column of a file.
func (r *Registry) edited(old *entry, name string, req *api.SubscriberRequest) (*entry, error) {
	key := subscriber.Fold(name)
	e, t := entry{key: key, name: name, created: r.removals.creationTime(key)}, terms{}
	if old != nil {
		e, t = *old, old.terms.Value()
	} else if err := checkName(name); err != nil {
		return nil, err
	}
	if p := req.Password; p != nil && !r.repeatsReplaced(old, p) {
		if *p == "" || !isLine(*p, subscriber.MaxPassword) {
			return nil, api.Invalid("password", "must be one line of 1 to %d bytes", subscriber.MaxPassword)
		}
		if hash := r.keys.Hash(name, *p); !hash.SamePassword(e.hash) { // else a link that was replaced would return
			e.hash = hash
		}
		t.secret = r.keys.HashID()
		e.forgetReplaced()
	}
	var badExpiry error
	if req.Expires != nil {
		e.expires, badExpiry = parseExpiry(*req.Expires)
	}
	take(&e.externalID, req.ExternalID)
	take(&e.note, req.Note)
	take(&t.streams, req.Streams)
	take(&t.maxHeight, req.MaxHeight)
	take(&t.maxBitrate, req.MaxBitrate)
	take(&t.suspended, req.Suspended)
	e.externalID, e.note = strings.TrimSpace(e.externalID), strings.TrimSpace(strings.ReplaceAll(strings.ReplaceAll(e.note, byteOrderMark, ""), "\r\n", "\n"))
	if err := cmp.Or(badExpiry, checkValues(&e, &t), r.relate(&e, &t, req, old == nil)); err != nil {
		return nil, err
	}
	e.terms = unique.Make(t)
	if old != nil && e == *old && !old.isKept {
		return old, nil
	}
	return &e, nil
}

func take[T any](into, given *T) {
	if given != nil {
		*into = *given
	}
}

// isLine reports whether a text has at most so many bytes, and only characters that can be typed.
func isLine(text string, most int) bool {
	return len(text) <= most && !strings.ContainsFunc(text, func(c rune) bool { return unicode.IsControl(c) || c == utf8.RuneError })
}

// checkName allows what apps can put into one segment of a path.
func checkName(name string) error {
	if strings.Trim(name, ".") == "" || name != strings.TrimSpace(name) || !isLine(name, subscriber.MaxName) || strings.ContainsAny(name, `/\`) ||
		strings.ContainsFunc(name, func(c rune) bool { return !unicode.IsPrint(c) }) {
		return api.Invalid("name", "must have 1 to %d bytes, without slashes, invisible characters, or spaces at its ends", subscriber.MaxName)
	}
	return nil
}

func checkValues(e *entry, t *terms) error {
	switch {
	case !isLine(e.externalID, maxExternalID):
		return api.Invalid("external_id", "must be one line of at most %d bytes", maxExternalID)
	case len(e.note) > maxNote || strings.ContainsFunc(e.note, func(c rune) bool { return unicode.IsControl(c) && c != '\n' && c != '\t' }):
		return api.Invalid("note", "must be text of at most %d bytes, without control characters", maxNote)
	case t.streams < 0 || t.streams > token.MaxStreams:
		return api.Invalid("streams", "must be from 1 to %d, or 0 for no limit", token.MaxStreams)
	case t.maxHeight < 0 || t.maxHeight > maxHeight:
		return api.Invalid("max_height", "must be a number of lines, such as 720, or 0 for no limit")
	case t.maxBitrate != 0 && (t.maxBitrate < minBitrate || t.maxBitrate > maxBitrate):
		return api.Invalid("max_bitrate", "must be in bits a second, such as 3000000, or 0 for no limit")
	}
	return nil
}

// relate sets the packages and the passes, and checks what depends on other records.
func (r *Registry) relate(e *entry, t *terms, req *api.SubscriberRequest, isNew bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if other := r.byExternalID[e.externalID]; other != nil && other.key != e.key {
		if old := r.byKey[e.key]; old == nil || old.externalID != e.externalID { // two origins may each have given it at once
			return api.WithFields(api.Errorf(http.StatusConflict, "exists", "subscriber %s has this external_id", other.name),
				api.FieldError{Field: "external_id", Text: "subscriber " + other.name + " has this ID"})
		}
	}
	return r.setHoldings(t, req, isNew)
}

// parseExpiry reads the expiry of a request.
func parseExpiry(text string) (int64, error) {
	if text == "" || text == never {
		return 0, nil
	}
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		if t, err = time.Parse(time.DateOnly, text); err == nil {
			t = endOfDay(t)
		}
	}
	if err == nil && (t.Unix() < 1 || t.UTC().Year() > 9999) {
		err = errors.ErrUnsupported
	}
	if err != nil {
		return 0, api.Invalid("expires", "must be never, a date such as 2027-01-31, or a time such as 2027-01-31T23:00:00Z, after 1970")
	}
	return t.Unix(), nil
}

// endOfDay returns the last second of t's day: a subscription lasts through the day that it names.
func endOfDay(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), 23, 59, 59, 0, t.Location())
}
