package hosts

import (
	"context"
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
	tier.Need(t, "mpv", "vlc")
	s := newService(t)
	first, viewer := s.machine("origin1"), s.machine("viewer")
	drained, killed, silent := s.machine("edge2"), s.machine("edge3"), s.machine("edge4")
	hosts := fmt.Sprintf("127.0.0.1 localhost\n%s tv.example.com\n", first.addr)
	for _, m := range []*machine{first, viewer, drained, killed, silent} {
		hosts += fmt.Sprintf("%s %s.example.com\n", m.addr, m.name)
		m.names = filepath.Join(s.dir, "hosts")
	}
	s.file("hosts", hosts)
	s.certify("*.example.com")
	s.configure(first, "domain: tv.example.com\nedge: {overload: {bandwidth: 2MB, processor_percent: 0}, quality: {auto: false}, "+
		"tls: {cert_file: cert.pem, key_file: key.pem}}")
	first.boot("serve")
	first.weir("settings", "set", "steering.host_pattern={name}.example.com")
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
			programs = viewer.playMatch(first)
		}
		eventually(t, edge.name+" sends the segments of both", func() error { return edge.has("weir_edge_segment_viewers", 2) })
		time.Sleep(4 * time.Second) // until both have begun to play
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		followPrograms(ctx, t, programs, end)
		must(t, first.has("weir_edge_autoscaled_lost_total", problems))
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

// has returns an error unless a metric has a value.
func (m *machine) has(metric string, want int) error {
	text, err := onHost(m.host, "curl", "-sf", "--noproxy", "*", adminURL+"/metrics").Output()
	if err == nil && !strings.Contains(string(text), fmt.Sprintf("\n%s %d\n", metric, want)) {
		return fmt.Errorf("%s of %s is not %d", metric, m.name, want)
	}
	return err
}

// playMatch starts mpv and VLC, each for a subscriber of its own.
func (m *machine) playMatch(service *machine) []program {
	link := func(name string) string {
		return "https://tv.example.com" + service.subscribe(name) + "/live/match/index.m3u8"
	}
	command := func(program string, args ...string) *exec.Cmd {
		m.program = program
		cmd := m.command(args...)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + m.TempDir()}
		return cmd
	}
	mpv := logged(m, command("mpv", "--no-config", "--vo=null", "--ao=null", "--term-status-msg=position: ${=time-pos}", link("ann")), "position")
	vlc := startVLC(m, command("unshare", append(vlcArguments(), "--gnutls-dir-trust="+filepath.Dir(m.names), link("bob"))...))
	return []program{{name: "mpv", played: mpv}, vlc}
}
