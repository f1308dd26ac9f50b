package origin

import (
	"weir/internal/storage/blob"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/publishers"
	"weir/origin/internal/output/access"
	"weir/origin/internal/storage/assets"
	"weir/origin/internal/storage/recording"
)

// Types of internal packages that callers of this one have to name.
type (
	// State is the state of a channel, as its operator has set it.
	State = ingest.State
	// AdMarkers selects the tags by which playlists signal the ad breaks that an encoder marks.
	AdMarkers = packager.AdMarkers
	// Access is an [access.Policy].
	Access = access.Policy
	// AccessMode is an [access.Mode].
	AccessMode = access.Mode
	// Publisher is a [publishers.Publisher].
	Publisher = publishers.Publisher
	// Keyring is a [publishers.Keyring].
	Keyring = publishers.Keyring
	// PublishedStreams are [publishers.Streams].
	PublishedStreams = publishers.Streams
	// Limits are [publishers.Limits].
	Limits = publishers.Limits
	// Store says where an origin keeps what it publishes.
	Store = recording.Config
	// Bucket stores the archive of channels.
	Bucket = blob.Store
	// AssetInfo is a finished programme, to be played at /vod/{asset}/index.m3u8.
	AssetInfo = assets.Info
)

// The states of a channel. From each but StateRemoved a channel can go to every other.
const (
	StateLive    = ingest.StateLive
	StateEnded   = ingest.StateEnded
	StateRemoved = ingest.StateRemoved
)

// The values of [AdMarkers].
const (
	AdDateRanges = packager.AdDateRanges
	AdOriginal   = packager.AdOriginal
	AdBoth       = packager.AdBoth
)

// The modes of access.
const (
	AccessOpen    = access.Open
	AccessPullKey = access.PullKey
	AccessCIDR    = access.CIDR
	AccessMTLS    = access.MTLS

	PullKeyHeader = access.PullKeyHeader
)

// The states of a store that callers tell apart.
const (
	StoreOff = recording.StateOff
	StoreOK  = recording.StateOK
)
