package h3

import (
	"cmp"
	"fmt"
	"time"

	"github.com/quic-go/quic-go"

	"weir/internal/base/redact"
	"weir/internal/transport/wire/adapter"
)

// Limits are what can change while a [Server] runs.
type Limits struct {
	MaxHeader     int             // bytes of a request's fields, each counting 32 more (RFC 9114 section 4.2.2); more is 431. 0: 16 KiB
	MaxBody       int64           // bytes of a request's body; more is 413. 0: 64 KiB
	HeaderTimeout time.Duration   // for a handshake, for a request's header, and for its body. 0: 10 s
	IdleTimeout   time.Duration   // how long a connection may have no request. 0: 75 s
	MinSendRate   int64           // bytes/s a client must take of each response on average. 0: 8 KiB/s
	WriteStall    time.Duration   // how long a client may take nothing, or lag behind MinSendRate. 0: 15 s
	Connections   int             // at once. 0: 262,144
	Handshakes    int             // at once; from a sixteenth of them on, clients must prove their address first. 0: 1024
	Streams       int             // requests at once on a connection. 0: 128
	AccessLog     bool            // one line for each request at level Info instead of Debug
	Harmless      redact.Prefixes // of the paths that the log has in full
}

// settings are limits with their defaults, and the account that logs as they say.
type settings struct {
	Limits
	maxBodies int64 // bytes of all requests' bodies at once
	account   *adapter.Account
}

func newSettings(l Limits, o *Options) (*settings, error) {
	if min(l.MaxHeader, l.Connections, l.Handshakes, l.Streams) < 0 || min(l.MaxBody, l.MinSendRate) < 0 || min(l.HeaderTimeout, l.IdleTimeout, l.WriteStall) < 0 {
		return nil, fmt.Errorf("h3.Limits of %q: a limit is negative", o.Name)
	}
	l.MaxHeader = cmp.Or(l.MaxHeader, 16<<10)
	l.MaxBody = cmp.Or(l.MaxBody, 64<<10)
	l.HeaderTimeout = cmp.Or(l.HeaderTimeout, 10*time.Second)
	l.IdleTimeout = cmp.Or(l.IdleTimeout, 75*time.Second)
	l.MinSendRate = cmp.Or(l.MinSendRate, 8<<10)
	l.WriteStall = cmp.Or(l.WriteStall, 15*time.Second)
	l.Connections = cmp.Or(l.Connections, 256<<10)
	l.Handshakes = cmp.Or(l.Handshakes, 1024)
	l.Streams = cmp.Or(l.Streams, 128)
	s := &settings{Limits: l, maxBodies: adapter.MaxBodies(l.MaxBody), account: adapter.NewAccount(o.Log, l.AccessLog, o.Registerer, o.Name, o.Meter)}
	s.account.AltSvc, s.account.Harmless = o.AltSvc, l.Harmless
	return s, nil
}

// quic returns the config of a new connection.
func (l *Limits) quic() *quic.Config {
	return &quic.Config{
		HandshakeIdleTimeout: l.HeaderTimeout / 2, // the whole handshake may take twice this
		// Keep-alives detect a client that has vanished, and keep the connection open during a blocking request.
		MaxIdleTimeout:  45 * time.Second,
		KeepAlivePeriod: 20 * time.Second,

		MaxIncomingStreams:    int64(l.Streams),
		MaxIncomingUniStreams: 8, // control, two of QPACK, and reserved types (RFC 9114 section 6.2)
		// Viewers send hardly anything: what they may send ahead is small.
		InitialStreamReceiveWindow: 64 << 10, MaxStreamReceiveWindow: 64 << 10,
		InitialConnectionReceiveWindow: 256 << 10, MaxConnectionReceiveWindow: 256 << 10,
	}
}
