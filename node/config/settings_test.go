package config

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

func serveOfText(t *testing.T, text string, flags ...Flag) *Serve {
	t.Helper()
	c, _, err := CheckServe(filepath.Join(write(t, ServeFile, "state: .\n"+text), ServeFile), flags...)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Whoever has an admin token must not reach the machine's files, nor wait for a restart.
func TestEachSettingIsLiveAndNamesNothingLocal(t *testing.T) {
	for _, x := range allSettings() {
		k := x.describe()
		if slices.Contains([]string{"file", "dir", "input", "listen", "viewers", "port"}, k.Kind) || Shared(x.key) {
			t.Errorf("%s belongs to a machine", x.key)
		}
		adopted := x.key == storeMaxKey || strings.HasPrefix(x.key, defaultsKey) && !k.List
		if !k.Live && !adopted && x.on != 0 {
			t.Errorf("%s needs a restart", x.key)
		}
	}
}

func TestTheFileAndFlagsWinOverSettings(t *testing.T) {
	base := serveOfText(t, "edge:\norigin:\n  channels:\n    defaults: &usual {window: 20s}\n    news: {dvr: 1h}\n    sport: *usual",
		Flag{"--public", "public", []string{"true"}})
	c, err := With(base, Service{Settings: Values{"public": false, "player.latency": "steady", "channels.defaults.window": "10s", "channels.defaults.dvr": "3h"}})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"public": "flag true", "player.latency": "settings steady", "channels.defaults.window": "file 20s", "xtream.serve": "default true"}
	for _, x := range ListSettings(c) {
		if got := fmt.Sprint(x.Source, " ", x.Value); want[x.Key] != "" && got != want[x.Key] {
			t.Errorf("%s: %s, want %s", x.Key, got, want[x.Key])
		}
	}
	adopted := Adopt(&base.Origin, &c.Origin)
	if named := adopted.Channels.entries(); named["news"].DVR != time.Hour || named["sport"].DVR != 3*time.Hour {
		t.Errorf("news has %s of DVR, and sport %s", named["news"].DVR, named["sport"].DVR)
	}
	if left := Diff(Adopt(adopted, &base.Origin), &base.Origin); len(left) > 0 {
		t.Errorf("without the settings, these stay: %v", left)
	}
}

func TestANodeLeavesOutOnlyTheSettingsThatDoNotFit(t *testing.T) {
	c, unfit, err := Fit(serveOfText(t, ""), Service{Settings: Values{"of.a.later.release": 1, "vod.codec": "vvc", guideKey: []any{"guide.xml"},
		"channels.defaults.dvr": "10s", "channels.defaults.window": "6s"}})
	if err != nil || len(unfit) != 2 || unfit["vod.codec"] == "" || unfit[guideKey] == "" {
		t.Fatal(unfit, err)
	}
	if c.Origin.Channels.Defaults.DVR != 10*time.Second || !c.Origin.HasDefaultMax() {
		t.Errorf("dvr is %s, and store.max %s", c.Origin.Channels.Defaults.DVR, c.Origin.Store.Max)
	}
}

func TestPastedSettingsAreUnderstood(t *testing.T) {
	f := func(key string, typed any, want string) {
		t.Helper()
		key, _ = SettingKey(key)
		if got, err := ParseSetting(key, typed, nil); err != nil || fmt.Sprintf("%q", got) != want {
			t.Errorf("%s=%q: %q, %v, want %s", key, typed, got, err, want)
		}
	}
	f(" Edge.Player.Latency", "\ufeffSteady\r\n", `"steady"`)
	f("public_url", "https://TV.example.com/ ", `"https://tv.example.com"`)
	f("catalog.languages", "de, en\r\nno", `["de" "en" "no"]`)
	f("catalog.languages", []any{" de\r"}, `["de"]`)
	f("catalog.languages", "[]", `[]`)
	f("brand.colour", " #F80\n", `"#ff8800"`)
	f("brand.colour", "123456", `"#123456"`)
	f("brand.name", "Télé: #1 ", `"Télé: #1"`)
	f("vod.ladder", "720p,360p", `["720p" "360p"]`)
	f(guideKey, "http://a.example/?ids=1,2|User-Agent=My App, http://b.example", `["http://a.example/?ids=1,2|User-Agent=My App" "http://b.example"]`)
}

func TestAnEncodingOfTheEPGHasAKnownNameAndASource(t *testing.T) {
	for typed, want := range map[string]string{
		"{source: partner, encoding: CP1251}":                    "encoding:CP1251",
		"{source: partner, encoding: russian}":                   `"russian" is not a known encoding`,
		"{source: partner}":                                      "needs a source and an encoding",
		"{source: 'http://h/x?password=hunter2', encoding: gbk}": "may have a secret",
	} {
		if got, err := ParseSetting(encodingsKey, typed, nil); !strings.Contains(fmt.Sprint(got, err), want) {
			t.Errorf("%s: %v, %v, want %s", typed, got, err, want)
		}
	}
}

// Settings are shown as they are, so a shift must not name its source by a URL with a password.
func TestAShiftNamesOneSourceWithoutItsSecret(t *testing.T) {
	f := func(typed, want string) {
		t.Helper()
		if got, err := ParseSetting(shiftsKey, typed, nil); !strings.Contains(fmt.Sprint(got, err), want) || strings.Contains(fmt.Sprint(got, err), "hunter2") {
			t.Errorf("%s: %v, %v, want %s", typed, got, err, want)
		}
	}
	f("{source: partner, shift: -90m}", "shift:-1h30m")
	f("{source: 'http://epg.example/xmltv.php?password=hunter2', shift: 1h}", "write it as http://epg.example/xmltv.php?***")
	f("[{source: a, shift: 1h}, {source: a, shift: 2h}]", "twice")
	f("{shift: 1h}", "needs a source")
	f("{source: a, shift: 25h}", "out of range")
}

// The brand gets into the viewers' pages.
func TestABrandHasOnlyValuesThatThePagesCanUse(t *testing.T) {
	for key, typed := range map[string]string{"brand.colour": "red;x", "brand.logo": "/vod/paid/poster.jpg", "brand.name": strings.Repeat("n", maxBrand+1)} {
		if got, err := ParseSetting(key, typed, nil); err == nil {
			t.Errorf("%s takes %q", key, got)
		}
	}
}

func TestAnExportIsAConfigFile(t *testing.T) {
	values := ValuesOf(serveOfText(t, "origin: {encoder: {source_hosts: [{host: a.example, connections: 2}]}, catalog: {languages: [no]}}"))
	set := values.For(api.OnAll)
	for key, value := range set {
		if value == "" {
			delete(set, key)
		}
	}
	text, err := set.YAML(KindServe)
	if got := ValuesOf(serveOfText(t, string(text))); err != nil || !reflect.DeepEqual(got, values) {
		t.Errorf("%v, want %v: %v", got, values, err)
	}
}

// A setting is put in force at once beside thousands of channels in the file, also if they inherit it.
func TestASettingCostsNothingForEachChannelOfTheFile(t *testing.T) {
	const channels = 400
	text := "origin:\n  channels:\n"
	cost := func(key string) float64 {
		base, round := serveOfText(t, text), 0
		inForce := &base.Origin
		return testing.AllocsPerRun(3, func() {
			round++
			next, err := With(base, Service{Settings: Values{key: fmt.Sprint(round, "0m")}})
			if err != nil {
				t.Fatal(err)
			}
			inForce = Live(Adopt(inForce, &next.Origin), &next.Origin)
		})
	}
	add := func(i int) {
		text += fmt.Sprintf("    c%d: {title: C%[1]d, input: 'http://a.example/%[1]d', window: 4%ds}\n", i, i%2)
	}
	add(0)
	add(1)
	few := map[string]float64{}
	for _, key := range []string{"brand.name", "channels.defaults.linger", "channels.defaults.retention", "channels.defaults.dvr"} {
		few[key] = cost(key)
	}
	for i := range channels {
		add(2 + i)
	}
	for key, before := range few {
		if more := cost(key) - before; more > channels/2 {
			t.Errorf("%s: %d more channels take %v more allocations", key, channels, more)
		}
	}
}

// A default is refused for the one entry that it contradicts, among others that look alike.
func TestADefaultIsRefusedForOneEntryAmongMany(t *testing.T) {
	base := serveOfText(t, "origin: {channels: {a: {retention: 2h}, b: {retention: 2m}, c: {retention: 2h}}}")
	_, err := With(base, Service{Settings: Values{"channels.defaults.window": "1h", "channels.defaults.retention": "1h"}})
	if !strings.Contains(fmt.Sprint(err), "channels.b.retention") {
		t.Error(err)
	}
}

// A config that has taken over the entries of an earlier load is the one that a load of its own would give.
func TestEntriesThatAreTakenOverChangeNothing(t *testing.T) {
	const text = `
origin:
  channels:
    news: {dvr: 1h, memory: 3GiB}
    free: {encryption: none}
    paid: {encryption: cbcs}
    loop: {schedule: [sintel]}
    match: {start: "2030-01-01 20:00", input: "srt://a.example:9000"}
    one: {input: "http://a.example/1", title: One, number: 1}
    two: {input: ["http://a.example/2", "http://b.example/2"], tags: [News]}
    own: {input: "http://a.example/3", linger: 30s, dvr: 2h}
    paid2: {encryption: cbcs, title: Paid}
    pushed: {title: Pushed}
`
	base := serveOfText(t, text)
	inForce := &base.Origin
	f := func(settings Values) {
		t.Helper()
		got, err := With(base, Service{Settings: settings})
		if err != nil {
			t.Fatal(err)
		}
		kept := base.source.from.checked.Swap(nil)
		want, err := With(base, Service{Settings: settings})
		base.source.from.checked.Store(kept)
		if err != nil || string(got.Effective()) != string(want.Effective()) {
			t.Fatalf("%v: %v\n%s\nwant\n%s", settings, err, got.Effective(), want.Effective())
		}
		if !maps.Equal(got.Origin.EncryptionRules(), want.Origin.EncryptionRules()) || len(got.Origin.Scheduled()) != 1 {
			t.Errorf("%v: %v are encrypted, and %v scheduled", settings, got.Origin.EncryptionRules(), got.Origin.Scheduled())
		}
		inForce = Live(Adopt(inForce, &got.Origin), &got.Origin)
		if left := Diff(inForce, &want.Origin); len(left) > 0 || !inForce.Channels.SharesEntries(&got.Origin.Channels) {
			t.Errorf("%v: the config in force has entries of its own: %v", settings, left)
		}
		if got := inForce.Channels.entries(); !reflect.DeepEqual(got, want.Origin.Channels.Named) {
			t.Errorf("%v: in force are %+v", settings, got)
		}
	}
	f(Values{"brand.name": "TV"})
	f(Values{"channels.defaults.encryption": "cenc"})
	f(Values{"channels.defaults.encryption": "cenc", "brand.name": "TV"})
	f(Values{"channels.defaults.dvr": "1h"})
	f(Values{"channels.defaults.dvr": "1h", "brand.name": "TV"})
	f(Values{"channels.defaults.dvr": "3h", "channels.defaults.linger": "1m"})
	f(Values{"channels.defaults.dvr": "0s", "channels.defaults.on_demand": true, "channels.defaults.window": "20s"})
	f(Values{"brand.name": "TV"})
}

// A reload has left a key for a restart. A later setting reaches the entries, and that key still waits.
func TestASettingReachesEntriesThatWaitForARestart(t *testing.T) {
	const entries = "a: {title: A}, b: {title: B}, c: {dvr: 1h}}}"
	started, reloaded := serveOfText(t, "origin: {channels: {"+entries), serveOfText(t, "origin: {channels: {defaults: {hold: 9s}, "+entries)
	inForce := Live(&started.Origin, &reloaded.Origin, "a", "b", "c")
	next, err := With(reloaded, Service{Settings: Values{"channels.defaults.dvr": "3h", "channels.defaults.linger": "1m"}})
	if err != nil {
		t.Fatal(err)
	}
	inForce = Live(Adopt(inForce, &next.Origin), &next.Origin, "a", "b", "c")
	for name, dvr := range map[string]time.Duration{"a": 3 * time.Hour, "b": 3 * time.Hour, "c": time.Hour} {
		if e, _ := inForce.Channels.Entry(name); e.DVR != dvr || e.Linger != time.Minute || e.Hold != started.Origin.Channels.Defaults.Hold {
			t.Errorf("%s has dvr %v, linger %v and hold %v", name, e.DVR, e.Linger, e.Hold)
		}
	}
}

// A joined origin follows the first machine's file, and keeps its entries while only other keys change.
func TestEntriesFollowTheMembership(t *testing.T) {
	c := serveOfText(t, "origin: {channels: {own: {}, own2: {}}}")
	f := func(layer string, shares bool, want string) {
		t.Helper()
		file := filepath.Join(c.State, KeysDir, MembershipFile)
		err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(`{"role": "origin", "layer": {`+layer+`}}`), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		next, err := With(c, Service{})
		if err != nil {
			t.Fatal(err)
		}
		own, _ := next.Origin.Channels.Entry("own2")
		news, _ := next.Origin.Channels.Entry("news")
		got := fmt.Sprint(news.Title, " ", own.Linger, " ", own.Tags)
		if shared := next.Origin.Channels.SharesEntries(&c.Origin.Channels); got != want || shared != shares {
			t.Errorf("%s: %s, shared: %v", layer, got, shared)
		}
		c = next
	}
	f(`"origin.channels.news": {"title": "A"}`, false, "A 30s []")
	f(`"origin.channels.news": {"title": "A"}, "edge.name": "b"`, true, "A 30s []")
	f(`"origin.channels.news": {"title": "A"}, "origin.channels.defaults.linger": "1m"`, true, "A 1m0s []")
	f(`"origin.channels.news": {"title": "B"}`, false, "B 30s []")
	f(`"origin.channels.news": {"title": "B"}, "origin.channels.defaults.tags": ["TV"]`, false, "B 30s [TV]")
}
