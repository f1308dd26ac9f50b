package manual

import (
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/testca"
)

const machinesPage = "docs/machines.md"

var printedInvitation = regexp.MustCompile(`weir1-\w+`)

// joins has a host take the invitation that a command has printed. The hosts share their files, so each has a state of its own.
func (m *Machine) joins(host, printed string) *Process {
	m.Helper()
	return m.Host(host).Start(fmt.Sprintf("weir join %s --name %s --state /var/lib/%[2]s", printedInvitation.FindString(printed), host))
}

// leaves waits for the end of a machine that was removed.
func (m *Machine) leaves(p *Process) {
	m.Helper()
	p.stopped = true
	m.Eventually("exit code 3", func() error {
		if code, ended := p.Ended(); !ended || code != 3 {
			return fmt.Errorf("ended: %v, with %d", ended, code)
		}
		return nil
	})
}

func (m *Machine) succeedsSoon(script string) {
	m.Helper()
	m.Eventually(script, func() error {
		if out, code := m.Try(script); code != 0 {
			return fmt.Errorf("it says %s", out)
		}
		return nil
	})
}

// Links, revocations, videos and stream keys hold on each machine that joins, and after one has left.
func TestMachinesJoinAndLeave(t *testing.T) {
	On(t, machinesPage, func(m *Machine) {
		m.Start("weir serve")
		s := newService(m)
		edge := m.joins("edge2", m.Sh("weir invite edge --reusable"))
		s.holds("origin1", "http://edge2:8090")
		m.succeedsSoon(`test "$(curl -s -o /dev/null -w '%{http_code}' http://origin1:8080/vod/sintel/index.m3u8)" = 000`) // it is closed
		m.Sh("echo 'state: /var/lib/edge2' >weir.yaml; weir check -q weir.yaml")
		m.Run(Read(m, "docs/remove-machine.md").Block(m, "sh", "weir leave"))
		m.leaves(edge)

		encoder := m.joins("edge2", m.Sh("weir invite encoder"))
		m.Sh("export DATABASE_URL='" + m.onNetwork(pgserver.Start(m).URL) + "'")
		origin := m.joins("origin2", m.Sh(Use(m, "docs/fleet.md", "sh", "weir store move")))
		m.succeedsSoon("weir fleet status | grep 'edge2 *alive *encoder'")
		m.succeedsSoon("weir fleet move lobby origin2")
		s.holds("origin2", "http://origin2:8090")
		m.Sh("weir leave origin2 --yes; weir leave edge2 --yes")
		m.leaves(origin)
		m.leaves(encoder)
		m.succeedsSoon("test $(weir fleet status --json | jq '.nodes | length') = 1")
		s.holds("origin1", "http://edge1:8090")
	})
}

// onNetwork returns the URL at which other hosts reach a database on this machine's loopback.
func (m *Machine) onNetwork(database string) string {
	local := regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(database)
	ln, err := net.Listen("tcp", "10.0.0.1:5432")
	m.Must(err)
	m.Cleanup(func() { ln.Close() })
	forward := func(to, from net.Conn) {
		defer to.Close()
		_, _ = io.Copy(to, from)
	}
	go func() {
		for client, err := ln.Accept(); err == nil; client, err = ln.Accept() {
			if server, err := net.Dial("tcp", local); err == nil {
				go forward(client, server)
				go forward(server, client)
			}
		}
	}()
	return strings.Replace(database, local, ln.Addr().String(), 1)
}

// A closed port is named and costs no invitation. The edge then has the certificate, without another order.
func TestAnEdgeJoinsADomainOnceItsPortsAreOpen(t *testing.T) {
	On(t, machinesPage, func(m *Machine) {
		ca := testca.Start(m, testca.Options{Dial: new(net.Dialer).DialContext})
		m.Write("ca.yaml", fmt.Sprintf("edge: {tls: {acme: {ca: %s, ca_file: %s}}}", ca.URL, ca.CAFile))
		first := m.Start("weir serve --domain tv.example.com --public --config ca.yaml")
		httpsLogged(m, first, "certificate in force")
		invitation := printedInvitation.FindString(m.Sh("weir invite edge"))
		for rule, want := range map[string]string{
			"ipproto tcp sport 8084": "port 8084 of 10.0.0.1 is closed",
			"ipproto udp dport 7946": "10.0.0.2 are closed: 7946/udp",
		} {
			m.Sh("ip rule add blackhole " + rule)
			m.Host("edge2").refuses("weir join --no-start --state /var/lib/edge2 "+invitation, want)
			m.Sh("ip rule del blackhole " + rule)
		}
		m.Sh("ip rule add blackhole ipproto tcp sport 8080") // joined machines do not need the plain port
		m.joins("edge2", invitation)
		fetch := "curl -fsS --cacert " + ca.RootFile + " --resolve tv.example.com:443:10.0.0.2 https://tv.example.com"
		m.succeedsSoon(fetch + "/playlist.m3u")
		first.Stop(syscall.SIGKILL)
		m.Sh(fetch + "/ --no-fail")
		if n := ca.Orders.Load(); n != 1 {
			m.Errorf("%d orders", n)
		}
	})
}

// The operator has set the domain in the page, before an edge and an origin join.
func TestJoinedMachinesServeTheDomainOfTheSettings(t *testing.T) {
	On(t, machinesPage, func(m *Machine) {
		ca := testca.Start(m, testca.Options{Dial: new(net.Dialer).DialContext})
		m.Write("ca.yaml", fmt.Sprintf("edge: {tls: {acme: {ca: %s, ca_file: %s}}}", ca.URL, ca.CAFile))
		first := m.Start("weir serve --config ca.yaml")
		m.Sh("weir settings set domain=tv.example.com public=true")
		httpsLogged(m, first, "certificate in force")
		for _, role := range []string{"edge", "origin"} {
			m.joins(role+"2", m.Sh("weir invite "+role))
			m.succeedsSoon("curl -fsS --cacert " + ca.RootFile + " --connect-to ::" + role + "2: https://tv.example.com/playlist.m3u")
		}
	})
}

// sudo weir join leaves a state that the service's user can run. A script stands in for systemd, which bench/tier/install has.
func TestJoinStoresTheStateAsTheServicesUser(t *testing.T) {
	On(t, machinesPage, func(m *Machine) {
		m.Start("weir serve --public --state first")
		invitation := m.Sh("WEIR_STATE=first weir invite edge 2>/dev/null")
		m.Write("/etc/weir/weir.yaml", "state: /var/lib/weir")
		m.Write("/run/systemd/systemctl", "#!/bin/sh\necho \"$*\" >>/run/systemd/calls\ncase $1 in is-*) exit 1; esac\n")
		m.Sh("mkdir -p /run/systemd/system; chmod -R a+rx /run/systemd /etc/weir; id weir || echo weir:x:65534:65534::/:/bin/false >>/etc/passwd")
		m.Contains(m.Host("edge2").Sh("PATH=/run/systemd:$PATH "+invitation), "is the edge", "after each boot")
		m.Contains(m.Sh("cat /run/systemd/calls"), "enable --now --quiet weir.service")
		m.Host("edge2").Start("sudo -u weir weir serve --config /etc/weir/weir.yaml")
		m.Get("http://edge2:8090/playlist.m3u", "#EXTM3U")
	})
}
