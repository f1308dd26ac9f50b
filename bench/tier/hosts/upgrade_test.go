package hosts

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// hasPorts returns an error unless a machine accepts connections on all of some ports, or on none.
func (m *machine) hasPorts(open bool, ports ...int) error {
	for _, port := range ports {
		c, err := net.DialTimeout("tcp", net.JoinHostPort(m.addr, fmt.Sprint(port)), 10*time.Second)
		if err == nil {
			c.Close()
		}
		if (err == nil) != open {
			return fmt.Errorf("port %d of %s: %v", port, m.name, err)
		}
	}
	return nil
}

// passGate waits for what the manual asks of a machine that was upgraded.
func (m *machine) passGate() {
	m.Helper()
	gate, err := tier.UpgradeGate(strings.TrimRight(m.name, "0123456789") + "s")
	must(m, err)
	eventually(m, "the gate at "+m.name, func() error {
		out, err := m.try(gate.Args...)
		if err == nil && !strings.Contains(out, gate.Says) {
			err = fmt.Errorf("it does not say %q: %s", gate.Says, out)
		}
		if err != nil {
			time.Sleep(time.Second) // each call starts a process
		}
		return err
	})
}

// A pair with two edges of the last release is upgraded one machine at a time while a subscriber watches, and an edge is
// taken back. All the while all is well, and no plain port opens. A clone of an edge does not start.
func TestJoinedMachinesAreUpgradedOneAtATime(test *testing.T) {
	t := story(test)
	needHosts(t)
	old, err := tier.LastWeir()
	must(t, err)
	s := newService(t)
	first := s.machine("origin1")
	first.program = old
	path := s.airNews(first, "")
	s.admit(first)
	for _, name := range []string{"origin2", "edge1", "edge2"} {
		m := s.machine(name)
		m.program = old
		m.boot("join", first.invite(name[:len(name)-1]), "--foreground")
		s.admit(m)
	}
	origin2, edge1, edge2 := s.machines[1], s.machines[2], s.machines[3]
	allPlay := func() {
		for _, m := range s.machines {
			eventually(t, "the channel at "+m.name, func() error { return playsNow(m.url(path)) })
		}
	}
	allPlay()
	for _, m := range s.machines {
		eventually(t, "the plain ports close", func() error { return m.hasPorts(false, 8080, 8082, 8091) })
	}
	viewer := startPlayer(t, "ann", "http://"+s.front.addr+path)
	restartAs := func(m *machine, program string) {
		m.stop()
		m.program = program
		m.boot("serve")
		m.passGate()
		allPlay()
		now := time.Now()
		eventually(t, "the viewer plays on after "+m.name, func() error { return viewer.hasPlayed(now.Add(segmentDuration)) })
		s.allIsWell()
		for _, m := range s.machines {
			must(t, m.hasPorts(false, 8080, 8082, 8091))
		}
	}
	for _, m := range []*machine{edge1, origin2, first, edge2} {
		restartAs(m, binary)
	}

	clone := s.machine("clone")
	must(t, os.CopyFS(clone.state+"/keys", os.DirFS(edge1.state+"/keys")))
	if _, err := clone.try("serve"); err == nil || !strings.Contains(err.Error(), "the edge edge1 runs at "+edge1.addr+" already") {
		t.Errorf("the clone says %v", err)
	}

	restartAs(edge2, old)
}
