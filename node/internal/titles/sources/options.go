package sources

import (
	"cmp"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"

	"weir/encoder/input"
	"weir/internal/protocol/api"
	"weir/node/titles/iptv"
)

// maxHeaders bounds the bytes of the headers that an operator gives a source.
const maxHeaders = 3000

// options returns those for all of the source's requests: the ones behind its URL, with the operator's changes.
func (s *source) options() []input.Option {
	_, options := input.Cut(s.URL)
	options = slices.DeleteFunc(options, func(o input.Option) bool {
		_, isChanged := s.Headers[headerOf(o.Name)]
		return isChanged
	})
	for _, name := range slices.Sorted(maps.Keys(s.Headers)) {
		if s.Headers[name] != "" {
			options = append(options, input.Option{Name: name, Value: s.Headers[name]})
		}
	}
	return options
}

// headerOf returns the name of the header that an option stands for.
func headerOf(option string) string {
	_, same := input.Cut(input.Join("", input.Option{Name: option}))
	if len(same) != 1 {
		return option
	}
	if same[0].Name == input.UserAgent {
		return "User-Agent"
	}
	return http.CanonicalHeaderKey(same[0].Name)
}

// setHeaders takes an operator's changes. An empty value removes a header, also one behind the URL.
func (s *source) setHeaders(changes map[string]string) error {
	if len(changes) == 0 {
		return nil
	}
	all, size := map[string]string{}, 0
	maps.Copy(all, s.Headers) // the stored source has the same map
	for name, value := range changes {
		if err := input.CheckHeader(name, value); err != nil {
			return api.Invalid("headers", "%v", err)
		}
		all[headerOf(name)] = strings.TrimSpace(value)
	}
	_, inURL := input.Cut(s.URL)
	for name, value := range all {
		size += len(name) + len(value)
		if value == "" && !slices.ContainsFunc(inURL, func(o input.Option) bool { return headerOf(o.Name) == name }) {
			delete(all, name)
		}
	}
	if size > maxHeaders {
		return api.Invalid("headers", "allowed are %d bytes in all", maxHeaders)
	}
	s.Headers = all
	return nil
}

// moveTo gives the source a location. The options behind a new URL replace the operator's earlier ones.
func (s *source) moveTo(to location) {
	if _, options := input.Cut(to.URL); to.URL != s.URL {
		s.Headers = maps.Clone(s.Headers)
		for _, o := range options {
			delete(s.Headers, headerOf(o.Name))
		}
	}
	s.location = to
}

// shownHeaders returns the source's headers without their secrets.
func (s *source) shownHeaders() map[string]string {
	shown := map[string]string{}
	for _, o := range s.options() {
		if input.CheckHeader(o.Name, o.Value) == nil {
			shown[headerOf(o.Name)] = o.Shown()
		}
	}
	return shown
}

// renewLogin gives the channels of an Xtream login the source's options, which are a part of their inputs.
func (p *plan) renewLogin() {
	if p.source.Username == "" {
		return
	}
	for _, name := range inOrder(p.members) {
		m := p.members[name]
		former := m.Input
		m.Input = input.Join(iptv.Address(former), p.source.options()...)
		if m.Input != former && !m.Deleted {
			p.define(name, m, func(inputs []string) ([]string, error) { return replaced(inputs, former, m.Input), nil })
		}
	}
}

// guideWithOptions returns the URL of one of the source's EPGs with the options that it gets.
func (s *source) guideWithOptions(url string) string {
	address, _, _ := strings.Cut(iptv.Address(url), "?")
	if _, hasLogin := s.login(); hasLogin && path.Base(address) == "xmltv.php" { // it has the options of the last refresh
		url = iptv.Address(url)
	}
	rules := s.rules()
	return rules.Give(url)
}

// ImageRules returns the options for an image that a list or an EPG has named. The logo of an entry has those of its list.
// Any other image on a partner's host gets no secret, since anybody may have named it.
func (s *Store) ImageRules(url string) input.Rules {
	all, host := s.current.Load(), iptv.Host(url)
	var found input.Rules
	for _, name := range all.names() {
		x := all.sources[name]
		rules := x.rules()
		if rules.Options == "" && !rules.Unverified {
			continue
		}
		for _, m := range all.members[name] {
			if m.Logo == url {
				return rules
			}
		}
		if host == x.host() || slices.ContainsFunc(x.Guides, func(guide string) bool { return iptv.Host(guide) == host }) {
			found = cmp.Or(found, input.Rules{Options: rules.Options})
		}
	}
	return found
}
