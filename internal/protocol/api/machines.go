package api

import (
	"context"
	"net/http"
	"slices"

	"weir/internal/base/problem"
)

// MachinesPath is where a node lists the machines of its service.
const MachinesPath = "/api/v1/machines"

// Machines lists a node, the other edges of its cluster, its origins with their pair or fleet, and the edges and encoders of those.
type Machines struct {
	Machines []Machine `json:"machines"` // One for each node, starting with the one that responds.
	Problems []Problem `json:"problems"` // Their warnings, with one entry for each code and subject.
}

// A Machine is what a node reports of itself and of the machine that it runs on.
type Machine struct {
	ID       string       `json:"id,omitempty"`       // It tells nodes of the same name apart, and changes at a restart.
	Name     string       `json:"name"`               // The node's name, or the host of an origin that has none.
	Parts    []string     `json:"parts,omitempty"`    // What it is: origin, edge, both, or encoder.
	Version  string       `json:"version,omitempty"`  // Its version of weir.
	Use      *MachineUse  `json:"use,omitempty"`      // What is in use.
	Causes   []Cause      `json:"causes,omitempty"`   // Its refusals and losses of the last five minutes, and the limits that it is close to.
	Warnings []string     `json:"warnings,omitempty"` // Those of its /-/ready.
	Problems problem.List `json:"problems,omitempty"` // The warnings, each with its code and subject.
	Error    string       `json:"error,omitempty"`    // Why it has reported nothing.

	Edge *MachineEdge `json:"edge,omitempty"` // The limits of its edge, if it has one.
}

// SetProblems sets both fields that have a machine's problems.
func (m *Machine) SetProblems(all problem.List) { m.Problems, m.Warnings = all, all.Texts() }

// MachineUse is how much of a machine is in use, or of a cgroup where that sets the limit. A figure that the system
// does not report is 0.
type MachineUse struct {
	Cores       float64 `json:"cores"`              // How many cores the node may use.
	Processor   float64 `json:"processor"`          // The share of them that all processes use, from 0 to 1.
	Own         float64 `json:"own_processor"`      // The share that the node uses, without FFmpeg.
	Memory      int64   `json:"memory_bytes"`       // The memory that all processes use, without the page cache.
	MemoryLimit int64   `json:"memory_limit_bytes"` // The memory that there is.
	Resident    int64   `json:"own_memory_bytes"`   // The memory that the node uses, without FFmpeg.
	DiskSize    int64   `json:"disk_bytes"`         // The size of the file system of store.dir, cache.disk.dir or /.
	DiskFree    int64   `json:"disk_free_bytes"`    // How much of that is free.
	Received    int64   `json:"received_bit_rate"`  // The bits a second that the machine receives, without loopback.
	Sent        int64   `json:"sent_bit_rate"`      // The bits a second that it sends.
	Link        int64   `json:"link_bit_rate"`      // The speed of its network interfaces.
}

// A Cause is why a node refuses viewers or loses media, or may soon do so.
type Cause struct {
	Name string `json:"name"` // Such as overload_bandwidth. It is the label cause of the metric weir_node_recent_losses.
	// How many refusals or losses it has caused since the node's start. It is absent while the node is only close to a limit.
	Total   int64  `json:"total,omitempty"`
	Warning string `json:"warning"` // What the node says of it.
}

// ListMachines returns each of these machines once, with their problems.
func ListMachines(all []Machine) Machines {
	out := Machines{Machines: []Machine{}}
	var problems ProblemGroups
	for _, m := range all {
		same := func(x Machine) bool { return x.ID == m.ID && (m.ID != "" || x.Name == m.Name) }
		if !slices.ContainsFunc(out.Machines, same) {
			out.Machines = append(out.Machines, m)
			problems.AddNode(m.Name, m.Problems)
		}
	}
	out.Problems = problems.List()
	return out
}

// Machines returns the machines that a node knows.
func (c *Client) Machines(ctx context.Context) (a Machines, err error) {
	_, err = c.request(ctx, http.MethodGet, MachinesPath, nil, &a)
	return a, err
}
