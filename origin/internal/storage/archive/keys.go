package archive

import (
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"weir/internal/storage/blob"
)

// The keys in the bucket. Times are Unix milliseconds, and the hour is in UTC.
//
//	archive/packs/{channel}/{hour}/{pack}       a pack: its index, then its media, then a newline
//	archive/channels/{channel}/depth-{seconds}  how long the channel's packs are kept
//	archive/channels/{channel}/removed-{time}   packs that end by then are of a removed channel
//	archive/owners/{channel}/{store}            this store has uploaded packs of the channel
//	archive/names/{channel}/segments/{rendition}/{epoch}-{number/1000}/{first}-{last}-{pack}  which pack has these segments
//	archive/names/{channel}/inits/{name}/{pack}                                               and which this init segment
//
// {pack} is {start}-{end}-{bytes of the index}-{hash of the index}. All objects but packs are empty. Those that
// lead to a pack are written before it and deleted before it, so a crash leaves no pack that cannot be found.

const (
	channelsPrefix = "archive/channels/"
	depthMark      = "depth-"
	removedMark    = "removed-"
	// numbersPerFolder bounds the listing by which a segment is found.
	numbersPerFolder = 1000
)

func markerPrefix(channel string) string { return channelsPrefix + channel + "/" }
func packsPrefix(channel string) string  { return "archive/packs/" + channel + "/" }
func ownersPrefix(channel string) string { return "archive/owners/" + channel + "/" }
func namesPrefix(channel string) string  { return "archive/names/" + channel + "/" }

func hourPrefix(channel string, t time.Time) string {
	return packsPrefix(channel) + t.UTC().Format("20060102T15") + "/"
}

func numberPrefix(channel, rendition, epoch string, number uint64) string {
	return fmt.Sprintf("%ssegments/%s/%s-%d/", namesPrefix(channel), rendition, epoch, number/numbersPerFolder)
}

func initPrefix(channel, name string) string { return namesPrefix(channel) + "inits/" + name + "/" }

// A packID names a pack of a channel.
type packID struct {
	start, end int64 // when its first segment begins, and its last ends
	indexBytes int64
	hash       string
}

func (id packID) String() string {
	return fmt.Sprintf("%013d-%013d-%d-%s", id.start, id.end, id.indexBytes, id.hash)
}

func (id packID) key(channel string) string {
	return hourPrefix(channel, time.UnixMilli(id.start)) + id.String()
}

// endsBy reports whether all of the pack lies before t.
func (id packID) endsBy(t time.Time) bool { return id.end <= t.UnixMilli() }

// A reference is a key that is a pack's, or leads to one.
type reference struct {
	packID
	first, last uint64 // numbers of segments, if the key has them
}

// parseReference reads a key. It reports false for one that weir has not written.
func parseReference(key string) (r reference, ok bool) {
	fields := strings.Split(path.Base(key), "-")
	if len(fields) != 4 && len(fields) != 6 {
		return r, false
	}
	var n []int64
	for _, field := range fields[:len(fields)-1] {
		x, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return r, false
		}
		n = append(n, x)
	}
	if len(n) == 5 {
		r.first, r.last, n = uint64(n[0]), uint64(n[1]), n[2:]
	}
	r.packID = packID{n[0], n[1], n[2], fields[len(fields)-1]}
	return r, r.indexBytes <= maxIndex && len(r.hash) == hashLength && strings.HasSuffix(key, r.String())
}

// A marker is what the keys below archive/channels/ say of a channel.
type marker struct {
	depth   time.Duration // the longest; 0: the bucket has no packs of it
	removed time.Time     // the latest; zero: it was not
	// misdated is the latest removal that a fast clock has dated. It is of the packs in the future, and otherwise counts
	// from when the bucket took it, so that a later channel of that name loses nothing.
	misdated time.Time
	keys     []string
}

// add takes in a key, unless weir has not written it.
func (m *marker) add(info blob.Info) {
	key := info.Key
	mark, digits, _ := strings.Cut(path.Base(key), "-")
	n, err := strconv.ParseInt(digits, 10, 64)
	switch {
	case err != nil || n <= 0:
		return
	case mark+"-" == depthMark && n < 1<<32:
		m.depth = max(m.depth, time.Duration(n)*time.Second)
	case mark+"-" == removedMark && !info.Modified.IsZero() && time.UnixMilli(n).Sub(info.Modified) > overhang:
		m.removed, m.misdated = later(m.removed, info.Modified), later(m.misdated, time.UnixMilli(n))
	case mark+"-" == removedMark:
		m.removed = later(m.removed, time.UnixMilli(n))
	default:
		return
	}
	m.keys = append(m.keys, key)
}

func isDepthKey(key string) bool { return strings.HasPrefix(path.Base(key), depthMark) }

func depthIn(key string) time.Duration {
	var m marker
	m.add(blob.Info{Key: key})
	return m.depth
}

func depthKey(channel string, depth time.Duration) string {
	return markerPrefix(channel) + depthMark + strconv.FormatInt(int64((depth+time.Second-1)/time.Second), 10)
}

func removedKey(channel string, at time.Time) string {
	return markerPrefix(channel) + removedMark + strconv.FormatInt(at.UnixMilli(), 10)
}
