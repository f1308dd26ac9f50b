package trial

import (
	"context"
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/s3server"
	"weir/bench/tier"
	"weir/internal/format/mpegts/streamtest"
	"weir/playlist"
)

var outageFor = flag.Duration("outage", 20*time.Second, "for how long the S3 server is dead")

const shortSegment = 2 * bench.Unit

// The S3 server is killed under 20 live channels. Live viewers get every segment meanwhile, and afterwards an origin
// with an empty disk serves all of them from the bucket.
func TestTheArchiveOutlivesItsServer(t *testing.T) {
	tier.In(t, tier.Timing)
	story(t)
	server := s3server.Start(t)
	config := fmt.Sprintf("store: {s3: %s}\nchannels: {defaults: {target_duration: 1s, window: 3s, retention: 3s, dvr: 3s, archive: %v}}\n",
		server.Config(), 10*time.Minute+2**outageFor)
	n, stranger := newOperable(t, config), newOperable(t, config)
	for _, n := range []*node{n, stranger} {
		n.start()
		n.ready()
	}
	tier.AtMost(t, "start until ready", max(n.slowestStart, stranger.slowestStart), readyBar)
	ctx, stop := context.WithCancel(t.Context())
	var crew sync.WaitGroup
	defer crew.Wait()
	defer stop()
	channels := make([]*witness, 20)
	for i := range channels {
		w := &witness{n: n, channel: fmt.Sprintf("ch%02d", i), sums: map[string]uint32{}}
		f := n.feed(bench.FeedOptions{Channel: w.channel, TS: i%2 == 1, Units: int(shortSegment / bench.Unit), Rungs: []bench.Rung{{Path: "lo", Source: "lo"}}})
		channels[i] = w
		crew.Go(func() { w.pushAndWatch(ctx, f) })
	}
	n.until("uploads", func() bool {
		keys := strings.Join(server.Keys(), " ")
		return !slices.ContainsFunc(channels, func(w *witness) bool { return !strings.Contains(keys, "archive/packs/"+w.channel+"/") })
	})

	server.Kill()
	killed := time.Now()
	recent := playlist.Span{Start: killed.UTC().Truncate(time.Second).Add(2 * time.Second), End: killed.UTC().Truncate(time.Second).Add(5 * time.Second)}
	early := fmt.Sprintf("%s/live/ch00/%v/lo/index.m3u8", stranger.view, playlist.Span{Start: recent.Start.Add(-5 * time.Second), End: recent.Start})
	var refusals []time.Duration
	for time.Since(killed) < *outageFor && !t.Failed() {
		began := time.Now()
		if status, _, body, err := n.get(early); status != http.StatusServiceUnavailable || !strings.Contains(string(body), "store.s3") {
			t.Fatalf("what only the bucket has is %d %s (%v)", status, body, err)
		}
		refusals = append(refusals, time.Since(began))
		time.Sleep(time.Second)
	}
	slices.Sort(refusals)
	tier.AtMost(t, "median refusal of what only the bucket has", refusals[len(refusals)/2], time.Second)
	n.until("what the disk keeps beyond dvr", func() bool { list, _ := n.played("/live/ch00/" + recent.String() + "/lo/"); return len(list) > 0 })
	if _, _, body, _ := n.get(n.admin + "/-/ready"); !strings.Contains(string(body), "the archive (store.s3) cannot be read") {
		t.Errorf("readiness says %s", body)
	}
	behind, resident := n.metrics()["weir_archive_behind_seconds"], resident(n, nil)

	server.Restart()
	back := time.Now()
	stop()
	crew.Wait()
	for _, w := range channels {
		n.command("channel", "end", w.channel)
	}
	n.until("the catch-up", func() bool { return n.metrics()["weir_archive_behind_seconds"] == 0 })
	caughtUp, segments, slowest := time.Since(back), 0, time.Duration(0)
	for _, w := range channels {
		var err error
		segments, slowest = segments+len(w.listed), max(slowest, w.slowest)
		if !eventually(func() bool {
			err = w.compare(stranger, "/live/"+w.channel+"/"+w.span().String()+"/lo/")
			return err == nil
		}) {
			t.Fatalf("channel %s in the bucket: %v", w.channel, err)
		}
	}
	m := n.metrics()
	if m["weir_archive_lost_total"]+m["weir_origin_gaps_total"] > 0 || behind < outageFor.Seconds()/2 {
		t.Errorf("%v segments are lost and %v gaps, after being %v s behind", m["weir_archive_lost_total"], m["weir_origin_gaps_total"], behind)
	}
	t.Logf("%d segments are whole in %d objects; the outage lasted %v, the catch-up %v; the slowest live request took %v, a refusal %v (median); %.0f MiB resident",
		segments, len(server.Keys()), back.Sub(killed).Round(time.Second), caughtUp.Round(100*time.Millisecond), slowest, refusals[len(refusals)/2], resident/(1<<20))

	for _, w := range channels[:2] {
		dir := "/live/" + w.channel + "/" + w.span().String()
		files, err := stranger.played(dir + "/lo/") // the span ends at a whole second, which may be before the last segment
		if err != nil {
			t.Fatal(err)
		}
		inSpan := slices.DeleteFunc(slices.Clone(w.listed), func(s playlist.Segment) bool { _, ok := files[s.URI]; return !ok })
		status, _, body, err := stranger.get(stranger.view + dir + "/index.ts")
		if v, want := streamtest.Judge(body), time.Duration(len(inSpan))*shortSegment; status != http.StatusOK || err != nil || v.Faults != nil || (v.Lasts-want).Abs() > shortSegment/2 {
			t.Errorf("%v of channel %s as MPEG-TS from the bucket: %d, %v, %+v", want, w.channel, status, err, v)
		}
	}

	w := channels[0]
	stranger.command("vod", "cut", w.channel, "kept", "--start", w.span().Start.Format(time.RFC3339), "--end", w.span().End.Format(time.RFC3339))
	awaitRemoval := func(channel string) {
		n.until("the removal of "+channel, func() bool {
			return !slices.ContainsFunc(server.Keys(), func(key string) bool {
				return strings.Contains(key, "/"+channel+"/") && !strings.Contains(key, "/removed-")
			})
		})
	}
	n.command("channel", "remove", w.channel, "--yes")
	awaitRemoval(w.channel)
	// A running origin would claim the next channel again when it uploads its last pack.
	n.end(syscall.SIGTERM)
	stranger.command("channel", "remove", channels[1].channel, "--force", "--yes") // which only the bucket has, of another origin
	awaitRemoval(channels[1].channel)
	if err := w.compare(stranger, "/vod/kept/lo/"); err != nil {
		t.Errorf("the asset: %v", err)
	}
}

// A witness knows what live viewers of a channel got.
type witness struct {
	n       *node
	channel string
	pushes  int // after which pushAndWatch returns; 0: when its context is done
	listed  []playlist.Segment
	sums    map[string]uint32 // of media, by name
	slowest time.Duration
}

// pushAndWatch pushes segments in real time, and fetches each as a live viewer.
func (w *witness) pushAndWatch(ctx context.Context, f *bench.Feed) {
	tick := time.NewTicker(shortSegment)
	defer tick.Stop()
	for pushed := 1; w.pushes == 0 || pushed <= w.pushes; pushed++ {
		err := f.Step(context.WithoutCancel(ctx))
		if err == nil && !eventually(func() bool { err = w.watch(); return err != nil || len(w.listed) == pushed }) {
			err = fmt.Errorf("%d segments of %d are listed", len(w.listed), pushed)
		}
		if err != nil {
			w.n.Errorf("channel %s: %v", w.channel, err)
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// watch fetches the live playlist, and what is new in it.
func (w *witness) watch() error {
	get := func(file string) (int, []byte, error) {
		began := time.Now()
		status, _, body, err := w.n.get(w.n.view + "/live/" + w.channel + "/lo/" + file)
		w.slowest = max(w.slowest, time.Since(began))
		return status, body, err
	}
	status, text, err := get("index.m3u8")
	if status >= http.StatusNotFound && len(w.listed) == 0 { // it has not begun
		return nil
	}
	m, parseErr := playlist.ParseMedia(text)
	if parseErr != nil {
		return fmt.Errorf("the live playlist is %d %s (%v)", status, text, err)
	}
	for _, s := range m.Segments {
		for _, file := range filesOf(&s) {
			if _, ok := w.sums[file]; ok {
				continue
			}
			status, body, err := get(file)
			if status != http.StatusOK || err != nil {
				return fmt.Errorf("%s is %d (%v)", file, status, err)
			}
			w.sums[file] = crc32.ChecksumIEEE(body)
			if file == s.URI {
				w.listed = append(w.listed, s)
			}
		}
	}
	return nil
}

func filesOf(s *playlist.Segment) []string {
	if s.Map != nil {
		return []string{s.Map.URI, s.URI}
	}
	return []string{s.URI}
}

// span returns the time of all that was listed, but for less than a second at its end.
func (w *witness) span() playlist.Span {
	last := w.listed[len(w.listed)-1]
	return playlist.Span{Start: w.listed[0].ProgramDateTime.UTC().Truncate(time.Second), End: last.ProgramDateTime.Add(last.Duration).UTC().Truncate(time.Second)}
}

// compare returns an error unless the playlist in a directory has just what live viewers got during span.
func (w *witness) compare(n *node, dir string) error {
	got, err := n.played(dir)
	if err != nil {
		return err
	}
	want := map[string]uint32{}
	for _, s := range w.listed {
		if _, listed := got[s.URI]; listed || s.ProgramDateTime.Before(w.span().End.Add(-time.Millisecond)) { // playlists round dates
			for _, file := range filesOf(&s) {
				want[file] = w.sums[file]
			}
		}
	}
	if !maps.Equal(got, want) {
		return fmt.Errorf("%s has %d files for %d, or other bytes", dir, len(got), len(want))
	}
	return nil
}

// played returns the checksums of all that the playlist in a directory lists, by name.
func (n *node) played(dir string) (map[string]uint32, error) {
	status, _, text, err := n.get(n.view + dir + "index.m3u8")
	m, parseErr := playlist.ParseMedia(text)
	if parseErr != nil {
		return nil, fmt.Errorf("%s is %d %.200s (%v)", dir, status, text, err)
	}
	sums := map[string]uint32{}
	for _, s := range m.Segments {
		if s.Gap && s.Duration == time.Millisecond { // it bridges a move in low latency, and loses no media
			continue
		}
		for _, file := range filesOf(&s) {
			if _, ok := sums[path.Base(file)]; ok {
				continue
			}
			status, _, body, err := n.get(n.view + path.Join(dir, file))
			if status != http.StatusOK || err != nil {
				return nil, fmt.Errorf("%s%s is %d %.200s (%v)", dir, file, status, body, err)
			}
			sums[path.Base(file)] = crc32.ChecksumIEEE(body)
		}
	}
	return sums, nil
}

const adminToken = "trial-admin-token-0123456789abcdef0123456789"

// newOperable returns a node with a disk that takes commands.
func newOperable(t *testing.T, config string) *node {
	t.Helper()
	n := newNode(t, true, config)
	if err := os.WriteFile(n.tokenFile(), []byte(adminToken+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.args = append(n.args, "--admin-token", n.tokenFile())
	return n
}

func (n *node) tokenFile() string { return filepath.Join(n.dir, "admin.token") }

// command runs a command of weir against the node's admin listener.
func (n *node) command(args ...string) (said string) {
	n.Helper()
	out, err := exec.Command(binary, append(args, "--admin", n.admin, "--admin-token", n.tokenFile())...).CombinedOutput()
	if err != nil {
		n.Fatalf("weir %q: %v\n%s", args, err, out)
	}
	return string(out)
}

// eventually reports whether a condition comes true within the time that a busy machine may take.
func eventually(holds func() bool) bool {
	for began, pause := time.Now(), 5*time.Millisecond; !holds(); pause = min(2*pause, 200*time.Millisecond) {
		if time.Since(began) > time.Minute+*outageFor/2 {
			return false
		}
		time.Sleep(pause)
	}
	return true
}

func (n *node) until(what string, holds func() bool) {
	n.Helper()
	if !eventually(holds) {
		n.Fatalf("waited in vain for %s", what)
	}
}
