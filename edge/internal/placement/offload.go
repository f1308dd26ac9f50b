package placement

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/cdn"
	"weir/edge/cdn/signature"
	"weir/edge/internal/access"
	"weir/edge/internal/cors"
	"weir/edge/internal/counting"
	"weir/edge/internal/live"
	"weir/edge/internal/picking"
	"weir/edge/internal/request"
	"weir/edge/internal/vlc"
	"weir/edge/reach"
	"weir/internal/format/dash"
	"weir/internal/protocol/lowlatency"
	"weir/internal/protocol/presence"
	"weir/internal/transport/web"
	"weir/token"
)

// An offloader has CDNs and autoscaled edges send the segments of admitted viewers (docs/internals/decisions/caching.md).
// One who starts a live channel in HLS gets a mark, and by it playlists with signed URLs. All others request each segment
// here, and are redirected. An autoscaled edge may die, so it is listed only for players that must not be redirected.
type offloader struct {
	cdns      *cdn.Set // nil: the route has none
	table     func() *reach.Table
	marks     markTable
	countries access.Countries
	access    *access.Control
	live      *live.Stage
	presence  *presence.Reporter
	titles    *titleReader
	sizes     *sizeTable
	patterns  *patternReader
	picker    *picking.Picker
	counter   *counting.Counter
	reply     Responder
	cors      *cors.Policy
}

// An offloading is what the offloader has decided for a request.
type offloading struct {
	mark     cdn.ViewerMark // the response is a live playlist for a viewer who was placed on a CDN
	to       *cdn.Endpoint  // sends the viewer's segments now; nil: the edge does
	starts   bool           // the response lists renditions for a viewer who starts on a CDN
	finished bool           // it is a finished playlist that may get signed URLs
	signed   bool           // it has got them, and is private already
	decided  bool           // a viewer who starts has been placed, and counted
	awaited  bool           // the request has waited for its title
	probed   bool           // it has waited for an autoscaled edge, so to is final

	awaitedPattern bool // it has waited for the pattern of its segment
}

// isOnCDN reports whether the viewer needs none of the edge's bandwidth.
func (o *offloading) isOnCDN() bool { return o.starts || o.to != nil }

// route decides where the segments of a request's viewer come from. It returns LookUp if the edge goes on as usual.
func (o *offloader) route(req *web.Request, q *Decision) (Next, *web.Response) {
	if req.Method != http.MethodGet || q.Browses || q.offload.decided {
		return LookUp, nil
	}
	if q.Now.IsZero() {
		q.Now = time.Now()
	}
	switch {
	case q.isProgressive(): // the Chooser of a stream tells the CDNs of its load
	case q.Class == cache.Segment && (!o.cdns.IsIdle() || o.marks.isInUse(q.Now)):
		return o.redirectSegment(req, q)
	case q.Class == cache.Playlist:
		return o.routePlaylist(req, q)
	}
	return LookUp, nil
}

func (o *offloader) routePlaylist(req *web.Request, q *Decision) (Next, *web.Response) {
	switch mark := cdn.MarkIn(req.Query, q.Now); {
	case o.access.IsEntry(&q.Request):
		return o.start(req, q)
	case mark.IsPlaced() && !request.IsRecorded(q.Path):
		o.follow(req, q, mark)
	case isApple(req) && strings.HasPrefix(q.Path, "/vod/"):
		return o.routeFinished(req, q)
	}
	return LookUp, nil
}

// start places a viewer who requests a title's multivariant playlist or MPD.
func (o *offloader) start(req *web.Request, q *Decision) (Next, *web.Response) {
	isLive := !request.IsRecorded(q.Path)
	if isLive && q.IsMPD() && o.counter.ReloadsMPD(req, &q.Request) {
		return LookUp, nil
	}
	dir := q.Path[:strings.LastIndexByte(q.Path, '/')]
	t, isRead := o.titles.peek(dir, q)
	if !isRead {
		return q.waitFor(lacksTitle), nil
	}
	q.offload.decided = true
	takesMark := o.takesMark(&q.Request)
	if !o.isEligible(req, &q.Request) || !takesMark && isApple(req) || o.staysForWatermarks(req, &q.Request) {
		o.cdns.Expect(o.titles.startingRate(t, q), q.Now)
		return LookUp, nil
	}
	v := o.viewer(req, &q.Request, !takesMark)
	q.offload.starts = o.cdns.Start(&v, o.titles.startingRate(t, q), takesMark, q.Now)
	switch {
	case !q.offload.starts || !isLive:
	case takesMark:
		q.offload.mark = v.PlacedAt(q.Now)
		if t.hasSteadyForm() {
			q.useSteadyForm()
		}
	case q.Path == dir+"/index.mpd" && t.hasSteadyForm(): // players reload an MPD where they were redirected to
		return Respond, o.redirect(req, q, strings.TrimSuffix("steady.mpd?"+req.Query, "?"))
	}
	return LookUp, nil
}

// takesMark reports whether a request is for a live channel's multivariant playlist.
func (o *offloader) takesMark(q *access.Request) bool {
	return o.access.IsEntry(q) && !request.IsRecorded(q.Path) && !request.IsMPD(q.Path)
}

// follow lets the media playlist of a viewer who was placed be signed.
func (o *offloader) follow(req *web.Request, q *Decision, mark cdn.ViewerMark) {
	dir := dirOf(q.Path)
	if !q.MaySign(dir) || !q.MaxQuality.Any() && live.MultivariantDir(q.Path) == "" {
		return
	}
	v := o.listingViewer(req, &q.Request, mark)
	q.offload.mark, q.offload.to = mark, o.cdns.For(&v, q.Now)
	if v.Edges == cdn.UnlistedEdges && o.cdns.MayOffload(mark) {
		o.marks.note(v.Device, mark, q.Now)
	} else if to := q.offload.to; to != nil && to.Pulse != nil {
		to.Pulse.IsFresh(q.Now) // if it has stopped, the next playlist lists another
	}
}

// routeFinished decides about a video's media playlist for a player that must not be redirected for segments. Only
// video with separate audio is signed. The audio then tells the edge that the viewer watches, and ends with their right.
// Catch-up shares its directory with the live channel, which a signature must not open for so long.
func (o *offloader) routeFinished(req *web.Request, q *Decision) (Next, *web.Response) {
	if !q.Gzip || !o.isEligible(req, &q.Request) {
		return LookUp, nil
	}
	v := o.viewer(req, &q.Request, false)
	v.Edges = cdn.NoEdges // the player loads this playlist once
	if o.cdns.IsOverflowing(q.Now) {
		v.ViewerMark = v.PlacedAt(q.Now)
	}
	to := o.cdns.For(&v, q.Now)
	if to == nil {
		return LookUp, nil
	}
	t, isRead := o.titles.peek(live.MultivariantDir(q.Path), q)
	if !isRead {
		return q.waitFor(lacksTitle), nil
	}
	dir := dirOf(q.Path)
	if r := t.rendition(dir); r.isAlone && r.hasSeparateAudio && q.MaySign(dir) {
		q.offload.to, q.offload.finished = to, true
	}
	return LookUp, nil
}

// redirectSegment sends a viewer to their CDN or autoscaled edge for one segment.
func (o *offloader) redirectSegment(req *web.Request, q *Decision) (Next, *web.Response) {
	if !o.mayRedirect(req, &q.Request) || vlc.NeedsHiddenLength(req, &q.Target) {
		return LookUp, nil
	}
	to := q.offload.to
	if !q.offload.probed {
		to = o.segmentSender(req, q)
	}
	q.offload.to = nil // unless the viewer is redirected
	if to == nil {
		return LookUp, nil
	}
	t, isRead := o.titles.peek(live.MultivariantDir(q.Path), q)
	if !isRead {
		return q.waitFor(lacksTitle), nil
	}
	path, prefix := q.Path, prefixFor(q, t, to)
	if prefix == "" || !t.hasDirectory(dirOf(path)) && !o.live.Knows(path) { // any name would cost a signature, and count as a title
		return LookUp, nil
	}
	mayBeMarked := o.mayBeWatermarked(path)
	var pattern *string
	if mayBeMarked {
		prefix = path
		pattern, isRead = o.patterns.peek(q)
	}
	switch {
	case !isRead:
		return q.waitFor(lacksPattern), nil
	case to.Pulse != nil && !q.offload.probed && !to.Pulse.IsFresh(q.Now):
		return q.waitFor(lacksPulse), nil
	case to.Pulse == nil && prefix == q.Path && !q.offload.awaited: // no other request shares its signature, which is too slow for an event loop
		return q.waitFor(lacksTitle), nil
	}
	if mayBeMarked {
		path = o.pickVariant(q, pattern)
		prefix = path
	}
	if !signature.Plain(prefix) {
		return LookUp, nil
	}
	resp := o.redirect(req, q, to.Redirect(web.EscapePath(path), prefix, q.Now))
	o.presence.Served(q.Path, q.CDNLoop, q.Now)
	if o.live.Recorded(q.Path) {
		o.access.MarkReplay(&q.Request, q.Now)
	}
	if o.counter.Enabled() {
		var viewer audience.Request
		q.offload.to = to
		o.counter.Expect(&viewer, req, &q.Request, counting.CDN{Name: to.Name}, q.Now)
		viewer.Handout.Sizes = o.sizes
		if path != q.Path {
			viewer.Handout.Sizes = secondSizes{o.sizes}
		}
		resp.Sent = o.counter.RecordRedirect(&viewer)
	}
	return Respond, resp
}

// segmentSender returns where a viewer is to be redirected for a segment; nil: nowhere.
func (o *offloader) segmentSender(req *web.Request, q *Decision) *cdn.Endpoint {
	device := deviceOf(req, &q.Request)
	mark := o.marks.of(device)
	if mark == 0 || request.IsRecorded(q.Path) {
		mark = cdn.GroupMark(device)
	}
	if !o.cdns.MayOffload(mark) {
		return nil
	}
	v := o.viewer(req, &q.Request, true)
	v.ViewerMark = mark
	return o.cdns.For(&v, q.Time())
}

// awaitPulse finds a sender for a segment that is alive. After two silent edges this one sends it, since a whole zone may be lost.
func (o *offloader) awaitPulse(ctx context.Context, req *web.Request, q *Decision) {
	q.offload.probed = true
	for range 2 {
		if to := o.segmentSender(req, q); to == nil || to.Pulse == nil || to.Pulse.Await(ctx) {
			q.offload.to = to
			return
		}
	}
}

// handout describes what a viewer's player takes of a signed playlist.
func (o *offloader) handout(req *web.Request, q *Decision, l *audience.Listing) audience.Handout {
	h := audience.Handout{Sizes: o.sizes, Listing: l, Track: uint64(q.offload.mark), FFmpeg: isFFmpeg(req)}
	t, _ := o.titles.peek(live.MultivariantDir(q.Path), q)
	if isVariant := t.rendition(dirOf(q.Path)).bitrate > 0; !isVariant || h.FFmpeg { // other players take one variant at a time
		h.Track ^= xxhash.Sum64String(q.Path)
	}
	return h
}

// isFFmpeg reports whether the player reads HLS with FFmpeg, which loads the start of all renditions before it plays one.
func isFFmpeg(req *web.Request) bool {
	agent := req.Header.Get("User-Agent")
	return strings.Contains(agent, "Lavf") || strings.Contains(agent, "mpv")
}

func (o *offloader) redirect(req *web.Request, q *Decision, location string) *web.Response {
	resp := web.NewResponse(http.StatusFound, nil, "Location", location, "Cache-Control", "private, no-store", timingField, "*")
	return o.reply.Direct(req, q.Class, resp)
}

// awaitTitle waits until a request's title has been read.
func (o *offloader) awaitTitle(ctx context.Context, q *Decision) {
	o.titles.await(ctx, o.titleDir(&q.Request))
	q.offload.awaited = true
}

// titleDir returns the directory of the multivariant playlist for a request.
func (o *offloader) titleDir(q *access.Request) string {
	if o.access.IsEntry(q) {
		return q.Path[:strings.LastIndexByte(q.Path, '/')]
	}
	return live.MultivariantDir(q.Path)
}

// prefixFor returns what the signature for a segment may open; "": there can be none. It is the segment's directory if the
// viewer may have all of that, so that one signature for a CDN serves many requests.
func prefixFor(q *Decision, t *title, to *cdn.Endpoint) string {
	switch dir := dirOf(q.Path); {
	case to.Pulse == nil && q.MaySign(dir) && (q.MaxQuality.Any() || t.rendition(dir).isAlone):
		return dir
	case signature.Plain(q.Path):
		return q.Path
	}
	return ""
}

// MaySign reports whether a directory can be signed, is within one title, and is open to an admitted viewer's token.
func (q *Decision) MaySign(dir string) bool {
	if !isTitlePath(dir) || strings.Count(dir, "/") < 3 || !signature.Plain(dir) || q.IsLimitedInTime() {
		return false
	}
	g := &q.Grant
	return g.Account != nil || g.Claims == nil || g.IsFree() || g.Claims.Opens(token.Ask{Path: dir})
}

func isTitlePath(path string) bool {
	return strings.HasPrefix(path, "/live/") || strings.HasPrefix(path, "/vod/")
}

// dirOf has the last slash.
func dirOf(path string) string { return path[:strings.LastIndexByte(path, '/')+1] }

// takes reports whether an autoscaled edge or a CDN relieves the edge of a request's viewer, or will as soon as the edge is full.
func (o *offloader) takes(req *web.Request, q *access.Request) bool {
	if !o.cdns.InUse() || !o.isEligible(req, q) || o.staysForWatermarks(req, q) {
		return false
	}
	isSigned := q.Class == cache.Playlist && (o.takesMark(q) || cdn.MarkIn(req.Query, q.Time()).IsPlaced() && !request.IsRecorded(q.Path))
	mayHaveParts := !request.IsRecorded(q.Path) && strings.HasSuffix(q.Path, "/index.m3u8") && !o.live.LacksParts(&q.Target)
	switch {
	case isSigned, q.Class == cache.Init:
	case q.Class == cache.Segment && o.mayRedirect(req, q):
	case q.Class == cache.Playlist && !mayHaveParts && !isApple(req):
	default:
		return false
	}
	v := o.viewer(req, q, !isSigned && q.Class != cache.Init)
	return o.cdns.CanTake(&v)
}

// isEligible reports whether a viewer's player can load from another host, without its credentials.
func (o *offloader) isEligible(req *web.Request, q *access.Request) bool {
	switch c := q.Grant.Claims; {
	case !isTitlePath(q.Path), q.IsLimitedInTime(): // a CDN cannot tell when a segment was broadcast
		return false
	case c != nil && c.Signed.Container != "": // such a token is bound to URLs, and segments renew it
		return false
	case req.Header.Has(request.CacheField), request.CameThroughEdge(q.CDNLoop): // a cache has to get the bytes
		return false
	case !isFromPage(req):
		return true
	case isBareVideoElement(req):
		return false
	}
	// A browser refuses a response for all pages to a request with credentials (Fetch, 3.2.5).
	asksWithCookies := req.Header.Has("Origin") && req.Header.Has("Cookie") || o.cors.IsMarked(req)
	return !asksWithCookies && q.Carrier != token.Cookie && q.Carrier != token.Authorization
}

// isBareVideoElement reports whether the player is Chromium's own, in a <video> without the attribute crossorigin. That
// stops at a segment from another host.
func isBareVideoElement(req *web.Request) bool {
	return strings.HasSuffix(req.Header.Get("Accept-Encoding"), "identity;q=1, *;q=0") && !req.Header.Has("Origin")
}

// mayRedirect reports whether a request is for a whole segment that is complete, by a player that may be redirected.
func (o *offloader) mayRedirect(req *web.Request, q *access.Request) bool {
	if !cdn.IsMedia(q.Path) || !web.IsPlain(q.Path) || lowlatency.IsPart(q.Path) || isApple(req) || !o.isEligible(req, q) {
		return false
	}
	if strings.Contains(req.Query, cdn.Direct) {
		return false
	}
	if r := req.Header.Get("Range"); r != "" && r != "bytes=0-" { // a CDN would pull all of a large file for a key frame
		return false
	}
	return dash.IsSlot(q.Path) || !o.live.Awaits(&q.Target)
}

// isApple reports whether the player is Apple's, whose segments "MUST NOT use HTTP redirects" (HLS authoring 8.18).
func isApple(req *web.Request) bool {
	return req.Header.Has("X-Playback-Session-Id") || strings.Contains(req.Header.Get("User-Agent"), "AppleCoreMedia")
}

// changesScheme reports whether a player is known to follow a redirect from HTTP to HTTPS. By default Android's does not.
func changesScheme(req *web.Request) bool {
	agent := req.Header.Get("User-Agent")
	for _, name := range [...]string{"Lavf", "VLC", "mpv", "Kodi", "GStreamer"} {
		if strings.Contains(agent, name) {
			return true
		}
	}
	return isFromPage(req)
}

// viewer describes one who has no mark. Their group follows from their device.
func (o *offloader) viewer(req *web.Request, q *access.Request, isRedirected bool) cdn.Viewer {
	v := o.markedViewer(req, q, cdn.GroupMark(deviceOf(req, q)))
	v.Plain = isRedirected && !v.Secure && !changesScheme(req)
	return v
}

// listingViewer describes one for whom a live playlist is made.
func (o *offloader) listingViewer(req *web.Request, q *access.Request, mark cdn.ViewerMark) cdn.Viewer {
	v := o.markedViewer(req, q, mark)
	if v.Edges == cdn.RedirectedEdges {
		v.Edges = cdn.UnlistedEdges
	}
	return v
}

func (o *offloader) markedViewer(req *web.Request, q *access.Request, mark cdn.ViewerMark) cdn.Viewer {
	v := cdn.Viewer{ViewerMark: mark, Secure: q.IsSecure()}
	if o.countries != nil && o.cdns.GoesByCountry() {
		v.Country = o.countries.Lookup(q.Grant.Client())
	}
	if o.cdns.HasEdges() {
		o.addWay(&v, req, q)
	}
	return v
}

// addWay adds what decides about a viewer's autoscaled edge.
func (o *offloader) addWay(v *cdn.Viewer, req *web.Request, q *access.Request) {
	table := o.table()
	site, err := o.access.Site(req, q)
	if table == nil || err != nil {
		return
	}
	client := q.Grant.Client()
	v.Way = table.WayOf(reach.Arrival{Site: site, Client: client, TLS: req.TLS, Forwarded: o.access.IsForwarded(req)})
	v.Edges, v.Zone, v.Device = cdn.RedirectedEdges, table.ZoneOf(client), deviceOf(req, q)
	if isApple(req) {
		v.Edges = cdn.ListedEdges
	}
	v.ChangesScheme, v.Fragile = isApple(req) || changesScheme(req), vlc.EndsAtLostSegment(req)
}

// deviceOf returns a hash that is the same for all requests of a viewer's player.
func deviceOf(req *web.Request, q *access.Request) uint64 {
	address := q.Grant.Client().As16()
	device := xxhash.Sum64(address[:]) ^ xxhash.Sum64String(req.Header.Get("User-Agent"))
	if c := q.Grant.Claims; c != nil {
		device ^= xxhash.Sum64String(c.Subject) >> 1
	}
	return device
}
