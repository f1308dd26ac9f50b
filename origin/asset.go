package origin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/assets"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

// How long MakeAsset waits until all media of the asset are on disk.
const (
	assetWait = 20 * time.Second
	copyWait  = 4 * time.Minute // if they come from the archive
)

// ErrNoStore is the error for assets where no store on disk is configured.
var ErrNoStore = errors.New("live to VOD needs store.dir")

// An AssetRequest names the part of a channel's programme that is to become an asset.
type AssetRequest struct {
	Asset   string    // its name; the same characters are allowed as for channels
	Channel string    // that published the programme
	Start   time.Time // zero: from the oldest on disk
	End     time.Time // zero: until now
	Again   bool      // it replaces the asset of that name, unless the channel has lost the start of that ([assets.ErrNothingKept])
}

// MakeAsset makes a VOD asset of what a channel published between two times, in whole segments. It copies
// no media: channel and assets share the files, which are deleted when none of them needs them any more.
// It returns when the asset can be played. If the disk takes longer than 20 s, or than ctx allows, it
// returns an error (503), and the asset may still appear later. An asset that begins in the archive or
// on another origin is copied to the disk instead, for which MakeAsset waits 4 minutes.
//
// Errors: [ErrNoStore] without a store on disk (409), [ErrNoChannel] (404), [assets.ErrExists]
// (409), [assets.ErrNothingKept] where no segment of that time is left (409), 400 for an invalid name or
// an End that is not after Start.
func (o *Origin) MakeAsset(ctx context.Context, r AssetRequest) (AssetInfo, error) {
	if err := o.checkAsset(r.Asset); err != nil {
		return AssetInfo{}, err
	}
	if !r.End.IsZero() && !r.End.After(r.Start) {
		return AssetInfo{}, response.Errorf(http.StatusBadRequest, "bad_time", "asset %s: it ends (%v) before it begins (%v)", r.Asset, r.End, r.Start)
	}
	begin := o.assets.Begin
	if r.Again {
		begin = o.assets.BeginAgain
	}
	draft, err := begin(r.Asset)
	if err != nil {
		return AssetInfo{}, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, copyWait,
		response.Errorf(http.StatusServiceUnavailable, "copying", "asset %s is still being copied from the archive or another origin: weir vod list shows it when it is done", r.Asset))
	defer cancel()
	soon, cancel := context.WithTimeoutCause(ctx, assetWait,
		response.Errorf(http.StatusServiceUnavailable, "disk", "asset %s: the disk has not taken all of channel %s yet (store.dir)", r.Asset, r.Channel))
	defer cancel()
	c := o.channel(r.Channel)
	cut, err := c.cutFor(soon, r)
	x := o.pastOf(r.Channel, c)
	if x != nil && r.Start.IsZero() {
		x = x.OnDisks()
	}
	if x != nil && x.InFleet && c.recorder != nil {
		x.Depth = c.recorder.Depth(x.Depth)
	}
	if x != nil && (x.InFleet || !r.Start.IsZero()) && soon.Err() == nil {
		whole, read, failed := o.archive.Extend(ctx, x, cut, r.Start, cmp.Or(r.End, time.Now()))
		if read != nil {
			return draft.Copy(ctx, whole, read)
		}
		if err = cmp.Or(failed, err); errors.Is(err, ErrNoChannel) && !o.archive.Lacks(r.Channel) {
			err = assets.NothingKept(r.Asset, r.Channel)
		}
	}
	if err != nil {
		draft.Cancel()
		return AssetInfo{}, err
	}
	info, err := draft.Make(soon, cut, c.recorder)
	if errors.Is(err, recording.ErrEnded) {
		return AssetInfo{}, noChannel(r.Channel)
	}
	return info, err
}

// checkAsset returns an error if the name is invalid or there is no store for assets.
func (o *Origin) checkAsset(name string) error {
	if err := assets.CheckName(name); err != nil {
		return err
	}
	if o.store == nil {
		return noStore(name)
	}
	return nil
}

func noStore(asset string) error {
	return response.Errorf(http.StatusConflict, "no_store", "asset %s: %w", asset, ErrNoStore)
}

// Assets returns all assets, sorted by name.
func (o *Origin) Assets() []AssetInfo {
	if o.store == nil {
		return nil
	}
	return o.assets.List()
}

// Asset returns one of [Origin.Assets]. It costs the same however many there are.
func (o *Origin) Asset(name string) (AssetInfo, bool) {
	if o.store == nil {
		return AssetInfo{}, false
	}
	return o.assets.Info(name)
}

// AssetsRevision rises whenever an asset is made, replaced, removed or erased.
func (o *Origin) AssetsRevision() uint64 { return o.assets.Revision() }

// CutFrom returns the channels whose media viewers can fetch under the name of an asset, also of a removed one.
func (o *Origin) CutFrom(asset string) []string { return o.assets.CutFrom(asset) }

// RemovedAssets returns the names of the assets that were removed, and whose media viewers can still fetch.
func (o *Origin) RemovedAssets() []string { return o.assets.Removed() }

// RemoveAssetByID removes an asset. Its playlists respond with 410 from now on. Its media stay until
// players that have a playlist can have played it to the end ("segments remain available for at least the
// playlist duration", HLSbis 6.2.2), or until the disk is short of room; until then its name is taken.
// [assets.ErrNotFound] (404) where there is none.
// It fails (409) if the asset of that name has another [AssetInfo.ID]. "" means any.
func (o *Origin) RemoveAssetByID(name, id string) error {
	if err := o.checkAsset(name); err != nil {
		return err
	}
	return o.assets.Remove(name, id)
}

// cutFor returns the segments that an asset is made of, once all of them are on disk. Those that the disk
// did not take are gaps.
func (c *channel) cutFor(ctx context.Context, r AssetRequest) (assets.Cut, error) {
	switch {
	case c == nil:
		return assets.Cut{}, noChannel(r.Channel)
	case c.recorder == nil:
		return assets.Cut{}, noStore(r.Asset)
	}
	end := r.End
	if end.IsZero() {
		end = time.Now()
	}
	for !c.durable(end) {
		if !backoff.Sleep(ctx, 100*time.Millisecond) {
			return assets.Cut{}, context.Cause(ctx)
		}
	}
	c.mu.Lock()
	multi, target, epoch := c.pub.View.Recorded(), c.pub.Rule().Target, c.pub.Status().Epoch
	c.mu.Unlock()
	if multi == nil || target == 0 {
		return assets.Cut{}, assets.NothingKept(r.Asset, r.Channel)
	}
	cut := assets.Cut{Channel: c.name, Epoch: epoch, Multivariant: *multi}
	for _, r2 := range c.renditionList() {
		past := r2.Past()
		list, target := past.Between(r.Start, end)
		slices.SortFunc(list, func(a, b media.Segment) int { return cmp.Compare(a.Number, b.Number) }) // a clock may have been set back
		cut.Renditions = append(cut.Renditions, assets.Rendition{Name: r2.Name, Target: target, Independent: past.Independent, Segments: storedSegments(r2, list)})
	}
	return cut, nil
}

// durable reports whether the recorder is done with all segments that begin before end: they are on disk, or
// never will be.
func (c *channel) durable(end time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.pub.Renditions() {
		for _, s := range r.Status().Log {
			if s.Date.Before(end) && !s.Recorded {
				return false
			}
		}
	}
	return true
}

// storedSegments returns where the media of segments are on disk. Segments that only memory has, because the
// disk failed to take them or had to make room, are gaps.
func storedSegments(r *live.Rendition, list []media.Segment) []dvr.Stored {
	out := make([]dvr.Stored, len(list))
	for i := range list {
		out[i].Segment = list[i]
		if !list[i].Gap {
			out[i].Body = diskRef(r, list[i].Number)
			out[i].Gap = out[i].Body.IsZero()
		}
	}
	return out
}

// diskRef returns where a segment's media are on disk; zero: they are not.
func diskRef(r *live.Rendition, number uint64) seglog.Ref {
	for _, s := range r.Live.Latest().Log {
		if s.Number == number {
			if ref := s.Disk.Load(); ref != nil {
				return *ref
			}
		}
	}
	s, _ := r.Index.Find(number)
	return s.Body
}
