package install

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"weir/internal/transport/spool"
)

const curlAsAdmin = `curl -fsS -H "Authorization: Bearer $(cat /etc/weir/admin.token)" `

// An operator follows docs/install.md and docs/reference/nodes.md from the package to the purge.
func TestTheInstallPageAsTyped(t *testing.T) {
	t.Parallel()
	const nodes = "reference/nodes"
	install, purge := step(t, "apt install"), step(t, "apt purge")
	start, reload, change := stepOf(t, nodes, "enable --now"), stepOf(t, nodes, "systemctl reload"), stepOf(t, nodes, "ReadWritePaths")
	key := stepOf(t, "reference/admin-access", "cluster.key")
	m := Boot(t)
	kernel := hostSettings(t)
	m.Copy(Deb(t), "/root/")
	m.Run("echo net.ipv4.tcp_max_syn_backlog = 12345 >/etc/sysctl.d/10-mine.conf")
	const knob = "/sys/kernel/mm/transparent_hugepage/hugepages-32kB/shmem_enabled" // a plain file stands in
	m.Run("mount -t tmpfs tmpfs /sys/kernel/mm; install -D /dev/null " + knob)
	m.Run(install)
	says(t, m.Read(knob), "advise")
	m.Run(`{ weir doctor || true; } | grep '^ok  *backlog'`) // most of what it looks at is the host's
	says(t, m.Run("systemctl is-enabled weir-origin weir-edge weir-encoder | uniq || true; systemctl is-active weir-origin weir-edge weir-encoder | uniq || true"), "disabled\ninactive\n")
	says(t, m.Run("sysctl net.core.somaxconn net.ipv4.tcp_migrate_req net.ipv4.tcp_max_syn_backlog"), "somaxconn = 65535", "migrate_req = 1", "syn_backlog = 12345")
	if after := hostSettings(t); after != kernel {
		t.Errorf("the package changed the host's kernel from\n%s\nto\n%s", kernel, after)
	}
	says(t, m.Run("man weir-edge | cat"), "--config")

	m.Run(start)
	says(t, m.Run("ss -Hltn | awk '$4 !~ /^127.0.0.1:/ {print $4}' | xargs echo public:"), "public:\n")
	m.Start("while sleep 0.2; do ffmpeg -v error -re -f lavfi -i testsrc=s=160x90:r=10 -g 10 -f hls -hls_time 1 -method PUT http://127.0.0.1:8081/ingest/news/index.m3u8 || true; done") // it ends when the origin stops
	plays(m, "http://127.0.0.1:8090/live/news/index.m3u8")

	// A reload applies a change, and refuses a wrong config.
	pid := mainPID(m, "weir-edge")
	m.Run("echo 'log: {requests: true}' >>/etc/weir/edge.yaml\n" + reload)
	m.Await(curlAsAdmin + "localhost:9190/debug/config | grep 'requests: true'")
	m.Run("echo 'lisen: :80' >>/etc/weir/edge.yaml")
	refused(m, reload)
	m.Await("journalctl -u weir-edge | grep 'edge.yaml:[0-9]*: lisen'")
	if now := mainPID(m, "weir-edge"); now != pid {
		t.Errorf("reloads replaced process %s by %s", pid, now)
	}
	m.Run("sed -i /lisen/d /etc/weir/edge.yaml")

	// A node comes back, also after it has ended without an error.
	m.Run("kill -TERM " + pid)
	m.Await(fmt.Sprintf("systemctl is-active weir-edge && systemctl show -P MainPID weir-edge | grep -vx %s", pid))

	m.Run(key + "runuser -u weir -- test -r /etc/weir/cluster.key; runuser -u nobody -- test ! -r /etc/weir/cluster.key")
	m.Run("runuser -u weir -- touch /var/lib/weir/origin/before\n" + change)
	m.Await("curl -fsS localhost:9180/-/ready; find /srv/video -type f -newer /etc/weir/origin.yaml | grep .; test -e /srv/video/before")

	recordings := m.Run("find /var/lib/weir/origin -type f | sort")
	says(t, recordings, "/news/")
	m.Run("touch /var/cache/weir/cached; apt remove weir; test -e /etc/weir/edge.yaml; test ! -e /usr/bin/weir")
	says(t, m.Run("pgrep -c -u weir || true"), "0\n")
	says(t, m.Run(install), "weir-edge is enabled but does not run: systemctl start weir-edge")
	says(t, m.Run(purge), "stay in /var/lib/weir")
	if left := m.Run("find /etc /usr /var/cache -xdev -path '*weir*' | sort"); left != "/etc/systemd/system/weir-origin.service.d\n"+
		"/etc/systemd/system/weir-origin.service.d/local.conf\n/etc/weir\n/etc/weir/cluster.key\n" {
		t.Errorf("a purge should leave the operator's own files, and left:\n%s", left)
	}
	if now := m.Run("find /var/lib/weir/origin -type f -user weir | sort"); now != recordings {
		t.Errorf("a purge changed the recordings from\n%s\nto\n%s", recordings, now)
	}
}

// hostSettings returns what the host has of the settings that the package makes.
func hostSettings(t *testing.T) (all string) {
	t.Helper()
	files := []string{"/sys/kernel/mm/transparent_hugepage/hugepages-32kB/shmem_enabled"}
	for _, key := range regexp.MustCompile(`(?m)^-?([a-z]\S*) =`).FindAllStringSubmatch(host(t, checkout(t), "cat", "deploy/package/systemd/sysctl.conf"), -1) {
		files = append(files, "/proc/sys/"+strings.ReplaceAll(key[1], ".", "/"))
	}
	for _, f := range files {
		value, _ := os.ReadFile(f) // not every kernel has it
		all += f + " " + string(value)
	}
	return all
}

// The sandbox is tight, and weir does in it all that needs more than a socket and a file.
func TestWeirWorksInItsHardenedUnits(t *testing.T) {
	t.Parallel()
	m := withDeb(t)
	// The threshold is ten times the exposure, which goes from 0 to 10.
	for unit, most := range map[string]int{"weir-edge": 15, "weir-origin": 27, "weir-encoder": 27} {
		t.Log(m.Run(fmt.Sprintf("systemd-analyze security --threshold %d %s | tail -1", most, unit)))
		says(t, m.Run("systemctl show "+unit), "\nLimitNOFILE=1048576\n", "\nUser=weir\n")
		if out := m.Run("systemd-analyze verify " + unit + ".service"); out != "" {
			t.Errorf("systemd complains of %s:\n%s", unit, out)
		}
	}

	// encoder.cpu and encoder.memory need controllers that a host may lack, so the test checks what
	// they need of the unit: clone3 (435) is let through to fail as invalid, weir may divide its
	// control group, and a reload runs in a group of its own, as it must in a divided one.
	for _, unit := range []string{"weir-origin", "weir-encoder"} {
		m.Write("/etc/systemd/system/"+unit+".service.d/test.conf", `[Service]
ExecReload=perl -e 'syscall(435, 0, 0); exit($$! != 22)'
ExecReload=mkdir /sys/fs/cgroup/system.slice/%n/divided
ExecReload=grep -q /.control /proc/self/cgroup
`)
	}
	m.Run(`
		systemctl daemon-reload
		ip link add eth0 type veth peer name switch
		ip address add 10.0.0.1/24 dev eth0
		ip link set switch up; ip link set eth0 up; ip route add 224.0.0.0/4 dev eth0
		cd /etc/weir; umask 027
		openssl rand -hex 32 >cluster.key
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost -keyout tls.key -out tls.pem 2>&1
		chmod 640 tls.key
		echo 'channels: {tv: {input: ["udp://@239.1.1.1:5000?interface=eth0"]}}' >>origin.yaml
		echo 'channels: {test: {input: [test], ladder: [240p], preset: ultrafast}}' >>encoder.yaml
		sed -i 's/^listen: .*/listen: :80/; s/^#public/public/; s/^#cache/cache/; s/^#  disk/  disk/; /^#cluster/,/^$/ {/join/d; s/^#//}' edge.yaml
		echo 'tls: {listen: ":443", cert_file: tls.pem, key_file: tls.key, http3: true}' >>edge.yaml
		systemctl start weir-origin weir-encoder weir-edge
		systemctl reload weir-origin weir-encoder weir-edge`)
	// Noise makes segments large enough for vmsplice.
	m.Start(`exec ffmpeg -v error -re -f lavfi -i 'color=s=320x180:r=10,noise=alls=100:allf=t' -c:v libx264 -preset ultrafast -qp 30 -g 10 -pix_fmt yuv420p \
		-f mpegts 'udp://239.1.1.1:5000?pkt_size=1316&localaddr=10.0.0.1'`)
	m.Start("exec weir edge --public --origin http://127.0.0.1:8080 --name second --listen :8100 --admin 127.0.0.1:9200 --gossip :7947 --peers :8092 --cluster-key /etc/weir/cluster.key --join 10.0.0.1:7946")
	plays(m, "http://127.0.0.1/live/test/index.m3u8")
	plays(m, "http://127.0.0.1/live/tv/index.m3u8")
	m.Run("curl -fsS --cacert /etc/weir/tls.pem https://localhost/live/tv/index.m3u8; ss -Hlun | grep ':443 '")
	m.Await("weir cluster status | grep second")
	m.Await("find /var/lib/weir/origin -type f -user weir | grep /tv/; find /var/lib/weir/edge -type f | grep .; find /var/cache/weir -type f | grep .")

	m.Start("exec strace -f -qq -e trace=vmsplice -e signal=none -o /tmp/calls -p " + mainPID(m, "weir-edge"))
	for range spool.CopiedSends + 2 { // the first viewers of a segment receive copies
		m.Start("while sleep 0.3; do ffmpeg -v error -i http://127.0.0.1/live/tv/index.m3u8 -c copy -f null - || true; done")
	}
	m.Await(`grep -E 'vmsplice.* = [1-9]' /tmp/calls`)

	for _, unit := range []string{"weir-origin", "weir-edge", "weir-encoder"} {
		pid := mainPID(m, unit)
		says(t, m.Read("/proc/"+pid+"/status"), "CapEff:\t0000000000000400", "NoNewPrivs:\t1", "Seccomp:\t2")
		says(t, refused(m, "nsenter --mount --target "+pid+" touch /etc/weir/x"), "Read-only file system")
		says(t, m.Run("systemctl show "+unit), "\nNRestarts=0\n")
	}
	if log := m.Run(`journalctl -u 'weir-*' | grep -iE 'not permitted|permission denied|read-only' || true`); log != "" {
		t.Errorf("the sandbox is in weir's way:\n%s", log)
	}

	// systemd waits for the drain.
	for unit, admin := range map[string]string{"weir-origin": "9180", "weir-edge": "9190", "weir-encoder": "9181"} {
		var c struct {
			Drain struct{ Delay, Timeout time.Duration }
		}
		if err := yaml.Unmarshal([]byte(m.Run(curlAsAdmin+"localhost:"+admin+"/debug/config")), &c); err != nil || c.Drain.Timeout == 0 {
			t.Fatalf("the drain of %s: %+v, %v", unit, c, err)
		}
		grants, err := time.ParseDuration(strings.NewReplacer("min", "m", " ", "", "\n", "").Replace(m.Run("systemctl show -P TimeoutStopUSec " + unit)))
		const wait = time.Minute // of an autoscaled edge
		if needs := c.Drain.Delay + wait + c.Drain.Timeout + 8*time.Second; err != nil || grants < needs {
			t.Errorf("%s may need %s to stop, and gets %s (%v)", unit, needs, grants, err)
		}
	}
	says(t, m.Run("systemctl stop weir-origin weir-encoder weir-edge; systemctl show -P Result weir-origin weir-encoder weir-edge | xargs"), "success success success")
}

// Each of these is said where the operator looks, with what to do.
func TestWhatIsWrongIsSaidAtInstallOrStart(t *testing.T) {
	t.Parallel()
	m := Boot(t)
	m.Copy(Deb(t), "/root/")
	m.Run("sysctl -w net.core.somaxconn=100000")
	says(t, m.Run("touch /usr/local/bin/weir; dpkg --install weir_*.deb; rm /usr/local/bin/weir"), "/usr/local/bin/weir is used instead", "remove it")
	says(t, m.Run("sysctl net.core.somaxconn"), "= 100000") // a higher limit stays

	taken := m.Listen(":8090")
	says(t, refused(m, "systemctl start weir-edge"), "journalctl")
	says(t, m.Await("journalctl -u weir-edge | grep 8090"), "listen", "in use")
	if err := taken.Close(); err != nil {
		t.Fatal(err)
	}
	m.Await("systemctl is-active weir-edge") // by itself

	// The user comes back with another number, and still owns the files.
	m.Run("systemctl stop weir-edge; runuser -u weir -- touch /var/lib/weir/kept; old=$(id -u weir); userdel weir; useradd --system --uid $old --no-user-group other")
	m.Run("systemctl start weir-edge; runuser -u weir -- test -r /etc/weir/admin.token -a -w /var/lib/weir/kept")
	m.Await("journalctl -t weir-setup | grep 'created the user weir'")

	// A lost token is replaced, and an encoder starts as it was installed.
	m.Run("rm /etc/weir/admin.token; systemctl start weir-encoder; test -s /etc/weir/admin.token; systemctl stop weir-encoder")

	m.Run("systemctl stop weir-edge; userdel weir; mount --bind -o ro /etc /etc")
	refused(m, "systemctl start weir-edge")
	says(t, m.Await("journalctl -t weir-setup | grep -B9 'create it with: useradd'"), "the user weir is missing")
}
