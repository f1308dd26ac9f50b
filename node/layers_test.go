package node

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/directory"
	"weir/node/config"
)

// A configDir has the files of nodes that an operator has set up by hand.
type configDir struct {
	*testing.T
	dir string
}

const (
	anyNodeKeys = "admin: {listen: '127.0.0.1:0', token_file: token}, drain: {delay: 0s}"
	withSecret  = "subscribers: {secret_file: secret}"
)

func newConfigDir(t *testing.T) configDir {
	d := configDir{t, t.TempDir()}
	d.write("token", annSecret)
	d.write("secret", pairKey)
	d.write("other", "another-"+pairKey)
	return d
}

func (d configDir) write(name, text string) string {
	d.Helper()
	file := filepath.Join(d.dir, name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		d.Fatal(err)
	}
	return file
}

func startFromFile[C config.Config](d configDir, name, text string, load func(string, ...config.Flag) (*C, config.Problems, error), kind func(Options[C]) (*Node, error)) *running {
	d.Helper()
	file := d.write(name+".yaml", text)
	reread := func() (*C, error) {
		c, _, err := load(file)
		return c, err
	}
	c, err := reread()
	if err != nil {
		d.Fatal(err)
	}
	log, reg := new(record), prometheus.NewRegistry()
	n, err := kind(Options[C]{Config: c, Reread: reread, Log: log.logger(), Registry: reg})
	if err != nil {
		d.Fatal(err)
	}
	return start(d.T, n, log, reg)
}

func serveFileWith(edge string) string {
	return "state: .\nports: {http: '127.0.0.1:0', rtmp: none, srt: none, ingest: '127.0.0.1:0'}\n" +
		"origin: {access: {mode: open}, ingest: {require_key: false}, store: {keep_free: 16MiB}}\n" +
		fmt.Sprintf("edge: {%s, %s, overload: {processor_percent: 0}, %s}\n", anyNodeKeys, withSecret, edge)
}

func (d configDir) serve(edge string) *running {
	return startFromFile(d, "weir", serveFileWith(edge), config.CheckServe, NewServe)
}

func (d configDir) origin(name, more string) *running {
	return startFromFile(d, name, fmt.Sprintf("{listen: '127.0.0.1:0', ingest: {listen: '127.0.0.1:0', keys_file: %s}, store: {dir: %s, keep_free: 16MiB}, %s, %s}",
		d.write("publishers", "own "+pairKey+" *\ncustomer another-"+pairKey+" shop\n"), name, anyNodeKeys, more), config.LoadOrigin, NewOrigin)
}

func (d configDir) edge(name, origin, more string) *running {
	return startFromFile(d, name, fmt.Sprintf("{listen: '127.0.0.1:0', origins: ['http://%s'], cluster: {state_dir: %s}, overload: {processor_percent: 0}, %s, %s}",
		origin, name, anyNodeKeys, more), config.LoadEdge, NewEdge)
}

func (d configDir) encoder(name, more string) *running {
	return startFromFile(d, name, "{"+anyNodeKeys+", "+more+"}", config.LoadEncoder, NewEncoder)
}

func (d configDir) set(n *running, values string) api.ServiceSettings {
	d.Helper()
	return called[api.ServiceSettings](d.T, n, 200, "PATCH", api.SettingsPath, `{"set": {`+values+`}}`)
}

func (d configDir) setting(n *running, key string) api.Setting {
	all := called[api.ServiceSettings](d.T, n, 200, "GET", api.SettingsPath, "").Settings
	return all[slices.IndexFunc(all, func(x api.Setting) bool { return x.Key == key })]
}

// shows reports whether a path of a node's admin listener has a text.
func (d configDir) shows(n *running, path, text string) bool {
	d.Helper()
	status, body := ask(d.T, "GET", "http://"+n.Addrs().Admin+path, "Authorization", "Bearer "+annSecret)
	if status/100 == 4 {
		d.Fatalf("%s: %d %s", path, status, body)
	}
	return strings.Contains(body, text)
}

func (d configDir) await(n *running, path, text string) {
	d.Helper()
	eventually(d.T, n.Name()+" shows "+text, func() bool { return d.shows(n, path, text) })
}

// An operator opens the service and closes it again, while the config file and a key are half edited.
func TestASettingHoldsAtOnceAndReadsNoFile(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newConfigDir(t)
	n := d.serve("")
	pushClip(t, n.Addrs().Ingest, "", "news")
	awaitText(t, n.Addrs().Origin, "/live/news/index.m3u8", "#EXTM3U")
	d.write("weir.yaml", "edge: {")
	d.write("token", "")
	for _, step := range []struct {
		value string
		want  int
	}{{"true", 200}, {"null", 403}} {
		d.set(n, `"public": `+step.value)
		if got, _ := ask(t, "GET", "http://"+n.Addrs().Viewers+"/live/news/index.m3u8"); got != step.want {
			t.Errorf("public %s: a stranger gets %d", step.value, got)
		}
	}
	if got := changesAt(t, n); !strings.HasSuffix(got[0], ": public") {
		t.Errorf("the changes are %q", got)
	}
}

func TestRunningChannelsAndTheStoreFollowSettings(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newConfigDir(t)
	n := d.serve("")
	pushClip(t, n.Addrs().Ingest, "", "news")
	awaitText(t, n.Addrs().Origin, "/live/news/index.m3u8", "#EXT-X-STREAM-INF")
	const restart = "channel restarts with new settings"
	d.set(n, `"store.max": "1GiB"`)
	if strings.Contains(n.log.String(), restart) {
		t.Error("a setting that is not the channel's has restarted it")
	}
	d.set(n, `"channels.defaults.window": "6s"`)
	eventually(t, "the channel restarts", func() bool { return strings.Contains(n.log.String(), restart) })
	d.await(n, "/debug/config", "max: 1GiB")
	if done, err := n.Reload(); err != nil || len(done.Restart) > 0 || !d.shows(n, "/debug/config", "window: 6s") {
		t.Errorf("a reload has not kept the settings: %+v, %v", done, err)
	}
	d.write("weir.yaml", strings.Replace(serveFileWith(""), "origin: {", "origin: {channels: {defaults: {target_duration: 4s}}, ", 1))
	if _, err := n.Reload(); err == nil || !strings.Contains(err.Error(), "contradicts the setting channels.defaults.window") {
		t.Errorf("a file that contradicts a setting: %v", err)
	}
}

func TestAWrongSettingIsRefusedAtItsField(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newConfigDir(t)
	n := d.serve("player: {latency: lowest}")
	called[api.Channel](t, n, 200, "PUT", api.ChannelsPath+"/sport/encoder", `{"input": [], "dvr": "40s"}`)
	f := func(key, value string, status int, text string) {
		t.Helper()
		e := called[api.Error](t, n, status, "PATCH", api.SettingsPath, fmt.Sprintf(`{"set": {"catalog.languages": "de", %q: %s}}`, key, value))
		if len(e.Fields) != 1 || e.Fields[0].Field != key || !strings.Contains(e.Fields[0].Text, text) {
			t.Errorf("%s: %+v, want %q", key, e, text)
		}
	}
	f("public", `"perhaps"`, 400, "neither true nor false")
	f("public", `{"a": [1]}`, 400, "single value")
	f("player.serv", "true", 400, "did you mean player.serve?")
	f("admin.listen", `":1"`, 400, "config file")
	f("encoder.ffmpeg", `"other"`, 400, "config file")
	f("catalog.guide", `"guide.xml"`, 400, "config file alone")
	f("xtream.time_zone", `"Mars"`, 400, "not a time zone")
	f("encoder.source_hosts", `[{"host": "a.example"}]`, 400, "needs host and connections")
	f("encoder.source_hosts", `[{"name": 1}]`, 400, "unknown key")
	f("channels.defaults.window", `"5m"`, 400, "retention")
	f("channels.defaults.window", `"50s"`, 400, "channels.sport")
	f("player.latency", `"steady"`, 409, "weir.yaml:4")
	if d.setting(n, "catalog.languages").Stored {
		t.Error("a part of a refused request was stored")
	}
	called[api.Error](t, n, 409, "PATCH", api.SettingsPath, `{"set": {"public": true}, "version": "1"}`)

	d.set(n, `"player.latency": "lowest"`)
	d.write("weir.yaml", serveFileWith(""))
	if _, err := n.Reload(); err != nil {
		t.Fatal(err)
	}
	if x := d.setting(n, "player.latency"); x.Value != "lowest" || x.Default != "auto" || x.Source != api.BySettings || x.ReadOnly {
		t.Errorf("after its move from the file: %+v", x)
	}
}

func TestOnlyOperatorsSeeThePasswordOfAnEPG(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newConfigDir(t)
	n := d.serve("")
	epg, _ := webServer(t, "<tv></tv>")
	d.set(n, fmt.Sprintf(`"catalog.guide": "%s/a?password=lemon\r\n%[1]s/a?password=melon", "player.latency": "steady"`, epg))
	var announced string
	eventually(t, "the settings to be in the directory", func() bool {
		_, announced = ask(t, "GET", "http://"+n.Addrs().Origin+directory.Path, asEdgeWith(n.origin.Config().Get().Subscribers.Secret)...)
		return strings.Contains(announced, "steady")
	})
	if d.shows(n, api.SettingsPath, "melon") || d.shows(n, api.ChangesPath, "melon") || strings.Contains(announced+n.log.String(), "melon") {
		t.Error("the password is shown")
	}
	second, _ := json.Marshal(d.setting(n, "catalog.guide").Value.([]any)[1:])
	d.set(n, `"catalog.guide": `+string(second))
	if export := api.SettingsPath + "/export"; !d.shows(n, export, "melon") || d.shows(n, export, "lemon") {
		t.Error("the source that was sent back masked has not kept its password")
	}
}

func TestSettingsOutlastTheLossOfTheRecordsOrOfTheCopy(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newConfigDir(t)
	n := d.serve("")
	d.set(n, `"channels.defaults.dvr": "7h"`)
	for _, lost := range []string{"settings.json", "records.db"} {
		n.end(t)
		d.write("origin/"+lost, "")
		n = d.serve("")
		if !d.shows(n, "/debug/config", "dvr: 7h") {
			t.Fatalf("the setting was lost with %s", lost)
		}
	}
	d.await(n, "/-/ready", "the store has lost these settings")
	if all := d.set(n, `"channels.defaults.dvr": null`); len(all.Warnings) > 0 || !d.shows(n, "/debug/config", "dvr: 2h") {
		t.Errorf("it cannot be unset: %q", all.Warnings)
	}
}

func TestEdgesFollowTheOriginsThatTheyTrust(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newConfigDir(t)
	first := d.serve("xtream: {time_zone: Europe/Oslo}")
	at := first.Addrs().Origin
	pushClip(t, first.Addrs().Ingest, "", "news")
	own, foreign, open := d.edge("own", at, withSecret), d.edge("foreign", at, "subscribers: {secret_file: other}"), d.edge("open", at, "")
	awaitText(t, open.Addrs().Viewers, "/live/news/index.m3u8", "#EXTM3U")

	d.set(first, `"player.latency": "steady", "xtream.serve": true, "public": true`)
	d.await(own, "/debug/config", "latency: steady")
	d.await(open, "/-/ready", "cannot prove that it is an edge")
	d.await(foreign, "/-/ready", "cannot prove that it is an edge")
	if d.shows(foreign, "/debug/config", "latency: steady") || d.shows(open, "/debug/config", "latency: steady") {
		t.Error("an edge has taken what it cannot trust")
	}
	if d.shows(own, "/debug/config", "Europe/Oslo") {
		t.Error("the file of another machine has changed an edge that was set up by hand")
	}
	if got, _ := ask(t, "GET", "http://"+own.Addrs().Viewers+"/live/news/index.m3u8"); got != 403 {
		t.Errorf("an edge that its file closes responds to a stranger with %d", got)
	}

	own.end(t)
	own = d.edge("own", newConfigDir(t).serve("").Addrs().Origin, withSecret)
	d.await(own, "/-/ready", "its origins have older ones")
	if !d.shows(own, "/debug/config", "latency: steady") {
		t.Error("the edge has not kept its copy")
	}
}

// An origin without secrets takes a client on its own machine for an edge.
func TestAnOpenEdgeFollowsTheHarmlessSettingsOfAnOpenOrigin(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newConfigDir(t)
	origin := d.origin("origin", "access: {mode: open}")
	pushClip(t, origin.Addrs().Ingest, pairKey, "news")
	edge := d.edge("edge", origin.Addrs().Viewers, "")
	awaitText(t, edge.Addrs().Viewers, "/live/news/index.m3u8", "#EXTM3U")

	d.set(origin, `"player.latency": "steady", "xtream.serve": true`)
	d.await(edge, "/debug/config", "latency: steady")
	d.await(edge, "/-/ready", "ignores the setting xtream.serve")
	if d.shows(edge, "/-/ready", "cannot prove") {
		t.Error("the edge warns of a directory that it gets")
	}
}

func TestAPairAndItsEncodersShareSettings(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newConfigDir(t)
	one, two := unusedAddr(t), unusedAddr(t)
	peer := "peer: {listen: '%s', origins: ['%s'], key_file: secret}"
	a, b := d.origin("a", fmt.Sprintf(peer, one, two)), d.origin("b", fmt.Sprintf(peer, two, one))
	pushes := "encoder: {origins: ['http://" + b.Addrs().Ingest + "'], key_file: %s}"
	own, customer := d.encoder("own", fmt.Sprintf(pushes, "secret")), d.encoder("customer", fmt.Sprintf(pushes, "other"))
	d.await(a, "/-/ready", "in_sync")
	d.set(a, `"channels.defaults.dvr": "7h", "encoder.source_hosts": "{host: iptv.example, connections: 2}"`)
	for _, n := range []*running{b, own, customer} {
		d.await(n, "/debug/config", "dvr: 7h")
		if knows := d.shows(n, "/debug/config", "iptv.example"); knows == (n == customer) {
			t.Errorf("%s knows the provider: %v", n.Name(), knows)
		}
	}
	if status, body := ask(t, "GET", "http://"+b.Addrs().Ingest+"/-/settings"); status != 409 {
		t.Errorf("without a key: %d %s", status, body)
	}
}

func TestAFleetSharesSettings(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newConfigDir(t)
	url := pgserver.Start(t).NewDatabase()
	as := func(name string) string {
		return fmt.Sprintf("database: %q, fleet: {name: %s, listen: '127.0.0.1:0'}", url, name)
	}
	a, b := d.origin("a", as("a")), d.origin("b", as("b"))
	d.set(a, `"channels.defaults.dvr": "7h"`)
	d.await(b, "/debug/config", "dvr: 7h")
	encoder := d.encoder("c", as("c"))
	d.await(encoder, "/debug/config", "dvr: 7h")
	d.set(b, `"channels.defaults.dvr": null`)
	d.await(a, "/debug/config", "dvr: 0s")
	d.await(encoder, "/debug/config", "dvr: 0s")
}
