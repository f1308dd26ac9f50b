// Package wire serves HTTP over the network.
//
// It promises that a [weir/internal/web.Handler] behaves alike behind each of
// its adapters: a body is sent while it grows, an aborted one is never made to
// look complete, a Body received is closed exactly once, a client that left
// ends the exchange's context within two seconds, and nothing that a client
// sends is read or kept without a bound. [Fast] serves viewers and peers by event
// loops and fasthttp, [TLS] makes handshakes for it, and [Net] serves ingest over net/http. The suite
// in wiretest holds them to it.
package wire

import (
	"time"

	"weir/internal/wire/adapter"
)

// What the zero value of an option stands for.
const (
	defaultMaxHeader     = 16 << 10
	defaultSmallBody     = 64 << 10 // of a viewer's request
	defaultHeaderTimeout = 10 * time.Second
	defaultIdleTimeout   = 75 * time.Second
	defaultWriteStall    = 15 * time.Second
	defaultMinSendRate   = 8 << 10 // bytes/s: below any rendition worth playing
)

// Why an adapter ends an exchange that its handler would have gone on with.
var (
	ErrClientGone = adapter.ErrClientGone
	ErrTooSlow    = adapter.ErrTooSlow
	ErrShutdown   = adapter.ErrShutdown
)

// A Meter measures what listeners do at this moment.
type Meter = adapter.Meter
