package hosts

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

const (
	uplink       = 40e6    // bit/s of each machine
	topRate      = 1.064e6 // bit/s of the best rendition with its audio
	arriveWithin = time.Minute
	playOn       = 30 * time.Second // after the last arrival
)

var (
	hiddenLimit = flag.Bool("hidden-limit", false, "the surge's uplinks are limited at the switch, where weir cannot read the limit")
	congestion  = flag.String("congestion", "", "the congestion control of the surge's machines, such as cubic or bbr; default: this machine's")
)

// BenchmarkSurge is make surge. All viewers of a match get the URL of the first of three joined machines, which have
// their defaults. It needs the processor to itself, and fails beyond its thresholds.
func BenchmarkSurge(b *testing.B) {
	b.Run("75", func(b *testing.B) {
		s := surge(b, 0.75)
		if s.stalled >= 0.01 || s.late > 0.01 {
			b.Errorf("%.1f %% stall and %.1f %% take more than 2 s to start, where 1 %% may", 100*s.stalled, 100*s.late)
		}
	})
	b.Run("150", func(b *testing.B) {
		if s := surge(b, 1.5); s.stalled >= 0.05 {
			b.Errorf("%.1f %% stall, where 5 %% may", 100*s.stalled)
		}
	})
}

// shares are those of all modelled viewers.
type shares struct{ stalled, late float64 }

// surge plays a match whose viewers need a share of all uplinks at the best quality. It fails if one does not play.
func surge(b *testing.B, demand float64) shares {
	needHosts(b)
	s := newService(b)
	first := s.startThree()
	links := make([]string, int(demand*3*uplink/topRate))
	for i := range links {
		links[i] = first.url(first.subscribe(fmt.Sprint("fan", i)))
	}
	s.airMatch(first, links[len(links)-1])
	var sites []string
	for _, m := range s.machines {
		sites = append(sites, m.url(""))
	}
	programs := []program{readyChromium(b, sites...), readyVLC(b, "index.ts"), readyMPV(b, "ts.m3u8"), readyKodi(b, "index.ts")}
	must(s, ip("route replace local 198.18.252.0/24 dev lo")) // edges learn no uplink from one address

	ctx, cancel := context.WithTimeout(b.Context(), arriveWithin+playOn)
	defer cancel()
	var viewers sync.WaitGroup
	sessions := make([]session, len(links)-len(programs))
	for i := range sessions {
		viewers.Go(func() {
			time.Sleep(arriveWithin * time.Duration(i) / time.Duration(len(sessions)))
			from := &net.TCPAddr{IP: net.IPv4(198, 18, 252, byte(1+i))}
			if i%2 == 0 {
				sessions[i] = watchHLS(ctx, from, links[i]+"/live/match/index.m3u8")
			} else {
				sessions[i] = watchTS(ctx, from, links[i]+"/live/match/index.ts")
			}
		})
	}
	time.Sleep(arriveWithin / 3) // by then the first machine hands viewers on
	for i, p := range programs {
		p.open(links[len(sessions)+i])
		time.Sleep(5 * time.Second)
	}
	time.Sleep(arriveWithin / 6)
	judgePrograms := followPrograms(b, programs)
	<-ctx.Done()
	judgePrograms("the match", 2*time.Second)
	b.Log(first.weir("cluster", "status"))
	viewers.Wait()
	return judge(b, sessions)
}

// startThree returns the first machine, once it knows that the two others take viewers.
func (s *service) startThree() *machine {
	first := s.machine("origin1")
	s.limit(first)
	first.boot("serve")
	s.admit(first)
	for _, name := range []string{"edge2", "edge3"} {
		m := s.machine(name)
		s.limit(m)
		m.boot("join", first.invite("edge"), "--foreground")
		s.admit(m)
	}
	eventually(s, "all edges take viewers", func() error {
		var c api.Cluster
		first.call("GET", "/cluster", "", &c)
		if len(c.Members) < 3 || slices.ContainsFunc(c.Members, func(m api.Member) bool { return !m.Intake.Open }) {
			return errors.New("some do not")
		}
		return nil
	})
	return first
}

func (s *service) limit(m *machine) {
	tier.Need(s, "tc")
	tc := func(format string, args ...any) { must(s, run("tc", strings.Fields(fmt.Sprintf(format, args...))...)) }
	shaper := fmt.Sprintf("root tbf rate %.0f burst 80k latency 50ms", uplink)
	if *congestion != "" {
		network := netip.PrefixFrom(netip.MustParseAddr(m.addr), 16).Masked()
		must(s, ip(fmt.Sprintf("-n %s route replace %s dev eth0 congctl %s", m.host, network, *congestion)))
	}
	if !*hiddenLimit {
		tc("-n %s qdisc add dev eth0 %s", m.host, shaper)
		return
	}
	// The machine's cable leads to a switch of its own, whose uplink has the limit.
	must(s, ip(strings.Split(strings.ReplaceAll("link add s-H up type bridge;link add u-H up type veth peer name d-H;"+
		"link set d-H master br0 up;link set u-H master s-H;link set v-H master s-H", "H", m.host), ";")...))
	tc("qdisc add dev u-%s %s", m.host, shaper)
}

// airMatch has FFmpeg push a ladder with constant bit rates. It is encoded beforehand, to spare the processor.
func (s *service) airMatch(m *machine, link string) {
	tier.Need(s, "ffmpeg")
	clip := filepath.Join(s.dir, "match.mp4")
	encode := "-nostdin -v error -f lavfi -i testsrc2=s=480x270:r=10 -f lavfi -i sine=r=48000 -t 16 -map 0 -map 0 -map 0 -map 1 " +
		"-c:a aac -b:a 64k -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 20 -x264-params nal-hrd=cbr:filler=1"
	for i, size := range []string{"480x270", "320x180", "160x90"} {
		encode += fmt.Sprintf(" -s:v:%[1]d %[2]s -b:v:%[1]d %[3]dk -maxrate:v:%[1]d %[3]dk -bufsize:v:%[1]d %[3]dk", i, size, 1000>>i)
	}
	must(s, run("ffmpeg", append(strings.Fields(encode), clip)...))
	var p api.Publisher
	m.call("POST", "/publishers", `{"name": "match", "channels": ["match"]}`, &p)
	push := strings.Fields("-nostdin -v error -re -stream_loop 30 -i " + clip + " -map 0 -c copy -f hls -hls_time 2 -hls_segment_type fmp4 " +
		"-hls_flags independent_segments+program_date_time -master_pl_name master.m3u8 -method PUT -http_persistent 1 -ignore_io_errors 1 -var_stream_map")
	tier.Launch(s, exec.Command("ffmpeg", append(push, "v:0,agroup:a,name:high v:1,agroup:a,name:mid v:2,agroup:a,name:low a:0,agroup:a,name:audio,default:yes",
		"http://"+m.addr+":8081/ingest/k/"+p.Secret+"/match/%v/index.m3u8")...))
	eventually(s, "the match is on", func() error {
		v, err := openVariant(link+"/live/match/index.m3u8", "")
		if err == nil && len(v.Segments) < 4 {
			return errors.New("it has only begun")
		}
		return err
	})
}

func judge(b *testing.B, sessions []session) (s shares) {
	var slowest time.Duration
	var stalled, late []int // even ones play HLS
	for i, one := range sessions {
		if one.err != nil || one.startup == 0 {
			b.Errorf("viewer %d does not play: %v", i, one.err)
		}
		if one.stalled {
			stalled = append(stalled, i)
		}
		if one.startup > 2*time.Second {
			late = append(late, i)
		}
		if one.stalled || one.startup > 2*time.Second {
			b.Logf("viewer %d starts in %v %s", i, one.startup.Round(time.Millisecond), one.detail)
		}
		slowest = max(slowest, one.startup)
	}
	b.Logf("of %d modelled viewers, %v stall and %v start late; the slowest start takes %v", len(sessions), stalled, late, slowest.Round(time.Millisecond))
	return shares{float64(len(stalled)) / float64(len(sessions)), float64(len(late)) / float64(len(sessions))}
}
