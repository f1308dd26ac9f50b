package uplink

import (
	"cmp"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// emulated are the drivers of hypervisors' cards, whose speed is made up.
var emulated = []string{"virtio_net", "vmxnet3", "hv_netvsc", "vif", "e1000", "8139cp", "8139too", "pcnet32"}

// alsoEmulated are the drivers of real cards that hypervisors emulate too.
var alsoEmulated = []string{"e1000e", "igb"}

const (
	trafficMemory = 10 * time.Second // of link.traffic
	// A card has lied if it carries so many times its speed.
	impossible = 1.2
	maxDepth   = 4 // of interfaces on top of each other
)

// A link is a network interface other than loopback.
type link struct {
	card, shaper int64   // bytes a second; 0: not known
	lied         int64   // a speed of the card that its traffic has exceeded
	traffic      float64 // bytes a second, as a moving average
}

// links finds the interface by which viewers are served.
type links struct {
	sys       fs.FS // /sys/class/net
	virtual   bool  // the machine runs under a hypervisor
	refreshed time.Time
	byName    map[string]*link
	byAddress map[netip.Addr]string // all addresses of this machine

	counted  time.Time
	counters map[string]int64
	viewers  string // the interface with the address to which viewers last connected
	chosen   string
}

// refresh reads the interfaces, their addresses and their speeds.
func (l *links) refresh(now time.Time) error {
	l.refreshed = now
	all, err := net.Interfaces()
	if err != nil {
		return fmt.Errorf("list the network interfaces: %w", err)
	}
	addresses, err := readAddresses()
	if err != nil {
		return err
	}
	byIndex, err := readShapers() // without them, the cards still count
	shapers := map[string]int64{}
	l.byAddress = map[netip.Addr]string{}
	for _, i := range all {
		shapers[i.Name] = byIndex[i.Index]
		for _, a := range addresses[i.Index] {
			l.byAddress[a] = i.Name
		}
	}
	before := l.byName
	l.byName = map[string]*link{}
	for _, i := range all {
		if i.Flags&net.FlagLoopback != 0 || i.Flags&net.FlagUp == 0 || len(addresses[i.Index]) == 0 {
			continue
		}
		k := cmp.Or(before[i.Name], &link{})
		k.card, k.shaper = 0, shapers[i.Name]
		if l.text(i.Name+"/address") == i.HardwareAddr.String() { // or /sys is that of another network namespace
			k.card = l.cardSpeed(i.Name, shapers, maxDepth)
		}
		l.byName[i.Name] = k
	}
	return err
}

// cardSpeed returns the speed of a card, or of the cards below a bond, bridge or VLAN; 0: it is not known.
func (l *links) cardSpeed(name string, shapers map[string]int64, depth int) int64 {
	megabits, _ := strconv.ParseInt(l.text(name+"/speed"), 10, 32) // 0 and -1 are not known
	stated := max(0, megabits) * 1e6 / 8
	if driver, err := fs.ReadLink(l.sys, name+"/device/driver"); err == nil {
		if slices.Contains(emulated, path.Base(driver)) || l.virtual && slices.Contains(alsoEmulated, path.Base(driver)) {
			return 0
		}
		return stated
	}
	var sum, slowest int64
	entries, _ := fs.ReadDir(l.sys, name) // it may be gone
	for _, e := range entries {
		below, ok := strings.CutPrefix(e.Name(), "lower_")
		if !ok || depth == 0 {
			continue
		}
		if speed := l.cardSpeed(below, shapers, depth-1); speed > 0 {
			speed = lowest(speed, shapers[below])
			sum, slowest = sum+speed, lowest(slowest, speed)
		}
	}
	switch mode := l.option(name, "mode"); {
	case mode == "":
		return sum
	case mode == "active-backup", l.spreads(name, mode): // the bond states the speed of the cards that do not stand by
		return min(sum, stated)
	}
	return min(slowest, stated)
}

// spreads reports whether a bond sends over all its cards to viewers behind one router. The modes and the policies are
// those of Linux's Documentation/networking/bonding.rst.
func (l *links) spreads(bond, mode string) bool {
	switch mode {
	case "balance-rr":
		return true
	case "balance-alb":
		if l.option(bond, "tlb_dynamic_lb") != "0" { // it goes by the destination's IP address (bond_alb.c)
			return true
		}
	case "broadcast":
		return false
	}
	// layer2, which is the default, and vlan+srcmac hash only what all packets to that router share.
	return slices.Contains([]string{"layer2+3", "layer3+4", "encap2+3", "encap3+4"}, l.option(bond, "xmit_hash_policy"))
}

// option returns the name of a bond's option, without the number that follows it; "": the interface is no bond.
func (l *links) option(bond, key string) string {
	name, _, _ := strings.Cut(l.text(bond+"/bonding/"+key), " ")
	return name
}

func (l *links) text(name string) string {
	text, _ := fs.ReadFile(l.sys, name) // "" is not known
	return strings.TrimSpace(string(text))
}

// lowest returns the lower of two speeds, of which 0 is not known.
func lowest(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// isOwn reports whether an address is one of this machine.
func (l *links) isOwn(a netip.Addr) bool { return a.IsLoopback() || l.byAddress[a] != "" }

// count returns the bytes that the uplink has carried since the last call. The uplink is the interface with the viewers'
// local address. Where there is none, as behind a proxy on this machine, it is the busiest.
func (l *links) count(now time.Time, counters map[string]int64, local netip.Addr) int64 {
	before, passed := l.counters, now.Sub(l.counted)
	l.counters, l.counted = counters, now
	gain := func(name string) int64 {
		if from, known := before[name]; known {
			return max(0, counters[name]-from)
		}
		return 0
	}
	for name, k := range l.byName {
		weight := min(1, passed.Seconds()/trafficMemory.Seconds())
		k.traffic += weight * (float64(gain(name))/passed.Seconds() - k.traffic)
		if k.traffic > impossible*float64(k.card) {
			k.lied = k.card
		}
	}
	if local.IsValid() {
		l.viewers = l.byAddress[local]
	}
	l.choose()
	return gain(l.chosen)
}

func (l *links) choose() {
	if k := l.byName[l.viewers]; k != nil && k.traffic > 0 { // a dummy that holds a balancer's address has none
		l.chosen = l.viewers
		return
	}
	for name, k := range l.byName {
		if current := l.byName[l.chosen]; current == nil || k.traffic > 2*current.traffic {
			l.chosen = name
		}
	}
}

// speed returns what the system says of the uplink, in bytes a second; 0: nothing credible.
func (l *links) speed() int64 {
	k := l.byName[l.chosen]
	switch {
	case k == nil:
		return 0
	case k.card == k.lied:
		return k.shaper
	}
	return lowest(k.card, k.shaper)
}

func isVirtual() bool {
	text, _ := os.ReadFile("/proc/cpuinfo") // a sandbox may hide it
	return strings.Contains(string(text), " hypervisor")
}

// readCounters returns the bytes that each interface has sent.
func readCounters() map[string]int64 {
	const sentBytes = 8
	text, _ := os.ReadFile("/proc/net/dev") // a sandbox may hide it
	counters := map[string]int64{}
	for line := range strings.Lines(string(text)) {
		name, rest, _ := strings.Cut(line, ":")
		if fields := strings.Fields(rest); len(fields) > sentBytes {
			counters[strings.TrimSpace(name)], _ = strconv.ParseInt(fields[sentBytes], 10, 64)
		}
	}
	return counters
}
