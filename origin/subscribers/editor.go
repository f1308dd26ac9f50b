package subscribers

import (
	"cmp"
	"encoding/hex"
	"errors"
	"net/http"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
	"unique"

	"weir/internal/format/bom"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/token"
)

// An editor checks a request, and applies it to a copy of a subscriber. It stores nothing.
type editor struct {
	replica *replica
	keys    *subscriber.Keys
}

// edited returns what a request makes of a subscriber, and old itself if that is the same. If old is nil, the request
// must have a password. The errors quote no value, since a password may stand in the wrong column of a file.
func (ed *editor) edited(old *entry, name string, req *api.SubscriberRequest) (*entry, error) {
	key := subscriber.Fold(name)
	e, t := entry{key: key, name: name, created: ed.replica.removals.creationTime(key)}, terms{}
	if old != nil {
		e, t = *old, old.terms.Value()
	} else if err := checkName(name); err != nil {
		return nil, err
	}
	if p := req.Password; p != nil && !ed.repeatsReplaced(old, p) {
		if *p == "" || !isLine(*p, subscriber.MaxPassword) {
			return nil, api.Invalid("password", "must be one line of 1 to %d bytes", subscriber.MaxPassword)
		}
		if hash := ed.keys.Hash(name, *p); !hash.SamePassword(e.hash) { // else a link that was replaced would return
			e.hash = hash
		}
		t.secret = ed.keys.HashID()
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
	e.externalID, e.note = strings.TrimSpace(e.externalID), strings.TrimSpace(strings.ReplaceAll(strings.ReplaceAll(e.note, bom.Mark, ""), "\r\n", "\n"))
	if err := cmp.Or(badExpiry, checkValues(&e, &t), checkNoNamesake(old, &e), ed.relate(&e, &t, req, old == nil)); err != nil {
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

// relate sets the packages and the passes, and checks what depends on other records.
func (ed *editor) relate(e *entry, t *terms, req *api.SubscriberRequest, isNew bool) error {
	ed.replica.mu.Lock()
	defer ed.replica.mu.Unlock()
	if other := ed.replica.byExternalID[e.externalID]; other != nil && other.key != e.key {
		if old := ed.replica.byKey[e.key]; old == nil || old.externalID != e.externalID { // two origins may each have given it at once
			return api.WithFields(api.Errorf(http.StatusConflict, "exists", "subscriber %s has this external_id", other.name),
				api.FieldError{Field: "external_id", Text: "subscriber " + other.name + " has this ID"})
		}
	}
	return ed.setHoldings(t, req, isNew)
}

// repeatsReplaced reports whether a request has the operator's password that the subscriber has since replaced. A billing
// system may send that with each renewal. Both e and password may be nil.
func (ed *editor) repeatsReplaced(e *entry, password *string) bool {
	if e == nil || e.own == nil || password == nil {
		return false
	}
	hash := ed.keys.Hash(e.name, *password)
	return !hash.SamePassword(e.hash) && e.own.Replaced == ed.fingerprint(hash)
}

// fingerprint recognises the password of a hash. It is of no use without the secret.
func (ed *editor) fingerprint(h subscriber.Hash) string {
	return hex.EncodeToString(ed.keys.Sum("replaced password", string(h.PasswordPart()))[:8])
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
