package trial

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/testport"
	"weir/internal/protocol/api"
)

// edit replaces text in a node's config file.
func (n *node) edit(old, new string) {
	n.Helper()
	file := filepath.Join(n.dir, "origin.yaml")
	text, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, []byte(strings.Replace(string(text), old, new, 1)), 0o600)
	}
	if err != nil {
		n.Fatal(err)
	}
}

// An origin loses only the database, so its channels move. Their publishers still push to it, and stay on air.
func TestAnOriginWithoutTheDatabasePassesPushesOnToItsSuccessor(t *testing.T) {
	story(t)
	f := newFleet(t)
	direct := f.db.URL
	u, err := url.Parse(direct)
	if err != nil {
		t.Fatal(err)
	}
	way := newRelay(t, testport.Loopback(t, 1)(), u.Host)
	way.open()
	f.db.URL = strings.Replace(direct, u.Host, way.addr, 1)
	receiver := f.join("origin", "o1", "", "")
	f.db.URL = direct
	other := f.join("origin", "o2", "", "")
	f.awaitNodes(2)
	f.startEdge()
	f.ffmpeg("-f hls -hls_time 1 -hls_flags program_date_time -method PUT -ignore_io_errors 1 " + receiver.ingest + "/ingest/pushed/index.m3u8")
	f.ffmpeg("-f flv rtmp://" + receiver.rtmp + "/live/streamed")
	f.add(receiver, "read", nil)
	names := []string{"pushed", "streamed", "read"}
	for _, name := range names {
		f.edge.awaitLive(name, time.Now())
	}
	stop := f.watch(names...)
	way.cut()
	for _, name := range names {
		other.placement(name, func(p api.Placement) bool { return p.Origin == other.name })
	}
	moved := time.Now()
	for _, name := range names {
		other.awaitLive(name, moved)
		f.edge.awaitLive(name, moved)
	}
	f.sawNoError(stop())
}

// An origin that ran alone gets a database. Its channel goes on as after any restart.
func TestAnOriginKeepsItsDVRWhenItJoinsAFleet(t *testing.T) {
	story(t)
	f := newFleet(t)
	o := newOperable(t, "channels: {defaults: {dvr: 1h}}\n")
	o.start()
	o.ready()
	feed := o.feed(bench.FeedOptions{Channel: "news"})
	push := func() {
		for range 5 {
			if err := feed.Step(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	push()
	was := o.awaitLive("news", time.Time{})
	o.end(syscall.SIGTERM)
	o.edit("channels:", fmt.Sprintf("database: %q\nfleet: {listen: %s}\nchannels:", f.db.URL, testport.Loopback(t, 1)()))
	o.start()
	o.ready()
	o.until("its place", func() bool { return o.metrics()["weir_fleet_channels"] == 1 })
	if is, _ := o.live("news"); is == nil || is.MediaSequence != was.MediaSequence {
		t.Errorf("before the next push the playlist is %+v", is)
	}
	push()
	if is := o.awaitLive("news", time.Time{}); is.MediaSequence > was.MediaSequence+10 || discontinuities(is) != discontinuities(was) {
		t.Errorf("the playlist began at %d, and now begins at %d after %d more discontinuities", was.MediaSequence, is.MediaSequence, discontinuities(is)-discontinuities(was))
	}
}

// An origin has a program named ffmpeg that does not work, and gets no channels.
func TestAnOriginWithABrokenFFmpegGetsNoChannels(t *testing.T) {
	story(t)
	f := newFleet(t)
	broken := f.join("origin", "o1", "", "encoder: {ffmpeg: /bin/false}\n")
	f.join("origin", "o2", "", "")
	f.awaitNodes(2)
	f.add(broken, "news", nil)
	broken.awaitLive("news", time.Time{})
}

// A folder is watched on an origin where publishers may start no channels.
func TestAFolderStartsOnlyNamedChannelsInAFleet(t *testing.T) {
	story(t)
	f := newFleet(t)
	o, dir := f.join("origin", "o1", "", "channels: {named: {dvr: 1m}}\n"), t.TempDir()
	o.ready()
	o.end(syscall.SIGTERM)
	o.edit("ingest: {", "ingest: {create: false, watch: {dir: "+dir+"}, ")
	o.start()
	for _, name := range []string{"unknown", "named"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
		f.ffmpeg("-f hls -hls_time 1 -hls_flags program_date_time " + filepath.Join(dir, name, "index.m3u8"))
	}
	o.awaitLive("named", time.Now().Add(2*time.Second))
	if all, err := o.api.Channels(t.Context()); err != nil || len(all) != 1 {
		t.Errorf("the fleet has %d channels (%v)", len(all), err)
	}
}
