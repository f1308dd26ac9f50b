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

// videosWait is how long the start waits for the list of videos. After that they are 503 until it has been read.
const videosWait = time.Second

// A videoLibrary has the videos and recordings that an origin serves.
type videoLibrary struct {
	records    *recordStore
	hasStore   bool
	library    *film.Library         // never nil; it refuses videos where the origin has no store
	recordings fleet.LocalAssets     // the origin's, or those of its fleet
	announce   func(context.Context) // reports a new asset to the fleet
	partner    *jobs.Partner         // nil: the origin has no folders, or is in a fleet
}

func openVideoLibrary(env *partEnv, cfg *config.Origin, stores objectStores, r *recordStore,
	encrypter *encrypt.Encrypter) (v *videoLibrary, err error) {
	v = &videoLibrary{records: r, hasStore: stores.objects != nil}
	o := film.Options{Store: stores.objects, Records: r.store, Exclusive: stores.bucket == nil, Assets: v.recordingNames,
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

// currentRecordings is for the parts that are made before serve is called.
func (v *videoLibrary) currentRecordings() fleet.LocalAssets { return v.recordings }

func (v *videoLibrary) recordingNames() (names []string) {
	for _, a := range v.recordings.Assets() {
		names = append(names, a.Asset)
	}
	return names
}

// serve reads the list of videos, and returns the origin's handler for viewers with them. f is nil outside a fleet.
func (v *videoLibrary) serve(env *partEnv, own *origin.Origin, f *fleet.Fleet) (web.Handler, error) {
	public := own.Viewers()
	l := v.library
	v.recordings = own
	v.announce = func(context.Context) {}
	if f != nil {
		public = v.shareRecordings(env, fleet.NewAssets(f, own), public)
		if err := v.shareVideos(env, f); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), videosWait)
	defer cancel()
	_ = l.Refresh(ctx) // Run tries again, and reports
	env.warnOf(l.Warnings)
	env.life.Background("videos", l.Run)
	return l.Viewers(public), nil
}

// shareRecordings returns next with the recordings of the whole fleet.
func (v *videoLibrary) shareRecordings(env *partEnv, recordings *fleet.Assets, next web.Handler) web.Handler {
	v.recordings = recordings
	v.announce = recordings.Announce
	env.life.Background("assets of the fleet", recordings.Run)
	env.warnOf(recordings.Warnings)
	return recordings.Viewers(next)
}

// shareVideos copies the videos that the store lacks from the other origins of the fleet, as in a pair.
func (v *videoLibrary) shareVideos(env *partEnv, f *fleet.Fleet) error {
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

// recordedAt returns when the media of a recording begin. That is not known of a removed one.
func (v *videoLibrary) recordedAt(title string) (start time.Time, isRecording bool) {
	name, isVideo := strings.CutPrefix(title, policy.Video)
	if !isVideo {
		return start, false
	}
	a, _ := v.recordings.Asset(name)
	return a.Start, true
}

func recordingPath(name string) string { return "/vod/" + name + "/" }

// findProgrammes returns the videos and recordings of these names.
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
	for _, a := range v.recordings.Assets() {
		if others[a.Asset] {
			found[a.Asset] = playout.Programme{Name: a.Asset, Version: fmt.Sprint(a.Channel, "-", a.Start.UnixMilli(), "-", a.End.UnixMilli()), Path: recordingPath(a.Asset)}
		}
	}
	return found, nil
}

// hold keeps the video of a programme from being erased until release is called.
func (v *videoLibrary) hold(p playout.Programme) (release func()) {
	if p.Path == recordingPath(p.Name) {
		return func() {}
	}
	return v.library.Hold(p.Name, p.Version)
}

// whyUnavailable returns an error for a recording that no living origin of the fleet has.
func (v *videoLibrary) whyUnavailable(p playout.Programme) error {
	if all, ok := v.recordings.(*fleet.Assets); ok && p.Path == recordingPath(p.Name) {
		return all.Unavailable(p.Name)
	}
	return nil
}

// hasMetOthers reports whether the store has met the peer's and the bucket's. A write before that makes it foreign to them.
func (v *videoLibrary) hasMetOthers() bool {
	return v.records.pulled() && v.library.Loaded()
}
