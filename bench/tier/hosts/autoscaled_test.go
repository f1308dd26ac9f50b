package hosts

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// Boxes with endless MPEG-TS fill the first machine, so mpv gets its segments from autoscaled edges, by HTTPS. One of those
// is drained and stopped, the next is killed, and the last loses its power between two segments. mpv plays on, and the
// operator is told of the two losses. A loss of power during a download is left out, since mpv then waits for its timeout.
func TestViewersPlayOnWhileAutoscaledEdgesComeAndGo(test *testing.T) {
	t := story(test)
	needHosts(t)
	s := newService(t)
	first, drained, killed, silent := s.machine("origin1"), s.machine("edge2"), s.machine("edge3"), s.machine("edge4")
	sites := s.name("example.org", first, drained, killed, silent)
	s.certify("*.example.org")
	s.configure(first, "domain: origin1.example.org\nedge: {overload: {bandwidth: 2MB, processor_percent: 0}, quality: {auto: false}, "+
		"tls: {cert_file: cert.pem, key_file: key.pem}}")
	first.boot("serve")
	first.weir("settings", "set", "steering.host_pattern={name}.example.org")
	link := first.subscribe("ann")
	s.airMatch(first, first.url(link))
	for i := range 11 {
		tier.Launch(t, exec.Command("curl", "-sf", "--noproxy", "*", "--retry", "20", "-A", fmt.Sprint("box ", i), "-o", os.DevNull,
			first.url(link+"/live/match/index.ts")))
	}

	invitation := first.invite("edge", "--reusable")
	mpv := readyMPV(t, "ts.m3u8")
	f := func(edge *machine, end func(), problems int) {
		t.Helper()
		s.configure(edge, "edge: {overload: {processor_percent: 0}}") // mpv shares its processor
		edge.boot("join", invitation, "--foreground")
		first.reports("only their segments go to the autoscaled " + edge.name)
		if edge == drained {
			mpv.open(sites[0] + link)
		}
		eventually(t, edge.name+" sends the segments", func() error {
			if n := edge.segmentViewers(); n != 1 {
				return fmt.Errorf("it has %d viewers", n)
			}
			return nil
		})
		time.Sleep(4 * time.Second) // until it has begun to play
		judge := followPrograms(t, []program{mpv})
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
		first.awaitRedirect()
		time.Sleep(time.Second) // half a segment
		must(t, ip("link set v-"+silent.host+" down"))
		silent.kill()
	}, 2)
}

// awaitRedirect returns when a machine has just redirected a request for a segment.
func (m *machine) awaitRedirect() {
	m.Helper()
	const metric = "weir_edge_segment_redirects_total"
	before := m.count(metric)
	eventually(m, "a redirect", func() error {
		if m.count(metric) == before {
			return errors.New("there is none")
		}
		return nil
	})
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
