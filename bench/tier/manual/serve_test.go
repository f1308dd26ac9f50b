package manual

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weir/bench/fixture/pgserver"
)

// greeted waits for the greeting of weir serve, and returns its login link.
func (m *Machine) greeted(p *Process) string {
	m.Helper()
	httpsLogged(m, p, "#login=")
	return regexp.MustCompile(`http\S+#login=\S+`).FindString(p.Log())
}

// refuses runs commands that must fail with these words.
func (s *Shell) refuses(script string, want ...string) {
	s.m.Helper()
	out, code := s.Try(script)
	s.m.Contains(out, want...)
	if code == 0 {
		s.m.Errorf("%s\nshould have failed, and printed:\n%s", script, out)
	}
}

// answers waits until a URL gets a response with that status and text.
func (m *Machine) answers(address string, status int, text string) {
	m.Helper()
	m.Eventually(address, func() error {
		if got, body := m.Fetch(address); got != status || !strings.Contains(body, text) {
			return fmt.Errorf("want %d with %q, got %d: %.500s", status, text, got, body)
		}
		return nil
	})
}

const pushLive = `ffmpeg -v error -re -f lavfi -i testsrc=s=160x90:r=10 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 10 -f flv `

// A service is what an operator has made on a weir serve, and must not lose.
type service struct {
	m             *Machine
	key           string // of the channel news
	good, revoked string // tokens
}

// newService makes one, by commands that find the node on /var/lib/weir by themselves.
func newService(m *Machine) *service {
	m.Helper()
	link := func(subject string) string {
		hls := m.Sh(`curl -fsS -H "Authorization: Bearer $(cat /var/lib/weir/keys/admin.token)" 127.0.0.1:9180/api/v1/links \
			-d '{"all": true, "subject": "` + subject + `"}' | jq -r .urls.m3u`)
		return regexp.MustCompile(`ey[\w.-]+`).FindString(hls)
	}
	s := &service{m, strings.TrimSpace(m.Sh("weir publisher add studio news --json | jq -er .secret")), link("ann"), link("bob")}
	m.smallFilm("sintel.mp4", 2)
	m.Sh("weir vod add sintel.mp4; weir channel add lobby --input test:160x90 --ladder 240p; weir token revoke --subject bob")
	return s
}

// holds checks all of it at an edge, with a publisher that pushes to an origin.
func (s *service) holds(origin, edge string) {
	m := s.m
	m.Helper()
	m.answers(edge+"/t/"+s.good+"/vod/sintel/index.m3u8", 200, "#EXT-X-STREAM-INF")
	m.answers(edge+"/t/"+s.revoked+"/vod/sintel/index.m3u8", 403, "token_revoked")
	m.answers(edge+"/vod/sintel/index.m3u8", 403, "token_missing")
	push := m.Start(pushLive + "rtmp://" + origin + "/live/" + s.key)
	for _, channel := range []string{"lobby", "news"} {
		s.grows(edge + "/t/" + s.good + "/live/" + channel + "/index.m3u8")
	}
	push.Stop(syscall.SIGKILL)
}

// grows waits until a channel lists a segment that it did not have, and fetches that.
func (s *service) grows(multivariant string) {
	m := s.m
	m.Helper()
	last := func(list string) (address, text string) {
		text = m.Get(list, "#EXTM3U")
		uris := regexp.MustCompile(`(?m)^[^#\n].*`).FindAllString(text, -1)
		base, err := url.Parse(list)
		m.Must(err)
		if len(uris) == 0 {
			return "", text
		}
		next, err := base.Parse(uris[len(uris)-1])
		m.Must(err)
		return next.String(), text
	}
	rendition, _ := last(multivariant)
	was, _ := last(rendition)
	m.Eventually("a new segment of "+multivariant, func() error {
		is, text := last(rendition)
		if status, _ := m.Fetch(is); is == was || status != 200 {
			return fmt.Errorf("%s gets %d:\n%s", is, status, text)
		}
		return nil
	})
}

// One state directory gets a second edge and a second origin, and is then taken over by separate processes.
func TestTheStateOfServeGoesOnAsMachinesAreAdded(t *testing.T) {
	On(t, nodesPage, func(m *Machine) {
		block := func(hint string) Block { return m.Block("yaml", hint) }
		node := m.Start("weir serve")
		s := newService(m)
		m.Sh("mkdir -p /etc/weir; cd /etc/weir; umask 027; openssl rand -hex 32 >cluster.key; openssl rand -hex 32 >peer.key; cp /var/lib/weir/keys/{pull.key,links.pem,links.pub.pem,subscribers.secret} .; cd -")

		byHand := func(hint string) string { return Use(m, byHandPage, "yaml", hint) }
		node.Stop(syscall.SIGTERM)
		m.Write("/etc/weir/weir.yaml", byHand("[origin2:8082]"))
		node = m.Start("weir serve --config /etc/weir/weir.yaml")
		m.Keys()
		m.Write("edge2.yaml", strings.Replace(byHand("issue:"), "/var/lib/weir", "/var/lib/edge2", 1)) // the hosts share their files
		edge2 := m.Host("edge2").Start("weir edge --config edge2.yaml")
		s.holds("origin1", "http://edge2:8090")
		m.answers("http://origin1:8080/vod/sintel/index.m3u8", 403, "")
		m.Contains(m.Sh("weir cluster status"), "edge2")
		edge2.Stop(syscall.SIGTERM)

		m.Write("origin2.yaml", byHand("[origin1:8082]"))
		origin2 := m.Host("origin2").Start("weir origin --config origin2.yaml --data /var/lib/origin2") // the hosts share their files
		m.Get("http://127.0.0.1:9180/-/ready", "in_sync")
		const atOrigin2 = " --admin http://127.0.0.1:9180 --admin-token /etc/weir/admin.token"
		m.Eventually("origin2 has all", func() error {
			if out, _ := m.Host("origin2").Try("weir status --json" + atOrigin2 + "; weir vod list" + atOrigin2); !strings.Contains(out, "in_sync") || !strings.Contains(out, "sintel") {
				return fmt.Errorf("it says %s", out)
			}
			return nil
		})
		s.holds("origin2", "http://edge1:8090")
		origin2.Stop(syscall.SIGTERM)
		node.Stop(syscall.SIGTERM)

		m.Save(block(`srt: {listen: ":9710"}`), "/etc/weir/origin.yaml")
		m.Save(block("origin_key_file"), "/etc/weir/edge.yaml")
		m.Start("weir origin --config /etc/weir/origin.yaml")
		m.Start("weir edge --config /etc/weir/edge.yaml")
		s.holds("origin1", "http://edge1:8090")
		m.Contains(m.getAs("/var/lib/weir/keys/admin.token", "http://127.0.0.1:9190/api/v1/links"), `"ann"`)
		m.Sh("weir backup copy; weir restore copy --data restored/origin; cmp {restored,/var/lib/weir}/keys/links.pem")
		m.Sh("weir channel stop lobby; weir token revoke --subject ann") // each finds its node and the token
		m.answers("http://edge1:8090/t/"+s.good+"/vod/sintel/index.m3u8", 403, "token_revoked")
	})
}

func TestServeJoinsAFleet(t *testing.T) {
	On(t, nodesPage, func(m *Machine) {
		node := m.Start("weir serve")
		s := newService(m)
		m.Write("database.url", pgserver.Start(m).URL)
		m.Write("/etc/weir/weir.yaml", "origin: {database_file: /run/desk/database.url}")
		m.Sh("chmod 600 database.url; weir store move --config /etc/weir/weir.yaml")
		node.Stop(syscall.SIGTERM)
		m.Start("weir serve --config /etc/weir/weir.yaml")
		s.holds("origin1", "http://edge1:8090")
		m.Contains(m.Sh("weir fleet status"), "-8083")
	})
}

func wantStatus(m *Machine, url string, want int) (body string) {
	m.Helper()
	status, body := m.Fetch(url)
	if status != want {
		m.Errorf("%s: got %d, want %d: %.300s", url, status, want, body)
	}
	return body
}

// missingFrom returns an error unless text has the piece in it.
func missingFrom(text, piece string) error {
	if !strings.Contains(text, piece) {
		return fmt.Errorf("%q is not in:\n%s", piece, text)
	}
	return nil
}
