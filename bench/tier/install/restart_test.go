package install

import (
	"context"
	"io"
	"sync"
	"testing"
	"time"
)

// refusesNobody has a viewer connect to the edge again and again while f runs.
func refusesNobody(t *testing.T, m *Machine, f func()) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	defer asking.Wait()
	defer stop()
	asking.Go(func() {
		var longest time.Duration
		for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			began := time.Now()
			resp, err := viewer(m).Get("http://127.0.0.1:8090/crossdomain.xml")
			if err != nil {
				t.Errorf("a viewer: %v", err)
				return
			}
			_, _ = io.Copy(io.Discard, resp.Body)
			_ = resp.Body.Close()
			longest = max(longest, time.Since(began))
		}
		t.Logf("the longest request took %v", longest)
	})
	f()
}

const (
	portIsOpen   = `test -n "$(ss -Hltn sport = 8090)"`
	portIsClosed = `test -z "$(ss -Hltn sport = 8090)"`
)

func TestSystemdKeepsThePortsThroughARestartButNotAStop(t *testing.T) {
	t.Parallel()
	m := withDeb(t)
	m.Run("systemctl start weir-origin weir-edge")
	const socket = "ss -Hltne sport = 8090 2>/dev/null | grep -o 'ino:[0-9]*'" // it complains of cgroups that have gone
	first := m.Run(socket)
	refusesNobody(t, m, func() {
		m.Run("systemctl restart weir-edge; systemctl restart weir-edge")
		says(t, m.Run("weir restart"), "9180 serves again", "9190 serves again")
		m.Run("systemctl restart weir-edge")
	})
	m.Run("curl -fsS localhost:9190/metrics | grep -E '^weir_node_restart_wait_seconds [0-9.]*[1-9]'")

	crashed := mainPID(m, "weir-edge")
	m.Run("sleep 3") // a crash just after the start closes the ports
	m.Run("kill -KILL " + crashed + "; curl -fsS localhost:9190/-/healthy --retry 1 --retry-all-errors")
	if now := m.Run(socket); now != first {
		t.Errorf("the viewers' socket was %s and is %s", first, now)
	}

	m.Run("sed -i 's/^listen: .*/listen: 127.0.0.1:8070/' /etc/weir/edge.yaml; systemctl restart weir-edge")
	m.Await(portIsClosed)
	m.Run("sed -i 's/^listen: .*/listen: 127.0.0.1:8090/' /etc/weir/edge.yaml; systemctl restart weir-edge; " + portIsOpen)
	m.Run("systemctl stop weir-edge; " + portIsClosed)
}

// Viewers would hang in the ports of a node that never starts. A refusal sends them to another edge.
func TestAReleaseThatDoesNotStartIsReportedAndClosesThePorts(t *testing.T) {
	t.Parallel()
	m := withDeb(t)
	m.Run("systemctl start weir-edge; cp /usr/bin/weir /usr/bin/weir.good")
	install := func(script string) {
		m.Write("/tmp/next", "#!/bin/sh\n"+script+"\n")
		m.Run("install /tmp/next /usr/bin/weir")
	}
	const upgrade = "timeout 15 /usr/libexec/weir/service upgraded"

	old := mainPID(m, "weir-edge")
	install("echo illegal instruction >&2; exit 132")
	says(t, refused(m, upgrade), "still runs the old version", "illegal instruction")
	says(t, refused(m, "weir.good restart"), "runs on as it is", "illegal instruction")
	if now := mainPID(m, "weir-edge"); now != old {
		t.Errorf("the edge was process %s and is %s", old, now)
	}

	install(`[ "$1" != edge ] || { echo panic: out of luck >&2; exit 2; }; exec /usr/bin/weir.good "$@"`)
	says(t, refused(m, upgrade), "has not started", "out of luck")
	m.Await(portIsClosed)

	m.Run("install /usr/bin/weir.good /usr/bin/weir")
	m.Await("systemctl is-active weir-edge && " + portIsOpen)

	// This one crashes each time that it has become ready.
	install(`[ "$1" != edge ] || { until [ -e /run/weir-edge/started ]; do sleep 0.05; done; kill -ABRT $$; } & exec /usr/bin/weir.good "$@"`)
	says(t, refused(m, upgrade), "has not started", "SIGABRT")
	m.Await(portIsClosed)
}
