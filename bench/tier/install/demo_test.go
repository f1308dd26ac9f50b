package install

import (
	"os"
	"runtime"
	"strings"
	"testing"
)

// playsTheDemo runs weir demo as the user "nobody", in an empty folder.
func playsTheDemo(t *testing.T, m *Machine) {
	t.Helper()
	m.Run(`for tool in go node npm git make ffmpeg systemctl; do if command -v $tool; then exit 1; fi; done`)
	m.Start(`mkdir /tmp/elsewhere; cd /tmp/elsewhere; exec setpriv --reuid nobody --regid nogroup --clear-groups weir demo >/tmp/demo.out`)
	plays(m, strings.TrimSpace(m.Await(`grep '^ffplay ' /tmp/demo.out | cut -d' ' -f2`)))
	says(t, m.Run(`exec 3<>/dev/tcp/127.0.0.1/9190; printf 'GET /-/ready HTTP/1.0\r\nHost: localhost\r\n\r\n' >&3; cat <&3`), " 200 OK")
}

func TestThePackagePlaysTheDemoOnABareDebian(t *testing.T) {
	t.Parallel()
	m := Bare(t)
	m.Copy(Deb(t), "/root/")
	says(t, m.Run("dpkg --install weir_*.deb"), "created the user weir", "sudo weir start", "service prepare")
	// This could be an image, so it has no token yet. It gets no empty one either.
	m.Run("test ! -e /etc/weir/admin.token")
	says(t, refused(m, "mount --bind /dev/null /dev/urandom; trap 'umount /dev/urandom' EXIT; /usr/libexec/weir/service prepare"), "/dev/urandom cannot be read")
	m.Run("test ! -e /etc/weir/admin.token; /usr/libexec/weir/service prepare")
	says(t, m.Run(`stat -c '%U:%G %a %n' /etc/weir /etc/weir/admin.token; id weir`), "root:weir 2750 /etc/weir\n", "root:weir 640 /etc/weir/admin.token", "(video)")
	if out := m.Run("runuser -u weir -- weir check -q /etc/weir/*.yaml 2>&1 | sed '/no token key/d; /no publisher key/d; /weir.yaml.* apt-get install ffmpeg/d'"); out != "" {
		t.Errorf("weir warns of the configs as installed:\n%s", out)
	}
	playsTheDemo(t, m)

	// A purge does not empty a disk that the cache lies on.
	m.Run("mkdir /srv/disk; touch /srv/disk/other")
	for _, cache := range []string{"ln -s /srv/disk /var/cache/weir", "rm /var/cache/weir; mkdir -p /var/cache/weir/disk; mount --bind /srv/disk /var/cache/weir/disk"} {
		says(t, m.Run(cache+"; dpkg --install weir_*.deb; dpkg --purge weir; test -e /srv/disk/other"), "stays in /var/cache/weir")
	}
}

// make runs on the host, and DESTDIR is the machine.
func TestMakeInstallPlaysTheDemoOnABareDebian(t *testing.T) {
	t.Parallel()
	install := step(t, "make install")
	m, root := Bare(t), checkout(t)
	Deb(t) // two builds at once would compile everything twice
	onHost := func(script string) string {
		t.Helper()
		return host(t, root, "env", "DESTDIR="+m.Path(""), "bash", "-ec", `sudo() { SUDO_USER=operator "$@"; }`+"\n"+script)
	}
	says(t, onHost(install), "installing bin/weir as it was built")
	says(t, m.Read("/usr/local/lib/systemd/system/weir-edge.service"), "ExecStart=/usr/local/bin/weir edge --config /etc/weir/edge.yaml\n")
	playsTheDemo(t, m)

	// An upgrade over the program that runs keeps the config, and removes what the version before had.
	m.Run(`echo '# mine' >>/etc/weir/edge.yaml; touch /usr/local/share/weir/old; echo /usr/local/share/weir/old >>/usr/local/share/weir/installed`)
	onHost("sudo make install")
	m.Run(`grep '# mine' /etc/weir/edge.yaml; test ! -e /usr/local/share/weir/old`)

	onHost("sudo make uninstall")
	if left := m.Run(`find /usr/local/ -type f -o -name '*weir*'`); left != "" {
		t.Errorf("make uninstall left:\n%s", left)
	}
	m.Run(`grep '# mine' /etc/weir/edge.yaml`)
}

// Without root weir goes into a folder of one's own, and its configs work there.
func TestTheArchiveInstallsWithoutRoot(t *testing.T) {
	t.Parallel()
	m := Bare(t)
	m.Copy(archive(t, runtime.GOARCH), "/tmp/")
	m.Run("cd /tmp; tar -xzf weir_*.tar.gz; useradd --create-home --home-dir /srv/ann ann")
	const ann = "cd /srv/ann; runuser -u ann -- env "
	says(t, refused(m, ann+"/tmp/weir_*/install"), "only root can change /usr/local", "PREFIX=")
	says(t, refused(m, ann+"PREFIX=here /tmp/weir_*/install"), "PREFIX=here: give an absolute path")
	says(t, refused(m, ann+"PREFIX=/srv/ann/.local /tmp/weir_*/install --remove"), "installed nothing below /srv/ann/.local")
	m.Run(`cp -r /tmp/weir_*/ /tmp/other; printf '\177ELF\0' >/tmp/other/bin/weir`)
	says(t, refused(m, ann+"PREFIX=/srv/ann/.local /tmp/other/install"), "does not run on this machine")
	_, start, _ := strings.Cut(m.Run(ann+"PREFIX=/srv/ann/.local/ /tmp/weir_*/install"), "to start it: ")
	m.Start(ann + strings.TrimSpace(start) + " 2>/tmp/weir.log")
	m.Await("grep ready /tmp/weir.log; test -s /srv/ann/.local/var/lib/weir/keys/admin.token")
	if _, err := os.Stat(m.Path("/etc/weir")); err == nil {
		t.Error("an installation into a home directory made /etc/weir")
	}
}
