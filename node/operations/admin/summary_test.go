package admin

import (
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/origin/catalog"
)

// An operator is alarmed by a channel that should be on air and is not, and not by one that is off on purpose.
func TestAChannelsStatusAndProblems(t *testing.T) {
	now := time.Now()
	f := func(want string, change func(c *api.Channel, e *api.Encoder)) {
		t.Helper()
		e := &api.Encoder{State: "on_air", Speed: 1, Since: now.Add(-time.Minute), Inputs: []api.Input{{State: "on_air"}, {State: "ready"}}}
		c := api.Channel{State: api.Live, LastPush: now, TargetDuration: api.Seconds(2 * time.Second), Renditions: []api.Rendition{{Name: "720p"}}, Encoder: e}
		change(&c, e)
		c = summarize(c, catalog.Listing{}, now)
		if got := strings.Join(slices.Concat([]string{c.Status}, c.Problems, c.Warnings), " "); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	type channel = api.Channel
	type encoder = api.Encoder
	old := now.Add(-time.Minute)
	f("live", func(*channel, *encoder) {})
	f("stopped", func(_ *channel, e *encoder) { e.State = "stopped" })
	f("stopped", func(c *channel, e *encoder) { c.LastPush, e.State = old, "stopped" })
	f("ended", func(c *channel, e *encoder) { c.LastPush, c.Complete, e.State = old, true, "ended" })
	f("waiting", func(c *channel, e *encoder) { *c, e.State = channel{State: api.Waiting, Encoder: e}, "starting" })
	f("failing It is refused: no room", func(c *channel, _ *encoder) { c.LastPush, c.Refused = old, "no room" })
	f("failing No upload has come for 1m0s.", func(c *channel, e *encoder) { c.LastPush, e.State = old, "starting" })
	f("failing No upload has come for 1m0s.", func(c *channel, _ *encoder) { c.LastPush, c.Encoder = old, nil })
	f("failing The encoder fails: refused", func(c *channel, e *encoder) { c.Renditions, e.State, e.Error = nil, "failing", "refused" })
	f("failing It does not run: no node has gpu.", func(c *channel, _ *encoder) {
		*c = channel{State: api.Waiting, Placement: &api.Placement{Problem: "no node has gpu"}}
	})
	f("live Rendition 720p has stopped.", func(c *channel, _ *encoder) { c.Renditions[0].Dead = true })
	f("live The encoder or its input is too slow: it runs at 0.80 times real time.", func(_ *channel, e *encoder) { e.Speed, e.Renditions = 0.8, []string{"720p"} })
	f("live its input arrives at 0.80 times real time: check the source and its network", func(_ *channel, e *encoder) { e.Speed = 0.8 })
	f("live", func(_ *channel, e *encoder) { e.Speed, e.Since = 0.8, now })
	f("live Input 1 is black. Backup input 2 is on air.", func(_ *channel, e *encoder) { e.Inputs = []api.Input{{Fault: "black"}, {State: "on_air"}} })
	f("live Backup encoder b is on air. No backup encoder is left. Encoder a is stalled.", func(c *channel, e *encoder) {
		e.State = "stopped"
		c.Failover = &api.Failover{OnBackup: true, BackupLost: true, Encoders: []api.Push{
			{Name: "a", Health: "stalled"}, {Name: "a", Remote: true, Health: "stalled"}, {Name: "b", Health: api.Healthy, OnAir: true}}}
	})
}

// A line has the text of its first channel, so it must not stand for channels of which that text is untrue.
func TestChannelsShareALineOnlyForOneCause(t *testing.T) {
	f := func(want int, channels ...api.Channel) {
		t.Helper()
		var groups api.ProblemGroups
		for _, c := range channels {
			c.Status = api.Failing
			c.SetProblems(problemsOf(&c, time.Now()))
			groups.AddChannel(&c)
		}
		if got := groups.List(); len(got) != want {
			t.Errorf("got %v, want %d lines", got, want)
		}
	}
	input := func(url string) api.Channel {
		return api.Channel{Encoder: &api.Encoder{State: api.Failing, Inputs: []api.Input{{Input: url}}}}
	}
	f(1, input("http://a.test/1.ts"), input("http://a.test/2.ts"))
	f(2, input("http://a.test/1.ts"), input("http://b.test/1.ts"))
	f(1, input("udp://239.1.1.1:5000"), input("udp://@239.1.1.2:5000"))
	f(2, input("udp://:5000"), input("/media/a.mp4"))
	output := func(url string) api.Channel {
		return api.Channel{Outputs: []api.Output{{Target: url, State: api.Failing}}}
	}
	f(1, output("rtmp://a.test/live/***"), output("rtmp://a.test/***"))
	f(2, output("rtmp://a.test/live/***"), output("rtmp://b.test/live/***"))
	backup := func(name string) api.Channel {
		return api.Channel{Failover: &api.Failover{OnBackup: true, Encoders: []api.Push{{Name: name, Health: api.Healthy, OnAir: true}}}}
	}
	f(2, backup("b"), backup("c"))
}
