package recording

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/origin/internal/input/preamble"
	"weir/playlist"
)

// The records that a channel's log has besides segments and init segments, as JSON: the state of the channel
// and of each rendition, and of each segment what seglog has no field for. Fields may be added; a missing one
// has its zero value.

// Keys of states in a log.
const (
	channelKey   = "channel"
	rangesKey    = "ranges"
	depthKey     = "depth"
	renditionKey = "rendition/"
)

// A DepthState says how long a channel keeps its media.
type DepthState struct {
	DVR    time.Duration `json:"dvr"`              // as it is configured
	Former time.Duration `json:"former,omitempty"` // a longer one, which holds before Until
	Until  time.Time     `json:"until,omitzero"`
}

// At returns the depth that holds at a time.
func (s DepthState) At(now time.Time) time.Duration {
	if now.Before(s.Until) {
		return s.Former
	}
	return s.DVR
}

// A ChannelState is the state of a channel.
type ChannelState struct {
	Epoch    string        `json:"epoch"`
	Target   int           `json:"target"` // seconds; 0: not yet known
	First    uint64        `json:"first"`  // number of the first segment
	Since    time.Time     `json:"since"`
	Timeline uint64        `json:"timeline"` // the newest
	At       time.Duration `json:"at"`       // a media time on it
	Timed    bool          `json:"timed"`
	Date     time.Time     `json:"date"`           // that belongs to At
	Slew     time.Duration `json:"slew,omitempty"` // that Date has
	Opened   bool          `json:"opened"`
	Part     time.Duration `json:"part,omitempty"` // PART-TARGET
	CueDelay time.Duration `json:"cue_delay,omitempty"`
	CueKnown bool          `json:"cue_known,omitempty"`
	Expected *Expected     `json:"expected,omitempty"`

	// When Target was last learned or configured, and the seconds that the config had then (0: none).
	TargetChosen     time.Time `json:"target_chosen,omitzero"`
	TargetConfigured int       `json:"target_configured,omitempty"`

	// What the operator made of it.
	State     string    `json:"state,omitempty"` // "": live
	StateAt   time.Time `json:"state_at,omitzero"`
	Withdrawn bool      `json:"withdrawn,omitempty"`

	// Of a channel that can have several encoders.
	Air       *Air             `json:"air,omitempty"`
	Preambles preamble.Channel `json:"preambles,omitempty"`

	// HoleAt is when an origin of a pair last went on without segments that its peer may have.
	HoleAt time.Time `json:"hole_at,omitzero"`

	Tenure *Tenure `json:"tenure,omitempty"` // nil: the origin is in no fleet
}

// Air says which encoder of a channel is on air.
type Air struct {
	Encoder   string        `json:"encoder,omitempty"`
	Why       string        `json:"why,omitempty"`       // "": none has been
	Ahead     time.Duration `json:"ahead,omitempty"`     // by how much repeated media have delayed viewers
	Failovers uint64        `json:"failovers,omitempty"` // so far
	Over      bool          `json:"over,omitempty"`      // it has ended its event
	Pinned    string        `json:"pinned,omitempty"`    // the encoder that the operator prefers
	PinnedAt  time.Time     `json:"pinned_at,omitzero"`
}

// Expected is what the encoder's multivariant playlist says.
type Expected struct {
	Paths []string                      `json:"paths"` // of media playlists
	Media map[string]playlist.Rendition `json:"media,omitempty"`

	Captions []playlist.Rendition        `json:"captions,omitempty"`
	Variants map[string]playlist.Variant `json:"variants,omitempty"`
}

// A RenditionState is the state of a rendition.
type RenditionState struct {
	Order int    `json:"order"`
	Path  string `json:"path"`
	Name  string `json:"name"`
	From  uint64 `json:"from,omitempty"` // number of the first segment listed
	// Began is where the run of that segment began. DASH names its period by that.
	Began media.Began `json:"began,omitzero"`
	// Void is the number from which on its entries were taken back, as a follower's after a split; 0: none were.
	Void uint64 `json:"void,omitempty"`
	Reservation
	Clean  bool         `json:"clean,omitempty"` // no number was used beyond the last entry
	Tracks []cmaf.Track `json:"tracks,omitempty"`
	Sets   []byte       `json:"sets,omitempty"` // parameter sets of a transport stream
	Map    string       `json:"map,omitempty"`  // path of its init segment, as it is pushed
	Init   string       `json:"init,omitempty"` // and its name, as it is published
	Stem   string       `json:"stem,omitempty"` // of the paths of what is published by parts
	Rate   float64      `json:"rate,omitempty"`
	Solo   bool         `json:"solo"`
	// Bits a second, as the multivariant playlist states them.
	Peak         int64         `json:"peak"`
	Average      int64         `json:"average"`
	FramePeak    int64         `json:"frame_peak,omitempty"`
	FrameAverage int64         `json:"frame_average,omitempty"`
	Gaps         uint64        `json:"gaps,omitempty"`
	Longest      time.Duration `json:"longest,omitempty"`
	Gone         bool          `json:"gone,omitempty"`
	Ended        bool          `json:"ended,omitempty"`
	// Archived is the number below which the archive has its segments.
	Archived uint64 `json:"archived,omitempty"`
}

// A SegmentState is what the log says of a segment beside its number, date and duration.
type SegmentState struct {
	Timeline uint64                `json:"t"`
	Epoch    string                `json:"e,omitempty"` // of its name; the log has it only where it is not the channel's
	Ext      string                `json:"x"`           // of its name
	Slew     time.Duration         `json:"w,omitempty"` // of its date
	Start    time.Duration         `json:"m,omitempty"` // media time of the first sample
	Timed    bool                  `json:"k,omitempty"`
	Format   uint8                 `json:"f,omitempty"`
	Listed   int64                 `json:"l"`           // Unix milliseconds
	Lag      int64                 `json:"g,omitempty"` // see [Clock.Lag]
	Tags     *playlist.SegmentTags `json:"r,omitempty"`
	// Skips is the first of the numbers before this segment that an origin of a pair left out; 0: it left out none.
	// They are not lost, and entries that have them were taken back.
	Skips uint64 `json:"s,omitempty"`
}

// Backdate moves the date of its listing back by a time in which it has not aged.
func (s *SegmentState) Backdate(by time.Duration) {
	seconds := int64(by.Round(time.Second) / time.Second)
	s.Listed -= 1000 * seconds
	s.Lag -= seconds
}

func encode(v any) []byte {
	p, err := json.Marshal(v)
	if err != nil {
		panic("BUG: recording: " + err.Error())
	}
	return p
}

func decode[T any](what string, p []byte) (v T, err error) {
	if err = json.Unmarshal(p, &v); err != nil {
		err = fmt.Errorf("%s: %w", what, err)
	}
	return v, err
}

// maxRecordedConfig is the size of the largest decoder configuration that is recorded. A larger one is not
// compared after a restart.
const maxRecordedConfig = 4 << 10

// Tracks returns tracks as they are recorded.
func Tracks(tracks []cmaf.Track) []cmaf.Track {
	out := slices.Clone(tracks)
	for i := range out {
		if len(out[i].Config) > maxRecordedConfig {
			out[i].Config = nil
		}
	}
	return out
}
