// Package publish accepts the streams that encoders such as OBS, FFmpeg and hardware encoders push by RTMP,
// RTMPS and SRT. All channels share one port for each protocol.
//
// It passes each stream on as MPEG-TS, frame by frame without buffering. It bounds the bytes, memory and time that
// a client may use, most tightly before the client has sent its key. A slow reader applies backpressure to an RTMP
// publisher; packets of an SRT publisher are dropped and counted.
package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
)

// A Session is the connection of an admitted publisher.
type Session struct {
	Channel, Publisher string
	Remote             netip.AddrPort
	Protocol           string // "rtmp", "rtmps" or "srt"
}

// Options of [NewRTMP], [NewRTMPS] and [NewSRT].
type Options struct {
	// Admit decides who may push, before a byte of media is read. It returns the channel and the name of
	// the publisher, or an error, which is logged. The server calls it concurrently, and for each reading of
	// an ambiguous key. It must not wait for anything slow.
	Admit func(k Key, protocol string, remote netip.AddrPort) (Session, error)

	// Take gets the stream of an admitted publisher and returns when it is over, or not wanted any more:
	// then the connection is closed. The stream ends with io.EOF where the publisher ended it, and with
	// another error where it stalled or was cut off. The server logs that error. When Take has returned,
	// pending and later reads fail with net.ErrClosed. The stream of an SRT publisher is a [DatagramCounter].
	Take func(ctx context.Context, s Session, stream io.Reader) error

	MaxConns         int           // concurrent connections, including up to 200 in the handshake; 0: 200
	HandshakeTimeout time.Duration // from the first byte to the key; 0: 10 s
	StallTimeout     time.Duration // how long a publisher may send nothing; 0: 10 s

	Latency    time.Duration // of SRT: for how long a lost packet may be sent again; 0: 200 ms
	Passphrase string        // of SRT: 10 to 79 characters; "": streams are not encrypted

	Log        *slog.Logger          // nil: nothing is logged
	Registerer prometheus.Registerer // nil: metrics are not registered
}

// A DatagramCounter is a stream that arrives in datagrams.
type DatagramCounter interface {
	// Datagrams returns how many the stream lacks so far, and how many arrived after their time. Any goroutine may call it.
	Datagrams() (lost, late int64)
}

// WithDatagrams returns stream with the counts of source, if that is a [DatagramCounter].
func WithDatagrams(stream, source io.Reader) io.Reader {
	if counter, ok := source.(DatagramCounter); ok {
		return struct {
			io.Reader
			DatagramCounter
		}{stream, counter}
	}
	return stream
}

// A server is what RTMP and SRT share: admission, logging and metrics.
type server struct {
	Options
	protocol string
	metrics  *metrics
	faults   faultlog.Log
}

func newServer(o Options, protocol string) (*server, error) {
	if o.Admit == nil || o.Take == nil {
		return nil, errors.New("publish: Admit and Take are needed")
	}
	if o.MaxConns < 0 || o.HandshakeTimeout < 0 || o.StallTimeout < 0 || o.Latency < 0 {
		return nil, errors.New("publish: a limit is negative")
	}
	o.MaxConns = cmp.Or(o.MaxConns, 200)
	o.HandshakeTimeout = cmp.Or(o.HandshakeTimeout, 10*time.Second)
	o.StallTimeout = cmp.Or(o.StallTimeout, 10*time.Second)
	o.Latency = cmp.Or(o.Latency, 200*time.Millisecond)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return &server{Options: o, protocol: protocol, metrics: newMetrics(o.Registerer, protocol)}, nil
}

// A refusal is the reason why the server rejects or disconnects a client.
type refusal struct {
	reason string // a label of metrics
	error
}

func (r *refusal) Unwrap() error { return r.error }

// full returns the refusal of a publisher beyond MaxConns.
func (sv *server) full() *refusal {
	return &refusal{reasonLimit, fmt.Errorf("there are %d publishers already, the most that ingest.max_channels allows", sv.MaxConns)}
}

// admit authenticates the readings of a key in turn. If none is valid, the refusal is that of the first.
func (sv *server) admit(keys []Key, remote netip.AddrPort) (Session, *refusal) {
	var first error
	for _, k := range keys {
		s, err := sv.Admit(k, sv.protocol, remote)
		if err == nil {
			s.Remote, s.Protocol = remote, sv.protocol
			return s, nil
		}
		first = cmp.Or(first, err)
	}
	return Session{}, &refusal{reasonUnauthorized, first}
}

// refused counts and logs a refusal. remote is zero if the SRT library does not report it.
func (sv *server) refused(r *refusal, remote netip.AddrPort) {
	sv.metrics.refusals[r.reason].Inc()
	line, log := sv.faults.Any("refused "+r.reason), sv.Log
	if remote.IsValid() {
		line, log = line.Among(remote.Addr().String()), log.With("remote", remote)
	}
	line.Warn(log, "publisher refused", "protocol", sv.protocol, "reason", r.reason, "error", r.error)
}

// take passes a publisher's stream to Take, and logs its start and end.
func (sv *server) take(ctx context.Context, s Session, stream *reader) {
	sv.metrics.connections.Inc()
	defer sv.metrics.connections.Dec()
	log := sv.Log.With("channel", s.Channel, "publisher", s.Publisher, "protocol", s.Protocol, "remote", s.Remote)
	sv.faults.Of("began", s.Channel).Info(log, "publisher connected")
	began := time.Now()
	err := sv.Take(ctx, s, WithDatagrams(stream, stream.stream))
	if readErr := stream.close(); err == nil {
		err = readErr
	}
	took := time.Since(began).Round(time.Millisecond)
	if err == nil || ctx.Err() != nil {
		sv.faults.Of("ended", s.Channel).Info(log, "publisher disconnected", "took", took)
		return
	}
	sv.faults.Of("failed", s.Channel).Warn(log, "publisher's stream failed", "took", took, "error", err)
}

func addrPort(a net.Addr) netip.AddrPort {
	ap, _ := netip.ParseAddrPort(a.String())
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
}
