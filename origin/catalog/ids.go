package catalog

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
	"weir/internal/storage/records"
	"weir/origin/internal/response"
)

// idKind is that of the records which say, for each ID that an origin has chosen, what it names. They are never removed.
// Those below [lineup.FirstID] are the numbers of [view.tunerNumbers].
const idKind = "id"

// ids chooses the IDs of the lineup. Each name has its own sequence of hashes, and gets the first that no other name
// has taken. So origins agree without a request to each other, and the records matter only when two hashes collide.
type ids struct {
	store   records.Store
	feed    *records.Feed
	log     idLog
	failing bool // the last save has failed

	mu         sync.Mutex // guards what follows
	names      map[int]string
	byName     map[string][]int // only of channels
	unsaved    []records.Record
	isRead     bool      // the records have been read once
	learned    []namedID // since then, the numbers of channels that other origins have chosen or taken away
	collisions uint64    // how often one of them has given a hash to another title
}

type namedID struct {
	id   int
	name string
}

func newIDs(store records.Store) *ids {
	s := &ids{store: store, names: map[int]string{}, byName: map[string][]int{}}
	s.feed = records.NewFeed(store, idKind, func(page []records.Record) {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, r := range page {
			var name string
			if id, err := strconv.Atoi(r.Key); err == nil && records.Decode(r.Value, &name) == nil && s.names[id] != name { // what cannot be read is of a later release
				s.learn(id, name)
			}
		}
	})
	return s
}

// learn takes in a record. The caller holds s.mu.
func (s *ids) learn(id int, name string) {
	was := s.names[id]
	s.set(id, name)
	if id >= lineup.FirstID && was != "" {
		s.collisions++
	}
	if s.isRead && (id < lineup.FirstID || was != "") {
		s.learned = append(s.learned, namedID{id, was}, namedID{id, name})
	}
}

// set gives an ID to a name. The caller holds s.mu.
func (s *ids) set(id int, name string) {
	if was := s.names[id]; channelOfID(was) != "" {
		s.byName[was] = slices.DeleteFunc(s.byName[was], func(other int) bool { return other == id })
	}
	if channelOfID(name) != "" {
		s.byName[name] = append(s.byName[name], id)
	}
	s.names[id] = name
	if id >= lineup.FirstID {
		s.log.note(id)
	}
}

// sync takes in the stored IDs.
func (s *ids) sync() error {
	err := s.feed.Sync(context.Background())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isRead = true
	return err
}

// collided returns a number that rises whenever a result of [ids.of] no longer holds.
func (s *ids) collided() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.collisions
}

func (s *ids) of(name string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	for sum := sha256.Sum256([]byte(name)); ; sum = sha256.Sum256(sum[:]) {
		id := lineup.FirstID + int(binary.BigEndian.Uint64(sum[:])%(lineup.LastID-lineup.FirstID+1))
		if s.names[id] == "" {
			s.assign(id, name)
		}
		if s.names[id] == name {
			return id
		}
	}
}

// catchUp takes in the IDs that other origins have chosen.
func (s *ids) catchUp() {
	if s.feed.Behind() {
		_ = s.feed.Sync(context.Background()) // the lineup reports that, and these are the last that could be read
	}
}

// assign gives a free ID to a name. The caller holds s.mu.
func (s *ids) assign(id int, name string) {
	value, _ := json.Marshal(name) // a string always has a form
	s.unsaved = append(s.unsaved, records.Record{Kind: idKind, Key: strconv.Itoa(id), Value: value})
	s.set(id, name)
}

// saveIDs stores the new IDs, and logs a failure once.
func (c *Catalog) saveIDs(ctx context.Context) {
	s := c.entries.ids
	err := s.save(ctx)
	if err != nil && !s.failing && ctx.Err() == nil {
		c.opts.Log.Warn("new IDs of the lineup are in use, and are stored as soon as that is possible", "error", err)
	}
	s.failing = err != nil
}

// save stores the new IDs. They have version 0, so a new store stays blank and may still join a pair. Calls must not overlap.
func (s *ids) save(ctx context.Context) error {
	s.mu.Lock()
	batch := slices.Clone(s.unsaved)
	s.mu.Unlock()
	if len(batch) == 0 {
		return nil
	}
	// IDs are hashes. In any other order each step of a large merge would rewrite all pages of them.
	slices.SortStableFunc(batch, func(a, b records.Record) int { return strings.Compare(a.Key, b.Key) })
	if err := s.store.Merge(ctx, false, batch...); err != nil {
		return fmt.Errorf("store the IDs of %d titles: %w", len(batch), err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsaved = append([]records.Record(nil), s.unsaved[len(batch):]...)
	return nil
}

// StreamIDs returns the channel of each ID that an operator has set. A channel that is gone keeps the ID of its edit until
// [Catalog.Reset]. If two channels have one ID, an edit wins over the [Contents], and then the first name.
func (c *Catalog) StreamIDs() map[int]string {
	all := map[int]string{}
	c.view().table.readOwners(func(c idOwners) {
		for id, names := range c {
			all[id] = slices.Min(names)
		}
	})
	return all
}

// ownerOf is [Catalog.StreamIDs] for one ID.
func (t *table) ownerOf(id int) (channel string) {
	t.readOwners(func(c idOwners) {
		if len(c[id]) > 0 {
			channel = slices.Min(c[id])
		}
	})
	return channel
}

// TitleOf returns the channel or video that has an ID, such as /live/news, or "". [Options.Contents] may call it.
func (c *Catalog) TitleOf(id int) string {
	if v := c.latest.Load(); v != nil {
		return v.titleOf(id)
	}
	return ""
}

func (v *view) titleOf(id int) string {
	if channel := v.table.ownerOf(id); channel != "" {
		return "/live/" + channel
	}
	s := v.entries.ids
	s.catchUp()
	s.mu.Lock()
	defer s.mu.Unlock()
	if dir, ok := strings.CutSuffix(s.names[id], "/"); ok && id >= lineup.FirstID {
		return dir
	}
	return ""
}

// readOwners passes the IDs of the channels to read, and then those of the edits, which win.
func (t *table) readOwners(read func(idOwners)) {
	t.mu.Lock()
	read(t.streamIDs)
	t.mu.Unlock()
	t.entries.mu.Lock()
	read(t.entries.streamIDs)
	t.entries.mu.Unlock()
}

// idOwners are the channels that have each stream ID.
type idOwners map[int][]string

func (c idOwners) add(id int, channel string) {
	if id != 0 {
		c[id] = append(c[id], channel)
	}
}

func (c idOwners) remove(id int, channel string) {
	c[id] = slices.DeleteFunc(c[id], func(name string) bool { return name == channel })
	if len(c[id]) == 0 {
		delete(c, id)
	}
}

// streamID returns the one that an edit sets, or 0.
func (v value) streamID() int {
	if v.Edit == nil || v.Edit.StreamID == nil {
		return 0
	}
	return *v.Edit.StreamID
}

// checkStreamIDs refuses edits that give a channel the ID of another.
func (c *Catalog) checkStreamIDs(edits map[string]Edit) error {
	view, taken := sync.OnceValue(c.view), map[int]string{}
	for name, e := range edits {
		if e.StreamID == nil || *e.StreamID == 0 {
			continue
		}
		if other := cmp.Or(taken[*e.StreamID], view().table.ownerOf(*e.StreamID)); other != "" && other != name {
			return response.Errorf(http.StatusConflict, "exists", "channel %s: %w", name,
				api.About("stream_id", fmt.Errorf("the stream_id %d belongs to channel %s: change or reset its listing first", *e.StreamID, other)))
		}
		taken[*e.StreamID] = name
	}
	return nil
}
