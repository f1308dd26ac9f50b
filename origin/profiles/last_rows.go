package profiles

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// The last playbacks are in the table of profiles: in shards, by a hash of the subscriber's ID, and a head.
//
// None of these rows is taken for a profile: no value is JSON, and no subscriber has a slash in their name.
const (
	headKey    = "last /" // a shard's number follows it
	shards     = 1024
	lastFormat = 1 // the first byte of each value

	playbackBytes = 32 // about what one takes in a shard
)

var (
	errLastRow = errors.New("a row is cut short, or has an unknown format")
	errLastSum = errors.New("a row is gone, or does not have its checksum")
)

func isLastRow(row records.Row) bool { return strings.HasPrefix(row.Key, headKey) }

func shardKey(shard int) string { return headKey + strconv.Itoa(shard) }

func shardOf(id subscriber.ID) int { return int(crc32.ChecksumIEEE([]byte(id)) % shards) }

// A period says which playbacks are kept, in Unix seconds.
type period struct {
	Since  uint32 // all are from then on; 0: none is now
	Erased uint32 // none is from before then
	Lost   uint32 // any from before then may be missing, since damage was found
}

// knownSince returns the second from which no playback is missing, or 0.
func (p period) knownSince() uint32 {
	if p.Since == 0 {
		return 0
	}
	return max(p.Since, p.Lost)
}

// lossNow returns the period that, joined with another, says that damage has just been found.
func lossNow() period { return period{Lost: uint32(time.Now().Unix())} }

// join returns the period of two tables that have merged. A period ends with an erasure that only one of them has seen.
func (p period) join(other period) period {
	joined := period{Erased: max(p.Erased, other.Erased), Lost: max(p.Lost, other.Lost)}
	for _, since := range []uint32{p.Since, other.Since} {
		if since != 0 && since >= joined.Erased && (joined.Since == 0 || since < joined.Since) {
			joined.Since = since
		}
	}
	return joined
}

// A head is written with each change of a shard, so one read tells the origins of a fleet which shards to read again.
type head struct {
	Period period
	Sums   [shards]uint32 // 0: the shard has no row
}

func sumOf(shard []byte) uint32 {
	if shard == nil {
		return 0
	}
	return crc32.ChecksumIEEE(shard) | 1
}

// filled returns the shards that have a row.
func (h *head) filled() (all []int) {
	for shard, sum := range h.Sums {
		if sum != 0 {
			all = append(all, shard)
		}
	}
	return all
}

func (h *head) encode() []byte {
	value := binary.BigEndian.AppendUint32([]byte{lastFormat}, h.Period.Since)
	value = binary.BigEndian.AppendUint32(value, h.Period.Erased)
	value = binary.BigEndian.AppendUint32(value, h.Period.Lost)
	for _, sum := range h.Sums {
		value = binary.BigEndian.AppendUint32(value, sum)
	}
	return value
}

func decodeHead(value []byte) (h head, _ error) {
	if value == nil {
		return h, nil
	}
	if len(value) != 1+4*(3+shards) || value[0] != lastFormat {
		return h, errLastRow
	}
	h.Period = period{binary.BigEndian.Uint32(value[1:]), binary.BigEndian.Uint32(value[5:]), binary.BigEndian.Uint32(value[9:])}
	for shard := range h.Sums {
		h.Sums[shard] = binary.BigEndian.Uint32(value[13+4*shard:])
	}
	return h, nil
}

// A playback is a subscriber's last one, as a shard has it.
type playback struct {
	id subscriber.ID
	at uint32
}

// encodeShard keeps each subscriber's latest playback, and may change all. It returns the same bytes for the same playbacks,
// so that the origins of a pair come to rest; nil for none.
func encodeShard(all []playback) []byte {
	if len(all) == 0 {
		return nil
	}
	slices.SortFunc(all, func(a, b playback) int {
		return cmp.Or(strings.Compare(string(a.id), string(b.id)), cmp.Compare(b.at, a.at))
	})
	all = slices.CompactFunc(all, func(a, b playback) bool { return a.id == b.id })
	value := append(make([]byte, 0, len(all)*playbackBytes), lastFormat)
	for _, p := range all {
		value = binary.BigEndian.AppendUint32(value, p.at)
		value = binary.AppendUvarint(value, uint64(len(p.id)))
		value = append(value, p.id...)
	}
	return value
}

// decodeShard returns what comes before any damage. The IDs share one copy of the value.
func decodeShard(value []byte) ([]playback, error) {
	if len(value) == 0 {
		return nil, nil
	}
	if value[0] != lastFormat {
		return nil, errLastRow
	}
	all, text := make([]playback, 0, 2*len(value)/playbackBytes), subscriber.ID(value)
	for start := 1; start < len(value); {
		rest := value[start:]
		size, n := binary.Uvarint(rest[min(4, len(rest)):])
		if n <= 0 || size > uint64(len(rest)-4-n) {
			return all, errLastRow
		}
		start += 4 + n + int(size)
		all = append(all, playback{text[start-int(size) : start], binary.BigEndian.Uint32(rest)})
	}
	return all, nil
}

// timesOf copies the IDs, so that one which is kept does not keep its shard in memory.
func timesOf(all []playback) profile.LastPlaybacks {
	times := make(profile.LastPlaybacks, len(all))
	for _, p := range all {
		times[subscriber.ID(strings.Clone(string(p.id)))] = p.at
	}
	return times
}
