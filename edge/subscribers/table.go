package subscribers

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"iter"
	"math"
	"slices"
	"sync"

	"weir/internal/protocol/subscriber"
)

// A table holds subscribers without a pointer for each, so that a million take about 100 MB and cost the garbage collector
// nothing. Records are only appended: a change marks the former one as dead.
type table struct {
	chunks         [][]byte
	byCode, byName index
	live, dead     int // records
	seed           maphash.Seed

	// Records have their codes by the first secret. While a secret is replaced, aliases has that code for the codes by
	// the others.
	secrets []*subscriber.Keys
	aliases map[subscriber.Code]subscriber.Code

	packages []string // the names that records refer to by number
	numbers  map[string]uint64
}

// A record is a state, a code, a hash, the name, the values and the stamp, the last three each behind its length.
type record []byte

// The states of records.
const (
	current = iota
	doubted // a reset has not repeated it yet
	dead
)

const (
	chunkSize = 1 << 20
	hashAt    = 1 + 8
	nameAt    = hashAt + len(subscriber.Hash{})
)

func (r record) code() subscriber.Code { return subscriber.Code(binary.BigEndian.Uint64(r[1:])) }
func (r record) hash() subscriber.Hash { return subscriber.Hash(r[hashAt:]) }
func (r record) name() []byte          { return r[nameAt+1:][:r[nameAt]] }

// key returns the folded name. It must not be changed.
func (r record) key() []byte {
	if subscriber.IsPlain(r.name()) {
		return r.name()
	}
	return []byte(subscriber.Fold(string(r.name())))
}

// values returns the numbers of the record, and where they end.
func (r record) values() (values []byte, end int) {
	at := nameAt + 1 + int(r[nameAt])
	end = at + 2 + int(binary.BigEndian.Uint16(r[at:]))
	return r[at+2 : end], end
}

func (r record) size() int {
	_, end := r.values()
	return end + 1 + int(r[end])
}

func (r record) stamp() subscriber.Stamp {
	_, end := r.values()
	return subscriber.ParseStamp(r[end+1 : r.size()])
}

// An index has the positions of records, plus one, with open addressing.
type index struct {
	slots []uint32
	used  int
}

func newIndex(room int) index { return index{slots: make([]uint32, 3*room+1024)} }

func newTable(room int, secrets []*subscriber.Keys) *table {
	return &table{byCode: newIndex(room), byName: newIndex(room),
		seed: maphash.MakeSeed(), numbers: map[string]uint64{},
		secrets: secrets, aliases: map[subscriber.Code]subscriber.Code{}}
}

func slotOf(chunk, offset int) uint32 { return uint32(chunk*chunkSize+offset) + 1 }

func (t *table) at(slot uint32) record { return t.chunks[(slot-1)/chunkSize][(slot-1)%chunkSize:] }

// find returns the live record that matches, or nil.
func (t *table) find(x *index, hash uint64, matches func(record) bool) record {
	for i := hash % uint64(len(x.slots)); x.slots[i] != 0; i = (i + 1) % uint64(len(x.slots)) {
		if r := t.at(x.slots[i]); r[0] != dead && matches(r) {
			return r
		}
	}
	return nil
}

func (t *table) enter(x *index, hash uint64, slot uint32) {
	i := hash % uint64(len(x.slots))
	for x.slots[i] != 0 && t.at(x.slots[i])[0] != dead {
		i = (i + 1) % uint64(len(x.slots))
	}
	if x.slots[i] == 0 {
		x.used++
	}
	x.slots[i] = slot
}

func (t *table) withCode(code subscriber.Code) record {
	if first, isAlias := t.aliases[code]; isAlias {
		code = first
	}
	return t.find(&t.byCode, uint64(code), func(r record) bool { return r.code() == code })
}

func (t *table) named(name string) record {
	name = subscriber.Fold(name)
	return t.find(&t.byName, maphash.String(t.seed, name), func(r record) bool { return string(r.key()) == name })
}

// pack appends the record of s, without its code.
func (t *table) pack(r record, s *subscriber.Subscriber, stamp subscriber.Stamp) record {
	r = append(append(append(append(r, make([]byte, hashAt)...), s.Hash[:]...), byte(len(s.Name))), s.Name...)
	at := len(r)
	r = append(r, 0, 0)
	var suspended int64
	if s.Suspended {
		suspended = 1
	}
	for _, n := range [...]int64{s.Created, s.Expires, int64(s.Streams), int64(s.MaxHeight), s.MaxBitrate, suspended} {
		r = binary.AppendUvarint(r, uint64(n))
	}
	for _, name := range s.Packages {
		if pass, isPass := subscriber.ParsePass(name); isPass {
			r = binary.AppendUvarint(append(r, passMark), uint64(pass.Ends))
			name = pass.Package
		}
		r = binary.AppendUvarint(r, t.numberOf(name))
	}
	binary.BigEndian.PutUint16(r[at:], uint16(len(r)-at-2))
	at = len(r)
	r = stamp.Append(append(r, 0))
	r[at] = byte(len(r) - at - 1)
	return r
}

// passMark stands before the end of a pass and the number of its package. Ends get no numbers, since those are never freed.
const passMark = 0

// numberOf returns the number of a package, from 1.
func (t *table) numberOf(name string) uint64 {
	number := t.numbers[name]
	if number == 0 {
		t.packages = append(t.packages, name)
		number = uint64(len(t.packages))
		t.numbers[name] = number
	}
	return number
}

// unpack reads a record into s, and reuses its slice of packages.
func (t *table) unpack(r record, s *subscriber.Subscriber) {
	values, _ := r.values()
	next := func() int64 {
		n, size := binary.Uvarint(values)
		values = values[size:]
		return int64(n)
	}
	*s = subscriber.Subscriber{Name: string(r.name()), Hash: r.hash(), Created: next(), Expires: next(), Streams: int(next()),
		MaxHeight: int(next()), MaxBitrate: next(), Suspended: next() != 0, Packages: s.Packages[:0]}
	for len(values) > 0 {
		if n := next(); n != passMark {
			s.Packages = append(s.Packages, t.packages[n-1])
			continue
		}
		pass := subscriber.Pass{Ends: next()}
		pass.Package = t.packages[next()-1]
		s.Packages = append(s.Packages, pass.Item())
	}
}

// says reports whether r has the same content as a packed record, whatever its stamp.
func (r record) says(packed record) bool {
	_, end := packed.values()
	return bytes.HasPrefix(r[hashAt:], packed[hashAt:end])
}

// changeOf returns the change that makes a record.
func (t *table) changeOf(r record) *subscriber.Change {
	change := &subscriber.Change{Op: subscriber.SetSubscriber, Stamp: r.stamp()}
	t.unpack(r, &change.Subscriber)
	return change
}

var errFull = errors.New("the subscribers take more than 4 GiB")

// add copies a record whose name the table does not have. The table must not be crowded.
func (t *table) add(r record) error {
	slot, err := t.store(r)
	if err == nil {
		t.list(slot)
	}
	return err
}

// store copies a record, and enters it in no index.
func (t *table) store(r record) (slot uint32, _ error) {
	last := len(t.chunks) - 1
	if last < 0 || len(t.chunks[last])+len(r) > chunkSize {
		last++
		if last == math.MaxUint32/chunkSize {
			return 0, errFull
		}
		t.chunks = append(t.chunks, make([]byte, 0, chunkSize))
	}
	slot = slotOf(last, len(t.chunks[last]))
	t.chunks[last] = append(t.chunks[last], r...)
	return slot, nil
}

// listAll makes the indexes and the codes of a table whose records were only stored. Of two with one name the later stays.
func (t *table) listAll(records int) {
	all := make([]uint32, 0, records)
	for i := range t.chunks {
		all = t.appendSlots(all, i)
	}
	var both sync.WaitGroup // they write to different bytes of the records
	both.Go(func() { t.listNames(all) })
	both.Go(func() { t.listCodes(all) })
	both.Wait()
	t.live = len(all) - t.dead
}

// listedAtOnce is for how many records each loop does one thing, so that the processor overlaps its reads of an index.
const listedAtOnce = 8192

func (t *table) listNames(all []uint32) {
	t.byName = newIndex(len(all))
	var hashes []uint64
	for slots := range slices.Chunk(all, listedAtOnce) {
		hashes = hashes[:0]
		for _, slot := range slots {
			hashes = append(hashes, maphash.Bytes(t.seed, t.at(slot).key()))
		}
		for k, slot := range slots {
			former := t.find(&t.byName, hashes[k], func(r record) bool { return bytes.Equal(r.key(), t.at(slot).key()) })
			if former != nil {
				former[0] = dead
				t.dead++
			}
			t.enter(&t.byName, hashes[k], slot)
		}
	}
}

// listCodes reads the state of no record. It also lists those that turn out to be dead, which lookups pass over.
func (t *table) listCodes(all []uint32) {
	x := newIndex(len(all))
	for slots := range slices.Chunk(all, listedAtOnce) {
		for _, slot := range slots {
			t.derive(t.at(slot))
		}
		for _, slot := range slots {
			i := uint64(t.at(slot).code()) % uint64(len(x.slots))
			for x.slots[i] != 0 {
				i = (i + 1) % uint64(len(x.slots))
			}
			x.slots[i] = slot
		}
	}
	x.used = len(all)
	t.byCode = x
}

// appendSlots appends those of the live records of a chunk.
func (t *table) appendSlots(slots []uint32, chunk int) []uint32 {
	records := t.chunks[chunk]
	for at := 0; at < len(records); at += record(records[at:]).size() {
		if records[at] != dead {
			slots = append(slots, slotOf(chunk, at))
		}
	}
	return slots
}

// list enters a record in both indexes.
func (t *table) list(slot uint32) {
	r := t.at(slot)
	t.enter(&t.byCode, uint64(r.code()), slot)
	t.enter(&t.byName, maphash.Bytes(t.seed, r.key()), slot)
	t.live++
}

// derive gives a record that is about to be added its codes.
func (t *table) derive(r record) {
	code := t.secrets[0].Code(r.hash())
	binary.BigEndian.PutUint64(r[1:], uint64(code))
	for _, other := range t.secrets[1:] {
		t.aliases[other.Code(r.hash())] = code
	}
}

// remove removes a record, and returns its codes.
func (t *table) remove(r record) []subscriber.Code {
	r[0] = dead
	t.live--
	t.dead++
	codes := []subscriber.Code{r.code()}
	for _, other := range t.secrets[1:] {
		alias := other.Code(r.hash())
		codes = append(codes, alias)
		if t.withCode(alias) == nil { // else a record with the same link has taken its place
			delete(t.aliases, alias)
		}
	}
	return codes
}

// in yields the live records of a chunk.
func (t *table) in(chunk int) iter.Seq[record] {
	return func(yield func(record) bool) {
		for rest := record(t.chunks[chunk]); len(rest) > 0; {
			size := rest.size()
			if rest[0] != dead && !yield(rest[:size]) {
				return
			}
			rest = rest[size:]
		}
	}
}

// crowded reports whether the table has to be replaced by [table.rebuilt].
func (t *table) crowded() bool {
	return 3*max(t.byCode.used, t.byName.used) >= 2*len(t.byCode.slots) || t.dead > t.live/2+10_000
}

// rebuilt returns a table with the live records and room for as many more. It only reads t.
func (t *table) rebuilt() (*table, error) {
	next := newTable(t.live, t.secrets)
	next.packages, next.numbers = t.packages, t.numbers
	next.aliases = t.aliases
	if t.dead <= t.live/4 { // the records stay where they are
		next.chunks, next.dead = slices.Clone(t.chunks), t.dead
		// In the order of the chunks, the processor's cache has each record before it is read.
		var slots []uint32
		for i := range t.chunks {
			slots = t.appendSlots(slots[:0], i)
			for _, slot := range slots {
				next.list(slot)
			}
		}
		return next, nil
	}
	for i := range t.chunks {
		for r := range t.in(i) {
			if err := next.add(r); err != nil {
				return nil, err
			}
		}
	}
	return next, nil
}
