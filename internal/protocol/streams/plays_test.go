package streams

import (
	"bytes"
	"slices"
	"testing"
	"time"
)

// A device plays a title from one second to another.
type device struct {
	title, address, player ID
	from, to               int
	every                  int  // seconds between its requests; 0: 2
	direct                 bool // it starts with a media playlist
	edge                   int  // 1 or 2: it stays with that edge
	noMedia                bool
	endless                bool
	reopens                int  // it requests the multivariant playlist every so many seconds
	disguised              bool // it sends another User-Agent each time
	reconnects             bool // it starts again when it is refused
	retries                bool // it repeats what is refused; other players give up
}

// watching runs devices through two edges in turn, and returns in which seconds each was refused, and the last count.
func watching(t *testing.T, limit int, refuseNewest bool, devices ...device) (refused [][]int, running int) {
	edges, judge := []*Plays{NewPlays(1000, 1), NewPlays(1000, 2)}, NewJudge(1000)
	refused = make([][]int, len(devices))
	held := make([]Play, len(devices))
	last := slices.MaxFunc(devices, func(a, b device) int { return a.to - b.to }).to
	for second := range last {
		now := time.Unix(1e9+int64(second), 0)
		for i, d := range devices {
			every := max(d.every, 2)
			x, edge := Play{Customer: 7, Title: d.title, Address: d.address<<1 | 1, Player: d.player, Limit: limit}, edges[second/every%2]
			if d.address >= 600 {
				x.Address &^= 1
			}
			if d.disguised {
				x.Player = ID(second)
			}
			again := len(refused[i]) > 0 && refused[i][len(refused[i])-1] >= second-every
			opens := second == d.from && !d.direct || d.reopens > 0 && (second-d.from)%d.reopens == 0 || again && d.reconnects
			over := second < d.from || second >= d.to || len(refused[i]) > 0 && !d.retries && !d.reconnects
			if d.edge > 0 {
				edge = edges[d.edge-1]
			} else if d.endless {
				edge = edges[0]
			}
			ended := false
			switch {
			case d.endless:
				if !over && held[i].Response == 0 {
					edge.Endless(&x, false)
					ended = edge.Seen(&x, Opened, now)
					if !ended {
						held[i] = x
						edge.Endless(&held[i], true)
					}
				}
				if held[i].Response != 0 {
					ended = !over && edge.Seen(&held[i], Continued|Media, now)
					if ended || over {
						edge.Release(&held[i], now)
						held[i].Response = 0
					}
				}
			case over || (second-d.from)%every != 0:
			case opens && edge.Seen(&x, Opened, now):
				ended = true
			case d.noMedia:
				ended = edge.Seen(&x, Continued, now)
			default:
				ended = edge.Seen(&x, Continued|Media, now)
			}
			if ended {
				refused[i] = append(refused[i], second)
			}
		}
		now = now.Add(time.Second / 2)
		for _, edge := range edges {
			due := edge.DueOf(now, func(ID) bool { return true })
			notes, err := ParseNotes(AppendNotes(nil, due, now), now)
			if err != nil {
				t.Fatal(err)
			}
			verdicts, err := ParseVerdicts(AppendVerdicts(nil, judge.Count(notes, refuseNewest, now)), len(due))
			if err != nil {
				t.Fatal(err)
			}
			edge.Judged(due, verdicts, now)
		}
	}
	return refused, edges[0].Running(7)
}

func zapping(like device, each int, titles ...ID) (all []device) {
	from := like.from
	for i, title := range titles {
		like.title, like.from, like.to = title, from+i*each, from+(i+1)*each+like.to
		all, like.to = append(all, like), like.to-from-(i+1)*each
	}
	return all
}

func TestStreamsAreCountedAsCustomersUnderstandThem(t *testing.T) {
	tv, later := device{title: 1, to: 90}, device{title: 2, from: 20, to: 90}
	with := func(d device, change func(*device)) device { change(&d); return d }
	endless := func(d *device) { d.endless = true }
	for name, c := range map[string]struct {
		limit   int
		devices []device
		excess  bool // the first device or the last one is too many
		within  int  // seconds after the last one began; 0: 12
	}{
		"two channels at one address with one app": {1, []device{tv, later}, true, 0},
		"two channels within the limit":            {2, []device{tv, later}, false, 0},
		"three channels":                           {2, []device{tv, {title: 3, from: 10, to: 90}, later}, true, 0},
		"no limit":                                 {0, []device{tv, later}, false, 0},
		"long segments":                            {1, []device{{title: 1, to: 90, every: 6}, {title: 2, from: 20, to: 90, every: 6}}, true, 30},
		"one channel at two addresses":             {1, []device{tv, {title: 1, address: 5, from: 20, to: 90}}, true, 0},
		"one channel in two apps":                  {1, []device{tv, {title: 1, player: 5, from: 20, to: 90}}, true, 0},
		"one channel in two endless responses":     {1, []device{with(tv, endless), {title: 1, from: 20, to: 90, endless: true}}, true, 0},
		"endless beside HLS":                       {1, []device{tv, with(later, endless)}, true, 0},
		"players that keep opening":                {1, []device{{title: 1, to: 90, reopens: 2}, {title: 2, from: 1, to: 90, reopens: 2}}, true, 35},
		"a new User-Agent for each request":        {1, []device{{title: 1, to: 200, disguised: true}, {title: 2, from: 20, to: 200, disguised: true}}, true, 25},
		"a player that buffers in bursts":          {1, []device{{title: 1, to: 400}, {title: 2, from: 20, to: 400, every: 25}}, true, 240},
		"IPv4 and IPv6 in turn":                    {1, []device{tv, {title: 1, address: 600, from: 1, to: 90}}, false, 0},
		"playlists under another User-Agent":       {1, []device{tv, {title: 1, player: 5, to: 90, noMedia: true}}, false, 0},
		"zapping":                                  {1, zapping(device{}, 7, 1, 2, 3, 4, 5, 6, 7), false, 0},
		"zapping fast":                             {1, zapping(device{}, 1, 1, 2, 3, 1, 2, 3, 1, 2, 3, 1, 2, 3, 1, 2, 3), false, 0},
		"zapping back and forth":                   {1, zapping(device{}, 8, 1, 2, 1, 2, 1, 2, 1, 2, 1, 2), false, 0},
		"two matches in turn for an hour":          {1, zapping(device{}, 20, slices.Repeat([]ID{1, 2}, 90)...), false, 0},
		"the same while each lingers":              {1, zapping(device{endless: true, to: 3}, 20, slices.Repeat([]ID{1, 2}, 90)...), false, 0},
		"zapping back by media playlists":          {1, zapping(device{direct: true}, 10, 1, 2, 1, 1, 1), false, 0},
		"zapping while the last channel lingers":   {1, zapping(device{endless: true, to: 3}, 8, 1, 2, 1, 2, 3, 4), false, 0},
		"zapping beside another television":        {2, append(zapping(device{from: 10}, 9, 2, 3, 2, 4, 5, 2), tv), false, 0},
		"from the television to the phone":         {1, []device{{title: 1, to: 30}, {title: 1, address: 5, player: 5, from: 30, to: 90}}, false, 0},
		"a channel while a video is paused": {1, []device{{title: 1, to: 20}, {title: 2, player: 5, from: 21, to: 50},
			{title: 1, from: 51, to: 90, direct: true}}, false, 0},
	} {
		for _, refuseNewest := range []bool{false, true} {
			refused, running := watching(t, c.limit, refuseNewest, c.devices...)
			loser, last := 0, len(c.devices)-1
			if refuseNewest {
				loser = last
			}
			for i, seconds := range refused {
				if (len(seconds) > 0) != (c.excess && i == loser) || len(seconds) > 0 && seconds[0] > c.devices[last].from+max(c.within, 12) {
					t.Errorf("%s, refuse-newest %t: device %d is refused at %v", name, refuseNewest, i, seconds)
				}
			}
			if want := map[string]int{"zapping": 1, "no limit": 2, "three channels": 2}[name]; want > 0 && running != want {
				t.Errorf("%s, refuse-newest %t: %d streams are running, want %d", name, refuseNewest, running, want)
			}
		}
	}
}

// Neither stream is the older one, so either may end. The other is never refused.
func TestOneOfTwoStreamsThatStartTogetherGoesOn(t *testing.T) {
	const length = 180
	for name, first := range map[string]device{
		"players that give up":  {every: 2},
		"players that retry":    {every: 2, retries: true},
		"media playlists alone": {every: 2, retries: true, direct: true},
		"long segments":         {every: 6, retries: true},
		"endless responses":     {every: 2, endless: true},
	} {
		first.edge, first.to = 1, length
		for _, other := range []device{{title: 1}, {address: 5}, {player: 5}} {
			second := first
			second.edge, second.title = 2, other.title
			second.address, second.player = other.address, other.player
			for _, refuseNewest := range []bool{false, true} {
				refused, _ := watching(t, 1, refuseNewest, first, second)
				if (len(refused[0]) > 0) == (len(refused[1]) > 0) {
					t.Fatalf("%s, refuse-newest %t, %+v: refused at %v", name, refuseNewest, second, refused)
				}
				ended := slices.Concat(refused...)
				if ended[0] > 6*first.every || first.retries && len(ended) != (length-ended[0])/first.every {
					t.Errorf("%s, refuse-newest %t: the stream ends late, or resumes: refused at %v", name, refuseNewest, ended)
				}
			}
		}
	}
}

func TestARefusedPlayerPlaysOnceThereIsRoom(t *testing.T) {
	for _, c := range []struct {
		endless bool
		until   int
	}{{false, 58}, {true, 42}} {
		refused, _ := watching(t, 1, true, device{title: 1, to: 40, endless: c.endless}, device{title: 2, from: 10, to: 90, retries: true})
		if got := refused[1]; len(refused[0]) > 0 || len(got) < 9 || got[len(got)-1] < 38 || got[len(got)-1] > c.until {
			t.Errorf("endless %t: refused at %v", c.endless, refused)
		}
	}
}

// The viewer whose stream was ended presses play, and has it back. Apps that do so by themselves come to rest.
func TestPlayersThatReconnectDoNotTakeTurnsForEver(t *testing.T) {
	for _, endless := range []bool{false, true} {
		refused, _ := watching(t, 1, false, device{title: 1, to: 120, reconnects: true, endless: endless}, device{title: 2, from: 10, to: 120, reconnects: true, endless: endless})
		late := func(i int) int {
			return len(slices.DeleteFunc(slices.Clone(refused[i]), func(s int) bool { return s < 80 }))
		}
		if len(refused[0]) == 0 || len(refused[1]) == 0 || min(late(0), late(1)) > 0 || max(late(0), late(1)) < 20 {
			t.Errorf("endless %t: refused at %v", endless, refused)
		}
	}
}

// Each opens its channel again before the judge has seen enough of both.
func TestPlayersThatOpenInTurnDoNotPassAsZapping(t *testing.T) {
	for _, every := range []int{2, 4, 6} {
		for _, turn := range []int{18, 24, 36} {
			turn -= turn % every
			refused, _ := watching(t, 1, false, device{title: 1, to: 600, every: every, reopens: turn}, device{title: 2, from: turn / 2, to: 600, every: every, reopens: turn})
			if len(refused[0])+len(refused[1]) != 1 {
				t.Errorf("a request every %d s, and a start every %d s: refused at %v", every, turn, refused)
			}
		}
	}
}

func TestPlaysTakeBoundedMemoryAndAreForgotten(t *testing.T) {
	edge, judge, now := NewPlays(500, 1), NewJudge(1000), time.Unix(1e9, 0)
	all := func(ID) bool { return true }
	for i := range ID(600) {
		edge.Seen(&Play{Customer: 7, Title: i, Limit: 1}, Continued, now)
	}
	due := edge.DueOf(now, all)
	if ended := edge.Judged(due, judge.Count(due, false, now), now); edge.Len() != 500 || judge.Len() != 2+spare || ended != 500-judge.Len() {
		t.Errorf("%d plays at the edge, %d at the judge, %d ended", edge.Len(), judge.Len(), ended)
	}
	now = now.Add(Idle + time.Second)
	judge.Count(edge.DueOf(now, all), false, now)
	if edge.Len()+judge.Len()+len(judge.customers)+edge.Running(7) > 0 {
		t.Errorf("%d and %d plays are left", edge.Len(), judge.Len())
	}
	for i := range edge.shards {
		if n := len(edge.shards[i].players); n > 0 {
			t.Errorf("%d groups are left", n)
		}
	}
}

func FuzzNotes(f *testing.F) {
	now := time.Unix(1e9, 0)
	f.Add(AppendNotes(nil, []Note{{Play{1, 2, 3, 4, 0, 1}, Continued, now, now}, {Play{1, 3, 3, 4, 5, 1}, Opened | Continued, now, now}}, now))
	f.Fuzz(func(t *testing.T, b []byte) {
		notes, err := ParseNotes(b, now)
		if err != nil {
			return
		}
		verdicts := AppendVerdicts(nil, NewJudge(100).Count(notes, len(b)%2 == 0, now))
		if again, err := ParseVerdicts(verdicts, len(notes)); err != nil || !bytes.Equal(AppendVerdicts(nil, again), verdicts) {
			t.Fatalf("verdicts %x: %v", verdicts, err)
		}
	})
}
