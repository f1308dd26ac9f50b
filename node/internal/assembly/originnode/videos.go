package originnode

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weir/internal/base/problem"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin"
	"weir/origin/backup"
	"weir/origin/encrypt"
	"weir/origin/film"
	"weir/origin/fleet"
	"weir/origin/jobs"
	"weir/origin/playout"
	"weir/origin/policy"
)

// filmsWait is how long the start waits for the list of videos. After that they are 503 until it has been read.
const filmsWait = time.Second

// A videoLibrary has the videos and assets that an origin serves.
type videoLibrary struct {
	records  *recordStore
	hasStore bool
	library  *film.Library         // never nil; it refuses videos where the origin has no store
	assets   fleet.LocalAssets     // the origin's, or those of its fleet
	announce func(context.Context) // reports a new asset to the fleet
	partner  *jobs.Partner         // nil: the origin has no folders, or is in a fleet
}

func openVideoLibrary(env *originEnv, cfg *config.Origin, stores objectStores, r *recordStore,
	encrypter *encrypt.Encrypter) (v *videoLibrary, err error) {
	v = &videoLibrary{records: r, hasStore: stores.objects != nil}
	o := film.Options{Store: stores.objects, Records: r.store, Exclusive: stores.bucket == nil, Assets: v.assetNames,
		Encrypter: encrypter, Log: env.log, Registerer: env.registry}
	hold := &backup.Hold{Dir: cfg.Store.Dir}
	o.Paused = hold.IsOn
	env.warnOf(hold.Warnings)
	if stores.bucket != nil {
		o.Former = stores.disk
	}
	if v.library, err = film.New(o); err != nil {
		return nil, err
	}
	if o.Store != nil && r.database == nil { // also with a bucket: the other origin may have none, or another
		env.shareWithPeer(v.library.Shared())
	}
	if r.database == nil && (cfg.VOD.Library != "" || cfg.VOD.Watch != "") {
		v.partner = jobs.NewPartner()
		env.shareWithPeer(v.partner)
	}
	return v, nil
}

// currentAssets is for the parts that are made before serve is called.
func (v *videoLibrary) currentAssets() fleet.LocalAssets { return v.assets }

func (v *videoLibrary) assetNames() (names []string) {
	for _, a := range v.assets.Assets() {
		names = append(names, a.Asset)
	}
	return names
}

// serve reads the list of videos, and returns the origin's handler for viewers with them. f is nil outside a fleet.
func (v *videoLibrary) serve(env *originEnv, own *origin.Origin, f *fleet.Fleet) (web.Handler, error) {
	public := own.Viewers()
	l := v.library
	v.assets = own
	v.announce = func(context.Context) {}
	if f != nil {
		public = v.shareAssets(env, fleet.NewAssets(f, own), public)
		if err := v.shareVideos(env, f); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), filmsWait)
	defer cancel()
	_ = l.Refresh(ctx) // Run tries again, and reports
	env.warnOf(l.Warnings)
	env.life.Background("videos", l.Run)
	return l.Viewers(public), nil
}

// shareAssets returns next with the assets of the whole fleet.
func (v *videoLibrary) shareAssets(env *originEnv, assets *fleet.Assets, next web.Handler) web.Handler {
	v.assets = assets
	v.announce = assets.Announce
	env.life.Background("assets of the fleet", assets.Run)
	env.warnOf(assets.Warnings)
	return assets.Viewers(next)
}

// shareVideos copies the videos that the store lacks from the other origins of the fleet, as in a pair.
func (v *videoLibrary) shareVideos(env *originEnv, f *fleet.Fleet) error {
	if !v.hasStore {
		env.warnOf(func() problem.List {
			for range records.All(context.Background(), v.records.store, film.Kind) {
				return problem.List{problem.New(problem.FleetVideosNotServed, "",
					"this origin neither lists nor serves the videos of its fleet: set store.dir or store.s3")}
			}
			return nil
		})
		return nil
	}
	shared := v.library.Shared()
	f.Offer(fleet.Titles, shared)
	return shared.Pull(context.Background(), f.AnyOrigin(fleet.Titles))
}

func (v *videoLibrary) has(video string) bool {
	_, exists := v.library.Newest(video)
	return exists
}

// recordedAt returns when the media of an asset begin. That is not known of a removed one.
func (v *videoLibrary) recordedAt(title string) (start time.Time, isAsset bool) {
	name, isVideo := strings.CutPrefix(title, policy.Video)
	if !isVideo {
		return start, false
	}
	a, _ := v.assets.Asset(name)
	return a.Start, true
}

func assetPath(name string) string { return "/vod/" + name + "/" }

// findProgrammes returns the videos and assets of these names.
func (v *videoLibrary) findProgrammes(names []string) (map[string]playout.Programme, error) {
	if !v.library.Loaded() {
		return nil, errors.New("the list of videos has not been read yet")
	}
	found, others := map[string]playout.Programme{}, map[string]bool{}
	for _, name := range names {
		if f, ok := v.library.Get(name); ok {
			found[name] = playout.Programme{Name: name, Version: f.Edition(), Path: f.Path()}
		} else {
			others[name] = true
		}
	}
	if len(others) == 0 {
		return found, nil
	}
	for _, a := range v.assets.Assets() {
		if others[a.Asset] {
			found[a.Asset] = playout.Programme{Name: a.Asset, Version: fmt.Sprint(a.Channel, "-", a.Start.UnixMilli(), "-", a.End.UnixMilli()), Path: assetPath(a.Asset)}
		}
	}
	return found, nil
}

// hold keeps the video of a programme from being erased until release is called.
func (v *videoLibrary) hold(p playout.Programme) (release func()) {
	if p.Path == assetPath(p.Name) {
		return func() {}
	}
	return v.library.Hold(p.Name, p.Version)
}

// whyUnavailable returns an error for an asset that no living origin of the fleet has.
func (v *videoLibrary) whyUnavailable(p playout.Programme) error {
	if all, ok := v.assets.(*fleet.Assets); ok && p.Path == assetPath(p.Name) {
		return all.Unavailable(p.Name)
	}
	return nil
}

// hasMetOthers reports whether the store has met the peer's and the bucket's. A write before that makes it foreign to them.
func (v *videoLibrary) hasMetOthers() bool {
	return v.records.pulled() && v.library.Loaded()
}
