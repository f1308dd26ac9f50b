package doctor

import (
	"cmp"
	"fmt"
	"slices"

	"weir/internal/format/units"
	"weir/node/config"
	"weir/node/system/machine"
)

func (x *exam) openFiles() (found []Finding) {
	const check = "open-files"
	need := x.connections() + x.connections()/10
	why := fmt.Sprintf("Each connection is an open file, and a node near its limit turns viewers away. %d viewers with %d connections each, and a tenth more, need %d.",
		x.Viewers, perViewer, need)
	for _, p := range x.standingFor(kindOrigin, kindEdge) {
		switch {
		case p.files == 0:
			found = append(found, x.unreadable(check, "/proc/PID/limits")...)
		case p.files == unlimited:
			found = append(found, ok(check, "%s has no limit", p.name)...)
		case p.files >= need:
			found = append(found, ok(check, "%s may open %d", p.name, p.files)...)
		default:
			f := Finding{Check: check, Status: Problem, Found: fmt.Sprintf("%s may open %d", p.name, p.files), Why: why}
			x.raiseFiles(&f, p, need)
			found = append(found, f)
		}
	}
	if most := x.numbers("fs.file-max", 1); most != nil && most[0] < 2*need {
		found = append(found, Finding{Check: check, Status: Problem, Found: fmt.Sprintf("fs.file-max is %d", most[0]),
			Why: why + " This limit is for all programs together, so it should be twice that.", Fix: []string{set("fs.file-max", 2*need)}, OnHost: x.guest()})
	}
	for _, n := range x.nodes {
		if !x.serves(n) {
			continue
		}
		var most int
		if n.edge != nil {
			most = n.edge.Limits.Connections
		} else {
			most = n.origin.Limits.Connections
		}
		if most > 0 && int64(most) < x.connections() {
			found = append(found, Finding{Check: check, Status: Problem, Found: fmt.Sprintf("%s is %d", n.key("limits.connections"), most),
				Why:    fmt.Sprintf("The node answers further connections with 503, and a viewer has up to %d.", perViewer),
				Advice: fmt.Sprintf("Set it to %d, or name fewer viewers with --viewers.", x.connections())})
		}
	}
	return found
}

// raiseFiles adds to f how p gets need open files.
func (x *exam) raiseFiles(f *Finding, p process, need int64) {
	if p.unit == "" && x.container() {
		if p.pid != "" && p.mayRaiseTo >= need {
			f.Fix = []string{fmt.Sprintf("prlimit --pid %s --nofile=%d:", p.pid, need)}
			return
		}
		f.Advice = fmt.Sprintf("Start the container with more: docker run --ulimit nofile=%d. In Kubernetes the limit is LimitNOFILE of the container runtime's unit.", need)
		return
	}
	if open := x.numbers("fs.nr_open", 1); open != nil && open[0] < need {
		f.Fix = append(f.Fix, set("fs.nr_open", need))
	}
	// A node reads its limit at each connection. But prlimit needs CAP_SYS_RESOURCE, which root may lack in a container.
	raise := fmt.Sprintf("prlimit --pid %s --nofile=%d", p.pid, need)
	switch {
	case p.unit != "":
		dir := machine.Quote("/etc/systemd/system/" + p.unit + ".service.d")
		f.Fix = append(f.Fix, "mkdir -p "+dir, fmt.Sprintf(`printf '[Service]\nLimitNOFILE=%d\n' > %s/open-files.conf`, need, dir), "systemctl daemon-reload")
		if p.pid != "" {
			f.Fix = append(f.Fix, "systemctl restart "+p.unit)
			f.Advice = "While viewers watch, try this in the place of the restart: " + raise
		}
	case p.pid != "":
		f.Fix = append(f.Fix, raise)
		f.Advice = "The command lasts until the node restarts: raise the limit in whatever starts it, too."
	default:
		f.Advice = "That is for this shell: no node runs here, and no unit was found. A service has its own limit, LimitNOFILE."
		f.Fix = append(f.Fix, fmt.Sprint("ulimit -n ", need))
	}
}

// What a node takes beside its media (docs/capacity.md).
const (
	baseMemory = 350e6 // where thousands connect over TLS at once
	// Two connections of 15 kB, which is the rule for TLS with the kernel's part, and 1 kB for the token.
	viewerMemory = perViewer*15e3 + 1e3
)

// A demand is the memory that a node needs.
type demand struct {
	key            string // of its media
	media, viewers int64
	buffers        int64 // of the kernel, for what is being sent; a control group pays for them too
	part           int64 // media take one in so many bytes of whatever memory the node has; 0: they are configured
}

func (d demand) total() int64 { return d.media + d.viewers*viewerMemory + d.buffers + baseMemory }

func (d demand) String() string {
	s := fmt.Sprintf("%s for %s and %s for the process", units.Size(d.media), d.key, units.Size(baseMemory))
	if d.buffers > 0 {
		s = fmt.Sprintf("%s of send buffers for overload.bandwidth, %s", units.Size(d.buffers), s)
	}
	if d.viewers > 0 {
		s = fmt.Sprintf("%s for %d viewers at %d kB, %s", units.Size(d.viewers*viewerMemory), d.viewers, int(viewerMemory/1e3), s)
	}
	return s
}

// withReserve returns the memory of which a node may use need: it leaves a tenth to the kernel.
func withReserve(need int64) int64 { return need * 10 / 9 }

func (x *exam) memory() (found []Finding) {
	if len(x.nodes) == 0 {
		d := demand{key: "the default cache.memory", part: config.NodePart, viewers: x.Viewers}
		return x.fits(d, x.standingFor(kindEdge))
	}
	var sum int64
	for _, n := range x.nodes {
		var d demand
		switch n.kind {
		case kindEdge:
			d = demand{key: n.key("cache.memory"), media: int64(n.edge.Cache.Memory), buffers: inFlight(int64(n.edge.Overload.Bandwidth))}
			d.part = derivedPart(n.edge.Derived(), "cache.memory")
		case kindOrigin:
			d = demand{key: n.key("store.memory"), media: int64(n.origin.Store.Memory)}
			d.part = derivedPart(n.origin.Derived(), "store.memory")
		default:
			found = append(found, unknown("memory", "what FFmpeg takes for the channels in %s depends on their inputs", n.file)...)
			continue
		}
		if x.serves(n) {
			d.viewers = x.Viewers
		}
		if d.part > 0 { // the node may have other memory than the doctor, which has read its config
			d.media = leastMemory(x.standingFor(n.kind)).memory / d.part
		}
		sum += withReserve(d.total())
		found = append(found, x.fits(d, x.standingFor(n.kind))...)
	}
	each := !slices.ContainsFunc(found, func(f Finding) bool { return f.Status == Problem })
	if total := machine.MemoryTotal(x.System.Root); each && total > 0 && sum > total {
		found = append(found, Finding{Check: "memory", Status: Problem, Found: fmt.Sprintf("the nodes need %s together, and the machine has %s", units.Size(sum), units.Size(total)),
			Why: "Each node counts on all of the memory, so the kernel kills one when they fill it.", Advice: "Lower cache.memory or store.memory, or add memory."})
	}
	return found
}

func derivedPart(all []config.Derived, key string) int64 {
	for _, d := range all {
		if d.Key == key {
			return d.Part
		}
	}
	return 0
}

func leastMemory(all []process) process {
	return slices.MinFunc(all, func(a, b process) int { return cmp.Compare(a.memory, b.memory) })
}

// fits compares d with the least memory that one of all has.
func (x *exam) fits(d demand, all []process) []Finding {
	p := leastMemory(all)
	if d.part > 0 { // media grow with the memory: find the least of which nine tenths hold them and the rest
		rest := d.total() - d.media
		d.media = rest * 10 / (9*d.part - 10)
	}
	need := withReserve(d.total())
	if p.memory == 0 {
		return x.unreadable("memory", "/proc/meminfo")
	}
	found := ok("memory", "%s has %s, and needs %s with %s", p.name, units.Size(p.memory), units.Size(need), d.key)
	if p.memory >= need {
		return found
	}
	f, mebibytes := &found[0], need>>20+1
	f.Status, f.Why = Problem, fmt.Sprintf("The kernel kills a node that outgrows its memory. It needs %s, and a tenth stays in reserve.", d)
	switch {
	case !p.capped || machine.MemoryTotal(x.System.Root) < need:
		f.Advice = "Add memory, lower " + d.key + ", or spread the viewers over more machines."
	case p.unit != "":
		f.Fix = []string{fmt.Sprintf("systemctl set-property %s MemoryMax=%dM", p.unit, mebibytes), "systemctl try-restart " + p.unit}
	case x.container():
		f.Advice = fmt.Sprintf("Raise the container's limit (docker run --memory %dm, a pod's resources.limits.memory), or lower %s.", mebibytes, d.key)
	default:
		f.Advice = "Raise the limit of its control group, or lower " + d.key + "."
	}
	return found
}
