package listeners

import (
	"strings"

	"weir/internal/base/redact"
	"weir/internal/transport/wire"
	"weir/internal/transport/wire/h3"
	"weir/node/config"
)

// Limits are what a reload can change of a listener, by replacing its server.
type Limits struct {
	config.Limits
	requests  bool        // log.requests
	harmless  string      // log.harmless_paths, one a line, since limits are compared
	streams   int         // tls.streams
	shortcuts bool        // tls.shortcuts
	http2     bool        // tls.http2
	body      config.Size // of a request; 0: the default of wire
}

func (l Limits) harmlessPaths() redact.Prefixes {
	return strings.FieldsFunc(l.harmless, func(r rune) bool { return r == '\n' })
}

// apply returns o with the limits. A header may be as much larger as o says.
func (l Limits) apply(o wire.FastOptions) wire.FastOptions {
	o.MaxHeader += int(l.Header)
	o.HeaderTimeout = l.HeaderTimeout
	o.IdleTimeout = l.IdleTimeout
	o.MinSendRate = int64(l.MinSendRate)
	o.WriteStall = l.WriteStall
	o.Concurrency = l.Connections
	o.AccessLog = l.requests
	o.Harmless = l.harmlessPaths()
	o.MaxBody = int64(l.body)
	return o
}

// What the config says in the terms of the parts of a node.

// EdgeLimits returns the limits of an edge's listeners.
func EdgeLimits(c *config.Edge) Limits {
	l := Limits{Limits: c.Limits, requests: c.Log.Requests, harmless: strings.Join(c.Log.HarmlessPaths, "\n"),
		streams: c.TLS.Streams, shortcuts: c.TLS.Shortcuts, http2: c.TLS.HTTP2}
	if c.PassesWrites() {
		l.body = c.Proxy.MaxBody
	}
	return l
}

// OriginLimits returns the limits of an origin's listeners.
func OriginLimits(c *config.Origin) Limits {
	return Limits{Limits: c.Limits, requests: c.Log.Requests, harmless: strings.Join(c.Log.HarmlessPaths, "\n"),
		streams: c.TLS.Streams, shortcuts: c.TLS.Shortcuts, http2: c.TLS.HTTP2}
}

// http3 returns the limits as HTTP/3 takes them.
func (l Limits) http3() h3.Limits {
	return h3.Limits{
		MaxHeader: int(l.Header), MaxBody: int64(l.body), HeaderTimeout: l.HeaderTimeout, IdleTimeout: l.IdleTimeout,
		MinSendRate: int64(l.MinSendRate), WriteStall: l.WriteStall, Connections: l.Connections, Streams: l.streams, AccessLog: l.requests,
		Harmless: l.harmlessPaths(),
	}
}
