package hosts

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/internal/fixture/tun"
	"weir/bench/tier"
)

// A longLine joins two machines over another continent.
type longLine struct {
	roundTrip time.Duration
	loss      float64
	rate      atomic.Int64 // bits a second
}

// lay routes the packets between two machines over the line, with Linux's default congestion control.
func (l *longLine) lay(s *service, a, b *machine) {
	s.Helper()
	var ends []*os.File
	for i, m := range []*machine{a, b} {
		name, other := fmt.Sprintf("far%d-%d", s.nth, i), []*machine{b, a}[i]
		device, err := tun.Open(name)
		must(s, err)
		ends = append(ends, device)
		on := "-n " + m.host + " "
		must(s, ip("link set "+name+" netns "+m.host, on+"link set "+name+" up txqueuelen 5000",
			on+"route add "+other.addr+" dev "+name+" src "+m.addr+" congctl cubic"))
	}
	var carrying sync.WaitGroup
	carrying.Go(func() { l.carry(s.Context(), ends[0], ends[1]) })
	carrying.Go(func() { l.carry(s.Context(), ends[1], ends[0]) })
	s.Cleanup(func() {
		ends[0].Close()
		ends[1].Close()
		carrying.Wait()
	})
}

// carry passes packets on in one direction, until a device is closed. Its queue holds one round trip.
func (l *longLine) carry(ctx context.Context, from, to *os.File) {
	type packet struct {
		data []byte
		due  time.Time
	}
	inAir := make(chan packet, 20_000)
	var delivering sync.WaitGroup
	defer delivering.Wait()
	defer close(inAir)
	delivering.Go(func() {
		for p := range inAir {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.data) // a device that is closed loses the packet
		}
	})
	random, free := rand.New(rand.NewPCG(1, 2)), time.Now()
	for ctx.Err() == nil {
		data := make([]byte, 1600)
		n, err := from.Read(data)
		if err != nil {
			return
		}
		if now := time.Now(); free.Before(now) {
			free = now
		}
		if random.Float64() >= l.loss && time.Until(free) < l.roundTrip {
			free = free.Add(time.Duration(8*n) * time.Second / time.Duration(l.rate.Load()))
			inAir <- packet{data[:n], free.Add(l.roundTrip / 2)}
		}
	}
}

// airSport gives a first machine the channel "sport" and the video "film", both of 8 Mbit/s.
func (s *service) airSport(m *machine) {
	s.Helper()
	tier.Need(s, "ffmpeg")
	clip, film := filepath.Join(s.dir, "clip.mp4"), filepath.Join(s.dir, "film")
	must(s, os.Mkdir(film, 0o700))
	for _, options := range []string{
		"-f lavfi -i testsrc2=s=480x270:r=25,noise=alls=60:allf=t -f lavfi -i sine=r=48000 -t 64 -c:v libx264 -preset ultrafast -pix_fmt yuv420p " +
			"-g 50 -sc_threshold 0 -b:v 8M -maxrate 8M -bufsize 2M -c:a aac -aac_coder fast " + clip,
		"-i " + clip + " -c copy -hls_time 4 -hls_playlist_type vod -hls_segment_type fmp4 -master_pl_name index.m3u8 " + film + "/v.m3u8",
	} {
		must(s, run("ffmpeg", strings.Fields("-nostdin -v error "+options)...))
	}
	s.configure(m, fmt.Sprintf("public: true\norigin: {channels: {sport: {input: 'loop:%s', ladder: copy}}}\n", clip))
	m.boot("serve")
	m.weir("vod", "add", film)
	eventually(s, "the channel has a full window", func() error {
		v, err := openVariant(m.url("/live/sport/steady.m3u8"), "")
		if err == nil && len(v.Segments) < 4 {
			return fmt.Errorf("it has %d segments", len(v.Segments))
		}
		return err
	})
}

// watch has three viewers on the machine play for 30 s, and returns the report of weir bench viewers.
func (m *machine) watch(what string) string {
	out, err := m.try(strings.Fields("bench viewers --count 3 --ramp 2s --for 30s http://127.0.0.1:8090" + what)...)
	if err != nil {
		return err.Error()
	}
	return out
}

// judgeViewers fails unless all viewers of a report have played, and notes their start and their stalls.
func judgeViewers(t testing.TB, name, report string, startWithin time.Duration) {
	t.Helper()
	found := regexp.MustCompile(`(?s)of whom 3 have played.*began after +p50 (\S+),.*\nstalls +(\d+)`).FindStringSubmatch(report)
	if found == nil {
		t.Fatalf("%s: %s", name, report)
	}
	began, err := time.ParseDuration(found[1])
	must(t, err)
	var stalls int
	_, err = fmt.Sscan(found[2], &stalls)
	must(t, err)
	tier.AtMost(t, "start of "+name, began, startWithin)
	tier.AtMost(t, "stalls of "+name, stalls, 0)
}

// An edge joins from another continent, over 200 ms with 0.1 % loss. Viewers play there and at home, and the operator
// hears of it when the line becomes too narrow for the channel.
func TestAFarEdgePlaysWellAndDisturbsNobodyAtHome(test *testing.T) {
	tier.In(test, tier.Timing)
	t := story(test)
	needHosts(t)
	s := newService(t)
	home, far := s.machine("home"), s.machine("far")
	line := &longLine{roundTrip: 200 * time.Millisecond, loss: 0.001}
	line.rate.Store(500e6)
	line.lay(s, home, far)
	s.airSport(home)
	far.boot("join", home.invite("edge"), "--foreground")
	home.reports("site-")
	eventually(t, "the far edge gives up low latency", func() error {
		text, _, err := download(far.url("/live/sport/index.m3u8"), "")
		if err == nil && !strings.Contains(string(text), "/steady.m3u8") {
			return fmt.Errorf("it serves %s", text)
		}
		return err
	})
	for _, row := range []struct {
		what      string
		farWithin time.Duration
	}{
		{"/live/sport/steady.m3u8", 2 * time.Second},
		{"/live/sport/index.m3u8 --low-latency", 2 * time.Second},
		{"/vod/film/index.m3u8", 3 * time.Second},
	} {
		atHome := make(chan string)
		go func() { atHome <- home.watch(row.what) }()
		farAway := far.watch(row.what)
		judgeViewers(t, row.what+" at home", <-atHome, 2*time.Second)
		judgeViewers(t, row.what+" far away", farAway, row.farWithin)
	}
	if text, _, err := download(home.url("/live/sport/index.m3u8"), ""); err != nil || strings.Contains(string(text), "steady") {
		t.Errorf("viewers at home get %s (%v)", text, err)
	}

	line.rate.Store(5e6)
	far.watch("/live/sport/steady.m3u8")
	eventually(t, "weir status names the slow path", func() error {
		if out, _ := home.try("status"); !strings.Contains(out, "too slow for what it carries") {
			return fmt.Errorf("it says %s", out)
		}
		return nil
	})
}
