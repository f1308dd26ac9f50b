package packager

import (
	"hash/maphash"
	"sync/atomic"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/transport/spool"
	"weir/origin/internal/input/preamble"
	"weir/origin/internal/metrics"
	"weir/origin/internal/storage/recording"
)

// Config configures how one channel is published.
type Config struct {
	// TargetDuration is EXT-X-TARGETDURATION, in whole seconds from 1 to 60 (a fraction
	// is rounded up). 0: learned from the first playlist pushed.
	TargetDuration time.Duration
	// Window is how much media the playlist lists, to an eighth of a target duration: never fewer
	// than 6 segments, never less than 3 target durations. 0: 30 s.
	Window time.Duration
	// Retention is how long segments can be fetched after they left the playlist; never less than
	// HLSbis 6.2.2 requires. 0: 60 s.
	Retention time.Duration
	// DVR is how far back viewers can go beyond the window; it needs a Store. 0: not at all.
	DVR time.Duration
	// Archive is how far back the Bucket keeps the channel. Only an origin with a Store uploads. 0: not at all.
	Archive time.Duration
	// DVRMax is how many bytes of the Store the channel may use. 0: what Store.Max allows.
	DVRMax int64
	// HoldFor is how long a segment that the encoder listed but did not upload delays those after
	// it, before it is published as a gap. 0: 1.5 target durations.
	HoldFor time.Duration
	// NoParts publishes whole segments only, even where the encoder uploads them chunk by chunk.
	NoParts bool
	// PartTarget is the PART-TARGET of playlists with partial segments. 0: learned from the chunks
	// of the first segment.
	PartTarget time.Duration
	// BlockFor is how long a request may wait for a segment or part that is not published yet;
	// never more than three target durations. 0: as long as that, but at most 9 s, since players
	// give up after 10.
	BlockFor time.Duration
	// EndWithEncoder ends the channel when its encoder's playlist has EXT-X-ENDLIST. Otherwise the
	// channel waits for the encoder to come back.
	EndWithEncoder bool
	// AdMarkers selects the tags by which playlists signal the ad breaks that the encoder marks, to
	// players and to ad services in between.
	AdMarkers AdMarkers
	// Memory is how many bytes the channel's uploads, media and pushed playlists may take;
	// an upload beyond it is refused with 507. 0: only the origin's Memory bounds them.
	Memory int64
	// Renditions names the renditions, as in viewers' URLs, that the first multivariant playlist of
	// a channel waits for. None: those that a pushed multivariant playlist names, or whatever is
	// pushed within a moment.
	Renditions []string
	// Encoders names the encoders that push to NAME@ENCODER, the preferred one first. None: the
	// encoder on air stays there while it is healthy.
	Encoders []string
	// ReturnAfter is how long a preferred encoder has to be healthy before it takes over from a
	// healthy one. 0: 30 s.
	ReturnAfter time.Duration
	// Silent is for how long an encoder's audio may be silence before another one takes over.
	// 0: 30 s; negative: for ever.
	Silent time.Duration
}

// AdMarkers selects the tags by which playlists signal the ad breaks that an encoder marks.
type AdMarkers uint8

// The encoder's own tags stay before the same segment. One that is published by parts has them only
// from weir's own encoder: it is already listed when the encoder's playlist comes.
const (
	AdDateRanges AdMarkers = iota // as EXT-X-DATERANGE
	AdOriginal                    // as the encoder's own tags
	AdBoth
)

// blockFor returns how long a blocking request may wait: "if the wait is longer than three target
// durations the Server SHOULD return 503" (HLSbis 6.2.5.2).
func (c *Config) blockFor(target int) time.Duration {
	most := 3 * time.Duration(target) * time.Second
	if c.BlockFor == 0 {
		return min(most, defaultBlock)
	}
	return min(most, c.BlockFor)
}

// Env is what all channels of an origin share.
type Env struct {
	Metrics       *metrics.Set
	Faults        *faultlog.Log // rate-limited log lines about refused requests and faults of encoders
	Slab          *spool.Slab   // buffers of uploads
	Seed          maphash.Seed  // of the hashes that identify repeated chunks
	Full          func() bool   // reports whether the origin's memory is used up
	Texts         *atomic.Int64 // bytes of pushed playlists that are kept
	UnstoredBytes *atomic.Int64 // bytes of incomplete chunk headers, which are not in the slab yet
	ShuttingDown  *atomic.Bool  // the process exits: endless request bodies are ended at their next chunk
	Preambles     *preamble.Store
	Clock         *recording.Clock
	Config        func(channel string) Config // as it is in force, for the keys that apply to running channels
	KeyRotation   time.Duration               // of the channels that are encrypted; 0: there is none
	NewEpoch      func(now time.Time) string
}
