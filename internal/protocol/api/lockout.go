package api

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"weir/internal/base/abridge"
)

// ReasonShutsOutSeveral is that of a block that may hit more than one account, and is not confirmed.
const ReasonShutsOutSeveral = "shuts_out_several"

// confirmingLockout returns the query of an operation that makes a block.
func confirmingLockout() []Parameter {
	return []Parameter{optional(ConfirmParameter, false, "True accepts that several accounts are shut out. Without it, such a request gets 409 shuts_out_several.")}
}

// A Lockout says whom a block would shut out, as a sentence without its full stop.
type Lockout string

// Error implements the error interface.
func (l Lockout) Error() string {
	return string(l) + ": confirm with --yes, or in the API with ?confirm=true"
}

// LockoutOf returns the lockout for which this node or another has refused a block, or "".
func LockoutOf(err error) Lockout {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Lockout
	}
	l, _ := errors.AsType[Lockout](err)
	return l
}

// Refusal returns the error for a request that is not confirmed, or nil if it needs no confirmation.
func (l Lockout) Refusal() error {
	if l == "" {
		return nil
	}
	return Errorf(http.StatusConflict, ReasonShutsOutSeveral, "%w", l)
}

// An Account tells customers apart. Two issuers may have the same subject. A viewer without one is known by their device.
type Account struct{ Issuer, Subject, Device string }

// Account returns who has the session.
func (s *Session) Account() Account {
	if s.Subject == "" {
		return Account{Device: s.Device}
	}
	return Account{Issuer: s.Issuer, Subject: s.Subject}
}

// Lockout says whom it would hit to refuse all of s, or "" if that is certainly one account at most.
func (s *Sessions) Lockout() Lockout {
	seen := map[Account]bool{}
	var accounts, anonymous int
	for i := range s.Sessions {
		a := s.Sessions[i].Account()
		if !seen[a] && a.Subject != "" {
			accounts++
		} else if !seen[a] {
			anonymous++
		}
		seen[a] = true
	}
	isPartial := s.All > len(s.Sessions)
	if len(seen) <= 1 && !isPartial && len(s.Silent) == 0 {
		return ""
	}
	var whom []string
	if accounts > 0 || anonymous == 0 {
		whom = append(whom, counted(accounts, "account"))
	}
	if anonymous > 0 {
		whom = append(whom, counted(anonymous, "viewer")+" without an account")
	}
	text := "this shuts out " + strings.Join(whom, " and ")
	switch {
	case len(s.Silent) > 0:
		text += ", and perhaps more at the edges that do not respond (" + abridge.List(slices.Compact(slices.Sorted(slices.Values(s.Silent))), 5) + ")"
	case isPartial:
		text += ", and perhaps more that could not be counted"
	}
	return Lockout(text)
}

func counted(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}
