package purge

import (
	"errors"

	"weir/cache"
	"weir/internal/base/redact"
)

// RecordKind is the kind of the cluster's records that purge. Their payload is a byte of flags (bit
// 0: soft), one of scope, and the value.
const RecordKind = 1

// A purgeScope is by what a purge selects objects.
type purgeScope byte

const (
	everything purgeScope = iota
	byURL
	byPrefix
	byTag
	byChannel
	purgeScopes
)

func (s purgeScope) String() string {
	return [...]string{"everything", "url", "prefix", "tag", "channel"}[s]
}

// A purge removes objects from caches.
type purge struct {
	scope purgeScope
	value string // as the cache wants it
	soft  bool   // they become stale and are kept
}

// shown returns what a log may show of the value. An operator may have pasted a viewer's URL of any form.
func (p purge) shown() string {
	switch p.scope {
	case byURL:
		return redact.Key(p.value)
	case byPrefix:
		return redact.Directory(p.value)
	}
	return p.value
}

func (p purge) payload() []byte {
	flags := byte(0)
	if p.soft {
		flags = 1
	}
	return append([]byte{flags, byte(p.scope)}, p.value...)
}

func parsePurge(payload []byte) (purge, error) {
	if len(payload) < 2 || purgeScope(payload[1]) >= purgeScopes {
		return purge{}, errors.New("its scope is not known to this version")
	}
	return purge{purgeScope(payload[1]), string(payload[2:]), payload[0]&1 != 0}, nil
}

// channelTag is the prefix of the tag that origins give to responses which belong to a channel and are not below
// its path.
const channelTag = "weir-channel-"

// all returns the purges of a cache that p consists of.
func (p purge) all() []cache.Purge {
	switch p.scope {
	case byURL:
		return []cache.Purge{{Scope: cache.URL, Value: p.value, Soft: p.soft}}
	case byPrefix:
		return []cache.Purge{{Scope: cache.Prefix, Value: p.value, Soft: p.soft}}
	case byTag:
		return []cache.Purge{{Scope: cache.Tag, Value: p.value, Soft: p.soft}}
	case byChannel:
		return []cache.Purge{{Scope: cache.Prefix, Value: "/live/" + p.value + "/", Soft: p.soft}, {Scope: cache.Tag, Value: channelTag + p.value, Soft: p.soft}}
	}
	return []cache.Purge{{Scope: cache.Everything, Soft: p.soft}}
}
