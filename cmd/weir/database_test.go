package main

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/node"
	"weir/node/config"
)

// A fleetSite is the directory of an origin that can join a fleet.
type fleetSite struct {
	*testing.T
	dir string
}

func (s fleetSite) file(name string) string { return filepath.Join(s.dir, name) }

// configure writes the origin's config with further lines.
func (s fleetSite) configure(lines ...string) {
	if len(lines) > 0 && strings.HasPrefix(lines[0], "database") {
		keys := "name: o" + filepath.Base(s.dir) + ", listen: 127.0.0.1:0"
		if len(lines) > 1 && strings.HasPrefix(lines[1], "peer:") {
			keys += ", pair: studio"
		}
		lines = append(lines, "fleet: {"+keys+"}")
	}
	lines = append(lines, "listen: 127.0.0.1:0", "ingest: {listen: 127.0.0.1:0, require_key: true}", "admin: {listen: 127.0.0.1:0, token_file: "+adminTokenFile(s.T)+"}",
		"encoder: {hardware: off, channels_file: channels.json}", "drain: {delay: 0s}", "store: {dir: store, memory: 64MiB, keep_free: 16MiB}")
	if err := os.WriteFile(s.file("origin.yaml"), []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		s.Fatal(err)
	}
}

func (s fleetSite) open() (*node.Node, error) {
	cfg, _, err := config.LoadOrigin(s.file("origin.yaml"))
	if err != nil {
		return nil, err
	}
	return node.NewOrigin(node.Options[config.Origin]{Config: cfg})
}

func (s fleetSite) start() storeOrigin {
	s.Helper()
	n, err := s.open()
	if err != nil {
		s.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	stop := sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			s.Error(err)
		}
	})
	s.Cleanup(stop)
	<-n.Up()
	return storeOrigin{s.T, n.Addrs(), adminTokenFile(s.T), stop}
}

func (s fleetSite) doesNotStart(want string) {
	s.Helper()
	if _, err := s.open(); err == nil || !regexp.MustCompile(want).MatchString(err.Error()) || strings.Contains(err.Error(), pgserver.Password) {
		s.Fatalf("the start: %v, want %q", err, want)
	}
}

// runs runs a command with the origin's config, and demands that its output matches a regular expression.
func (s fleetSite) runs(want string, args ...string) {
	s.Helper()
	code, out, errs := weir(s.T, "", append(args, s.file("origin.yaml"))...)
	if code != 0 || !regexp.MustCompile(want).MatchString(out+errs) || strings.Contains(out+errs, pgserver.Password) {
		s.Fatalf("weir %s: exit code %d, want %q:\n%s%s", strings.Join(args, " "), code, want, out, errs)
	}
}

// Two origins join a fleet with what they have, outlast its database, and get it back from a backup.
func TestOriginsMoveIntoADatabaseAndSurviveItsLoss(t *testing.T) {
	tier.Long(t)
	pg := pgserver.Start(t)
	first, second := fleetSite{t, t.TempDir()}, fleetSite{t, t.TempDir()}
	first.configure()
	second.configure()
	a, b := first.start(), second.start()
	version := a.add("intro", "Ours")
	a.says(0, "", "channel", "add", "news", "--input", "publish")
	b.says(0, "", "channel", "add", "news", "--input", "publish", "--ladder", "720p")
	b.says(0, `^wk[0-9a-f]{40}\nThis is the stream key`, "publisher", "add", "studio", "news,sport-*", "--limit", "rate=20Mbit/s")
	b.stop()

	second.configure("database: " + strings.Replace(pg.URL, "weir1", "wier1", 1))
	second.doesNotStart(`no local copy.*database postgres://weir:\*\*\*@.*"wier1" does not exist`)
	first.configure("database: " + pg.URL)
	second.configure("database_file: database.url")
	if err := os.WriteFile(second.file("database.url"), []byte("\ufeff"+pg.URL+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	first.runs(`database: postgres://weir:\*\*\*@`, "check")
	second.runs(`database_file: `, "check")
	second.doesNotStart(`records.db has records that are not in the database \(2\): run weir store move`)
	first.runs("No conflicts", "store", "move", "--config")
	a.says(0, "wk", "publisher", "add", "van", "*") // between the move and the restart
	a.stop()
	for range 2 {
		second.runs(`CHANGE.*\n\w+ +channel +news .*\n\nID .*\n\w+ +ladder +- +720p\n\nThese`, "store", "move", "--config")
	}
	a, b = first.start(), second.start()
	a.plays("intro", version, "Ours")
	for _, o := range []storeOrigin{a, b} {
		o.says(0, `studio +news,sport-\* +rate=20Mbit/s +api.*\nvan `, "publisher", "list")
	}
	b.says(0, "is withdrawn", "publisher", "withdraw", "van")
	b.stop()
	// Without the database an origin has what it had before the move.
	back := fleetSite{t, t.TempDir()}
	if err := os.CopyFS(back.file("store"), os.DirFS(second.file("store"))); err != nil {
		t.Fatal(err)
	}
	back.configure()
	former := back.start()
	former.says(0, "720p", "channel", "set", "news")
	if keys := former.says(0, "studio", "publisher", "list"); strings.Contains(keys, "van") {
		t.Errorf("records.db has changed:\n%s", keys)
	}
	former.stop()

	pg.Stop()
	a.stop()
	a = first.start()
	a.plays("intro", version, "Ours")
	awaitAnswer(t, "http://"+a.Admin+"/-/ready", 200, "serves from its local copy")
	hasMetrics(t, a.Addrs, "weir_database_up 0")
	a.says(0, "news", "channel", "list")
	a.says(1, `database postgres://weir:\*\*\*@`, "channel", "add", "sport", "--input", "publish")
	backup := t.TempDir()
	first.runs("as this origin last saw them", "backup", backup, "--config")
	a.stop()

	pg.Restart()
	b = second.start()
	b.says(0, "wk", "publisher", "add", "late", "*")
	b.stop()
	first.runs("is backed up", "backup", backup, "--config")
	if err := cmp.Or(os.RemoveAll(first.file("store")), os.Remove(first.file("channels.json"))); err != nil {
		t.Fatal(err)
	}
	first.configure("database: " + pg.NewDatabase())
	first.runs("is restored", "restore", backup, "--config")
	a = first.start()
	a.plays("intro", version, "Ours")
	awaitAnswer(t, "http://"+a.Admin+"/-/ready", 200, "it is empty")
	a.says(0, "is adopted", "store", "adopt")
	hasMetrics(t, a.Addrs, "weir_database_up 1", "weir_database_refills_total 1")
	a.says(0, `MADE\nlate .*\nstudio .*\n$`, "publisher", "list")
	a.says(0, "", "channel", "add", "sport", "--input", "publish")
}

// The second origin of a pair needs no move of its own, and the two still copy the files of films.
func TestAPairMovesIntoADatabase(t *testing.T) {
	tier.Long(t)
	pg := pgserver.Start(t)
	sites, addrs := []fleetSite{{t, t.TempDir()}, {t, t.TempDir()}}, []string{unusedAddr(t), unusedAddr(t)}
	configure := func(line string) {
		for i, s := range sites {
			if err := os.WriteFile(s.file("peer.key"), []byte(strings.Repeat("k", 32)), 0o600); err != nil {
				t.Fatal(err)
			}
			s.configure(line, "peer: {listen: "+addrs[i]+", origins: ["+addrs[1-i]+"], key_file: peer.key}")
		}
	}
	configure("")
	a, b := sites[0].start(), sites[1].start()
	b.plays("intro", a.add("intro", "Before"), "Before")
	configure("database: " + pg.URL)
	sites[0].runs("No conflicts", "store", "move", "--config")
	a.stop()
	a = sites[0].start()
	b.says(0, "wk", "publisher", "add", "late", "*")
	b.stop()
	b = sites[1].start()
	a.plays("intro", b.add("intro", "After"), "After")
	a.says(0, "late", "publisher", "list")
	a.says(0, "No conflicts", "store", "conflicts")
	awaitAnswer(t, "http://"+a.Admin+"/-/ready", 200, "in_sync")
}
