package publishers

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

var errUnknown = errors.New("unknown publisher key: it is neither among the stream keys nor in ingest.keys_file")

// FindStream returns the publisher that has the secret, and the channel that it may push to. channel may be empty
// if the publisher has only one.
func (k *Keyring) FindStream(all []Publisher, secret, channel string) (who *Publisher, to string, err error) {
	having := k.Having(all, secret)
	if channel != "" {
		who, may := match(all, having, channel)
		switch {
		case who == nil:
			return nil, "", errUnknown
		case strings.Contains(channel, secret): // channel names appear in logs and URLs
			return nil, "", fmt.Errorf("publisher %s sent its secret as the channel name: put the secret in the stream key only, not in the server URL", who.Name)
		case !may:
			return nil, "", fmt.Errorf("the key of publisher %s is not for channel %s (its patterns in ingest.keys_file)", who.Name, channel)
		}
		return who, channel, nil
	}
	for i := range having {
		who = &all[i]
		if len(who.Channels) == 1 && !strings.Contains(who.Channels[0], "*") {
			return who, who.Channels[0], nil
		}
	}
	if who != nil {
		return nil, "", fmt.Errorf("the key of publisher %s is for several channels: the stream key has to name one, as in CHANNEL?key=SECRET", who.Name)
	}
	return nil, "", errUnknown
}

// Streams applies the limits of publishers to their RTMP and SRT streams. The zero value is ready to use.
type Streams struct {
	accounts Accounts

	mu   sync.Mutex                // guards open
	open map[string]map[string]int // connections, by publisher and channel
}

// Begin admits a stream, and returns it paced as by [Streams.Pace]. The caller calls end when the stream is over.
// Connections to the same channel count once: an encoder reconnects before its old connection has timed out.
func (s *Streams) Begin(who *Publisher, channel string, stream io.Reader) (paced io.Reader, end func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	channels := s.open[who.Name]
	if most := who.Limits.Channels; most > 0 && len(channels) >= most && channels[channel] == 0 {
		return nil, nil, fmt.Errorf("channel %s: publisher %s pushes %d channels already (channels in ingest.keys_file)", channel, who.Name, most)
	}
	if s.open == nil {
		s.open = map[string]map[string]int{}
	}
	if channels == nil {
		channels = map[string]int{}
		s.open[who.Name] = channels
	}
	channels[channel]++
	return s.Pace(who, channel, stream), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		channels[channel]--
		if channels[channel] == 0 {
			delete(channels, channel)
		}
		if len(channels) == 0 {
			delete(s.open, who.Name)
		}
	}, nil
}

// Pace limits a stream to the publisher's rate. Reads fail once the publisher has been above it for 30 s, as its
// uploads do.
func (s *Streams) Pace(who *Publisher, channel string, stream io.Reader) io.Reader {
	u := &Upload{Publisher: who.Name, Limits: who.Limits, Channel: channel, Path: "stream"}
	if pace := s.accounts.Pacer(u); pace != nil {
		return &pacedReader{stream, pace, func() error { return s.accounts.May(u, time.Now()) }}
	}
	return stream
}

// A pacedReader reads no faster than a publisher may push.
type pacedReader struct {
	io.Reader
	pace  func(n int) time.Duration
	check func() error // fails if the publisher has been above its rate for too long
}

// Read implements [io.Reader].
func (r *pacedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	wait := r.pace(n)
	time.Sleep(wait) // a few seconds at most, even at the lowest allowed rate
	if wait > 0 && err == nil {
		err = r.check()
	}
	return n, err
}
