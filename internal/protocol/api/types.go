// Package api is the operator's API of a node, for both ends: its requests and responses in
// JSON, its errors, and a client.
//
// It promises that a call of the client returns within its timeout, with a response of
// bounded size or an error that names the node and what to check. docs/reference/api.md describes
// these types.
package api

import (
	"encoding/json"
	"errors"
	"math"
	"slices"
	"time"

	"weir/internal/base/problem"
)

// The paths, below which a name follows.
const (
	ChannelsPath = "/api/v1/channels"
	AssetsPath   = "/api/v1/vod"
)

// MaxBody limits the body of a request, in bytes.
const MaxBody = 64 << 10

// Seconds is a duration. In JSON it is a number of seconds.
type Seconds time.Duration

// Duration returns it as a time.Duration.
func (s Seconds) Duration() time.Duration { return time.Duration(s) }

// MarshalJSON implements [json.Marshaler].
func (s Seconds) MarshalJSON() ([]byte, error) { return json.Marshal(time.Duration(s).Seconds()) }

// UnmarshalJSON implements [json.Unmarshaler]: up to 1e9 seconds are taken, in microseconds.
func (s *Seconds) UnmarshalJSON(p []byte) error {
	var f float64
	if err := json.Unmarshal(p, &f); err != nil {
		return err
	}
	if math.Abs(f) > 1e9 {
		return errors.New("a duration is a number of seconds, up to 1e9")
	}
	*s = Seconds(time.Duration(math.Round(f*1e6)) * time.Microsecond)
	return nil
}

// The states of a channel.
const (
	Live    = "live"    // as its encoder pushes it
	Ended   = "ended"   // by the operator: uploads are refused until it is resumed
	Removed = "removed" // its playlists are gone, its media follow
	Waiting = "waiting" // weir encodes it, and nothing is published yet
	Idle    = "idle"    // weir reads it on demand, and it has no viewers
)

// A Channel is what is published under one name.
type Channel struct {
	Name string `json:"channel"` // Its name in URLs.
	// It is waiting while weir's encoder has published nothing yet, and idle while it is on demand and has no viewers.
	State          string      `json:"state" enum:"live,ended,removed,waiting,idle"`
	StateSince     time.Time   `json:"state_since,omitzero"` // When the state last changed, if it ever did.
	GoneAt         time.Time   `json:"gone_at,omitzero"`     // When the last media of a removed channel expire.
	Complete       bool        `json:"complete"`             // True if every playlist has EXT-X-ENDLIST.
	TargetDuration Seconds     `json:"target_duration"`      // The longest that a segment may be, or 0 before the first one.
	LowLatency     bool        `json:"low_latency"`          // True if it is published in parts.
	PartTarget     Seconds     `json:"part_target"`          // The longest that a part may be, or 0 without parts.
	Since          time.Time   `json:"since,omitzero"`       // When its publishing started.
	LastPush       time.Time   `json:"last_push,omitzero"`   // When its encoder last sent something.
	Bytes          int64       `json:"bytes"`                // The memory that its media take.
	Stored         Seconds     `json:"stored,omitempty"`     // How much catch-up its origin has on disk. Lists of channels leave it out.
	Renditions     []Rendition `json:"renditions"`           // Its media playlists.
	Encoder        *Encoder    `json:"encoder,omitempty"`    // What weir's own encoder does. It is absent if an external encoder pushes the channel.
	Event          *Event      `json:"event,omitempty"`      // When it is on air, if an external encoder pushes it and it has a start or an end. Otherwise encoder has that.
	Failover       *Failover   `json:"failover,omitempty"`   // The encoders that push it, if they have names or the origin has a peer.
	// This origin's role for the channel, if it is one of a pair. The leader decides what is published.
	Role      string     `json:"role,omitempty" enum:"leader,follower"`
	Schedule  *Schedule  `json:"schedule,omitempty"`  // What it plays, if it is a scheduled channel.
	Placement *Placement `json:"placement,omitempty"` // Where it runs, if the origin is in a fleet.
	Outputs   []Output   `json:"outputs,omitempty"`   // Where it is pushed on to.
	Refused   string     `json:"refused,omitempty"`   // Why the origin has no room for the channel now.
	Warnings  []string   `json:"warnings,omitempty"`  // What should be changed, such as encoder settings.
	// How it is, in one word. Failing: it should be on air, and publishes nothing. Stopped: its encoder was stopped on purpose.
	Status         string       `json:"status,omitempty" enum:"live,failing,waiting,idle,stopped,ended,removed"`
	Problems       []string     `json:"problems,omitempty"`        // What needs an operator's attention now, each as a sentence.
	ProblemDetails problem.List `json:"problem_details,omitempty"` // The problems, each with its code and subject.
	Title          string       `json:"title,omitempty"`           // Its title in the catalogue, unless that is its name.
	Logo           string       `json:"logo,omitempty"`            // The URL or path of its logo.
	Number         int          `json:"number,omitempty"`          // Its number in the catalogue.
	SubNumber      int          `json:"sub_number,omitempty"`      // What follows the dot in a number such as 7.1.
	Hidden         bool         `json:"hidden,omitempty"`          // Apps do not list it.
	Tags           []string     `json:"tags,omitempty"`            // Its groups in the catalogue.
	Warning        string       `json:"warning,omitempty"`         // In the response to a change, why a restart would forget that change.

	Encryption string `json:"encryption,omitempty" enum:"cbcs,cenc,cbcs-cenc,aes-128"` // How it is encrypted, if it is.
}

// The roles of an origin of a pair, for one channel.
const (
	Leader   = "leader"   // it decides what is published
	Follower = "follower" // its peer does
)

// Failover says which of the encoders that push a [Channel] is on air, and how the others are.
type Failover struct {
	Encoders   []Push    `json:"encoders"`         // One entry for each push.
	Why        string    `json:"why,omitempty"`    // Why the encoder on air took over.
	Since      time.Time `json:"since,omitzero"`   // When it went on air.
	Pinned     string    `json:"pinned,omitempty"` // The encoder that an operator has switched to.
	OnBackup   bool      `json:"on_backup"`        // True if another encoder than the preferred one is on air.
	BackupLost bool      `json:"backup_lost"`      // True if the channel has backups and none is healthy.
}

// OnAir returns the push that viewers see; nil: none.
func (f *Failover) OnAir() *Push {
	if i := slices.IndexFunc(f.Encoders, func(p Push) bool { return p.OnAir }); i >= 0 {
		return &f.Encoders[i]
	}
	return nil
}

// Healthy is the health of a [Push] that can go on air.
const Healthy = "healthy"

// A Push is what one encoder sends to one origin. An encoder that pushes to both origins of a pair has two.
type Push struct {
	Name      string `json:"name"`      // What follows the @ in the encoder's URL. It is empty if the encoder has no name.
	Remote    bool   `json:"remote"`    // True if it pushes to the peer of the origin that responds.
	OnAir     bool   `json:"on_air"`    // True if viewers see it.
	Preferred bool   `json:"preferred"` // True if it is pinned, or else the first in the config.
	// A faulty push has gaps, or lacks audio or video. A stalled one sends nothing.
	Health string    `json:"health" enum:"healthy,faulty,stalled"`
	Fault  string    `json:"fault,omitempty"` // What is wrong with it.
	Since  time.Time `json:"since,omitzero"`  // When its health last changed.
}

// A SwitchRequest pins or unpins an encoder. It has exactly one of its fields.
type SwitchRequest struct {
	Encoder string `json:"encoder,omitempty"` // The encoder to pin. It goes on air at the next segment boundary.
	Auto    bool   `json:"auto,omitempty"`    // True unpins the encoder, so that the config decides again.
}

// An Encoder is the state of weir's own encoder for a channel. It contains no secret.
type Encoder struct {
	// It is failing while no input delivers, waiting before the channel's start time, idle while it is on demand and has no viewers, and standby while the other origin of a pair reads its inputs.
	State      string    `json:"state" enum:"on_air,starting,failing,waiting,idle,standby,stopped,ended"`
	OnDemand   bool      `json:"on_demand,omitempty"`  // True if its inputs are open only while it has viewers.
	Since      time.Time `json:"since,omitzero"`       // When the current input went on air.
	Event      *Event    `json:"event,omitempty"`      // When the channel is on air, if it has a start or an end.
	Input      string    `json:"input,omitempty"`      // The input that is on air.
	Inputs     []Input   `json:"inputs"`               // Its inputs, the preferred one first.
	Renditions []string  `json:"renditions,omitempty"` // The renditions that it encodes. It is absent if the input is copied.
	FPS        float64   `json:"fps"`                  // The frames per second of the last 10 seconds.
	Speed      float64   `json:"speed"`                // The speed of the last 10 seconds, where 1 is real time.
	Frames     int64     `json:"frames"`               // The frames that FFmpeg has written.
	Dropped    int64     `json:"dropped_frames"`       // The frames that FFmpeg has dropped.
	Duplicated int64     `json:"duplicated_frames"`    // The frames that FFmpeg has duplicated.
	Restarts   int       `json:"restarts"`             // How often FFmpeg was restarted.
	Switches   int       `json:"switches"`             // How often another input took over.
	Error      string    `json:"error,omitempty"`      // Why it is failing.
	Command    []string  `json:"command,omitempty"`    // The arguments of the FFmpeg that runs now.
	// It is on while viewers get marked video, missing while they should and do not, and waiting until the channel is on air with it. It is absent if it is off.
	Watermark string   `json:"watermark,omitempty" enum:"on,missing,waiting"`
	Unmarked  string   `json:"unmarked,omitempty"` // Why the watermark is missing.
	Said      []string `json:"said,omitempty"`     // FFmpeg's last warnings and errors.
}

// An Input is a source that weir's encoder may put on air.
type Input struct {
	Input string `json:"input"` // Its URL or name, without secrets.
	// It is resting before a retry, and played when a file has reached its end.
	State    string   `json:"state" enum:"on_air,ready,opening,resting,closed,played"`
	Fault    string   `json:"fault,omitempty"`            // What is wrong with its content: black, frozen, silent, not live or without video.
	Rate     int64    `json:"rate"`                       // The bit rate of its video, or 0 if that is not known.
	Restarts int      `json:"restarts"`                   // How often it was opened again.
	Error    string   `json:"error,omitempty"`            // Why it last failed, or why its publisher was refused.
	Notes    []string `json:"notes,omitempty"`            // Where it does not fit the ladder, and how its format last changed.
	Tracks   []string `json:"tracks,omitempty"`           // Its tracks when it was last on air, and what became of each.
	Command  []string `json:"command,omitempty"`          // The arguments of the FFmpeg that reads it.
	Detector []string `json:"detector_command,omitempty"` // The arguments of the FFmpeg that checks it for faults.
	Said     []string `json:"said,omitempty"`             // FFmpeg's last warnings and errors.
	Health   *Health  `json:"health,omitempty"`           // The measurements of a live input, once it has sent something.
}

// A Rendition is one media playlist of a [Channel].
type Rendition struct {
	Name          string    `json:"name"`                    // Its name in URLs.
	Codecs        string    `json:"codecs"`                  // Its CODECS attribute.
	Height        int       `json:"height,omitempty"`        // The height of its video, if that is known.
	First         uint64    `json:"first"`                   // The number of the first segment that is listed.
	Last          uint64    `json:"last"`                    // The number of the last segment that is listed.
	Gaps          uint64    `json:"gaps"`                    // How many of its segments have been gaps.
	Bandwidth     int64     `json:"bandwidth"`               // Its peak bit rate.
	Average       int64     `json:"average_bandwidth"`       // Its average bit rate.
	Pending       int       `json:"pending"`                 // The segments that are announced and not yet published.
	Parts         int       `json:"parts"`                   // The parts that are listed after the last segment.
	Latency       Seconds   `json:"latency"`                 // The age of the newest published frame, or 0 if there is none.
	Waiting       int       `json:"waiting"`                 // The requests that wait for the next segment or part.
	LastPublished time.Time `json:"last_published,omitzero"` // When something was last published.
	Dead          bool      `json:"dead"`                    // True if only this rendition has stopped. Its playlist then responds with 410.
}

// A DateRange is an EXT-X-DATERANGE. One of end, duration and end_on_next ends it.
type DateRange struct {
	ID        string    `json:"id"`                         // It identifies the range, and is never reused.
	Class     string    `json:"class,omitempty"`            // Its CLASS.
	Start     time.Time `json:"start,omitzero"`             // When it starts, cut to milliseconds. A new range needs this.
	End       time.Time `json:"end,omitzero"`               // When it ends.
	Duration  *Seconds  `json:"duration,omitempty"`         // How long it lasts.
	Planned   *Seconds  `json:"planned_duration,omitempty"` // How long it is expected to last. This does not end it.
	EndOnNext bool      `json:"end_on_next,omitempty"`      // True ends it when the next range of its class starts. It needs class.
	Cue       string    `json:"cue,omitempty"`              // PRE, POST, ONCE, "PRE,ONCE" or "POST,ONCE".
	SCTE35Cmd string    `json:"scte35_cmd,omitempty"`       // An SCTE 35 message in hexadecimal, such as 0xFF.
	SCTE35Out string    `json:"scte35_out,omitempty"`       // The SCTE 35 message that starts a break, in hexadecimal.
	SCTE35In  string    `json:"scte35_in,omitempty"`        // The SCTE 35 message that ends a break, in hexadecimal.
	// Its X- attributes, which are numbers, hexadecimal such as 0xFF, or text. Text that looks hexadecimal needs quotes of its own.
	X map[string]any `json:"x,omitempty"`
}

// An AssetRequest describes an asset to cut out of a channel.
type AssetRequest struct {
	Asset   string    `json:"asset"`          // The asset's name in URLs.
	Channel string    `json:"channel"`        // The channel to cut it from.
	Start   time.Time `json:"start,omitzero"` // Where it starts. The default is the oldest segment that is kept.
	End     time.Time `json:"end,omitzero"`   // Where it ends. The default is now.
}

// An Asset is a finished programme that was cut from a channel.
type Asset struct {
	Name       string    `json:"asset"`      // Its name in URLs.
	Path       string    `json:"path"`       // The path of its multivariant playlist.
	Version    string    `json:"version"`    // It differs from that of every other asset that had or will have this name.
	Channel    string    `json:"channel"`    // The channel that it was cut from.
	Start      time.Time `json:"start"`      // When its first segment starts.
	End        time.Time `json:"end"`        // When its last segment ends.
	Duration   Seconds   `json:"duration"`   // How long it plays.
	Bytes      int64     `json:"bytes"`      // The size of its media.
	Gaps       int       `json:"gaps"`       // How many of its segments are gaps.
	Renditions []string  `json:"renditions"` // The names of its renditions.
	Made       time.Time `json:"made"`       // When it was made.

	CatalogTitle string `json:"catalog_title,omitempty"`                                 // In a list that is searched or paged: the title that apps show.
	Image        string `json:"image,omitempty"`                                         // In such a list: the URL or path of the poster that apps show.
	Hidden       bool   `json:"hidden,omitempty"`                                        // In such a list: apps do not list it.
	Encryption   string `json:"encryption,omitempty" enum:"cbcs,cenc,cbcs-cenc,aes-128"` // How it is encrypted, if it is.
}

// The responses that are lists.
type (
	// Channels is a list of channels.
	Channels struct {
		Channels []Channel     `json:"channels"`        // The channels, by name unless the request says otherwise.
		Total    int           `json:"total"`           // How many match, on all pages.
		Counts   ChannelCounts `json:"counts,omitzero"` // The sums over all channels.
		// With state=problem, the problems of the channels on all pages, with one entry for each cause.
		Problems []Problem `json:"problems,omitempty"`
	}
	// DateRanges is a list of date ranges.
	DateRanges struct {
		DateRanges []DateRange `json:"dateranges"` // Those in the channel's playlists, including the encoder's.
	}
	// Assets lists the assets and the videos.
	Assets struct {
		Assets       []Asset `json:"assets"`                  // The assets, by name or in the requested order.
		Films        []Film  `json:"films,omitempty"`         // The videos, likewise. A page is taken from both lists together.
		FilmsUnknown bool    `json:"films_unknown,omitempty"` // True while the store of videos has not been read since the origin started.
		Total        int     `json:"total"`                   // How many assets and videos match, on all pages.
		AllAssets    int     `json:"all_assets,omitempty"`    // How many assets there are, whether they match or not.
	}
)

// Error is the response to a request that failed.
type Error struct {
	Status  int          `json:"-"`
	Text    string       `json:"error"`             // What went wrong and what to do about it, for people.
	Reason  string       `json:"reason"`            // A fixed word for scripts.
	Fields  []FieldError `json:"fields,omitempty"`  // The fields of the request that the error is about.
	Loss    Loss         `json:"loss,omitempty"`    // With the reason deletes_media, what the change would delete.
	Cost    Cost         `json:"cost,omitempty"`    // With the reason costs_more, what the change would need.
	Lockout Lockout      `json:"lockout,omitempty"` // With the reason shuts_out_several, how many accounts the block would hit.

	RetryAfter time.Duration `json:"-"` // from the header field; 0: there is none
}

func (e *Error) Error() string { return e.Text }
