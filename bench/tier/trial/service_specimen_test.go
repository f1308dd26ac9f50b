package trial

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"weir/bench/fixture/pgserver"
)

// serviceNotes describe the state directories of a first machine and of an edge that has joined it.
type serviceNotes struct {
	Links        viewerLinks
	Match        *soldMatch
	PartnerPort  int
	MachinePorts []int // on which the machines reach each other
	DatabasePort int   `json:",omitzero"`
}

func writeService(t *testing.T, weir, dir string) any {
	s := newService(t)
	s.fill(weir)
	s.demand()
	return s.keep(dir)
}

// openService starts all machines at once as this tree's weir.
func openService(t *testing.T, from specimen) {
	s := newService(t)
	s.unpack(from, portMap{})
	s.open()
}

// writeDatabase is writeService for a service that has moved its records, profiles and activity into PostgreSQL.
func writeDatabase(t *testing.T, weir, dir string) any {
	s, db := newService(t), pgserver.Start(t)
	s.fill(weir)
	s.demand()
	s.first.run(weir, "store", "move", "--database", db.URL)
	s.demand()
	notes := s.keep(dir)
	notes.DatabasePort = portOf(t, db.Addr)
	dumpDatabase(t, db, dir)
	return notes
}

func openDatabase(t *testing.T, from specimen) {
	s, db := newService(t), pgserver.Start(t)
	var notes serviceNotes
	from.readNotes(&notes)
	s.unpack(from, portMap{notes.DatabasePort: portOf(t, db.Addr)})
	loadDatabase(t, db, from.dir)
	s.open()
}

// keep stops the machines, and copies their state directories.
func (s *service) keep(dir string) serviceNotes {
	notes := serviceNotes{Links: s.links, Match: s.match, PartnerPort: s.partnerPort}
	for _, m := range s.machines() {
		m.end(syscall.SIGTERM)
		notes.MachinePorts = append(notes.MachinePorts, m.storedPorts()...)
	}
	copyFiles(s, dir, s.dir)
	return notes
}

// storedPorts returns the ports that the machine has chosen for other machines.
func (m *machine) storedPorts() []int {
	text, err := os.ReadFile(filepath.Join(m.state, "keys", "membership.json"))
	m.must(err)
	var stored struct {
		Self struct{ Ports map[string]int }
	}
	m.must(json.Unmarshal(text, &stored))
	return slices.Collect(maps.Values(stored.Self.Ports))
}

// unpack gives the machines the state directories of a specimen. It replaces the given ports, and the machines' own.
func (s *service) unpack(from specimen, ports portMap) {
	var notes serviceNotes
	from.readNotes(&notes)
	s.links = notes.Links
	s.match = notes.Match
	ports[notes.PartnerPort] = s.partnerPort
	maps.Copy(ports, reservePorts(s, notes.MachinePorts))
	ports.apply(s, from.dir)
	copyFiles(s, s.dir, from.dir)
}

func (s *service) open() {
	s.first.configure(keepSnapshots)
	s.edge.start()
	s.demandApp(s.edge) // before the origin can replace what the edge has stored
	s.edge.end(syscall.SIGKILL)
	s.first.start()
	s.first.ready()
	s.edge.start()
	s.demand()
	s.demandChanges()
}

// keepSnapshots is a line of a machine's config, by which the snapshot of a specimen does not expire.
const keepSnapshots = "origin: {backups: {keep: 3650d}}"
