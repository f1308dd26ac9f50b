package install

import (
	"regexp"
	"strings"
	"testing"
)

// logsIn uses the login link in a command's output, as the page does.
func logsIn(t *testing.T, m *Machine, out string) {
	t.Helper()
	link := regexp.MustCompile(`(http\S+)/#login=(\S+)`).FindStringSubmatch(out)
	if link == nil {
		t.Fatalf("no link in:\n%s", out)
	}
	says(t, m.Run(`curl -fsS `+link[1]+`/api/v1/login -H 'Content-Type: application/json' -d '{"code": "`+link[2]+`"}'`), `"token"`)
}

// The package names one command, and that leads to the page. The service encodes in its sandbox, is upgraded, and
// gives way to the separate units.
func TestOneCommandLeadsFromThePackageToThePage(t *testing.T) {
	t.Parallel()
	start := step(t, "weir start")
	m := Boot(t)
	m.Copy(Deb(t), "/root/")
	says(t, m.Run("dpkg --install weir_*.deb"), "link to its page: "+start)

	taken := m.Listen(":1935")
	says(t, refused(m, start), "address already in use", "ports.rtmp", "/etc/weir/weir.yaml")
	if err := taken.Close(); err != nil {
		t.Fatal(err)
	}
	logsIn(t, m, m.Run(start))
	logsIn(t, m, m.Run("sudo weir login"))
	says(t, m.Run("systemctl is-enabled weir; stat -c '%U %a' /var/lib/weir/keys/admin.token"), "enabled\nweir 600\n")
	says(t, refused(m, "runuser -u nobody -- weir login"), "run it with sudo")
	says(t, refused(m, "weir serve"), "belongs to user weir")

	t.Log(m.Run("systemd-analyze security --threshold 27 weir | tail -1"))
	if out := m.Run("systemd-analyze verify weir.service"); out != "" {
		t.Errorf("systemd complains:\n%s", out)
	}
	m.Run("weir channel add news --input test:160x90 --ladder 240p")
	const news = "http://127.0.0.1:8090/live/news/index.m3u8"
	link := strings.TrimSpace(m.Run("weir token sign --key /var/lib/weir/keys/links.pem --path /live/ --url " + news))
	plays(m, link)
	says(t, m.Read("/proc/"+mainPID(m, "weir")+"/status"), "CapEff:\t0000000000000400", "NoNewPrivs:\t1", "Seccomp:\t2")
	says(t, m.Run("weir doctor || true"), "weir (process", "origin.store")

	m.Run("echo 'pubic: true' >>/etc/weir/weir.yaml")
	refused(m, "systemctl reload weir")
	m.Run("sed -i s/^pubic/public/ /etc/weir/weir.yaml; systemctl reload weir")
	plays(m, news)

	old := mainPID(m, "weir")
	says(t, m.Run("dpkg --install weir_*.deb"), "restarting weir\n")
	if now := mainPID(m, "weir"); now == old || now == "0" {
		t.Errorf("the service was process %s and is %s", old, now)
	}
	plays(m, link)
	if log := m.Run(`journalctl -u weir | grep -iE 'not permitted|permission denied|read-only|#login=' || true`); log != "" {
		t.Errorf("the journal has a login link, or the sandbox is in weir's way:\n%s", log)
	}

	// The other units go on with the channel as they are installed, and commands find them.
	m.Run("systemctl start weir-origin weir-edge")
	says(t, m.Run("systemctl is-active weir || true"), "inactive")
	plays(m, news)
	m.Run("weir channel stop news; weir purge url /live/news/index.m3u8")
	says(t, refused(m, start), "systemctl disable --now weir-origin")

	m.Run("systemctl start weir; apt purge weir; test -s /var/lib/weir/keys/links.pem")
	if left := m.Run("pgrep -a -u weir || true; find /etc -xdev -path '*weir*'"); left != "" {
		t.Errorf("the purge left:\n%s", left)
	}
}
