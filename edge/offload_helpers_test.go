package edge

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	paths "path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/audience"
	"weir/edge/cdn"
	"weir/edge/cdn/signature"
	"weir/edge/internal/live"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

const (
	cdnKey, cdnPullKey = "the-key-that-signs-URLs-for-the-CDN", "the-pull-key-of-the-CDN"
	filmDir            = "/vod/film/0123456789abcdef/"
)

// broadcast is an origin with the channel news, which follows the clock, and the video film. Both have hd, sd and audio.
func broadcast(ctx context.Context, req *web.Request) (*web.Response, error) {
	dir, name := paths.Split(req.Path)
	text, isLive := "", !strings.Contains(dir, "@") && strings.HasPrefix(dir, "/live/")
	switch isRendition := strings.HasSuffix(dir, "d/") || strings.HasSuffix(dir, "/audio/"); {
	case strings.Contains(dir, "/nothing/"):
		return web.NewResponse(http.StatusNotFound, web.String("absent"), "Cache-Control", "max-age=1"), nil
	case name == "broken.m4s":
		return web.NewResponse(http.StatusServiceUnavailable, web.String("the disk has failed"), "Cache-Control", "no-store"), nil
	case strings.Contains(dir, "/flat/") && !isRendition: // its renditions share a directory
		text = "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1,RESOLUTION=640x360\nhd/low.m3u8\n#EXT-X-STREAM-INF:BANDWIDTH=5,RESOLUTION=1920x1080\nhd/high.m3u8\n"
	case strings.HasSuffix(name, ".mpd"):
		return web.NewResponse(http.StatusOK, web.String(mpdOf(10)), "Cache-Control", "max-age=1"), nil
	case !strings.HasSuffix(name, ".m3u8"):
		return media(ctx, req)
	case !isRendition:
		text = strings.ReplaceAll(`#EXTM3U
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="en",URI="audio/NAME"
#EXT-X-STREAM-INF:BANDWIDTH=5000000,RESOLUTION=1920x1080,AUDIO="a"
hd/NAME
#EXT-X-STREAM-INF:BANDWIDTH=1000000,RESOLUTION=640x360,AUDIO="a"
sd/NAME
`, "/NAME", "/"+name)
	case strings.Contains(dir, "@"):
		text = strings.ReplaceAll(datedWindow(100, false), "\ne-", "\n../../"+paths.Base(dir)+"/e-") + "#EXT-X-ENDLIST\n"
	case !isLive:
		text = datedWindow(100, false) + "#EXT-X-ENDLIST\n"
	default:
		text = datedWindow(newestSegment(), name == "index.m3u8" && !strings.HasSuffix(dir, "/unparted/"))
	}
	return web.NewResponse(http.StatusOK, web.String(text), "Content-Type", "application/vnd.apple.mpegurl", "Cache-Control", "max-age=1"), nil
}

// statingRate has an origin state a measured bit rate in its responses, and serve endless MPEG-TS, once a rate is set.
func statingRate(origin web.Handler, rate *atomic.Pointer[string]) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		text := rate.Load()
		if text == nil {
			return origin.Serve(ctx, req)
		}
		resp, err := withChunks(origin, "h264").Serve(ctx, req)
		if err == nil {
			resp.Header.Set(web.RateField, *text)
		}
		return resp, err
	})
}

func newestSegment() int64 { return time.Now().Unix()/2 - 1 }

// datedWindow lists fifteen segments of 2 s, whose numbers follow from their dates.
func datedWindow(last int64, hasParts bool) string {
	var b strings.Builder
	b.WriteString("#EXTM3U\n#EXT-X-VERSION:6\n#EXT-X-TARGETDURATION:2\n")
	if hasParts {
		b.WriteString("#EXT-X-PART-INF:PART-TARGET=0.5\n")
	}
	fmt.Fprintf(&b, "#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-MAP:URI=\"init.mp4\"\n", last-14)
	for n := last - 14; n <= last; n++ {
		fmt.Fprintf(&b, "#EXT-X-PROGRAM-DATE-TIME:%s\n#EXTINF:2.000,\ne-%d.m4s\n", time.Unix(2*n, 0).UTC().Format(time.RFC3339), n)
	}
	return b.String()
}

// cdnFaults are what a simulated CDN does otherwise than its recipe says.
type cdnFaults struct {
	down, silent bool
	lostEdges    bool   // its pulls hang, but it refuses by itself
	key, pullKey string // "": the right ones
	skew         time.Duration
	minTTL       time.Duration // for responses of 200, whatever they say
	errorTTL     time.Duration
	lenient      string // what it does not check: signature, expiry, path or all
	keysByQuery  bool

	front   bool // it is in front of the whole edge, and checks nothing
	drops   string
	getOnly bool
}

// A simulatedCDN checks weir's token, and caches by the path.
type simulatedCDN struct {
	edge *Edge

	mu       sync.Mutex
	faults   cdnFaults
	stored   map[string]storedResponse
	requests int
}

type storedResponse struct {
	got
	until time.Time
}

func (c *simulatedCDN) set(f cdnFaults) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults = f
}

func (c *simulatedCDN) roundTrip(r *http.Request) (got, error) {
	c.mu.Lock()
	f, key := c.faults, r.URL.Path
	if f.keysByQuery {
		key += r.URL.RawQuery
	}
	kept := c.stored[key]
	c.requests++
	c.mu.Unlock()
	switch {
	case f.down:
		return got{}, errors.New("connection refused")
	case f.silent:
		<-r.Context().Done()
		return got{}, r.Context().Err()
	case !f.front && !f.admits(r.URL), f.getOnly && r.Method != http.MethodGet:
		return read(web.NewResponse(http.StatusForbidden, web.String("denied"), "Date", web.FormatHTTPDate(time.Now().Add(f.skew)))), nil
	case time.Now().Before(kept.until):
		return kept.got, nil
	case f.lostEdges:
		<-r.Context().Done()
		return got{}, r.Context().Err()
	}
	resp, err := c.edge.Serve(r.Context(), f.pull(r))
	if err != nil {
		return got{}, err
	}
	g := read(resp)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stored[key] = storedResponse{g, time.Now().Add(f.lifetime(g))}
	return g, nil
}

func (f *cdnFaults) admits(u *url.URL) bool {
	var claims struct {
		Path []string
		Exp  int64
	}
	_, rest, _ := strings.Cut(u.Query().Get("token"), ".")
	payload, _, _ := strings.Cut(rest, ".")
	text, _ := base64.RawURLEncoding.DecodeString(payload)
	if json.Unmarshal(text, &claims) != nil || len(claims.Path) != 1 {
		return f.lenient == "all"
	}
	sign, _ := signature.New(signature.Weir, "", cmp.Or(f.key, cdnKey), "")
	isSigned := strings.HasPrefix(u.RawQuery+"&", sign(claims.Path[0], time.Unix(claims.Exp, 0))+"&")
	return (isSigned || f.lenient == "signature") && (time.Now().Add(f.skew).Unix() < claims.Exp || f.lenient == "expiry") &&
		(strings.HasPrefix(u.Path, claims.Path[0]) || f.lenient == "path")
}

func (f *cdnFaults) pull(r *http.Request) *web.Request {
	req := newRequest(r.Method, "/")
	req.Path, req.Sent, _ = web.ParsePath(r.URL.EscapedPath())
	if !f.front && f.pullKey != "none" {
		req.Header.Add(cdn.KeyField, cmp.Or(f.pullKey, cdnPullKey))
	}
	for name := range r.Header {
		if f.front && name != f.drops {
			req.Header.Add(name, r.Header.Get(name))
		}
	}
	if f.front && f.drops != "query" {
		req.Query = r.URL.RawQuery
	}
	return req
}

func (f *cdnFaults) lifetime(g got) time.Duration {
	switch caching := g.Get("Cache-Control"); {
	case g.Status != http.StatusOK:
		return f.errorTTL
	case strings.Contains(caching, "private"):
		return f.minTTL
	}
	return time.Minute
}

// An offloadRig is an edge with subscribers, a simulated uplink of 100 Mbit/s, and the CDNs a and b.
type offloadRig struct {
	measured    atomic.Pointer[string]                // what the origin states as the rate of its titles
	sizeOf      atomic.Pointer[func(path string) int] // of each segment; -1: no response; below: minus a status; nil: a few words
	heads, gets atomic.Int64                          // the origin's requests for such segments
	*Edge
	t        testing.TB
	cdns     *cdn.Set
	audience *audience.Counter
	register *register
	ann      string
	a, b     *simulatedCDN

	sent   atomic.Int64 // by the edge, as far as the test says
	totals atomic.Pointer[map[string]cdn.Totals]

	processor atomic.Int64 // the percent that are in use
}

const rigUplink = 100_000_000 / 8

// origin is [broadcast] with segments of the sizes that the test has chosen.
func (r *offloadRig) origin(ctx context.Context, req *web.Request) (*web.Response, error) {
	sizeOf := r.sizeOf.Load()
	if sizeOf == nil || !strings.HasPrefix(paths.Base(req.Path), "e-") {
		return broadcast(ctx, req)
	}
	if req.Method == http.MethodHead {
		r.heads.Add(1)
	} else {
		r.gets.Add(1)
	}
	size := (*sizeOf)(req.Path)
	switch {
	case size == -1:
		return unreachable(ctx, req)
	case size < 0:
		return web.NewResponse(-size, web.Bytes(nil)), nil
	}
	return web.NewResponse(http.StatusOK, web.Bytes(make([]byte, size)), "Cache-Control", "max-age=60"), nil
}

// RoundTrip implements [http.RoundTripper].
func (r *offloadRig) RoundTrip(req *http.Request) (*http.Response, error) {
	to := r.a
	if req.URL.Host == "b.cdn" {
		to = r.b
	}
	g, err := to.roundTrip(req)
	if err != nil {
		return nil, err
	}
	resp := &http.Response{StatusCode: g.Status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(g.text))}
	for f := range flat(g).All() {
		resp.Header.Add(f.Name, f.Value)
	}
	return resp, nil
}

func newOffloadRig(t testing.TB, o Options, with cdn.Options) *offloadRig {
	r := &offloadRig{t: t, register: newRegister(t), audience: audience.New(audience.Options{})}
	r.ann = r.register.put(subscriber.Subscriber{Name: "ann", Packages: []string{"basic"}})[0]
	r.totals.Store(new(map[string]cdn.Totals))
	registry := prometheus.NewRegistry()
	with.Transport, with.Registerer = r, registry
	with.Audience = func() []audience.CDN { return r.audience.Snapshot().CDNs }
	with.Totals = func() map[string]cdn.Totals { return *r.totals.Load() }
	r.cdns = cdn.New(with)
	o.CDNs, o.Audience, o.Subscribers, o.Registerer = r.cdns, r.audience, r.register.Copy, registry
	o.Quality = func() QualityPolicy { return QualityPolicy{Auto: true} }
	o.Usage = func() Usage {
		return Usage{Sent: r.sent.Load(), MaxRate: rigUplink, Processor: float64(r.processor.Load()), MaxProcessor: 100}
	}
	r.Edge = awareEdge(t, live.PlaylistsOptions{NoPrefetch: true, Registerer: registry}, o, statingRate(web.HandlerFunc(r.origin), &r.measured))
	r.a = &simulatedCDN{edge: r.Edge, stored: map[string]storedResponse{}}
	r.b = &simulatedCDN{edge: r.Edge, stored: map[string]storedResponse{}}
	var running sync.WaitGroup
	for _, run := range []func(context.Context) error{r.Edge.Run, r.cdns.Run, r.audience.Run} {
		running.Go(func() { _ = run(t.Context()) })
	}
	t.Cleanup(running.Wait)
	return r
}

func provider(name, use string) cdn.Provider {
	return cdn.Provider{Name: name, Kind: signature.Weir, Site: "http://" + name + ".cdn", Key: cdnKey, PullKeys: []string{cdnPullKey}, Use: use}
}

func (r *offloadRig) configure(all ...cdn.Provider) {
	commit, err := r.cdns.Prepare(all)
	if err != nil {
		r.t.Fatal(err)
	}
	commit()
}

// use configures CDNs, and waits for their checks.
func (r *offloadRig) use(all ...cdn.Provider) {
	r.configure(all...)
	wait(3 * time.Second)
}

// load returns the status of a URL that a playlist in a directory lists, or that a redirect names.
func (r *offloadRig) load(dir, uri string) int {
	r.t.Helper()
	if !strings.Contains(uri, "://") {
		return get(r.t, r, dir+uri).Status
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Millisecond)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, uri, nil)
	resp, err := r.RoundTrip(req)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

// A hlsViewer reloads one rendition of the channel, and fails the test if a listed segment moves without need.
type hlsViewer struct {
	rig      *offloadRig
	fields   []string
	address  netip.AddrPort
	dir, uri string // of the media playlist
	mayMove  bool   // their player accepts that

	listed map[string]string // the URLs by the segments' names
	gaps   int               // in the last playlist
}

// tune starts a viewer at a multivariant playlist; nil: they were refused.
func (r *offloadRig) tune(target string, device int, fields ...string) *hlsViewer {
	r.t.Helper()
	v := &hlsViewer{rig: r, fields: fields, listed: map[string]string{}, dir: target[:strings.LastIndexByte(target, '/')+1] + "hd/",
		address: netip.AddrPortFrom(netip.AddrFrom4([4]byte{198, 18, byte(device >> 8), byte(device)}), 1)}
	g := v.get(target)
	_, rest, found := strings.Cut(g.text, "\nhd/")
	if !found {
		return nil
	}
	v.uri, _, _ = strings.Cut(rest, "\n")
	return v
}

func (v *hlsViewer) get(target string) got {
	req := newRequest(http.MethodGet, target, v.fields...)
	req.Remote = v.address
	return ask(v.rig.t, v.rig, req)
}

// reload returns the URI of the newest segment.
func (v *hlsViewer) reload() (newest string) {
	t := v.rig.t
	t.Helper()
	g := v.get(v.dir + v.uri)
	if g.Status != http.StatusOK {
		return fmt.Sprint(g.Status)
	}
	v.gaps = strings.Count(g.text, "#EXT-X-GAP\n")
	for _, uri := range urisIn(g.text) {
		where, _, _ := strings.Cut(uri, "?")
		name := paths.Base(where)
		if before, known := v.listed[name]; known && before != uri && !v.mayMove {
			t.Errorf("%s was listed as\n%s, and now as\n%s", name, before, uri)
		}
		v.listed[name], newest = uri, uri
	}
	return newest
}

// source returns where the newest segment comes from, after redirects: a, b, or the edge.
func (v *hlsViewer) source() string {
	v.rig.t.Helper()
	uri := v.reload()
	if strings.HasPrefix(uri, "e-") {
		uri = cmp.Or(v.get(v.dir+uri).Get("Location"), "edge")
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(uri, "http://"), ".cdn/")
	return name
}

// watch reloads every 2 s, and returns the sources without repetitions.
func (v *hlsViewer) watch(d time.Duration) (sources []string) {
	v.rig.t.Helper()
	for range d / (2 * time.Second) {
		wait(2 * time.Second)
		if s := v.source(); len(sources) == 0 || sources[len(sources)-1] != s {
			sources = append(sources, s)
		}
	}
	return sources
}

func urisIn(text string) (all []string) {
	for line := range strings.Lines(text) {
		if line[0] != '#' {
			all = append(all, strings.TrimSpace(line))
		}
	}
	return all
}

// pullStatus requests a path as it is written, with the pull key.
func (r *offloadRig) pullStatus(raw string) int {
	req := newRequest(http.MethodGet, "/", cdn.KeyField, cdnPullKey)
	req.Path, req.Sent, _ = web.ParsePath(raw)
	return ask(r.t, r, req).Status
}
