package hosts

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
)

const (
	// mostStalled is for how long a viewer of HLS may stall in a whole evening.
	mostStalled = 3 * time.Second
	// aftermath outlasts the players' buffers, so that it shows each stall that a step has caused.
	aftermath = 20 * time.Second
)

// Real players watch by HTTPS at two lasting machines. At the peak two autoscaled edges join, and send the segments of
// all but VLC, which goes last. One of those is drained, and the other is killed. Then both lasting machines are upgraded. No player ends, and
// none stalls for more than 3 s in all. The test runs alone, since the players need the processor.
func TestViewersPlayOnWhileEdgesComeAndGo(test *testing.T) {
	tier.In(test, tier.Timing)
	tier.Long(test)
	t := recorder{test}
	needHosts(t)
	s := newService(t)
	first, second := s.machine("origin1"), s.machine("edge2")
	drained, killed := s.machine("auto3"), s.machine("auto4")
	sites := s.name("example.org", first, second, drained, killed)
	trusted := s.certify("*.example.org")

	const small = "overload: {bandwidth: 1MB, processor_percent: 0}"
	s.configure(first, "domain: origin1.example.org\nedge: {tls: {cert_file: cert.pem, key_file: key.pem}, "+small+"}")
	s.configure(second, "edge: {"+small+"}")
	first.boot("serve")
	first.weir("settings", "set", "steering.host_pattern={name}.example.org")
	second.boot("join", first.invite("edge"), "--foreground")
	s.admit(first)
	s.admit(second)
	first.weir("channel", "add", "match", "--ladder", "copy", "--input", s.partner())
	link := first.subscribe("ann")
	eventually(t, "the match is on", func() error {
		v, err := openVariant(second.url(link+"/live/match/index.m3u8"), "")
		if err == nil && len(v.Segments) < 5 {
			return fmt.Errorf("it has %d segments", len(v.Segments))
		}
		return err
	})

	trust := "--gnutls-dir-trust=" + filepath.Dir(trusted)
	app, kodi := readyChromium(t, sites...), readyKodi(t, "ts.m3u8", "SSL_CERT_FILE="+trusted)
	var judges []func(string, time.Duration)
	watch := func(site string, p program) {
		p.open(site + link)
		eventually(t, p.name+" starts", func() error {
			time.Sleep(time.Second)
			if played := p.played(); played < 2 {
				return fmt.Errorf("it has played %.1f s", played)
			}
			return nil
		})
		judges = append(judges, followPrograms(t, []program{p}))
	}
	step := func(name string) {
		time.Sleep(aftermath)
		for _, judge := range judges {
			judge(name, mostStalled)
		}
	}
	watch(sites[0], kodi)
	watch(sites[0], readyMPV(t, "index.m3u8"))
	watch(sites[0], readyVLC(t, "ts.m3u8", trust))
	watch(sites[1], readyMPV(t, "ts.m3u8", "--user-agent=libmpv 2")) // else an autoscaled edge takes both for one device
	watch(sites[1], readyVLC(t, "index.m3u8", trust))

	invitation := first.invite("edge", "--reusable")
	for _, m := range []*machine{drained, killed} {
		s.configure(m, "edge: {overload: {processor_percent: 0}}") // the players share its processor
		m.boot("join", invitation, "--foreground")
	}
	leave := s.crowd(link+"/live/match/index.ts", 0.8*8e6)
	watch(sites[0], app) // one who plays at low latency would stay where they are

	const movers = 4 // VLC moves only if the lasting edges stay 85 % full without them
	eventually(t, "the autoscaled edges send segments", func() error {
		if a, b := drained.segmentViewers(), killed.segmentViewers(); a+b < movers {
			return fmt.Errorf("they have %d and %d viewers", a, b)
		}
		return nil
	})
	step("the peak")

	if drained.segmentViewers() == 0 { // a hash divides the viewers
		drained, killed = killed, drained
	}
	t.Log(drained.weir("cluster", "drain", "--wait", "1m"))
	drained.stop()
	step("the drain")

	if n := killed.segmentViewers(); n < movers {
		t.Errorf("the edge that is to be killed has only %d of %d viewers", n, movers)
	}
	killed.kill()
	step("the kill")
	if out, _ := first.try("status"); !strings.Contains(out, killed.name+" stopped responding without a drain") {
		t.Errorf("after the kill, weir status says:\n%s", out)
	}
	leave()

	for _, m := range []*machine{second, first} {
		t.Log(m.weir("restart"))
		step("the upgrade of " + m.name)
		m.weir("cluster", "status", "--check")
	}
}

// name gives machines their names in a domain, for all programs of the tests, and returns their sites.
func (s *service) name(domain string, machines ...*machine) (sites []string) {
	s.Helper()
	hosts, err := os.ReadFile("/etc/hosts")
	must(s, err)
	for _, m := range machines {
		hosts = fmt.Appendf(hosts, "\n%s %s.%s\n", m.addr, m.name, domain)
		sites = append(sites, "https://"+m.name+"."+domain)
	}
	s.file("hosts", string(hosts))
	must(s, run("mount", "--bind", filepath.Join(s.dir, "hosts"), "/etc/hosts"))
	s.Cleanup(func() { must(s, run("umount", "/etc/hosts")) })
	return sites
}

// partnersRate is that of the partner's feed in MPEG-TS, in bit/s.
const partnersRate = 490e3

// partner starts a machine outside the service, and returns the URL of its feed, which has a constant bit rate.
func (s *service) partner() string {
	s.Helper()
	tier.Need(s, "ffmpeg")
	clip := filepath.Join(s.dir, "clip.mp4")
	const options = "-nostdin -v error -f lavfi -i testsrc2=size=160x90:rate=10 -f lavfi -i sine=sample_rate=48000 -t 60 " +
		"-c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 10 -x264-params nal-hrd=cbr:filler=1 -b:v 300k -maxrate 300k -bufsize 300k " +
		"-c:a aac -aac_coder fast -b:a 48k"
	must(s, run("ffmpeg", append(strings.Fields(options), clip)...))
	m := s.machine("partner")
	s.configure(m, fmt.Sprintf("public: true\norigin: {channels: {tv: {input: 'loop:%s'}}}\n", clip))
	m.boot("serve")
	eventually(s, "the partner's feed", func() error { return playsNow(m.url("/live/tv/index.m3u8")) })
	return m.url("/live/tv/index.ts")
}

// crowd has boxes take so many bit/s of endless MPEG-TS from each machine, until they leave. They claim to have been
// redirected three times, and so stay there.
func (s *service) crowd(path string, rate float64) (leave func()) {
	ctx, cancel := context.WithCancel(s.Context())
	var boxes sync.WaitGroup
	leave = func() {
		cancel()
		boxes.Wait()
	}
	s.Cleanup(leave)
	for i := range int(rate / partnersRate) {
		for _, m := range s.machines {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, m.url(path)+"?weir_via=0-0-0", nil)
			must(s, err)
			req.Header.Set("User-Agent", fmt.Sprint("box ", m.name, i))
			boxes.Go(func() {
				if resp, err := http.DefaultClient.Do(req); err == nil { // a full edge may refuse it
					defer resp.Body.Close()
					_, _ = io.Copy(io.Discard, resp.Body)
				}
			})
		}
		time.Sleep(time.Second)
	}
	return leave
}
