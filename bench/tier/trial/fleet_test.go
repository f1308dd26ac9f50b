package trial

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/s3server"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/playlist"
)

var (
	fleetChannels = flag.Int("channels", 6, "how many channels the three origins of a fleet have")
	databaseAway  = flag.Duration("database-away", 6*time.Second, "for how long PostgreSQL is dead")
)

// backWithin is how soon after an origin's death its channels have to publish elsewhere.
const backWithin = 10 * time.Second

// One of three origins is killed. Its channels continue on the others, the rest stay where they are, and the viewers of
// an edge get no error.
func TestTheChannelsOfAKilledOriginContinueElsewhere(t *testing.T) {
	tier.In(t, tier.Timing)
	story(t)
	f := newFleet(t)
	for _, name := range []string{"o1", "o2", "o3"} {
		f.join("origin", name, "return_after: 0s", "")
	}
	f.awaitNodes(3)
	f.startEdge()
	var names, lost []string
	placed := map[string]api.Placement{}
	for i := range *fleetChannels {
		name := fmt.Sprintf("ch%03d", i)
		names, placed[name] = append(names, name), f.add(f.origins[i%3], name, nil)
		if placed[name].Origin == "o1" {
			lost = append(lost, name)
		}
	}
	if len(lost) != (len(names)+2)/3 {
		t.Fatalf("o1 has %d of %d channels", len(lost), len(names))
	}
	before := map[string]*playlist.Media{}
	for _, name := range names {
		before[name] = f.origins[2].awaitLive(name, time.Time{}) // any origin serves every channel
	}
	stop := f.watch(lost...)
	for _, name := range lost {
		f.edge.until("a full buffer", func() bool { m, _ := f.edge.live(name); return m != nil && len(m.Segments) > 3 })
	}
	began, used := time.Now(), cpuOf(f.origins[1].pid())
	time.Sleep(2 * time.Second)
	t.Logf("an origin with %d channels takes %.0f %% of a core and %.0f MB", len(names)/3,
		100*(cpuOf(f.origins[1].pid())-used).Seconds()/time.Since(began).Seconds(), resident(f.origins[1].node, nil)/1e6)

	f.origins[0].end(syscall.SIGKILL)
	killed, other := time.Now(), f.origins[1]
	var all []api.Channel
	other.until("all channels to publish again", func() bool {
		all, _ = other.api.Channels(t.Context())
		return len(all) == len(names) && !slices.ContainsFunc(all, func(c api.Channel) bool {
			return len(c.Renditions) == 0 || !c.Renditions[0].LastPublished.After(killed) || c.Renditions[0].Last < c.Renditions[0].First
		})
	})
	t.Logf("%d of %d channels were back %v after the kill", len(lost), len(names), time.Since(killed).Round(100*time.Millisecond))
	tier.AtMost(t, "kill until all channels publish again", time.Since(killed), backWithin)
	for _, c := range all {
		if was, is := placed[c.Name], c.Placement; is.Origin == "o1" || (was.Origin == "o1") != (is.Generation == was.Generation+1) || was.Origin != "o1" && *is != was {
			t.Errorf("channel %s was %+v, and is %+v", c.Name, was, is)
		}
	}
	for _, name := range lost {
		was, is := before[name], f.edge.awaitLive(name, killed.Add(time.Second))
		if last := is.MediaSequence + uint64(len(is.Segments)); last <= was.MediaSequence+uint64(len(was.Segments)) || discontinuities(is) != discontinuities(was)+1 {
			t.Errorf("channel %s ended at %d after %d discontinuities, and now ends at %d after %d", name, was.MediaSequence+uint64(len(was.Segments)), discontinuities(was), last, discontinuities(is))
		}
	}
	f.sawNoError(stop())
	if moves := other.metrics()["weir_fleet_moves_total"] + f.origins[2].metrics()["weir_fleet_moves_total"]; moves != float64(len(lost)) {
		t.Errorf("%v moves are counted, and %d channels were lost", moves, len(lost))
	}

	// The origin returns with the channels on its disk, and leaves them to their successors.
	f.origins[0].start()
	f.awaitNodes(3)
	f.origins[0].awaitLive(lost[0], time.Now())
	if n := f.origins[0].metrics()["weir_fleet_channels"]; n != 0 {
		t.Errorf("the origin that returned has %v channels", n)
	}
}

// discontinuities returns the discontinuity sequence number of a playlist's last segment.
func discontinuities(m *playlist.Media) uint64 {
	n := m.DiscontinuitySequence
	for _, s := range m.Segments {
		if s.Discontinuity {
			n++
		}
	}
	return n
}

// An origin is stopped. Its channel continues without a number skipped, and catch-up has the time before the move.
func TestAStoppedOriginHandsItsChannelOver(t *testing.T) {
	story(t)
	f := newFleet(t)
	f.startOrigins(2, fmt.Sprintf("store: {s3: %s}\nchannels: {defaults: {window: 6s, retention: 6s, dvr: 1m, archive: 1h}}\n", s3server.Start(t).Config()))
	began := time.Now()
	first, second := f.named(f.add(f.origins[0], "news", nil).Origin)
	f.edge.awaitLive("news", began.Add(4*time.Second))
	stop := f.watch("news")
	was, dir := first.live("news")
	early, err := first.played(dir)
	if err != nil {
		t.Fatal(err)
	}
	if code := first.stopped(); code != 0 {
		t.Errorf("the origin ended with %d", code)
	}
	stopped := time.Now()
	is := second.awaitLive("news", stopped.Add(-time.Second))
	if end := was.MediaSequence + uint64(len(was.Segments)); is.MediaSequence < end || is.MediaSequence > end+uint64(stopped.Sub(was.Segments[0].ProgramDateTime)/time.Second) {
		t.Errorf("the playlist ended before %d, and continues at %d", end, is.MediaSequence)
	}
	f.edge.awaitLive("news", stopped)
	f.sawNoError(stop())
	later := is.Segments[len(is.Segments)-1]
	span := playlist.Span{Start: began.UTC().Truncate(time.Second), End: later.ProgramDateTime.Add(later.Duration + time.Second).UTC().Truncate(time.Second)}
	second.until("catch-up across the move", func() bool {
		past, _ := second.played("/live/news/" + span.String() + strings.TrimPrefix(dir, "/live/news"))
		for name, sum := range early {
			if past[name] != sum && !strings.Contains(name, "part") && strings.Count(name, ".") == 1 {
				return false
			}
		}
		_, spans := past[later.URI]
		return spans
	})
}

// With PostgreSQL dead, channels stay on air, also through the restart of their origin, and only changes are refused.
// Nothing moves when it is back.
func TestPlaybackDoesNotDependOnTheDatabase(t *testing.T) {
	story(t)
	f := newFleet(t)
	f.startOrigins(2, "")
	placed := map[string]api.Placement{"a": f.add(f.origins[0], "a", nil), "b": f.add(f.origins[0], "b", nil)}
	restarted, other := f.named(placed["a"].Origin)
	f.edge.awaitLive("a", time.Time{})
	f.edge.awaitLive("b", time.Time{})
	stop := f.watch("b")

	f.db.Stop()
	died := time.Now()
	other.until("a warning", func() bool {
		status, _, body, _ := other.get(other.admin + "/-/ready")
		return status == http.StatusOK && strings.Contains(string(body), "database")
	})
	time.Sleep(time.Second) // a beat
	for what, change := range map[string]func() (api.Channel, error){
		"add": func() (api.Channel, error) {
			return other.api.Define(t.Context(), "c", map[string]any{"input": f.source})
		},
		"end":    func() (api.Channel, error) { return other.api.End(t.Context(), "a") },
		"remove": func() (api.Channel, error) { return other.api.Confirming(true).Remove(t.Context(), "b") },
	} {
		_, err := change()
		if e, ok := errors.AsType[*api.Error](err); !ok || e.Reason != "database" || strings.Contains(e.Text, pgserver.Password) {
			t.Errorf("%s without the database: %v", what, err)
		}
	}
	restarted.end(syscall.SIGKILL)
	restarted.start()
	restarted.ready()
	time.Sleep(*databaseAway - time.Since(died))
	for name := range placed {
		f.edge.awaitLive(name, time.Now())
		other.awaitLive(name, time.Time{})
	}

	f.db.Restart()
	f.awaitNodes(2)
	other.until("changes", func() bool {
		_, err := other.api.Define(t.Context(), "c", map[string]any{"input": f.source})
		return err == nil
	})
	f.edge.awaitLive("c", time.Now().Add(2*time.Second))
	for name, was := range placed {
		if is := other.placement(name, anywhere); is != was {
			t.Errorf("channel %s was %+v, and is %+v", name, was, is)
		}
	}
	f.sawNoError(stop())
}

// FFmpeg pushes fragmented MP4 by HTTP and a stream by RTMP to one origin. The channels are moved to another and back by
// its death, and neither FFmpeg has to start again.
func TestPublishersPushToAnyOrigin(t *testing.T) {
	story(t)
	f := newFleet(t)
	f.startOrigins(2, "")
	receiver, other := f.origins[0], f.origins[1]
	ended := []<-chan struct{}{
		f.ffmpeg("-f hls -hls_time 1 -hls_segment_type fmp4 -hls_flags program_date_time -method PUT -ignore_io_errors 1 " + receiver.ingest + "/ingest/pushed/index.m3u8"),
		f.ffmpeg("-f flv rtmp://" + receiver.rtmp + "/live/streamed"),
	}
	at := func(origin *member, generation uint64) {
		t.Helper()
		for _, name := range []string{"pushed", "streamed"} {
			receiver.placement(name, func(p api.Placement) bool { return p.Origin == origin.name && p.Generation == generation })
		}
		moved := time.Now()
		f.edge.awaitLive("pushed", moved)
		f.edge.awaitLive("streamed", moved)
	}
	at(receiver, 1)
	if said := other.command("fleet", "drain", receiver.name); !strings.Contains(said, "draining") {
		t.Errorf("weir fleet drain says %s", said)
	}
	at(other, 2)
	// Its last uploads would otherwise go on air when the channel returns.
	receiver.until("the drained origin's encoder to release the channel", func() bool {
		_, _, metrics, err := receiver.get(receiver.admin + "/metrics")
		return err == nil && !strings.Contains(string(metrics), `weir_encoder_on_air{channel="streamed"}`)
	})
	if said := receiver.command("channel", "list"); strings.Count(said, other.name) != 2 {
		t.Errorf("weir channel list says %s", said)
	}
	receiver.command("fleet", "undrain", receiver.name)
	other.end(syscall.SIGKILL)
	at(receiver, 3)
	for i, c := range ended {
		select {
		case <-c:
			t.Errorf("FFmpeg %d has ended", i)
		default:
		}
	}
	receiver.command("fleet", "remove", other.name)
	if said := receiver.command("fleet", "status"); strings.Contains(said, other.name) {
		t.Errorf("weir fleet status says %s", said)
	}
}

// A channel goes to the encoder machine that has its label, waits while there is none, and stays on its origin when the
// machine dies.
func TestChannelsGoToEncoderMachinesByTheirLabels(t *testing.T) {
	story(t)
	f := newFleet(t)
	f.startOrigins(2, "")
	if said := f.origins[1].command("channel", "add", "sport", "--input", f.source, "--needs", "gpu"); !strings.Contains(said, "fits nowhere: o1 lacks the label gpu") {
		t.Errorf("weir channel add says %s", said)
	}
	if status, _, body, _ := f.origins[0].get(f.origins[0].admin + "/-/ready"); status != http.StatusOK || !strings.Contains(string(body), "channel sport: it fits nowhere") {
		t.Errorf("readiness is %d %s", status, body)
	}
	machines := map[string]*member{"e1": f.join("encode", "e1", "labels: gpu", ""), "e2": f.join("encode", "e2", "labels: [gpu, quiet]", "")}
	f.awaitNodes(4)
	first := f.origins[0].placement("sport", anywhere)
	f.edge.awaitLive("sport", time.Time{})
	holder, other := f.named(first.Origin)
	if c, err := other.api.Channel(t.Context(), "sport"); err != nil || c.Encoder == nil || c.Encoder.State != "on_air" || len(c.Renditions) == 0 {
		t.Errorf("another origin shows %+v, %v", c, err)
	}

	holder.end(syscall.SIGKILL)
	second := other.placement("sport", func(p api.Placement) bool { return p.Origin == other.name })
	f.edge.awaitLive("sport", time.Now())
	machines[first.Encoder].end(syscall.SIGKILL)
	third := other.placement("sport", func(p api.Placement) bool { return p.Encoder != first.Encoder })
	f.edge.awaitLive("sport", time.Now())
	if second.Encoder != first.Encoder || third.Generation != second.Generation {
		t.Errorf("the placements were %+v, %+v and %+v", first, second, third)
	}
	if _, err := machines[third.Encoder].api.Confirming(true).Remove(t.Context(), "sport"); err != nil {
		t.Fatal(err)
	}
	other.until("the removal", func() bool {
		status, _, _, _ := other.get(other.view + "/live/sport/index.m3u8")
		return status == http.StatusGone && machines[third.Encoder].metrics()["weir_fleet_load_cores"] == 0
	})
}

// A channel that asks for a pair loses no segment with one of its origins, and does not move.
func TestAChannelCanAskForAPair(t *testing.T) {
	story(t)
	f := newFleet(t)
	key, port := filepath.Join(t.TempDir(), "peer.key"), testport.Loopback(t, 2)
	if err := os.WriteFile(key, []byte("3f9c1b7e5a2d48f6b0c9e8d7a6f5b4c3d2e1f0a9b8c7d6e5f4a3b2c1d0e9f8a7\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a, b := port(), port()
	alone := f.join("origin", "o1", "", "")
	for name, own := range map[string]string{"p1": a, "p2": b} {
		f.join("origin", name, "pair: studio", fmt.Sprintf("peer: {listen: %s, origins: [%s, %s], key_file: %s}\n", own, a, b, key))
	}
	f.awaitNodes(3)
	f.startEdge()
	if usual := f.add(alone, "usual", nil); usual.Origin != "o1" {
		t.Errorf("a channel that needs no pair is at %+v", usual)
	}
	was := f.add(alone, "final", map[string]any{"pair": true})
	f.edge.awaitLive("final", time.Now().Add(4*time.Second))
	stop := f.watch("final")
	p1, _ := f.named("p1")
	c, err := p1.api.Channel(t.Context(), "final")
	if err != nil {
		t.Fatal(err)
	}
	leader, _ := f.named(map[bool]string{true: "p1", false: "p2"}[c.Role == "leader"])
	leader.end(syscall.SIGKILL)
	after := time.Now().Add(5 * time.Second) // its lease has expired by then
	f.edge.awaitLive("final", after)
	alone.awaitLive("final", after)
	if is := alone.placement("final", anywhere); is != was || is.Origin != "studio" {
		t.Errorf("the channel was at %+v, and is at %+v", was, is)
	}
	seen := stop()
	maps.DeleteFunc(seen.Broken, func(rule string, _ int64) bool { return otherThanHinted.MatchString(rule) }) // a new leader has new names
	f.sawNoError(seen)
}
