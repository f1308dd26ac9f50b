package install

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/bench/tier/manual"
)

// onAir returns a machine with the setup that the how-tos assume.
func onAir(t *testing.T) *Machine {
	m := withReader(t)
	m.Run("dpkg --install /srv/reader/weir_*.deb; weir start; weir channel add news --input test:160x90 --set preset=ultrafast")
	return m
}

// linkFor requests a link as the shop of docs/tokens.md does, and returns the path of its HLS URL.
func linkFor(t *testing.T, m *Machine, viewer string) string {
	t.Helper()
	var link struct {
		URLs struct{ Player, Embed, HLS string }
	}
	out := typed(m, strings.Replace(manual.Use(t, "docs/tokens.md", "sh", "Request a link"), "ann\"", viewer+"\"", 1))
	if err := json.Unmarshal([]byte(out), &link); err != nil || link.URLs.Player == "" || link.URLs.Embed == "" {
		t.Fatalf("%v: %s", err, out)
	}
	_, path, _ := strings.Cut(link.URLs.HLS, ":8090")
	return path
}

const thisEdge = "http://127.0.0.1:8090"

// Links, revocations, videos and stream keys survive an upgrade, a restore, and a restore on a machine where weir is a new user.
func TestTheHowTosKeepAServiceRunning(t *testing.T) {
	t.Parallel()
	m := onAir(t)
	ann, bob := thisEdge+linkFor(t, m, "ann"), thisEdge+linkFor(t, m, "bob")
	plays(m, ann)
	typed(m, manual.Use(t, "docs/tokens.md", "sh", "Cut a viewer off"))
	key := strings.TrimSpace(m.Run("weir publisher add studio studio --json | jq -er .secret"))
	// The service cannot see /root, and cannot write to the watched folder.
	m.Run(`ffmpeg -v error -f lavfi -i testsrc=s=160x90:r=10:d=2 -pix_fmt yuv420p sintel.mp4; weir vod add sintel.mp4
		install -D -m 644 sintel.mp4 /srv/videos/spring.mp4
		echo 'origin: {vod: {watch: /srv/videos, settle: 100ms}}' >>/etc/weir/weir.yaml; systemctl restart weir`)
	videos := thisEdge + "/t/" + strings.TrimSpace(m.Run("weir token sign --key /var/lib/weir/keys/links.pem --path /vod/")) + "/vod/"
	plays(m, videos+"spring/index.m3u8")
	holds := func() {
		t.Helper()
		plays(m, bob)
		plays(m, videos+"sintel/index.m3u8")
		says(t, m.Run("curl -sS "+ann), "token_revoked")
		m.Run("ffmpeg -v error -f lavfi -i testsrc=s=160x90:r=10:d=1 -c:v libx264 -pix_fmt yuv420p -f flv rtmp://127.0.0.1/live/" + key)
		m.Run("grep /srv/videos /etc/weir/weir.yaml")
	}

	typed(m, stepOf(t, "backups", "weir backup"))
	typed(m, stepOf(t, "backups", "weir backup")) // the next night
	says(t, typed(m, stepOf(t, "backups", "--check")), "is intact")
	if open := m.Run("sudo -u reader find /var/backups/weir -type f -readable 2>/dev/null || true"); open != "" {
		t.Errorf("other users can read:\n%s", open)
	}

	m.Run(`dpkg-deb --raw-extract /srv/reader/weir_*.deb next
		sed -i 's/^Version: .*/&+1/' next/DEBIAN/control
		dpkg-deb -Znone --build next /srv/reader/weir.deb; rm -r next`)
	old := mainPID(m, "weir")
	says(t, typed(m, stepOf(t, "upgrade", "One machine")), "restarting weir")
	if mainPID(m, "weir") == old {
		t.Error("the old release still runs")
	}
	holds()

	restore := stepOf(t, "backups", "weir start")
	typed(m, stepOf(t, "backups", "systemctl stop"))
	logsIn(t, m, typed(m, restore))
	holds()

	m.Run(`id=$(id -u weir); apt purge weir; rm -rf /etc/weir /var/lib/weir*; userdel weir; groupadd -g $id other; useradd -u $id -g $id other
		dpkg --install /srv/reader/weir.deb`)
	typed(m, restore)
	holds()

	const plain = thisEdge + "/live/news/index.m3u8"
	says(t, m.Run("curl -sS "+plain), "token_missing")
	typed(m, manual.Use(t, "docs/tokens.md", "sh", "Let everybody watch"))
	plays(m, plain)
	refused(m, "ffmpeg -v error -re -f lavfi -i testsrc=s=160x90:r=10:d=60 -c:v libx264 -pix_fmt yuv420p -f flv rtmp://127.0.0.1/live/studio")
}

// A second machine with the package accepts the links of the first one, and receives its revocations.
func TestTheHowToAddsASecondMachine(t *testing.T) {
	t.Parallel()
	const page = "docs/machines.md"
	first, second := onAir(t), withDeb(t)
	host(t, "", "nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", first.pid), "ip", "link", "add", "eth0", "type", "veth", "peer", "name", "eth0", "netns", fmt.Sprint(second.pid))
	for i, name := range []string{"origin1", "edge2"} {
		[]*Machine{first, second}[i].Run(fmt.Sprintf(`ip addr add 10.0.0.%d/24 dev eth0; ip link set eth0 up; hostname %s
			printf '10.0.0.1 origin1\n10.0.0.2 edge2\n' >>/etc/hosts`, i+1, name))
	}
	first.Run("systemctl restart weir") // under ProtectHostname= it keeps the host name of its start
	ann := linkFor(t, first, "ann")

	invitation := regexp.MustCompile(`weir1-\w+`).FindString(typed(first, manual.Use(t, page, "sh", "weir invite edge\n")))
	says(t, second.Run(strings.Replace(manual.Use(t, page, "sh", "weir join"), "weir1-...", invitation, 1)), "the edge edge2")
	second.Run("systemctl is-enabled weir && systemctl restart weir")
	for _, m := range []*Machine{first, second} {
		m.Await("weir cluster status --check | grep origin1 && weir cluster status | grep edge2")
		says(t, m.Run(manual.Use(t, page, "sh", "weir machines")), "origin1", "edge2")
	}

	plays(second, thisEdge+ann)
	says(t, second.Run("curl -sS "+thisEdge+"/live/news/index.m3u8"), "token_missing")
	says(t, second.Run("curl -sS http://origin1:8080/live/news/index.m3u8 2>&1 || true"), "Failed to connect")
	first.Run("weir token revoke --subject ann")
	second.Await("curl -sS " + thisEdge + ann + " | grep token_revoked")
	second.Run("weir leave --yes")
	second.Await("systemctl show weir --property=SubState | grep =dead")
}

// The links of the installed manual lead to files of the package.
func TestTheInstalledManualHasNoDeadLinks(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	tier.Need(t, "dpkg-deb")
	root, links := t.TempDir(), 0
	host(t, "", "dpkg-deb", "--extract", Deb(t), root)
	for page := range strings.FieldsSeq(host(t, root, "find", root+"/usr/share/doc/weir", "-name", "*.md")) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		prose := regexp.MustCompile("`[^`\n]*`").ReplaceAllString(string(text), "")
		for _, link := range regexp.MustCompile(`\]\(([^):#\s]+)[)#]`).FindAllStringSubmatch(prose, -1) {
			links++
			if _, err := os.Stat(filepath.Join(filepath.Dir(page), link[1])); err != nil {
				t.Errorf("%s: %s is not installed", strings.TrimPrefix(page, root), link[1])
			}
		}
	}
	if links < 100 {
		t.Errorf("the manual has only %d links", links)
	}
}
