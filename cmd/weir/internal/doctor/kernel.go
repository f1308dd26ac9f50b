package doctor

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"weir/internal/format/units"
	"weir/node/config"
	"weir/node/system/machine"
)

// set returns the command that sets a sysctl.
func set(name string, values ...any) string {
	return "sysctl -w " + name + "=" + machine.Quote(strings.TrimSpace(fmt.Sprintln(values...)))
}

// atLeast checks a sysctl that is one number.
func (x *exam) atLeast(check, name string, need int64, why string) []Finding {
	is := x.numbers(name, 1)
	if is == nil {
		return x.unreadable(check, name)
	}
	found := ok(check, "%s is %d", name, is[0])
	if is[0] < need {
		found[0].Status, found[0].Why, found[0].Fix = Problem, why, []string{set(name, need)}
	}
	return found
}

func (x *exam) backlog() []Finding {
	// A fifth of 100,000 is the storm in docs/internals/performance/connections.md. Kernels before 4.1 hold no more than 65535.
	need := min(x.Viewers/5, 65535)
	why := fmt.Sprintf("When a match begins or another edge fails, viewers connect at once. Those who find the queue full wait a second or more. A fifth of the viewers, at most 65535, need %d slots.", need)
	found := x.atLeast("backlog", "net.core.somaxconn", need, why)
	if found[0].Status == Problem {
		found[0].Advice = "A node takes the value when it starts: restart it afterwards."
	}
	if x.sysctl("net.ipv4.tcp_syncookies") == "0" { // with them, the kernel ignores this limit
		found = append(found, x.atLeast("backlog", "net.ipv4.tcp_max_syn_backlog", need, why)...)
	}
	return found
}

func (x *exam) ports() []Finding {
	const name, lowest, highest = "net.ipv4.ip_local_port_range", 10240, 65535 // above all of weir's default ports
	is := x.numbers(name, 2)
	if is == nil {
		return x.unreadable("ports", name)
	}
	var need int64
	var why string
	edges := []*config.Edge{}
	for _, n := range x.nodes {
		if n.edge != nil {
			edges = append(edges, n.edge)
		}
	}
	if len(edges) == 0 {
		edges = append(edges, config.DefaultEdge())
	}
	for _, e := range edges {
		if n := 2 * int64(e.Fetch.Connections+e.Fetch.Held); n > need {
			need, why = n, fmt.Sprintf("Viewers take no local ports, but each connection to an origin or peer takes one, also for a minute after it ends. Twice fetch.connections and fetch.held_connections are %d.", n)
		}
	}
	has := is[1] - is[0] + 1
	found := ok("ports", "%s has %d ports, %d to %d", name, has, is[0], is[1])
	f := &found[0]
	if has < highest-lowest+1 {
		f.Fix = []string{set(name, lowest, highest)}
	}
	loopback := func(p netip.Prefix) bool { return p.Addr().IsLoopback() }
	proxied := func(e *config.Edge) bool {
		return slices.ContainsFunc(e.Clients.TrustedProxies, loopback) || slices.ContainsFunc(e.Balancers, loopback)
	}
	switch {
	case has < need:
		f.Status, f.Why = Problem, why
		if need > highest-lowest+1 {
			f.Advice = "No range is that large: lower fetch.held_connections."
		}
	case has < x.Viewers && slices.ContainsFunc(edges, proxied):
		f.Status, f.Why = Note, "The config names a proxy on this machine. It takes a port for each connection to the edge, and may hold one for each viewer."
		f.Advice = "Beyond one range, have it connect from several addresses in 127.0.0.0/8."
	default:
		f.Fix = nil
	}
	return found
}

// roundTrip is that of a far viewer. The kernel keeps what it has sent for so long, and accounts it twice.
const roundTrip = 100 * time.Millisecond

// inFlight returns the buffer that a rate in bytes a second needs.
func inFlight(rate int64) int64 { return 2 * rate / int64(time.Second/roundTrip) }

func (x *exam) tcpBuffers() (found []Finding) {
	const check, one, all = "buffers", "net.ipv4.tcp_wmem", "net.ipv4.tcp_mem"
	const viewerRate, kernelDefault = 50e6 / 8, 4 << 20
	if is := x.numbers(one, 3); is == nil {
		found = x.unreadable(check, one)
	} else {
		found = ok(check, "%s lets a connection have %d bytes", one, is[2])
		if is[2] < inFlight(viewerRate) {
			found[0].Status, found[0].Fix = Problem, []string{set(one, is[0], is[1], kernelDefault)}
			found[0].Why = fmt.Sprintf("Players choose a lower rendition when segments come slowly. 50 Mbit/s over a round trip of %v, counted twice as the kernel does, need %d bytes.",
				roundTrip, inFlight(viewerRate))
		}
	}
	is := x.numbers(all, 3)
	if is == nil {
		return append(found, x.unreadable(check, all)...)
	}
	var rate int64
	for _, n := range x.nodes {
		if n.edge != nil {
			rate += int64(n.edge.Overload.Bandwidth)
		}
	}
	line := "overload.bandwidth"
	if rate == 0 {
		rate, line = 10e9/8, "10 Gbit/s (no overload.bandwidth is set)"
	}
	f := ok(check, "%s lets all connections have %s", all, units.Size(is[1]*x.System.PageSize))[0]
	if pages := inFlight(rate)/x.System.PageSize + 1; is[1] < pages {
		f.Status, f.Fix, f.OnHost = Problem, []string{set(all, pages*3/4, pages, max(is[2], pages*3/2))}, x.guest()
		f.Why = fmt.Sprintf("Above that the kernel shrinks all buffers. Sending %s over round trips of %v, counted twice as the kernel does, needs %s.", line, roundTrip, units.Size(inFlight(rate)))
	}
	return append(found, f)
}

func (x *exam) udpBuffers() (found []Finding) {
	const need = 7500000 // what quic-go asks for, rounded up
	wanted := slices.ContainsFunc(x.nodes, func(n node) bool { return n.tls().HTTP3 })
	if !wanted && len(x.nodes) > 0 {
		return nil
	}
	for _, name := range []string{"net.core.rmem_max", "net.core.wmem_max"} {
		f := x.atLeast("buffers", name, need, fmt.Sprintf("With tls.http3, packets are lost under load below %d.", need))[0]
		f.OnHost = f.Status == Problem && x.guest()
		if f.Status == Problem && !wanted {
			f.Status = Note
		}
		found = append(found, f)
	}
	return found
}

func (x *exam) conntrack() []Finding {
	const check, name = "conntrack", "net.netfilter.nf_conntrack_max"
	switch count := x.numbers("net.netfilter.nf_conntrack_count", 1); {
	case x.sysctl("net.core.somaxconn") == "":
		return x.unreadable(check, name)
	case count == nil:
		return ok(check, "connection tracking is not loaded")
	case count[0] == 0 && x.guest():
		return unknown(check, "no connection is tracked here, but the host may track them: run weir doctor there too")
	case count[0] == 0:
		return ok(check, "connection tracking is loaded, and tracks nothing now")
	}
	need := 2 * x.connections()
	found := x.atLeast(check, name, need, fmt.Sprintf(
		"The firewall tracks connections, and drops new ones when its table is full. Closed ones stay in it for two minutes, so %d connections need %d entries.", x.connections(), need))
	found[0].OnHost = found[0].Status == Problem && x.guest()
	return found
}

func (x *exam) congestion() []Finding {
	const check, name, allowedName = "congestion", "net.ipv4.tcp_congestion_control", "net.ipv4.tcp_allowed_congestion_control"
	is := x.sysctl(name)
	if is == "" {
		return x.unreadable(check, name)
	}
	found := ok(check, "%s is %s", name, is)
	if !strings.HasPrefix(is, "bbr") {
		return found
	}
	f := &found[0]
	f.Status, f.Fix = Note, []string{set(name, "cubic")}
	f.Why = "A segment takes more processor time with bbr than with cubic. For far viewers bbr may be worth that; if yours are near, change it."
	if allowed := x.sysctl(allowedName); x.guest() && allowed != "" && !slices.Contains(strings.Fields(allowed), "cubic") {
		f.Fix, f.OnHost, f.Advice = []string{set(allowedName, allowed, "cubic")}, true, "That allows cubic here. Then run weir doctor again."
	}
	return found
}

func (x *exam) largePages() []Finding {
	const check, dir = "large-pages", "sys/kernel/mm/transparent_hugepage/"
	const knob = dir + "hugepages-32kB/shmem_enabled"
	is := x.read(knob)
	switch {
	case is == "" && x.read(dir+"enabled") == "":
		return x.unreadable(check, "/"+knob)
	case is == "":
		return ok(check, "this kernel has no pages of 32 KiB to switch on")
	case strings.Contains(is, "[inherit]"):
		is = x.read(dir + "shmem_enabled")
	}
	if !strings.Contains(is, "[never]") && !strings.Contains(is, "[deny]") {
		return ok(check, "pages of 32 KiB are on")
	}
	return []Finding{{Check: check, Status: Note, Found: "pages of 32 KiB are off",
		Why:    "With them, segments over plain HTTP take less processor time, as between edges or behind a balancer.",
		Advice: "Restart the nodes afterwards. A line in /etc/tmpfiles.d keeps the setting after a reboot.",
		Fix:    []string{"echo advise > /" + knob}, OnHost: x.container()}}
}

// clockWithin is the skew from which docs/reference/metrics.md tells operators to see to their clocks.
const clockWithin = 2 * time.Second

func (x *exam) clock() []Finding {
	synced, maxError, err := x.System.Clock()
	switch {
	case err != nil:
		return unknown("clock", "the kernel does not say whether it is synchronised: %v", err)
	case synced && maxError < clockWithin:
		return ok("clock", "synchronised, within %v", maxError.Round(time.Millisecond))
	}
	f := Finding{Check: "clock", Status: Problem, Found: "the kernel knows of nothing that keeps it right",
		Why:    "Tokens expire by this clock, and edges whose clocks differ by 30 s refuse each other.",
		Advice: "The command needs chrony or systemd-timesyncd. Chrony tells the kernel only with rtcsync.",
		Fix:    []string{"timedatectl set-ntp true"}, OnHost: x.container()}
	if synced {
		f.Found = fmt.Sprintf("it may be wrong by %v, since no time server has answered lately", maxError.Round(time.Second))
	}
	return []Finding{f}
}
