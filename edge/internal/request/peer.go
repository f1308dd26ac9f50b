package request

import (
	"cmp"
	"strings"

	"weir/internal/transport/web"
)

// Header fields between edges. A response without NodeField was not sent by an edge; one with
// RefusedField says nothing about the object. These fields are never sent to viewers or origins,
// nor accepted from them.
const (
	NodeField    = "Weir-Node"    // name of the edge that sent the request or response
	RefusedField = "Weir-Refused" // in a response: why the edge refused the request, whatever the object
	ListedField  = "Weir-Listed"  // in a request: a playlist lists the object
	HintedField  = "Weir-Hinted"  // in a request: a playlist announces the object, and an origin may hold the request
	KeptField    = "Weir-Kept"    // in a request: answer only from the cache; sent by a new owner of the key to the former one
	ShieldField  = "Weir-Shield"  // in a request: only an edge without a shield may answer
	InsistField  = "Weir-Insist"  // in a request: both owners of the key have refused it already
	ResumeField  = "Weir-Resume"  // in a request: continue a body that was truncated
	SliceField   = "Weir-Slice"   // in a request: send this slice
	SlicesField  = "Weir-Slices"  // in the cache only: size of the object whose slices are cached; removed from requests and responses
	MarkField    = "Weir-Mark"    // how far a playlist has got at the sender
	BehindField  = "Weir-Behind"  // in a response: all upstreams of that edge are behind what was already served
	ShownField   = "Weir-Shown"   // in a request: answer with the newest version already served, without asking upstream
	TreeField    = "Weir-Tree"    // in a request: its depth in the object's tree, and the sender; in a referral: the next depth, and the relays
	PurgesField  = "Weir-Purges"  // in a request: Ledger.Heard. COMPAT(1.2): such an edge repeats it in its response

	// SteerableField marks a multivariant playlist in the cache to which content steering can be
	// added. The cache and other edges keep the playlist as upstream sent it.
	SteerableField = "Weir-Steerable"
)

// IsNodeName reports whether s is a valid name for a node.
func IsNodeName(s string) bool {
	for i := 0; i < len(s); i++ {
		c := s[i]
		if !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-') {
			return false
		}
	}
	return len(s) >= 1 && len(s) <= 64
}

// spellingField carries the path as the viewer wrote it to the edge that owns the object, which
// asks the origin with the same spelling. It is ignored if it names another path.
//
// Objects are identified by the path as [web.ParsePath] reads it, so that the origin gets the path
// that the viewer sent, and not another one that some servers decode to the same. Only token checks
// use the strict reading.
const spellingField = "Weir-Spelling"

// emptySegmentPrefix begins the path of a request to a peer if that path is not plain.
const emptySegmentPrefix = "/" + web.EmptySegment

// ForUpstream returns a copy of req as it is sent to who, "origin" or a peer's name: only how the
// path is written differs.
func ForUpstream(req *web.Request, who string) *web.Request {
	out := req.Clone()
	if who == "origin" {
		if !web.IsPlain(out.Path) { // an origin in this process expects plain paths
			out.Sent = cmp.Or(out.Sent, web.EscapePath(out.Path))
			if plain, err := web.PlainPath(out.Path); err == nil {
				out.Path = plain
			}
		}
		return out
	}
	if out.Sent != "" {
		out.Header.Set(spellingField, out.Sent)
		out.Sent = ""
	}
	if !web.IsPlain(out.Path) {
		out.Path = emptySegmentPrefix + out.Path
	}
	return out
}

// ReadPeerPath reads the path of a peer's request, which ForUpstream wrote.
func (r *Target) ReadPeerPath(req *web.Request) {
	r.Path = strings.TrimPrefix(req.Path, emptySegmentPrefix)
	r.ambiguous = !web.IsPlain(r.Path)
	if sent := req.Header.Get(spellingField); sent != "" {
		r.useRawPath(sent)
	}
}
