package trial

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// The state directories that releases have written open whole. This needs neither their binaries nor git.
func TestTheServicesThatReleasesStoredOpenWhole(t *testing.T) {
	t.Parallel()
	last, err := tier.LastRelease()
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(serviceSpecimens, "*.zip"))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(files, filepath.Join(serviceSpecimens, shortHash(last.Commit)+".zip")) {
		t.Errorf("the last release has no specimen: make upgrade REF=%s ARGS=-specimen", last.Version)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			s := newService(t)
			s.unpack(file)
			s.first.configure("origin: {backups: {keep: 3650d}}") // the specimen's snapshot gets old
			s.edge.start()
			s.demandApp(s.edge) // before the origin can replace what the edge has stored
			s.edge.end(syscall.SIGKILL)
			s.first.start()
			s.first.ready()
			s.edge.start()
			s.demand()
			s.demandChanges()
		})
	}
}

// serviceNotes are the comment of a service's specimen.
type serviceNotes struct {
	Links        viewerLinks
	Match        *soldMatch
	PartnerPort  int
	MachinePorts []int // on which the machines reach each other
}

// keep stops the machines, writes their state directories into a specimen, and starts them again as a weir.
func (s *service) keep(weir string) {
	notes := serviceNotes{Links: s.links, Match: s.match, PartnerPort: s.partnerPort}
	for _, m := range s.machines() {
		m.end(syscall.SIGTERM)
		text, err := os.ReadFile(filepath.Join(m.state, "keys", "membership.json"))
		m.must(err)
		var stored struct {
			Self struct{ Ports map[string]int }
		}
		m.must(json.Unmarshal(text, &stored))
		notes.MachinePorts = slices.AppendSeq(notes.MachinePorts, maps.Values(stored.Self.Ports))
	}
	keepSpecimen(s, serviceSpecimens, os.DirFS(s.dir), notes)
	for _, m := range s.machines() {
		m.startAs(weir)
		m.ready()
	}
}

// storedPort matches a port in an address or in JSON. All ports here have five digits.
var storedPort = regexp.MustCompile(`(: ?)(\d{5})\b`)

// unpack gives the machines the state directories of a specimen. It replaces the stored ports by reserved ones. It does
// so byte for byte, because a file that today's code had rewritten would no longer have the release's format.
func (s *service) unpack(specimen string) {
	must := s.first.must
	z, err := zip.OpenReader(specimen)
	must(err)
	defer z.Close()
	var notes serviceNotes
	must(json.Unmarshal([]byte(z.Comment), &notes))
	s.links = notes.Links
	s.match = notes.Match
	ports := map[string]int{fmt.Sprint(notes.PartnerPort): s.partnerPort}
	for i, port := range testport.Reserve(s, "127.0.0.1", len(notes.MachinePorts)) {
		ports[fmt.Sprint(notes.MachinePorts[i])] = port
	}
	replace := func(match []byte) []byte {
		parts := storedPort.FindSubmatch(match)
		if port, ok := ports[string(parts[2])]; ok {
			return fmt.Appendf(nil, "%s%d", parts[1], port)
		}
		return match
	}
	for name, file := range storedFiles(s, z) {
		name = filepath.Join(s.dir, name)
		must(os.MkdirAll(filepath.Dir(name), 0o700))
		must(os.WriteFile(name, storedPort.ReplaceAllFunc(file.Data, replace), file.Mode))
	}
}
