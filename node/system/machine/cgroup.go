package machine

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// A cgroup is a control group, by its path below where its hierarchy is mounted.
type cgroup struct {
	path string
	v1   bool
}

// cgroupsOf returns the groups whose limits of a controller bind a process: its own, then those above it. In a
// container some of them may have no directory.
func cgroupsOf(root fs.FS, pid, controller string) (all []cgroup) {
	for line := range strings.Lines(textOf(root, "proc/"+pid+"/cgroup")) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, own, _ := strings.Cut(rest, ":")
		v1 := controllers != ""
		if v1 && !listed(controllers, controller) {
			continue
		}
		below, found := strings.CutPrefix(own, mountedGroup(root, controller, v1)+"/")
		if found {
			own = below
		}
		for g := path.Clean("/" + own); g != "/"; g = path.Dir(g) {
			all = append(all, cgroup{g, v1})
		}
		all = append(all, cgroup{"/", v1})
	}
	return all
}

// mountedGroup returns the group that is the top of a mounted hierarchy; "": the whole hierarchy is mounted. A container
// without a cgroup namespace has only its own group there, and yet the host's paths in /proc/PID/cgroup.
func mountedGroup(root fs.FS, controller string, v1 bool) (group string) {
	for line := range strings.Lines(textOf(root, "proc/self/mountinfo")) {
		before, after, _ := strings.Cut(line, " - ")
		mount, system := strings.Fields(before), strings.Fields(after)
		if len(mount) < 5 || len(system) < 3 {
			continue
		}
		top, point, kind, options := mount[3], mount[4], system[0], system[2]
		isV1 := kind == "cgroup" && path.Dir(point) == "/sys/fs/cgroup" && listed(options, controller)
		isV2 := kind == "cgroup2" && point == "/sys/fs/cgroup"
		if v1 && isV1 || !v1 && isV2 {
			group = strings.TrimSuffix(top, "/") // a later mount covers an earlier one
		}
	}
	return group
}

func listed(list, name string) bool { return slices.Contains(strings.Split(list, ","), name) }
