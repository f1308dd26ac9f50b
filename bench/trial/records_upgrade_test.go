package trial

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"weir/bench"
	"weir/bench/s3server"
	"weir/cmd/weir/api"
	"weir/playlist"
)

// What an operator told an older weir holds in this one: films, assets, added channels, titles and a job that is half
// uploaded. It holds on the way back too, and forward again.
func TestWhatAnOlderWeirWasToldHolds(t *testing.T) {
	story(t)
	old := older(t)
	if !offers(old, "catalog", "catalog set") {
		return // it has only assets, which TestWhatAnOlderWeirStoredOpensWhole covers
	}
	config := func(t *testing.T) string {
		return fmt.Sprintf(shortChannels+"encoder: {channels_file: %s}\n", "3s", filepath.Join(t.TempDir(), "channels.json"))
	}
	releases := []string{old, binary, old, binary}

	t.Run("alone", func(t *testing.T) {
		t.Parallel()
		n, all := operate(newOperable(t, config(t)), "air"), newLedger("all", false)
		n.become(old)
		all.change(n)
		for _, release := range releases {
			n.become(release)
			all.demand(n)
			all.change(n)
			all.demand(n)
			n.quiet()
		}
	})

	t.Run("two origins share a bucket", func(t *testing.T) {
		t.Parallel()
		bucket := "store: {s3: " + s3server.Start(t).Config() + "}\n"
		a, b := operate(newOperable(t, bucket+config(t)), "air"), operate(newOperable(t, bucket+config(t)), "air")
		own, shared := newLedger("own", false), newLedger("shared", true)
		b.become(old)
		for step, release := range releases {
			a.become(release)
			if step == len(releases)-1 {
				b.become(release)
			}
			own.demand(a)
			own.change(a)
			if step == 0 {
				own.change(a)
			}
			for _, n := range []*operated{a, b} {
				shared.demand(n)
				shared.change(n)
			}
		}
		own.demand(a)
		for _, n := range []*operated{a, b} {
			shared.demand(n)
			n.quiet()
		}
	})

	t.Run("a pair", func(t *testing.T) { upgradePair(t, config(t), config(t), releases) })
	t.Run("a pair without a file for channels", func(t *testing.T) {
		config := fmt.Sprintf(shortChannels, "3s")
		upgradePair(t, config, config, releases[:2])
	})
}

// upgradePair takes a pair through releases, one origin at a time. During an upgrade both take changes.
func upgradePair(t *testing.T, configA, configB string, releases []string) {
	t.Parallel()
	one, other := newPair(t, configA, configB)
	a, b := operate(one, "air@a"), operate(other, "air@b")
	x, y := newLedger("x", false), newLedger("y", false)
	same := func() {
		t.Helper()
		for _, n := range []*operated{a, b} {
			n.inSync()
			x.demand(n)
			y.demand(n)
			n.quiet()
		}
	}
	b.become(releases[0])
	for step, release := range releases {
		a.become(release)
		b.airs()
		if step == 0 || release == binary { // on the way back the older weir is not in sync with this one
			x.change(a)
			y.change(b)
			a.airs() // by then it has heard of those changes
			a.inSync()
		}
		b.become(release)
		a.airs()
		same()
		x.change(b)
		y.change(a)
		same()
	}
}

// An operated is an origin with an encoder that pushes its channel "air" all the time.
type operated struct {
	*node
	api   *api.Client
	older bool // it runs as the older weir
	rules bench.Rulebook
}

func operate(n *node, pushTo string) *operated {
	client, err := api.New(api.Options{URL: n.admin, Token: adminToken, Timeout: time.Minute})
	o := &operated{node: n, api: client}
	o.must(nil, err)
	f := n.feed(bench.FeedOptions{Channel: pushTo, TS: true, Units: int(shortSegment / bench.Unit), Rungs: []bench.Rung{{Path: "lo", Source: "lo"}}})
	var pushing sync.WaitGroup
	n.Cleanup(pushing.Wait)
	pushing.Go(func() {
		for tick := time.Tick(shortSegment); n.Context().Err() == nil; <-tick {
			_ = f.Step(n.Context()) // it fails while the origin restarts
		}
	})
	return o
}

func (n *operated) must(_ any, err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

// become restarts the origin as a release. An upgrade must leave the older weir's files.
func (n *operated) become(release string) {
	n.Helper()
	n.end(syscall.SIGTERM)
	var files []string
	for _, pattern := range []string{"catalog/*.jsonl", "removed/*", "objects/film-manifests/*"} {
		names, _ := filepath.Glob(filepath.Join(n.data(), pattern))
		files = append(files, names...)
	}
	n.older = release != binary
	n.startAs(release)
	n.ready()
	n.airs()
	for _, file := range files {
		if _, err := os.Stat(file); err != nil && !n.older {
			n.Errorf("after the upgrade: %v", err)
		}
	}
}

// airs waits for a new live segment. The playlist must continue those that the origin has served as any release.
func (n *operated) airs() {
	n.Helper()
	var first string
	n.until("a new live segment", func() bool {
		m, err := playlist.ParseMedia([]byte(n.text(n.view + "/live/air/lo/index.m3u8")))
		if err != nil || len(m.Segments) == 0 {
			return false
		}
		if broken := n.rules.Check(m); len(broken) > 0 {
			n.Errorf("the live playlist: %q", broken)
		}
		last := m.Segments[len(m.Segments)-1].URI
		first = cmp.Or(first, last)
		return last != first
	})
}

func (n *operated) inSync() {
	n.Helper()
	var status string
	if !eventually(func() bool { status = n.text(n.admin + "/-/ready"); return strings.Contains(status, `"in_sync"`) }) {
		n.Fatalf("the origin (older: %t) is not in sync: %s", n.older, status)
	}
}

// quiet fails unless this release comes to have no warning, no conflict and nothing to adopt.
func (n *operated) quiet() {
	n.Helper()
	if n.older {
		return
	}
	var status string
	if !eventually(func() bool { status = n.text(n.admin + "/-/ready"); return !strings.Contains(status, `"warnings"`) }) {
		n.Errorf("the origin warns: %s", status)
	}
	if a, err := n.api.Adopt(n.Context()); err != nil || a.Adopted || len(a.Conflicts) > 0 {
		n.Errorf("the adoption is %+v (%v)", a, err)
	}
}

// folder returns a tar archive of a film that has so many segments.
func (n *operated) folder(segments int) []byte {
	f := n.feed(bench.FeedOptions{Channel: "film", TS: true, Units: int(shortSegment / bench.Unit), Rungs: []bench.Rung{{Path: "lo", Source: "lo"}}})
	files, list := fstest.MapFS{}, "#EXTM3U\n#EXT-X-VERSION:3\n#EXT-X-TARGETDURATION:1\n#EXT-X-PLAYLIST-TYPE:VOD\n"
	for i := range segments {
		c := f.Cut(int(shortSegment / bench.Unit))
		files[fmt.Sprintf("lo/%d.ts", i)] = &fstest.MapFile{Data: f.Bytes(0, c)}
		list += fmt.Sprintf("#EXTINF:%.3f,\n%d.ts\n", c.Duration().Seconds(), i)
	}
	files["lo/index.m3u8"] = &fstest.MapFile{Data: []byte(list + "#EXT-X-ENDLIST\n")}
	files["index.m3u8"] = &fstest.MapFile{Data: []byte("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=500000\nlo/index.m3u8\n")}
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	n.must(nil, errors.Join(w.AddFS(files), w.Close()))
	return out.Bytes()
}

// upload begins a job that adds or replaces a film, and sends half of it. finish sends the rest, and waits for the film.
func (n *operated) upload(film string, segments int) (finish func()) {
	n.Helper()
	ctx, source := n.Context(), n.folder(segments)
	half := len(source) / 2
	job, err := n.api.Submit(ctx, api.JobRequest{Film: film, Size: int64(len(source)), Replace: true})
	n.must(job, err)
	job.Size = int64(half)
	n.must(n.api.Upload(ctx, job, bytes.NewReader(source[:half])))
	return func() {
		n.Helper()
		job.Size, job.Received = int64(len(source)), int64(half)
		n.must(n.api.Upload(ctx, job, bytes.NewReader(source[half:])))
		n.until("the job of "+film, func() bool { job, err = n.api.Job(ctx, film); return err != nil || job.State.Ended() })
		if job.State != api.JobDone {
			n.Fatalf("the job is %+v (%v)", job, err)
		}
	}
}

// A ledger makes rounds of changes to the names that begin with its prefix, and knows what must result.
type ledger struct {
	prefix    string
	filmsOnly bool
	round     int
	want      map[string]string // by name: what holdings returns
	// The older weir knows only the titles that it was told itself.
	titles, olderTitles map[string]string
	unfinished          map[string]func() // each origin's job, which its next round finishes
}

func newLedger(prefix string, filmsOnly bool) *ledger {
	return &ledger{prefix: prefix + "-", filmsOnly: filmsOnly, want: map[string]string{}, titles: map[string]string{}, olderTitles: map[string]string{},
		unfinished: map[string]func(){}}
}

// change adds two of each kind. Of the last round's two it changes one and removes the other.
func (l *ledger) change(n *operated) {
	n.Helper()
	ctx := n.Context()
	l.round++
	name := func(kind string, round int) string { return fmt.Sprint(l.prefix, kind, round) }
	now, last := l.round, l.round-1
	film := func(name string, segments int) func() {
		finish := n.upload(name, segments)
		return func() { finish(); l.want[name] = fmt.Sprint(segments, " files") }
	}
	remove := func(name string) { n.must(nil, n.api.RemoveAsset(ctx, name)); delete(l.want, name) }
	title := func(name, text string) {
		if text == "" {
			n.must(n.api.ResetListing(ctx, "film", name))
		} else {
			n.must(n.api.EditListing(ctx, "film", name, api.Listing{Title: &text}))
		}
		if l.titles[name] = text; n.older {
			l.olderTitles[name] = text
		}
	}
	film(name("film", now), 2)()
	film(name("doomed-film", now), 2)()
	if last > 0 {
		film(name("film", last), 3)()
		remove(name("doomed-film", last))
	}
	if l.filmsOnly {
		return
	}
	job := l.prefix + "job-" + n.admin[strings.LastIndexByte(n.admin, ':')+1:]
	if l.unfinished[job] == nil {
		l.unfinished[job] = film(job, 1)
	}
	l.unfinished[job]()
	l.unfinished[job] = film(job, 1+now)
	for _, kind := range []string{"", "doomed-"} {
		asset, channel := name(kind+"asset", now), name(kind+"channel", now)
		n.must(n.api.MakeAsset(ctx, api.AssetRequest{Asset: asset, Channel: "air", Start: time.Now().Add(-5 * time.Second)}))
		l.want[asset] = n.asset(asset)
		n.must(n.api.Define(ctx, channel, map[string]any{"input": []string{"test"}, "start": "2100-01-01T00:00:00Z"}))
		l.want[channel] = "waiting"
		title(name(kind+"film", now), "A "+kind+"title")
	}
	if last > 0 {
		remove(name("doomed-asset", last))
		n.must(n.api.Stop(ctx, name("channel", last)))
		l.want[name("channel", last)] = "stopped"
		title(name("film", last), "")
		n.must(n.api.Remove(ctx, name("doomed-channel", last)))
		delete(l.want, name("doomed-channel", last))
	}
}

// asset describes what an asset plays, by the checksums of its files.
func (n *operated) asset(name string) string {
	return fmt.Sprint(n.played("/vod/" + name + "/lo/"))
}

// holdings describes the origin's films with their titles, assets and added channels.
func (n *operated) holdings(ctx context.Context) (has map[string]string) {
	n.Helper()
	has = map[string]string{}
	vod, err := n.api.AssetsAndFilms(ctx)
	n.must(vod, err)
	for _, f := range vod.Films {
		files, _ := n.played("/vod/" + f.Name + "/" + f.Version + "/lo/")
		has[f.Name] = fmt.Sprint(len(files), " files")
		if l, _ := n.api.Listing(ctx, "film", f.Name); l.Title != nil && *l.Title != f.Name {
			has[f.Name+" title"] = *l.Title
		}
	}
	for _, a := range vod.Assets {
		has[a.Name] = n.asset(a.Name)
	}
	channels, err := n.api.Channels(ctx)
	n.must(channels, err)
	for _, c := range channels {
		if c.Encoder != nil {
			has[c.Name] = c.Encoder.State
		}
	}
	return has
}

// demand fails unless the origin comes to have just what the rounds have left.
func (l *ledger) demand(n *operated) {
	n.Helper()
	want, titles := maps.Clone(l.want), l.titles
	if n.older {
		titles = l.olderTitles
	}
	for name, title := range titles {
		if title != "" && want[name] != "" {
			want[name+" title"] = title
		}
	}
	var has map[string]string
	if !eventually(func() bool {
		has = n.holdings(n.Context())
		maps.DeleteFunc(has, func(name, _ string) bool { return !strings.HasPrefix(name, l.prefix) })
		return maps.Equal(has, want)
	}) {
		maps.DeleteFunc(want, func(name, v string) bool {
			same := has[name] == v
			if same {
				delete(has, name)
			}
			return same
		})
		n.Fatalf("after round %d, where they differ, the origin (older: %t) has\n%q\nand should have\n%q", l.round, n.older, has, want)
	}
}
