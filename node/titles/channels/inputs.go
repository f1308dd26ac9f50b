package channels

import (
	"slices"
	"strings"
)

// An AddressCursor has the addresses of this service that a reader has seen. The zero one has seen none.
type AddressCursor []string

// AdvanceAddresses moves a cursor to the present, and returns the channels for which [Lineup.Relays] may have another
// result because the service has other addresses. A name may come twice.
func (l *Lineup) AdvanceAddresses(c *AddressCursor) (names []string) {
	was, now := *c, slices.Concat(l.machineHosts(), l.ownAddresses())
	*c = now
	hosts := slices.Concat(changedHosts(was, now), changedHosts(now, was))
	if len(hosts) == 0 {
		return nil
	}
	hasHost := func(input string) bool {
		input = strings.ToLower(input)
		return slices.ContainsFunc(hosts, func(host string) bool { return strings.Contains(input, host) })
	}
	for _, name := range l.Added.Names() {
		if slices.ContainsFunc(l.parsed(name).channel.Input, hasHost) {
			names = append(names, name)
		}
	}
	for name, c := range l.Config().Channels.Named {
		if slices.ContainsFunc(c.Input, hasHost) {
			names = append(names, name)
		}
	}
	return names
}

// changedHosts returns the hosts of those addresses that others does not have in the same place.
func changedHosts(addresses, others []string) (hosts []string) {
	for i, address := range addresses {
		if i < len(others) && others[i] == address {
			continue
		}
		if host := hostOf(address); host != "" {
			hosts = append(hosts, host)
		}
	}
	return hosts
}
