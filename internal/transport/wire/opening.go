package wire

import (
	"net"
	"time"

	"weir/internal/transport/wire/h2"
	"weir/internal/transport/wire/proxied"
)

// A mismatch is a protocol that somebody speaks to a listener which does not speak it. As a rule
// a load balancer in front is set up in another way than weir, and all clients are refused.
type mismatch uint8

const (
	noMismatch    mismatch = iota
	proxyProtocol          // before HTTP, or before the ClientHello of TLS
	tlsOnPlain
	plainOnTLS
	http2OnPlain  // "with prior knowledge" (RFC 9113 section 3.3)
	noProxyHeader // from a balancer that is to send one
	mismatches
)

func (m mismatch) String() string {
	return [...]string{"", "proxy", "tls", "http", "http2", "no_proxy"}[m]
}

// advice says what is wrong, and where it is changed.
var advice = [mismatches]string{
	proxyProtocol: "connections refused: they begin with the PROXY protocol; on a viewers' port name the load balancer in proxy_protocol, or switch it off in the load balancer (HAProxy: send-proxy, AWS NLB: proxy_protocol_v2, nginx: proxy_protocol)",
	noProxyHeader: "connections refused: a load balancer sends no valid PROXY header; switch that on in the load balancer, also for its health checks, or take its address out of proxy_protocol",
	tlsOnPlain:    "connections refused: TLS is spoken to a plain port; send it to tls.listen, or have the load balancer in front speak plain HTTP to this port",
	plainOnTLS:    "connections refused: plain HTTP is spoken to the TLS port; send it to listen, or have the load balancer in front speak TLS to this port",
	http2OnPlain:  "connections refused: HTTP/2 is spoken to a plain port; have the load balancer in front speak HTTP/1.1 to it, or HTTP/2 over TLS to tls.listen",
}

// adviceEvery is how often one of these is logged at most: scanners try all protocols at all ports,
// all day.
const adviceEvery = 10 * time.Minute

// logWrongProtocol notes a connection that begins with another protocol.
func (r *connLimiter) logWrongProtocol(m mismatch, remote net.Addr, attrs ...any) {
	r.wrongProtocol[m].Inc()
	if ok, suppressed := r.acc.Faults.Allow(advice[m], adviceEvery); ok {
		r.acc.Log.With(attrs...).Warn(advice[m], "remote", remote.String(), "suppressed", suppressed)
	}
}

// An opening is the beginning of a plain connection, up to where it is clear what is spoken.
type opening struct {
	limiter *connLimiter
	remote  net.Addr
	head    [len(proxyV2)]byte
	have    int
}

const proxyV2 = proxied.SignatureV2

// openings are how connections begin that speak something else; none is longer than proxyV2.
var openings = [...]struct {
	text string
	is   mismatch
}{
	{proxied.SignatureV1, proxyProtocol},
	{proxyV2[:5], proxyProtocol}, // with the zero it is no empty line before a request any more
	{"\x16\x03", tlsOnPlain},     // a handshake record (RFC 8446 section 5.1)
	{h2.Preface[:len(proxyV2)], http2OnPlain},
}

// sniff takes in what was read, and reports whether it needs more bytes.
func (o *opening) sniff(p []byte) (more bool) {
	o.have += copy(o.head[o.have:], p)
	head := string(o.head[:o.have])
	for _, s := range openings {
		switch n := min(len(head), len(s.text)); {
		case head[:n] != s.text[:n]:
		case n < len(s.text):
			more = true
		default:
			o.limiter.logWrongProtocol(s.is, o.remote)
			return false
		}
	}
	return more
}

// ofRecord tells what a client speaks whose first bytes are no record of TLS.
func ofRecord(head [5]byte) mismatch {
	switch string(head[:]) {
	case "PROXY", proxyV2[:len(head)]:
		return proxyProtocol
	case "GET /", "HEAD ", "POST ", "PUT /", "OPTIO", "DELET", "PATCH", h2.Preface[:len(head)]:
		return plainOnTLS
	}
	return noMismatch
}
