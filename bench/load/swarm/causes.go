package swarm

import (
	"strings"

	"weir/bench"
)

// A Cause is a kind of limit. Scripts may rely on its text.
type Cause string

// The causes in the service.
const (
	Bandwidth      Cause = "bandwidth"
	Processor      Cause = "processor"
	Overload       Cause = "overload" // at another limit, or at one that the service has not named
	Connections    Cause = "connections"
	OneAddress     Cause = "address"
	Logins         Cause = "logins"
	TokenRate      Cause = "token_rate"
	Streams        Cause = "streams"
	SubscriberCopy Cause = "subscribers"
	Hook           Cause = "hook"
	Profiles       Cause = "profiles"
	SlowEPG        Cause = "epg"
	Origins        Cause = "origins"
	Unreachable    Cause = "unreachable"
	SlowResponses  Cause = "slow"
	Stalls         Cause = "stalls"
	Refused        Cause = "refused"
)

// The causes in the load test itself.
const (
	SlowLines      Cause = "lines"
	GeneratorFiles Cause = "generator_files"
	GeneratorPorts Cause = "generator_ports"
	GeneratorCPU   Cause = "generator_cpu"
	GeneratorLink  Cause = "generator_link"
)

// IsGenerator reports whether the limit is that of a load generator, and so says nothing of the service.
func (c Cause) IsGenerator() bool { return strings.HasPrefix(string(c), "generator_") }

const moreMachines = "spread the viewers over more machines (--share)"

// explanations say what each cause means, and what to do about it.
var explanations = map[Cause]struct{ text, remedy string }{
	Bandwidth: {"an edge's bandwidth is used up",
		"add edges or a CDN, cap the channel's quality, or raise overload.bandwidth if the link allows it"},
	Processor: {"an edge's processor is full",
		"add cores or edges, or raise overload.processor_percent if it is below 100"},
	Overload: {"an edge is overloaded",
		"add edges; weir status names the limit, which is usually overload.bandwidth or overload.processor_percent"},
	Connections: {"an edge takes no more connections",
		"raise limits.connections; if clients.connections is set, list the load generators in clients.exempt"},
	OneAddress: {"the edges limit what one address may do, and all viewers of a load generator have the same",
		"list the load generators in clients.exempt; real viewers meet clients.rate and clients.connections only where many share an address"},
	Logins: {"the edges limit the logins from one address, and all viewers of a load generator have the same",
		"list the load generators in clients.exempt"},
	TokenRate: {"the edges limit the requests with one token or link",
		"raise clients.token_rate and clients.token_burst, or give each viewer their own"},
	Streams: {"subscribers have more concurrent streams than they may",
		"raise their limit (weir subscribers set --streams), or give each viewer their own login"},
	SubscriberCopy: {"an edge does not know a subscriber",
		"check with weir status that each edge receives the subscribers from an origin"},
	Hook: {"the service of hooks.authorize refuses sessions, fails or is too slow",
		"have it admit the test subscribers; if it is slow, speed it up or raise hooks.timeout"},
	Profiles: {"profiles are slow or unavailable, which does not stop live playback",
		"check the origins and a fleet's database with weir status; the setting profiles.serve turns profiles off"},
	SlowEPG: {"the EPG is slow",
		"EPGs get what viewers leave of overload.bandwidth and of the processor: add edges, or shorten the EPG of catalog.guide"},
	Origins: {"the edges do not get what they need from the origins or from each other",
		"check the origins and the network to them with weir status; the keys below fetch limit what an edge requests"},
	Unreachable: {"connections to the edges fail or break off",
		"check the edges with weir status, and limits.connections, firewalls and load balancers"},
	SlowResponses: {"the edges respond slowly",
		"look at their processors with weir status, and at the network between them and the load generators"},
	Stalls: {"media arrive too slowly",
		"check the channel's input with weir status, and the network between the edges and the load generators; overload.bandwidth tells an edge its real limit"},
	Refused: {"requests are refused for another reason",
		"look it up in the edges' log, or in that of a proxy or a CDN before them"},

	SlowLines:      {"the viewers' own connections are too slow for the channel", "add a lower rendition, or change --lines"},
	GeneratorFiles: {"a load generator has run out of open files", "raise ulimit -n there, or " + moreMachines},
	GeneratorPorts: {"a load generator has run out of ports", "widen net.ipv4.ip_local_port_range there, name more edges, or " + moreMachines},
	GeneratorCPU:   {"a load generator is short of CPU", moreMachines + ", which run nothing else"},
	GeneratorLink:  {"the link of a load generator is full", moreMachines},
}

// causeOfRefusal returns what a key of [bench.Refusals] says by itself.
func causeOfRefusal(step bench.Step, why string) Cause {
	if slow := causeOfDelay(step); why == bench.Timeout && slow != SlowResponses {
		return slow
	}
	switch why {
	case bench.NoFile:
		return GeneratorFiles
	case bench.NoPort:
		return GeneratorPorts
	case bench.NoConnection, bench.NoResponse, bench.Timeout, bench.CutShort:
		return Unreachable
	}
	reason := why[strings.LastIndexByte(why, ' ')+1:]
	switch reason {
	case bench.TooManyConnections:
		return Connections
	case "rate_address":
		return OneAddress
	case "rate_login":
		return Logins
	case "rate_token":
		return TokenRate
	case "subscriber_streams", "token_streams":
		return Streams
	case "subscriber_unknown", "subscribers_loading", "subscribers_reading":
		return SubscriberCopy
	case "profiles_unavailable", "rate_profiles":
		return Profiles
	case "session_refused":
		return Hook
	case "busy", "cache_full", "cache_wait", "cache_waiters":
		return Overload
	case "no_origin", "no_catalog", "fallback", "starting":
		return Origins
	}
	switch {
	case strings.HasPrefix(reason, "overload"):
		return Overload
	case strings.HasPrefix(reason, "upstream_"):
		return Origins
	}
	return Refused
}

// causeOfDelay returns what a slow step says by itself.
func causeOfDelay(step bench.Step) Cause {
	switch step {
	case bench.Profile, bench.History:
		return Profiles
	case bench.EPG:
		return SlowEPG
	}
	return SlowResponses
}

// causeOfNotice returns the limit that a node means by the name of a cause in package health, or "".
func causeOfNotice(name string) Cause {
	switch name {
	case "overload_bandwidth", "overload_uplink", "viewers_behind", "machine_network":
		return Bandwidth
	case "overload_processor", "machine_processor":
		return Processor
	case "overload_requests", "overload_memory", "waiters_per_object", "waiters_memory":
		return Overload
	case "overload_fills", "overload_waiters", "fetch_connections", "fetch_fallback", "upstream":
		return Origins
	case "connections", "open_files":
		return Connections
	case "client_connections":
		return OneAddress
	case "hook", "hook_status", "client_hook":
		return Hook
	}
	return ""
}

// candidates returns the limits of an edge that may lie behind what viewers see as c.
func (c Cause) candidates() []Cause {
	switch c {
	case Overload, SlowEPG, SlowResponses, Stalls:
		return []Cause{Bandwidth, Processor, Overload, Origins}
	case Origins, Hook:
		return []Cause{c}
	case Connections:
		return []Cause{OneAddress, Connections}
	case Unreachable: // over TLS a listener turns a connection away without a response
		return []Cause{OneAddress, Connections, Bandwidth, Processor, Overload}
	}
	return nil
}
