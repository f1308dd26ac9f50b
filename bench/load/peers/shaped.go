package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	shapedViewers = 100
	shapedMbit    = 15 // for each of them, a second

	shapedHTTP1 = "shaped HTTP/1.1" // the name of that cell

	// The clients' ports differ only in their low byte, and lie below those that the servers have got.
	firstPort, ports = 0x5000, 256

	// namespaceKey is in the environment of the process that has a network namespace to itself.
	namespaceKey = "PEERS_OWN_NETWORK"
)

// shaped is the table of viewers whose connections the kernel shapes. They fetch one segment after the other.
func (o *options) shaped(from *origin) (map[string]string, error) {
	const segment = "/1048576.ts"
	cells := slices.DeleteFunc([]secureCell{
		{"shaped HTTP/2, steady", segment, 1, shapedViewers},
		{"shaped HTTP/2, low latency", segment + blockingReload, 1, shapedViewers},
		{shapedHTTP1, segment, 0, shapedViewers},
	}, func(c secureCell) bool { return !o.wants(c.name) })
	if len(cells) == 0 {
		return nil, nil
	}
	if os.Getenv(namespaceKey) == "" {
		return shapedInNamespace()
	}
	servers, stop, err := o.startWarm(from, cells)
	if err != nil {
		return nil, err
	}
	defer stop()
	if err := shapePorts(); err != nil {
		return nil, err
	}
	rounds, each := o.turns(3, 10*time.Second) // a server sends up to a segment ahead of what the client counts
	all, err := o.takeTurns(servers, cells, rounds, each)
	if err != nil {
		return nil, err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%d viewers with %d Mbit/s each, TLS 1.3, segments of 1 MiB; medians of %d turns of %v.\n\n", shapedViewers, shapedMbit, rounds, each)
	b.WriteString("### Server CPU, s/GB\n\n")
	compare(&b, namesOf(servers), all, "%.2f", turn.perGigabyte)
	b.WriteString(eachShaped(namesOf(servers), all))
	return map[string]string{"shaped.md": b.String()}, failures(servers, all)
}

// eachShaped is a table with a row for each cell and server. It compares each with the server's HTTP/1.1, if that was measured.
func eachShaped(names []string, all []secureOutcome) string {
	var b strings.Builder
	b.WriteString("### Each server\n\n| case | server | CPU ÷ its own over HTTP/1.1 | Mbit/s for each viewer |\n|---|---|--:|--:|\n")
	base := slices.IndexFunc(all, func(c secureOutcome) bool { return c.name == shapedHTTP1 })
	for _, c := range all {
		for i, name := range names {
			times := "-"
			if base >= 0 {
				times = fmt.Sprintf("%.2f", ratio(c.turns[i], all[base].turns[i], turn.perGigabyte))
			}
			mbit := middleOf(c.turns[i], func(t turn) float64 { return float64(t.received) * 8 / 1e6 / t.took.Seconds() })
			fmt.Fprintf(&b, "| %s | %s | %s | %.1f |\n", c.name, name, times, mbit/shapedViewers)
		}
	}
	return b.String() + "\n"
}

// shapedInNamespace has this program make the table in a new network namespace, with packets of 1,500 bytes.
func shapedInNamespace() (map[string]string, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	namespaces := []string{"--net"}
	if os.Geteuid() != 0 { // H2O does not start as a root that is only mapped
		namespaces = append(namespaces, "--map-current-user", "--keep-caps")
	}
	inside := []string{"sh", "-c", `ip link set lo mtu 1500 up && exec "$@"`, "sh", self}
	cmd := exec.Command("unshare", slices.Concat(namespaces, inside, os.Args[1:], []string{"-tables=shaped", "-out="})...)
	cmd.Env = append(os.Environ(), namespaceKey+"=1", "PATH="+os.Getenv("PATH")+":/usr/sbin:/sbin")
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	table, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("in a network namespace: %w", err)
	}
	if len(table) == 0 {
		return nil, err
	}
	return map[string]string{"shaped.md": string(table)}, err
}

// shapePorts has new clients take one of a few ports, and gives what is sent to each of these a class of htb.
func shapePorts() error {
	var rules strings.Builder
	rules.WriteString("qdisc add dev lo root handle 1: htb\n")
	fmt.Fprintf(&rules, "filter add dev lo parent 1: prio 1 handle 2: protocol ip u32 divisor %d\n", ports)
	fmt.Fprintf(&rules, "filter add dev lo parent 1: prio 1 protocol ip u32 match ip dport %d 0xff00 hashkey mask 0xff at 20 link 2:\n", firstPort)
	for i := range ports {
		fmt.Fprintf(&rules, "class add dev lo parent 1: classid 1:%x htb rate %dmbit quantum 1514\n", i+1, shapedMbit)
		fmt.Fprintf(&rules, "filter add dev lo parent 1: prio 1 protocol ip u32 ht 2:%x: match u32 0 0 flowid 1:%x\n", i, i+1)
	}
	tc := exec.Command("tc", "-batch", "-")
	tc.Stdin = strings.NewReader(rules.String())
	if said, err := tc.CombinedOutput(); err != nil {
		return fmt.Errorf("tc: %w\n%s", err, tail(string(said)))
	}
	return errors.Join(
		os.WriteFile("/proc/sys/net/ipv4/ip_local_port_range", fmt.Appendf(nil, "%d %d", firstPort, firstPort+ports-1), 0),
		os.WriteFile("/proc/sys/net/ipv4/tcp_max_tw_buckets", []byte("0"), 0)) // or the turn before would hold ports
}
