package manual

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weir/bench"
	"weir/playlist"
)

const pairRendition = "/live/news/main/"

// A pairViewer reloads a playlist at the edge. It fails the test for an error, and for a broken rule of HLS.
type pairViewer struct {
	m     *Machine
	rules bench.Rulebook
}

// newest returns the last segment that the edge lists, and how many discontinuities there were up to it.
func (v *pairViewer) newest() (name string, discontinuities uint64) {
	v.m.Helper()
	status, text := v.m.Fetch("http://edge1:8090" + pairRendition + "index.m3u8")
	list, err := playlist.ParseMedia([]byte(text))
	if status != 200 || err != nil || len(list.Segments) == 0 {
		v.m.Fatalf("a viewer gets %d (%v): %s", status, err, text)
	}
	for _, broken := range v.rules.Check(list) {
		v.m.Fatalf("%v:\n%s", broken, text)
	}
	discontinuities = list.DiscontinuitySequence
	for _, s := range list.Segments {
		name = s.URI
		if s.Discontinuity {
			discontinuities++
		}
	}
	return name, discontinuities
}

// goesOn waits for a new segment and fetches it. It returns what [pairViewer.newest] does.
func (v *pairViewer) goesOn() (name string, discontinuities uint64) {
	v.m.Helper()
	before, _ := v.newest()
	v.m.Eventually("a segment after "+before, func() error {
		name, discontinuities = v.newest()
		if name == before {
			return errors.New("the playlist stands still")
		}
		return nil
	})
	v.m.Get("http://edge1:8090" + pairRendition + name)
	return name, discontinuities
}

// follows waits until there were at least n discontinuities, and returns how many.
func (v *pairViewer) follows(n uint64) (discontinuities uint64) {
	v.m.Helper()
	v.m.Eventually("the other encoder's segments", func() error {
		_, discontinuities = v.newest()
		if discontinuities < n {
			return fmt.Errorf("there were %d discontinuities of %d", discontinuities, n)
		}
		return nil
	})
	return discontinuities
}

// pairShows waits until weir channel show has a match for each pattern.
func pairShows(m *Machine, origin *Shell, patterns ...string) {
	m.Helper()
	m.Eventually(fmt.Sprint(patterns), func() error {
		out, _ := origin.Try("weir channel show news")
		for _, p := range patterns {
			if !regexp.MustCompile(p).MatchString(out) {
				return fmt.Errorf("it shows:\n%s", out)
			}
		}
		return nil
	})
}

// The page's pair plays on through a switch, the loss of the encoder on air, and the loss of each origin in turn.
func TestThePairOfThePageSurvivesItsParts(t *testing.T) {
	On(t, "docs/pair.md", func(m *Machine) {
		// Silence would be a fault, and encoders with equal bytes would need no discontinuity.
		ffmpegFilmWith(m, "sine=r=16000:f=880")
		m.Sh("mv film.mp4 other.mp4")
		ffmpegFilmWith(m, "sine=r=16000")
		m.Sh("mv film.mp4 sintel.mp4")
		m.Sh(Use(m, byHandPage, "sh", "peer.key"))
		m.Contains(m.Sh("stat -c '%a %s' peer.key"), "640 65")
		config, one, two := Use(m, byHandPage, "yaml", "A pair"), m.Shell, m.Host("origin2")
		first, second := one.Origin(config), two.Origin(config)
		m.Edge(Use(m, byHandPage, "yaml", "Edges of a pair"))
		push := func(name string) *Process {
			m.Sh("NAME=" + name)
			m.Run(m.Block("sh", "-f tee"))
			return m.Processes[len(m.Processes)-1]
		}
		push("a")
		m.Get("http://origin1:8080"+pairRendition+"index.m3u8", "#EXTINF")
		m.Sh("mv other.mp4 sintel.mp4")
		b := push("b")
		v := &pairViewer{m: m}
		same := func() {
			m.Helper()
			name, _ := v.newest()
			if m.Get("http://origin1:8080"+pairRendition+name) != m.Get("http://origin2:8080"+pairRendition+name) {
				m.Errorf("the origins have different bytes for %s", name)
			}
		}
		healthy := func(pushes int) {
			m.Helper()
			m.Eventually("healthy encoders", func() error {
				if out := one.Sh("weir channel show news --json"); strings.Count(out, `"healthy"`) != pushes {
					return errors.New(out)
				}
				return nil
			})
		}
		healthy(4)
		pairShows(m, one, `on air +encoder a`)
		_, n := v.newest()
		same()

		m.Sh("export WEIR_TOKEN=" + AdminToken) // the config is not in /etc/weir, where the command would find the token
		m.Contains(m.Run(m.Block("sh", "channel switch")), "on air", "because")
		pairShows(m, two, `on air +encoder b`)
		n = v.follows(n + 1)
		b.Stop(syscall.SIGKILL)
		pairShows(m, one, `on air +encoder a`, `because +encoder b: stalled`)
		v.follows(n + 1)

		_, n = v.goesOn()
		leader, follower := one, two
		if !strings.Contains(one.Sh("weir channel show news --json"), `"role": "leader"`) {
			leader, follower, first, second = two, one, second, first
		}
		pairShows(m, leader, `leader +this origin`)
		first.Stop(syscall.SIGKILL)
		v.goesOn()
		if _, after := v.goesOn(); after != n {
			m.Errorf("the loss of the leader made %d discontinuities", after-n)
		}
		pairShows(m, follower, `leader +this origin`)

		leader.Origin(config)
		m.Eventually("the catch-up", func() error {
			out, _ := leader.Try(`curl -fsS -H "Authorization: Bearer ` + AdminToken + `" http://127.0.0.1:9180/-/ready`)
			return missingFrom(out, `"in_sync"`)
		})
		same()
		healthy(2) // encoder a reaches both again
		second.Stop(syscall.SIGKILL)
		v.goesOn()
		if _, after := v.goesOn(); after > n+1 {
			m.Errorf("the loss of the new leader made %d discontinuities", after-n)
		}
	})
}

// When the first of two origins without a peer dies, an edge goes on with the second one's segments. It stays
// with them when the first comes back empty, if that was moved to the end of the list as the page says.
func TestTwoOriginsWithoutAPeerAreAStandby(t *testing.T) {
	On(t, "docs/pair.md", func(m *Machine) {
		ffmpegFilm(m)
		m.Sh("mv film.mp4 sintel.mp4")
		first := m.Origin()
		m.Host("origin2").Origin()
		m.Write("edge.yaml", Use(m, byHandPage, "yaml", "Edges of a pair"))
		edge := m.Start("weir edge --public --config edge.yaml")
		m.Run(Block{Text: strings.ReplaceAll(m.Block("sh", "-f tee").Text, "@$NAME", "")})

		const path = "/live/news/main/index.m3u8"
		ffmpegSegments(m, "http://edge1:8090"+path)
		two := regexp.MustCompile(`(?m)^(\w+-)\d+\.m4s$`).FindStringSubmatch(ffmpegSegments(m, "http://origin2:8080"+path))[1]
		first.Stop(syscall.SIGKILL)
		var before string
		goesOn := func() error {
			status, playlist := m.Fetch("http://edge1:8090" + path)
			if status != 200 {
				m.Fatalf("a viewer gets %d: %s", status, playlist)
			}
			lines := strings.Fields(playlist)
			last := lines[len(lines)-1]
			if !strings.HasPrefix(last, two) || strings.Contains(before, last) {
				return fmt.Errorf("the last is %s", last)
			}
			m.Get("http://edge1:8090/live/news/main/" + last)
			return nil
		}
		before = m.Get("http://origin2:8080" + path)
		m.Eventually("a new segment of the second origin", goesOn)

		m.Write("edge.yaml", "origins: [http://origin2:8080, http://origin1:8080]\n")
		m.Must(syscall.Kill(edge.PID, syscall.SIGHUP))
		m.Eventually("the reload", func() error {
			if log := edge.Log(); !strings.Contains(log, "reload: applied") {
				return fmt.Errorf("the edge says: %s", log)
			}
			return nil
		})
		m.Origin()
		for range 3 { // for longer than the edge skips an origin that has failed
			before = m.Get("http://origin2:8080" + path)
			m.Eventually("another one after the first origin's return", goesOn)
		}
	})
}

func TestAnInvitedOriginGetsInSync(t *testing.T) {
	On(t, "docs/pair.md", func(m *Machine) {
		m.Serve("public: true")
		m.joins("origin2", m.Run(m.Block("sh", "weir invite")))
		m.Eventually("a pair", func() error {
			out, code := m.Host("origin2").Try("sudo weir status")
			if code != 0 { // a warning remains
				return fmt.Errorf("exit code %d: %s", code, out)
			}
			return missingFrom(out, "in sync")
		})
		m.Contains(m.Host("origin2").Run(m.Block("sh", "weir status")), "Other origin", "in sync")
	})
}
