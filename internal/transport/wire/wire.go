// Package wire serves HTTP over the network.
//
// It promises that a [weir/internal/transport/web.Handler] behaves alike behind each of
// its adapters: a body is sent while it grows, an aborted one is never made to
// look complete, a Body received is closed exactly once, a client that left
// ends the exchange's context within two seconds, and nothing that a client
// sends is read or kept without a bound. [Fast] serves viewers and peers by event
// loops and fasthttp, [TLS] makes handshakes for it, and [Net] serves ingest over net/http. The suite
// in wiretest holds them to it.
//
// # The way of a request
//
//   - A cache hit never blocks and needs no goroutine. An event loop, one for each processor
//     (docs/internals/decisions/http.md), calls the edge's Start and gets a response, or a pending request that calls
//     back. A hit makes at most 3 allocations, and a viewer who waits for the next part takes less than 2 KiB.
//   - No request is understood in two ways. Of HTTP/1.1 the loops read only GET, HEAD and OPTIONS without a
//     body, in the usual spelling. fasthttp gets everything else, and a fuzzer compares the two. fasthttp
//     does not notice clients that leave, so a sweep cancels their requests.
//   - Plain bodies are not copied. Pieces from 128 KiB on go out by splice or sendfile. Their memory is
//     reused only after the socket has sent it.
//   - A handler's panic ends only its request.
//   - After the handshake a TLS connection lives in a loop (docs/internals/decisions/http.md). Records are encrypted
//     only as far as the socket has room, so a slow reader holds little memory. An idle connection frees its read
//     buffers and HPACK decoder after 3 s.
//
// Handshakes use at most half of the processors. When 64 wait for each of those, weir stops accepting. With
// 4,096 in progress it closes the oldest after 1 s, or after 0.1 s if its ClientHello is unanswered.
package wire

import (
	"time"

	"weir/internal/transport/wire/adapter"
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
