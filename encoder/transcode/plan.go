package transcode

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"weir/internal/protocol/api"
)

// planVersion changes when a plan or the results of its pieces would mean something else to another release.
// Fields that a plan of an earlier version lacks must mean, at their zero value, what that version did: its pieces may
// be half done.
const planVersion = 2

// A Plan says what becomes of a file. It is stored and sent as JSON, and never changed.
//
// The title has a clock of its own, which is at 0 when the file's is at Zero, and frame n starts at n/Rate on it.
// Every piece derives its frames from the file's timestamps by that rule, so pieces fit without knowing of each other.
type Plan struct {
	Version  int
	ID       string // of all the rest: results of pieces carry it
	Name     string // of the file
	Size     int64  // of the file
	Duration time.Duration
	Bytes    int64 // that the title takes, roughly
	Warnings []string
	Settings Settings
	Pieces   []Piece // in the order in which to start them

	Zero      time.Duration
	Broadcast bool // the file is MPEG-TS or MPEG-PS
	Jumps     bool // its timestamps jump: one piece does everything on FFmpeg's clock, and Frames is an estimate
	Rate      Rate
	Frames    int64
	Group     int64   // frames of a segment, unless there are Cuts
	Cuts      []int64 // where video is copied: the frames with which segments start
	Packets   []int64 // the same as numbers of the video's packets

	Video    *Video // nil: the title is audio only
	Tracks   []Track
	Texts    []Text
	Poster   Poster
	Title    string
	Tags     []string
	Chapters []Chapter

	Description string    `json:",omitempty"`
	Facts       api.Facts `json:",omitzero"`
}

// A Piece is work that depends on no other.
type Piece struct {
	Name   string
	Weight float64 // its cost beside that of the others
	Whole  bool    // it reads all of the file

	Tracks   []int // that it makes, in Plan.Tracks
	From, To int64 // frames
	// Seek is where in the file it starts to decode, on the file's clock; nil: at the beginning.
	Seek                      *time.Duration
	Texts, Thumbnails, Poster bool
}

// Video describes the file's video.
type Video struct {
	Stream        int
	Width, Height int   // of its frames when they are upright
	Last          int64 // its last frame, which is held if the audio goes on
	HDR           bool
	Open          bool // its GOPs are open
	Burn          *int // the stream of subtitles that is drawn into it
	Thumbnail     Size
	Colour        *Colour // nil: frames keep what they state
	Changes       bool    // some frames may have another aspect ratio, and get bars
	Shapes        []Shape `json:",omitempty"` // of a broadcast's pixels, where they may change
	Telecine      bool    // it is a movie spread over the fields of NTSC, and Rate is the movie's
	Fields        bool    // each of its fields becomes a frame
	Uneven        bool    `json:",omitempty"` // its frame rate varies, up to Rate
}

// A Size is that of a frame, in pixels.
type Size struct{ Width, Height int }

// A Track is a rendition of video or audio.
type Track struct {
	Name    string // of its folder
	Audio   bool   `json:"Sound"` // plans are stored, and sent to other machines
	Stream  int    // in the file; -1: it is silence
	Copied  bool
	BitRate int64
	Buffer  int64 // not 0: video is encoded to a quality, and may exceed BitRate by so many bits
	Right   *int  // the stream of the right channel, where Stream is the left one
	Size
	FirstPair  bool `json:",omitempty"` // only the first two channels of the audio count
	Place      int  `json:",omitempty"` // of video in the multivariant playlist; equal places keep the order of Tracks
	FrameRate  float64
	Codec      string        // of audio and of copied video, by FFmpeg's name
	First, End time.Duration // of the file's audio, on the title's clock
	Label
}

// A Text is a stream of subtitles that becomes WebVTT.
type Text struct {
	Stream   int
	Codec    string `json:",omitempty"`
	Teletext bool
	Label
}

// A Label is what the menus of players say of a track.
type Label struct {
	Language, Title                               string `json:",omitempty"`
	Default, Forced, Impaired, Describes, Comment bool   `json:",omitempty"`
}

// A Chapter lasts until the next one starts.
type Chapter struct {
	Start time.Duration
	Title string
}

// Poster says where to look for the title's poster.
type Poster struct {
	Cover *int            // the stream of an attached image
	Seeks []time.Duration // of frames to try, on the file's clock
	Size                  // of such a frame
}

// seal gives the plan its ID.
func (p *Plan) seal() error {
	text, err := json.Marshal(p)
	sum := sha256.Sum256(text)
	p.ID = hex.EncodeToString(sum[:12])
	return err
}

// piece returns a piece of a plan that may come from another release.
func (p *Plan) piece(n int) (*Piece, error) {
	switch {
	case p.Version < 1 || p.Version > planVersion:
		return nil, fmt.Errorf("its plan has version %d, and this weir knows %d: run the same release everywhere, and add the file again", p.Version, planVersion)
	case n < 0 || n >= len(p.Pieces):
		return nil, fmt.Errorf("its plan has no piece %d", n)
	}
	return &p.Pieces[n], nil
}

// never is the frame of a cut that does not come.
const never = math.MaxInt64

// shortestTail is the least that a last segment lasts. The one before it takes a shorter rest, without a longer
// target duration.
const shortestTail = 400 * time.Millisecond

// cutAfter returns the first frame of the segment behind the one with that frame.
func (p *Plan) cutAfter(frame int64) int64 {
	if p.Cuts != nil {
		return above(p.Cuts, frame)
	}
	next := (frame/p.Group + 1) * p.Group
	if !p.Jumps && p.Rate.time(p.Frames-next) < shortestTail {
		return never
	}
	return next
}

// above returns the least of some sorted numbers that is greater than n.
func above(sorted []int64, n int64) int64 {
	if i, _ := slices.BinarySearch(sorted, n+1); i < len(sorted) {
		return sorted[i]
	}
	return never
}
