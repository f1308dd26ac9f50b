package audience

import (
	"cmp"
	"maps"
	"math"
	"math/bits"
	"slices"
	"time"

	"weir/edge/internal/cmcd"
)

// Count goes through all sessions, forgets those that have ended, and brings the metrics and [Counter.Snapshot] up
// to date.
func (c *Counter) Count() *Snapshot {
	c.counting.Lock()
	defer c.counting.Unlock()
	return c.count(time.Now(), false)
}

// count also adds all sessions to the history, if the minute has ended or the edge is stopping.
func (c *Counter) count(at time.Time, stopping bool) *Snapshot {
	c.followTurns()
	n := count{at: at, now: at.Sub(c.began), unsettled: &c.unsettled, playbacks: &c.playbacks, channels: make(map[*channel]*channelCount),
		networks: make(map[site]*Network), addresses: make(map[site]bool, c.addresses), cdns: c.beginCDNCounts()}
	n.tallies, n.playing, n.pauses = c.tallies, c.playing, c.pauses
	n.stopping, n.settles, n.isLarge = stopping, stopping || minuteOf(at) != c.tallies.minute, c.viewers*c.opts.Edges() > manyViewers
	for _, ch := range c.channels.all(at) {
		n.channels[ch] = &channelCount{groups: make(map[groupKey]uint16), Channel: Channel{Name: ch.name, Since: ch.since, Shift: max(ch.lastShift, 1) - 1}}
	}
	for i := range c.shards {
		n.addShard(&c.shards[i])
		n.addItems()
	}
	if n.settles || n.now-c.swept >= sweepEvery {
		n.sweep(&c.entries)
		n.sweep(&c.refusals)
		n.endPauses()
		c.swept = n.now
	}
	c.addresses, c.viewers = len(n.addresses), 0
	c.playbacks.expect(n.subscribers * c.opts.Edges()) // the others have about as many
	s := &Snapshot{Edge: c.opts.Edge, At: at, Networks: n.largestNetworks(), Errors: c.errors.latest()}
	for ch, counted := range n.channels {
		counted.finish(ch, at)
		c.viewers += counted.Viewers
		if n.settles && counted.Bytes != ch.booked {
			c.tallies.addBytes(ch.name, counted.Bytes-ch.booked)
			ch.booked = counted.Bytes
		}
		if counted.Viewers > 0 || counted.Bytes > 0 {
			s.Channels = append(s.Channels, counted.Channel)
		}
	}
	if n.settles {
		c.tallies.begin(at)
	}
	s.addCDNs(n.cdns)
	slices.SortFunc(s.Channels, func(a, b Channel) int { return cmp.Compare(a.Name, b.Name) })
	c.latest.Store(s)
	return s
}

// A count is a snapshot in the making.
type count struct {
	at        time.Time
	now       time.Duration
	unsettled *unsettled
	playbacks *playbacks
	channels  map[*channel]*channelCount
	networks  map[site]*Network
	addresses map[site]bool // of players that report: whether one of them stalls
	cdns      map[*cdnMeter]*cdnCount

	subscribers int // of the viewers

	tallies  *tallies
	playing  map[uint64]playing
	pauses   map[uint64]pause
	items    []item // for the tallies, which take too long for the mutex of a shard
	settles  bool   // the minute of the tallies ends
	stopping bool
	isLarge  bool // the audience is: see [manyViewers]
}

func (n *count) addItems() {
	for i := range n.items {
		n.tallies.add(&n.items[i])
	}
	n.items = n.items[:0]
}

type channelCount struct {
	Channel
	groups map[groupKey]uint16
}

type groupKey struct {
	rendition string
	country   [2]byte
	rehearses bool
}

func (n *count) addShard(sh *shard) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	n.items, sh.items = append(n.items, sh.items...), nil
	sh.keep(func(s *session) bool {
		s.cdn.settle(n.at, n.stopping)
		s.estimateTail(n.now, n.stopping)
		s.channel.recently += s.watched - s.billed
		if !s.rehearses {
			s.channel.watched += s.watched - s.billed
		}
		s.billed = s.watched
		stuck := s.watches && s.player.inStall // it may make no requests, and tell the length later
		switch ch := n.channels[s.channel]; {
		case n.now-s.lastSeen > Window && !stuck, n.now-s.lastSeen > cmcd.MaxWait:
			n.unsettled.set(s, false)
			n.playbacks.report(s, n.now, true)
			n.book(s, true)
			if n.playing[s.ledger.device].session == s.id {
				delete(n.playing, s.ledger.device)
			}
			return false
		case ch == nil || !s.watches || s.hasLeft(): // nil: the channel began during the count
		case n.now-s.last <= Window:
			ch.add(s, n.now)
			n.subscribers += one(s.subscribes)
			n.addPlayer(ch, s)
			if s.offloaded {
				n.addToCDN(s)
			}
		case stuck && s.player.stalling(n.now):
			n.addPlayer(ch, s)
		}
		n.playbacks.report(s, n.now, false)
		if n.settles {
			n.book(s, false)
		}
		return true
	})
}

func (c *channelCount) add(s *session, now time.Duration) {
	key := groupKey{s.rendition, s.country, s.rehearses}
	group, ok := c.groups[key]
	if !ok && len(c.Groups) == math.MaxUint16 {
		group = 0 // no database has so many countries
	} else if !ok {
		group = uint16(len(c.Groups))
		c.groups[key] = group
		c.Groups = append(c.Groups, Group{Rendition: s.rendition, Country: countryName(s.country)})
		if s.rehearses {
			c.rehearsals = append(c.rehearsals, group)
		}
	}
	c.Viewers++
	c.Groups[group].Viewers++
	if bits.LeadingZeros64(s.id) >= int(c.Shift) {
		c.Samples = append(c.Samples, Sample{s.id, group, uint16(max(now-s.last-s.tail.length, 0).Milliseconds())})
	}
}

func (n *count) addPlayer(ch *channelCount, s *session) {
	if !s.reports {
		return
	}
	p := &s.player
	stalling := p.stalling(n.now)
	q := Quality{1, one(stalling), s.watched, p.stalls, p.stalled, p.errors, one(p.firstFrame > 0), one(p.firstFrame > slowStart),
		p.firstFrame, one(p.bitrate > 0), p.bitrate, one(p.latency > 0), p.latency}
	ch.Quality.Add(q)
	network := n.networks[s.site.network()]
	if network == nil {
		network = &Network{Prefix: NetworkOf(s.site.addr())}
		n.networks[s.site.network()] = network
	}
	network.Quality.Add(q)
	stalled, known := n.addresses[s.site]
	if !known || stalling {
		n.addresses[s.site] = stalling
	}
	network.Addresses += one(!known)
	network.StallingAddresses += one(stalling && !stalled)
}

// one returns 1 if yes, else 0.
func one(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

func (n *count) largestNetworks() []Network {
	all := slices.SortedFunc(maps.Values(n.networks), func(a, b *Network) int {
		return cmp.Or(cmp.Compare(b.Addresses, a.Addresses), a.Prefix.Compare(b.Prefix))
	})
	var list []Network
	for _, network := range all[:min(len(all), MaxNetworks)] {
		list = append(list, *network)
	}
	return list
}

// finish passes the numbers on to the channel and its metrics.
func (c *channelCount) finish(ch *channel, at time.Time) {
	c.thinTo(maxSamples)
	c.Bytes, c.Watched = ch.bytes.Load(), ch.watched
	sent := ch.allBytes()
	if c.Viewers > 0 || sent != ch.counted {
		ch.active = at
	}
	ch.metrics.update(&c.Channel, sent-ch.counted, ch.recently)
	ch.counted, ch.recently, ch.lastShift = sent, 0, c.Shift
}
