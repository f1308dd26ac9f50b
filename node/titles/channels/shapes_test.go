package channels

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/encoder"
	"weir/encoder/ffmpeg"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin"
)

func mustDefine(t *testing.T, l *Lineup, name, keys string) {
	t.Helper()
	if err := l.define(name, fmt.Appendf(nil, `{"input": "http://127.0.0.1:9/%s", %s}`, name, keys), noVeto); err != nil {
		t.Fatal(err)
	}
}

// A channel that new defaults would take off the air is found among many that they suit, also after it was edited.
func TestDefaultsAreRefusedForOneChannelAmongMany(t *testing.T) {
	cfg := config.DefaultOrigin()
	l := lineupOf(t, func() *config.Origin { return cfg })
	for _, name := range []string{"a", "b", "c"} {
		mustDefine(t, l, name, `"retention": "2h"`)
	}
	f := func(refusal string) {
		t.Helper()
		next := *cfg
		next.Channels.Defaults.Window = time.Hour
		if got, _, _ := strings.Cut(fmt.Sprint(l.CheckDefaults(&next)), ":"); got != refusal {
			t.Errorf("%s, want %s", got, refusal)
		}
	}
	f("<nil>")
	mustDefine(t, l, "c", `"retention": "2m"`)
	f("channels.c")
	mustDefine(t, l, "b", `"retention": "2m"`)
	mustDefine(t, l, "c", `"retention": "2h"`)
	f("channels.b")
	if err := l.forget("b"); err != nil {
		t.Fatal(err)
	}
	f("<nil>")
}

// New defaults reach the channels that run or have to start at once, and leave the resting ones alone until they are used.
func TestNewDefaultsReadNoRestingChannel(t *testing.T) {
	cfg := config.DefaultOrigin()
	cfg.Channels.Defaults.OnDemand = true
	l := lineupOf(t, func() *config.Origin { return cfg })
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var err error
	l.Origin, err = origin.New(origin.Options{OpenIngest: true})
	must(err)
	t.Cleanup(func() { must(l.Origin.Close()) })
	x, err := NewTranscoder(slog.New(slog.DiscardHandler), prometheus.NewRegistry(), l)
	must(err)
	e, err := encoder.New(encoder.Options{Tools: &ffmpeg.Tools{}, Ingest: []web.Handler{web.HandlerFunc(nil)}, Origin: l.Origin})
	must(err)
	x.encoder.Store(e)
	mustDefine(t, l, "asked", `"on_demand": true`)
	mustDefine(t, l, "inherits", `"standby": true`)
	mustDefine(t, l, "open", `"on_demand": false`)
	mustDefine(t, l, "stopped", `"on_air": false`)
	must(x.Apply())
	f := func(edit func(*config.Channel), want ...string) {
		t.Helper()
		next := *cfg
		edit(&next.Channels.Defaults)
		must(l.CheckDefaults(&next))
		must(x.CheckConfig(&next))
		l.Prepare(&next)
		cfg = &next
		must(x.Apply())
		var read []string
		for name := range l.based().basis.definitions.Range {
			read = append(read, name.(string))
		}
		if !slices.Equal(distinct(read), want) {
			t.Errorf("%v were read, want %v", read, want)
		}
	}
	f(func(c *config.Channel) { c.Preset = "slow" }, "open")
	if x.encodings["open"].Preset != "slow" {
		t.Error("a channel that runs keeps its settings")
	}
	f(func(c *config.Channel) { c.OnDemand = false }, "inherits", "open")
	if s, _ := x.Status("inherits"); s.OnDemand {
		t.Error("a channel that is no longer on demand still rests")
	}
	x.renew("asked")
	if x.encodings["asked"].Preset != "slow" {
		t.Error("a viewer gets former settings")
	}
}

// New defaults reach the channels of the config file, and those that inherit from an entry, but no reader looks at others.
func TestNewDefaultsConcernOnlySomeEntriesOfTheFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "origin.yaml")
	const text = `channels: {a: {input: "http://a.example/a"}, b: {input: "http://a.example/b"}, own: {input: slate, linger: 5s}, added: {}, pushed: {}}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, _, err := config.LoadOrigin(file)
	if err != nil {
		t.Fatal(err)
	}
	l := lineupOf(t, func() *config.Origin { return cfg })
	mustDefine(t, l, "added", `"standby": true`)
	var cursor Cursor
	l.Advance(&cursor)
	cfg, err = config.With(cfg, config.Service{Settings: config.Values{"channels.defaults.linger": "1m", "channels.defaults.window": "20s"}})
	if err != nil {
		t.Fatal(err)
	}
	f := func(matters func(was, now *config.Channel) bool, want ...string) {
		t.Helper()
		if names, all := l.AdvanceBy(new(cursor), matters); all || !slices.Equal(distinct(names), want) {
			t.Errorf("%v, all: %v; want %v", names, all, want)
		}
	}
	f(never, "added")
	f(func(was, now *config.Channel) bool { return was.Linger != now.Linger }, "a", "added", "b", "pushed")
	for _, name := range []string{"b", "added"} {
		c, _ := l.encoded(name)
		if c.Linger != time.Minute || !strings.HasSuffix(c.Input[0], name) || l.originChannel(name).Window != 20*time.Second {
			t.Errorf("%s: %+v", name, c)
		}
	}
}

// A channel that is read by its shape has the settings and the errors that its own text has.
func TestAShapeReadsAsEachOfItsMembers(t *testing.T) {
	cfg := config.DefaultOrigin()
	l := lineupOf(t, func() *config.Origin { return cfg })
	shapes := map[string]bool{}
	for _, keys := range []string{``, `,"window":"40s"`, `,"window":"2h"`, `,"unknown":1`} {
		for _, input := range []string{
			`"http://a.example/1"`, `["http://a.example/2?a=1\u0026b=2"]`, `["srt://a.example:9000","rtmp://b.example/live/x"]`, // plain
			`" http://a.example/1"`, `["http://a.example/1","http://a.example/1"]`, `"srt://:9000?mode=listener"`, `"http://"`,
			`["slate","http://a.example/1"]`, `"file:///etc/x.mp4"`, `[]`, `null`, `{"url":"http://a.example/1"}`,
		} {
			text := []byte(`{"input":` + input + keys + `}`)
			got := l.parse(l.based(), "c", text)
			want, err := readDefinition(text, cfg.Channels.Defaults, nil)
			if !reflect.DeepEqual(got.channel, want) || fmt.Sprint(got.err) != fmt.Sprint(err) {
				t.Errorf("%s: %v, %v; want %v, %v", text, got.channel.Input, got.err, want.Input, err)
			}
			shapes[got.shape] = true
		}
	}
	if len(shapes) != 4*10 {
		t.Errorf("there are %d shapes", len(shapes))
	}
}

// JSON and YAML disagree about some characters, which a list in a wrong encoding has. One such URL takes no other channel
// off the air, whichever is read first.
func TestAnUnreadableInputConcernsOnlyItsChannel(t *testing.T) {
	for _, order := range [][]string{{"\u0080", "1"}, {"1", "\u0080"}, {"\uffff", "1"}, {"1", "a\u0085b"}, {"1", "é"}} {
		cfg := config.DefaultOrigin()
		l := lineupOf(t, func() *config.Origin { return cfg })
		for _, path := range order {
			text := []byte(`{"input":"http://a.example/` + path + `"}`)
			got := l.parse(l.based(), "c", text)
			want, err := readDefinition(text, cfg.Channels.Defaults, nil)
			if fmt.Sprint(got.err) != fmt.Sprint(err) || !slices.Equal(got.channel.Input, want.Input) {
				t.Errorf("%q of %q: %q, %v; want %q, %v", path, order, got.channel.Input, got.err, want.Input, err)
			}
		}
	}
}
