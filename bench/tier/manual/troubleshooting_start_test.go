package manual

import (
	"net"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// startAs returns what goes before a command that is to run without root's rights. Where the machine has only
// one user, that is root without capabilities.
func startAs(m *Machine) string {
	m.Sh("mkdir -m 755 /tmp/start; cd /tmp/start; cp $(command -v weir) .")
	as := "setpriv --reuid 65534 --regid 65534 --clear-groups"
	if _, code := m.Try(as + " true"); code != 0 {
		as = "setpriv --bounding-set -all --inh-caps -all"
	}
	return as + " ./weir "
}

// A node that cannot have its port names the key, and the command that it prints finds who has the port.
func TestStartWithARefusedPort(t *testing.T) {
	On(t, "docs/troubleshooting.md", func(m *Machine) {
		tcp, err := net.Listen("tcp", ":7000")
		m.Must(err)
		defer tcp.Close()
		udp, err := net.ListenPacket("udp", ":7001")
		m.Must(err)
		defer udp.Close()
		weir := startAs(m)
		m.Sh("openssl rand -hex 32 > cluster.key")
		f := func(kind, config string, want ...string) {
			m.Helper()
			if kind == "edge" {
				config += "\norigins: [http://127.0.0.1:8080]"
			}
			m.Sh("cat > c.yaml <<E\n" + config + "\npublic: true\nE")
			out, code := m.Try(weir + kind + " -c c.yaml")
			m.Contains(out, want...)
			if code != 1 {
				m.Errorf("exit code %d", code)
			}
			if _, ss, taken := strings.Cut(out, "which program: "); taken {
				m.Contains(m.Sh(ss), "pid=1,")
			}
		}
		f("edge", "listen: :7000", "weir: listen: ", "TCP port 7000 is taken")
		f("origin", "admin: {listen: '127.0.0.1:7000'}", "weir: admin.listen: ", "TCP port 7000 is taken")
		f("origin", "ingest: {rtmp: '127.0.0.1:7000'}", "weir: ingest.rtmp: ", "TCP port 7000 is taken")
		f("origin", "ingest: {srt: {listen: '127.0.0.1:7001'}}", "weir: ingest.srt.listen: ", "UDP port 7001 is taken")
		f("edge", "cluster: {bind: ':7001', secret_file: cluster.key}", "(cluster.bind)", "UDP port 7001 is taken")
		f("edge", "listen: :80", "weir: listen: ", "AmbientCapabilities=CAP_NET_BIND_SERVICE", "setcap cap_net_bind_service=+ep /tmp/start/weir")
		f("edge", "listen: 10.9.9.9:8090", "weir: listen: ", "does not have that address")
	})
}

// A node that may not read or write a file names the key, and starts once root has run what it prints.
func TestStartWithARefusedFile(t *testing.T) {
	On(t, "docs/troubleshooting.md", func(m *Machine) {
		weir := startAs(m)
		m.Sh(`mkdir "it's closed" archive cache locked; openssl rand -hex 32 | tee archive/key > "it's closed/key"; cp archive/key key; ln -s archive/key live
			chmod 0 key archive "it's closed" cache; chmod 555 locked`)
		f := func(command, key, refusal string) {
			m.Helper()
			out, _ := m.Try(weir + command)
			m.Contains(out, key+": ", refusal)
			_, fix, _ := strings.Cut(out, "root run: ")
			fix, _, _ = strings.Cut(fix, "\n")
			m.Sh(fix)
			node := m.Start("exec " + weir + command) // without exec its shell would end first, and leave the ports taken
			m.Eventually("the node is ready after "+fix, func() error { return missingFrom(node.Log(), "msg=ready") })
			node.Stop(syscall.SIGKILL)
		}
		const edge = "edge --public --origin http://127.0.0.1:8080 "
		f(edge+"--origin-key key", "origin_key_file", "may not read /tmp/start/key (owner root, mode 0000)")
		f(edge+`--origin-key "it's closed/key"`, "origin_key_file", "may not enter /tmp/start/it's closed")
		f(edge+"--origin-key live", "origin_key_file", "may not enter /tmp/start/archive")
		f(edge+"--cache-dir cache", "cache.disk.dir", "may not write to /tmp/start/cache")
		f("origin --public --data locked/data", "store.dir", "may not make /tmp/start/locked/data")

		m.Sh("sed -i /^weir:/d /etc/group; echo weir:x:4242: >>/etc/group; mkdir -m 0 package")
		if _, code := m.Try("chgrp weir package"); code == 0 { // a user namespace has only one group
			out, _ := m.Try(weir + "check package/edge.yaml")
			m.Contains(out, "run this command with sudo")
		}

		out, _ := m.Try("weir origin --public --data /usr/weir")
		m.Contains(out, "store.dir: ", "ReadWritePaths=/usr/weir")
		if _, err := os.Stat("/usr/weir"); err == nil {
			m.Error("/usr is not read-only")
		}
	})
}

// The first commands of weir --help play as they stand. FFmpeg decodes a second in the place of ffplay.
func TestTheCommandsOfHelpPlay(t *testing.T) {
	On(t, "README.md", func(m *Machine) {
		typed := regexp.MustCompile(`(?s)\n +(weir origin .*?)\n +ffplay (\S+)`).FindStringSubmatch(m.Sh("weir --help"))
		if typed == nil {
			m.Fatal("weir --help has no commands from weir origin to ffplay")
		}
		m.Run(Block{Text: typed[1] + "\n"})
		m.Get(typed[2], "#EXTM3U")
		m.Contains(m.Sh("ffmpeg -nostdin -v error -i "+typed[2]+" -frames:v 25 -f null -progress - -"), "frame=25")
		m.Contains(m.Sh("weir channel list"), "test")
		m.Contains(m.Sh("curl -sf $(dirname "+typed[2]+")/$(curl -sf "+typed[2]+" | grep -v '^#' | grep .)"), "#EXT-X-TARGETDURATION:2\n")
	})
}
