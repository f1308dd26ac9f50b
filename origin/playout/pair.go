package playout

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/problem"
	"weir/internal/transport/web"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/response"
)

const (
	sharedName  = "schedules"
	statesPath  = "/notes"
	journalPath = "/journal/"
	maxStates   = 4 << 20
	peerTimeout = 5 * time.Second // at most, for one response of the other origin
	// reloadGap is for how long configs may differ without a warning: operators reload one origin after the other.
	reloadGap = time.Minute
)

// A channelState is what an origin sends to the other one of its pair about a channel.
type channelState struct {
	Settings settings  `json:"settings"`
	Unread   bool      `json:"unread,omitempty"` // the origin has not read its journal yet
	Aired    bool      `json:"aired,omitempty"`  // it has a history, which the next fields describe
	Newest   numbering `json:"newest"`
	Born     int64     `json:"born,omitempty"`
	Until    int64     `json:"until,omitempty"`  // as in a [past]; never, once the origin airs the channel
	Listed   bool      `json:"listed,omitempty"` // players may know its numbers
	// Programmes is the digest of the programmes that it has for its schedule; "": its history needs others too.
	Programmes string `json:"programmes,omitempty"`
}

// settings are what the configs of a pair should agree on.
type settings struct {
	Schedule  string        `json:"schedule"` // a digest
	Zone      string        `json:"zone"`
	Segment   time.Duration `json:"segment"`
	Window    time.Duration `json:"window"`
	Retention time.Duration `json:"retention"`
	DVR       time.Duration `json:"dvr"`
}

func settingsOf(c *Channel) *settings {
	return &settings{digest(c.Schedule), c.Zone, c.Segment, c.Window, c.Retention, c.DVR}
}

// differences returns the config keys that have other values at the other origin.
func (s *settings) differences(peer settings) string {
	var keys []string
	if s.Schedule != peer.Schedule {
		keys = append(keys, "schedule")
	}
	add := func(key string, here, there any) {
		if here != there {
			keys = append(keys, fmt.Sprintf("%s (%.80q here, %.80q there)", key, here, there))
		}
	}
	add("time_zone", s.Zone, peer.Zone)
	add("segment_duration", s.Segment, peer.Segment)
	add("window", s.Window, peer.Window)
	add("retention", s.Retention, peer.Retention)
	add("dvr", s.DVR, peer.DVR)
	return strings.Join(keys, ", ")
}

// A peerState is what the other origin has sent last. It never changes.
type peerState struct {
	states  map[string]channelState // by channel
	handler web.Handler             // nil: the other origin has not responded yet
}

// mismatches are the channels whose configs differ between the origins.
type mismatches struct {
	mu       sync.Mutex // guards the rest
	compared time.Time
	channels map[string]mismatch
}

type mismatch struct {
	since  time.Time
	warned string
}

// Shared is the scheduled channels as a collection of a pair: the origins compare their configs and discontinuity
// numbers, and each takes what the other has aired without it.
type Shared struct{ p *Playout }

// Shared returns what to add to origin.Peer.Shared.
func (p *Playout) Shared() Shared { return Shared{p} }

// Name returns the name of the collection.
func (Shared) Name() string { return sharedName }

func (s Shared) states() map[string]channelState {
	all := map[string]channelState{}
	for name, c := range *s.p.channels.Load() {
		a := channelState{Settings: *c.settings.Load(), Listed: c.listed.Load(), Programmes: *c.programmes.Load()}
		own := c.known()
		a.Unread = own == nil
		if own != nil && own.history != nil {
			a.Aired, a.Newest, a.Born, a.Until = true, own.numbering(), own.firstListed, own.until
		}
		all[name] = a
	}
	return all
}

// Digest changes whenever there is something new for the other origin to pull.
func (s Shared) Digest() string { return digest(s.states()) }

// Serve responds to the other origin.
func (s Shared) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	var body any
	if req.Path == statesPath {
		body = s.states()
	} else if c := s.p.channel(strings.TrimPrefix(req.Path, journalPath)); c != nil {
		if own := c.known(); own != nil && own.history != nil {
			body = c.journalOf(own.history)
		}
	}
	if body == nil {
		return nil, response.Errorf(http.StatusConflict, "no_history", "no scheduled channel has a history at %s", response.Quote(req.Path))
	}
	text, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text)), nil
}

// Pull reads what the other origin sends of its channels. Each channel then requests the history if it needs that.
func (s Shared) Pull(ctx context.Context, peer web.Handler) error {
	h, err := readStates(ctx, peer)
	if err != nil {
		return err
	}
	s.p.peer.Store(h)
	for _, c := range *s.p.channels.Load() {
		c.wake()
	}
	return nil
}

// readStates requests the states of another origin's channels.
func readStates(ctx context.Context, peer web.Handler) (*peerState, error) {
	h := &peerState{handler: peer}
	if err := h.request(ctx, statesPath, maxStates, &h.states); err != nil {
		return nil, err
	}
	for name, a := range h.states {
		if !paths.ValidChannel(name) || !counts(a.Born, a.Newest.From, max(a.Newest.Offset, -a.Newest.Offset)) {
			return nil, fmt.Errorf("the other origin's account of channel %s is %w", response.Quote(name), errDamaged)
		}
	}
	return h, nil
}

func (h *peerState) request(ctx context.Context, path string, limit int64, into any) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	text, err := requestAll(ctx, h.handler, path, limit)
	if err != nil {
		return readError(path, err)
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("the other origin's %s is %w: %w", path, errDamaged, err)
	}
	return nil
}

// Lacks reports whether a channel has yet to take something from the other origin, and why that fails.
func (s Shared) Lacks() (lacks bool, err error) {
	for name, c := range *s.p.channels.Load() {
		if !c.started.Load() {
			return true, nil
		}
		if !c.lacksPast(s.p.peer.Load()) {
			continue
		}
		why := c.untaken.Load()
		if why == nil {
			return true, nil
		}
		lacks, err = true, fmt.Errorf("channel %s: %w", name, *why)
	}
	return lacks, err
}

// Warnings returns, and logs once, how the configs have differed for a minute. It counts only time in which it is
// called often, which is while the other origin responds.
func (s Shared) Warnings() (all problem.List) {
	found, now, m := s.compare(), time.Now(), &s.p.mismatches
	var news []string
	m.mu.Lock()
	next := make(map[string]mismatch, len(found))
	for _, name := range slices.Sorted(maps.Keys(found)) {
		is, ok := m.channels[name]
		if !ok || is.warned == "" && now.Sub(m.compared) > reloadGap/4 {
			is.since = now
		}
		if now.Sub(is.since) >= reloadGap {
			if is.warned != found[name] {
				news = append(news, name)
			}
			is.warned = found[name]
			all = append(all, problem.New(problem.PeerScheduleDiffers, name,
				"scheduled channel "+name+" has another config on the other origin, and each origin airs its own: "+found[name]))
		}
		next[name] = is
	}
	m.channels, m.compared = next, now
	m.mu.Unlock()
	for _, name := range news {
		s.p.opts.Log.Warn("the other origin has another config for a scheduled channel: each origin airs its own", "channel", name, "keys", found[name])
	}
	return all
}

// compare returns the keys that differ, by channel.
func (s Shared) compare() map[string]string {
	h, own, found := s.p.peer.Load(), *s.p.channels.Load(), map[string]string{}
	if h.handler == nil {
		return nil
	}
	for name := range h.states {
		if own[name] == nil {
			found[name] = "schedule (none here)"
		}
	}
	for name, c := range own {
		if theirs, ok := h.states[name]; !ok {
			found[name] = "schedule (none there)"
		} else if keys := c.settings.Load().differences(theirs.Settings); keys != "" {
			found[name] = keys
		}
	}
	return found
}

// paired reports whether the origin is one of a pair now.
func (o *Options) paired() bool { return o.Pair != nil && (o.Alone == nil || !o.Alone()) }
