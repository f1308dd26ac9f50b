package placement

import (
	"strings"
	"sync/atomic"

	"weir/edge/internal/access"
	"weir/edge/internal/quality"
	"weir/edge/internal/request"
	"weir/internal/protocol/progressive"
	"weir/token"
)

// A Decision is a viewer's request with what a [Placer] has decided for it. The zero value has nothing decided.
type Decision struct {
	access.Request

	// Ordinary says that a step which may block has been taken: for an offer of the origin, a substitute or a ladder.
	Ordinary bool
	// Switches says that the response is a stream that follows a change of the viewer's limit of quality.
	Switches bool

	lacks   lack // what [Placer.Await] waits for
	lowered bool // the response may be a list of renditions that has a ceiling
	trusted bool // it is such a list for a player that obeys CMSD, so it stays whole and states the ceiling
	steered bool // it is such a list for a player whose quality is steered
	guest   bool // another edge has admitted the viewer, and signed the URL of the segment

	offload offloading
	pulled  *atomic.Int64 // counts the bytes for the CDN whose request it is; nil: it is a viewer's
}

// A lack is what has to be read before a request can be placed.
type lack uint8

const (
	lacksTitle      lack = iota // the offloader has to know the title first
	lacksPattern                // and whether the segment is watermarked
	lacksPulse                  // the autoscaled edge for a segment has to show that it is alive
	lacksSubstitute             // a segment above the ceiling may be redirected to a lower rendition
	lacksLadder                 // a player that obeys CMSD has to get its ceiling with its first response
)

// AsksForEdges reports whether the request is for a steering manifest or a list of spare edges, which [Placer.Serve] makes.
func (q *Decision) AsksForEdges() bool { return q.steering() || q.listsSpares() }

// ChangesPlaylist reports whether the response may differ from the cached playlist.
func (q *Decision) ChangesPlaylist() bool { return q.lowered || q.steered || q.offload.mark != 0 }

// NeedsAdapting reports whether the response is a multivariant playlist that [Placer.Adapt] has changes for.
func (q *Decision) NeedsAdapting() bool { return q.lowered || q.steered || q.isMarked() }

// NeedsSigning reports whether the response is a media playlist for [Placer.Sign].
func (q *Decision) NeedsSigning() bool {
	return q.offload.finished || q.offload.mark != 0 && !q.offload.starts
}

// SignsSlowly reports whether that playlist is a finished one, which takes too long for an event loop.
func (q *Decision) SignsSlowly() bool { return q.offload.finished }

// HasOwnCaching reports whether the response already tells shared caches what they may do.
func (q *Decision) HasOwnCaching() bool { return q.pulled != nil || q.offload.signed }

// IsPull reports whether the request is a CDN's own.
func (q *Decision) IsPull() bool { return q.pulled != nil }

// IsGuest reports whether the request is for a segment whose URL another edge has signed.
func (q *Decision) IsGuest() bool { return q.guest }

// steering reports whether the request is for a steering manifest.
func (q *Decision) steering() bool { return strings.HasSuffix(q.Path, "/"+SteeringName) }

// withQueryToken adds the viewer's token to a URL, if they have sent it in the query.
func (q *Decision) withQueryToken(target string) string {
	if q.Carrier != token.Query && q.Carrier != token.SignedQuery {
		return target
	}
	target, query, _ := strings.Cut(target, "?")
	return target + "?" + withParameter(query, q.Parameter(), q.Token)
}

// isProgressive reports whether a viewer may be requesting endless MPEG-TS or a video as one file, or what those are
// made of.
func (q *Decision) isProgressive() bool {
	return !q.Ordinary && (progressive.IsStream(q.Path) || progressive.IsFile(q.Path) || progressive.IsInternal(q.Path))
}

// ownCeiling leaves a viewer on a CDN only the operator's caps, since they take none of the edge's bandwidth.
func (q *Decision) ownCeiling(c quality.Ceiling) quality.Ceiling {
	if q.offload.isOnCDN() {
		return quality.Ceiling{Height: c.Height}
	}
	return c
}

// isMarked reports whether the response is a multivariant playlist whose URIs get the viewer's mark.
func (q *Decision) isMarked() bool { return q.offload.starts && q.offload.mark != 0 }

// useSteadyForm turns a request for a live channel's multivariant playlist into one for its form without low latency.
// Players load that playlist once, so those that play already keep their form.
func (q *Decision) useSteadyForm() {
	dir, isIndex := strings.CutSuffix(q.Path, "/index.m3u8")
	if !isIndex || !isChannelList(q.Path) {
		return
	}
	q.Path, q.RawPath = dir+"/steady.m3u8", ""
	q.Key = request.Key(q.Path, q.Query)
}

func (q *Decision) waitFor(l lack) Next {
	q.lacks = l
	return Wait
}
