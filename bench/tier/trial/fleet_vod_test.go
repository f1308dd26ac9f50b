package trial

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/fixture/s3server"
	"weir/internal/protocol/api"
	"weir/internal/protocol/directory"
)

const (
	smallTitles = "ladder: [180p], preset: ultrafast, segment: 1s"
	cinema      = "cinema: {schedule: [movie], segment_duration: 1s, title: Cinema}"
)

// movie returns a file with six seconds of video and audio.
func movie(t *testing.T) string { return movieOf(t, "testsrc2", "sine") }

// movieOf is movie with other sources of FFmpeg for its video and its audio.
func movieOf(t *testing.T, video, audio string) string {
	file := filepath.Join(t.TempDir(), "movie.mp4")
	args := strings.Fields("-v error -f lavfi -i " + video + "=size=320x180:rate=10 -f lavfi -i " + audio + " -t 6 -c:v libx264 -preset ultrafast")
	if out, err := exec.Command("ffmpeg", append(args, file)...).CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg: %v\n%s", err, out)
	}
	return file
}

// awaitJob waits until a node shows a job in a state.
func (m *member) awaitJob(film string, state api.JobState) (j api.Job) {
	m.Helper()
	m.until("job "+film+" to be "+string(state), func() bool {
		j, _ = m.api.Job(m.Context(), film)
		return j.State == state || j.State.Ended()
	})
	if j.State != state {
		m.Fatalf("the job is %+v, want %s", j, state)
	}
	return j
}

// awaitStatus waits until a node responds to viewers with a status.
func (n *node) awaitStatus(path string, want int) {
	n.Helper()
	n.until(fmt.Sprint(path, " to be ", want), func() bool { status, _, _, _ := n.get(n.view + path); return status == want })
}

// plays has FFmpeg decode titles and assets from a node.
func (n *node) plays(names ...string) {
	n.Helper()
	for _, name := range names {
		n.awaitStatus(api.FilmPath(name), http.StatusOK)
		if out, err := exec.Command("ffmpeg", "-v", "error", "-xerror", "-i", n.view+api.FilmPath(name), "-f", "null", "-").CombinedOutput(); err != nil {
			n.Errorf("play %s: %v\n%s", name, err, out)
		}
	}
}

// A job's origin is killed. The other takes the job over, a weir encode does its pieces, and the title is published once.
// The channel that airs it moves when its origin is killed.
func TestAFleetFinishesTheJobOfAKilledOrigin(t *testing.T) {
	story(t)
	f, bucket, file := newFleet(t), s3server.Start(t), movie(t)
	f.startOrigins(2, fmt.Sprintf("store: {s3: %s}\nvod: {on_origin: false, %s}\nchannels: {%s}\n", bucket.Config(), smallTitles, cinema))
	first, second := f.origins[0], f.origins[1]
	sources := func() int {
		return len(slices.DeleteFunc(bucket.Keys(), func(key string) bool { return !strings.HasPrefix(key, "job-sources/") }))
	}
	first.command("vod", "add", file, "movie", "--no-wait")
	second.awaitJob("movie", api.JobEncoding)
	first.command("vod", "add", file, "mistake", "--no-wait")
	second.command("vod", "add", file, "mistake", "--no-wait", "--replace", "--ladder", "144p") // the upload is passed on
	first.until("both sources in the bucket", func() bool { return sources() == 2 })
	if all, err := second.api.Jobs(t.Context()); err != nil || len(all) != 2 || all[0].Pieces == 0 || all[1].Origin != "o1" || all[1].State != api.JobQueued {
		t.Fatalf("the other origin lists %+v, %v", all, err)
	}
	second.command("vod", "cancel", "mistake")
	first.awaitJob("mistake", api.JobCancelled)
	first.until("the cancelled job's source to go", func() bool { return sources() == 1 })

	first.end(syscall.SIGKILL)
	second.until("the takeover", func() bool { return second.metrics()["weir_vod_jobs_taken_over_total"] == 1 })
	f.join("encode", "e1", "", "")
	if j := second.awaitJob("movie", api.JobDone); j.Origin != "o2" || second.metrics()["weir_vod_pieces_total"] == 0 {
		t.Errorf("the job is %+v, and the counters are %v", j, second.metrics())
	}
	first.start()
	first.ready()
	first.awaitJob("movie", api.JobDone)
	first.plays("movie")
	if done := first.metrics()["weir_vod_jobs_total"]; done != 0 {
		t.Errorf("the origin that came back has finished %v jobs", done)
	}
	first.until("the source to go", func() bool { return sources() == 0 })

	was := first.placement("cinema", anywhere)
	airing, other := f.named(was.Origin)
	generation := func(n *node) uint64 {
		_, header, _, _ := n.get(n.view + "/live/cinema/index.m3u8")
		g, _ := strconv.ParseUint(header.Get(directory.GenerationField), 10, 64)
		return g
	}
	f.edge.awaitLive("cinema", time.Time{})
	stop, before := f.watch("cinema"), generation(other.node)
	airing.end(syscall.SIGKILL)
	other.placement("cinema", func(p api.Placement) bool { return p.Origin == other.name })
	f.edge.awaitLive("cinema", time.Now())
	if after := generation(other.node); before != was.Generation || after != before+1 {
		t.Errorf("the responses had generation %d and then %d, and the placement had %d", before, after, was.Generation)
	}
	f.sawNoError(stop())
}

// Origins without a bucket and with different config files serve the same titles, assets and catalogue, take each
// change, and go on without PostgreSQL.
func TestEachOriginServesTheWholeCatalogue(t *testing.T) {
	story(t)
	f, ctx := newFleet(t), t.Context()
	first := f.join("origin", "o1", "", fmt.Sprintf("vod: {on_origin: false, %s}\nchannels: {defaults: {dvr: 1h}, %s, lobby: {title: The Lobby, dvr: 72h}}\n", smallTitles, cinema))
	second := f.join("origin", "o2", "", "channels: {defaults: {dvr: 1h}}\ncatalog: {films: [{name: movie, title: The Movie}]}\n")
	f.awaitNodes(2)
	f.ffmpeg("-f hls -hls_time 1 -method PUT " + first.ingest + "/ingest/pushed/index.m3u8")
	holder, other := f.named(f.add(first, "news", nil).Origin)
	first.command("vod", "add", movie(t), "movie") // the second origin encodes it
	second.plays("movie")

	other.awaitLive("news", time.Time{})
	began := time.Now()
	show := api.Programme{Title: "Weather", Start: began, End: time.Now().Add(4 * time.Second)}
	_, err := other.api.AddProgrammes(ctx, "news", show)
	if err == nil {
		_, err = other.api.Record(ctx, api.RecordRequest{Channel: "news", Programme: "Weather", Asset: "weather"})
	}
	if err == nil {
		_, err = other.api.MakeAsset(ctx, api.AssetRequest{Asset: "clip", Channel: "news"})
	}
	if err != nil {
		t.Fatal(err)
	}
	other.plays("clip", "weather")
	other.hasCopies(2)
	refused := func(words string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("the error is %v, want one with %q", err, words)
		}
	}
	_, err = other.api.Submit(ctx, api.JobRequest{Film: "clip", Size: 1})
	refused("has that name", err)

	list := api.ImportRequest{Entries: []api.Entry{{Title: "Sport", Input: f.source + "?sport"}, {Title: "Lobby", Input: f.source + "?lobby"}}}
	if got, err := second.api.Import(ctx, list); err != nil || got.Entries[0].Result != api.Added || got.Entries[1].Result != api.Skipped {
		t.Errorf("the import is %+v, %v", got, err)
	}
	for i := range 2000 {
		list.Entries = append(list.Entries, api.Entry{Title: fmt.Sprint("More ", i), Input: fmt.Sprint(f.source, "?", i)})
	}
	_, err = second.api.Import(ctx, list)
	refused("the sum of its origins' ingest.max_channels is 2000", err)

	// agree waits until both origins respond alike, and as wanted.
	agree := func(path string, holds func(text string) bool) {
		t.Helper()
		var texts [2]string
		if !eventually(func() bool {
			for i, o := range f.origins {
				_, _, text, _ := o.get(o.view + path)
				texts[i] = strings.ReplaceAll(string(text), o.view, "")
			}
			return texts[0] == texts[1] && holds(texts[0])
		}) {
			t.Fatalf("%s is\n%.2500s\nand\n%.2500s", path, texts[0], texts[1])
		}
	}
	has := func(words ...string) func(string) bool {
		return func(text string) bool {
			return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) })
		}
	}
	whole := func() {
		t.Helper()
		agree("/playlist.m3u", has("/live/news/", "/live/pushed/", "Sport", "Cinema", "The Lobby", `catchup-days="3"`))
		agree("/catalog.json", has("/live/pushed/", "/vod/clip/", "Weather", "The Movie"))
		for _, o := range f.origins { // the past of a schedule starts when an origin first had it
			o.until("the EPG", func() bool {
				_, _, text, _ := o.get(o.view + "/guide.xml")
				return has("Weather", "The Movie")(string(text))
			})
		}
	}
	whole()

	f.db.Stop()
	for _, o := range f.origins {
		o.end(syscall.SIGKILL)
		o.start()
		o.ready()
	}
	whole()
	second.awaitLive("cinema", time.Time{})
	other.plays("movie", "clip")
	_, err = second.api.Submit(ctx, api.JobRequest{Film: "late", Size: 1})
	refused("database", err)
	_, err = other.api.MakeAsset(ctx, api.AssetRequest{Asset: "late", Channel: "news"})
	refused("database", err)
	refused("database", holder.api.RemoveAsset(ctx, "clip"))
	_, err = second.api.Import(ctx, api.ImportRequest{Entries: []api.Entry{{Title: "Late", Input: f.source + "?late"}}})
	refused("database", err)

	f.db.Restart()
	other.until("the removal", func() bool { return other.api.RemoveAsset(ctx, "clip") == nil })
	second.until("the removal", func() bool { return second.api.RemoveAsset(ctx, "movie") == nil })
	for _, o := range f.origins {
		o.awaitStatus(api.FilmPath("clip"), http.StatusGone)
		o.awaitStatus(api.FilmPath("movie"), http.StatusGone)
	}
	second.command("channel", "remove", "pushed", "--yes")
	agree("/playlist.m3u", func(text string) bool { return !strings.Contains(text, "/live/pushed/") && has("/live/news/")(text) })
}
