package subscribers

import (
	"errors"
	"hash/maphash"
	"slices"
	"strings"
	"time"
	"unique"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// An entry is a subscriber in memory. It is never changed, only replaced.
type entry struct {
	key, name        string
	externalID, note string
	hash             subscriber.Hash
	created, expires int64 // Unix seconds
	version          int64
	stamp            subscriber.Stamp
	terms            unique.Handle[terms]
	isKept           bool          // it comes from an offer
	own              *ownChanges   // nil: they have made none
	played           *lastPlayback // nil until the index has it
}

// terms are what many subscribers have in common.
type terms struct {
	packages           string // with the passes, sorted, with commas between them
	streams, maxHeight int
	maxBitrate         int64
	suspended          bool
	secret             string // the ID of the one that the hash was made with
}

// stored is the value of a subscriber's record.
type stored struct {
	Name       string `json:"name"`
	Hash       []byte `json:"hash"`
	Secret     string `json:"secret"`
	ExternalID string `json:"external_id,omitempty"`
	Note       string `json:"note,omitempty"`
	Created    int64  `json:"created"`
	Expires    int64  `json:"expires,omitempty"`
	Packages   string `json:"packages,omitempty"`
	Streams    int    `json:"streams,omitempty"`
	MaxHeight  int    `json:"max_height,omitempty"`
	MaxBitrate int64  `json:"max_bitrate,omitempty"`
	Suspended  bool   `json:"suspended,omitempty"`

	Own *ownChanges `json:"own_login,omitempty"`
}

func (e *entry) stored() *stored {
	t := e.terms.Value()
	return &stored{e.name, e.hash[:], t.secret, e.externalID, e.note, e.created, e.expires, t.packages, t.streams, t.maxHeight, t.maxBitrate, t.suspended, e.own}
}

// decodeEntry refuses what would make edges refuse the whole feed.
func decodeEntry(rec records.Record) (*entry, error) {
	var s stored
	if err := records.Decode(rec.Value, &s); err != nil {
		return nil, err
	}
	return s.entry(rec)
}

// entry returns s with the key and the version of a record.
func (s *stored) entry(rec records.Record) (*entry, error) {
	packages := fitted(s.Packages)
	if subscriber.Fold(s.Name) != rec.Key || len(s.Name) > subscriber.MaxName || len(s.Hash) != len(subscriber.Hash{}) ||
		strings.Count(packages, ",") >= subscriber.MaxPackages || strings.Contains(s.Name, "\x00") || strings.Contains(s.Packages, "\x00") ||
		min(s.Created, s.Expires, int64(s.Streams), int64(s.MaxHeight), s.MaxBitrate) < 0 {
		return nil, errors.New("it has a value that is not allowed")
	}
	return &entry{subscriber.Fold(s.Name), s.Name, s.ExternalID, s.Note, subscriber.Hash(s.Hash), s.Created, s.Expires, rec.Version, stampOf(&rec),
		unique.Make(terms{packages, s.Streams, s.MaxHeight, s.MaxBitrate, s.Suspended, s.Secret}), false, s.Own, nil}, nil
}

// change returns the entry as the feed has it; nil for nil.
func (e *entry) change() *subscriber.Change {
	if e == nil {
		return nil
	}
	t := e.terms.Value()
	return &subscriber.Change{Op: subscriber.SetSubscriber, Stamp: e.stamp, Subscriber: subscriber.Subscriber{Name: e.name, Hash: e.hash, Created: e.created,
		Expires: e.expires, Packages: split(t.packages), Streams: t.streams, MaxHeight: t.maxHeight, MaxBitrate: t.maxBitrate, Suspended: t.suspended}}
}

// maxDirty is how many changes may wait to be put in order. While the store is first read, more do.
const maxDirty = 1000

// An index finds subscribers.
type index struct {
	byKey, byExternalID map[string]*entry
	byPackage, bySecret map[string]int           // how many have it
	byPass              map[string]map[int64]int // by package and end, without those who have the package anyway
	allPasses           map[string]map[int64]int // likewise with those

	// vacated has the hashes of the keys whose records have no subscriber. A key that is in neither map has no record.
	vacated map[uint64]struct{}
	seed    maphash.Seed

	// unclaimed has the last playbacks that have come before their subscribers' records.
	unclaimed profile.LastPlaybacks

	order order // as it was before the changes of dirty
	dirty []string
}

func newIndex() index {
	return index{byKey: map[string]*entry{}, byExternalID: map[string]*entry{}, byPackage: map[string]int{}, bySecret: map[string]int{},
		byPass: map[string]map[int64]int{}, allPasses: map[string]map[int64]int{},
		unclaimed: profile.LastPlaybacks{}, vacated: map[uint64]struct{}{}, seed: maphash.MakeSeed()}
}

// set replaces the entry of a key, or with nil removes it. It returns the one before.
func (x *index) set(key string, e *entry) (old *entry) {
	old = x.byKey[key]
	if old != nil {
		x.count(old, -1)
		delete(x.byKey, key)
		if x.byExternalID[old.externalID] == old {
			delete(x.byExternalID, old.externalID)
		}
	}
	if e != nil {
		x.linkPlayback(old, e)
		x.count(e, 1)
		key, x.byKey[e.key] = e.key, e
		if e.externalID != "" {
			x.byExternalID[e.externalID] = e
		}
	} else {
		x.vacated[x.vacancyOf(key)] = struct{}{}
	}
	x.dirty = append(x.dirty, key)
	if len(x.dirty) > maxDirty+len(x.byKey)/4 {
		x.sorted()
	}
	return old
}

// vacancyOf returns the same for a key and for the hash under which its tombstone is stored.
func (x *index) vacancyOf(key string) uint64 { return maphash.String(x.seed, records.HashedKey(key)) }

// isVacated reports whether a key has had a record without a subscriber.
func (x *index) isVacated(key string) bool {
	if len(x.vacated) == 0 {
		return false
	}
	_, found := x.vacated[x.vacancyOf(key)]
	return found
}

func (x *index) count(e *entry, n int) {
	t := e.terms.Value()
	x.bySecret[t.secret] += n
	for name := range strings.SplitSeq(t.packages, ",") {
		pass, isPass := subscriber.ParsePass(name)
		if !isPass {
			x.byPackage[name] += n
			continue
		}
		countPass(x.allPasses, pass, n)
		if !slices.Contains(split(t.packages), pass.Package) {
			countPass(x.byPass, pass, n)
		}
	}
}

func countPass(all map[string]map[int64]int, pass subscriber.Pass, n int) {
	byEnd := all[pass.Package]
	if byEnd == nil {
		byEnd = map[int64]int{}
		all[pass.Package] = byEnd
	}
	byEnd[pass.Ends] += n
	if byEnd[pass.Ends] == 0 {
		delete(byEnd, pass.Ends)
	}
	if len(byEnd) == 0 {
		delete(all, pass.Package)
	}
}

// holders returns how many subscribers have a package, or a running pass for it.
func (x *index) holders(name string) int {
	all, now := x.byPackage[name], time.Now().Unix()
	for end, n := range x.byPass[name] {
		if now < end {
			all += n
		}
	}
	return all
}

// sorted returns all entries by key. The caller may read them without a lock.
func (x *index) sorted() order {
	if len(x.dirty) > 0 {
		slices.Sort(x.dirty)
		x.order, x.dirty = x.order.with(slices.Compact(x.dirty), x.byKey), nil
	}
	return x.order
}
