package profiles

import (
	"crypto/subtle"
	"net/http"
	"reflect"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/viewerapi"
)

// After freeAttempts wrong PINs in a row the next attempt has to wait a minute, and each further one twice as long.
const (
	freeAttempts = 5
	longestWait  = 24 * time.Hour
)

var (
	errWrongPIN  = profile.Refusal(http.StatusForbidden, "wrong_pin", "the PIN is wrong")
	errPINNeeded = profile.Refusal(http.StatusConflict, "pin_needed", "a child's profile needs a PIN: set that first")
	errTooMany   = profile.Refusal(http.StatusConflict, "too_many_profiles", "a subscription has at most %d profiles: remove one", profile.Max)
)

// apply changes a household as a call says, or returns the refusal. The household is stored either way.
func apply(h *profile.Household, c *profile.Call, now int64) error {
	switch c.Op {
	case profile.SetPIN:
		h.Lock = profile.Lock{Hash: c.PIN, Set: max(now, h.Lock.Set+1)}
		return nil
	case profile.TryPIN:
		return tryPIN(&h.Lock, c.PIN, now)
	}
	old := h.Profiles[c.Profile].Details
	next := profile.Details{ProfileFields: fieldsAfter(old.ProfileFields, c), Created: old.Created, Changed: max(now, old.Changed+1), Removed: c.Op == profile.Remove}
	switch ids := h.IDs(); {
	case c.Fields.AgeLimit != nil && h.Lock.Hash == "":
		return errPINNeeded
	case h.Has(c.Profile), old.Removed && next.Removed: // an edge may repeat a call
	case c.Op != profile.Add:
		return profile.ErrNoProfile
	case len(ids) >= profile.Max:
		return errTooMany
	default:
		next.Created = max(now, h.Profiles[ids[len(ids)-1]].Details.Created+1)
	}
	h.Merge(profile.Household{Profiles: map[string]profile.Profile{c.Profile: {Details: next}}})
	return nil
}

// fieldsAfter returns the fields of a call. Those that its form has left untouched stay as another device has set them.
func fieldsAfter(stored viewerapi.ProfileFields, c *profile.Call) viewerapi.ProfileFields {
	next := c.Fields
	if c.Was == nil {
		return next
	}
	if next.Name == c.Was.Name {
		next.Name = stored.Name
	}
	if next.Colour == c.Was.Colour {
		next.Colour = stored.Colour
	}
	if reflect.DeepEqual(next.AgeLimit, c.Was.AgeLimit) {
		next.AgeLimit = stored.AgeLimit
	}
	if next.Unrated == c.Was.Unrated {
		next.Unrated = stored.Unrated
	}
	next.Unrated = next.Unrated && next.AgeLimit != nil
	return next
}

// tryPIN changes the lock after a right PIN too. So a store that cannot count attempts fails for all PINs alike.
func tryPIN(l *profile.Lock, hash string, now int64) error {
	if l.Wrong >= freeAttempts {
		pause := min(time.Minute<<min(l.Wrong-freeAttempts, 16), longestWait)
		if wait := pause - time.Duration(now-l.Tried)*time.Millisecond; wait > 0 {
			return profile.TooMany("rate_pin", "wrong PINs: wait, or log in with the password", wait)
		}
	}
	l.Tried = max(now, l.Tried+1)
	if l.Hash == "" || subtle.ConstantTimeCompare([]byte(hash), []byte(l.Hash)) != 1 {
		l.Wrong++
		return errWrongPIN
	}
	l.Wrong = 0
	return nil
}
