package trial

import (
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"testing/fstest"

	"weir/bench/fixture/specimens"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

var writeSpecimens = flag.Bool("specimen", false, "keep what the last release has stored in testdata, for make test")

// A specimenKind is a set of files that releases store. The comment of a specimen has notes as JSON, which
// say what the files must hold.
type specimenKind struct {
	dir   string // has a specimen of each release
	since string // the short hash of the first release that stores such files
	// write has a release store the files in dir, and returns the notes.
	write func(t *testing.T, weir, dir string) (notes any)
	// open fails unless this tree's weir opens a specimen whole; nil: the tests beside the specimens do that.
	open func(t *testing.T, s specimen)
}

var specimenKinds = map[string]specimenKind{
	"media":    {"../../../origin/internal/storage/archive/testdata", "7712784c", writeMedia, openMedia},
	"edge":     {"testdata/edge", "7712784c", writeEdge, openEdge},
	"origin":   {"testdata/origin", "83b6faa3", writeOrigin, openOrigin},
	"pair":     {"testdata/pair", "83b6faa3", writePair, openPair},
	"bucket":   {"testdata/bucket", "83b6faa3", writeBucket, openBucket},
	"fleet":    {"testdata/fleet", "319b528a", writeFleet, openFleet},
	"machine":  {"testdata/machine", "319b528a", writeMachine, openMachine},
	"service":  {"testdata/service", "7c532e1f", writeService, openService},
	"database": {"testdata/database", "7c532e1f", writeDatabase, openDatabase},
	"schedule": {"testdata/schedule", "83b6faa3", writeSchedule, openSchedule},
	"job":      {"testdata/job", "83b6faa3", writeJob, openJob},
	"catchup":  {"testdata/catchup", "319b528a", writeCatchUp, openCatchUp},
	"alerts":   {"../../../node/internal/operations/alerts/testdata", "ce5c91ac", writeAlerts, nil},
}

// missingSpecimens are the releases that have written no specimen of a kind, although they store such files.
var missingSpecimens = map[string][]string{
	"schedule": {"319b528a", "7c532e1f", "fbaef943", "ce5c91ac"},
	"job":      {"319b528a", "7c532e1f", "fbaef943", "ce5c91ac"},
	"catchup":  {"319b528a", "7c532e1f", "fbaef943", "ce5c91ac"},
	"alerts":   {"ce5c91ac"},
}

// unchangedReleases differ from the release before them only in tests and docs, so its specimens are theirs too.
var unchangedReleases = []string{"b827454a"}

// What each release has stored opens whole. This needs neither their binaries nor git.
func TestWhatReleasesStoredOpensWhole(t *testing.T) {
	t.Parallel()
	releases, err := tier.Releases()
	must(t, err)
	for name, kind := range specimenKinds {
		first := slices.IndexFunc(releases, func(r tier.RecordedRelease) bool { return specimenName(r) == kind.since })
		for _, release := range releases[first:] {
			if slices.Contains(slices.Concat(unchangedReleases, missingSpecimens[name]), specimenName(release)) {
				continue
			}
			file := filepath.Join(kind.dir, specimenName(release)+specimens.Extension)
			if _, err := os.Stat(file); err != nil {
				t.Errorf("release %s has no specimen (make upgrade ARGS=-specimen writes it): %v", release.Version, err)
				continue
			}
			// The packages archive and film open these two kinds too: at the specimen's own time, and without an S3 server.
			if kind.open == nil || name == "media" || name == "bucket" && tier.Short(t) {
				continue
			}
			t.Run(name+"/"+specimenName(release), func(t *testing.T) {
				t.Parallel()
				kind.open(t, unzipSpecimen(t, file))
			})
		}
	}
}

// The last release stores files of each kind, and this tree opens them at once.
func TestWhatAnOlderWeirStoresOpensWhole(t *testing.T) {
	story(t)
	old, release := released(t)
	for name, kind := range specimenKinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			notes := kind.write(t, old, dir)
			if t.Failed() {
				return
			}
			file := filepath.Join(t.TempDir(), release+specimens.Extension)
			if *writeSpecimens {
				must(t, os.MkdirAll(kind.dir, 0o755))
				file = filepath.Join(kind.dir, release+specimens.Extension)
			}
			zipSpecimen(t, file, dir, notes)
			if kind.open != nil {
				kind.open(t, unzipSpecimen(t, file))
			}
		})
	}
}

func specimenName(r tier.RecordedRelease) string { return r.Commit[:8] }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// zipSpecimen writes the files of dir into a specimen.
func zipSpecimen(t testing.TB, file, dir string, notes any) {
	t.Helper()
	comment, err := json.Marshal(notes)
	must(t, err)
	specimens.Write(t, file, storedFiles(t, os.DirFS(dir)), string(comment))
}

// A specimen is one that a test has unpacked, and may change.
type specimen struct {
	testing.TB
	dir   string
	notes string
}

func unzipSpecimen(t testing.TB, file string) specimen {
	t.Helper()
	z := specimens.Open(t, file)
	s := specimen{TB: t, dir: t.TempDir(), notes: z.Comment}
	writeFiles(t, s.dir, storedFiles(t, z))
	return s
}

func (s specimen) readNotes(notes any) {
	s.Helper()
	must(s, json.Unmarshal([]byte(s.notes), notes))
}

// configFiles are those in a node's directory that the test has written.
var configFiles = []string{"origin.yaml", "edge.yaml", "admin.token"}

// copyFiles copies all that weir has stored in one directory into another.
func copyFiles(t testing.TB, to, from string) {
	t.Helper()
	files := storedFiles(t, os.DirFS(from))
	for _, name := range configFiles {
		delete(files, name)
	}
	writeFiles(t, to, files)
}

// storedFiles returns the contents of all files by their paths. It leaves out those that only reserve room on the
// disk, each of which is a megabyte of random bytes.
func storedFiles(t testing.TB, dir fs.FS) fstest.MapFS {
	t.Helper()
	files := fstest.MapFS{}
	must(t, fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || path.Ext(name) == ".reserve" {
			return err
		}
		content, err := fs.ReadFile(dir, name)
		files[name] = &fstest.MapFile{Data: content, Mode: 0o600}
		return err
	}))
	return files
}

func writeFiles(t testing.TB, dir string, files fstest.MapFS) {
	t.Helper()
	for name, file := range files {
		name = filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(name), 0o700))
		must(t, os.WriteFile(name, file.Data, file.Mode))
	}
}

// A portMap has a port of this test for each port that a specimen has stored. All of them have five digits.
type portMap map[int]int

func reservePorts(t testing.TB, stored []int) portMap {
	ports := portMap{}
	for _, port := range stored {
		ports[port] = testport.Reserve(t, "127.0.0.1", 1)[0]
	}
	return ports
}

// storedPort matches a port in an address or in JSON, also in the hexadecimal of a database's dump.
var storedPort = regexp.MustCompile(`: ?\d{5}\b|3a(20)?(3\d){5}`)

// apply replaces the ports in all files of a directory. It does so byte for byte, because a file that today's code had
// rewritten would no longer have the release's format.
func (ports portMap) apply(t testing.TB, dir string) {
	t.Helper()
	replacements := map[string]string{}
	for was, is := range ports {
		for _, colon := range []string{":", ": "} {
			from, to := fmt.Sprint(colon, was), fmt.Sprint(colon, is)
			replacements[from] = to
			replacements[fmt.Sprintf("%x", from)] = fmt.Sprintf("%x", to)
		}
	}
	replace := func(match []byte) []byte {
		if to, ok := replacements[string(match)]; ok {
			return []byte(to)
		}
		return match
	}
	files := storedFiles(t, os.DirFS(dir))
	for _, file := range files {
		file.Data = storedPort.ReplaceAllFunc(file.Data, replace)
	}
	writeFiles(t, dir, files)
}
