package access

import (
	"net/http"
	"net/netip"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/format/dash"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
	"weir/playlist"
	"weir/token"
)

// A Request is a viewer's request as access control sees it: the object, and the token.
type Request struct {
	request.Target

	MaxQuality  token.Quality // the best rendition that the token is for
	host, query string        // of the requested URL; query is without the token
	Renewable   *token.Claims // the response renews this token; nil: none
	Grant       Grant         // once the viewer is admitted
	link        string        // the code of a subscriber's link
	Token       string
	tokenErr    error // the token is malformed

	// The small fields stand together, since each viewer who waits keeps a Request.
	Carrier          token.Carrier
	Movable          bool // the caller can hand the viewer to another edge: see ErrMayMove
	NotFirst         bool // the query has another token before this one
	HandsDownToken   bool // if the response is a playlist, the token has to be added to its URIs
	ThisHostOnly     bool // the token is valid for URIs of this host only
	tls              bool // the request came over TLS
	qualityLookedUp  bool // the quality of the rendition was looked up already
	ListsBelowPrefix bool // it is for a list of the catalogue on a route that strips a prefix: only territories apply to that
}

// Parse reads a viewer's request.
func (a *Control) Parse(req *web.Request, q *Request) error {
	var rest string
	tokens := a.opts.Tokens.Load() != nil
	path, sent := req.Path, req.Sent
	own := a.opts.Subscribers != nil
	links := own || a.opts.Default != nil && a.opts.Default.opts.Subscribers != nil
	if links {
		q.link, path = CutLink(path, own)
		if q.link != "" {
			sent = "" // no origin may get the link
		}
		if !own { // it opens nothing on this route
			q.link = ""
		}
	}
	if a.opts.Parser.QueryAll && !tokens {
		q.Path, rest = path, req.Query // with no tokens configured, what looks like one belongs to the origin
		if a.opts.Default != nil {     // the route was chosen by the path without a token
			_, _, q.Path, _, _ = token.Extract(path, "", "", "")
		}
	} else {
		var cookie, authorization string
		if q.link == "" && !strings.HasPrefix(path, token.PathPrefix) { // else they would not count
			cookie, authorization = req.Header.Joined("Cookie"), req.Header.Joined("Authorization")
		}
		q.Token, q.Carrier, q.Path, rest, q.tokenErr = token.Extract(path, req.Query, cookie, authorization)
	}
	if links {
		if second, _ := CutLink(q.Path, false); second != "" { // it would get into the cache key
			return errTwoLinks
		}
	}
	if a.opts.Parser.QueryAll || q.hasSignedURL() {
		_, rest = CutVia(rest)
	}
	inPath := q.Token
	if q.link != "" {
		q.Token, q.Carrier, q.tokenErr = "", token.None, nil
	} else if q.Carrier == token.Prefix {
		q.cutCORSMark()
	}
	q.Unlocated = a.hidesViewer(req)
	q.Class, q.host, q.query, q.tls = request.ClassOf(q.Path), req.Host, rest, req.TLS || a.overTLS(req)
	if q.Class != cache.Segment && (req.Method == http.MethodGet || req.Method == http.MethodHead) {
		q.Browses = request.IsCatalog(q.Path) || lineup.IsImage(q.Path)
		q.ListsBelowPrefix = !q.Browses && a.opts.Strip != "" && isList(a.titlePath(q.Path))
	}
	q.HandsDownToken = q.tokenErr == nil && tokens && q.mayHandDownToken()
	if err := q.SetRawPath(path, sent, inPath, tokens || own || a.rights() != nil); err != nil {
		return err
	}
	return a.opts.Parser.Parse(&q.Target, req, rest)
}

// ParsePull reads the request of a CDN, whose key the caller checks. It has no token, and its query does not count.
func (a *Control) ParsePull(req *web.Request, q *Request) error {
	q.Path, q.Class = req.Path, request.ClassOf(req.Path)
	q.Grant = Grant{client: a.Client(req), traits: pull}
	return a.opts.Parser.Parse(&q.Target, req, "")
}

// IsSecure reports whether the viewer has used HTTPS.
func (q *Request) IsSecure() bool { return q.tls }

// isList reports whether a path is one of the catalogue that belongs to no single title.
func isList(path string) bool { return request.IsCatalog(path) && !strings.HasPrefix(path, "/vod/") }

// mayHandDownToken reports whether the response may be a playlist whose URIs need the viewer's token.
func (q *Request) mayHandDownToken() bool {
	return (q.Carrier == token.Query || q.Carrier == token.SignedQuery) && (q.Class == cache.Playlist || q.Class == cache.Other)
}

// LimitsRenditions reports whether the response may be a multivariant playlist from which renditions
// have to be removed.
func (q *Request) LimitsRenditions() bool {
	return !q.MaxQuality.Any() && (q.Class == cache.Playlist || q.Class == cache.Other)
}

// Parameter returns the name of the query parameter that holds the viewer's token.
func (q *Request) Parameter() string {
	if q.Carrier == token.SignedQuery {
		return token.SignedName
	}
	return token.QueryName
}

// tokenAsk returns what the claims of the token are checked against.
func (q *Request) tokenAsk(now time.Time, client netip.Addr) token.Ask {
	a := askOf(now, q.TokenPath(), q.Class, client)
	a.Host, a.TLS, a.Query = q.host, q.tls, q.query
	if q.Browses { // see [Control.EndBrowsing]
		a.AnyPath, a.From, a.Until = true, time.Time{}, time.Time{}
	}
	return a
}

// Ask returns what a token's claims are checked against when path is requested at now.
func Ask(now time.Time, path string, client netip.Addr) token.Ask {
	if request.IsCatalog(path) {
		return token.Ask{Now: now, Path: path, Client: client, AnyPath: true}
	}
	return askOf(now, path, request.ClassOf(path), client)
}

func askOf(now time.Time, path string, class cache.Class, client netip.Addr) token.Ask {
	a := token.Ask{Now: now, Path: path, Client: client}
	switch {
	case class == cache.Playlist, strings.HasSuffix(path, endlessName):
		a.From, a.Until = playlistSpan(path, now)
	case dash.IsSlot(path): // its name follows from the clock, and only the live window has it
		a.From, a.Until = now, now
	}
	return a
}

// playlistSpan returns the period that a playlist covers, as weir's own paths tell: now for a live
// playlist, none for an asset.
func playlistSpan(path string, now time.Time) (from, until time.Time) {
	if strings.HasPrefix(path, "/vod/") {
		return from, until
	}
	_, rest, past := strings.Cut(path, "/"+playlist.SpanMark)
	if !past {
		return now, now
	}
	text, _, _ := strings.Cut(rest, "/")
	s, err := playlist.ParseSpan(text)
	if err != nil || s.Open() { // an unreadable period counts as the whole recording
		return s.Start, now
	}
	return s.Start, s.End
}

// A Grant says by which token or subscription, if any, a viewer was admitted.
type Grant struct {
	verifier *token.Verifier // nil: no tokens are configured
	Claims   *token.Claims
	Account  *subscribers.Account // nil: the viewer is no subscriber
	client   netip.Addr           // address at the time of the request
	traits   traits
}

// traits say how a request was admitted. As one byte they let a Grant and an error fit into the registers of a return.
type traits uint8

const (
	free      traits = 1 << iota // see Grant.IsFree
	anonymous                    // the viewer needed neither a token nor a subscription
	guest                        // that holds only for free titles
	barred                       // they browse, and some titles are not for their country
	marksFree                    // they browse with a token, and a page has to tell which titles they may watch beside its paths
	pull                         // it is a CDN's request
)

// has reports whether the grant has any of the traits.
func (g *Grant) has(some traits) bool { return g.traits&some != 0 }

func (g *Grant) set(trait traits, on bool) {
	g.traits &^= trait
	if on {
		g.traits |= trait
	}
}

// IsFree reports whether the title is free to all, so that no limit of the viewer's counts.
func (g *Grant) IsFree() bool { return g.has(free) }

// EndOfRight returns when the token, the subscription or the pass by which a request was admitted runs out; zero: never.
func (a *Control) EndOfRight(q *Request) time.Time {
	switch g := &q.Grant; {
	case g.IsFree() || g.Claims == nil:
		return time.Time{}
	case g.Account == nil:
		return g.Claims.Expires
	case g.Account.HasCountries():
		return g.Account.EndOf(q.TokenPath(), a.countryOf(q, g.client))
	}
	return q.Grant.Account.EndOf(q.TokenPath(), "")
}

// Client returns the address of the viewer.
func (g Grant) Client() netip.Addr { return g.client }
