package install

import (
	"runtime"
	"strings"
	"testing"
)

// upgrades checks what every kind of upgrade promises. Through it viewers connect to the edge, the
// origin runs with a config that has become wrong, and the encoder is stopped.
func upgrades(t *testing.T, m *Machine, upgrade string) {
	t.Helper()
	m.Run("systemctl start weir-origin; echo 'former_key: true' >>/etc/weir/origin.yaml")
	m.Run("echo '# edited' >>/etc/weir/edge.yaml; systemctl start weir-edge")
	edge, origin, configs := mainPID(m, "weir-edge"), mainPID(m, "weir-origin"), m.Run("cat /etc/weir/{edge.yaml,origin.yaml,admin.token}")

	var out string
	refusesNobody(t, m, func() { out = m.Run("exec 2>&1\n" + upgrade) })
	says(t, out, "restarting weir-edge", "former_key", "weir-origin still runs the old version", "systemctl restart weir-origin")
	if now := mainPID(m, "weir-edge"); now == edge || now == "0" || strings.Contains(m.Run("readlink /proc/"+now+"/exe"), "deleted") {
		t.Errorf("the edge does not run the new program: its process was %s and is %s", edge, now)
	}
	if now := mainPID(m, "weir-origin"); now != origin {
		t.Errorf("the origin, whose config is refused, was process %s and is %s", origin, now)
	}
	if now := mainPID(m, "weir-encoder"); now != "0" {
		t.Errorf("the upgrade started the encoder, as process %s", now)
	}
	if now := m.Run("cat /etc/weir/{edge.yaml,origin.yaml,admin.token}"); now != configs {
		t.Errorf("the upgrade changed the configs from\n%s\nto\n%s", configs, now)
	}
}

// removes checks that a removal stops the nodes, and keeps configs and state.
func removes(t *testing.T, m *Machine, remove string) {
	t.Helper()
	m.Run("systemctl enable weir-edge\n" + remove)
	if left := m.Run("pgrep -a -u weir || true; find /usr /etc/systemd -xdev -path '*weir*'"); left != "" {
		t.Errorf("the removal left:\n%s", left)
	}
	m.Run("grep former_key /etc/weir/origin.yaml*; test -d /var/lib/weir/origin")
}

// The new package brings other configs too.
func TestAnUpgradeByAptRefusesNobody(t *testing.T) {
	t.Parallel()
	m := withDeb(t)
	m.Run(`dpkg-deb --raw-extract weir_*.deb next
		sed -i 's/^Version: .*/&+1/' next/DEBIAN/control
		echo '# next' | tee -a next/etc/weir/*.yaml
		dpkg-deb -Znone --build next next.deb`)
	upgrades(t, m, "apt install -o Dpkg::Options::=--force-confold ./next.deb")
	m.Run("grep '# next' /etc/weir/encoder.yaml /etc/weir/edge.yaml.dpkg-dist | wc -l | grep -x 2")
	// needrestart, which runs after apt, is told to leave the origin with its old program.
	m.Run(`perl -e 'do "/etc/needrestart/conf.d/weir.conf"; exit !grep { "weir-origin.service" =~ $_ && !$nrconf{override_rc}{$_} } keys %{$nrconf{override_rc}}'`)
}

// The former package's edge.yaml served everybody. apt replaces it if nobody has edited it, and that must cost no viewer.
func TestAnUpgradeLeavesAnEdgeRunningThatItsNewConfigWouldClose(t *testing.T) {
	t.Parallel()
	m := withDeb(t)
	m.Run(`cp /etc/weir/edge.yaml packaged.yaml
		sed -i 's/^listen: .*/listen: :8090/; s/^#public/public/' /etc/weir/edge.yaml
		systemctl start weir-edge
		cat packaged.yaml >/etc/weir/edge.yaml`)
	old := mainPID(m, "weir-edge")
	says(t, m.Run("/usr/libexec/weir/service upgraded 2>&1"), "weir-edge still runs the old version", "public: true")
	if now := mainPID(m, "weir-edge"); now != old {
		t.Errorf("the edge was process %s and is %s", old, now)
	}
}

// The file alone would be refused, since only a drop-in gives the edge its key.
func TestAnUpgradeRestartsAnEdgeWhoseKeyComesByAFlag(t *testing.T) {
	t.Parallel()
	m := withDeb(t)
	m.Run(`sed -i 's/^listen: .*/listen: :8090/' /etc/weir/edge.yaml
		(umask 027; openssl rand -hex 32 >/etc/weir/k1)
		mkdir /etc/systemd/system/weir-edge.service.d
		printf '%s\n' [Service] ExecStart= 'ExecStart=/usr/bin/weir edge --config /etc/weir/edge.yaml --token-key /etc/weir/k1' \
			>/etc/systemd/system/weir-edge.service.d/key.conf
		systemctl daemon-reload
		systemctl start weir-edge`)
	old := mainPID(m, "weir-edge")
	says(t, m.Run("/usr/libexec/weir/service upgraded 2>&1"), "restarting weir-edge")
	if now := mainPID(m, "weir-edge"); now == old || now == "0" {
		t.Errorf("the edge was process %s and is %s", old, now)
	}
}

// Debian's rpm knows nothing of the programs that dpkg installed, hence --nodeps.
func TestAnUpgradeByRPMRefusesNobody(t *testing.T) {
	t.Parallel()
	m := Boot(t)
	m.Copy(rpm(t, runtime.GOARCH), "/root/")
	says(t, m.Run("rpm --force-debian --nodeps --install weir-*.rpm; rpm --verify --nodeps weir"), "created the user weir", "sudo weir start")
	upgrades(t, m, "rpm --force-debian --nodeps --upgrade --replacepkgs weir-*.rpm")
	removes(t, m, "rpm --force-debian --erase weir")
}

// make install runs the same script.
func TestAnUpgradeByTheArchiveRefusesNobody(t *testing.T) {
	t.Parallel()
	install := step(t, "tar -xzf")
	m := Boot(t)
	m.Copy(archive(t, runtime.GOARCH), "/root/")
	says(t, m.Run(install), "created the user weir", "sudo weir start")
	upgrades(t, m, install)
	removes(t, m, "./weir_*/install --remove")
}

// An operator who changes over to the package removes the former installation, and the nodes go on.
func TestThePackageTakesOverFromTheArchive(t *testing.T) {
	t.Parallel()
	m := Boot(t)
	m.Copy(archive(t, runtime.GOARCH), "/root/")
	m.Copy(Deb(t), "/root/")
	m.Run("tar -xzf weir_*.tar.gz; ./weir_*/install; systemctl enable --now weir-edge; dpkg --force-confold --install weir_*.deb")
	says(t, refused(m, "./weir_*/install"), "a package has installed weir here")
	m.Run("./weir_*/install --remove; test -e /etc/systemd/system/multi-user.target.wants/weir-edge.service")
	if program := m.Run("readlink /proc/" + mainPID(m, "weir-edge") + "/exe"); program != "/usr/bin/weir\n" {
		t.Errorf("the edge runs %s", program)
	}
}
