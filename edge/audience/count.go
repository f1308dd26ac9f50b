package audience

import (
	"cmp"
	"maps"
	"math"
	"math/bits"
	"slices"
	"strings"
	"time"

	"weir/edge/internal/cmcd"
)

// Count goes through all sessions, forgets those that have ended, and brings the metrics and [Counter.Snapshot] up
// to date.
func (c *Counter) Count() *Snapshot {
	c.counting.Lock()
	defer c.counting.Unlock()
	at := time.Now()
	n := count{now: at.Sub(c.began), unsettled: &c.unsettled, playbacks: &c.playbacks, channels: make(map[*channel]*channelCount),
		networks: make(map[site]*Network), addresses: make(map[site]bool, c.addresses), cdns: c.beginCDNCounts()}
	for _, ch := range c.channels.all(at) {
		n.channels[ch] = &channelCount{groups: make(map[groupKey]uint16), Channel: Channel{Name: ch.name, Since: ch.since, Shift: max(ch.lastShift, 1) - 1}}
	}
	for i := range c.shards {
		n.addShard(&c.shards[i])
	}
	c.addresses = len(n.addresses)
	c.playbacks.expect(n.subscribers * c.opts.Edges()) // the others have about as many
	s := &Snapshot{Edge: c.opts.Edge, At: at, Networks: n.largestNetworks(), Errors: c.errors.latest()}
	for ch, counted := range n.channels {
		counted.finish(ch, at, c.tallies)
		if counted.Viewers > 0 || counted.Bytes > 0 {
			s.Channels = append(s.Channels, counted.Channel)
		}
	}
	s.addCDNs(n.cdns)
	slices.SortFunc(s.Channels, func(a, b Channel) int { return cmp.Compare(a.Name, b.Name) })
	c.latest.Store(s)
	return s
}

// A count is a snapshot in the making.
type count struct {
	now       time.Duration
	unsettled *unsettled
	playbacks *playbacks
	channels  map[*channel]*channelCount
	networks  map[site]*Network
	addresses map[site]bool // of players that report: whether one of them stalls
	cdns      map[*cdnMeter]*cdnCount

	subscribers int // of the viewers
}

type channelCount struct {
	Channel
	groups map[groupKey]uint16
}

type groupKey struct {
	rendition string
	country   [2]byte
}

func (n *count) addShard(sh *shard) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.keep(func(s *session) bool {
		s.channel.watched, s.billed = s.channel.watched+s.watched-s.billed, s.watched
		stuck := s.watches && s.player.inStall // it may make no requests, and tell the length later
		switch ch := n.channels[s.channel]; {
		case n.now-s.lastSeen > Window && !stuck, n.now-s.lastSeen > cmcd.MaxWait:
			n.unsettled.set(s, false)
			n.playbacks.report(s, n.now, true)
			return false
		case ch == nil || !s.watches: // nil: the channel began during the count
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
		return true
	})
}

func (c *channelCount) add(s *session, now time.Duration) {
	key := groupKey{s.rendition, s.country}
	group, ok := c.groups[key]
	if !ok && len(c.Groups) == math.MaxUint16 {
		group = 0 // no database has so many countries
	} else if !ok {
		group = uint16(len(c.Groups))
		c.groups[key] = group
		c.Groups = append(c.Groups, Group{Rendition: s.rendition, Country: strings.TrimRight(string(s.country[:]), "\x00")})
	}
	c.Viewers++
	c.Groups[group].Viewers++
	if bits.LeadingZeros64(s.id) >= int(c.Shift) {
		c.Samples = append(c.Samples, Sample{s.id, group, uint16(max(now-s.last, 0).Milliseconds())})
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
func (c *channelCount) finish(ch *channel, at time.Time, t tallies) {
	c.thinTo(maxSamples)
	c.Bytes, c.Watched = ch.bytes.Load(), ch.watched
	if c.Viewers > 0 || c.Bytes != ch.counted {
		ch.active = at
	}
	t.add(ch, &c.Channel, at)
	ch.metrics.update(&c.Channel, c.Bytes-ch.counted, c.Watched-ch.countedTime)
	ch.counted, ch.countedTime, ch.lastShift = c.Bytes, c.Watched, c.Shift
}
