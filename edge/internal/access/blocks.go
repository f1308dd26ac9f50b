package access

import (
	"errors"
	"net/http"
	"net/netip"
	"time"

	"weir/internal/transport/limit"
	"weir/internal/transport/web"
	"weir/token"
)

// The refusals of viewers whom the operator has shut out for a time.
var (
	ErrBlocked = &web.Error{Status: http.StatusForbidden, Reason: "address_blocked", Err: errors.New("the operator has blocked your address for a time")}
	ErrEnded   = &web.Error{Status: http.StatusForbidden, Reason: "session_ended", Err: errors.New("the operator has ended this session: try again later")}
)

// checkAddress refuses a blocked client. A trusted proxy that names no client is never one, since it stands for all viewers.
func (a *Control) checkAddress(client netip.Addr, now time.Time) error {
	if !a.opts.Revoked.BlocksAddress(client, now) || a.opts.Clients != nil && a.opts.Clients.Proxied(client) {
		return nil
	}
	return ErrBlocked
}

// checkViewer refuses a viewer whose device or account may not play.
func (a *Control) checkViewer(t *Grant, player string, now time.Time) error {
	v := token.Viewer{Client: limit.Of(t.client), Player: player}
	if c := t.Claims; c != nil {
		v.Issuer, v.Subject, v.Session = c.Signer(), c.Subject, c.Session
	}
	if a.opts.Revoked.BlocksViewer(&v, now) {
		return ErrEnded
	}
	return nil
}
