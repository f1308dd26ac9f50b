package api

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
)

const (
	// ConfirmParameter is the query parameter by which a request accepts a [Loss], a [Cost] or a [Lockout].
	ConfirmParameter = "confirm"
	// ReasonDeletesMedia is that of the refusal of a Loss without it.
	ReasonDeletesMedia = "deletes_media"
)

// confirming returns the query of an operation that may delete recorded media.
func confirming(others ...Parameter) []Parameter {
	return append(others, optional(ConfirmParameter, false, "True accepts that catch-up is deleted, and what a watermark costs. Without it, such a request gets 409 deletes_media or costs_more."))
}

// IsConfirmed reports whether a request has [ConfirmParameter].
func IsConfirmed(r *http.Request) bool {
	yes, err := strconv.ParseBool(r.URL.Query().Get(ConfirmParameter))
	return err == nil && yes
}

// Confirm makes a URL that of a request which accepts that.
func Confirm(u *url.URL) {
	query := u.Query()
	query.Set(ConfirmParameter, "true")
	u.RawQuery = query.Encode()
}

// A Loss says which recorded media a change would delete, as in "up to 2h of the catch-up of channel tv".
type Loss string

// Error implements the error interface.
func (l Loss) Error() string {
	return l.Warning() + ": confirm with --yes, or in the API with ?confirm=true"
}

// Warning returns what an operator should read before they confirm the change.
func (l Loss) Warning() string { return "this deletes " + string(l) + ", which cannot be undone" }

// LossOf returns the loss for which this node or another has refused a change, or "".
func LossOf(err error) Loss {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Loss
	}
	l, _ := errors.AsType[Loss](err)
	return l
}

// Refusal returns the error for a request that is not confirmed, or nil if nothing is lost.
func (l Loss) Refusal() error {
	if l == "" {
		return nil
	}
	return Errorf(http.StatusConflict, ReasonDeletesMedia, "%w", l)
}

// Confirming returns a client like c whose changes are confirmed if yes is true.
func (c *Client) Confirming(yes bool) *Client {
	return &Client{kind: c.kind, base: c.base, token: c.token, credential: c.credential, refused: c.refused, timeout: c.timeout, http: c.http, confirmed: yes}
}
