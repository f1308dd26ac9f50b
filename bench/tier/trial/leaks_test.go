package trial

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/contentkey"
	"weir/internal/protocol/secret"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
	"weir/node/control/reports"
)

// A service with every feature gets recognisable secrets and customers. The test then searches all that others can get.
// A new secret needs a row in the table, and each row needs a value here.
func TestNoSecretAndNoCustomerLeaks(t *testing.T) {
	story(t)
	tier.Need(t, "ffmpeg")
	s := newPlantedService(t)
	s.searchAll()
	s.searchAfterErasure()

	db := pgserver.Start(t)
	s.note("database's password", pgserver.Password)
	s.weir("store", "move", "--database", db.URL)
	s.first.asAdmin().await("GET /fleet", `{"nodes": [{}, {}, {}]}`)
	s.noteFleetSecret(db)
	s.searchAll()
	s.searchRemovedMachines()
	s.searchOpenOrigin()
	s.first.end(syscall.SIGTERM)
	s.searchLogs()

	for _, row := range secret.All() {
		isPlanted := slices.ContainsFunc(s.needles, func(n needle) bool { return n.row == row.Name })
		if !isPlanted && row.Name != recordsRow && row.Name != snapshotsRow {
			t.Errorf("the test has no value for %s", row.Name)
		}
	}
}

// These rows have files with the secrets of others.
const recordsRow, snapshotsRow = "records", "snapshots"

// harmlessFiles and harmlessRecords are all that a machine stores without a row in the table, media aside.
const (
	harmlessFiles = `serve.json serve.lock keys/links.pub.pem edge/cdns.json edge/epg/* edge/epg/*/* edge/peers-* edge/lineup.json.gz edge/rights.json edge/rights.json.*
		origin/alerts.json origin/problems.json origin/clean origin/clock.json origin/encryption.json origin/jobs/*.json origin/lock origin/owners/* origin/recovery.pub`
	harmlessRecords = `connections drm encryption film id inputs job member node package placement rights`
)

// forbid fails the test for each needle that is in a text, unless its row is allowed.
func (s *plantedService) forbid(where string, text []byte, allowed ...string) {
	s.Helper()
	for _, n := range s.needles {
		if around := n.in(text); around != "" && !slices.Contains(allowed, n.row) {
			s.Errorf("%s has %s: %s", where, n.row, around)
		}
	}
}

func (s *plantedService) searchAll() {
	s.harvest()
	s.searchMachines()
	s.searchAsStranger()
	s.searchAsCache()
	s.searchAsReader()
	s.searchBackups()
}

// searchMachines holds what the machines store against the table.
func (s *plantedService) searchMachines() {
	for m, role := range s.roles {
		for name, text := range filesIn(m.state) {
			rows := secret.InFile(name)
			fits := func(pattern string) bool {
				ok, _ := path.Match(pattern, strings.TrimSuffix(name, ".new"))
				return ok
			}
			if rows == nil && !secret.IsMedia(name) && !strings.HasSuffix(name, ".new") && !slices.ContainsFunc(strings.Fields(harmlessFiles), fits) {
				s.Errorf("the %s's %s needs a row in the table of secrets, or a place among the harmless files", role, name)
			}
			s.forbid(fmt.Sprintf("the %s's %s", role, name), text, append(allowedIn(rows, role), hiddenTitles)...)
		}
	}
	for _, r := range s.first.records() {
		allowed := []string{hiddenTitles}
		for _, row := range secret.All() {
			if slices.Contains(row.Records, r.Kind) {
				allowed = append(allowed, row.Name)
			}
		}
		if len(allowed) == 1 && !slices.Contains(strings.Fields(harmlessRecords), r.Kind) {
			s.Errorf("the records of the kind %s need a row in the table of secrets, or a place among the harmless ones", r.Kind)
		}
		s.forbid("the record "+r.Kind+" "+r.Key, append([]byte(r.Key), r.Value...), allowed...)
	}
}

// allowedIn returns the names of the secrets that a machine of a role may have in a file of some rows.
func allowedIn(rows []secret.Secret, role string) (names []string) {
	for _, row := range rows {
		if row.IsHeldBy(role) {
			names = append(names, row.Name)
		}
	}
	hasRecords, hasAll := slices.Contains(names, recordsRow), slices.Contains(names, snapshotsRow)
	for _, row := range secret.All() {
		if hasAll || hasRecords && row.Records != nil {
			names = append(names, row.Name)
		}
	}
	return names
}

// fetch returns the header and the body of a response, whatever its status.
func (s *plantedService) fetch(url string, fields ...string) []byte {
	ctx, cancel := context.WithTimeout(s.Context(), 30*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	must(s, err)
	for pair := range slices.Chunk(fields, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	resp, err := s.first.client.Do(req)
	must(s, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(s, err)
	return append(fmt.Appendf(nil, "#%d %v\n", resp.StatusCode, resp.Header), unpacked(body)...)
}

// crawl searches the responses for some paths.
func (s *plantedService) crawl(who, base string, paths, fields []string, allowed ...string) {
	for _, target := range paths {
		s.forbid(fmt.Sprintf("what %s gets for %s", who, target), s.play(base+target, fields...), allowed...)
	}
	s.searchLogs()
}

// publicPaths returns each fixed path that the source names for an origin or an edge, and those of the titles.
func (s *plantedService) publicPaths() []string {
	found := map[string]bool{}
	literal, root := regexp.MustCompile(`"(/-/[a-z/-]+|/catalog[\w./-]*|/\w+\.(?:m3u|xml|json|php))"`), os.DirFS("../../..")
	for _, dir := range []string{"internal/protocol", "origin", "edge", "node"} {
		must(s, fs.WalkDir(root, dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(root, name)
			for _, match := range literal.FindAllSubmatch(text, -1) {
				found[string(match[1])] = true
			}
			return err
		}))
	}
	return slices.Concat(slices.Sorted(maps.Keys(found)), s.pathsOf(viewerapi.Sections()), []string{"/", "/play/", "/files/a", "/catalog/lineup/all.json",
		"/catalog/lineup/hashes.json", "/catalog/xmltv/outline.json", "/live/marked/index.m3u8", "/live/paid/index.m3u8", "/live/paid/index.mpd", "/live/camera/index.m3u8"})
}

// pathsOf returns those of the operations that read, for each name that the service has.
func (s *plantedService) pathsOf(sections []api.Section) (all []string) {
	names, parameter := []string{"marked", "paid", "camera", "partner", "carol", "truck", "spare"}, regexp.MustCompile(`\{[^}]*\}`)
	for _, n := range s.needles {
		if n.row == customers && strings.HasPrefix(n.value, "planted") {
			names = append(names, n.value)
		}
	}
	for _, section := range sections {
		for _, op := range section.Operations {
			for _, name := range names {
				isEndless := strings.HasPrefix(op.Path(), "/debug/pprof")
				if op.Reads() && !isEndless {
					all = append(all, parameter.ReplaceAllString(op.Path(), name))
				}
			}
		}
	}
	return slices.Compact(all)
}

// ownPaths leaves out the paths that name a customer, whom an error may repeat.
func ownPaths(all []string) []string {
	return slices.DeleteFunc(all, func(target string) bool { return strings.Contains(target, "planted") })
}

func (s *plantedService) searchAsStranger() {
	public, operators := ownPaths(s.publicPaths()), ownPaths(s.pathsOf(api.Sections()))
	throughProxy := []string{"X-Forwarded-For", "198.51.100.7"}
	for m, role := range s.roles {
		s.crawl("a stranger at the "+role+"'s page", m.admin, operators, throughProxy)
		if role != api.PartEncoder {
			s.crawl("a stranger at the "+role, m.view, public, nil)
		}
	}
	s.crawl("a stranger at the port for publishers", s.first.ingest, public, nil)
}

// searchAsCache tries what a stranger can send through a cache with the edges' key, and all that a CDN can do with its own.
func (s *plantedService) searchAsCache() {
	ofEdges := strings.Fields(string(filesIn(s.first.state)["keys/pull.key"]))[1]
	asEdge := web.NewHeader(contentkey.RequestField, "1", "Weir-Pull-Key", s.cdnKey)
	reports.Prove(&asEdge, s.cdnKey)
	var ofCDN []string
	for f := range asEdge.All() {
		ofCDN = append(ofCDN, f.Name, f.Value)
	}
	for who, fields := range map[string][]string{"a CDN": ofCDN, "a stranger behind a cache": {"Weir-Pull-Key", ofEdges, contentkey.RequestField, "1"}} {
		s.first.until(who+" to get the catalogue", func() bool { return strings.Contains(string(s.fetch(s.origin+"/catalog.json", fields...)), "marked") })
		s.crawl(who, s.origin, ownPaths(s.publicPaths()), fields)
	}
	key := s.origin + "/live/paid/" + contentkey.Name(contentkey.ID{})
	if got := s.fetch(key, append(ofCDN, "CDN-Loop", "weir; node=edge")...); !strings.HasPrefix(string(got), "#403") {
		s.Errorf("a CDN that poses as an edge gets %s", got)
	}
}

func (s *plantedService) searchOpenOrigin() {
	config, err := os.ReadFile(filepath.Join(s.first.dir, "weir.yaml"))
	must(s, err)
	s.file("weir.yaml", "%s  access: {mode: open}", config)
	s.first.asAdmin().reload()
	s.first.until("the origin to be open", func() bool { return strings.Contains(string(s.fetch(s.origin+"/catalog.json")), "marked") })
	s.crawl("a client of an open origin", s.origin, ownPaths(s.publicPaths()), []string{contentkey.RequestField, "1"})
}

// searchAsReader allows what the manual lets each token read.
func (s *plantedService) searchAsReader() {
	reader := []string{"Authorization", "Bearer " + s.readOnly}
	if got := s.fetch(s.first.admin+"/api/v1/settings", reader...); !strings.HasPrefix(string(got), "#200") {
		s.Fatalf("the read-only token gets %s", got)
	}
	for m, role := range s.roles {
		if role == api.PartOrigin {
			s.crawl("a read-only token", m.admin, s.pathsOf(api.Sections()), reader, customers, hiddenTitles)
		}
	}
}

// searchBackups reads a backup and the copies of snapshots without their key. The names of media are in the clear.
func (s *plantedService) searchBackups() {
	dir := filepath.Join(s.TempDir(), "backup")
	s.weir("snapshots", "make")
	s.weir("backup", dir)
	s.first.until("a copy of a snapshot", func() bool { return len(filesIn(s.copies)) > 0 })
	for _, dir := range []string{dir, s.copies} {
		for name, text := range filesIn(dir) {
			s.forbid("the backup's "+name, append([]byte(name), text...), hiddenTitles)
		}
	}
}

// searchAfterErasure allows a removed subscriber only in the snapshots that were made before.
func (s *plantedService) searchAfterErasure() {
	name, device := s.plant(customers), s.plant(customers)
	s.addCustomer(name, device)
	var playing api.Sessions
	must(s, json.Unmarshal(s.first.asAdmin().expect("GET /sessions?subject="+name, "", `{"sessions": [{}]}`), &playing))
	s.weir("sessions", "end", "--device", playing.Sessions[0].Device)
	s.weir("sessions", "end", "--subject", name)
	s.weir("subscribers", "remove", name, "--yes")
	traces := []needle{newNeedle(customers, name), newNeedle(customers, device[:20])}
	var left []string
	isErased := func() bool {
		left = nil
		for m, role := range s.roles {
			for file, text := range filesIn(m.state) {
				hasTrace := slices.ContainsFunc(traces, func(n needle) bool { return n.in(text) != "" })
				if hasTrace && path.Ext(file) != ".zip" {
					left = append(left, role+": "+file)
				}
			}
		}
		return left == nil
	}
	if !eventually(isErased) {
		s.Errorf("a removed subscriber is still in %q", left)
	}
	s.first.asAdmin().expect("GET /blocks", "", `{"total": 2}`)
	snapshots := filepath.Join(s.first.state, "origin", "snapshots")
	earlier := filesIn(snapshots)
	s.weir("snapshots", "make")
	for file, text := range filesIn(snapshots) {
		if earlier[file] == nil && slices.ContainsFunc(traces, func(n needle) bool { return n.in(text) != "" }) {
			s.Errorf("a removed subscriber is in the later snapshot %s", file)
		}
	}
}

func (s *plantedService) noteFleetSecret(db *pgserver.Server) {
	text := db.Tool("psql", nil, "--no-align", "--tuples-only", "--command", "select encode(secret, 'hex') from weir_fleet", db.URL)
	key, err := hex.DecodeString(strings.TrimSpace(string(text)))
	must(s, err)
	s.note(api.SecretFleet, string(key))
}

// searchRemovedMachines also waits until the service has replaced what those have had.
func (s *plantedService) searchRemovedMachines() {
	inUse := func() string { return regexp.MustCompile(`watermarks +\w+`).FindString(s.weir("secret", "list")) }
	before := inUse()
	for m, role := range s.roles {
		if m == s.first {
			continue
		}
		s.weir("leave", "joined-"+role, "--yes", "--force")
		s.first.until("the "+role+" to leave", m.gone)
		for name, text := range filesIn(m.state) {
			s.forbid("the removed "+role+"'s "+name, text, hiddenTitles, "machine's key")
			if !secret.IsMedia(name) && name != "keys/membership.json" && path.Dir(name) != "." {
				s.Errorf("the removed %s has kept %s", role, name)
			}
		}
	}
	s.first.until("the status to name the pull key, which a cache has used too", func() bool {
		return strings.Contains(string(s.fetch(s.first.admin+"/-/ready", "Authorization", "Bearer "+s.readOnly)), "a removed machine still has the pull")
	})
	s.weir("secret", "replace", "pull", "--grace=0s")
	s.first.until("a new key for watermarks", func() bool { return inUse() != before })
}

// searchLogs drops what it has read, before a machine's buffer overflows.
func (s *plantedService) searchLogs() {
	for m, role := range s.roles {
		m.said.Lock()
		s.forbid("the log of the "+role, m.out.Bytes(), hiddenTitles)
		m.out.Next(max(0, m.out.Len()-8<<10))
		m.said.Unlock()
	}
}
