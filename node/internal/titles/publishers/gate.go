package publishers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync/atomic"

	"weir/encoder/publish"
	"weir/node/titles/channels"
	"weir/origin"
)

// A Gate authenticates RTMP and SRT publishers, and applies their limits.
type Gate struct {
	Publishers func() []origin.Publisher
	Open       bool // no keys are configured: any local client may publish
	Transcoder *channels.Transcoder

	keys    origin.Keyring
	streams origin.PublishedStreams
}

// Take passes a publisher's stream to the transcoder, within the limits of the publisher.
func (g *Gate) Take(ctx context.Context, p publish.Session, stream io.Reader) error {
	return g.limit(p, stream, func(limited io.Reader) error { return g.Transcoder.Take(ctx, p, limited) })
}

// limit calls read with the stream under its publisher's limits, and returns why the stream ended.
func (g *Gate) limit(p publish.Session, stream io.Reader, read func(io.Reader) error) error {
	all := g.Publishers()
	if len(all) == 0 && g.Open {
		return read(stream)
	}
	i := slices.IndexFunc(all, func(who origin.Publisher) bool { return who.Name == p.Publisher })
	if i < 0 {
		return fmt.Errorf("the key of publisher %s was withdrawn, or removed from ingest.keys_file", p.Publisher)
	}
	who := all[i] // a copy, so that the stream does not keep an old list in memory
	paced, end, err := g.streams.Begin(&who, p.Channel, stream)
	if err != nil {
		return err
	}
	defer end()
	s := &admittedStream{source: stream, paced: paced, gate: g, secret: who.Secret, digest: who.Digest, channel: p.Channel}
	err = read(publish.WithDatagrams(s, stream))
	if failure := s.failure.Load(); err == nil && failure != nil {
		return *failure
	}
	return err
}

// An admittedStream applies reloads to a stream, which may run for days. It follows its publisher's rate, and ends
// when the publisher loses the key or the channel.
type admittedStream struct {
	source, paced  io.Reader
	gate           *Gate
	secret, digest string // one of them is known
	channel        string
	checked        *origin.Publisher     // identifies the list that was checked last, by its first element
	failure        atomic.Pointer[error] // why a Read failed; never io.EOF
}

// Read implements [io.Reader].
func (s *admittedStream) Read(p []byte) (int, error) {
	if all := s.gate.Publishers(); len(all) == 0 || s.checked != &all[0] {
		who, err := s.publisher(all)
		if err != nil {
			return 0, s.fail(err)
		}
		s.checked, s.paced = &all[0], s.gate.streams.Pace(who, s.channel, s.source)
	}
	n, err := s.paced.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		return n, s.fail(err)
	}
	return n, err
}

// publisher returns the publisher that has the stream's key now.
func (s *admittedStream) publisher(all []origin.Publisher) (*origin.Publisher, error) {
	if s.digest != "" {
		if who := s.gate.keys.FindIssued(all, s.digest, s.channel); who != nil {
			return who, nil
		}
		return nil, errors.New("the publisher's key was withdrawn")
	}
	who, _, err := s.gate.keys.FindStream(all, s.secret, s.channel)
	if err != nil {
		return nil, fmt.Errorf("after a reload: %w", err)
	}
	return who, nil
}

func (s *admittedStream) fail(err error) error {
	s.failure.Store(&err)
	return err
}

// Admit implements [publish.Options].
func (g *Gate) Admit(k publish.Key, _ string, _ netip.AddrPort) (publish.Session, error) {
	all := g.Publishers()
	if len(all) == 0 {
		if channel := cmp.Or(k.Channel, k.Secret); g.Open && channel != "" { // without keys the stream key is the channel
			return publish.Session{Channel: channel, Publisher: "anybody"}, nil
		}
		return publish.Session{}, errors.New("publishing is disabled: no publisher key is configured: make a stream key in the page or by weir publisher add, or set ingest.keys_file")
	}
	who, channel, err := g.keys.FindStream(all, k.Secret, k.Channel)
	if err != nil {
		return publish.Session{}, g.Transcoder.Refused(k.Channel, err)
	}
	return publish.Session{Channel: channel, Publisher: who.Name}, nil
}
