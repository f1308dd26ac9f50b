package trial

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/s3server"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/storage/blob/s3"
)

// originNotes describe what origins have stored: videos, assets, added channels, titles and unfinished jobs.
type originNotes struct {
	Ledgers    []*ledger
	Media      *stock // of the videos and assets
	Archive    *stock `json:",omitzero"`
	Subscriber string `json:",omitzero"` // the link of ann; "": there is none
	Ports      []int  `json:",omitzero"`
	Subtitled  bool   `json:",omitzero"` // the video "subtitled" has shifted subtitles
}

const channelsFile = "encoder: {channels_file: channels.json}\n"

var originConfig = fmt.Sprintf(shortChannels, "3s") + channelsFile

// writeOrigin has a lone origin store two rounds of changes, so that it also has replaced and removed things.
func writeOrigin(t *testing.T, weir, dir string) any {
	n, all := operate(newOperable(t, originConfig), "air"), newLedger("all", false)
	n.become(weir)
	all.change(n)
	all.change(n)
	all.demand(n)
	notes := originNotes{Ledgers: []*ledger{all}, Subtitled: true}
	n.finish(n.upload("subtitled", 3))
	n.call("PUT", subtitlesPath+"/de", "1\n00:00:00,100 --> 00:00:00,400\nGuten Abend\n", nil)
	n.call("PATCH", subtitlesPath+"/de", `{"by": 0.25}`, nil)
	notes.Media = n.media()
	n.keep(dir)
	return notes
}

const subtitlesPath = "/vod/subtitled/subtitles"

// demandShift fails unless viewers get the shifted cue, and the shift can be taken back.
func (n *operated) demandShift() {
	n.Helper()
	awaitCue := func(times string) {
		n.Helper()
		n.until("the cue at "+times, func() bool { return strings.Contains(n.firstCues(), times+"\nGuten Abend") })
	}
	awaitCue("00.350 --> 00:00:00.650")
	n.call("PATCH", subtitlesPath+"/de", `{"to": 0}`, nil)
	awaitCue("00.100 --> 00:00:00.400")
}

var subtitlesURI = regexp.MustCompile(`TYPE=SUBTITLES.*URI="([^"]+)"`)

// firstCues returns the first segment of the subtitles.
func (n *operated) firstCues() string {
	const dir = "/vod/subtitled/"
	uri := subtitlesURI.FindStringSubmatch(n.text(n.view + dir + "index.m3u8"))
	if uri == nil {
		return ""
	}
	return n.text(n.view + path.Join(dir, path.Dir(uri[1]), firstURI.FindString(n.text(n.view+dir+uri[1]))))
}

func openOrigin(t *testing.T, s specimen) {
	var notes originNotes
	s.readNotes(&notes)
	n := operate(newOperable(t, originConfig), "air")
	n.load(s.dir)
	n.become(binary)
	notes.demand(n)
	if notes.Subtitled {
		n.demandShift()
	}
	notes.Ledgers[0].resume(n)
	notes.Ledgers[0].demand(n)
	n.quiet()
}

// newOperatedPair returns a pair of which only the first origin has encoder.channels_file.
func newOperatedPair(t *testing.T) (a, b *operated) {
	config := subscribersConfig(t) + fmt.Sprintf(shortChannels, "3s")
	one, other := newPair(t, config+channelsFile, config)
	return operate(one, "air@a"), operate(other, "air@b")
}

func writePair(t *testing.T, weir, dir string) any {
	a, b := newOperatedPair(t)
	x, y := newLedger("x", false), newLedger("y", false)
	a.become(weir)
	b.become(weir)
	for range 2 {
		a.inSync()
		b.inSync()
		x.change(a)
		y.change(b)
	}
	notes := originNotes{Ledgers: []*ledger{x, y}, Media: &stock{}, Subscriber: a.addAnn()}
	notes.demand(a)
	notes.Media = a.media()
	notes.demand(b)
	a.keep(filepath.Join(dir, "a"))
	b.keep(filepath.Join(dir, "b"))
	return notes
}

// openPair starts both origins at once as this tree's weir. They need no adoption.
func openPair(t *testing.T, s specimen) {
	var notes originNotes
	s.readNotes(&notes)
	a, b := newOperatedPair(t)
	a.load(filepath.Join(s.dir, "a"))
	b.load(filepath.Join(s.dir, "b"))
	a.start()
	b.start()
	both := []*operated{a, b}
	for _, n := range both {
		n.ready()
		n.inSync()
		notes.demand(n)
	}
	for i, n := range both {
		notes.Ledgers[i].resume(n)
	}
	for _, n := range both {
		for _, l := range notes.Ledgers {
			l.demand(n)
		}
		n.quiet()
	}
	if notes.Subscriber != "" && !tier.Short(t) {
		changeAnnApart(a, b, notes.Subscriber)
	}
}

func bucketConfig(server *s3server.Server) string {
	return "store: {s3: " + server.Config() + "}\n" + channelsFile + fmt.Sprintf(mediaChannels, ", archive: 10m")
}

// writeBucket has two origins share a bucket, with videos and the archive of two channels.
func writeBucket(t *testing.T, weir, dir string) any {
	server := s3server.Start(t)
	a, b := operate(newOperable(t, bucketConfig(server)), "air"), &operated{node: newOperable(t, bucketConfig(server))}
	own, shared := newLedger("own", false), newLedger("shared", true)
	a.become(weir)
	b.startAs(weir)
	b.ready()
	notes := originNotes{Ledgers: []*ledger{own, shared}, Archive: a.fill()}
	a.command("channel", "end", "mp4")
	notes.Archive.demand(b.node, "/live/")
	for _, n := range []*operated{a, b} {
		own.change(a)
		shared.demand(n)
		shared.change(n)
	}
	shared.demand(a)
	notes.Media = a.media()
	a.keep(filepath.Join(dir, "a"))
	b.keep(filepath.Join(dir, "b"))
	files := storedFiles(t, os.DirFS(server.Dir))
	for name := range files {
		if strings.HasPrefix(name, ".") { // the server's own
			delete(files, name)
		}
	}
	writeFiles(t, filepath.Join(dir, "bucket"), files)
	return notes
}

// openBucket leaves the archive to the tests of that package, which run at the specimen's own time.
func openBucket(t *testing.T, s specimen) {
	var notes originNotes
	s.readNotes(&notes)
	server := s3server.Start(t)
	bucket, err := s3.New(s3.Options{Endpoint: server.URL, Bucket: s3server.Bucket, CredentialsFile: server.CredentialsFile})
	must(t, err)
	defer bucket.Close()
	for key, file := range storedFiles(t, os.DirFS(filepath.Join(s.dir, "bucket"))) {
		must(t, bucket.Put(t.Context(), key, bytes.NewReader(file.Data), int64(len(file.Data))))
	}
	a, b := operate(newOperable(t, bucketConfig(server)), "air"), &operated{node: newOperable(t, bucketConfig(server))}
	a.load(filepath.Join(s.dir, "a"))
	b.load(filepath.Join(s.dir, "b"))
	a.become(binary)
	b.start()
	b.ready()
	notes.demand(a)
	own, shared := notes.Ledgers[0], notes.Ledgers[1]
	own.resume(a)
	own.demand(a)
	shared.demand(b)
	shared.change(b)
	for _, n := range []*operated{a, b} {
		shared.demand(n)
		n.quiet()
	}
}

// newFleetOrigin prepares an origin of a fleet, and returns the port on which the others reach it.
func newFleetOrigin(t *testing.T, db *pgserver.Server, name string) (n *node, port int) {
	address := testport.Loopback(t, 1)()
	config := fmt.Sprintf("database: %q\nfleet: {name: %s, listen: %s, capacity: 1000}\n", db.URL, name, address)
	return newOperable(t, config+fmt.Sprintf(shortChannels, "3s")+subscribersConfig(t)), portOf(t, address)
}

func writeFleet(t *testing.T, weir, dir string) any {
	db := pgserver.Start(t)
	origin, port := newFleetOrigin(t, db, "o1")
	n, all := operate(origin, "air"), newLedger("all", false)
	n.become(weir)
	all.change(n)
	all.change(n)
	all.demand(n)
	notes := originNotes{Ledgers: []*ledger{all}, Media: n.media(), Subscriber: n.addAnn(), Ports: []int{port}}
	n.keep(filepath.Join(dir, "o1"))
	dumpDatabase(t, db, dir)
	return notes
}

// openFleet also starts a new origin, which has nothing but the database and the other origin.
func openFleet(t *testing.T, s specimen) {
	var notes originNotes
	s.readNotes(&notes)
	db := pgserver.Start(t)
	origin, port := newFleetOrigin(t, db, "o1")
	portMap{notes.Ports[0]: port}.apply(t, s.dir)
	loadDatabase(t, db, s.dir)
	first := operate(origin, "air")
	first.load(filepath.Join(s.dir, "o1"))
	first.become(binary)
	notes.demand(first)
	first.quiet()

	origin, _ = newFleetOrigin(t, db, "o2")
	second := &operated{node: origin}
	second.start()
	second.ready()
	notes.demand(second)
	notes.Ledgers[0].resume(first)
	notes.Ledgers[0].demand(second)
}

// demand fails unless the origin comes to have all that the notes describe.
func (notes originNotes) demand(n *operated) {
	n.Helper()
	for _, l := range notes.Ledgers {
		l.demand(n)
	}
	notes.Media.demand(n.node, "")
	if notes.Subscriber != "" {
		n.awaitSubscriber("ann", fmt.Sprintf(`{"streams": 1, "note": "old", "link": %q}`, notes.Subscriber))
	}
}

// resume finishes the ledger's jobs. Outside make test it also makes a whole round of changes to what is stored.
func (l *ledger) resume(n *operated) {
	n.Helper()
	l.finishJob(n)
	if !tier.Short(n.TB) {
		n.airs()
		l.change(n)
	}
}

// media returns the checksums of the origin's videos and assets.
func (n *operated) media() *stock {
	n.Helper()
	var all struct {
		Films  []struct{ Film, Version string }
		Assets []struct{ Asset string }
	}
	n.call("GET", "/vod", "", &all)
	var dirs []string
	for _, f := range all.Films {
		dirs = append(dirs, "/vod/"+f.Film+"/"+f.Version+"/lo/")
	}
	for _, a := range all.Assets {
		dirs = append(dirs, "/vod/"+a.Asset+"/lo/")
	}
	return n.stockOf(dirs, 1)
}

// load gives the origin the files of a specimen.
func (n *operated) load(dir string) {
	n.Helper()
	copyFiles(n, n.dir, dir)
	n.wasOff = true
}

// keep stops the node, and copies what it has stored.
func (n *node) keep(dir string) {
	n.Helper()
	n.end(syscall.SIGTERM)
	copyFiles(n, dir, n.dir)
}

const dumpFile = "database.sql"

// psqlCommand matches the lines of a dump that only some versions of psql know.
var psqlCommand = regexp.MustCompile(`(?m)^\\.*\n`)

func dumpDatabase(t *testing.T, db *pgserver.Server, dir string) {
	t.Helper()
	dump := db.Tool("pg_dump", nil, "--inserts", "--no-owner", db.URL)
	must(t, os.WriteFile(filepath.Join(dir, dumpFile), psqlCommand.ReplaceAll(dump, nil), 0o600))
}

func loadDatabase(t *testing.T, db *pgserver.Server, dir string) {
	t.Helper()
	dump, err := os.ReadFile(filepath.Join(dir, dumpFile))
	must(t, err)
	db.Exec(db.URL, string(dump))
}

func portOf(t testing.TB, address string) int {
	t.Helper()
	_, text, err := net.SplitHostPort(address)
	must(t, err)
	port, err := strconv.Atoi(text)
	must(t, err)
	return port
}
