package trial

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/format/dash"
	"weir/internal/protocol/api"
	"weir/playlist"
)

// decodes returns how much video FFmpeg decodes from a URL or a file, by its frames.
func (n *node) decodes(input string) time.Duration {
	n.Helper()
	var complaints strings.Builder
	cmd := exec.CommandContext(n.Context(), "ffmpeg", "-v", "error", "-i", input, "-map", "0:v:0", "-fps_mode", "passthrough", "-f", "framecrc", "-")
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		n.Errorf("play %s: %v\n%s", input, err, &complaints)
	}
	return time.Duration(strings.Count(string(out), "\n0,")) * time.Second / 25
}

// decodesPeriods is decodes for an MPD, of which FFmpeg itself would read only one period.
func (n *node) decodesPeriods(mpd string) (total time.Duration) {
	n.Helper()
	base, _ := url.Parse(mpd)
	fetch := func(ref string) []byte {
		target, _ := base.Parse(ref)
		status, _, body, err := n.get(target.String())
		if status != http.StatusOK {
			n.Fatalf("%v is %d %.200s (%v)", target, status, body, err)
		}
		return body
	}
	m, err := dash.Read(fetch(mpd))
	if err != nil {
		n.Fatal(err)
	}
	file := filepath.Join(n.TempDir(), "period.mp4")
	for _, p := range m.Periods {
		video := p.Representations[slices.IndexFunc(p.Representations, func(r dash.Representation) bool { return r.Kind == "video" })]
		media := fetch(video.InitURL())
		segments, _ := video.Segments(1000)
		for _, s := range segments {
			media = append(media, fetch(s.URL)...)
		}
		if err := os.WriteFile(file, media, 0o600); err != nil {
			n.Fatal(err)
		}
		total += n.decodes(file)
	}
	return total
}

// hasCopies waits until an origin's disk has so many assets.
func (m *member) hasCopies(n int) {
	m.Helper()
	m.until("the copies of the assets", func() bool {
		all, _ := filepath.Glob(filepath.Join(m.data(), "*", "*", "asset.json"))
		return len(all) == n
	})
}

// A fleet without a bucket stops one origin and kills the other, so that its channels move away and back. Catch-up has all that was live,
// and a recording of that time outlives the origin that cut it.
func TestCatchUpAndRecordingsSpanMoves(t *testing.T) {
	story(t)
	f := newFleet(t)
	secret, edge := filepath.Join(t.TempDir(), "drm.secret"), filepath.Join(t.TempDir(), "edge.yaml")
	if err := errors.Join(os.WriteFile(secret, []byte(strings.Repeat("5e", 32)), 0o600), os.WriteFile(edge, []byte("drm: {public: true}"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"o1", "o2"} {
		f.join("origin", name, "", fmt.Sprintf("drm: {secret_file: %q, public: true}\nchannels: {defaults: {dvr: 1h}, paid: {encryption: aes-128}}\n", secret))
	}
	f.awaitNodes(2)
	f.startEdge("--config", edge)
	first := f.origins[0]
	f.add(first, "news", nil)
	f.add(first, "paid", nil)
	airs := func() {
		until := time.Now().Add(5 * time.Second)
		first.awaitLive("news", until)
		first.awaitLive("paid", until)
	}
	airs()
	span := playlist.Span{Start: time.Now().Add(-4 * time.Second).Truncate(time.Second).UTC()}
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		o, other := f.named(first.placement("news", anywhere).Origin)
		o.end(signal)
		other.placement("news", func(p api.Placement) bool { return p.Origin == other.name })
		o.start()
		f.awaitNodes(2)
		airs()
	}
	span.End = time.Now().Truncate(time.Second).UTC()
	airs()

	// listed returns how much a channel's playlist lists of the span.
	listed := func(channel string) (total time.Duration) {
		m, _ := f.edge.live(channel + "/" + span.String())
		if m == nil || m.Segments[0].ProgramDateTime.After(span.Start) {
			t.Fatalf("the catch-up of %s is %+v", channel, m)
		}
		epochs := map[string]bool{}
		for _, s := range m.Segments {
			epoch, _, _ := strings.Cut(filepath.Base(s.URI), "-")
			epochs[epoch] = true
			if !s.Gap {
				total += s.Duration
			}
		}
		t.Logf("%s lists %v of %v, from %d epochs", channel, total, span.End.Sub(span.Start), len(epochs))
		if channel == "news" && len(epochs) < 3 {
			t.Errorf("the catch-up lacks a generation: %v", epochs)
		}
		return total
	}
	whole := func(n *node, path string, want time.Duration) {
		t.Helper()
		decode := n.decodes
		if strings.HasSuffix(path, ".mpd") {
			decode = n.decodesPeriods
		}
		got := decode(n.view + path)
		t.Logf("%s: %v", path, got)
		if got < want-time.Second {
			t.Errorf("FFmpeg decodes %v of the %v of %s", got, want, path)
		}
	}
	news, paid := listed("news"), listed("paid")
	for _, file := range []string{"index.m3u8", "ts.m3u8", "index.ts", "index.mpd"} {
		whole(f.edge, "/live/news/"+span.String()+"/"+file, news)
	}
	for _, file := range []string{"index.m3u8", "ts.m3u8"} {
		whole(f.edge, "/live/paid/"+span.String()+"/"+file, paid)
	}

	if _, err := first.api.MakeAsset(t.Context(), api.AssetRequest{Asset: "show", Channel: "news", Start: span.Start, End: span.End}); err != nil {
		t.Fatal(err)
	}
	cutter, other := f.named(first.placement("news", anywhere).Origin)
	other.hasCopies(1)
	cutter.end(syscall.SIGKILL)
	other.awaitStatus(api.FilmPath("show"), http.StatusOK)
	for _, file := range []string{"index.m3u8", "video.mp4"} {
		whole(other.node, "/vod/show/"+file, news)
	}
}
