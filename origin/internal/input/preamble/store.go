// Package preamble keeps what encoders push only once, when they start: init segments and the multivariant
// playlist.
//
// An origin that restarts needs them to use an encoder that kept running. So a channel's log records them, and
// each origin of a pair keeps those of the other.
package preamble

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"strconv"
	"sync"
	"sync/atomic"

	"weir/internal/transport/web"
	"weir/origin/internal/channel/multivariant"
)

// A Preamble is what one encoder has pushed once. It never changes.
type Preamble struct {
	Inits     map[string][]byte       `json:"inits,omitempty"` // by the path that they were pushed to
	Announced *multivariant.Announced `json:"announced,omitempty"`
	// Version is higher than that of any other preamble of the encoder that its origin knew of.
	Version uint64 `json:"version,omitempty"`
}

// Channel has the preambles of a channel's encoders, by name. It never changes.
type Channel map[string]Preamble

const (
	// MaxBytes bounds the init segments of one encoder together; usual ones have a kilobyte each.
	MaxBytes = 64 << 10
	// MaxEncoders is how many encoders may push one channel to one origin.
	MaxEncoders = 8
	maxDump     = 256 << 20
)

// A Store has the preambles of all channels. It is a collection that origins share.
type Store struct {
	maxChannels int
	revision    atomic.Uint64 // counts all changes
	digest      atomic.Uint64 // counts those that the peer is to pull

	mu   sync.Mutex
	sets sets
}

// sets are the preambles of both origins, by channel.
type sets struct {
	Own   map[string]Channel `json:"own"`
	Peers map[string]Channel `json:"peers"`
}

// NewStore returns an empty store for an origin with so many channels at most.
func NewStore(maxChannels int) *Store {
	return &Store{maxChannels: maxChannels, sets: sets{map[string]Channel{}, map[string]Channel{}}}
}

// Put notes an encoder's preamble, and returns all of the channel. It gives the preamble a version unless it has one.
func (s *Store) Put(channel, encoder string, p Preamble) Channel {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.digest.Add(1)
	if known := s.newest(channel, encoder); p.Version == 0 {
		p.Version = known.Version
		if !reflect.DeepEqual(p, known) {
			p.Version++
		}
	}
	s.sets.Own[channel] = s.sets.Own[channel].with(encoder, p)
	return s.sets.Own[channel]
}

// with returns a copy that has p too, in the place of any other if there are too many.
func (c Channel) with(encoder string, p Preamble) Channel {
	next := Channel{encoder: p}
	for name, old := range c {
		if name != encoder && len(next) < MaxEncoders {
			next[name] = old
		}
	}
	return next
}

// Get returns the preamble of an encoder. One with a name is the same encoder at both origins, and may have
// restarted while this one was away; the unnamed ones of two origins may be two.
func (s *Store) Get(channel, encoder string) Preamble {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.newest(channel, encoder)
}

func (s *Store) newest(channel, encoder string) Preamble {
	own := s.sets.Own[channel][encoder]
	if theirs := s.sets.Peers[channel][encoder]; encoder != "" && theirs.Version > own.Version {
		return theirs
	}
	return own
}

// Forget forgets a channel.
func (s *Store) Forget(channel string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.sets.Own, channel)
	delete(s.sets.Peers, channel)
}

// Revision changes when a pull may have changed what Get returns.
func (s *Store) Revision() uint64 { return s.revision.Load() }

// Name names the collection.
func (s *Store) Name() string { return "init segments" }

// Digest changes when an encoder of this origin has pushed another preamble.
func (s *Store) Digest() string { return strconv.FormatUint(s.digest.Load(), 10) }

// Serve responds to the other origin's Pull.
func (s *Store) Serve(context.Context, *web.Request) (*web.Response, error) {
	s.mu.Lock()
	all := sets{maps.Clone(s.sets.Own), maps.Clone(s.sets.Peers)}
	s.mu.Unlock()
	text, err := json.Marshal(all)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json"), nil
}

// Pull keeps the other origin's preambles for it, and takes back those of this origin that a restart has lost.
func (s *Store) Pull(ctx context.Context, peer web.Handler) error {
	resp, err := peer.Serve(ctx, &web.Request{Method: http.MethodGet, Path: "/all"})
	if err != nil {
		return err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return fmt.Errorf("status %d", resp.Status)
	}
	text, err := web.ReadAll(ctx, resp.Body, maxDump)
	if err != nil {
		return err
	}
	var theirs sets
	if err := json.Unmarshal(text, &theirs); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.merge(s.sets.Peers, theirs.Own, true)
	if s.merge(s.sets.Own, theirs.Peers, false) {
		s.digest.Add(1)
	}
	s.revision.Add(1)
	return nil
}

// merge adds from to into, and reports whether it added anything. Without replace, what into has stays.
func (s *Store) merge(into, from map[string]Channel, replace bool) (added bool) {
	for channel, encoders := range from {
		if into[channel] == nil && len(into) >= s.maxChannels {
			continue
		}
		for name, p := range encoders {
			if _, has := into[channel][name]; replace || !has && len(into[channel]) < MaxEncoders {
				into[channel], added = into[channel].with(name, p), true
			}
		}
	}
	return added
}
