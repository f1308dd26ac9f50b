package hosts

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
)

// One machine of the last release has subscribers, DVR, a recording and an encrypted channel. By invitations alone
// it grows to three origins and two edges. Each node restarts in turn, and the first machine loses its power. All the
// while an app, a browser and an old link keep playing, and the catch-up that the last release recorded stays.
// No media, key or subscriber travels between the machines in the clear.
func TestAServiceGrowsByInvitationsAndLosesItsFirstMachine(test *testing.T) {
	tier.In(test, tier.Timing)
	t := story(test)
	needHosts(t)
	old, err := tier.LastWeir()
	if err != nil {
		t.Fatal(err)
	}
	s := newService(t)
	first := s.machine("origin1")
	first.program = old
	s.configure(first, "edge: {xtream: {serve: true}}\norigin: {listen: ':8080'}") // the test also fetches as a CDN does
	first.boot("serve")
	s.fill(first, s.provider(old))
	first.stop()
	first.program = binary
	first.boot("serve")
	s.admit(first)
	s.startViewers()
	s.check("the upgrade")

	s.capture = newCapture(map[string]string{"a playlist": "#EXTM3U", "a segment": "moof\x00\x00\x00\x10mfhd", "a request for media": " /live/",
		"a request of nodes": "Weir-Pull-Key", "the pull key": first.key("pull.key"), "the subscribers' secret": first.key("subscribers.secret"),
		"the admin token": first.key("admin.token"), "a subscriber": `"ann"`, "the subscribers' feed": "/-/subscribers"})
	s.capture.include(s, first)
	defer s.capture.judge(t, "a playlist", "a segment")
	s.firewall(first)

	invitation := first.invite("edge", "--reusable")
	for _, name := range []string{"edge1", "edge2"} {
		tier.AtMost(t, "from weir join until "+name+" serves a subscriber", s.join(name, invitation), 10*time.Second)
		s.check(name + " has joined")
	}
	s.join("origin2", first.invite("origin"))
	s.check("a second origin has joined")
	s.allIsWell()

	if _, err := first.try("invite", "origin"); err == nil || !strings.Contains(err.Error(), "PostgreSQL") {
		t.Fatalf("a third origin does not ask for PostgreSQL: %v", err)
	}
	pg := pgserver.Start(t)
	database := newBalancer(t)
	database.add(pg.Addr)
	first.weir("store", "move", "--database", strings.Replace(pg.URL, pg.Addr, database.addr, 1))
	s.check("the move into PostgreSQL")
	s.join("origin3", first.invite("origin"))
	s.check("a third origin has joined")
	s.allIsWell()

	for _, m := range s.machines {
		m.stop()
		m.boot("serve")
		s.check(m.name + " has restarted")
		s.allIsWell()
	}
	for _, p := range s.players {
		tier.AtMost(t, "longest wait of "+p.name+" for a segment, until the loss", p.takeLongestWait(), 3*segmentDuration)
	}

	s.lose(first)
	s.check("the first machine is lost")
	for _, p := range s.players {
		tier.AtMost(t, "longest wait of "+p.name+" for a segment, at the loss", p.takeLongestWait(), 10*time.Second+segmentDuration)
	}

	// The operator learns of the loss, and runs the service from the newest origin.
	last := s.machines[len(s.machines)-1]
	eventually(t, "weir status names the lost machine", func() error {
		if out, err := last.try("status"); err == nil || !strings.Contains(out, first.name) {
			return fmt.Errorf("it says %s", out)
		}
		return nil
	})
	subscriber, link := last.subscribe("bob"), last.link("news")
	last.invite("edge")
	for _, m := range s.machines {
		eventually(t, "a new subscriber at "+m.name, func() error { return playsNow(m.url(subscriber + "/live/pay/ts.m3u8")) })
		eventually(t, "a new link at "+m.name, func() error { return playsNow(m.url(link)) })
	}
}
