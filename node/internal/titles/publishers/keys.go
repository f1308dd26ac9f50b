// Package publishers decides who may push to an origin or an encoder. It keeps the keys of the config and of the API, and
// admits the streams of RTMP and SRT by them.
//
// It promises that a stream ends when its key is withdrawn, and that a key of the API is stored only as a digest.
package publishers

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/origin"
)

// publisherKind is the kind of the records of the keys that the API has made. Their keys are the publishers' names.
const publisherKind = "publisher"

// An issuedKey is the value of such a record.
type issuedKey struct {
	Digest   string            `json:"digest"`
	Channels []string          `json:"channels"`
	Limits   map[string]string `json:"limits,omitempty"`
	Made     time.Time         `json:"made"`
	MadeBy   string            `json:"made_by,omitempty"`
}

func (k issuedKey) shown(name string) api.Publisher {
	return api.Publisher{PublisherRequest: api.PublisherRequest{Name: name, Channels: k.Channels, Limits: k.Limits}, Source: api.SourceAPI, Made: k.Made, MadeBy: k.MadeBy}
}

// Keys are who may push: the publishers of ingest.keys_file, and those of the API. Only the config decides
// whether ingest is open, so neither the first key of the API nor the last changes that.
type Keys struct {
	inForce atomic.Pointer[[]origin.Publisher] // never changed, only replaced

	// Set by Follow.
	store Store
	feed  *records.Feed

	mu      sync.Mutex // guards what follows
	file    []config.Publisher
	issued  map[string]issuedKey
	ignored []string // why issued keys are not in force
}

// SetFile puts the publishers of the file in force. The origin then computes the digests of all secrets anew.
func (k *Keys) SetFile(all []config.Publisher) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.file = all
	k.publish()
}

// All returns the publishers in force. The list never changes: a change makes another.
func (k *Keys) All() []origin.Publisher { return *k.inForce.Load() }

// A Store has the keys that the API has made.
type Store struct {
	Records records.Store
	Open    bool // ingest needs no key
	Lasts   bool // the records survive a restart
}

// Follow puts the keys of a store in force. Run then follows their changes.
func (k *Keys) Follow(s Store) error {
	k.store = s
	k.issued = map[string]issuedKey{}
	k.feed = records.NewFeed(s.Records, publisherKind, k.apply)
	return k.feed.Sync(context.Background())
}

// Run puts the changes of the store in force until ctx is done.
func (k *Keys) Run(ctx context.Context, log *slog.Logger) error {
	var faults faultlog.Log
	k.feed.Run(ctx, func(err error) {
		if err != nil {
			faults.Any("keys").Warn(log, "cannot read the changes of publishers' keys, retrying", "error", err)
		}
	})
	return nil
}

func (k *Keys) apply(page []records.Record) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, r := range page {
		var key issuedKey
		delete(k.issued, r.Key)
		if r.Value != nil {
			if json.Unmarshal(r.Value, &key) != nil {
				key = issuedKey{} // publish finds it invalid
			}
			k.issued[r.Key] = key
		}
	}
	k.publish()
}

// publish replaces the list in force. The caller holds k.mu.
func (k *Keys) publish() {
	all := make([]origin.Publisher, 0, len(k.file)+len(k.issued))
	hidden := map[string]bool{}
	for _, p := range k.file {
		if _, twice := k.issued[p.Name]; twice {
			hidden[p.Name] = true
		}
		all = append(all, publisherOf(p, ""))
	}
	k.ignored = nil
	for _, name := range slices.Sorted(maps.Keys(k.issued)) {
		key := k.issued[name]
		switch p, _, err := config.IssuedPublisher(name, key.Channels, key.Limits); {
		case k.store.Open:
			k.ignored = append(k.ignored, name+": ingest is open (set ingest.require_key)")
		case hidden[name]:
			k.ignored = append(k.ignored, name+": ingest.keys_file has the same name")
		case err != nil:
			k.ignored = append(k.ignored, err.Error())
		default:
			all = append(all, publisherOf(p, key.Digest))
		}
	}
	k.inForce.Store(&all)
}

func publisherOf(p config.Publisher, digest string) origin.Publisher {
	return origin.Publisher{Name: p.Name, Secret: p.Secret, Digest: digest, Channels: p.Channels,
		Limits: origin.Limits{Upload: int64(p.MaxUpload), Rate: p.Rate.Bytes(), Channels: p.MaxChannels, Uploads: p.Uploads}}
}

// Warnings returns why keys of the API are not in force.
func (k *Keys) Warnings() problem.List {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.ignored) == 0 {
		return nil
	}
	return problem.List{problem.Newf(problem.PublisherKeysIgnored, "",
		"publishers' keys of the API are ignored on this node (%d): %s", len(k.ignored), strings.Join(k.ignored[:min(len(k.ignored), 3)], "; "))}
}

func (k *Keys) isInFile(name string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.ContainsFunc(k.file, func(p config.Publisher) bool { return p.Name == name })
}

// IsOpen implements [admin.Publishers].
func (k *Keys) IsOpen() bool { return k.store.Open }

// List implements [admin.Publishers].
func (k *Keys) List() []api.Publisher {
	k.mu.Lock()
	defer k.mu.Unlock()
	all := []api.Publisher{}
	for _, p := range k.file {
		all = append(all, api.Publisher{PublisherRequest: api.PublisherRequest{Name: p.Name, Channels: p.Channels, Limits: p.Limits()}, Source: api.SourceFile})
	}
	for name, key := range k.issued {
		all = append(all, key.shown(name))
	}
	slices.SortFunc(all, func(a, b api.Publisher) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Source, b.Source))
	})
	return all
}

// current returns a publisher's record, which another node may have changed a moment ago.
func (k *Keys) current(ctx context.Context, name string) (records.Record, error) {
	if shared, ok := k.store.Records.(interface{ Sync(context.Context) error }); ok {
		if err := shared.Sync(ctx); err != nil {
			return records.Record{}, err
		}
	}
	return k.store.Records.Get(ctx, publisherKind, name)
}

// replace gives a record another value, and returns when that is in force on this node.
func (k *Keys) replace(ctx context.Context, old records.Record, value json.RawMessage) error {
	if err := k.store.Records.Write(ctx, records.Change{Kind: publisherKind, Key: old.Key, Value: value, Replaces: old.Version}); err != nil {
		return err
	}
	return k.feed.Sync(ctx)
}

// Add implements [admin.Publishers].
func (k *Keys) Add(ctx context.Context, r api.PublisherRequest) (made api.Publisher, _ error) {
	p, field, err := config.IssuedPublisher(r.Name, r.Channels, r.Limits)
	switch {
	case err != nil:
		return made, api.About(field, api.Errorf(http.StatusBadRequest, "bad_publisher", "%v", err))
	case k.store.Open:
		return made, api.Errorf(http.StatusConflict, "open_ingest", "this origin's ingest is open to its own machine, and checks no key: set ingest.require_key to true, and restart")
	case !k.store.Lasts:
		return made, api.Errorf(http.StatusConflict, "no_store", "this origin would forget the key at a restart: set store.dir")
	case k.isInFile(r.Name):
		return made, api.About("name", api.Errorf(http.StatusConflict, "exists", "ingest.keys_file has a publisher %s: choose another name", r.Name))
	}
	old, err := k.current(ctx, r.Name)
	if err != nil {
		return made, err
	}
	if old.Value != nil {
		return made, api.About("name", api.Errorf(http.StatusConflict, "exists", "publisher %s has a key: choose another name, or withdraw that key first", r.Name))
	}
	secret, digest := origin.IssuePublisherKey()
	key := issuedKey{Digest: digest, Channels: p.Channels, Limits: p.Limits(), MadeBy: r.By, Made: time.Now().UTC().Truncate(time.Second)}
	value, err := json.Marshal(key)
	if err == nil {
		err = k.replace(ctx, old, value)
	}
	if err == nil {
		made = key.shown(r.Name)
		made.Secret = secret
	}
	return made, err
}

// Withdraw implements [admin.Publishers].
func (k *Keys) Withdraw(ctx context.Context, name string) (was api.Publisher, _ error) {
	old, err := k.current(ctx, name)
	switch {
	case err != nil:
		return was, err
	case old.Value == nil && k.isInFile(name):
		return was, api.Errorf(http.StatusConflict, "in_file", "publisher %s is in ingest.keys_file: delete its line there, and reload", name)
	case old.Value == nil:
		return was, api.Errorf(http.StatusNotFound, "no_such_publisher", "there is no publisher %.80q: weir publisher list shows them", name)
	}
	var key issuedKey
	_ = json.Unmarshal(old.Value, &key) // one that cannot be read is withdrawn too
	return key.shown(name), k.replace(ctx, old, nil)
}
