package channels

import (
	"slices"
	"strings"
)

// WithInputsAt returns the channels whose inputs may be, or may have been, titles of this service because its addresses
// have changed from was to now. It leaves out those that were never read, and a name may come twice.
func (l *Lineup) WithInputsAt(was, now []string) (names []string) {
	var hosts []string
	for _, address := range slices.Concat(was, now) {
		if host := hostOf(address); host != "" && slices.Contains(was, address) != slices.Contains(now, address) {
			hosts = append(hosts, host)
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	hasHost := func(input string) bool {
		input = strings.ToLower(input)
		return slices.ContainsFunc(hosts, func(host string) bool { return strings.Contains(input, host) })
	}
	inForce := l.based()
	for name, d := range inForce.basis.definitions.Range {
		if slices.ContainsFunc(d.(*definition).channel.Input, hasHost) {
			names = append(names, name.(string))
		}
	}
	for name, c := range inForce.config.Channels.Named {
		if slices.ContainsFunc(c.Input, hasHost) {
			names = append(names, name)
		}
	}
	return names
}
