package token

import (
	"crypto/sha256"
	"hash/maphash"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"
)

const (
	// shards is the number of locks, so that none is held for long.
	shards = 256
	// looks is how many results are considered to find one that can be dropped.
	looks = 8
	// longRaw is the longest token that is stored as it is, in bytes: a digest of a usual one would
	// take more time than the look-up. For a longer one it is a tenth of the time of the request.
	longRaw = 1 << 10
	// room is the memory for each result, in bytes; a usual one takes half of that.
	room = 2 << 10
	// perPlace is the size of an entry in the map, in bytes.
	perPlace = 24
)

// A memo caches the results of verifications, by token, with limited memory. Beyond the limit a new
// result replaces one that was not used lately, if there is one among a few, else any: if the
// audience is a tenth too large a part of its requests needs a signature check, not all.
//
// Results do not expire: they hold at any time, and expiry is checked for every request. So an
// expired token is refused as cheaply as a good one is accepted, and is dropped when it is not used
// any more.
type memo struct {
	shards [shards]shard
	size   atomic.Int64  // results in all shards
	bytes  atomic.Int64  // their size
	turn   atomic.Uint32 // incremented when a quarter of the results was replaced, and by forget
	news   atomic.Int64  // new results since then
	last   atomic.Uint32 // value of turn after the last forget
	users  atomic.Uint32 // number of Verifiers that have shared it
}

type shard struct {
	mu  sync.Mutex       // guards the rest
	at  map[uint64]int32 // index in all, by hash; without pointers, so that the garbage collector skips it
	all []verdict
}

type verdict struct {
	hash   uint64 // of two tokens with the same hash the later one is cached
	raw    string // the token, or the digest of a long one
	claims *Claims
	err    error
	ground ground // of an accepted token
	by     uint32 // the number of the Verifier that has confirmed it
	cost   uint32
	length uint16 // of the token
	asked  uint32 // the last turn in which it was used
}

var memoSeed = maphash.MakeSeed()

// shorten returns what is stored of a token: a digest if it is long.
func shorten(raw string) string {
	if len(raw) <= longRaw {
		return strings.Clone(raw) // it shares memory with the request
	}
	sum := sumOfLong(raw)
	return string(sum[:])
}

func sumOfLong(raw string) [sha256.Size]byte {
	var p [maxLen]byte // a conversion would allocate so many bytes
	return sha256.Sum256(p[:copy(p[:], raw)])
}

// isOf reports whether x is the result for raw, and not for another token with the same hash.
func (x *verdict) isOf(raw string) bool {
	switch {
	case int(x.length) != len(raw): // a digest can also look like a token
		return false
	case len(raw) <= longRaw:
		return x.raw == raw
	}
	sum := sumOfLong(raw)
	return x.raw == string(sum[:])
}

// get returns the result for a token, and the number of the Verifier that has confirmed it.
func (m *memo) get(raw string) (c *Claims, err error, by uint32, ok bool) {
	hash := maphash.String(memoSeed, raw)
	s := &m.shards[hash%shards]
	s.mu.Lock()
	if i, known := s.at[hash]; known {
		if x := &s.all[i]; x.isOf(raw) {
			x.asked = m.turn.Load()
			c, err, by, ok = x.claims, x.err, x.by, true
		}
	}
	s.mu.Unlock()
	return c, err, by, ok
}

// renew notes that another Verifier confirms the result with the claims c, if it has the same
// ground. In the meantime there may be another result for the token: with a new key that allows
// less.
func (m *memo) renew(raw string, c *Claims, g ground, by uint32) bool {
	hash := maphash.String(memoSeed, raw)
	s := &m.shards[hash%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	i, ok := s.at[hash]
	if !ok || !s.all[i].isOf(raw) || s.all[i].claims != c || s.all[i].ground != g {
		return false
	}
	s.all[i].by = by
	return true
}

// put stores the result x for a token. Most is the number of results there is room for.
func (m *memo) put(raw string, x verdict, most int) {
	x.hash, x.raw, x.length = maphash.String(memoSeed, raw), shorten(raw), uint16(len(raw))
	x.cost = verdictCost(x.raw, x.claims)
	n := m.news.Add(1)
	if n > m.size.Load()/4 {
		m.news.Add(-n)
		m.turn.Add(1)
	}
	x.asked = m.turn.Load()
	s := &m.shards[x.hash%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	if i, ok := s.at[x.hash]; ok {
		m.remove(s, int(i))
	}
	for range looks { // a long one replaces several
		if len(s.all) == 0 || m.bytes.Load()+int64(x.cost) <= int64(most)*room {
			break
		}
		m.remove(s, s.idle(x.asked))
	}
	if s.at == nil {
		s.at = map[uint64]int32{}
	}
	s.at[x.hash] = int32(len(s.all))
	s.all = append(s.all, x)
	m.size.Add(1)
	m.bytes.Add(int64(x.cost))
}

// idle returns the index of a result that can be dropped. If all were used lately any will do: the
// least recently used one would be needed next, since viewers send requests in turn.
func (s *shard) idle(turn uint32) (i int) {
	for range looks {
		i = rand.IntN(len(s.all))
		if int32(turn-s.all[i].asked) > 1 {
			break
		}
	}
	return i
}

// remove drops the result at i. The last one takes its place. The caller holds s.mu.
func (m *memo) remove(s *shard, i int) {
	m.size.Add(-1)
	m.bytes.Add(-int64(s.all[i].cost))
	delete(s.at, s.all[i].hash)
	last := len(s.all) - 1
	if i != last {
		s.all[i] = s.all[last]
		s.at[s.all[i].hash] = int32(i)
	}
	s.all[last] = verdict{}
	s.all = s.all[:last]
}

// forget drops the results that were not used since the last call.
func (m *memo) forget() {
	since := m.last.Swap(m.turn.Add(1))
	for n := range m.shards {
		s := &m.shards[n]
		s.mu.Lock()
		for i := len(s.all) - 1; i >= 0; i-- { // the one that takes its place was checked already
			if int32(since-s.all[i].asked) > 0 {
				m.remove(s, i)
			}
		}
		if cap(s.all) > 4*len(s.all) { // most of an audience has left
			s.all = append([]verdict(nil), s.all...)
			s.at = make(map[uint64]int32, len(s.all))
			for i := range s.all {
				s.at[s.all[i].hash] = int32(i)
			}
		}
		s.mu.Unlock()
	}
}

// verdictCost returns about how many bytes a result takes.
func verdictCost(raw string, c *Claims) uint32 {
	return uint32(int(unsafe.Sizeof(verdict{})) + perPlace + len(raw) + c.size())
}

// size returns about how many bytes c takes.
func (c *Claims) size() int {
	if c == nil {
		return 256 // an error instead
	}
	n := int(unsafe.Sizeof(*c)) + len(c.ID) + len(c.Subject) + len(c.Issuer) + len(c.Session) + len(c.Signed.Container) +
		len(c.Root.KeyID) + len(c.Root.Issuer) + len(c.Networks)*int(unsafe.Sizeof(c.Networks[0])) + len(c.grants)*int(unsafe.Sizeof(c.grants))
	for _, list := range [...][]string{c.Audience, c.Paths, c.Countries} {
		for _, s := range list {
			n += int(unsafe.Sizeof(s)) + len(s)
		}
	}
	return n
}
