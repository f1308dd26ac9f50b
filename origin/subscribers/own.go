package subscribers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/protocol/api"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	ratelimit "weir/internal/transport/limit"
)

// ownChangeRate is how often a subscriber may change their login. Each change leaves the record of a dead link for ever.
var ownChangeRate = ratelimit.Rate{PerSecond: 1.0 / 600, Burst: 10}

// ownChanges say what a subscriber has done to their own login. They are never changed, only replaced.
type ownChanges struct {
	Password int64 `json:"password,omitempty"` // when they last changed it, in Unix seconds
	Logout   int64 `json:"logout,omitempty"`   // when they last replaced their link alone
	// Replaced is the fingerprint of the operator's last password, while the subscriber's own is in force.
	Replaced string `json:"replaced,omitempty"`
}

func (e *entry) ownChanges() (own ownChanges) {
	take(&own, e.own)
	return own
}

// describeOwn adds the subscriber's own changes to what operators see.
func (e *entry) describeOwn(s *api.Subscriber) {
	own := e.ownChanges()
	if own.Password != 0 {
		s.ChangedPassword = time.Unix(own.Password, 0).UTC()
	}
	if own.Logout != 0 {
		s.LoggedOutOthers = time.Unix(own.Logout, 0).UTC()
	}
}

var errLoginChanged = profile.Refusal(http.StatusConflict, "login_changed", "the password or the link has changed meanwhile: log in again")

// SelfService stores subscribers' own changes of their password or link.
type SelfService struct {
	replica *replica
	writer  *writer
	editor  *editor
	keys    *subscriber.Keys

	limit  *ratelimit.Keyed
	counts *prometheus.CounterVec
}

// ChangeLogin stores a subscriber's own change, and leaves all their other fields alone. Only its refusals are for viewers.
func (ss *SelfService) ChangeLogin(ctx context.Context, c *subscriber.LoginChange) error {
	if !ss.keys.VerifyChange(c) {
		return errors.New("a subscriber's change of their login lacks the proof of subscribers.secret_file")
	}
	var refusal error
	var stored bool
	err := records.ErrChanged
	for try := 0; try < maxOvertaken && errors.Is(err, records.ErrChanged); try++ {
		err = ss.writer.change(ctx, func() ([]records.Change, error) {
			var old, e *entry
			old, e, refusal = ss.afterOwnChange(c)
			stored = e != nil
			if !stored {
				return nil, nil
			}
			return ss.writer.store(ctx, nil, old, e)
		})
	}
	if err != nil {
		return fmt.Errorf("storing a subscriber's own change of their login: %s", err.Error()) // its status is for operators
	}
	if stored {
		ss.counts.WithLabelValues(actionOf(c)).Inc()
	}
	return refusal
}

// afterOwnChange returns a subscriber before and after a change, or nil for both if they have it already.
func (ss *SelfService) afterOwnChange(c *subscriber.LoginChange) (old, next *entry, refusal error) {
	key, created := c.Owner.Parts()
	old, missing := ss.replica.find(key)
	switch {
	case missing != nil, old.created != created:
		return nil, nil, errLoginChanged
	case old.hash == c.To:
		return nil, nil, nil
	case old.hash != c.From:
		return nil, nil, errLoginChanged
	}
	if wait := ss.limit.Take(string(c.Owner), time.Now()); wait > 0 {
		return nil, nil, profile.TooMany("rate_profiles", "changes of this password or link", wait)
	}
	e, own := *old, old.ownChanges()
	if actionOf(c) == actionLogout {
		own.Logout = c.At
	} else {
		own.Password = c.At
		own.Replaced = cmp.Or(own.Replaced, ss.editor.fingerprint(old.hash))
	}
	e.hash, e.own = c.To, &own
	return old, &e, nil
}

// The actions by which subscribers help themselves.
const (
	actionPassword = "password"
	actionLogout   = "logout"
)

func actionOf(c *subscriber.LoginChange) string {
	if c.From.SamePassword(c.To) {
		return actionLogout
	}
	return actionPassword
}

const ownPasswordStays = "they have replaced this password by one of their own, which stays: to overrule that, give them another one"

// forgetReplaced is called when the operator has set the password.
func (e *entry) forgetReplaced() {
	if own := e.ownChanges(); own.Replaced != "" {
		own.Replaced = ""
		e.own = &own
	}
}
