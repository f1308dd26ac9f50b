package hosts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// Boxes with endless MPEG-TS fill the first machine, so mpv and VLC get their segments from autoscaled edges, by HTTPS. One
// of those is drained and stopped, the next is killed, and the last loses its power. Both players play on.
func TestViewersPlayOnWhileAutoscaledEdgesComeAndGo(test *testing.T) {
	t := story(test)
	needHosts(t)
	s := newService(t)
	first, drained, killed, silent := s.machine("origin1"), s.machine("edge2"), s.machine("edge3"), s.machine("edge4")
	sites := s.name("example.org", first, drained, killed, silent)
	trusted := s.certify("*.example.org")
	s.configure(first, "domain: origin1.example.org\nedge: {overload: {bandwidth: 2MB, processor_percent: 0}, quality: {auto: false}, "+
		"tls: {cert_file: cert.pem, key_file: key.pem}}")
	first.boot("serve")
	first.weir("settings", "set", "steering.host_pattern={name}.example.org")
	s.airMatch(first, first.url(first.subscribe("studio")))
	for i := range 11 {
		link := first.url(first.subscribe(fmt.Sprint("box", i)))
		tier.Launch(t, exec.Command("curl", "-sf", "--noproxy", "*", "--retry", "20", "-o", os.DevNull, link+"/live/match/index.ts"))
	}

	invitation := first.invite("edge", "--reusable")
	var programs []program
	f := func(edge *machine, end func(), problems int) {
		t.Helper()
		edge.boot("join", invitation, "--foreground")
		first.reports("only their segments go to the autoscaled " + edge.name)
		if programs == nil {
			programs = []program{readyMPV(t, "index.m3u8"), readyVLC(t, "index.m3u8", "--gnutls-dir-trust="+filepath.Dir(trusted))}
			programs[0].open(sites[0] + first.subscribe("ann"))
			programs[1].open(sites[0] + first.subscribe("bob"))
		}
		eventually(t, edge.name+" sends the segments of both", func() error {
			if n := edge.segmentViewers(); n != 2 {
				return fmt.Errorf("it has %d viewers", n)
			}
			return nil
		})
		time.Sleep(4 * time.Second) // until both have begun to play
		judge := followPrograms(t, programs)
		end()
		time.Sleep(aftermath)
		judge("the end of "+edge.name, 2*time.Second)
		if lost := first.count("weir_edge_autoscaled_lost_total"); lost != problems {
			t.Errorf("after %s has gone, %d edges count as lost, want %d", edge.name, lost, problems)
		}
		if out, _ := first.try("status"); strings.Contains(out, "without a drain") != (problems > 0) {
			t.Errorf("after %s has gone, weir status says:\n%s", edge.name, out)
		}
	}
	f(drained, func() {
		drained.weir("cluster", "drain")
		drained.stop()
	}, 0)
	f(killed, killed.kill, 1)
	f(silent, func() {
		must(t, ip("link set v-"+silent.host+" down"))
		silent.kill()
	}, 2)
}

// count returns a metric of a machine that has no labels.
func (m *machine) count(metric string) int {
	m.Helper()
	page, err := onHost(m.host, "curl", "-sSf", "--noproxy", "*", adminURL+"/metrics").Output()
	must(m, err)
	_, rest, _ := strings.Cut(string(page), "\n"+metric+" ")
	var n int
	if _, err := fmt.Sscan(rest, &n); err != nil {
		m.Fatalf("%s of %s: %v", metric, m.name, err)
	}
	return n
}

// segmentViewers returns how many viewers of other edges load their segments from a machine.
func (m *machine) segmentViewers() int { return m.count("weir_edge_segment_viewers") }
