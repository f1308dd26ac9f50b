package scale

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/certificate"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

var (
	check        = flag.Bool("check", false, "make scale-check: also play the comparison's scenario with real processes")
	checkViewers = flag.Int("check-viewers", 160, "viewers of that scenario, at most 250")
)

// insideKey is set to the path of weir in the test process that has a network of its own.
const insideKey = "WEIR_SCALE_CHECK"

const adminToken = "a-token-of-the-origin-of-this-comparison"

// measures are what both the model and real processes give.
type measures struct {
	startupMedian, startupP99              float64 // seconds
	originRequests, originBytes, peerBytes float64
	cpu, viewerRequests, stalled           float64
	redirects                              float64
}

// TestTheModelAgainstRealProcesses is make scale-check. Without -check it only plays the model's half.
//
// Subscribers arrive with the app and with IPTV apps. DNS names only two of the edges, so those redirect most of them. The
// real half has no delays, which would need netem, and no EPG, and its players do not follow steering. So the model gets the same.
func TestTheModelAgainstRealProcesses(t *testing.T) {
	weir := os.Getenv(insideKey)
	if *check && weir == "" {
		tier.Need(t, "ip", "tc", "ffmpeg")
		if tier.WithBinary(func(weir string) int { return inNamespace(t, weir) }) != 0 {
			t.Fail()
		}
		return
	}
	n := *checkViewers
	d := Deployment{Edges: 5, Zones: 1, Origins: 1, Channels: 2, Cores: 2, Bitrate: 5e6, Line: 20e6, Party: 1, Player: Stock,
		Subscribers: true, IPTV: 1.0 / 3, Redirects: true, Entrances: 2}
	d.Link = float64(n) / float64(d.Edges) * d.Bitrate / bandwidthShare / 0.55 // four edges are at the planned load
	s := Scenario{Audience: []Level{{0, n / 50}, {5 * time.Second, n / 50}, {20 * time.Second, n / 2}, {35 * time.Second, n}},
		Losses: []Loss{{45 * time.Second, Edge}}, Length: time.Minute}
	all := simulate(t, d, s).Between(0, s.Length)
	model := measures{quantile(all.Startups, 0.5).Seconds(), quantile(all.Startups, 0.99).Seconds(), all.OriginRequests, all.OriginBytes, all.PeerBytes,
		all.CPU, all.Requests, float64(len(all.Stalls)), all.Counts[Redirects]}
	checkUsed(t, all, Logins, Homes, Lists, ProfileReads, ProfileChanges, Redirects, Chunks)
	const mostFetches = 3 // by the owner as it dies, by its overloaded successor, and by the edge to which that sends its peers
	if all.Playing != float64(n) || all.Retried == 0 || all.MostFetches > mostFetches {
		t.Errorf("in the model %v viewers play, %v requests were retried, and a segment was fetched %d times", all.Playing, all.Retried, all.MostFetches)
	}
	if !*check {
		return
	}
	real := (&site{t: t, weir: weir, dir: t.TempDir(), Deployment: d}).play(s)
	if real.redirects == 0 {
		t.Error("the real edges have redirected no viewer")
	}
	fmt.Print("| figure | real | model | error |\n|---|--:|--:|--:|\n")
	for _, row := range []struct {
		name        string
		real, model float64
	}{
		{"start-up, median, s", real.startupMedian, model.startupMedian}, {"start-up, p99, s", real.startupP99, model.startupP99},
		{"requests of viewers", real.viewerRequests, model.viewerRequests}, {"stalls", real.stalled, model.stalled},
		{"redirects to another edge", real.redirects, model.redirects},
		{"requests to the origin", real.originRequests, model.originRequests}, {"MB from the origin", real.originBytes / 1e6, model.originBytes / 1e6},
		{"MB between edges", real.peerBytes / 1e6, model.peerBytes / 1e6}, {"CPU of the edges, s", real.cpu, model.cpu},
	} {
		off := ""
		if row.real > 0 {
			off = fmt.Sprintf("%+.0f %%", 100*(row.model/row.real-1))
		}
		fmt.Printf("| %s | %.4g | %.4g | %s |\n", row.name, row.real, row.model, off)
	}
}

// inNamespace runs the test once more, with a network of its own.
func inNamespace(t *testing.T, weir string) int {
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-check", "-check-viewers="+strconv.Itoa(*checkViewers))
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), insideKey+"="+weir), os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Cloneflags: syscall.CLONE_NEWNET}
	if uid := os.Getuid(); uid != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: uid, Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	if err := cmd.Run(); err != nil {
		t.Log(err)
		return 1
	}
	return 0
}

// A site is real processes on the loopback device. Edge n has the address 127.0.n.1, and viewer v reaches it from
// 127.1.n.v.
type site struct {
	Deployment
	t         *testing.T
	weir, dir string
	edges     []*exec.Cmd
	roots     *x509.CertPool
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) file(name, text string) string {
	name = filepath.Join(s.dir, name)
	s.must(os.WriteFile(name, []byte(text), 0o600))
	return name
}

// shape gives each edge its link, of which its peers together and each viewer have an even share, and each viewer a line.
func (s *site) shape(viewers int) {
	var b strings.Builder
	b.WriteString("qdisc add dev lo root handle 1: htb\nfilter add dev lo parent 1: prio 1 protocol ip u32\n")
	for e := 1; e <= s.Edges; e++ {
		fmt.Fprintf(&b, "class add dev lo parent 1: classid 1:%x htb rate %.0fbit burst 64k cburst 64k quantum 1514\n", e<<8, s.Link)
		fmt.Fprintf(&b, "filter add dev lo parent 1: prio 1 handle %x: protocol ip u32 divisor 256\n", e)
		fmt.Fprintf(&b, "filter add dev lo parent 1: prio 1 protocol ip u32 ht 800:: match ip dst 127.1.%d.0/24 hashkey mask 0xff at 16 link %x:\n", e, e)
		fmt.Fprintf(&b, "class add dev lo parent 1:%x classid 1:%x htb rate 8kbit ceil %.0fbit cburst 64k quantum 16000\n", e<<8, e<<8|255, s.Link)
		fmt.Fprintf(&b, "filter add dev lo parent 1: prio 1 protocol ip u32 ht 800:: match ip src 127.0.%d.1 match ip sport 8091 0xffff flowid 1:%x\n", e, e<<8|255)
		for v := 1; v <= viewers; v++ {
			fmt.Fprintf(&b, "class add dev lo parent 1:%x classid 1:%x htb rate 8kbit ceil %.0fbit cburst 16k quantum 16000\n", e<<8, e<<8|v, s.Line)
			fmt.Fprintf(&b, "filter add dev lo parent 1: prio 1 protocol ip u32 ht %x:%x: match u32 0 0 flowid 1:%x\n", e, v, e<<8|v)
		}
	}
	for _, cmd := range []*exec.Cmd{exec.Command("ip", "link", "set", "lo", "up", "mtu", "1500", "txqueuelen", "1000"), exec.Command("tc", "-batch", s.file("tc", b.String()))} {
		if out, err := cmd.CombinedOutput(); err != nil {
			s.t.Fatalf("%v: %v: %s", cmd.Args, err, out)
		}
	}
}

func (s *site) certify() (cert, key string) {
	template := &x509.Certificate{DNSNames: []string{commonName}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0)}
	for e := 1; e <= s.Edges; e++ { // edges redirect only to those whose certificate is valid
		template.IPAddresses = append(template.IPAddresses, net.IPv4(127, 0, byte(e), 1))
	}
	pair, err := certificate.New(template, nil)
	s.must(err)
	text := pair.CertPEM
	s.roots = x509.NewCertPool()
	s.roots.AppendCertsFromPEM(text)
	return s.file("cert.pem", string(text)), s.file("key.pem", string(pair.KeyPEM))
}

func (s *site) start(kind, name, config string) *exec.Cmd {
	return s.spawn(s.weir, kind, "--config", s.file(name+".yaml", config+"\nlog: {level: error}\n"))
}

func (s *site) spawn(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr, cmd.SysProcAttr = s.dir, os.Stderr, tier.Leash()
	s.must(cmd.Start())
	s.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }) // it may be dead already
	return cmd
}

// encode returns a clip whose frames have the bit rate. Padding would not outlast the origin's remuxing to MPEG-TS.
func (s *site) encode() string {
	clip := filepath.Join(s.dir, "clip.mp4")
	args := fmt.Sprintf("-nostdin -v error -f lavfi -i testsrc2=s=640x360:r=25,noise=alls=60:allf=t -t 16 -pix_fmt yuv420p -c:v libx264 "+
		"-preset ultrafast -g 50 -sc_threshold 0 -b:v %[1]d -maxrate %[1]d -bufsize %[2]d -x264-params nal-hrd=cbr", int(s.Bitrate), int(s.Bitrate/5))
	if out, err := exec.Command("ffmpeg", append(strings.Fields(args), clip)...).CombinedOutput(); err != nil {
		s.t.Fatalf("ffmpeg: %v: %s", err, out)
	}
	return clip
}

func (s *site) publish(clip string, channel int) {
	output := "-c copy -f hls -hls_time 2 -hls_segment_type fmp4 -hls_flags independent_segments+program_date_time -method PUT " +
		"http://127.0.0.1:8081/ingest/" + channelName(channel) + "/" + topName + "/index.m3u8"
	s.spawn("ffmpeg", slices.Concat(strings.Fields("-nostdin -v error -re -stream_loop 20 -i"), []string{clip}, strings.Fields(output))...)
}

// subscribe adds a subscriber at the origin.
func (s *site) subscribe(n int) {
	body := fmt.Sprintf(`{"password": %q}`, passwordOf(n))
	req, err := http.NewRequest(http.MethodPut, "http://127.0.0.1:9190/api/v1/subscribers/"+nameOf(n), strings.NewReader(body))
	s.must(err)
	req.Header.Set("Authorization", "Bearer "+adminToken)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	s.must(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	s.must(err)
	if resp.StatusCode >= http.StatusMultipleChoices {
		s.t.Fatalf("add the subscriber %s: %s: %s", nameOf(n), resp.Status, text)
	}
}

// links returns those of the first subscribers, as devices have them that have been used before.
func (s *site) links(subscribers int) (all []string) {
	edge := s.client("https://127.0.1.1:8443", "127.0.0.1")
	for n := range subscribers {
		text, _, err := web.Fetch(s.t.Context(), edge, newRequest("/s/login", loginOf(n), browserAgent), maxBody)
		s.must(err)
		var login struct{ Link string }
		s.must(json.Unmarshal(text, &login))
		all = append(all, login.Link)
	}
	return all
}

// client returns a client whose connections come from an address.
func (s *site) client(base, from string) web.Handler {
	u, err := url.Parse(base)
	s.must(err)
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	c, err := upstream.New(upstream.Options{Base: u, Dial: dialer.DialContext, TLS: &tls.Config{RootCAs: s.roots, ServerName: commonName}})
	s.must(err)
	s.t.Cleanup(c.Close)
	return c
}

// metric returns the sum of a node's series that have a name and a label.
func (s *site) metric(node int, name, label string) (sum float64) {
	resp, err := http.Get(fmt.Sprintf("http://127.0.%d.1:9190/metrics", node))
	s.must(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	s.must(err)
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, name+"{") && strings.Contains(line, label) {
			v, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
			s.must(err)
			sum += v
		}
	}
	return sum
}

// add adds the counters of an edge to m, or subtracts them.
func (s *site) add(m *measures, sign float64, edge int) {
	m.peerBytes += sign * s.metric(edge, "weir_http_response_bytes_total", `"peers"`)
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", s.edges[edge-1].Process.Pid))
	s.must(err)
	for _, field := range strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')'):]))[12:14] { // utime and stime
		ticks, err := strconv.ParseFloat(field, 64)
		s.must(err)
		m.cpu += sign * ticks / 100
	}
}

func (s *site) addOrigin(m *measures, sign float64) {
	m.originRequests += sign * s.metric(0, "weir_http_requests_total", `"viewers"`)
	m.originBytes += sign * s.metric(0, "weir_http_response_bytes_total", `"viewers"`)
}

// open starts the origin, the edges and the channels, and adds the subscribers.
func (s *site) open(subscribers int) {
	cert, key := s.certify()
	clip, secret := s.encode(), s.file("subscribers.secret", subscribersSecret)
	s.start("origin", "origin", fmt.Sprintf(`listen: 127.0.0.1:8080
ingest: {listen: 127.0.0.1:8081}
admin: {listen: 127.0.0.1:9190, token_file: %q}
store: {dir: %q, keep_free: 64MiB}
subscribers: {secret_file: %q}`, s.file("admin.token", adminToken), filepath.Join(s.dir, "store"), secret))
	for e := 1; e <= s.Edges; e++ {
		s.edges = append(s.edges, s.start("edge", fmt.Sprint("e", e), fmt.Sprintf(`listen: %[1]s:8090
tls: {listen: "%[1]s:8443", cert_file: %[3]q, key_file: %[4]q}
origins: [http://127.0.0.1:8080]
admin: {listen: "%[1]s:9190"}
overload: {bandwidth: %[5]dB, processor_percent: 0}
subscribers: {secret_file: %[6]q}
xtream: {serve: true}
name: e%[2]d
cluster: {bind: "%[1]s:7946", peers: "%[1]s:8091", join: ["127.0.1.1:7946"], ramp: 0s}`,
			fmt.Sprintf("127.0.%d.1", e), e, cert, key, int(bandwidthShare*s.Link/8), secret)))
	}
	time.Sleep(2 * time.Second)
	for c := range s.Channels {
		s.publish(clip, c)
		time.Sleep(segmentDuration / time.Duration(s.Channels))
	}
	for n := range subscribers {
		s.subscribe(n)
	}
	time.Sleep(warmUp) // the edges' lineup may be ten seconds old
}

func (s *site) play(scenario Scenario) (m measures) {
	s.shape(scenario.peak())
	s.open(scenario.peak())
	links := s.links(scenario.peak())
	ctx, cancel := context.WithCancel(s.t.Context())
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer cancel()

	s.addOrigin(&m, -1)
	for e := 1; e <= s.Edges; e++ {
		s.add(&m, -1, e)
	}
	var seen observed
	dice, lost := mathrand.New(mathrand.NewPCG(1, 1)), 0
	for began, viewers := time.Now(), 0; time.Since(began) < scenario.Length; time.Sleep(tick) {
		for viewers < scenario.viewers(time.Since(began)) {
			d := &device{site: s, seen: &seen, number: viewers, link: links[viewers], channel: pickChannel(dice, s.Channels),
				entrance: dice.IntN(s.Entrances), began: time.Now()}
			viewers++
			d.app, d.returning = deviceOf(viewers, s.IPTV)
			d.at = d.entrance
			for e := 1; e <= s.Edges; e++ {
				d.edges = append(d.edges, s.client(fmt.Sprintf("https://127.0.%d.1:8443", e), fmt.Sprintf("127.1.%d.%d", e, viewers)))
			}
			use := d.useIPTV
			if d.app == webApp {
				use = d.useApp
			}
			tasks.Go(func() {
				if err := use(ctx); err != nil && ctx.Err() == nil {
					s.t.Error(err)
				}
			})
		}
		if lost == 0 && time.Since(began) >= scenario.Losses[0].At {
			lost = s.Edges
			s.add(&m, 1, lost)
			s.must(s.edges[lost-1].Process.Kill())
		}
	}
	s.addOrigin(&m, 1)
	for e := 1; e < lost; e++ {
		s.add(&m, 1, e)
	}
	cancel()
	tasks.Wait()
	slices.Sort(seen.startups)
	m.startupMedian, m.startupP99 = quantile(seen.startups, 0.5).Seconds(), quantile(seen.startups, 0.99).Seconds()
	m.viewerRequests, m.redirects = seen.requests, seen.redirects
	m.stalled = float64(seen.stats.Report().Stalls) + seen.reopened
	return m
}
