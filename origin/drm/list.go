package drm

import (
	"context"
	"slices"
	"strings"
	"time"

	"weir/internal/media"
)

// maxPeriods is how many key periods a list has.
const maxPeriods = 100

// A Use says what a key encrypts. It holds no secret.
type Use struct {
	ID          media.KeyID
	Tracks      []media.TrackType
	Vendors     bool      // a key server has sent the key
	From, Until time.Time // the dates of a channel's segments that have it; Until zero: no end is known yet
}

// Uses returns the keys of a title in a scheme. A video has those of now, which are fetched if no viewer has needed them
// yet. A channel has those from a date on, as far as they are known and begin within an hour.
func (k *Keys) Uses(ctx context.Context, title string, scheme media.Scheme, since time.Time) ([]Use, error) {
	p, newest, err := k.ready(ctx, title)
	if err != nil {
		return nil, err
	}
	title = strings.Clone(title)
	now := time.Now()
	if !strings.HasPrefix(title, "/live/") {
		s, _ := newest.at(now.Unix(), now.Unix())
		return usesOf(func(kind media.TrackType) (*media.Key, error) {
			return k.ofVideo(ctx, s, stream{s.id, title, scheme}, kind, p.ofVideos(now.Unix()), true)
		})
	}
	var all []Use
	for n, at := 0, since.Unix(); n < maxPeriods && at <= now.Add(maxLookAhead).Unix(); n++ {
		var next int64
		s, to := newest.at(at, now.Unix())
		uses, err := usesOf(func(kind media.TrackType) (key *media.Key, err error) {
			key, next, err = k.ofChannel(ctx, p, s, stream{s.id, title, scheme}, kind, at)
			next = min(next, to)
			return key, err
		})
		if err != nil {
			return nil, err
		}
		for i := range uses {
			uses[i].From = time.Unix(at, 0)
			if next != never {
				uses[i].Until = time.Unix(next, 0)
			}
		}
		all, at = append(all, uses...), next
	}
	return all, nil
}

// usesOf returns the keys that the track types have, each once.
func usesOf(keyOf func(media.TrackType) (*media.Key, error)) (all []Use, _ error) {
	for _, kind := range []media.TrackType{media.AudioTrack, media.SD, media.HD, media.UHD} {
		key, err := keyOf(kind)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(all, func(u Use) bool { return u.ID == key.KeyID })
		if i < 0 {
			i, all = len(all), append(all, Use{ID: key.KeyID, Vendors: len(key.Systems) > 0})
		}
		all[i].Tracks = append(all[i].Tracks, kind)
	}
	return all, nil
}
