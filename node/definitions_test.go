package node

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf16"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/playlist"
)

// An operated origin has a disk, and makes requests to its own API.
type operated struct {
	t     *testing.T
	admin string
}

func operatedConfig(t *testing.T) *config.Origin {
	c := originConfig()
	c.Admin.Token, c.Store.Dir, c.Store.KeepFree = adminToken, t.TempDir(), 16*config.MiB
	c.Encoder.FFmpeg, c.Encoder.ChannelsFile = "no-ffmpeg", c.Store.Dir+"/channels.json"
	return c
}

func (o operated) definition(name string) (d api.Definition) {
	o.t.Helper()
	if code := say(o.t, "GET", "http://"+o.admin+api.ChannelsPath+"/"+name+"/encoder", adminToken, "", &d); code != 200 {
		o.t.Fatalf("GET %s: %d", name, code)
	}
	return d
}

// put defines a channel, and returns the status, the reason and the fields of the response in one line.
func (o operated) put(name string, body any) string {
	o.t.Helper()
	text, ok := body.(string)
	if !ok {
		encoded, _ := json.Marshal(body.(api.Settings)) // they are plain values
		text = string(encoded)
	}
	var raw json.RawMessage
	var e api.Error
	code := say(o.t, "PUT", "http://"+o.admin+api.ChannelsPath+"/"+name+"/encoder", adminToken, text, &raw)
	_ = json.Unmarshal(raw, &e) // a channel has none of its fields
	words := []string{fmt.Sprint(code), e.Reason}
	for _, f := range e.Fields {
		words = append(words, f.Field)
	}
	return strings.TrimSpace(strings.Join(words, " "))
}

func (o operated) want(want, name string, body any) {
	o.t.Helper()
	if got := o.put(name, body); got != want {
		o.t.Errorf("%s, want %s, for %v", got, want, body)
	}
}

// A key that a channel gets in the config file must work by the API too, or be named here.
func TestTheAPITakesEveryKeyOfAChannel(t *testing.T) {
	t.Parallel()
	o := operated{t, startOrigin(t, operatedConfig(t)).Addrs().Admin}
	const all = `{"target_duration":"4s","window":"1m","retention":"2m","dvr":"2h","archive":"0s","dvr_max":"1GiB","hold":"5s","low_latency":false,
		"part_target":"500ms","block_for":"6s","end_with_encoder":true,"ad_markers":"both","memory":"64MiB","renditions":["720p"],"encoders":["a","b"],
		"input":["srt://127.0.0.1:9","slate"],"ladder":"720p","codec":"hevc","preset":"fast","tune":"grain","encode_for_browsers":false,
		"field_rate":true,"watermark":false,"audio":[{"track":2,"side":"left","language":"eng","role":"main","name":"Stadium"}],"stall":"3s","black":"5s","frozen":"off","silent":"1m",
		"return_after":"1m","standby":false,"ts_subtitles":false,"scte35":false,"on_demand":true,"linger":"1m","start":"2999-01-01T00:00:00Z","end":"2999-01-02T00:00:00Z","on_air":false,
		"needs":["gpu"],"cost":50,"pair":true,"title":"News \ud83d\udcfa","description":"All day","logo":"https:\/\/tv.example.com/n.png","tags":["News"],"number":7,
		"outputs":["udp://127.0.0.1:9"],"encryption":"cbcs","clear_outputs":true,"sub_number":1,"guide_name":"N24","guide_shift":"-30m","age_rating":"12","adult":true,
		"backdrop":"https://tv.example.com/b.jpg","featured":true,
		"stream_id":17,"guide_id":"news.example","hidden":true,"programmes":[{"title":"Weather","description":"Rain","start":"20:15","length":"5m","days":["sat"]}]}`
	o.want("200", "news", all)
	var sent api.Settings
	if err := json.Unmarshal([]byte(all), &sent); err != nil {
		t.Fatal(err)
	}
	d := o.definition("news")
	for _, key := range config.Keys(reflect.TypeFor[config.Channel]()) {
		key, _, _ = strings.Cut(key, "[")
		if slices.Contains([]string{"schedule", "time_zone", "segment_duration"}, key) { // schedules have an API of their own
			o.want("400 bad_request "+key, "other", api.Settings{"input": "test", key: "10s"})
		} else if sent[key] == nil || d.Defaults[key] == nil || !reflect.DeepEqual(d.Settings[key], sent[key]) {
			t.Errorf("%s: sent %v, read %v, default %v", key, sent[key], d.Settings[key], d.Defaults[key])
		}
	}
	if d.Source != api.SourceAPI || len(d.Warnings) != 2 {
		t.Errorf("source %s; want warnings of part_target and on_demand: %q", d.Source, d.Warnings)
	}
	var listed api.Listing
	say(t, "GET", "http://"+o.admin+api.CatalogPath+"/channels/news", "", "", &listed)
	if *listed.Title != "News 📺" || *listed.Number != 7 {
		t.Errorf("the catalogue has %+v", listed)
	}
}

// A form shows each error at its field.
func TestErrorsOfADefinitionNameTheirFields(t *testing.T) {
	t.Parallel()
	c := operatedConfig(t)
	c.Store.Dir = ""
	o := operated{t, startOrigin(t, c).Addrs().Admin}
	for body, want := range map[string]string{
		`{}`: "input",
		`{"input":["test","/etc/passwd","args: -i x"]}`:                       "input[1] input[2]",
		`{"input":"v4l2:/dev/video0"}`:                                        "input",
		`{"input":"test","dvr":"soon","codec":"vp9"}`:                         "codec dvr",
		`{"input":"test","dvr":"1h"}`:                                         "dvr",
		`{"input":"test","window":"2m"}`:                                      "retention",
		`{"input":"test","logo":"ftp://x"}`:                                   "logo",
		`{"input":"test","end":"2001-01-01 00:00"}`:                           "end",
		`{"input":"test","input":"slate"}`:                                    "input",
		`{"input":"test","dvd":"1h"}`:                                         "dvd",
		`{"input":"rtsp://a:***@127.0.0.1/1"}`:                                "input[0]",
		`{"input":[],"programmes":[{"title":"a","start":"x","length":"1m"}]}`: "programmes[0].start",
	} {
		o.want("400 bad_request "+want, "news", body)
	}
	var renditions []string // the origin would refuse the settings of all channels for these
	for i := range 65 {
		renditions = append(renditions, fmt.Sprint("r", i))
	}
	o.want("400 bad_request renditions", "news", api.Settings{"input": "test", "renditions": renditions})
	o.want("200", "most", api.Settings{"input": "test", "renditions": renditions[1:]})
	o.want("400 bad_request channel", "News", `{"input":"test"}`)
	if d := o.definition("news"); d.Version != api.NewChannel {
		t.Errorf("a refused channel exists: %+v", d)
	}
}

// Two operators who add or edit one channel do not overwrite each other, and neither sees nor loses its passwords.
func TestTwoOperatorsEditOneChannel(t *testing.T) {
	t.Parallel()
	c := operatedConfig(t)
	own := c.Channels.Defaults
	own.Input, own.Window = []string{"rtsp://admin:hunter2@127.0.0.1:9/1"}, 40*time.Second
	c.Channels.Named = map[string]config.Channel{"own": own}
	n := startOrigin(t, c)
	o := operated{t, n.Addrs().Admin}
	inputs := []string{"rtsp://admin:hunter2@127.0.0.1:9/1", "rtsp://admin:hunter3@127.0.0.1:9/1", "http://127.0.0.1:9/a.ts|Cookie=hunter4"}
	o.want("200", "news", api.Settings{"input": inputs, "title": "News", "version": api.NewChannel})
	o.want("409 exists channel", "news", api.Settings{"input": "test", "version": api.NewChannel})
	o.want("409 configured channel", "own", api.Settings{"input": "test"})
	if d := o.definition("own"); d.Source != api.SourceFile || fmt.Sprint(d.Settings) != "map[input:[rtsp://admin:***@127.0.0.1:9/1] window:40s]" {
		t.Errorf("%+v", d)
	}

	edit := func(d api.Definition, key string, value any) api.Settings {
		s := maps.Clone(d.Settings)
		s["version"], s[key] = d.Version, value
		if value == nil {
			delete(s, key)
		}
		return s
	}
	for _, first := range []func(api.Definition){
		func(d api.Definition) { o.want("200", "news", edit(d, "dvr", "1h")) },
		func(d api.Definition) { o.want("200", "news", edit(d, "title", "News 24")) },
		func(api.Definition) {
			say(t, "POST", "http://"+o.admin+api.ChannelsPath+"/news/stop", adminToken, "", nil)
		},
	} {
		d := o.definition("news")
		if strings.Contains(fmt.Sprint(d), "hunter") {
			t.Errorf("a secret is in %+v", d)
		}
		first(d)
		o.want("409 changed", "news", edit(d, "preset", "slow"))
	}
	d := o.definition("news")
	o.want("400 bad_request input[0]", "news", edit(d, "input", "rtsp://admin:***@127.0.0.2:9/1"))
	o.want("200", "news", api.Settings{"input": d.Settings["input"]})
	d = o.definition("news")
	if d.Settings["title"] != "News 24" || d.Settings["dvr"] != nil {
		t.Errorf("a script that names no title must keep it: %v", d.Settings)
	}
	o.want("200", "news", edit(d, "title", nil))
	d = o.definition("news")
	if d.Settings["title"] != nil {
		t.Errorf("the title was cleared: %v", d.Settings)
	}
	stored, _ := os.ReadFile(c.Encoder.ChannelsFile)
	var file map[string]struct{ Input []string }
	if err := json.Unmarshal(stored, &file); err != nil || !slices.Equal(file["news"].Input, inputs) {
		t.Errorf("%v: %s", err, stored)
	}
}

// An operator turns the DVR on for a channel that is live. It works without a restart of weir, and after one.
func TestALiveChannelTakesNewSettings(t *testing.T) {
	t.Parallel()
	c := operatedConfig(t)
	c.Ingest.Create, c.Channels.Named = false, map[string]config.Channel{"other": c.Channels.Defaults}
	n := startOrigin(t, c)
	o := operated{t, n.Addrs().Admin}
	o.want("200", "news", `{"input":[]}`)
	start := time.Now().Add(-time.Minute)
	pushClip(t, n.Addrs().Ingest, "", "news")
	playlist := func(span string) (int, string) {
		code, text, _ := try("GET", "http://"+n.Addrs().Viewers+"/live/news/"+span+"main/index.m3u8")
		return code, text
	}
	eventually(t, "the playlist", func() bool { _, text := playlist(""); return strings.Count(text, "#EXTINF") == 4 })
	span := "@" + start.UTC().Format("20060102T150405Z") + "/"
	if code, _ := playlist(span); code == 200 {
		t.Fatal("the channel has a DVR already")
	}
	_, before := playlist("")
	o.want("200", "news", `{"input":[],"title":"News"}`)
	o.want("200", "news", `{"input":[],"dvr":"1h"}`)
	check := func() {
		t.Helper()
		if code, text := playlist(span); code != 200 || strings.Count(text, "#EXTINF") != 4 {
			t.Errorf("DVR: %d %s", code, text)
		}
		if _, text := ask(t, "GET", "http://"+n.Addrs().Viewers+"/playlist.m3u"); !strings.Contains(text, "catchup") {
			t.Errorf("apps learn of no catch-up: %s", text)
		}
	}
	check()
	if _, after := playlist(""); after != before || strings.Count(n.log.String(), "channel restarts") != 1 {
		t.Errorf("before:\n%s\nafter:\n%s\n%s", before, after, n.log)
	}
	n.stop()
	if n.wait(t) != nil {
		t.Fatal(n.log)
	}
	n = startOrigin(t, c)
	check()
	if strings.Contains(n.log.String(), "channel restarts") {
		t.Error("the origin started the channel with the defaults")
	}
}

// An operator imports a provider's list as Windows saved it, and finds channels by what the list calls them.
func TestFindingChannelsAmongThousands(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	t.Parallel()
	c := operatedConfig(t)
	c.Ingest.MaxChannels = 5001
	usual := &c.Channels.Defaults // one clip keeps a channel live for three target durations
	usual.TargetDuration, usual.Window, usual.Retention = time.Minute, 3*time.Minute, 3*time.Minute
	n := startOrigin(t, c)
	base := "http://" + n.Addrs().Admin
	text := "\ufeff#EXTM3U\r\n#EXTINF:-1 group-title=\"Movies\",Sintel\r\nhttp://127.0.0.1:9/sintel.mp4\r\n"
	for i := 1; i <= 5002; i++ {
		text += fmt.Sprintf("#EXTINF:-1 tvg-chno=\"%d\" group-title=\"%s\",Channel %d HD\r\nhttp://127.0.0.1:9/%[3]d.ts\r\n", 6000-i, map[bool]string{false: "Télé", true: "Shop"}[i > 5000], i)
	}
	var saved []byte
	for _, u := range utf16.Encode([]rune(text)) {
		saved = append(saved, byte(u), byte(u>>8))
	}
	encoded := base64.StdEncoding.EncodeToString(saved)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(saved) }))
	defer provider.Close()
	client, err := api.New(api.Options{URL: base, Token: adminToken})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := client.Import(t.Context(), api.ImportRequest{URL: provider.URL, DryRun: true}); err != nil || got.Refusal == "" || fmt.Sprint(got.Groups) != "[{Movies 0} {Shop 2} {Télé 5000}]" {
		t.Fatal(got.Refusal, got.Groups, err)
	}
	for field, r := range map[string]api.ImportRequest{"list": {List: "aGVsbG8="}, "url": {URL: "file:///etc/passwd"}, "groups": {List: encoded, Groups: []string{"Sport"}}} {
		if _, err := client.Import(t.Context(), r); len(api.FieldsOf(err)) != 1 || api.FieldsOf(err)[0].Field != field {
			t.Errorf("%s: %v", field, err)
		}
	}
	if got, err := client.Import(t.Context(), api.ImportRequest{List: encoded, Groups: []string{"té*"}}); err != nil || len(got.Entries) != 5000 {
		t.Fatal(len(got.Entries), err)
	}
	if _, err := client.Stop(t.Context(), "channel-9-hd"); err != nil {
		t.Fatal(err)
	}
	pushClip(t, n.Addrs().Ingest, "", "news")
	f := func(query string, total int, names string) (all api.Channels) {
		t.Helper()
		began := time.Now()
		say(t, "GET", base+api.ChannelsPath+"?"+query, "", "", &all)
		t.Log(query, time.Since(began))
		var got []string
		for _, c := range all.Channels {
			got = append(got, c.Name)
		}
		if all.Total != total || strings.Join(got, " ") != names {
			t.Errorf("%s: %v of %d, want %s of %d", query, got, all.Total, names, total)
		}
		return all
	}
	eventually(t, "news is live, and states its bit rate", func() bool {
		c, _ := client.Channel(t.Context(), "news")
		return c.Status == api.Live && len(c.Renditions) > 0 && c.Renditions[0].Bandwidth > 0
	})
	eventually(t, "FFmpeg is missed", func() bool { c, _ := client.Channel(t.Context(), "channel-1-hd"); return c.Status == api.Failing })
	all := f("order=status&limit=2", 5001, "news channel-5000-hd")
	if n := all.Counts; n.All != 5001 || fmt.Sprint(n.Statuses) != "map[failing:4999 live:1 stopped:1]" || n.Problems != 4999 || n.BitRate == 0 {
		t.Errorf("%+v", n)
	}
	if c := all.Channels[1]; c.Title != "Channel 5000 HD" || c.Number != 1000 || !slices.Equal(c.Tags, []string{"Télé"}) || len(c.Problems) != 1 {
		t.Errorf("%+v", c)
	}
	say(t, "GET", base+api.ChannelsPath+"?q=Channel+7&order=status&limit=1", "", "", &all)
	if all.Channels[0].Name != "channel-7-hd" {
		t.Errorf("Channel 7 finds %s first", all.Channels[0].Name)
	}
	f("q=5999", 1, "channel-1-hd")
	f("q=TÉLÉ&offset=1&limit=1", 5000, "channel-10-hd")
	f("state=stopped", 1, "channel-9-hd")
	f("state=problem&limit=0", 4999, "")
	f("order=number&offset=4999", 5001, "channel-1-hd news")
	for _, bad := range []string{"state=x", "order=x", "limit=x"} {
		var e api.Error
		if code := say(t, "GET", base+api.ChannelsPath+"?"+bad, "", "", &e); code != 400 || e.Fields[0].Field+"=x" != bad {
			t.Errorf("%s: %d %+v", bad, code, e)
		}
	}
}

// neverBack reloads a media playlist until stop is called. It must not end or go back, and no number may get another URI.
func neverBack(t *testing.T, url string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		was, uris := new(playlist.Media), map[uint64]string{}
		for range loop.Every(ctx, 10*time.Millisecond) {
			code, text, _ := try("GET", url)
			m, err := playlist.ParseMedia([]byte(text))
			if code == http.StatusGone {
				t.Errorf("%s is gone: %s", url, text)
				return
			} else if err != nil {
				continue
			}
			wrong := afterLast(m) < afterLast(was)
			for i, s := range m.Segments {
				n := m.MediaSequence + uint64(i)
				wrong, uris[n] = wrong || cmp.Or(uris[n], s.URI) != s.URI, s.URI
			}
			if wrong {
				t.Errorf("numbers go back:\n%s\nafter\n%s", text, was.Append(nil))
				return
			}
			was = m
		}
	})
	return func() { cancel(); watching.Wait() }
}

// Viewers of a channel that weir encodes play on when it restarts with new settings, whichever node the operator asks.
func TestAnEncodedChannelGoesOnWithNewSettings(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	t.Parallel()
	lone := func(t *testing.T, dir, database string) operator {
		c := originConfig()
		c.Store.Dir, c.Store.KeepFree, c.Database, c.Fleet.Listen = dir, 16*config.MiB, database, "127.0.0.1:0"
		return newOperator(t, c)
	}
	for name, setUp := range map[string]func(*testing.T) []operator{
		"memory": func(t *testing.T) []operator { return []operator{lone(t, "", "")} },
		"disk":   func(t *testing.T) []operator { return []operator{lone(t, t.TempDir(), "")} },
		"pair": func(t *testing.T) []operator {
			a, b := newPairSites(t)
			a.start(pairKey)
			b.start(pairKey)
			b.becomes("in_sync")
			return []operator{a.operator, b.operator}
		},
		"pair with disks": func(t *testing.T) []operator {
			a, b := newPairSites(t)
			a.store, b.store = ", dir: store, keep_free: 16MiB", ", dir: store, keep_free: 16MiB"
			a.start(pairKey)
			b.start(pairKey)
			b.becomes("in_sync")
			return []operator{a.operator, b.operator}
		},
		"fleet": func(t *testing.T) []operator {
			url := pgserver.Start(t).URL
			return []operator{lone(t, t.TempDir(), url), lone(t, t.TempDir(), url)}
		},
		"fleet without disks": func(t *testing.T) []operator {
			url := pgserver.Start(t).URL
			return []operator{lone(t, "", url), lone(t, "", url)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := setUp(t)
			first, last := operated{t, nodes[0].Addrs().Admin}, operated{t, nodes[len(nodes)-1].Addrs().Admin}
			first.want("200", "c", `{"input":"test:160x90@10","target_duration":"1s","title":"Test"}`)
			awaitPlaylist(t, nodes[0].running, "c")
			variant := strings.TrimPrefix(tuneIn(t, nodes[0].running, "c"), "http://"+nodes[0].Addrs().Viewers)
			eventually(t, "parts", func() bool { c, _ := nodes[0].Channel(t.Context(), "c"); return c.LowLatency })
			was := mediaAt(t, "http://"+nodes[0].Addrs().Viewers+variant)
			for _, n := range nodes {
				defer neverBack(t, "http://"+n.Addrs().Viewers+variant)()
			}
			for i, o := range []operated{last, first} {
				eventually(t, "the same settings on all nodes", func() bool { return reflect.DeepEqual(first.definition("c"), last.definition("c")) })
				d := o.definition("c")
				o.want("400 bad_request window", "c", api.Settings{"input": "test", "window": "long"})
				d.Settings["version"], d.Settings["low_latency"] = d.Version, i == 1
				o.want("200", "c", d.Settings)
				o.want("409 changed", "c", d.Settings)
				changed := time.Now()
				for _, n := range nodes {
					var m *playlist.Media
					eventually(t, "new segments with the new setting", func() bool {
						time.Sleep(50 * time.Millisecond)
						_, text, _ := try("GET", "http://"+n.Addrs().Viewers+variant)
						c, _ := n.Channel(t.Context(), "c")
						m, _ = playlist.ParseMedia([]byte(text))
						return m != nil && len(m.Segments) > 0 && afterLast(m) > afterLast(was) && strings.Contains(text, "#EXT-X-PART-INF") == (i == 1) &&
							c.Status == api.Live && c.Title == "Test" && c.Renditions[0].LastPublished.After(changed.Add(2*time.Second))
					})
				}
				was = mediaAt(t, "http://"+nodes[0].Addrs().Viewers+variant)
			}
			for _, n := range nodes {
				if all, err := n.FindChannels(t.Context(), url.Values{"q": {"test"}, "state": {"live"}}); err != nil || all.Total != 1 {
					t.Errorf("%+v, %v", all, err)
				}
			}
		})
	}
}

// A mask stands for one whole input of the same channel, so no edit sends a secret to another place, or the wrong one.
func TestAMaskKeepsOnlyItsOwnSecret(t *testing.T) {
	t.Parallel()
	o := operated{t, startOrigin(t, operatedConfig(t)).Addrs().Admin}
	o.want("200", "news", `{"input":["rtmp://127.0.0.1:9/live/first-key","rtmp://127.0.0.1:9/live/second-key","http://a:hunter2@127.0.0.1:9/a.ts|Cookie=hunter3"]}`)
	shown := o.definition("news").Settings["input"].([]any)
	rtmp, web := shown[0].(string), shown[2].(string)
	for _, edited := range []string{
		strings.Replace(web, "127.0.0.1", "127.0.0.2", 1), strings.Replace(web, ":9/", ":10/", 1), strings.Replace(web, "a.ts", "b.ts", 1), web + "&Host=other.example",
		rtmp, // either of the two may be the one that was deleted
	} {
		o.want("400 bad_request input[0]", "news", api.Settings{"input": []string{edited}})
	}
	o.want("400 bad_request input[0]", "other", api.Settings{"input": web})
	o.want("200", "news", api.Settings{"input": []string{web, rtmp, rtmp}})
	for _, local := range []string{"file:///etc/hostname", "loop:/etc/hostname", "slate:/etc/hostname", " /etc/hostname", "ARGS: -i x", "concat:/a|/b"} {
		if got := o.put("news", api.Settings{"input": local}); !strings.HasPrefix(got, "400") {
			t.Errorf("%s: %s", local, got)
		}
	}
}

// An operator who renames a stopped channel does not let its publisher back on air.
func TestAnEditKeepsAPublishersChannelStopped(t *testing.T) {
	t.Parallel()
	c := operatedConfig(t)
	if err := os.WriteFile(c.Encoder.ChannelsFile, []byte(`{"news":{"on_air":false}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	o := operated{t, startOrigin(t, c).Addrs().Admin}
	d := o.definition("news")
	d.Settings["version"], d.Settings["input"], d.Settings["title"] = d.Version, []string{}, "News"
	o.want("200", "news", d.Settings)
	if got := o.definition("news").Settings["on_air"]; got != false || d.Version == api.NewChannel {
		t.Errorf("on_air: %v, from version %s", got, d.Version)
	}
}

// The DVR of the defaults would keep a channel open. A channel on demand does not get it, and none loses its own unasked.
func TestAChannelOnDemandGetsNoDVRFromTheDefaults(t *testing.T) {
	t.Parallel()
	c := operatedConfig(t)
	c.Channels.Defaults.DVR = 2 * time.Hour
	o := operated{t, startOrigin(t, c).Addrs().Admin}
	f := func(name, body string, dvr any, warnings int) {
		t.Helper()
		o.want("200", name, body)
		if d := o.definition(name); d.Settings["dvr"] != dvr || len(d.Warnings) != warnings {
			t.Errorf("%s: %v %q", body, d.Settings, d.Warnings)
		}
	}
	f("new", `{"input":"test","on_demand":true}`, "0s", 0)
	f("new", `{"input":"slate","on_demand":true}`, "0s", 0)
	f("asked", `{"input":"test","on_demand":true,"dvr":"1h"}`, "1h", 1)
	f("pushed", `{"input":"publish","on_demand":true}`, nil, 1)
	f("recorded", `{"input":"test"}`, nil, 0)
	f("recorded", `{"input":"test","on_demand":true}`, nil, 1)
	say(t, "POST", "http://"+o.admin+api.ImportPath, adminToken, `{"entries":[{"title":"Listed","input":"http://127.0.0.1:9/1.ts"}]}`, nil)
	if d := o.definition("listed"); d.Settings["dvr"] != "0s" {
		t.Errorf("an imported channel has %v", d.Settings)
	}
}

// A definition may become unusable by a new default, or have the key of a later release. That erases no recording, and
// an operator can fix it without the passwords.
func TestAnUnusableDefinitionKeepsItsDVRAndSecrets(t *testing.T) {
	t.Parallel()
	c := operatedConfig(t)
	if err := os.WriteFile(c.Encoder.ChannelsFile, []byte(`{"news":{"a_later_key":1,"dvr":"7d","input":"rtsp://a:hunter2@127.0.0.1:9/1"}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	n := startOrigin(t, c)
	span := "@" + time.Now().Add(-time.Minute).UTC().Format("20060102T150405Z")
	pushClip(t, n.Addrs().Ingest, "", "news")
	eventually(t, "the DVR", func() bool {
		code, _, _ := try("GET", "http://"+n.Addrs().Viewers+"/live/news/"+span+"/main/index.m3u8")
		return code == 200
	})
	o := operated{t, n.Addrs().Admin}
	o.want("200", "news", o.definition("news").Settings)
}

// An operator who changes a channel's number in its form does not freeze the title that its list gives it.
func TestAFormClaimsOnlyWhatItChanges(t *testing.T) {
	t.Parallel()
	o := operated{t, startOrigin(t, operatedConfig(t)).Addrs().Admin}
	list := func(title string) {
		body := `{"source": "partner", "entries": [{"title": "` + title + `", "number": 1, "input": "http://127.0.0.1:9/1.ts"}]}`
		if code := say(t, "POST", "http://"+o.admin+api.ImportPath, adminToken, body, new(api.Import)); code != 200 {
			t.Fatalf("the import: %d", code)
		}
	}
	list("One")
	d := o.definition("one")
	d.Settings["version"], d.Settings["number"] = d.Version, 5
	o.want("200", "one", d.Settings)
	list("Uno")
	if s := o.definition("one").Settings; s["title"] != "Uno" || s["number"] != 5.0 {
		t.Errorf("after the next list: %v", s)
	}
}
