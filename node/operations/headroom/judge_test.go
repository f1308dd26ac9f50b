package headroom

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

var (
	noon     = time.Date(2030, 5, 20, 12, 0, 0, 0, time.UTC)
	kickOff  = time.Date(2030, 5, 25, 19, 0, 0, 0, time.UTC)
	fullTime = kickOff.Add(2 * time.Hour)
)

// A service has the facts of a test. Its channel publishes one rendition of 5 Mbit/s.
type service struct {
	*Facts
	t *testing.T
	q Question
}

// newService has an edge of 25 Gbit/s for each zone that is given, named e1, e2 and so on. All are in DNS.
func newService(t *testing.T, zones ...string) *service {
	s := &service{t: t, q: Question{Channel: "final", Ramp: 3 * time.Minute}, Facts: &Facts{Now: noon, Channel: &api.Channel{Name: "final", Status: api.Live,
		Renditions: []api.Rendition{{Name: "main", Codecs: "avc1.640028,mp4a.40.2", Height: 1080, Average: 5e6, Bandwidth: 6e6}},
		Encoder:    &api.Encoder{Event: &api.Event{Start: kickOff, End: fullTime}, Inputs: []api.Input{{Input: "publish", State: "on_air"}}}}}}
	for i, zone := range zones {
		name := fmt.Sprint("e", i+1)
		s.Members = append(s.Members, api.Member{Name: name, Self: i == 0, Zone: zone, State: "alive", Vitals: &api.Vitals{Ready: true},
			Intake: &api.Intake{Open: true, URLs: []string{"https://" + name}}})
		s.Machines = append(s.Machines, api.Machine{Name: name, Parts: []string{api.PartEdge}, Edge: &api.MachineEdge{Name: name, Zone: zone, Ready: true,
			Host: name, Uplink: 25e9, Connections: 200_000,
			Entry: &api.EdgeEntry{Name: "tv.example.com", HTTPS: true, Public: true, Leads: api.LeadsHere, Redirects: true}}})
	}
	return s
}

func (s *service) edge(n int) *api.MachineEdge { return s.Machines[n-1].Edge }

func (s *service) judge(viewers int64) api.Headroom {
	s.q.Viewers = viewers
	return Judge(s.q, s.Facts)
}

// carries checks that the answer is yes up to so many viewers, and no further.
func (s *service) carries(most int64) {
	s.t.Helper()
	if h := s.judge(most + 1); h.Carries || h.Capacity != most || !strings.HasPrefix(h.Answer, "No") {
		s.t.Errorf("want room for %d: %+v", most, h)
	}
	if h := s.judge(most); most > 0 && (!h.Carries || !strings.HasPrefix(h.Answer, "Yes")) {
		s.t.Errorf("want yes for %d: %+v", most, h)
	}
}

// finds checks that a finding for so many viewers starts with head, as in "origin note", and has all texts.
func (s *service) finds(viewers int64, head string, texts ...string) {
	s.t.Helper()
	h := s.judge(viewers)
	matches := func(f finding) bool {
		whole := strings.Join(append([]string{f.Found, f.Why, f.Advice}, f.Fix...), "\n")
		return f.Check+" "+f.Status == head && !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(whole, text) })
	}
	if !slices.ContainsFunc(h.Findings, matches) {
		s.t.Errorf("no %s with %q in %+v", head, texts, h.Findings)
	}
	if strings.HasSuffix(head, api.FindingProblem) && h.Carries {
		s.t.Errorf("yes in spite of a problem: %s", h.Answer)
	}
}

func (s *service) answers(viewers int64, want string) {
	s.t.Helper()
	if got := s.judge(viewers).Answer; got != want {
		s.t.Errorf("got  %s\nwant %s", got, want)
	}
}

// An operator who has sized an edge by docs/capacity.md gets its 3,220 viewers, or 4,140 if it cannot lower their quality.
func TestOneEdgeCarriesWhatTheManualCalculates(t *testing.T) {
	s := newService(t, "")
	s.carries(4140)
	s.answers(3000, "Yes: the service can carry 4,140 viewers of final at 5 Mbit/s, and you expect 3,000. "+
		"It may not survive the loss of its only edge, the channel's origin or the channel's input.")
	s.answers(500_000, "No: the service can carry 4,140 viewers of final at 5 Mbit/s, and you expect 500,000.")
	s.finds(8280, "room problem", "the other 4,140", "25 Gbit/s of uplink", "weir invite edge")
	s.finds(1, "zones note", "the only edge")

	only := s.Channel.Renditions
	s.Channel.Renditions = matchLadder
	s.carries(3220)
	s.finds(6440, "room problem", "the other 3,220", "25 Gbit/s of uplink")
	s.edge(1).KeepsQuality = true
	s.carries(4140)
	s.Channel.Renditions = only

	s.edge(1).Bandwidth, s.edge(1).Uplink = 23e9, 0 // the operator has deducted the 8 %
	s.carries(4140)
	s.edge(1).Connections = 4000
	s.carries(1800)
	s.Channel.LowLatency = true
	s.carries(900)
	s.finds(1000, "room problem", "limits.connections")
}

// A kick-off is a surge, in which edges lower the quality earlier, and the more so the longer the first segments are.
func TestFewerViewersFitIfTheyArriveFast(t *testing.T) {
	s := newService(t, "")
	q, err := ParseQuestion(url.Values{"channel": {"final"}, "viewers": {"1"}})
	if err != nil {
		t.Fatal(err)
	}
	s.q = q
	s.carries(4140) // there is no lower rendition
	s.Channel.Renditions = matchLadder
	s.carries(1916)
	s.answers(3000, "No: the service can carry 1,916 viewers of final at 5 Mbit/s, and you expect 3,000. "+
		"That is if all arrive within 30s. If they take 3m (--ramp), it carries 3,220.")
	s.finds(3832, "room problem", "up to 42 % of their bandwidth", "25 Gbit/s of uplink")
	s.Definition.Settings = map[string]any{"target_duration": "6s"}
	s.carries(1092)
	s.Channel.TargetDuration = api.Seconds(4 * time.Second)
	s.carries(1445)
}

// The manual's table orders 156 edges for the match, which also survive the loss of one of six zones.
func TestTheManualsEdgesCarryTheMatch(t *testing.T) {
	s := newService(t, slices.Repeat([]string{"a", "b", "c", "d", "e", "f"}, 26)...)
	for i := range s.Machines {
		s.Machines[i].Use = &api.MachineUse{Cores: 16, MemoryLimit: 8e9}
	}
	s.Channel.LowLatency = true
	s.Peer = &api.PeerStatus{State: "in_sync"}
	s.Channel.Encoder.Inputs = append(s.Channel.Encoder.Inputs, api.Input{Input: "srt://backup.example:9000", State: "ready"})
	s.answers(500_000, "Yes: the service can carry 538,070 viewers of final at 5 Mbit/s with zone a lost, and you expect 500,000.")
	s.finds(500_000, "room ok")
	s.Channel.Renditions = matchLadder
	s.answers(500_000, "Yes: the service can carry 502,054 viewers of final at 5 Mbit/s, and you expect 500,000. With zone a lost, they play on at a lower quality.")
}

// A large number in the config makes neither the card faster, nor the machine larger.
func TestAnEdgeCarriesNoMoreThanItsMachine(t *testing.T) {
	s := newService(t, "")
	s.edge(1).Bandwidth = 8 * 25e9 // bits were taken for bytes
	s.carries(4140)
	s.finds(1, "edges note", "less than overload.bandwidth", "e1")

	s.Machines[0].Use = &api.MachineUse{Cores: 2}
	s.carries(2618)
	s.finds(3000, "room problem", "more cores")
	s.finds(1000, "room note", "CPUs may be full from 654 viewers")
	s.Channel.LowLatency = true
	s.carries(1448)
	s.Channel.LowLatency = false
	s.edge(1).ProcessorPercent = 50
	s.carries(1309)
	s.Machines[0].Use = &api.MachineUse{MemoryLimit: 96e6}
	s.carries(900)
	s.finds(1000, "room problem", "their memory")
}

// Two processes on one machine have one network card between them.
func TestEdgesOfOneMachineShareItsUplink(t *testing.T) {
	s := newService(t, "", "")
	s.edge(2).Host = s.edge(1).Host
	s.carries(4140 - 2)
	s.finds(1, "edges note", "on one machine with another edge: e1, e2")
	s.edge(1).Bandwidth, s.edge(2).Bandwidth = 23e9, 23e9
	s.carries(4140 - 2)
	s.edge(2).Network = "of its own"
	s.carries(2*4140 - 2)
}

// Each edge of a zone passes one copy of the channel on, which takes the place of one viewer here.
func TestTheWorstZoneIsLeftOut(t *testing.T) {
	s := newService(t, "ams", "ams", "fra", "fra", "fra")
	s.carries(2 * 4139)
	s.answers(8000, "Yes: the service can carry 8,278 viewers of final at 5 Mbit/s with zone fra lost, and you expect 8,000. "+
		"It may not survive the loss of the channel's origin or the channel's input.")
	s.finds(8000, "room ok", "5 edges can carry 20,695 viewers")

	s.Machines[0].Parts = []string{api.PartOrigin, api.PartEdge}
	s.carries(2*4139 - 1)
	s.finds(1, "zones note", "only zone ams has an origin")

	s = newService(t, "ams", "ams", "ams")
	s.carries(3 * 4139)
	s.finds(1, "zones note", "all edges are in one zone", "the others carry 8,278")
	if got := s.judge(1).Answer; !strings.Contains(got, "the loss of its only zone") {
		t.Error(got)
	}
}

// Those who watch other channels move to the remaining edges too. The channel's own viewers are among the expected ones.
func TestOtherViewersTakeRoom(t *testing.T) {
	s := newService(t, "ams", "fra")
	s.edge(1).Sent, s.edge(2).Sent = 500e6, 500e6
	s.Viewers = api.Viewers{Viewers: 200, Channels: []api.ChannelViewers{{Channel: "news", Viewers: 200}}}
	s.carries(4140 - 200)
	s.finds(1, "room ok", "200 other viewers", "1 Gbit/s")
	s.Viewers.Channels = []api.ChannelViewers{{Channel: "final", Viewers: 150}, {Channel: "news", Viewers: 50}}
	s.carries(4140 - 50)
	s.Viewers = api.Viewers{Viewers: 1000, Channels: []api.ChannelViewers{{Channel: "final", Viewers: 500}}} // on low renditions
	s.carries(4140 - 100)

	s = newService(t, "")
	s.Channel.LowLatency = true
	s.edge(1).Connections = 4000 // 900 viewers
	s.Viewers = api.Viewers{Viewers: 200}
	s.carries(900 - 200)
}

// No yes rests on an edge that may not be there, or whose limit nobody knows.
func TestADoubtfulEdgeIsNamedAndNotCounted(t *testing.T) {
	f := func(head, want string, spoil func(*service)) {
		t.Helper()
		s := newService(t, "", "")
		spoil(s)
		s.carries(4140)
		s.finds(1, head, want+": e2")
	}
	f("edges unknown", "the bandwidth is not known", func(s *service) { s.edge(2).Uplink = 0 })
	f("edges note", "do not work there", func(s *service) { s.Members[1].Intake = &api.Intake{CutOff: true} })
	f("edges note", "no origin responds there", func(s *service) { s.edge(2).NoOrigin = true })
	f("edges unknown", "no report of the limits has arrived", func(s *service) { s.Machines[1].Edge = nil })
	f("edges unknown", "no report of the limits has arrived", func(s *service) { s.Machines[1].Edge, s.Members = nil, nil }) // an origin was asked
	f("edges note", "while draining", func(s *service) { s.edge(2).Draining = true })
	f("edges note", "until ready", func(s *service) { s.edge(2).Ready = false })
	f("edges note", "refuses viewers there", func(s *service) { s.edge(2).Load = 0.95 })
	f("edges note", "lack of a response", func(s *service) { s.Members[1].State = "lost" }) // an origin still has its report
	f("edges note", "lack of a response", func(s *service) { s.Machines = append(s.Machines, api.Machine{Name: "e2", Error: "timeout"}) })
	f("edges note", "lack of a response", func(s *service) { s.Machines, s.Members[1].Vitals = s.Machines[:1], nil })
	f("edges note", "do not respond", func(s *service) {
		s.Machines, s.Members = s.Machines[:1], s.Members[:1]
		s.Joined = []api.JoinedMachine{{Name: "e2", Missing: noon}}
	})

	s := newService(t, "ams", "fra")
	s.edge(2).Uplink = 0
	s.answers(10, "No, not for certain: weir cannot tell what 1 of the edges can carry. "+
		"The others can carry 0 viewers of final at 5 Mbit/s with zone ams lost, and you expect 10.")
	s.Machines[0].Edge = nil
	s.answers(10, "No, not for certain: weir cannot tell what any edge carries.")

	s = newService(t, "")
	s.Machines = append(s.Machines, s.Machines[0]) // from before its restart
	s.carries(4140)
	s.edge(1).Learned = true
	s.finds(1, "edges note", "may be wrong: e1")

	newService(t).finds(1, "room problem", "no edge")
}

func TestACDNTakesOnlyWhatItCan(t *testing.T) {
	s := newService(t, "")
	s.edge(1).CDNs = []api.EdgeCDN{{Name: "main", Ready: true}}
	s.carries(90_000) // by the edge's connections
	s.edge(1).Connections = 1e7
	s.carries(414_000) // by the playlists
	s.finds(24_140, "cdn note", "alone carry 4,140", "100 Gbit/s")
	s.edge(1).Xtream = true
	s.carries(11_578)
	s.finds(1, "cdn ok", "33 %", "assumed")
	if got := s.judge(5000).Answer; !strings.Contains(got, "its CDN") {
		t.Error(got)
	}
	s.Channel.LowLatency = true // the first 3,028 stay on the edge
	s.carries(3028 + 2699)
	s.edge(1).CDNs[0].Always = true
	s.carries(11_578)
	s.Channel.LowLatency, s.edge(1).CDNs[0].Always = false, false
	s.q.MPEGTS = new(1.0)
	s.carries(3893) // MPEG-TS adds 6 %

	s.q.MPEGTS = new(0.0)
	s.edge(1).CDNs[0].BytesLeft = new(int64(1000 * 5e6 / 8 * 7200)) // a thousand viewers for the two hours
	s.carries(5140)
	s.finds(5000, "cdn note", "monthly limit if 1,000 viewers stay")

	f := func(c api.EdgeCDN, want string) {
		t.Helper()
		s.edge(1).CDNs = []api.EdgeCDN{c}
		s.carries(4140)
		s.finds(1, "cdn note", "main is not counted", want)
	}
	f(api.EdgeCDN{Name: "main"}, "its check: e1")
	f(api.EdgeCDN{Name: "main", Ready: true, Regional: true}, "some countries")
	f(api.EdgeCDN{Name: "main", Ready: true, NoHTTPS: true}, "only HTTP")
	f(api.EdgeCDN{Name: "main", Ready: true, BytesLeft: new(int64(0))}, "reached its monthly limit")
}

func TestAViewerTakesTheBestRenditionThatIsAllowed(t *testing.T) {
	s := newService(t, "")
	s.Channel.Renditions = []api.Rendition{
		{Name: "360p", Codecs: "avc1.4d401e", Average: 900e3}, // a schedule states no height
		{Name: "hd", Codecs: "avc1.640028", Height: 1080, Average: 4900e3},
		{Name: "720p", Codecs: "avc1.64001f", Height: 720, Average: 2400e3},
		{Name: "uhd", Codecs: "hvc1.2.4.L153", Height: 2160, Average: 15e6, Dead: true},
		{Name: "en", Codecs: "mp4a.40.2", Bandwidth: 100e3},
		{Name: "text", Codecs: "wvtt", Average: 1e3},
	}
	s.carries(3220)
	s.finds(6000, "quality note", "6,440 at 720p", "weir settings set quality.caps=final:720p")
	s.finds(16_000, "quality note", "6,440 at 720p, 16,100 at 360p", "final:360p")
	s.edge(1).Caps = map[string]int{"news": 480}
	s.finds(6000, "quality note", "beside the other caps")
	s.edge(1).Caps["final"] = 720
	s.carries(6440)
	s.q.BitRate = 10e6
	s.carries(1610)

	newService(t, "").finds(5000, "quality note", "no lower rendition")
}

// Days before the match there is no feed, so the answer says what it assumes, and is no if it would have to guess.
func TestBitRatesBeforeTheFeed(t *testing.T) {
	before := func(settings api.Settings, inputs ...api.Input) *service {
		s := newService(t, "")
		s.Channel.Status, s.Channel.Renditions = api.Waiting, nil
		s.Channel.Encoder.Inputs = inputs
		s.Definition = api.Definition{Settings: settings, Defaults: api.Settings{"ladder": []any{"copy"}, "codec": "h264"}}
		return s
	}
	f := func(s *service, want int64) {
		t.Helper()
		if h := s.judge(1); h.BitRate != want || !h.Carries {
			t.Errorf("want %d bit/s: %+v", want, h)
		}
		s.finds(1, "bit-rate note", "not on air", "--bitrate")
	}
	feed := api.Input{Input: "publish", State: "ready", Rate: 8e6}
	f(before(api.Settings{"ladder": "720p"}), 4_428_000)
	f(before(api.Settings{"ladder": []any{"480p", "1080p: 6Mbit/s"}}, feed), 6_128_000)
	f(before(api.Settings{"ladder": "720p"}, feed), 8_128_000)
	f(before(api.Settings{"ladder": "720p"}, api.Input{Input: "publish", State: "ready", Rate: 20e6}), 4_428_000) // too much to copy
	f(before(nil, feed), 8_128_000)

	s := before(api.Settings{"ladder": "720p"}) // its top may be a copy of the feed
	s.finds(1480, "bit-rate note", "up to 10.9 Mbit/s", "1,480 viewers")
	if !s.judge(1480).Carries {
		t.Error("no, although the highest rate fits")
	}
	s.answers(1481, "No, not for certain: the feed's bit rate is not known yet. The service can carry 3,635 viewers of final at 4.4 Mbit/s, and you expect 1,481.")
	s.Channel.Renditions = []api.Rendition{{Name: "90p", Codecs: "avc1.42c00b", Height: 90, Average: 1e5}} // of an earlier test
	f(s, 4_428_000)
	before(api.Settings{"ladder": []any{"720p"}}).carries(4674)

	s = before(nil)
	s.answers(1000, "No, not for certain: the feed's bit rate is not known yet. The service can carry 3,220 viewers of final at 5 Mbit/s, and you expect 1,000.")
	s.finds(1, "bit-rate unknown", "--bitrate")
	s.q.BitRate = 5e6
	s.carries(3220)

	s = newService(t, "")
	s.Channel.Encoder.Input = "slate"
	s.finds(1, "bit-rate unknown")
}

func TestAChannelThatCannotPlayIsANo(t *testing.T) {
	s := newService(t, "")
	s.Channel.Status = api.Stopped
	s.answers(1, "No: the service has room for 4,140 viewers of final at 5 Mbit/s, but the channel is stopped.")
	s.Channel.Status = api.Failing
	s.finds(1, "channel note")
	s.Now = kickOff.Add(time.Minute)
	s.finds(1, "channel problem", "publishes nothing")
	s.Channel.Status = api.Waiting // its encoder has never pushed
	s.finds(1, "channel problem", "publishes nothing")
	s.Channel.Status, s.Channel.Encoder.Event = api.Failing, nil
	s.finds(1, "channel problem", "publishes nothing")
	s.Channel.Status, s.Channel.Problems = api.Live, []string{"The encoder or its input is too slow."}
	s.finds(1, "channel note", "1 problem")
	s.Channel, s.ChannelError = nil, "connection refused"
	s.q.BitRate = 5e6
	s.finds(1, "channel problem", "connection refused")
}

func TestAnOriginWithoutASpareIsNamed(t *testing.T) {
	s := newService(t, "")
	s.finds(1, "origin note", "no spare", "weir invite origin")
	s.Peer = &api.PeerStatus{State: "catching_up"}
	s.finds(1, "origin note", "no spare now", "catching up")
	s.Peer.State = "in_sync"
	s.finds(1, "origin ok")

	s.Fleet = []api.FleetNode{
		{Name: "o1", State: "alive", Origin: true, Pair: "main"}, {Name: "o2", State: "alive", Origin: true, Pair: "main"},
		{Name: "o3", State: "alive", Origin: true}, {Name: "gpu", State: "alive", Capacity: 400, Load: 112},
	}
	s.finds(1, "origin unknown", "not placed")
	s.Channel.Placement = &api.Placement{Origin: "o3"} // the pair of the origin that was asked is no spare for it
	s.finds(1, "origin note", "at o3", "weir channel set final pair=true")
	s.Channel.Placement = &api.Placement{Origin: "main", Encoder: "gpu", Cost: 112}
	s.finds(1, "origin ok", "pair main")
	s.finds(1, "origin note", "only gpu encodes", "No other node has room")
	s.Fleet[1].State, s.Fleet[2].Trouble = "dead", "cannot be reached"
	s.finds(1, "origin note", "main has no spare")
}

func TestAnInputWithoutASpareIsNamed(t *testing.T) {
	s := newService(t, "")
	e := s.Channel.Encoder
	e.Inputs = append(e.Inputs, api.Input{Input: "slate", State: "ready"})
	s.finds(1, "input note", "no spare")
	e.Inputs[1] = api.Input{Input: "srt://backup.example:9000/lemon", State: "resting"}
	s.finds(1, "input note", "do not deliver now: input 2")
	if text := fmt.Sprint(s.judge(1)); strings.Contains(text, "lemon") {
		t.Errorf("the answer has an input's path: %s", text)
	}
	e.Inputs[1].State = "ready"
	s.finds(1, "input ok")

	s.Channel.Encoder, s.Channel.Role = nil, api.Leader
	s.Channel.Failover = &api.Failover{Encoders: []api.Push{{Name: "a", Health: api.Healthy}, {Name: "b", Health: "stalled"}}}
	s.finds(1, "input note", "no spare")
	s.Channel.Failover.Encoders[1].Health = api.Healthy
	s.finds(1, "input note", "one origin of the pair")
	s.Channel.Failover.Encoders[1].Remote = true
	s.finds(1, "input ok")
}

// A certificate that is good today, and expires at half time, is found days before.
func TestCertificatesAreJudgedByTheEndOfTheEvent(t *testing.T) {
	f := func(expires time.Time, ordered bool, problem, head, want string) {
		t.Helper()
		s := newService(t, "", "")
		s.edge(2).Certificates = []api.EdgeCertificate{{Name: "tv.example.com", Expires: expires, Ordered: ordered}}
		s.edge(2).TLSProblem, s.edge(2).NoCertificate = problem, strings.Contains(problem, "no certificate")
		s.finds(1, head, want)
	}
	halfTime, later := kickOff.Add(time.Hour), fullTime.AddDate(0, 1, 0)
	f(halfTime, false, "", "certificates problem", "then refuse e2")
	f(fullTime.Add(time.Hour), false, "", "certificates note", "less than a day")
	f(later, false, "", "certificates ok", "2030-05-25 21:00 UTC")
	f(halfTime, true, "", "certificates note", "by itself")
	f(halfTime, true, "tls.acme: it is not renewed yet", "certificates problem", "cannot renew")
	f(later, true, "tls.acme: it is not renewed yet", "certificates note", "trouble")
	f(later, true, "tls.acme: www.example.com has no certificate yet", "certificates problem", "www.example.com")
	f(noon.Add(-time.Hour), true, "", "certificates problem", "expired on")
	newService(t, "").finds(1, "certificates unknown", "proxy")
}

func TestTheLastBackupIsNamed(t *testing.T) {
	f := func(snapshots *api.Snapshots, err error, head, want string) {
		t.Helper()
		s := newService(t, "")
		s.Snapshots, s.SnapshotsError = snapshots, err
		s.finds(1, head, want)
	}
	recent, old := noon.Add(-time.Hour), noon.AddDate(0, 0, -3)
	made := func(at, away time.Time) *api.Snapshots {
		return &api.Snapshots{Snapshots: []api.Snapshot{{Made: at}}, Away: away}
	}
	f(made(recent, recent), nil, "backup ok", "2030-05-20 11:00 UTC")
	f(made(recent, time.Time{}), nil, "backup note", "none has left the machine")
	f(made(recent, old), nil, "backup note", "2030-05-17")
	f(made(old, old), nil, "backup note", "weir snapshots make")
	f(&api.Snapshots{}, nil, "backup note", "no snapshot yet")
	f(nil, &api.Error{Reason: "no_store"}, "backup note", "store.dir")
	f(nil, &api.Error{Reason: "origins", Text: "no response"}, "backup unknown", "no response")
}
