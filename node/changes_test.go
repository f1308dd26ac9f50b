package node

import (
	"encoding/json"
	"fmt"
	"math"
	"net/url"
	"runtime"
	"slices"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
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
	allocated := func(do func(round int)) uint64 {
		least := uint64(math.MaxUint64) // timers add to some rounds
		for i := range 15 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			do(i)
			runtime.ReadMemStats(&after)
			least = min(least, after.TotalAlloc-before.TotalAlloc)
		}
		return least
	}
	costs := func(channels int) (setting, page uint64) {
		var list api.ImportRequest
		for i := range channels {
			list.Entries = append(list.Entries, api.Entry{Title: fmt.Sprint("c", i), Input: fmt.Sprint("http://127.0.0.1:9/", i)})
		}
		must(o.Import(ctx, list))
		o.findsFFmpeg()
		setting = allocated(func(round int) {
			must(o.ChangeSettings(ctx, api.SettingsRequest{Set: map[string]any{"brand.name": fmt.Sprint("TV ", channels, round)}}))
			must(o.Listing(ctx, "channel", "c0"))
		})
		page = allocated(func(int) { must(o.FindChannels(ctx, url.Values{"limit": {"50"}, "order": {"status"}})) })
		return setting, page
	}
	const few, many = 50, 2000
	setting, page := costs(few)
	laterSetting, laterPage := costs(many)
	t.Logf("a setting allocates %d and %d bytes, and a page %d and %d", setting, laterSetting, page, laterPage)
	if laterSetting > setting+many*500 { // reading one again takes many times that
		t.Error("the cost of a setting depends on the channels")
	}
	if laterPage > page+many*500 { // it has their names
		t.Error("a page describes other channels")
	}
}

// While thousands of channels take new defaults, a request waits for only a few of them.
func TestTheCatalogueTakesAChangeOfAllChannelsBitByBit(t *testing.T) {
	cfg := originConfig()
	cfg.Ingest.MaxChannels = 1000
	o, err := newOrigin(Options[config.Origin]{Config: cfg})
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	all := map[string]json.RawMessage{}
	for i := range 3*relistAtOnce + 1 {
		all[fmt.Sprint("c", i)] = []byte(`{"input": "http://127.0.0.1:9/"}`)
	}
	if err := o.lineup.Added.DefineAll(all); err != nil {
		t.Fatal(err)
	}
	o.catalog.served.TakeChanges()
	next := *o.live.get()
	next.Channels.Defaults.Description = "New"
	o.live.current.Store(&next)

	listing := o.catalog.served.Listings() // it shows later changes, and does not look for them
	lacking := func() int {
		return len(slices.DeleteFunc(o.lineup.Added.Names(), func(name string) bool { return listing(name).Description == "New" }))
	}
	if n := len(all) - lacking(); n != relistAtOnce {
		t.Errorf("a request has waited for %d channels", n)
	}
	go o.catalog.clearBacklog(t.Context())
	eventually(t, "the others follow without a request", func() bool { return lacking() == 0 })
}
