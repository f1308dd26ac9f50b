package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	model "weir/internal/media"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/internal/storage/assets"
)

// kindHolding is the kind of the records that say where an asset's files are. The key is its name.
const kindHolding = "holding"

// A holding says which node group has the files of an asset.
type holding struct {
	Place string           `json:"place"`
	ID    string           `json:"id"`
	Info  origin.AssetInfo `json:"info"`
}

// keepHolding is how long beyond its duration a removed asset's origin still gets the requests for it.
const keepHolding = time.Hour

// LocalAssets are those on an origin's disk.
type LocalAssets interface {
	Assets() []origin.AssetInfo
	Asset(name string) (origin.AssetInfo, bool)
	// AssetsRevision rises whenever those may have other results.
	AssetsRevision() uint64
}

// Assets are those of all origins. An origin that has no copy of an asset yet passes its viewers' requests on to one that
// has it.
type Assets struct {
	f     *Fleet
	local LocalAssets
	feeds []*records.Feed

	mu       sync.Mutex                // guards what follows
	named    map[string]stored[string] // the ID of the asset that has a name; "": it was removed
	holdings map[string]stored[holding]
	revision uint64 // rises with each change of those

	announced atomic.Pointer[survey]
	warned    atomic.Pointer[survey]
}

// A survey is a walk over all assets. Its result holds while they and the nodes stay as they were.
type survey struct {
	view     *view
	revision uint64
	until    time.Time // zero: time does not change the result
	lost     problem.List
}

func (a *Assets) newSurvey() *survey {
	return &survey{view: a.f.view.Load(), revision: a.AssetsRevision()}
}

// repeats reports whether s would have the result of an earlier survey, which may be nil.
func (s *survey) repeats(old *survey) bool {
	return old != nil && s.revision == old.revision && (old.until.IsZero() || time.Now().Before(old.until)) &&
		s.view.started == old.view.started && s.view.here == old.view.here && s.view.samePlaces(&old.view.facts)
}

// NewAssets returns the assets of a fleet, as one of its origins sees them.
func NewAssets(f *Fleet, local LocalAssets) *Assets {
	a := &Assets{f: f, local: local, named: map[string]stored[string]{}, holdings: map[string]stored[holding]{}}
	for _, kind := range []string{assets.Kind, kindHolding} {
		a.feeds = append(a.feeds, records.NewFeed(f.o.Records, kind, a.follow))
	}
	return a
}

func (a *Assets) follow(page []records.Record) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.revision += uint64(len(page))
	for _, r := range page {
		if r.Kind == assets.Kind {
			a.named[r.Key] = stored[string]{assets.IDIn(r), r.Version}
			continue
		}
		var h holding
		if json.Unmarshal(r.Value, &h) != nil { // a removal
			h = holding{}
		}
		h.Info.Asset, h.Info.ID = r.Key, h.ID
		a.holdings[r.Key] = stored[holding]{h, r.Version}
	}
}

// lock takes in the latest records, and locks a.mu until unlock.
func (a *Assets) lock() (unlock func()) {
	for _, feed := range a.feeds {
		_ = feed.Sync(context.Background()) // the store reports a copy that cannot be read
	}
	a.mu.Lock()
	return a.mu.Unlock
}

// held returns the holding of the asset that has a name. The caller holds a.mu.
func (a *Assets) held(name string) (holding, bool) {
	h := a.holdings[name].value
	return h, h.ID != "" && h.ID == a.named[name].value
}

// Asset returns one of [Assets.Assets].
func (a *Assets) Asset(name string) (origin.AssetInfo, bool) {
	if info, ok := a.local.Asset(name); ok {
		return info, true
	}
	defer a.lock()()
	h, ok := a.held(name)
	return h.Info, ok
}

// Assets returns all assets, sorted by name.
func (a *Assets) Assets() []origin.AssetInfo {
	all := a.local.Assets()
	unlock := a.lock()
	for name := range a.holdings {
		if h, ok := a.held(name); ok {
			all = append(all, h.Info)
		}
	}
	unlock()
	slices.SortStableFunc(all, func(x, y origin.AssetInfo) int { return strings.Compare(x.Asset, y.Asset) })
	return slices.CompactFunc(all, func(x, y origin.AssetInfo) bool { return x.Asset == y.Asset })
}

// AssetsRevision implements [LocalAssets].
func (a *Assets) AssetsRevision() uint64 {
	own := a.local.AssetsRevision()
	defer a.lock()()
	return own + a.revision
}

// Unavailable returns why no origin can serve an asset now; nil: one can, or there is no such asset.
func (a *Assets) Unavailable(name string) error {
	v := a.f.view.Load()
	if _, here := a.local.Asset(name); here || !v.started {
		return nil
	}
	defer a.lock()()
	h, ok := a.held(name)
	if !ok || slices.ContainsFunc(v.nodesOf(h.Place), func(node string) bool { return node != a.f.o.Name && v.alive(node) }) {
		return nil
	}
	return fmt.Errorf("its files were on %s, and no origin that is alive has a copy", h.Place)
}

// Warnings tells operators of the assets that do not play.
func (a *Assets) Warnings() problem.List {
	s := a.newSurvey()
	if last := a.warned.Load(); s.repeats(last) {
		return slices.Clone(last.lost)
	}
	s.lost = a.findLost()
	a.warned.Store(s)
	return slices.Clone(s.lost)
}

func (a *Assets) findLost() problem.List {
	unlock := a.lock()
	names := slices.Sorted(maps.Keys(a.holdings))
	unlock()
	var lost problem.List
	for _, name := range names {
		if err := a.Unavailable(name); err != nil {
			lost = append(lost, problem.Newf(problem.AssetUnavailable, name,
				"asset %s does not play: %v: start that origin, restore its backup, or remove the asset", name, err))
		}
	}
	const most = 3
	if len(lost) > most {
		return append(lost[:most], problem.Newf(problem.MoreAssetsUnavailable, "", "%d more assets do not play", len(lost)-most))
	}
	return lost
}

// Run calls Announce until ctx is done, for the assets that were restored or copied.
func (a *Assets) Run(ctx context.Context) error {
	for range loop.Every(ctx, sweepEvery) {
		a.Announce(ctx)
	}
	return nil
}

// Announce records which assets this origin has, and removes the holdings of those that are long gone.
func (a *Assets) Announce(ctx context.Context) {
	s := a.newSurvey()
	v := s.view
	if !v.pulse.holds() || s.repeats(a.announced.Load()) {
		return
	}
	var changes []records.Change
	own := a.local.Assets()
	unlock := a.lock()
	for _, info := range own {
		h, ok := a.held(info.Asset)
		if info.ID == a.named[info.Asset].value && (!ok || h.Place != v.here && !slices.ContainsFunc(v.nodesOf(h.Place), v.alive)) { // this origin may have a new name
			changes = append(changes, records.Change{Kind: kindHolding, Key: info.Asset, Value: encode(holding{v.here, info.ID, info}), Replaces: a.holdings[info.Asset].version})
		}
	}
	for name, h := range a.holdings {
		n := a.named[name]
		if h.value.ID == "" || n.value != "" || n.version == 0 || v.placer != a.f.o.Name {
			continue
		}
		if due := time.UnixMilli(n.version).Add(h.value.Info.Duration + keepHolding); time.Now().After(due) {
			changes = append(changes, records.Change{Kind: kindHolding, Key: name, Replaces: h.version})
		} else if s.until.IsZero() || due.Before(s.until) {
			s.until = due
		}
	}
	unlock()
	if len(changes) == 0 {
		a.announced.Store(s)
		return
	}
	if err := a.f.o.Records.Write(ctx, changes...); err != nil && ctx.Err() == nil && !errors.Is(err, records.ErrChanged) {
		a.f.faults.Any("assets").Warn(a.f.o.Log, "the other origins cannot learn which assets this one has, retrying", "error", err)
	}
}

// elsewhere returns the other node group that has the asset of a viewer's path, or had it until its removal; "": none has.
func (a *Assets) elsewhere(v *view, path string) (name, group string) {
	name = channelOf(path, "/vod/")
	if name == "" {
		return "", ""
	}
	if _, here := a.local.Asset(name); here {
		return name, ""
	}
	defer a.lock()()
	if h, ok := a.held(name); h.Place != v.here && (ok || slices.ContainsFunc(v.nodesOf(h.Place), v.alive)) {
		return name, h.Place
	}
	return name, ""
}

// Viewers returns a handler that has each asset's origin serve it, and local all else. It is called once.
func (a *Assets) Viewers(local web.Handler) web.Handler {
	a.f.Offer(assetMedia, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Header.Has(model.InternalField) {
			ctx = model.Internal(ctx)
		}
		return local.Serve(ctx, req)
	}))
	return assetViewers{a, local}
}

type assetViewers struct {
	*Assets
	next web.Handler
}

// Serve implements [web.Handler].
func (a assetViewers) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	v := a.f.view.Load()
	name, group := a.elsewhere(v, req.Path)
	if group == "" || req.Method != http.MethodGet && req.Method != http.MethodHead {
		return a.next.Serve(ctx, req)
	}
	out := viewersRequest(req)
	if model.IsInternal(ctx) {
		out.Header.Set(model.InternalField, "1")
	}
	for _, node := range v.nodesOf(group) {
		if v.alive(node) {
			if resp, err := a.f.Send(ctx, node, assetMedia, out); err == nil { // else Send has logged why
				return resp, nil
			}
		}
	}
	return nil, unavailable(fmt.Errorf("asset %s is on the disk of %s, which cannot be reached", name, group))
}

// Source implements [model.Finder]. It has none for the assets of other origins.
func (a assetViewers) Source(ctx context.Context, path string) (model.Source, string, error) {
	if _, group := a.elsewhere(a.f.view.Load(), path); group == "" {
		if next, ok := a.next.(model.Finder); ok {
			return next.Source(ctx, path)
		}
	}
	return nil, "", nil
}
