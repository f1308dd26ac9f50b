package input

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// Rules are what the list that has named an input decides about its connections. An operator's own input has none.
type Rules struct {
	Fenced     bool   // it reaches no private address but those of Own
	Own        string // the list's host; "": it has none
	Unverified bool   // any certificate is accepted, unless the input has verify_tls

	Options string // the list's, as [Join] puts them behind a URL. The input's own win
	Home    string // the host that may receive the secret ones, with https:// in front if it has to be reached so
}

// options returns those that hold for an input, and whether it may have the secret ones.
func (r *Rules) options(in *Input) (options []Option, isHome bool) {
	_, options = Cut(r.Options)
	host, needsTLS := strings.CutPrefix(r.Home, "https://")
	u := in.Address()
	isHome = u != nil && strings.EqualFold(u.Hostname(), host) && (!needsTLS || u.Scheme == "https")
	return slices.DeleteFunc(options, func(o Option) bool { return canonical(o.Name) == VerifyTLS }), isHome // Unverified stands for it
}

// Give returns the text of an input with the list's options, for a reader that knows no rules.
func (r *Rules) Give(text string) string {
	in, err := Parse(text)
	if err != nil {
		return text
	}
	return Join(text, in.inherit(r.options(&in))...)
}

// Under returns the input under a list's rules.
func (in Input) Under(r Rules) Input {
	in.rules = r
	if r.Options != "" && in.URL() != "" {
		in.inherit(r.options(&in))
	}
	return in
}

// verifies reports whether the certificates of the input's servers are verified.
func (in *Input) verifies() bool {
	return in.settings.verify || !in.settings.verifySet && !in.rules.Unverified
}

// IsUnverified reports whether a URL has the option verify_tls=false.
func IsUnverified(text string) bool {
	in, err := Parse(text)
	return err == nil && !in.verifies()
}

// IsRefusal reports whether weir has refused a server, for its certificate or its address.
func IsRefusal(err error) bool {
	_, isCertificate := errors.AsType[*tls.CertificateVerificationError](err)
	return isCertificate || errors.Is(err, ErrPrivate)
}

// CheckAddress returns an error if it is clear without DNS that the input's rules refuse it. An input by UDP or RTP
// receives from this machine's own network, whatever address it names.
func (in *Input) CheckAddress() error {
	if !in.rules.Fenced {
		return nil
	}
	_, host, _ := hostOf(in.URL())
	host = withoutPort(host)
	receives := in.Kind == UDP || in.Kind == RTP
	if receives && (host == "" || host != withoutPort(in.rules.Own)) || IsFencedOff(host, in.rules.Own) {
		return in.Explain(fmt.Errorf("its address is refused: %w", ErrPrivate))
	}
	return nil
}

// Pinned returns an input by SRT, UDP or RTP with an address that its rules allow in the place of its host's name, which
// may mean another one when FFmpeg looks it up.
func (in Input) Pinned(ctx context.Context) (Input, error) {
	if err := in.CheckAddress(); err != nil || !in.rules.Fenced || in.Kind != SRT {
		return in, err
	}
	a, err := in.fence().first(ctx, in.Host())
	if err != nil {
		return in, in.Explain(err)
	}
	before, host, behind := hostOf(in.URL())
	_, port, _ := net.SplitHostPort(host) // Parse has checked it
	in.source = append(slices.Clone(in.source[:len(in.source)-1]), before+net.JoinHostPort(a.String(), port)+behind)
	return in, nil
}

// first returns the address of a host that FFmpeg is to use, which is one of IPv4 if there is any.
func (f fence) first(ctx context.Context, host string) (netip.Addr, error) {
	all, err := f.lookup(ctx, host)
	if err != nil {
		return netip.Addr{}, err
	}
	a := all[max(0, slices.IndexFunc(all, func(a netip.Addr) bool { return a.Unmap().Is4() }))].Unmap()
	return a, f.check(ctx, host, a)
}
