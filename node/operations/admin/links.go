package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"weir/edge/subscribers"
	"weir/internal/protocol/api"
	"weir/node/control/secrets"
	"weir/node/internal/operations/journal"
	"weir/token"
)

// Limits of links.
const (
	usualLinkLife = 30 * 24 * time.Hour
	maxLinks      = 100_000 // that one edge lists, and that are valid

	maxSubject = 128
	maxStreams = 100
)

// A storedLink is a link without its token, and with what a revocation may name.
type storedLink struct {
	api.Link
	Issuer string `json:"issuer,omitempty"`
	Key    string `json:"key,omitempty"` // the [secrets.KeyID] of the key that has signed it
}

// Links are the viewers' links that an edge has made, until they expire. Origins with an edge also have each other's.
type Links = journal.Journal[storedLink]

// NewLinks returns the links in a store; nil: they are only in memory.
func NewLinks(s journal.Store, log *slog.Logger) *Links {
	return journal.New(journal.Options[storedLink]{Store: s, Time: timeOfLink, Log: log,
		Unwanted: func(_ int, l *storedLink) bool { return !time.Now().Before(l.Expires) }})
}

func timeOfLink(l *storedLink) time.Time { return l.Made }

func matchesLink(s selection, l *storedLink) bool {
	is := func(name, value string) bool { return !s.Has(name) || s.Get(name) == value }
	return is("id", l.ID) && is("channel", l.Channel) && is("video", l.Video) && is("subject", l.Subject) && s.finds(l.ID, l.Channel, l.Video, l.Subject, l.By)
}

// titleOf says what a link opens, and for whom.
func titleOf(l *api.Link) (text string) {
	switch {
	case l.All:
		text = "everything"
	case l.Channel != "":
		text = "channel " + l.Channel
	case l.Video != "":
		text = "video " + l.Video
	}
	if l.Subject != "" {
		text += " for " + l.Subject
	}
	return text
}

// Linking is what an edge makes and revokes links with.
type Linking struct {
	Blocking

	Links       *Links
	Key         func() (key token.Key, audience string) // in force; the key has its issuer
	Replaced    *secrets.Ledger                         // says when the links of former keys end
	Revocations RevocationService
	Revoked     *token.Revocations
	NeedsToken  func() bool // reports whether any viewers need a token now
	// OnlyLinks reports whether the edge signs tokens, and for no client of issue.clients_file.
	OnlyLinks func() bool
	Sessions  SessionService
	Issuers   func() []string // those that the config names, and the IDs of the keys
}

// linkAPI makes, lists and revokes links.
type linkAPI struct {
	*Linking
	o     *Options
	guard *guard
}

func (a linkAPI) routes() []Route {
	return []Route{
		{"listLinks", a.list},
		{"makeLink", a.make},
		{"revokeLink", a.revoke},
	}
}

// gather returns the selected links of all edges.
func (a linkAPI) gather(ctx context.Context, s selection) rows[storedLink] {
	asked := s
	asked.limit = max(s.limit, usualRows) // a copy is known by its rows
	each := append(peerRows(ctx, a.o.Peers(), "links", asked, timeOfLink), rowsOf(a.Links, asked, a.o.Part.Node, matchesLink))
	return selected(s, timeOfLink, withoutCopies(each))
}

// withoutCopies returns the rows of all edges with each link once. Origins that share their records list the same links,
// though one may lack the newest.
func withoutCopies(each []rows[storedLink]) []rows[storedLink] {
	// One that has sent only its first few links is the copy. The edges keep their order, which is that of links of one second.
	longestFirst := make([]*rows[storedLink], len(each))
	for i := range each {
		longestFirst[i] = &each[i]
	}
	slices.SortStableFunc(longestFirst, func(a, b *rows[storedLink]) int { return cmp.Compare(len(b.Rows), len(a.Rows)) })
	seen := map[string]bool{}
	for _, one := range longestFirst {
		all := len(one.Rows)
		one.Rows = slices.DeleteFunc(one.Rows, func(l storedLink) bool { return seen[l.ID] })
		if len(one.Rows) < all {
			one.Total = len(one.Rows)
		}
		for _, l := range one.Rows {
			seen[l.ID] = true
		}
	}
	return each
}

// with returns the newest link of all edges that has a value in a field.
func (a linkAPI) with(ctx context.Context, field, value string) rows[storedLink] {
	return a.gather(ctx, selection{paging{limit: 1}, url.Values{field: {value}}})
}

func (a linkAPI) list(r *http.Request) (int, any, error) {
	s, err := selectionOf(r, "channel", "video", "subject")
	if err != nil {
		return 0, nil, err
	}
	all := a.gather(r.Context(), s)
	out := api.Links{Links: []api.Link{}, Total: all.Total, Missing: all.Missing}
	for _, l := range all.Rows {
		l.Revoked = a.Revoked.Reaches(&token.Claims{ID: l.ID, Subject: l.Subject, Issuer: l.Issuer, IssuedAt: l.Made}, time.Now())
		if end := a.Replaced.EndOfLink(l.Key, l.Made); !end.IsZero() && end.Before(l.Expires) {
			l.Expires = end.Truncate(time.Second)
		}
		out.Links = append(out.Links, l.Link)
	}
	return http.StatusOK, out, nil
}

// titleName is what origins allow as the name of a channel or a video.
var titleName = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,63}$`)

// checkLink returns the directory that a link opens, or "" for all, and its life.
func checkLink(r *api.LinkRequest) (dir string, life time.Duration, err error) {
	field, name, dir := "channel", r.Channel, "/live/"+r.Channel
	if r.Video != "" {
		field, name, dir = "video", r.Video, "/vod/"+r.Video
	}
	life = usualLinkLife
	if r.TTL != nil {
		life = r.TTL.Duration()
	}
	switch {
	case r.All == (name != "") || r.Channel != "" && r.Video != "":
		err = api.BadRequest("give exactly one of channel, video and all")
	case r.All:
		dir = ""
	case !titleName.MatchString(name):
		err = api.Invalid(field, "%.80q is not a name: a name is a-z, 0-9, - and _, and begins with a letter or digit", name)
	}
	switch {
	case err != nil:
	case life < time.Second || life > token.LongestRevocation:
		err = api.Invalid("ttl", "must be from one second to ten years")
	case len(r.Subject) > maxSubject || strings.ContainsFunc(r.Subject, unicode.IsControl):
		err = api.Invalid("subject", "must be one line of at most %d bytes", maxSubject)
	case r.Streams < 0 || r.Streams > maxStreams:
		err = api.Invalid("streams", "must be from 1 to %d, or absent for any number", maxStreams)
	}
	return dir, life, err
}

func (a linkAPI) make(r *http.Request) (int, any, error) {
	var asked api.LinkRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	dir, life, err := checkLink(&asked)
	if err != nil {
		return 0, nil, err
	}
	var n api.Node
	a.o.Part.Describe(&n, hostOf("//"+r.Host))
	l := api.Link{Channel: asked.Channel, Video: asked.Video, All: asked.All}
	switch {
	case !n.Links:
		return 0, nil, api.Errorf(http.StatusConflict, "not_issuing", "%s", n.LinksError)
	case !n.Tokens:
		l.URLs = linkURLs(&n, dir, "")
		return http.StatusOK, l, nil
	case rowsOf(a.Links, selection{}, "", matchesLink).Total >= maxLinks:
		return 0, nil, api.Errorf(http.StatusConflict, "too_many", "this edge lists %d links that have not expired: have your site request tokens instead (issue.clients_file)", maxLinks)
	}
	l.ID, l.Subject, l.Streams, l.By, l.Made = token.NewLinkID(), strings.TrimSpace(asked.Subject), asked.Streams, cmp.Or(callerOf(r).via, callerOf(r).Name), time.Now().UTC()
	l.Expires = l.Made.Add(life).Truncate(time.Second)
	key, audience := a.Key()
	signed, err := token.Sign(key, claimsOf(&l, dir, key.Issuer, audience))
	if err != nil {
		return 0, nil, err
	}
	if err = a.Links.Add(storedLink{l, key.Issuer, secrets.KeyID(key)}); err == nil && !a.Links.Lasting() {
		err = errors.New("this edge has no state directory (cluster.state_dir)")
	}
	if err != nil {
		l.Warning = "the link works, but a restart may remove it from the list of links: " + err.Error()
	}
	l.URLs = linkURLs(&n, dir, signed)
	return http.StatusCreated, l, nil
}

func claimsOf(l *api.Link, dir, issuer, audience string) token.Claims {
	c := token.Claims{ID: l.ID, Subject: l.Subject, Streams: l.Streams, Issuer: issuer, IssuedAt: l.Made, Expires: l.Expires, Paths: []string{dir + "/"}}
	if l.All {
		c.Paths = []string{"/live/", "/vod/"}
	}
	if l.Streams > 0 { // edges count streams by subject
		c.Subject = cmp.Or(c.Subject, l.ID)
	}
	if audience != "" {
		c.Audience = []string{audience}
	}
	return c
}

// linkURLs returns the URLs of a directory, or of everything for "", with a token if there is one.
func linkURLs(n *api.Node, dir, signed string) *api.LinkURLs {
	site, media, query := n.URLs.Viewers, n.URLs.Viewers, ""
	if signed != "" {
		media, query = site+token.PathPrefix+signed, "?token="+signed
	}
	u := &api.LinkURLs{M3U: media + "/playlist.m3u"}
	if dir != "" {
		u.HLS, u.DASH = media+dir+"/index.m3u8", media+dir+"/index.mpd"
		u.TSHLS, u.SteadyDASH = media+dir+"/ts.m3u8", media+dir+"/steady.mpd"
	}
	if strings.HasPrefix(dir, "/live/") {
		u.SteadyHLS, u.SimpleDASH = media+dir+"/steady.m3u8", media+dir+"/simple.mpd"
	}
	if n.Player {
		u.Player = site + "/play" + cmp.Or(dir, "/") + query
	}
	if n.Player && dir != "" {
		u.Embed = site + "/embed" + dir + query
	}
	return u
}

// revoke revokes a link until it expires, and responds as a revocation does.
func (a linkAPI) revoke(r *http.Request) (int, any, error) {
	id := r.PathValue("id")
	found := a.with(r.Context(), "id", id)
	life := token.LongestRevocation
	if len(found.Rows) > 0 {
		life = revokedFor(&found.Rows[0])
	} else if len(found.Missing) == 0 { // else an edge that is down may have made it
		return 0, nil, api.Errorf(http.StatusNotFound, "no_such_link", "there is no link %.40q: it may have expired", id)
	}
	return revoke(r.Context(), a.Revocations, &api.RevocationRequest{Token: id, For: new(api.Seconds(life))})
}

// unknown says that no link and no viewer with a token has what a revocation names; "": one has, or the edge cannot tell.
func (a linkAPI) unknown(ctx context.Context, r *api.RevocationRequest) string {
	field, value := "subject", r.Subject
	if r.Token != "" {
		field, value = "id", r.Token
	}
	if value == "" || r.Lift {
		return ""
	}
	canTell := a.OnlyLinks()
	if field == "subject" {
		s, err := a.Sessions.Sessions(ctx, url.Values{field: {value}})
		hasTokens := slices.ContainsFunc(s.Sessions, func(s api.Session) bool { return s.Issuer != subscribers.Issuer })
		canTell = (canTell || err == nil) && !hasTokens && (len(s.Silent) == 0 || a.Subscriber(value) != "")
	}
	if !canTell {
		return ""
	}
	if links := a.with(ctx, field, value); links.Total > 0 || len(links.Missing) > 0 {
		return ""
	}
	return fmt.Sprintf("no viewer or link is known as %.64q: check the spelling. The revocation still applies to tokens that were signed elsewhere", value)
}
