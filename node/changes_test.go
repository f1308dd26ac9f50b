package node

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"net/url"
	"runtime"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/internal/assembly/core"
	"weir/node/internal/titles/catalogfeed"
)

// An operator with a partner's long list adds, changes and removes a channel as quickly as one with a short list. A pass
// over all channels shows in the bytes that a change allocates.
func TestAChangeOfAChannelCostsTheSameBesideThousands(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	const source = "http://127.0.0.1:9/" // no viewer opens it
	cfg := operatedConfig(t)
	cfg.Encoder.FFmpeg, cfg.Encoder.ChannelsFile = "ffmpeg", ""
	cfg.Ingest.MaxChannels = 6000
	o, ctx := newOperator(t, cfg), t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	change := func(name string, id int) {
		settings := map[string]any{"input": source + name, "on_demand": true, "title": "New", "stream_id": id}
		must(o.Define(ctx, name, settings))
		settings["window"], settings["title"] = "1m", "Changed"
		must(o.Define(ctx, name, settings))
		if l, err := o.Listing(ctx, "channel", name); err != nil || *l.Title != "Changed" {
			t.Fatalf("the catalogue has %+v: %v", l, err)
		}
		must(o.Stop(ctx, name))
		must(o.Remove(ctx, name))
		if _, err := o.Listing(ctx, "channel", name); err == nil {
			t.Fatal("the catalogue still has the channel")
		}
	}
	cost := func(others int) uint64 {
		var list api.ImportRequest
		for i := range others {
			entry := api.Entry{Title: fmt.Sprint("c", i), Input: fmt.Sprint(source, i), StreamID: i + 1}
			list.Entries = append(list.Entries, entry)
		}
		must(o.Import(ctx, list))
		o.findsFFmpeg()
		least := uint64(math.MaxUint64) // timers and growing maps add to some rounds
		for i := range 20 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			change(fmt.Sprint("new-", others+i), 10_000+others+i)
			runtime.ReadMemStats(&after)
			least = min(least, after.TotalAlloc-before.TotalAlloc)
		}
		return least
	}
	few, many := cost(50), cost(5000)
	t.Logf("the changes allocate %d bytes beside 50 channels, and %d beside 5,000", few, many)
	if many > few*3/2 { // the tree of the records is deeper
		t.Error("the cost depends on the other channels")
	}
}

// Apps see a change at each origin of a fleet, although no origin builds its catalogue anew for it.
func TestTheCataloguesOfAFleetFollowEachChange(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	database, ctx := pgserver.Start(t).URL, t.Context()
	var origins []*api.Client
	for range 2 {
		cfg := operatedConfig(t)
		cfg.Encoder.FFmpeg, cfg.Encoder.ChannelsFile = "ffmpeg", ""
		cfg.Database, cfg.Fleet.Listen = database, "127.0.0.1:0"
		o := newOperator(t, cfg)
		o.findsFFmpeg()
		origins = append(origins, o.Client)
	}
	f := func(listed bool) {
		t.Helper()
		for _, o := range origins {
			eventually(t, fmt.Sprint("listed: ", listed), func() bool {
				_, err := o.Listing(ctx, "channel", "news")
				return listed == (err == nil)
			})
		}
	}
	f(false)
	settings := map[string]any{"input": "http://127.0.0.1:9/", "on_demand": true}
	if _, err := origins[0].Define(ctx, "news", settings); err != nil {
		t.Fatal(err)
	}
	f(true)
	if _, err := origins[1].Remove(ctx, "news"); err != nil {
		t.Fatal(err)
	}
	f(false)
}

// An operator with a partner's long list changes a setting as quickly as one with a short list, and a page of the list
// costs a small part of all.
func TestASettingAndAPageCostLittleBesideThousands(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	cfg := operatedConfig(t)
	cfg.Encoder.FFmpeg, cfg.Encoder.ChannelsFile = "ffmpeg", ""
	cfg.Ingest.MaxChannels = 3000
	o, ctx := newOperator(t, cfg), t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	type cost struct{ bytes, objects uint64 }
	allocated := func(do func(round int)) cost {
		least := cost{math.MaxUint64, math.MaxUint64} // timers add to some rounds
		for i := range 15 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			do(i)
			runtime.ReadMemStats(&after)
			least = cost{min(least.bytes, after.TotalAlloc-before.TotalAlloc), min(least.objects, after.Mallocs-before.Mallocs)}
		}
		return least
	}
	costs := func(channels int) (setting, page cost) {
		var list api.ImportRequest
		for i := range channels {
			list.Entries = append(list.Entries, api.Entry{Title: fmt.Sprint("c", i), Input: fmt.Sprint("http://127.0.0.1:9/", i)})
		}
		must(o.Import(ctx, list))
		o.findsFFmpeg()
		setting = allocated(func(round int) {
			must(o.ChangeSettings(ctx, api.SettingsRequest{Set: map[string]any{"brand.name": fmt.Sprint("TV ", channels, round)}}))
			defaults := map[string]any{"channels.defaults.linger": fmt.Sprint(channels+round, "s"), "channels.defaults.low_latency": round%2 == 0}
			must(o.ChangeSettings(ctx, api.SettingsRequest{Set: defaults}))
			must(o.Listing(ctx, "channel", "c0"))
		})
		page = allocated(func(int) { must(o.FindChannels(ctx, url.Values{"limit": {"50"}, "order": {"status"}})) })
		return setting, page
	}
	const few, many = 50, 2000
	setting, page := costs(few)
	laterSetting, laterPage := costs(many)
	t.Logf("a setting allocates %+v and %+v, and a page %+v and %+v", setting, laterSetting, page, laterPage)
	// The objects vary by less than 100 between runs, so one more for each channel shows. The bytes of a setting vary by 60 for
	// each channel, and the names on a page take 18. Reading a channel again takes 14,000 bytes, and describing it 4,500.
	grows := func(from, to cost) bool { return to.objects > from.objects+many/2 || to.bytes > from.bytes+many*200 }
	if grows(setting, laterSetting) {
		t.Error("the cost of a setting depends on the channels")
	}
	if grows(page, laterPage) {
		t.Error("a page describes other channels")
	}
}

// While thousands of channels take new defaults, a request waits for only a few of them.
func TestTheCatalogueTakesAChangeOfAllChannelsBitByBit(t *testing.T) {
	cfg := originConfig()
	cfg.Ingest.MaxChannels = 1000
	o, err := NewOrigin(Options[config.Origin]{Config: cfg})
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	parts := o.origin.Components()
	all := map[string]json.RawMessage{}
	for i := range 3*catalogfeed.RelistAtOnce + 1 {
		all[fmt.Sprint("c", i)] = []byte(`{"input": "http://127.0.0.1:9/"}`)
	}
	if err := parts.Added.DefineAll(all); err != nil {
		t.Fatal(err)
	}
	parts.Catalog.TakeChanges()
	next := *o.origin.Config().Get()
	next.Channels.Defaults.Description = "New"
	o.origin.Config().Start(&next)

	listing, _ := parts.Catalog.Listings() // it shows later changes, and does not look for them
	lacking := func() int {
		return len(slices.DeleteFunc(parts.Added.Names(), func(name string) bool { return listing(name).Description == "New" }))
	}
	if n := len(all) - lacking(); n != catalogfeed.RelistAtOnce {
		t.Errorf("a request has waited for %d channels", n)
	}
	go parts.Feed.Run(t.Context())
	eventually(t, "the others follow without a request", func() bool { return lacking() == 0 })
}

// The channels that nobody watches rest in a fleet too, and a page is as if all were described.
func TestAPageOfAFleetDescribesOnlyItsChannels(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	const many = 500
	cfg := operatedConfig(t)
	cfg.Encoder.FFmpeg, cfg.Encoder.ChannelsFile, cfg.Store.Dir = "ffmpeg", "", ""
	cfg.Database, cfg.Fleet.Listen = pgserver.Start(t).URL, "127.0.0.1:0"
	cfg.Ingest.MaxChannels, cfg.Fleet.Capacity = many+1, 100_000
	o, ctx := newOperator(t, cfg), t.Context()
	o.findsFFmpeg()
	var list api.ImportRequest
	for i := range many {
		list.Entries = append(list.Entries, api.Entry{Title: fmt.Sprint("c", i), Input: fmt.Sprint("http://127.0.0.1:9/", i)})
	}
	if _, err := o.Import(ctx, list); err != nil {
		t.Fatal(err)
	}
	if _, err := o.Define(ctx, "a", map[string]any{"input": "http://127.0.0.1:9/"}); err != nil { // it is not on demand
		t.Fatal(err)
	}
	find := func(query url.Values) (found api.Channels, allocations uint64) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		found, err := o.FindChannels(ctx, query)
		if err != nil {
			t.Fatal(err)
		}
		runtime.ReadMemStats(&after)
		return found, after.Mallocs - before.Mallocs
	}
	eventually(t, "all channels are placed", func() bool {
		all, _ := find(nil)
		return all.Counts.Statuses[api.Idle] == many
	})
	least := uint64(math.MaxUint64) // timers add to some rounds
	for range 15 {
		page, allocations := find(url.Values{"limit": {"2"}})
		least = min(least, allocations)
		if page.Counts.All != many+1 || page.Counts.Statuses[api.Idle] != many || len(page.Channels) != 2 ||
			page.Channels[0].State != api.Live || page.Channels[1].Status != api.Idle || page.Channels[1].Placement == nil {
			t.Fatalf("%+v", page)
		}
	}
	t.Logf("a page takes %d allocations", least)
	if least > 4*many {
		t.Error("a page describes other channels")
	}
}

// A config file with thousands of channels is loaded once for a change of a setting, and not again to apply it.
func TestASettingIsAppliedAsItWasTried(t *testing.T) {
	l := &layered[config.Origin]{log: slog.New(slog.DiscardHandler), metrics: newMetrics(prometheus.NewRegistry(), "", new(core.State))}
	l.state.Store(&layering[config.Origin]{base: originConfig()})
	f := func(tried, applied string) (reused bool) {
		t.Helper()
		c, err := l.Try(config.Service{Settings: config.Values{"public_url": tried}})
		if err == nil {
			err = l.Apply(config.Service{Settings: config.Values{"public_url": applied}})
		}
		if err != nil || l.loaded().PublicURL != applied {
			t.Fatalf("%s is not in force: %v", applied, err)
		}
		return c == l.loaded()
	}
	if !f("https://a.example", "https://a.example") || f("https://b.example", "https://c.example") {
		t.Error("the config in force is not the one that was tried for it")
	}
}
