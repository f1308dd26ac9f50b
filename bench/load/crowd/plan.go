package crowd

import (
	"bytes"
	"fmt"
	"math"
	"net/netip"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"weir/node/system/resources"
)

const (
	pairMemory    = 10_000      // of the kernel, for a connection with both its ends
	processMemory = 100_000_000 // at most, before its connections
	idleMemory    = 90_000      // at most, of server and client for an idle connection over TLS
	busyMemory    = 200_000     // likewise, for one that makes its handshake or its requests when all others do
	ownFiles      = 256         // that a process needs besides connections
)

// A plan is how many processes hold the connections, and from where.
type plan struct {
	edges, clients int
	perClient      int
	addresses      int   // that a client connects from
	each           int64 // bytes that a connection takes beside pairMemory
}

// first is the address that the first client connects from.
var first = netip.AddrFrom4([4]byte{127, 0, 0, 2})

// limits are what this machine allows.
type limits struct {
	files     int   // that a process may open
	ports     int   // for outgoing connections of an address
	available int64 // bytes of memory
	each      int64 // bytes of it that a connection takes beside pairMemory
}

// plan shares the connections out among processes; edges is how many of those are wanted, or 0.
func (l *limits) plan(count, edges int) (*plan, error) {
	files := l.files - ownFiles
	if files < 64 {
		return nil, fmt.Errorf("a process may open %d files, which is too few: raise the limit (ulimit -Hn, LimitNOFILE)", l.files)
	}
	// An edge answers 503 in the last eighth of its files, 1024 at most, and has some open by itself.
	held := min(files, l.files-min(l.files/8, 1024)-64)
	p := &plan{edges: max(edges, 1), each: l.each}
	if edges > 0 && count > share(held, edges) {
		return nil, fmt.Errorf("%d edges hold %d connections at most, as each may open %d files: take more, or raise the limit (ulimit -Hn, LimitNOFILE)",
			edges, share(held, edges), l.files)
	}
	for count > share(held, p.edges) {
		p.edges++
	}
	// The kernel looks for a port in one half of them first, one after the other, which takes long
	// when hardly any is left there.
	perAddress := max(l.ports*2/5, 1)
	p.clients = (count + files - 1) / files
	p.perClient = (count + p.clients - 1) / p.clients
	p.addresses = (p.perClient + perAddress - 1) / perAddress
	return p, nil
}

// share returns how many connections so many edges hold that may each open so many files. The
// kernel picks the edge of each at random: some get more than others.
func share(files, edges int) int {
	if edges == 1 {
		return files
	}
	return edges * (files - int(6*math.Sqrt(float64(files))))
}

// needs returns how much memory so many connections take by this plan.
func (p *plan) needs(count int) int64 {
	return int64(count)*(pairMemory+p.each) + int64(p.edges+p.clients+1)*processMemory
}

// fit complains of a plan for which there is not enough memory, and says how many connections
// would have enough.
func (l *limits) fit(p *plan, count, edges int) error {
	if p.needs(count) <= l.available {
		return nil
	}
	for n := count / 100 * 100; n > 0; n = n * 99 / 100 / 100 * 100 {
		if less, err := l.plan(n, edges); err == nil && less.needs(n) <= l.available {
			return fmt.Errorf("--count: %d connections and their %d processes may take %d MB, and %d MB of memory are available: %d would fit",
				count, p.edges+p.clients, p.needs(count)/1e6, l.available/1e6, n)
		}
	}
	return fmt.Errorf("%d MB of memory are available, which is too little for any number of connections: it takes %d MB and more",
		l.available/1e6, p.needs(0)/1e6)
}

// ofThisMachine returns the limits here.
func ofThisMachine() (*limits, error) {
	files, err := openFiles()
	if err != nil {
		return nil, err
	}
	l := &limits{files: files}
	if l.ports, err = ports(); err != nil {
		return nil, err
	}
	if l.available, err = counted("/proc/meminfo", "MemAvailable"); err != nil {
		return nil, err
	}
	if most := resources.MemoryLimit(); most > 0 {
		l.available = min(l.available, most)
	}
	return l, nil
}

// openFiles returns how many files a process may open.
func openFiles() (int, error) {
	var r unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &r); err != nil {
		return 0, fmt.Errorf("read the limit of open files: %w", err)
	}
	return int(min(r.Max, 1<<30)), nil
}

// ports returns how many ports an address has for outgoing connections.
func ports() (int, error) {
	const file = "/proc/sys/net/ipv4/ip_local_port_range"
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	var from, to int
	if _, err := fmt.Sscan(string(text), &from, &to); err != nil || to < from {
		return 0, fmt.Errorf("%s says %q", file, text)
	}
	return to - from + 1, nil
}

// counted returns a value that the kernel gives in kB, in bytes.
func counted(file, name string) (int64, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	for line := range bytes.Lines(text) {
		if f := strings.Fields(string(line)); len(f) == 3 && f[0] == name+":" {
			kb, err := strconv.ParseInt(f[1], 10, 64)
			return kb << 10, err
		}
	}
	return 0, fmt.Errorf("%s does not say %s", file, name)
}

// A weight is what servers and kernel take at a time.
type weight struct{ user, kernel int64 }

func weigh(pids []int) (w weight, err error) {
	for _, pid := range pids {
		pss, err := counted(fmt.Sprintf("/proc/%d/smaps_rollup", pid), "Pss")
		if err != nil {
			return w, fmt.Errorf("weigh process %d: %w", pid, err)
		}
		w.user += pss
	}
	w.kernel, err = counted("/proc/meminfo", "Slab")
	return w, err
}
