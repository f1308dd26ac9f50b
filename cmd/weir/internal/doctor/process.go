package doctor

import (
	"context"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/node/system/machine"
)

// A process has the limits of a node: it runs, or it is what a unit would start. The limits of the shell that
// runs the doctor say nothing about either.
type process struct {
	kind   string
	name   string // for people
	pid    string // "": it does not run
	unit   string // "": it is not systemd's
	inUse  bool   // it runs, or starts at boot
	files  int64  // 0: not known
	memory int64  // 0: not known
	capped bool   // memory is a cgroup's limit, not the machine's

	mayRaiseTo int64 // the hard limit of files, of one that runs
}

// running returns the nodes that run here, and for each kind of which none does its unit, if there is one.
func (x *exam) running(ctx context.Context) (all []process) {
	entries, _ := fs.ReadDir(x.System.Root, "proc") // without /proc no process is found
	for _, e := range entries {
		if p, ok := x.process(e.Name()); ok {
			all = append(all, p)
		}
	}
	if !x.exists("run/systemd/system") { // as sd_booted(3) tells whether systemd runs
		return all
	}
	for _, kind := range append(kinds(), kindServe) {
		if slices.ContainsFunc(all, func(p process) bool { return p.kind == kind }) {
			continue
		}
		if p, ok := x.unit(ctx, kind); ok && (p.inUse || kind != kindServe) { // the other units stand for it
			all = append(all, p)
		}
	}
	return all
}

func (x *exam) process(pid string) (p process, ok bool) {
	if _, err := strconv.Atoi(pid); err != nil {
		return p, false
	}
	args := append(strings.Split(x.read("proc/"+pid+"/cmdline"), "\x00"), "")
	p.kind = map[string]string{"origin": kindOrigin, "edge": kindEdge, "encode": kindEncoder, "serve": kindServe}[args[1]]
	if path.Base(args[0]) != "weir" || p.kind == "" {
		return p, false
	}
	// A node in another network namespace is a container's, with settings and configs of its own.
	ours, _ := fs.ReadLink(x.System.Root, "proc/self/ns/net")
	if theirs, err := fs.ReadLink(x.System.Root, "proc/"+pid+"/ns/net"); err == nil && theirs != ours {
		return p, false
	}
	p.pid, p.name, p.inUse = pid, fmt.Sprintf("the running %s (process %s)", strings.Replace(p.kind, kindServe, "weir serve", 1), pid), true
	if m := regexp.MustCompile(`(?m)/system\.slice/(?:.*/)?(weir[\w@.-]*)\.service(?:/weir-main)?$`).FindStringSubmatch(x.read("proc/" + pid + "/cgroup")); m != nil {
		p.unit, p.name = m[1], fmt.Sprintf("%s (process %s)", m[1], pid)
	}
	if m := regexp.MustCompile(`Max open files +(\w+) +(\w+)`).FindStringSubmatch(x.read("proc/" + pid + "/limits")); m != nil {
		p.files, p.mayRaiseTo = limit(m[1]), limit(m[2])
	}
	p.memory, p.capped = x.memoryOf(pid)
	return p, true
}

func (x *exam) unit(ctx context.Context, kind string) (p process, ok bool) {
	name := strings.TrimSuffix("weir-"+kind, "-"+kindServe)
	p = process{kind: kind, unit: name, name: "the unit " + name}
	text, err := x.System.Unit(ctx, p.unit)
	if err != nil {
		return p, false // the findings then say that they are about this shell
	}
	has := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		has[name] = value
	}
	p.inUse, p.files, p.memory = has["UnitFileState"] == "enabled", limit(has["LimitNOFILE"]), machine.MemoryTotal(x.System.Root)
	if open := x.numbers("fs.nr_open", 1); open != nil { // systemd gives what the kernel allows
		p.files = min(p.files, open[0])
	}
	if most := limit(has["MemoryMax"]); most > 0 && most < p.memory {
		p.memory, p.capped = most, true
	}
	return p, has["LoadState"] == "loaded"
}

// shell returns what a node would get if the doctor's caller started it.
func (x *exam) shell() process {
	p := process{name: "a node started from this shell"}
	if files, err := x.System.OpenFiles(); err == nil {
		p.files = files
	}
	p.memory, p.capped = x.memoryOf("self")
	return p
}

func (x *exam) memoryOf(pid string) (bytes int64, capped bool) {
	bytes, from := machine.MemoryLimit(x.System.Root, pid)
	return bytes, bytes > 0 && from != "machine"
}

// limit reads a limit as /proc and systemd write it; 0: it is none of that.
func limit(text string) int64 {
	if text == "unlimited" || text == "infinity" {
		return unlimited
	}
	n, _ := strconv.ParseUint(text, 10, 64)
	return int64(min(n, unlimited))
}

// standingFor returns the processes whose limits count for nodes of these kinds: those in use, else units that
// are not enabled yet, else the shell.
func (x *exam) standingFor(kinds ...string) []process {
	if slices.Contains(kinds, kindOrigin) || slices.Contains(kinds, kindEdge) {
		kinds = append(slices.Clone(kinds), kindServe)
	}
	all := slices.DeleteFunc(slices.Clone(x.processes), func(p process) bool { return !slices.Contains(kinds, p.kind) })
	if used := slices.DeleteFunc(slices.Clone(all), func(p process) bool { return !p.inUse }); len(used) > 0 {
		return used
	}
	if len(all) > 0 {
		return all
	}
	return []process{x.shell()}
}
