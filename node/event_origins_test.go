package node

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/playlist"
)

// plans gives the event "c" these times. It has no input if an encoder pushes by HTTP.
func (o operator) plans(start, end time.Time, input ...string) {
	o.t.Helper()
	settings := map[string]any{"start": start.Format(time.RFC3339), "end": end.Format(time.RFC3339), "stall": "10m", "dvr": "1h"}
	settings["input"] = append([]string{}, input...)
	if _, err := o.Define(o.t.Context(), "c", settings); err != nil {
		o.t.Fatal(err)
	}
}

func (o operator) extends(by time.Duration) {
	o.t.Helper()
	if _, err := o.Extend(o.t.Context(), "c", by); err != nil {
		o.t.Fatal(err)
	}
}

// eventIs waits until the event's playlist leads to "nothing", to "live" media, or to a "replay".
func (o operator) eventIs(want string) {
	o.t.Helper()
	dir := "http://" + o.Addrs().Viewers + "/live/c/"
	var top, list string
	defer func() {
		if o.t.Failed() {
			o.t.Logf("the last playlists:\n%s\n%s", top, list)
		}
	}()
	eventually(o.t, "the event is "+want, func() bool {
		_, top = ask(o.t, "GET", dir+"index.m3u8")
		m, err := playlist.ParseMultivariant([]byte(top))
		if err != nil {
			return want == "nothing"
		}
		_, list = ask(o.t, "GET", dir+m.Variants[0].URI)
		hasEnded := strings.Contains(list, "#EXT-X-ENDLIST")
		if strings.HasPrefix(m.Variants[0].URI, "@") {
			return want == "replay" && hasEnded
		}
		return want == "live" && !hasEnded && strings.Contains(list, "#EXTINF")
	})
}

// runAnEvent has an encoder push to one origin, while the operator works at the other.
func runAnEvent(t *testing.T, a, b operator) {
	both := func(want string) {
		t.Helper()
		a.eventIs(want)
		b.eventIs(want)
	}
	b.plans(time.Now().Add(time.Hour), time.Now().Add(2*time.Hour), "publish")
	eventually(t, "the event waits", func() bool {
		c, err := a.Channel(t.Context(), "c")
		return err == nil && c.Encoder != nil && c.Encoder.State == "waiting"
	})
	publisher := a.publishes("c")
	for _, o := range []operator{a, b} {
		url := "http://" + o.Addrs().Admin + api.ChannelsPath + "/c/preview"
		var p api.Preview
		eventually(t, "the preview has media", func() bool { say(t, "GET", url, adminToken, "", &p); return len(p.Tracks) > 0 })
		eventually(t, "the preview has a picture", func() bool { say(t, "GET", url+"?as=picture", adminToken, "", &p); return p.Picture != "" })
	}
	both("nothing")

	start := time.Now().Truncate(time.Second)
	b.plans(start, start.Add(time.Hour), "publish")
	both("live")
	b.extends(time.Minute)
	eventually(t, "the other origin has the extra time", func() bool {
		c, err := a.Channel(t.Context(), "c")
		return err == nil && c.Encoder.Event.End.Equal(start.Add(61*time.Minute))
	})
	b.plans(start, time.Now().Add(4*time.Second), "publish")
	both("replay")
	b.extends(time.Minute)
	both("live")
	select {
	case <-publisher:
		t.Error("the encoder was disconnected")
	default:
	}
}

func TestAPairRunsAnEvent(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	t.Parallel()
	a, b := newPairSites(t)
	for _, s := range []*pairSite{a, b} {
		s.store, s.ingest = ", keep_free: 16MiB, dir: "+filepath.Join(s.dir, "store"), ", rtmp: 127.0.0.1:0"
		s.start(pairKey)
	}
	a.becomes("in_sync")
	b.becomes("in_sync")
	runAnEvent(t, a.operator, b.operator)
}

// newStadiumOrigin starts an origin with a disk and RTMP, in the fleet of a database unless that is "".
func newStadiumOrigin(t *testing.T, database string) operator {
	cfg := operatedConfig(t)
	cfg.Encoder.FFmpeg, cfg.Encoder.ChannelsFile, cfg.Ingest.RTMP = "ffmpeg", "", "127.0.0.1:0"
	if database != "" {
		cfg.Database, cfg.Fleet.Listen = database, "127.0.0.1:0"
	}
	o := newOperator(t, cfg)
	eventually(t, "the origin takes channels", func() bool {
		_, err := o.Import(t.Context(), api.ImportRequest{DryRun: true})
		return err == nil
	})
	return o
}

func TestAFleetRunsAnEvent(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	database := pgserver.Start(t).URL
	runAnEvent(t, newStadiumOrigin(t, database), newStadiumOrigin(t, database))
}

// FFmpeg pushes HLS all day. Viewers get only the event and its extra time.
func TestAnEventHoldsBackAnEncoderThatPushesByHTTP(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	o := newStadiumOrigin(t, "")
	o.plans(time.Now().Add(time.Hour), time.Now().Add(2*time.Hour))
	args := "-nostdin -re -f lavfi -i testsrc2=size=160x90 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 25 " +
		"-f hls -hls_time 1 -hls_segment_type fmp4 -hls_fmp4_init_resend 1 -method PUT http://%s/ingest/c/index.m3u8"
	encoder := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields(fmt.Sprintf(args, o.Addrs().Ingest))...)
	if err := encoder.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = encoder.Wait() }) // it is killed
	eventually(t, "uploads are refused", func() bool { return o.counter(t, "weir_origin_refusals_total", "reason", "outside_event") > 6 })
	o.eventIs("nothing")
	start := time.Now()
	o.plans(start, start.Add(5*time.Minute))
	o.eventIs("live")
	eventually(t, "the page is told to warn of the end", func() bool {
		var ending api.Channels
		say(t, "GET", "http://"+o.Addrs().Admin+api.ChannelsPath+"?state=ending", adminToken, "", &ending)
		return len(ending.Channels) == 1 && ending.Channels[0].Event.EndsSoon
	})
	o.plans(start, time.Now().Add(2*time.Second))
	o.eventIs("replay")
	o.extends(time.Minute)
	o.eventIs("live")
}
