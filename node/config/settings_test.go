package config

import (
	"fmt"
	"maps"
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
	if named := adopted.Channels.Named; named["news"].DVR != time.Hour || named["sport"].DVR != 3*time.Hour {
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

// A change of the defaults neither parses the file again, nor decodes its channels to find the state directory. Other
// settings do not decode them at all.
func TestASettingDecodesEachChannelOfTheFileAtMostOnce(t *testing.T) {
	const channels = 200
	text := "origin:\n  channels:\n"
	for i := range channels {
		text += fmt.Sprintf("    c%d: {title: C, description: D, window: 40s}\n", i)
	}
	cost := func(text, key string) (first, again float64) {
		base, round := serveOfText(t, text), 0
		first = testing.AllocsPerRun(3, func() { decode([]byte(text), new(Serve), newSource("")) })
		again = testing.AllocsPerRun(3, func() {
			round++
			if _, err := With(base, Service{Settings: Values{key: fmt.Sprint(round, "m")}}); err != nil {
				t.Fatal(err)
			}
		})
		return first, again
	}
	_, without := cost("origin:\n", "brand.name")
	first, again := cost(text, "channels.defaults.linger")
	_, unrelated := cost(text, "brand.name")
	t.Logf("decoding the file takes %v allocations, and its channels add %v and %v to a setting", first, again-without, unrelated-without)
	if again-without > first*3/4 { // first includes parsing
		t.Error("a setting reads the channels more than once")
	}
	if unrelated-without > channels {
		t.Error("a setting reads channels that it does not concern")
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
	}
	f(Values{"brand.name": "TV"})
	f(Values{"channels.defaults.encryption": "cenc"})
	f(Values{"channels.defaults.encryption": "cenc", "brand.name": "TV"})
	f(Values{"channels.defaults.dvr": "1h"})
	f(Values{"channels.defaults.dvr": "1h", "brand.name": "TV"})
	f(Values{"channels.defaults.dvr": "3h", "channels.defaults.linger": "1m"})
	f(Values{"brand.name": "TV"})
}

// After a setting that concerns no channel, nothing has to compare the file's channels again.
func TestAnUnrelatedSettingKeepsTheEntriesOfTheFile(t *testing.T) {
	base := serveOfText(t, "origin: {channels: {news: {title: News}}}")
	f := func(key, value string, shares bool) {
		t.Helper()
		next, err := With(base, Service{Settings: Values{key: value}})
		if err != nil {
			t.Fatal(err)
		}
		if got := Live(&base.Origin, &next.Origin).Channels.SharesEntries(&base.Origin.Channels); got != shares {
			t.Errorf("%s: they are shared: %v", key, got)
		}
	}
	f("brand.name", "TV", true)
	f("channels.defaults.window", "50s", false)
}
