package sources

import (
	"cmp"
	"context"
	"strings"

	"weir/encoder/input"
	"weir/internal/protocol/api"
	"weir/node/titles/iptv"
)

// rules returns those for the list's URL, its streams, its EPG and its logos.
func (s *source) rules() input.Rules {
	r := input.Rules{Fenced: !s.AllowPrivate, Own: s.own(), Unverified: s.Unverified || input.IsUnverified(s.URL), Options: input.Join("", s.options()...)}
	if r.Options != "" {
		r.Home = s.host()
		if strings.HasPrefix(strings.ToLower(s.URL), "https:") {
			r.Home = "https://" + r.Home
		}
	}
	return r
}

// rulesFor returns those for the URL of a request, before it is known which source it is for.
func (s *state) rulesFor(r *api.ImportRequest) input.Rules {
	var x source
	if named := s.sources[r.Source]; named != nil {
		x = *named
	}
	x.trust(r.AllowPrivate, r.VerifyTLS)
	x.moveTo(location{URL: strings.TrimSpace(cmp.Or(r.URL, r.From))})
	_ = x.setHeaders(r.Headers) // check has refused bad ones, and the plan refuses too many
	return x.rules()
}

// trust takes the operator's choices; nil: there is no new one.
func (s *source) trust(allowPrivate, verifyTLS *bool) {
	if allowPrivate != nil {
		s.AllowPrivate = *allowPrivate
	}
	if verifyTLS != nil {
		s.Unverified = !*verifyTLS
	}
}

// Rules returns those of the list that has given a channel an input. It reads the records first, since a channel may
// start before [Service.Run] has seen its member.
func (s *Store) Rules(ctx context.Context, channel, text string) (rules input.Rules, err error) {
	all, err := s.read(ctx)
	if err != nil {
		return rules, err
	}
	isListed := false
	for _, name := range all.names() {
		m, isMember := all.members[name][channel]
		if isMember && !rules.Fenced && iptv.Address(m.Input) == iptv.Address(text) {
			rules, isListed = all.sources[name].rules(), true
		}
	}
	if !isListed {
		rules = all.orphans[channel].rulesOf(text)
	}
	return rules, nil
}

// checkInput returns why the source may not give a channel an input.
func (p *plan) checkInput(text string) error {
	in, err := iptv.Check(text)
	if err != nil {
		return err
	}
	in = in.Under(input.Rules{Fenced: !p.source.AllowPrivate, Own: p.source.own()})
	return in.CheckAddress()
}
