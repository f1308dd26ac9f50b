package audience

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// cdnPrefix begins the name under which a CDN stands among the channels of a [Snapshot]. So the edges merge its viewers and
// keep its days as they do a channel's. Its viewers are in their own channels too, and its bytes are not.
const cdnPrefix = "(cdn) "

// AutoscaledEdges stands for a CDN's name where those send the segments. It is among the CDNs of a [Snapshot], and never
// among its channels: those edges count their own bytes, and nobody bills them.
const AutoscaledEdges = "(edges)"

// CDNOf returns the CDN that the name of a channel stands for; "": it is a real channel.
func CDNOf(channel string) string {
	name, _ := strings.CutPrefix(channel, cdnPrefix)
	if name == channel {
		return ""
	}
	return name
}

const (
	// loadErrorMemory is for how long a player counts as failing to load from its CDN.
	loadErrorMemory = 15 * time.Second
	// lateErrors is for how long a player that has changed its CDN may still report the former one.
	lateErrors = 20 * time.Second
)

// A CDN is the viewers of one edge who get their segments from a CDN.
type CDN struct {
	Name    string
	Viewers int
	Bytes   int64 // since the edge started, by the sizes of the segments that it has handed out

	// Reporting is from how many addresses players post events, and Failing from how many they cannot load segments.
	Reporting, Failing int
}

// A cdnMeter adds up what one CDN has sent.
type cdnMeter struct {
	name           string
	since          time.Time
	bytes, watched atomic.Int64
	lastShift      uint8 // of Count
}

// cdnMeters are all that have had viewers. Only operators name CDNs, so they are few.
type cdnMeters struct{ byName sync.Map }

func (m *cdnMeters) of(name string, now time.Time) *cdnMeter {
	found, ok := m.byName.Load(name)
	if !ok {
		found, _ = m.byName.LoadOrStore(name, &cdnMeter{name: name, since: now})
	}
	return found.(*cdnMeter)
}

// An offload is what a session has of its CDN.
type offload struct {
	meter     *cdnMeter
	bytes     int64         // what that has sent to the session so far
	tab       *tab          // nil: nothing was handed out
	trustFrom time.Duration // from when its player's errors are about this CDN
	failedAt  time.Duration // when that last could not load a segment; 0: never
}

// bill adds the time since the session's last segment to its CDN.
func (s *session) bill(now time.Duration) {
	if d := now - s.last; s.watches && !s.rehearses && d > 0 && d <= Window {
		s.cdn.meter.watched.Add(int64(d))
	}
}

// offload notes that a CDN sends the session's segments.
func (c *Counter) offload(s *session, r *Request, now time.Duration) {
	if former := s.cdn.meter; former == nil || former.name != r.CDN {
		s.cdn.meter, s.cdn.bytes, s.cdn.failedAt = c.cdns.of(r.CDN, r.Now), 0, 0
		if former != nil {
			s.cdn.trustFrom = now + lateErrors
		}
	}
	s.offloaded = true
	s.cdn.hand(r)
}

// noteError takes the code of an error that the session's player has reported.
func (s *session) noteError(code string, now time.Duration) {
	if s.offloaded && now >= s.cdn.trustFrom && isLoadError(code) {
		s.cdn.failedAt = now
	}
}

// NoteFailure records that the edge could not get something of a channel. Its players' errors then say nothing about a CDN.
func (c *Counter) NoteFailure(path, suffix string, now time.Time) {
	prefix, _ := split(path)
	c.channels.of(prefix + suffix).failed.Store(int64(now.Sub(c.began)))
}

// isLoadError reports whether a code says that a segment did not load, in hls.js, in the app with Shaka, or in so many words.
// Stalls do not count, since a channel's own would take all viewers off the CDN.
func isLoadError(code string) bool {
	code = strings.ToLower(code)
	return strings.Contains(code, "fragload") || strings.Contains(code, "segment") && strings.Contains(code, "load") ||
		slices.Contains([]string{"shaka 1001", "shaka 1002", "shaka 1003"}, code)
}

// A cdnCount is a CDN's part of a snapshot in the making.
type cdnCount struct {
	channelCount
	addresses map[site]bool // of players that post events: whether one of them fails
}

func (n *count) addToCDN(s *session) {
	c := n.cdns[s.cdn.meter]
	if c == nil { // it has got its first viewer during the count
		return
	}
	c.add(s, n.now)
	isRecent := func(at, memory time.Duration) bool { return at > 0 && n.now-at < memory }
	fails := isRecent(s.cdn.failedAt, loadErrorMemory) && !isRecent(time.Duration(s.channel.failed.Load()), 2*loadErrorMemory)
	if fails || s.player.byEvents {
		c.addresses[s.site] = c.addresses[s.site] || fails
	}
}

func (c *Counter) beginCDNCounts() map[*cdnMeter]*cdnCount {
	all := map[*cdnMeter]*cdnCount{}
	for _, value := range c.cdns.byName.Range {
		m := value.(*cdnMeter)
		channel := Channel{Name: cdnPrefix + m.name, Since: m.since, Shift: max(m.lastShift, 1) - 1}
		all[m] = &cdnCount{channelCount{channel, map[groupKey]uint16{}}, map[site]bool{}}
	}
	return all
}

// addCDNs adds the counts to a snapshot.
func (s *Snapshot) addCDNs(counts map[*cdnMeter]*cdnCount) {
	for m, c := range counts {
		c.thinTo(maxSamples)
		m.lastShift = c.Shift
		c.Bytes, c.Watched = m.bytes.Load(), time.Duration(m.watched.Load())
		summary := CDN{Name: m.name, Viewers: c.Viewers, Bytes: c.Bytes, Reporting: len(c.addresses)}
		for _, fails := range c.addresses {
			summary.Failing += one(fails)
		}
		s.CDNs = append(s.CDNs, summary)
		if m.name != AutoscaledEdges {
			s.Channels = append(s.Channels, c.Channel)
		}
	}
}
