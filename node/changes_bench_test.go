package node

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// BenchmarkBesideOtherChannels adds a channel, changes settings and gets a page by the API, beside few on-demand channels
// and beside many. Run it with -benchtime 30x.
func BenchmarkBesideOtherChannels(b *testing.B) {
	for _, keptIn := range []string{"store", "file", "fleet"} {
		for _, others := range []int{200, 20_000} {
			b.Run(fmt.Sprint(keptIn, "/", others), func(b *testing.B) {
				cfg := originConfig()
				cfg.Admin.Token, cfg.Ingest.MaxChannels = adminToken, 100_000
				cfg.Store.Dir, cfg.Store.KeepFree = b.TempDir(), 16*config.MiB
				switch keptIn {
				case "file":
					cfg.Encoder.ChannelsFile = b.TempDir() + "/channels.json"
				case "fleet":
					cfg.Store.Dir = "" // making and closing 20,000 logs would take most of the run
					cfg.Database = pgserver.Start(b).URL
					cfg.Fleet.Listen, cfg.Fleet.Capacity = "127.0.0.1:0", 100_000
				}
				operateBeside(b, cfg, others)
			})
		}
	}
}

func operateBeside(b *testing.B, cfg *config.Origin, others int) {
	const source = "http://127.0.0.1:9/" // no viewer opens it
	must := func(_ any, err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	o, err := NewOrigin(Options[config.Origin]{Config: cfg})
	must(o, err)
	start(b, o, &record{}, nil)
	c, err := api.New(api.Options{URL: "http://" + o.Addrs().Admin, Token: adminToken})
	must(c, err)
	f := o.origin.Components().Others.Fleet
	eventually(b, "the node is in its fleet", func() bool { return f == nil || f.Lineup().Room > 0 })
	var list api.ImportRequest
	for i := range others {
		list.Entries = append(list.Entries, api.Entry{Title: fmt.Sprint("c", i), Input: fmt.Sprint(source, i)})
	}
	must(c.Import(b.Context(), list))
	eventually(b, "FFmpeg is found", func() bool { return o.origin.Components().Transcoder.Encoder() != nil })
	e := o.origin.Components().Transcoder.Encoder()
	for deadline := time.Now().Add(5 * time.Minute); len(e.Channels()) < others; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			b.Fatal("the encoder has not received the channels")
		}
	}
	run := func(name string, do func(i int) (any, error)) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if _, err := do(i); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
	run("channel", func(i int) (any, error) {
		name := fmt.Sprint("new-", i)
		return c.Define(b.Context(), name, map[string]any{"input": source + name, "on_demand": true})
	})
	run("setting", func(i int) (any, error) {
		return c.ChangeSettings(b.Context(), api.SettingsRequest{Set: map[string]any{"brand.name": fmt.Sprint("TV ", i)}})
	})
	run("default", func(i int) (any, error) {
		return c.ChangeSettings(b.Context(), api.SettingsRequest{Set: map[string]any{"channels.defaults.linger": fmt.Sprint(60+i, "s")}})
	})
	run("page", func(int) (any, error) {
		return c.FindChannels(b.Context(), url.Values{"limit": {"50"}, "order": {"status"}})
	})
}
