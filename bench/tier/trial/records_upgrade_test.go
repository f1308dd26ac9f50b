package trial

import (
	"archive/tar"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"weir/bench"
	"weir/bench/fixture/s3server"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/playlist"
)

// What an operator told an older weir holds in this one: films, assets, added channels, titles and a job that is
// partly uploaded. It holds on the way back too, and forward again.
func TestWhatAnOlderWeirWasToldHolds(t *testing.T) {
	story(t)
	old, _ := released(t)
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
	for _, release := range releases {
		a.become(release)
		b.airs()
		x.change(a)
		y.change(b)
		a.airs() // by then it has heard of those changes
		a.inSync()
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
	name   string // tells it from the other origin of a pair
	wasOff bool   // it has the files of a specimen, and warns of the time that has passed since
	rules  bench.Rulebook
}

func operate(n *node, pushTo string) *operated {
	f := n.feed(bench.FeedOptions{Channel: pushTo, TS: true, Units: int(shortSegment / bench.Unit), Rungs: []bench.Rung{{Path: "lo", Source: "lo"}}})
	var pushing sync.WaitGroup
	n.Cleanup(pushing.Wait)
	pushing.Go(func() {
		for tick := time.Tick(shortSegment); n.Context().Err() == nil; <-tick {
			_ = f.Step(n.Context()) // it fails while the origin restarts
		}
	})
	return &operated{node: n, name: strings.ReplaceAll(pushTo, "@", "-")}
}

// call makes a request to the API that must succeed, and decodes the response into out, which may be nil. It reports
// false if a cut comes before the disk has the channel's first segment.
func (n *operated) call(method, path, body string, out any) bool {
	n.Helper()
	req, _ := http.NewRequest(method, n.admin+"/api/v1"+path, strings.NewReader(body))
	req.Header.Set("Authorization", "Bearer "+adminToken)
	resp, err := n.client.Do(req)
	if err != nil {
		n.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if strings.Contains(string(text), `"nothing_kept"`) {
		return false
	}
	if err == nil && out != nil {
		err = json.Unmarshal(text, out)
	}
	if err != nil || resp.StatusCode >= 300 {
		n.Fatalf("%s %s is %d %s (%v)", method, path, resp.StatusCode, text, err)
	}
	return true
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
	n.startAs(release)
	n.ready()
	n.airs()
	for _, file := range files {
		if _, err := os.Stat(file); err != nil {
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
		n.Fatalf("the origin is not in sync: %s", status)
	}
}

// quiet fails unless the origin comes to have no warning, no conflict and nothing to adopt.
func (n *operated) quiet() {
	n.Helper()
	var warnings problem.List
	isQuiet := func() bool {
		var status api.Status
		must(n, json.Unmarshal([]byte(n.text(n.admin+"/-/ready")), &status))
		warnings = slices.DeleteFunc(status.Problems, func(p problem.Problem) bool { return n.wasOff && p.Code == problem.ClockJumped })
		return len(warnings) == 0
	}
	if !eventually(isQuiet) {
		n.Errorf("the origin warns: %q", warnings)
	}
	var a struct {
		Adopted   bool
		Conflicts []any
	}
	n.call("POST", "/store/adopt", "", &a)
	if a.Adopted || len(a.Conflicts) > 0 {
		n.Errorf("the adoption is %+v", a)
	}
}

// folder returns a tar archive of a film that has so many segments.
func (n *operated) folder(segments int) string {
	f := n.feed(bench.FeedOptions{Channel: "film", TS: true, Units: int(shortSegment / bench.Unit), Rungs: []bench.Rung{{Path: "lo", Source: "lo"}}})
	files, list := fstest.MapFS{}, "#EXTM3U\n#EXT-X-VERSION:3\n#EXT-X-TARGETDURATION:1\n#EXT-X-PLAYLIST-TYPE:VOD\n"
	for i := range segments {
		c := f.Cut(int(shortSegment / bench.Unit))
		files[fmt.Sprintf("lo/%d.ts", i)] = &fstest.MapFile{Data: f.Bytes(0, c)}
		list += fmt.Sprintf("#EXTINF:%.3f,\n%d.ts\n", c.Duration().Seconds(), i)
	}
	files["lo/index.m3u8"] = &fstest.MapFile{Data: []byte(list + "#EXT-X-ENDLIST\n")}
	files["index.m3u8"] = &fstest.MapFile{Data: []byte("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=500000\nlo/index.m3u8\n")}
	var out strings.Builder
	w := tar.NewWriter(&out)
	if err := errors.Join(w.AddFS(files), w.Close()); err != nil {
		n.Fatal(err)
	}
	return out.String()
}

// An upload is a job that lacks the end of its source.
type upload struct {
	Film, ID string
	Segments int
	Offset   int
	Rest     []byte
}

// upload begins a job that adds or replaces a film, and sends most of it.
func (n *operated) upload(film string, segments int) *upload {
	n.Helper()
	source := n.folder(segments)
	u := &upload{Film: film, Segments: segments, Offset: len(source) - 2000}
	u.Rest = []byte(source[u.Offset:])
	var job struct{ ID string }
	n.call("POST", "/jobs", fmt.Sprintf(`{"film": %q, "size": %d, "replace": true}`, film, len(source)), &job)
	u.ID = job.ID
	n.call("PUT", u.target(0), source[:u.Offset], nil)
	return u
}

func (u *upload) target(offset int) string {
	return fmt.Sprintf("/jobs/%s/source?id=%s&offset=%d", u.Film, u.ID, offset)
}

// finish sends the rest of an upload, and waits for the film.
func (n *operated) finish(u *upload) {
	n.Helper()
	var job struct{ State, Error string }
	n.call("PUT", u.target(u.Offset), string(u.Rest), nil)
	n.until("the job of "+u.Film, func() bool {
		n.call("GET", "/jobs/"+u.Film, "", &job)
		return job.State == "done" || job.Error != ""
	})
	if job.State != "done" {
		n.Fatalf("the job is %+v", job)
	}
}

// A ledger makes rounds of changes to the names that begin with its prefix, and knows what must result. The notes of
// specimens have ledgers, so the names of its fields cannot change.
type ledger struct {
	Prefix     string
	FilmsOnly  bool
	Round      int
	Want       map[string]string  // by name: what holdings returns
	Titles     map[string]string  // by name; "": it was removed
	Unfinished map[string]*upload // by the name of the origin, whose next round finishes it
}

func newLedger(prefix string, filmsOnly bool) *ledger {
	return &ledger{Prefix: prefix + "-", FilmsOnly: filmsOnly, Want: map[string]string{}, Titles: map[string]string{},
		Unfinished: map[string]*upload{}}
}

func (l *ledger) finish(n *operated, u *upload) {
	n.Helper()
	n.finish(u)
	l.Want[u.Film] = fmt.Sprint(u.Segments, " files")
}

// finishJob finishes the job that the origin's last round has left.
func (l *ledger) finishJob(n *operated) {
	n.Helper()
	if u := l.Unfinished[n.name]; u != nil {
		l.finish(n, u)
		delete(l.Unfinished, n.name)
	}
}

// change adds two of each kind. Of the last round's two it changes one and removes the other.
func (l *ledger) change(n *operated) {
	n.Helper()
	l.Round++
	name := func(kind string, round int) string { return fmt.Sprint(l.Prefix, kind, round) }
	now, last := l.Round, l.Round-1
	film := func(name string, segments int) { l.finish(n, n.upload(name, segments)) }
	remove := func(name string) { n.call("DELETE", "/vod/"+name, "", nil); delete(l.Want, name) }
	title := func(name, text string) {
		if text == "" {
			n.call("DELETE", "/catalog/films/"+name, "", nil)
		} else {
			n.call("PATCH", "/catalog/films/"+name, fmt.Sprintf(`{"title": %q}`, text), nil)
		}
		l.Titles[name] = text
	}
	film(name("film", now), 2)
	film(name("doomed-film", now), 2)
	if last > 0 {
		film(name("film", last), 3)
		remove(name("doomed-film", last))
	}
	if l.FilmsOnly {
		return
	}
	job := l.Prefix + "job-" + n.name
	l.finishJob(n)
	if l.Want[job] == "" {
		film(job, 1)
	}
	l.Unfinished[n.name] = n.upload(job, 1+now)
	for _, kind := range []string{"", "doomed-"} {
		asset, channel := name(kind+"asset", now), name(kind+"channel", now)
		cut := fmt.Sprintf(`{"asset": %q, "channel": "air", "start": %q}`, asset, time.Now().Add(-5*time.Second).Format(time.RFC3339))
		n.until("a segment on disk", func() bool { return n.call("POST", "/vod", cut, nil) })
		l.Want[asset] = n.asset(asset)
		n.call("PUT", "/channels/"+channel+"/encoder", `{"input": ["test"], "start": "2100-01-01T00:00:00Z"}`, nil)
		l.Want[channel] = "waiting"
		title(name(kind+"film", now), "A "+kind+"title")
	}
	if last > 0 {
		remove(name("doomed-asset", last))
		n.call("POST", "/channels/"+name("channel", last)+"/stop", "", nil)
		l.Want[name("channel", last)] = "stopped"
		title(name("film", last), "")
		n.call("DELETE", "/channels/"+name("doomed-channel", last)+"?confirm=true", "", nil)
		delete(l.Want, name("doomed-channel", last))
	}
}

// asset describes what an asset plays, by the checksums of its files.
func (n *operated) asset(name string) string {
	return fmt.Sprint(n.played("/vod/" + name + "/lo/"))
}

// holdings describes the origin's films with their titles, assets and added channels.
func (n *operated) holdings() map[string]string {
	n.Helper()
	var all struct {
		Films    []struct{ Film, Version string }
		Assets   []struct{ Asset string }
		Channels []struct {
			Channel string
			Encoder *struct{ State string }
		}
	}
	n.call("GET", "/vod", "", &all)
	n.call("GET", "/channels", "", &all)
	has := map[string]string{}
	for _, f := range all.Films {
		files, _ := n.played("/vod/" + f.Film + "/" + f.Version + "/lo/")
		has[f.Film] = fmt.Sprint(len(files), " files")
		listing := struct{ Title string }{f.Film}
		_, _, text, _ := n.get(n.admin + "/api/v1/catalog/films/" + f.Film) // the film may be removed by now
		if json.Unmarshal(text, &listing) == nil && listing.Title != f.Film {
			has[f.Film+" title"] = listing.Title
		}
	}
	for _, a := range all.Assets {
		has[a.Asset] = n.asset(a.Asset)
	}
	for _, c := range all.Channels {
		if c.Encoder != nil {
			has[c.Channel] = c.Encoder.State
		}
	}
	return has
}

// demand fails unless the origin comes to have just what the rounds have left.
func (l *ledger) demand(n *operated) {
	n.Helper()
	want := maps.Clone(l.Want)
	for name, title := range l.Titles {
		if title != "" && want[name] != "" {
			want[name+" title"] = title
		}
	}
	var has map[string]string
	if !eventually(func() bool {
		has = n.holdings()
		maps.DeleteFunc(has, func(name, _ string) bool { return !strings.HasPrefix(name, l.Prefix) })
		return maps.Equal(has, want)
	}) {
		maps.DeleteFunc(want, func(name, v string) bool {
			same := has[name] == v
			if same {
				delete(has, name)
			}
			return same
		})
		n.Fatalf("after round %d, where they differ, the origin has\n%q\nand should have\n%q", l.Round, has, want)
	}
}
