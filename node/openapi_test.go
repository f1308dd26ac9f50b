package node

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/system/statedir"
)

// startUnder starts a node of any kind whose admin listener is held to c.
func startUnder[C config.Origin | config.Edge | config.Serve](c *contract, cfg *C, kind func(Options[C]) (*Node, error)) *running {
	c.t.Helper()
	log, reg := &record{}, prometheus.NewRegistry()
	n, err := kind(Options[C]{Config: cfg, Log: log.logger(), Registry: reg, observe: c.observe})
	if err != nil {
		c.t.Fatal(err)
	}
	return start(c.t, n, log, reg)
}

// hasRoutesOf compares the routes of the node that c observed last with those that the document gives to some kinds of node.
func (c *contract) hasRoutesOf(t *testing.T, n *running, inFleet bool, kinds ...string) {
	t.Helper()
	base, operations := "http://"+n.Addrs().Admin, openAPI().operations
	if _, text := ask(t, "GET", base+api.OpenAPIPath, "X-Forwarded-For", "192.0.2.1"); text != api.OpenAPI {
		t.Errorf("%v serves another document: %.200s", kinds, text)
	}
	registered := c.routes
	var parts api.Parts
	for _, kind := range kinds {
		parts |= map[string]api.Parts{"origin": api.OnOrigin, "edge": api.OnEdge, "encode": api.OnEncoder}[kind]
	}
	for _, op := range api.Pages().Operations {
		want := api.Lookup(op.ID).On&parts != 0
		if has := slices.Contains(registered, op.Route); has != want {
			t.Errorf("%v has %s: %v; the table says %v", kinds, op.Route, has, want)
		}
	}
	for route, op := range operations {
		want := slices.ContainsFunc(op.Nodes, func(kind string) bool { return slices.Contains(kinds, kind) }) && (inFleet || !op.isOfFleet())
		if has := slices.Contains(registered, route); has != want {
			t.Errorf("%v has %s: %v; the document says %v", kinds, route, has, want)
		}
	}
}

func (op documented) isOfFleet() bool { return slices.Contains(op.Tags, "Fleet") }

// allSucceeded fails for each operation that no request has succeeded in: those of a fleet, or all others.
func (c *contract) allSucceeded(ofFleet bool) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, route := range slices.Sorted(maps.Keys(openAPI().operations)) {
		needsDatabase := openAPI().operations[route].isOfFleet() || route == "POST "+api.StoreMovePath
		if needsDatabase == ofFleet && !c.succeeded[route] {
			c.t.Errorf("no request to %s has succeeded: add one to this test", route)
		}
	}
}

// A client that is generated from the document has a method for each route of a node, and none that the node lacks.
func TestEachKindOfNodeHasTheRoutesOfTheOpenAPIDocument(t *testing.T) {
	c := newContract(t)
	c.hasRoutesOf(t, startUnder(c, originConfig(), NewOrigin), false, "origin")
	c.hasRoutesOf(t, startUnder(c, edgeConfig("http://"+unusedAddr(t)), NewEdge), false, "edge")
	encoder := originConfig()
	encoder.Encoder.Origins = []string{"http://" + unusedAddr(t)}
	c.hasRoutesOf(t, startUnder(c, encoder, NewEncoder), false, "encode")

	c.hasRoutesOf(t, startUnder(c, serveConfigIn(t), NewServe), false, "origin", "edge", "serve")
}

func serveConfigIn(t *testing.T) *config.Serve {
	file := filepath.Join(t.TempDir(), "weir.yaml")
	text := "state: .\nports: {http: '127.0.0.1:0', rtmp: none, srt: none, ingest: '127.0.0.1:0', admin: '127.0.0.1:0'}\nedge: {drain: {delay: 0s}}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	both, _, err := config.CheckServe(file)
	if err != nil {
		t.Fatal(err)
	}
	return both
}

// walkMembership has a machine take an invitation of a weir serve, and removes it.
func walkMembership(t *testing.T, c *contract) {
	cfg := serveConfigIn(t)
	dir, err := statedir.Open(cfg.State)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	first := walker{t, startUnder(c, cfg, NewServe), cfg.Edge.Admin.Token}
	made := first.call(`POST invitations {"role": "edge", "address": "127.0.0.1", "expires_in": 600}`)
	o := membership.JoinOptions{Config: serveConfigIn(t), Name: "edge2", Check: func(context.Context) error { return nil }}
	if o.Invitation, err = membership.ParseInvitation(fmt.Sprint(made["text"])); err == nil {
		_, err = membership.Join(t.Context(), o)
	}
	if err != nil {
		t.Fatal(err)
	}
	first.calls(`
		GET membership
		PUT address {"address": "127.0.0.1"}
		DELETE membership/edge2?force=true
		DELETE invitations/%s`, made["id"])
}

// A walker sends requests that must succeed to one node.
type walker struct {
	*testing.T
	node  *running
	token string
}

// call sends "METHOD PATH BODY", and returns the response's fields. A path is below /api/v1/ unless it starts with a slash.
func (w walker) call(format string, args ...any) (fields map[string]any) {
	w.Helper()
	method, rest, _ := strings.Cut(fmt.Sprintf(format, args...), " ")
	at, body, _ := strings.Cut(rest, " ")
	if !strings.HasPrefix(at, "/") {
		at = "/api/v1/" + at
	}
	r, err := http.NewRequestWithContext(w.Context(), method, "http://"+w.node.Addrs().Admin+at, strings.NewReader(body))
	if err != nil {
		w.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+w.token)
	r.Header.Set("Content-Type", "application/json")
	r.Close = true
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		w.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode/100 != 2 {
		w.Errorf("%s %s: %d %s %v", method, at, resp.StatusCode, text, err)
	}
	_ = json.Unmarshal(text, &fields) // some responses are plain text
	return fields
}

// calls sends a request for each line.
func (w walker) calls(format string, args ...any) {
	w.Helper()
	for line := range strings.Lines(strings.TrimSpace(fmt.Sprintf(format, args...))) {
		w.call("%s", strings.TrimSpace(line))
	}
}

// The page's types and operators' clients can rely on each operation's schemas, because a real node has met them.
func TestEachOperationSucceedsAsTheOpenAPIDocumentSays(t *testing.T) {
	tier.LongIfRaced(t)
	c := newContract(t)
	cfg := originConfig()
	cfg.Admin.Token, cfg.Store.Dir, cfg.Store.KeepFree, cfg.Channels.Defaults.DVR = adminToken, t.TempDir(), 16*config.MiB, time.Hour
	cfg.Ingest.RequireKey, cfg.Encoder.FFmpeg = true, filepath.Join(t.TempDir(), "ffmpeg") // without it a job fails and can be retried
	cfg.Subscribers.Secret = "a secret of subscribers"
	webhook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(webhook.Close)
	cfg.Alerts.To = []string{webhook.URL}
	origin := walker{t, startOrigin(t, cfg, func(o *Options[config.Origin]) { o.observe = c.observe }), adminToken}
	edgeCfg := issuing(t, "http://"+origin.node.Addrs().Viewers)
	edgeCfg.Name, edgeCfg.Hooks.Sessions = "edge1", true
	edgeCfg.Cluster.StateDir, edgeCfg.CDN.Providers = t.TempDir(), []config.CDNProvider{awayCDN(t)}
	edgeCfg.Admin.Origins, edgeCfg.Admin.OriginToken = []string{"http://" + origin.node.Addrs().Admin}, adminToken
	edge := walker{t, startUnder(c, edgeCfg, NewEdge), adminToken}

	origin.walkChannels()
	origin.walkVideos()
	origin.walkCatalogue()
	origin.walkStore()
	origin.walkSubscribers()
	origin.walkTraces()
	origin.call("POST alert-tests")
	edge.walkEdge()
	edge.calls(`
		GET secrets
		POST secrets/links/replace {"grace": 3600}
		POST secrets/links/end {}`)
	origin.call("GET secrets-exchange?digest=0")
	for _, w := range []walker{origin, edge} {
		w.calls(`
			GET openapi.json
			GET /-/healthy
			GET /-/ready
			GET /metrics
			POST /-/reload
			GET node
			GET machines
			GET headroom?channel=news&viewers=500k&bitrate=5Mbit/s&mpegts=30&ramp=2m
			GET logouts?digest=0
			POST logouts {"digest": "0", "logouts": []}
			GET changes?q=news&offset=0&limit=10`)
		login := w.call(`POST login {"code": %q}`, w.call("POST login-codes")["code"])
		walker{t, w.node, fmt.Sprint(login["token"])}.call("POST logout")
	}
	if status, _ := ask(t, "POST", "http://"+origin.node.Addrs().Admin+"/-/reload"); status != http.StatusUnauthorized { // its errors are no JSON
		t.Errorf("a reload without a token: %d", status)
	}
	origin.calls(`
		POST operators {"name": "carol", "password": "a walk by the river"}
		PATCH operators/carol {"read_only": true}
		POST login {"name": "carol", "password": "a walk by the river"}
		GET operators
		DELETE operators/carol
		DELETE publishers/studio
		DELETE vod/bulletin
		DELETE channels/news?force=true&confirm=true`)
	walkMembership(t, c)
	c.allSucceeded(false)
}

func (w walker) walkChannels() {
	key := w.call(`POST publishers {"name": "studio", "channels": ["*"], "limits": {"rate": "20Mbit/s"}}`)["secret"]
	pushClip(w.T, w.node.Addrs().Ingest, fmt.Sprint(key), "news@a")
	eventually(w, "the channel's segments", func() bool {
		_, text := ask(w.T, "GET", "http://"+w.node.Addrs().Viewers+"/live/news/index.m3u8")
		return strings.Contains(text, "#EXT")
	})
	w.calls(`
		GET publishers
		POST channels/news/switch {"auto": true}
		POST channels/news/dateranges {"id": "break", "start": %q, "planned_duration": 90, "x": {"X-PRICE": 1.5}}
		POST channels/news/dateranges {"id": "break", "duration": 88.5}
		GET channels/news/dateranges
		PUT channels/sport/encoder {"input": [{"url": "http://%[2]s/a.m3u8", "user_agent": "weir"}, "slate"], "ladder": "240p", "linger": "0.5d", "on_air": false, "end": "2099-01-01 20:00"}
		POST channels/sport/extend {"by": 600}
		POST channels-batch {"channels": ["sport", "none"], "settings": {"linger": "1m"}, "add_tags": ["Sport"]}
		POST channels/sport/start
		GET channels/sport
		GET channels/sport/encoder
		GET channels/sport/preview?after=0-0
		POST channels/sport/stop
		POST import {"entries": [{"title": "Radio", "input": "http://%[2]s/1"}], "dry_run": true}
		GET channels?q=sport&order=status&limit=10
		DELETE channels/sport/encoder`, time.Now().Format(time.RFC3339), unusedAddr(w))
	partner := httptest.NewServer(http.HandlerFunc(func(list http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(list, "#EXTINF:-1 catchup=\"shift\",Listed\nhttp://%s/1.ts\n", r.Host)
	}))
	defer partner.Close()
	w.calls(`POST import {"source": "partner", "url": %q}
		GET sources
		GET sources/partner
		GET sources/partner/channels?q=listed
		PATCH sources/partner {"every": 3600}
		POST sources/partner/refresh {}
		POST sources/partner/restore {}
		DELETE sources/partner
		DELETE channels/listed/encoder`, partner.URL)
}

func (w walker) walkVideos() {
	if _, err := w.node.origin.Components().Videos.Add(w.Context(), "sintel", fstest.MapFS{
		"index.m3u8": {Data: []byte("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1000\nvideo.m3u8\n")},
		"video.m3u8": {Data: []byte("#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n#EXTINF:4,\n0.ts\n#EXT-X-ENDLIST\n")},
		"0.ts":       {Data: []byte("sixteen bytes, and sixteen more.")},
	}, nil); err != nil {
		w.Fatal(err)
	}
	id := w.call(`POST jobs {"film": "spring", "size": 8, "fingerprint": "1"}`)["id"]
	w.calls(`
		PUT jobs/spring/source?id=%[1]s&offset=0 half
		POST jobs {"film": "spring", "size": 8, "fingerprint": "1"}
		PUT jobs/spring/sidecars {"fingerprint": "1", "details": {"year": 2019}, "sidecars": [{"path": "spring.nfo", "kind": "nfo", "data": "PG1vdmll"}]}
		POST vod-tree {"files": [{"path": "Show/S01E01.mkv", "size": 8}, {"path": "Show/S01E01.de.srt", "size": 8}, {"path": "a.txt", "size": 1}]}
		GET vod-folders
		DELETE jobs/spring
		PUT vod/tears?file=tears.mp4 the whole file
		POST vod {"asset": "bulletin", "channel": "news"}
		GET vod
		GET vod-name?file=Sintel.mp4
		GET vod/sintel
		GET vod/bulletin
		GET jobs`, id)
	eventually(w, "the job's failure", func() bool { return w.call("GET jobs/tears")["state"] == "failed" })
	w.call("POST jobs/tears/retry?replace=true")
	w.calls(`
		PUT vod/sintel/subtitles/de {0}{25}Hallo
		PATCH vod/sintel/subtitles/de {"by":0.5}
		GET vod/sintel/subtitles
		DELETE vod/sintel/subtitles/de
		PUT vod/sintel/poster %[1]s
		DELETE vod/sintel/poster
		PATCH catalog/films/sintel {"series": "Dragons", "season": 1, "episode": 2}
		GET catalog/series
		PATCH catalog/series/dragons {"description": "About dragons"}
		PUT catalog/series/dragons/poster %[1]s
		DELETE catalog/series/dragons/poster
		GET catalog/series/dragons`, "GIF89a\x01\x00\x01\x00\x80\x00\x00\x00\x00\x00\xff\xff\xff,\x00\x00\x00\x00\x01\x00\x01\x00\x00\x02\x02D\x01\x00;")
}

func (w walker) walkTraces() {
	if _, err := w.node.origin.Components().Watermarks.Pictures(w.Context()); err != nil {
		w.Fatal(err)
	}
	id := w.call(`POST traces {"file": "capture.ts", "size": 5, "subjects": ["ann"]}`)["id"]
	w.calls(`
		PUT traces/%[1]s/capture?offset=0 video
		GET traces/%[1]s
		DELETE traces/%[1]s
		GET traces`, id)
}

func (w walker) walkCatalogue() {
	w.walkImages()
	now := time.Now().UTC()
	w.calls(`
		PATCH catalog/channels/news {"title": "News 24", "tags": ["News"], "number": 1}
		GET catalog/channels/news
		PATCH catalog/films/sintel {"title": "Sintel"}
		GET catalog/films/sintel
		POST catalog/channels/news/programmes {"programmes": [{"title": "Weather", "start": "%[1]s", "end": "%[2]s"}]}
		GET catalog/channels/news/programmes
		GET catalog/channels
		GET catalog/channels?epg=missing
		GET catalog/stations?like=News
		POST recordings {"channel": "news", "programme": "Weather", "asset": "weather", "after": 60}
		GET recordings
		DELETE recordings/weather
		DELETE catalog/channels/news/programmes?from=%[1]s&to=%[2]s
		DELETE catalog/channels/news
		DELETE catalog/films/sintel
		PUT schedules/movies {"schedule": ["bulletin"]}
		GET schedules
		GET schedules/movies
		GET channels/movies
		DELETE schedules/movies
		PUT encryption/all {"encryption": "cbcs"}
		GET encryption/all
		GET encryption/channels/news/keys?from=%[1]s
		GET encryption/videos/sintel/keys
		GET encryption
		DELETE encryption/all
		PUT encryption/channels/spare {"encryption": "cbcs"}
		GET encryption/channels/spare
		DELETE encryption/channels/spare
		PUT encryption/videos/spare {"encryption": "cbcs"}
		GET encryption/videos/spare
		DELETE encryption/videos/spare
		PUT encryption/series/Spare {"encryption": "cbcs"}
		GET encryption/series/Spare
		DELETE encryption/series/Spare`, now.Add(time.Hour).Format(time.RFC3339), now.Add(70*time.Minute).Format(time.RFC3339))
}

func (w walker) walkStore() {
	for _, id := range []string{"a", "b"} {
		lost, err := json.Marshal(records.Record{Kind: "note", Key: id, Value: []byte("{}"), Version: time.Now().UnixMilli()})
		if err == nil {
			err = w.node.origin.Components().Records.Write(w.Context(), records.Change{Kind: records.ConflictKind, Key: id, Value: lost})
		}
		if err != nil {
			w.Fatal(err)
		}
	}
	w.calls(`
		POST store/adopt
		GET store/move
		GET store/conflicts
		POST store/conflicts/a/restore
		DELETE store/conflicts/b
		GET store/kept
		POST store/kept/take {}
		POST store/kept/discard {}`)
}

func (w walker) walkSubscribers() {
	w.calls(`
		PUT packages/basic {"channels": ["news"], "groups": ["Sport"]}
		PUT packages/basic {"all": true}
		PUT subscribers/ann {"packages": ["basic"], "expires": "2030-01-31", "streams": 2, "external_id": "17"}
		PATCH subscribers/ann {"suspended": true, "passes": {"all": "2030-01-01"}}
		POST subscribers/ann/password
		POST subscribers/ann/link
		GET subscribers/ann
		GET subscribers/ann/activity
		GET shared-accounts?q=ann
		GET subscribers?external_id=17
		GET subscribers-export
		POST subscribers-import name,password
		POST subscribers-removal {"subscribers": {"nobody": ""}}
		GET packages
		GET package-choices?q=news
		PUT rights/channels/spare {"countries": ["DE"]}
		GET rights/channels/spare
		GET rights
		PATCH settings {"set": {"player.latency": "steady"}}
		GET settings
		GET settings/export
		DELETE rights/channels/spare
		PUT rights/videos/spare {"countries": ["DE"]}
		GET rights/videos/spare
		DELETE rights/videos/spare
		GET packages/basic
		DELETE subscribers/ann
		DELETE packages/basic`)
	w.calls(`
		POST recovery-key {}
		PUT recovery-key {"public": "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"}
		GET snapshots
		POST snapshots/%s/restore {"all": ["subscribers"], "dry_run": true}`, w.call("POST snapshots")["id"])
}

func (w walker) walkEdge() {
	signed := walker{w.T, w.node, shopKey}.call(`POST tokens {"path": ["/live/news/"], "ttl": 60, "subject": "ann"}`)
	plays(w.T, w.node, fmt.Sprint(signed["token"]), "/live/news/index.m3u8", http.StatusOK)
	w.calls(`
		GET /.well-known/jwks.json
		GET sessions?subject=ann
		GET viewers
		GET viewers/history?channel=news
		GET viewers/days
		GET viewers/report?channel=news&from=yesterday
		GET cdns
		POST cdn-checks {"cdn": "main"}
		GET links
		DELETE links/%s
		POST revocations {"subject": "ann", "for": 3600}
		GET revocations
		POST blocks {"address": "192.0.2.0/24", "for": 60}
		GET blocks
		POST sessions/end {"subject": "ann"}
		POST sessions/end {"subject": "ann", "lift": true}
		POST subscriber-checks {"name": "ann", "link": "/s/abc", "wait": 0}
		GET purge/%s
		GET purge
		GET cluster
		GET cluster/owner?url=/live/news/index.m3u8
		GET cluster/keys
		POST cluster/drain
		POST cluster/undrain
		POST cluster/members/edge1/drain
		POST cluster/members/edge1/undrain
		GET origins
		POST origins/channels/news/end
		POST origins/channels/news/resume`,
		w.call(`POST links {"channel": "news", "subject": "bob"}`)["id"], w.call(`POST purge {"channel": "news", "soft": true}`)["id"])
}

func TestAFleetIsAsTheOpenAPIDocumentSays(t *testing.T) {
	tier.Long(t)
	c, pg := newContract(t), pgserver.Start(t)
	join := func(name, kind string, of func(Options[config.Origin]) (*Node, error)) *running {
		cfg := originConfig()
		cfg.Database, cfg.Fleet.Name, cfg.Fleet.Listen, cfg.Admin.Token = pg.URL, name, "127.0.0.1:0", adminToken
		n := startUnder(c, cfg, of)
		c.hasRoutesOf(t, n, true, kind)
		return n
	}
	w, encoder := walker{t, join("origin1", "origin", NewOrigin), adminToken}, join("encoder1", "encode", NewEncoder)
	eventually(t, "both nodes are alive", func() bool { return strings.Count(fmt.Sprint(w.call("GET fleet")), "state:alive") == 2 })
	w.calls(`
		PUT channels/news/encoder {"input": "test", "on_air": false}
		GET channels
		POST fleet/channels/news/move {"to": "origin1"}
		POST fleet/rebalance {"dry_run": true}
		POST fleet/nodes/encoder1/drain
		POST fleet/nodes/encoder1/undrain`)
	encoder.stop()
	eventually(t, "the encoder's end", func() bool { return strings.Contains(fmt.Sprint(w.call("GET fleet")), "state:dead") })
	w.call("DELETE fleet/nodes/encoder1")
	w.call(`POST store/move {"database": %q}`, pg.URL)
	c.allSucceeded(true)
}

// awayCDN is one that refuses connections.
func awayCDN(t *testing.T) config.CDNProvider {
	key, pullKey := strings.Repeat("k", 32), strings.Repeat("p", 32)
	return config.CDNProvider{Name: "main", Kind: "weir", Host: "http://" + unusedAddr(t), Key: key, PullKey: []string{pullKey}, MonthlyLimit: config.GiB, Price: "0.01"}
}
