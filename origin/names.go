package origin

import (
	"weir/internal/storage/blob"
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/advice"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/publishers"
	"weir/origin/internal/output/access"
	"weir/origin/internal/storage/assets"
	"weir/origin/internal/storage/recording"
)

// Names under which programs know types that live in packages below this one.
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
	// Warning says what a channel's encoder had better do otherwise.
	Warning = advice.Warning
	// Store says where an origin keeps what it publishes.
	Store = recording.Config
	// Bucket stores the archive of channels.
	Bucket = blob.Store
	// StoreStatus is how the disk does.
	StoreStatus = recording.Status
	// StoreState is how well the disk does.
	StoreState = recording.State
	// AssetInfo is a finished programme, to be played at /vod/{asset}/index.m3u8.
	AssetInfo = assets.Info
)

// Why a date range is not listed.
var (
	ErrRangeAltered = daterange.ErrAltered
	ErrRangeSpent   = daterange.ErrSpent
	ErrRangeOver    = daterange.ErrOver
	ErrRangesFull   = daterange.ErrFull
)

// Why an asset cannot be made, or is not there.
var (
	ErrNoAsset     = assets.ErrNotFound
	ErrAssetExists = assets.ErrExists
	ErrNothingKept = assets.ErrNothingKept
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

// Bounds of a channel's PART-TARGET.
const (
	MinPartTarget = live.MinPartTarget
	MaxPartTarget = live.MaxPartTarget
)

// The states of a store.
const (
	StoreOff     = recording.StateOff
	StoreOK      = recording.StateOK
	StoreSlow    = recording.StateSlow
	StoreFull    = recording.StateFull
	StoreFailing = recording.StateFailing
)
