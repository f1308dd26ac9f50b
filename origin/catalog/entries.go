package catalog

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/storage/records"
	"weir/origin/catalog/internal/guide"
	"weir/origin/internal/response"
)

const (
	recordKind = "catalog"
	// maxBytes bounds the values, as text. A pair that was split may have twice as much.
	maxBytes = 64 << 20
	// keepRemoved is how long the removal of a programme is kept after both the removal and the programme's start.
	keepRemoved = 90 * 24 * time.Hour
)

// A value is that of a record. It has one of the fields before Expires, and never changes.
type value struct {
	Edit      *Edit      `json:"edit,omitempty"`      // at channel/NAME and film/NAME
	Programme *Programme `json:"programme,omitempty"` // at programme/CHANNEL/START
	Recording *Recording `json:"recording,omitempty"` // at recording/NAME
	Aired     *aired     `json:"aired,omitempty"`     // at aired/NAME
	Airing    *airing    `json:"airing,omitempty"`    // at airing/CHANNEL
	Radio     bool       `json:"radio,omitempty"`     // at radio/CHANNEL
	Lowest    Quality    `json:"lowest,omitzero"`     // at quality/CHANNEL
	Renamed   string     `json:"renamed,omitempty"`   // at series/DIGEST: the title that this series has received
	Former    string     `json:"former,omitempty"`    // with Renamed: the title that it had
	Poster    string     `json:"poster,omitempty"`    // at series/DIGEST: the path of the operator's upload
	Expires   time.Time  `json:"expires,omitzero"`    // from when it may be dropped; zero: never

	Imported *Imported `json:"imported,omitempty"` // with Edit, which then is Own over this
	Own      Edit      `json:"own,omitzero"`
	OwnImage bool      `json:"own_image,omitempty"` // with Edit: the operator is known to have named its image
}

// An entry is a record. That of a removal has only a version, and perhaps an expiry.
type entry struct {
	value
	version int64
	size    int
}

// changes are new values by key; nil removes one.
type changes map[string]*value

// entries are the catalogue's records in memory. A change costs the same however many there are.
type entries struct {
	store   records.Store
	feed    *records.Feed
	ids     *ids
	log     *slog.Logger
	writing sync.Mutex // is held from the planning of a change until it is in force

	mu           sync.Mutex // guards what follows
	all          map[string]entry
	guides       map[string]*channelGuide // by channel
	undone       map[string]*Recording    // the recordings that are pending or have failed, by key
	aired        map[string]bool          // the keys of those that have an aired
	edited       edited                   // since takeEdited
	former       map[string]string        // the Former of those that have one, by key
	filmKeys     map[string]bool          // of those that have changed since takeFilmKeys, and may concern a video
	renamesMoved bool                     // one of those was the rename of a series
	streamIDs    idOwners                 // of edits
	bytes        int
	revision     uint64 // rises with each change
}

// An edited says whose entries have changed.
type edited struct {
	channels  map[string]bool
	streamIDs []int // that their edits have got or lost
}

// A channelGuide has the programmes of one channel.
type channelGuide struct {
	byKey   map[string]*Programme
	settled []Programme // nil: byKey has changed
}

func readEntries(store records.Store, log *slog.Logger) (*entries, error) {
	s := &entries{store: store, ids: newIDs(store), log: log, all: map[string]entry{}, guides: map[string]*channelGuide{}, undone: map[string]*Recording{}}
	s.streamIDs, s.aired = idOwners{}, map[string]bool{}
	s.former, s.filmKeys = map[string]string{}, map[string]bool{}
	s.feed = records.NewFeed(store, recordKind, func(page []records.Record) {
		for _, r := range page {
			s.set(r.Key, entryOf(r))
		}
	})
	return s, s.feed.Sync(context.Background())
}

func programmeKey(channel string, p Programme) string {
	return "programme/" + channel + "/" + strconv.FormatInt(p.Start.Unix(), 10)
}

// cutProgrammeKey undoes programmeKey. channel is "" for another key.
func cutProgrammeKey(key string) (channel string, start time.Time) {
	if rest, ok := strings.CutPrefix(key, "programme/"); ok {
		channel, rest, _ = strings.Cut(rest, "/")
		seconds, _ := strconv.ParseInt(rest, 10, 64) // programmeKey wrote it
		start = time.Unix(seconds, 0)
	}
	return channel, start
}

func entryOf(r records.Record) *entry {
	e := &entry{version: r.Version, size: len(r.Value)}
	if channel, start := cutProgrammeKey(r.Key); r.Value == nil && channel != "" {
		e.Expires = later(start, time.UnixMilli(r.Version)).Add(keepRemoved)
	} else if records.Decode(r.Value, &e.value) != nil {
		e.value = value{} // a removal, or the form of a later release
	}
	return e
}

// set puts an entry in force. nil drops the key.
func (s *entries) set(key string, e *entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.revision++
	s.noteChannel(key, e)
	s.noteFilm(key)
	s.bytes -= s.all[key].size
	delete(s.all, key)
	delete(s.undone, key)
	delete(s.aired, key)
	delete(s.former, key)
	channel, _ := cutProgrammeKey(key)
	g := s.guides[channel]
	if g != nil {
		g.settled = nil
		delete(g.byKey, key)
	}
	if e == nil {
		return
	}
	s.all[key], s.bytes = *e, s.bytes+e.size
	if e.Recording != nil && e.Recording.State != Done {
		s.undone[key] = e.Recording
	}
	if e.Former != "" {
		s.former[key] = e.Former
	}
	if e.Aired != nil {
		s.aired[key] = true
	}
	if e.Programme != nil {
		if g == nil {
			g = &channelGuide{byKey: map[string]*Programme{}}
			s.guides[channel] = g
		}
		g.byKey[key] = e.Programme
	}
}

// noteChannel notes that an entry is about to be replaced with e, if it is one of a channel. The caller holds s.mu.
func (s *entries) noteChannel(key string, e *entry) {
	_, name, _ := strings.Cut(key, "/")
	if channel, _ := cutProgrammeKey(key); channel != "" {
		name = channel
	} else if key != KindChannel.key(name) && key != radioKey(name) && key != airingKey(name) && key != qualityKey(name) {
		return
	}
	if s.edited.channels == nil {
		s.edited.channels = map[string]bool{}
	}
	s.edited.channels[name] = true
	was, is := s.all[key].streamID(), cmp.Or(e, &entry{}).streamID()
	if was != is {
		s.streamIDs.remove(was, name)
		s.streamIDs.add(is, name)
		s.edited.streamIDs = append(s.edited.streamIDs, was, is)
		s.ids.log.note(was, is)
	}
}

// noteFilm notes that an entry is about to be replaced, if it may concern a video. The caller holds s.mu.
func (s *entries) noteFilm(key string) {
	kind, name, _ := strings.Cut(key, "/")
	switch key {
	case KindFilm.key(name), KindChannel.key(name), recordingKey(name), airedPrefix + name, seriesKind + "/" + name:
		s.filmKeys[key] = true
	}
	s.renamesMoved = s.renamesMoved || kind == seriesKind && s.all[key].Renamed != ""
}

// takeFilmKeys returns what noteFilm has noted since its last call.
func (s *entries) takeFilmKeys() (keys map[string]bool, renamesMoved bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.filmKeys) > 0 {
		keys, s.filmKeys = s.filmKeys, map[string]bool{}
	}
	renamesMoved, s.renamesMoved = s.renamesMoved, false
	return keys, renamesMoved
}

// takeEdited returns what has changed since its last call, and the revision.
func (s *entries) takeEdited() (since edited, revision uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	since, s.edited = s.edited, edited{}
	return since, s.revision
}

// catchUp takes in what was written, also by the other origin, and returns the revision.
func (s *entries) catchUp() (revision uint64, err error) {
	if s.feed.Behind() {
		err = s.feed.Sync(context.Background())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.revision, err
}

func (s *entries) get(key string) entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all[key]
}

// programmes returns those of a channel in order. The caller must not change them.
func (s *entries) programmes(channel string) []Programme {
	s.mu.Lock()
	defer s.mu.Unlock()
	g := s.guides[channel]
	if g == nil {
		return nil
	}
	if g.settled == nil {
		for _, p := range g.byKey {
			g.settled = append(g.settled, *p)
		}
		g.settled = guide.Settle(g.settled)
	}
	return g.settled
}

// recordings returns those that are pending or have failed, and with done the others too, by start.
func (s *entries) recordings(done bool) []*Recording {
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.undone))
	if done {
		for _, e := range s.all {
			if e.Recording != nil && e.Recording.State == Done {
				all = append(all, e.Recording)
			}
		}
	}
	s.mu.Unlock()
	slices.SortFunc(all, func(a, b *Recording) int { return cmp.Or(a.Start.Compare(b.Start), cmp.Compare(a.Name, b.Name)) })
	return all
}

// update makes all the changes that plan returns, or none. If the other origin's changes arrive meanwhile, it calls
// plan again.
func (s *entries) update(plan func() (changes, error)) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	for tries := 1; ; tries++ {
		before, err := s.catchUp()
		if err != nil {
			return err
		}
		all, err := plan()
		if err != nil {
			return err
		}
		if err := s.write(all, before); !errors.Is(err, records.ErrChanged) || tries == 10 {
			return err
		}
	}
}

// write stores changes that were planned at a revision. The caller holds s.writing.
func (s *entries) write(all changes, planned uint64) error {
	var batch []records.Change
	growth := 0
	for _, key := range slices.Sorted(maps.Keys(all)) {
		old, v := s.get(key), all[key]
		text, err := json.Marshal(v)
		if err != nil {
			return err
		}
		if was, _ := json.Marshal(old.value); v == nil && old.size == 0 || bytes.Equal(text, was) { // it came from JSON
			continue
		} else if v == nil {
			text = nil
		}
		batch = append(batch, records.Change{Kind: recordKind, Key: key, Value: text, Replaces: old.version, ByField: text != nil})
		growth += len(text) - old.size
	}
	s.mu.Lock()
	revision, excess := s.revision, s.bytes+growth-maxBytes
	s.mu.Unlock()
	if revision != planned {
		return response.Errorf(http.StatusConflict, "changed", "the catalogue: %w", records.ErrChanged)
	}
	if growth > 0 && excess > 0 { // it frees more than it needs, so that the next changes find room
		if freed, err := s.drop(time.Now(), excess+maxBytes/64); err != nil {
			return err
		} else if freed < excess {
			return response.Errorf(http.StatusInsufficientStorage, "catalog_full", "the catalogue holds %d MiB of entries from the API: give programmes by catalog.guide", maxBytes>>20)
		}
	}
	if len(batch) == 0 {
		return nil
	}
	if err := s.store.Write(context.Background(), batch...); err != nil {
		return err
	}
	_, err := s.catchUp()
	return err
}

// expire drops what had expired at a time. It trusts that time no further than the last change of a programme:
// a clock that is far ahead must not erase the EPG, and an EPG that nobody changes does not grow.
func (s *entries) expire(at time.Time) {
	s.writing.Lock()
	defer s.writing.Unlock()
	var last int64
	s.mu.Lock()
	for _, e := range s.all {
		if e.Programme != nil {
			last = max(last, e.version)
		}
	}
	s.mu.Unlock()
	if _, err := s.drop(earlier(at, time.UnixMilli(last)), 3*maxBytes); err != nil {
		s.log.Warn("old programmes stay in store.dir", "error", err)
	}
}

// drop deletes entries that expire before a time, the oldest first, until so many bytes are freed. Each origin of a
// pair does that for itself, so no removal is recorded. The caller holds s.writing.
func (s *entries) drop(before time.Time, want int) (freed int, _ error) {
	var keys []string
	var batch []records.Change
	s.mu.Lock()
	for key, e := range s.all {
		if !e.Expires.IsZero() && e.Expires.Before(before) {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b string) int { return s.all[a].Expires.Compare(s.all[b].Expires) })
	for i := 0; i < len(keys) && freed < want; i++ {
		e := s.all[keys[i]]
		batch, freed = append(batch, records.Change{Kind: recordKind, Key: keys[i], Replaces: e.version, Forget: true}), freed+e.size
	}
	s.mu.Unlock()
	if len(batch) == 0 {
		return 0, nil
	}
	if err := s.store.Write(context.Background(), batch...); err != nil {
		return 0, fmt.Errorf("drop old programmes: %w", err)
	}
	for _, c := range batch {
		s.set(c.Key, nil)
	}
	return freed, nil
}
