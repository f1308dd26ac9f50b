package drm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"weir/internal/media"
	"weir/internal/protocol/contentkey"
	"weir/internal/storage/records"
)

// setKind is the kind of the records that hold a keySet.
const setKind = "drm-keys"

const (
	// maxFetches bounds the requests that are at the key server at once.
	maxFetches = 8
	// retryAfter is how long after a failure the keys of a stream are not requested again.
	retryAfter = 5 * time.Second
	// faultLife is how long a failure is reported that does not recur.
	faultLife = 10 * time.Minute
)

// A keySet has a vendor's keys for one stream, from a start until that of the next set. So a period for which no set was
// fetched in time has the keys of the one before, on every origin. The first set also has the dates before its start.
type keySet struct {
	Layout Layout       `json:"layout"`
	Server string       `json:"server"` // of the era
	Period int64        `json:"period"`
	Keys   []*media.Key `json:"keys"` // in the order of [Layout.all]
}

// of returns the key of a track type.
func (set *keySet) of(kind media.TrackType) *media.Key {
	return set.Keys[slices.Index(set.Layout.all(), set.Layout.tracks(kind))]
}

func (set *keySet) ids() (all []media.KeyID) {
	for _, key := range set.Keys {
		all = append(all, key.KeyID)
	}
	return all
}

// proposed returns the IDs and the IVs that weir proposes for the keys of a set with that start.
func (set *keySet) proposed(s *secret, t stream, start int64) (all []media.Protection) {
	for _, tracks := range set.Layout.all() {
		all = append(all, s.protection(t, set.Server, tracks, start))
	}
	return all
}

// A stored says which record has a keySet.
type stored struct {
	start, version int64
	ids            *atomic.Pointer[[]media.KeyID] // of its keys, once setWith has read them
}

func (t stream) recordKey(start int64) string {
	return fmt.Sprintf("%s %s %d %s", t.secret, t.scheme, start, t.title)
}

// vendor has the keys that a key server has sent.
type vendor struct {
	k       *Keys
	feed    *records.Feed
	opened  contentkey.Cache[openedName, *keySet]
	fetches singleflight.Group
	slots   chan struct{} // holds one for each request to the key server
	storing chan struct{} // holds one while a set is compared with the others and written
	dropped time.Time     // when dropOld last looked

	mu      sync.Mutex          // guards the maps; their slices are only replaced
	sets    map[stream][]stored // by start
	watched map[stream]time.Time
	faults  map[stream]fault
	doubts  map[stream]fault // about keys that are in use
}

type openedName struct {
	stream
	stored
	settings *Settings // they have the licence URLs
}

type fault struct {
	err error
	at  time.Time
}

func newVendor(k *Keys) *vendor {
	v := &vendor{k: k, slots: make(chan struct{}, maxFetches), storing: make(chan struct{}, 1),
		sets: map[stream][]stored{}, watched: map[stream]time.Time{}, faults: map[stream]fault{}, doubts: map[stream]fault{}}
	v.feed = records.NewFeed(k.o.Records, setKind, func(changes []records.Record) {
		for _, r := range changes {
			if f := strings.SplitN(r.Key, " ", 4); len(f) == 4 {
				start, _ := strconv.ParseInt(f[2], 10, 64) // recordKey wrote it
				v.index(stream{f[0], f[3], media.Scheme(f[1])}, stored{start, r.Version, new(atomic.Pointer[[]media.KeyID])}, r.Value != nil)
			}
		}
	})
	return v
}

func (v *vendor) index(t stream, s stored, exists bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	all := slices.Clone(v.sets[t])
	i, found := search(all, s.start)
	if found {
		all = slices.Delete(all, i, i+1)
	}
	if exists {
		all = slices.Insert(all, i, s)
	}
	v.sets[t] = all
	if len(all) == 0 {
		delete(v.sets, t)
	}
}

func search(all []stored, start int64) (int, bool) {
	return slices.BinarySearchFunc(all, start, func(s stored, start int64) int { return int(min(max(s.start-start, -1), 1)) })
}

func (v *vendor) setsOf(t stream) []stored {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.sets[t]
}

// ofChannel returns the key of a date, and when the next set starts.
func (v *vendor) ofChannel(ctx context.Context, p *plan, s *secret, t stream, kind media.TrackType, date int64) (*media.Key, int64, error) {
	now := time.Now()
	v.mu.Lock()
	v.watched[t] = now
	v.mu.Unlock()
	if len(v.setsOf(t)) == 0 {
		e, _ := p.at(max(date, now.Unix()))
		if err := v.await(ctx, t, v.fetch(s, t, e, e.periodStart(now.Unix()), true)); err != nil {
			return nil, 0, err
		}
	}
	return v.keyAt(ctx, s, t, kind, date)
}

// ofVideo returns a video's key in an era. Until the server has sent that, it returns the key of an earlier era if there is one.
func (v *vendor) ofVideo(ctx context.Context, s *secret, t stream, kind media.TrackType, e era, fetch bool) (*media.Key, error) {
	all := v.setsOf(t)
	if _, found := search(all, e.From); !found && fetch {
		if done := v.fetch(s, t, e, e.From, false); len(all) == 0 {
			if err := v.await(ctx, t, done); err != nil {
				return nil, err
			}
		}
	}
	key, _, err := v.keyAt(ctx, s, t, kind, e.From)
	return key, err
}

// await waits for the first keys of a stream. Viewers learn nothing about the key server.
func (v *vendor) await(ctx context.Context, t stream, done <-chan singleflight.Result) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case result := <-done:
		if result.Err == nil {
			return nil
		}
	}
	e := contentkey.Refusal(http.StatusServiceUnavailable, "%s is encrypted, and has no key yet (drm.key_server)", describe(t.title))
	e.RetryAfter = retryAfter
	return e
}

func (v *vendor) keyAt(ctx context.Context, s *secret, t stream, kind media.TrackType, date int64) (_ *media.Key, next int64, _ error) {
	all := v.setsOf(t)
	if len(all) == 0 {
		return nil, 0, contentkey.Refusal(http.StatusServiceUnavailable, "%s has no key (drm.key_server)", describe(t.title))
	}
	i, _ := search(all, date+1)
	i, next = max(i, 1), never
	if i < len(all) {
		next = all[i].start
	}
	set, err := v.open(ctx, s, t, all[i-1])
	if errors.Is(err, errDropped) {
		v.index(t, all[i-1], false)
		return v.keyAt(ctx, s, t, kind, date)
	} else if err != nil {
		return nil, 0, v.k.unreadable(t.title, err)
	}
	return set.of(kind), next, nil
}

var errDropped = errors.New("another origin has dropped the keys")

// open returns a set as viewers need it.
func (v *vendor) open(ctx context.Context, s *secret, t stream, at stored) (*keySet, error) {
	name := openedName{t, at, v.k.o.Settings()}
	if set, ok := v.opened.Get(name); ok {
		return set, nil
	}
	set, err := v.read(ctx, s, t, at)
	if err != nil {
		return nil, err
	}
	for _, key := range set.Keys {
		name.settings.Server.announce(key)
	}
	v.opened.Put(name, set)
	return set, nil
}

// read returns a set as its record has it.
func (v *vendor) read(ctx context.Context, s *secret, t stream, at stored) (*keySet, error) {
	r, err := v.k.o.Records.Get(ctx, setKind, t.recordKey(at.start))
	if err != nil {
		return nil, err
	} else if r.Value == nil {
		return nil, errDropped
	}
	var text []byte
	var set keySet
	if err = json.Unmarshal(r.Value, &text); err == nil {
		text, err = s.open(r.Key, text)
	}
	if err != nil || json.Unmarshal(text, &set) != nil || len(set.Keys) != len(set.Layout.all()) {
		return nil, fmt.Errorf("the record %s %s is damaged", setKind, r.Key)
	}
	return &set, nil
}

// fetch has the set with a start requested and stored, once for all callers.
func (v *vendor) fetch(s *secret, t stream, e era, start int64, channel bool) <-chan singleflight.Result {
	return v.fetches.DoChan(t.recordKey(0), func() (any, error) {
		v.mu.Lock()
		last, failed := v.faults[t]
		v.mu.Unlock()
		if failed && time.Since(last.at) < retryAfter {
			return nil, last.err
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		err := v.store(ctx, s, t, e, start, channel)
		v.mu.Lock()
		delete(v.faults, t)
		if err != nil {
			v.faults[t] = fault{err, time.Now()}
		}
		v.mu.Unlock()
		if err != nil {
			v.k.quiet.Of("key server", t.title).Error(v.k.logOf(t.title), "no new key from the key server (drm.key_server)", "error", err)
		} else if failed {
			v.k.logOf(t.title).Info("the key server sends keys again")
		}
		return nil, err
	})
}

func (v *vendor) store(ctx context.Context, s *secret, t stream, e era, start int64, channel bool) error {
	// needless reports whether another origin has the set, or a channel's segments may have gone out with the set before.
	needless := func() bool {
		all := v.setsOf(t)
		_, found := search(all, start)
		return found || channel && len(all) > 0 && start < v.k.soonest()
	}
	if err := v.k.sync(ctx); err != nil || needless() {
		return err
	}
	set := keySet{Layout: e.Layout, Server: e.Server}
	if channel && e.Rotate > 0 {
		set.Period = start
	}
	var err error
	if set.Keys, err = v.request(ctx, s, t, &set, start); err != nil {
		return err
	}
	if err := v.k.sync(ctx); err != nil || needless() {
		return err
	}
	if err := v.write(ctx, s, t, &set, start, e.Rotate); err != nil {
		return err
	}
	return v.k.sync(ctx)
}

// write stores a new set, unless another origin was first. The two schemes of a title are fetched at the same time, and
// the later one has to see the other.
func (v *vendor) write(ctx context.Context, s *secret, t stream, set *keySet, start, rotate int64) error {
	select {
	case v.storing <- struct{}{}:
		defer func() { <-v.storing }()
	case <-ctx.Done():
		return fmt.Errorf("key %s cannot be stored: %w", set.Keys[0].KeyID.UUID(), context.Cause(ctx))
	}
	if err := v.reconcile(ctx, s, t, set, start); err != nil {
		return err
	}
	for _, key := range set.Keys {
		key.Rotation = time.Duration(rotate) * time.Second
	}
	text, _ := json.Marshal(set) // these types cannot fail
	text, _ = json.Marshal(s.seal(t.recordKey(start), text))
	if err := v.k.o.Records.Write(ctx, records.Change{Kind: setKind, Key: t.recordKey(start), Value: text}); err != nil && !errors.Is(err, records.ErrChanged) {
		return fmt.Errorf("key %s cannot be stored: %w", set.Keys[0].KeyID.UUID(), err)
	}
	return v.feed.Sync(ctx)
}

// request returns the keys of a set from the server.
func (v *vendor) request(ctx context.Context, s *secret, t stream, set *keySet, start int64) ([]*media.Key, error) {
	server := v.k.o.Settings().Server
	if server == nil {
		return nil, errors.New("another origin has a drm.key_server, and this one has none")
	}
	wanted := set.proposed(s, t, start)
	select {
	case v.slots <- struct{}{}:
		defer func() { <-v.slots }()
	case <-time.After(server.Timeout):
		return nil, fmt.Errorf("key %s: the server is still busy with the keys of other titles", wanted[0].KeyID.UUID())
	}
	keys, err := server.request(ctx, t, set.Period, wanted)
	result := resultOK
	if err != nil {
		result = resultFailed
	}
	v.k.metrics.requests.WithLabelValues(result).Inc()
	return keys, err
}
