package hosts

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

const (
	segmentDuration = 2 * time.Second
	frameRate       = 10
)

// A service is the machines of one operator, with what viewers received from the first. It has the clear channel
// "news", and the encrypted channel "pay".
type service struct {
	*world
	hosts    int
	machines []*machine // those that serve viewers
	front    *balancer  // the service's public address
	capture  *capture   // nil: no packets are looked at

	subscriber string            // the path of ann's link
	live       map[string]string // the path that each player plays
	past       map[string]string // the digest of each catch-up and recording, by its path

	players []*player
	browser *chromium.Page
}

func newService(t testing.TB) *service {
	w := &world{TB: t, dir: t.TempDir(), nth: int(worlds.Add(1)), ports: [5]int{0: 8090, 3: 9180}} // the defaults of weir serve
	return &service{world: w, front: newBalancer(t)}
}

// provider starts a machine outside the service, and returns the URL of its tiny feed.
func (s *service) provider(program string) string {
	s.Helper()
	tier.Need(s, "ffmpeg")
	clip := filepath.Join(s.dir, "clip.mp4")
	options := fmt.Sprintf("-nostdin -v error -f lavfi -i testsrc2=size=160x90:rate=%d -f lavfi -i sine=sample_rate=24000 -t 900 "+
		"-c:v libx264 -preset ultrafast -pix_fmt yuv420p -g %[1]d -c:a aac -aac_coder fast -b:a 24k", frameRate)
	must(s, run("ffmpeg", append(strings.Fields(options), clip)...))
	m := s.machine("provider")
	s.configure(m, fmt.Sprintf("public: true\norigin: {channels: {tv: {input: 'loop:%s'}}}\n", clip))
	m.program = program
	m.boot("serve")
	eventually(s, "the provider's feed", func() error { return playsNow(m.url("/live/tv/index.m3u8")) })
	return m.url("/live/tv/index.ts")
}

// fill gives the first machine its channels, subscriber, link and recording, and notes what viewers receive.
func (s *service) fill(m *machine, feed string) {
	s.Helper()
	m.weir("channel", "add", "news", "--input", feed)
	m.weir("channel", "add", "pay", "--input", feed)
	m.weir("encryption", "set", "aes-128", "--channel", "pay")
	s.subscriber = m.subscribe("ann")
	s.live = map[string]string{"the old link": m.link("news")}
	eventually(s, "the app's list", func() error { return s.logIn(m) })
	for name, path := range s.live {
		eventually(s, name, func() error { return playsNow(m.url(path)) })
	}

	s.past = map[string]string{}
	note := func(path string) {
		eventually(s, path, func() (err error) {
			s.past[path], err = digest(m.url(s.subscriber+path), "")
			return err
		})
	}
	from := time.Now().Add(segmentDuration)
	until := from.Add(3 * segmentDuration)
	for name, path := range s.live {
		eventually(s, name+" is past the catch-up", func() error {
			v, err := openVariant(m.url(path), "")
			if err == nil && v.Segments[len(v.Segments)-1].ProgramDateTime.Before(until) {
				return errors.New("the channel is not that far")
			}
			return err
		})
	}
	span := fmt.Sprintf("@%d-%d", from.Unix(), until.Unix())
	note("/live/news/" + span + "/index.m3u8")
	note("/live/pay/" + span + "/index.m3u8")
	m.weir("vod", "cut", "news", "bulletin")
	note("/vod/bulletin/index.m3u8")
}

// logIn finds the channels as an app does, by the Xtream Codes API.
func (s *service) logIn(m *machine) error {
	text, _, err := download(m.url("/player_api.php?action=get_live_streams&username=ann&password="+password), "")
	if err != nil {
		return err
	}
	var channels []struct {
		Name string
		ID   int `json:"stream_id"`
	}
	if json.Unmarshal(text, &channels) != nil || len(channels) != 2 {
		return fmt.Errorf("the list is %s", text)
	}
	for _, c := range channels {
		name := "the app on " + c.Name
		s.live[name] = cmp.Or(s.live[name], fmt.Sprintf("/live/ann/%s/%d.m3u8", password, c.ID)) // apps keep their first list
	}
	return nil
}

// startViewers starts those who watch until the end, at the public address.
func (s *service) startViewers() {
	s.Helper()
	public := "http://" + s.front.addr
	for name, path := range s.live {
		s.players = append(s.players, startPlayer(s, name, public+path))
	}
	s.browser = chromium.Visit(s, public+s.subscriber)
	s.browser.Holds(`localStorage.getItem("weir-account")`)
	s.browser.Go(public + "/play/?view=account")
	s.browser.Shows("Log out")
	s.browser.Go(public + "/play/live/pay")
	s.browser.Plays()
}

// join runs an invitation on a new machine, and returns how long that took to serve a subscriber.
func (s *service) join(name, invitation string) time.Duration {
	s.Helper()
	m := s.machine(name)
	s.capture.include(s, m)
	s.firewall(m)
	var refusal error
	began := time.Now()
	m.boot("join", invitation, "--foreground")
	eventually(s, name+" serves a subscriber", func() error {
		err := playsNow(m.url(s.live["the app on pay"]))
		if errors.Is(err, errFinal) && refusal == nil {
			refusal = err
			s.Errorf("%s refuses a subscriber although it is ready: %v", name, err)
		}
		return err
	})
	s.admit(m)
	return time.Since(began)
}

// firewall lets the other machines reach only the ports that the manual names.
func (s *service) firewall(m *machine) {
	s.Helper()
	must(s, rules(m.host, "iif eth0 ip saddr != "+groundAddr+" tcp flags & (syn | ack) == syn tcp dport != { 7946, 8084, 8090 } drop"))
}

// admit sends viewers to a machine.
func (s *service) admit(m *machine) {
	s.machines = append(s.machines, m)
	s.front.add(m.view)
}

// lose cuts a machine's power: not even its kernel responds any more.
func (s *service) lose(m *machine) {
	s.Helper()
	must(s, ip("link set v-"+m.host+" down"))
	m.kill()
	s.front.remove(m.view)
	s.machines = slices.DeleteFunc(s.machines, func(other *machine) bool { return other == m })
}

// check waits until each machine serves all that the first did, and until each viewer has played on.
func (s *service) check(step string) {
	s.Helper()
	s.Logf("%s %s", time.Now().Format(time.TimeOnly), step)
	for _, m := range s.machines {
		if m.gone() {
			s.Fatalf("%s: %s has stopped", step, m.name)
		}
		eventually(s, step+": "+m.name, func() error { return s.servesAll(m) })
	}
	now := time.Now()
	for _, p := range s.players {
		eventually(s, step+": "+p.name+" plays on", func() error { return p.hasPlayed(now.Add(segmentDuration)) })
	}
	s.browser.Holds(fmt.Sprintf(`new Promise(done => {
		const frames = () => document.querySelector("video")?.getVideoPlaybackQuality().totalVideoFrames;
		const before = frames();
		setTimeout(() => done(frames() >= before + %d), 2000);
	})`, frameRate))
}

func (s *service) servesAll(m *machine) error {
	if err := s.logIn(m); err != nil {
		return err
	}
	for _, path := range s.live {
		if err := playsNow(m.url(path)); err != nil {
			return err
		}
	}
	for path, want := range s.past {
		got, err := digest(m.url(s.subscriber+path), "")
		// The edges' caches would hide a loss, so the test also requests the past from each origin.
		if got == want && len(s.machines) > 1 && strings.HasPrefix(m.name, "origin") {
			got, err = digest("http://"+m.addr+":8080"+path, m.key("pull.key"))
		}
		if err != nil {
			return err
		}
		if got != want {
			return fmt.Errorf("%s has %s, and had %s", path, got, want)
		}
	}
	return nil
}

// allIsWell waits until weir status has no warning on any machine, as an operator does before the next step.
func (s *service) allIsWell() {
	s.Helper()
	for _, m := range s.machines {
		eventually(s, "all is well on "+m.name, func() error {
			_, err := m.try("status")
			if err != nil {
				time.Sleep(time.Second) // each call starts a process
			}
			return err
		})
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
