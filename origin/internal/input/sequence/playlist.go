package sequence

import (
	"fmt"
	"net/http"
	"time"

	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/response"
	"weir/playlist"
)

// Bounds of pushed playlists.
const (
	MaxListed   = 8192            // segments read of a playlist: the last ones
	MaxTarget   = 60              // seconds of the longest target duration that an operator may configure
	MaxDuration = 5 * time.Minute // of a segment
)

// MaxRaised is the target duration, in seconds, that a segment of MaxDuration needs.
const MaxRaised = int(MaxDuration / time.Second)

// An Entry is a segment as the encoder lists it.
type Entry struct {
	Number        uint64                // the encoder's media sequence number
	Path          string                // of the upload, inside the channel
	InitPath      string                // of the init segment; "": none
	Duration      time.Duration         // EXTINF
	Date          time.Time             // EXT-X-PROGRAM-DATE-TIME; zero: it has none
	Clock         time.Time             // Date, or the date that follows from the segments before
	Discontinuity bool                  // it does not continue the segment before
	Gap           bool                  // it is listed as EXT-X-GAP, or no playlist listed it
	Listed        time.Time             // when the playlist that lists it arrived
	Init          *pushed.Upload        // the upload at InitPath at that time; nil: it was not complete yet
	Marks         []string              // tags of advertising breaks before it
	Tags          *playlist.SegmentTags // tags that viewers receive unchanged; nil: none
}

// isUnlisted reports whether the entry stands for a number that no playlist has listed yet.
func (e *Entry) isUnlisted() bool { return e.Gap && e.Path == "" }

// A Playlist is a media playlist that an encoder pushed.
type Playlist struct {
	Entries        []Entry // never empty
	TargetDuration int     // seconds: EXT-X-TARGETDURATION, or the longest segment where that is more
	EndList        bool
	Final          bool          // the encoder declared that EndList ends the stream for viewers
	PartTarget     time.Duration // that the encoder requests; 0: none
	BitRate        int64         // bits a second that the encoder aims at; 0: not declared
	Fault          string        // what the encoder says is wrong with its newest media; "": nothing
	Received       time.Time
	ordinal        int // ReorderBuffer.ordinal when it arrived
	DateRanges     []playlist.DateRange
}

// First returns the number of the first entry.
func (p *Playlist) First() uint64 { return p.Entries[0].Number }

// Last returns the last entry.
func (p *Playlist) Last() *Entry { return &p.Entries[len(p.Entries)-1] }

// Parse parses a media playlist pushed at path. It returns nil without an error if there are no segments.
func Parse(channel, path string, text []byte, now time.Time) (*Playlist, error) {
	m, err := playlist.ParseMedia(text)
	if err != nil {
		return nil, response.Errorf(http.StatusBadRequest, response.BadPlaylist, "channel %s: %s: %w", channel, path, err)
	}
	if m.TargetDuration > MaxRaised {
		return nil, response.Errorf(http.StatusBadRequest, response.BadPlaylist, "channel %s: %s: EXT-X-TARGETDURATION is %d s, at most %d are taken (encoder option -hls_time)", channel, path, m.TargetDuration, MaxRaised)
	}
	p := &Playlist{TargetDuration: m.TargetDuration, EndList: m.EndList, Received: now, DateRanges: m.DateRanges}
	skip := max(0, len(m.Segments)-MaxListed)
	var mapURI, mapPath string
	var clock time.Time
	for i := range m.Segments {
		s := &m.Segments[i]
		e := Entry{
			Number: m.MediaSequence + uint64(i), Duration: s.Duration, Date: s.ProgramDateTime,
			Discontinuity: s.Discontinuity, Gap: s.Gap, Listed: now, Marks: s.Marks,
		}
		if !s.ProgramDateTime.IsZero() || s.Discontinuity {
			clock = s.ProgramDateTime
		}
		e.Clock = clock
		if !clock.IsZero() {
			clock = clock.Add(s.Duration)
		}
		if err := supported(s); err != nil {
			return nil, response.Errorf(http.StatusUnsupportedMediaType, response.Unsupported, "channel %s: %s: segment %d %w", channel, path, e.Number, err)
		}
		if e.Path, err = paths.Resolve(channel, path, s.URI); err != nil {
			return nil, response.Errorf(http.StatusBadRequest, response.URIOutside, "channel %s: %s: URI %s %w", channel, path, paths.QuoteURI(s.URI), err)
		}
		if e.Tags, err = playlist.SegmentTagsOf(s, e.Number); err != nil {
			return nil, response.Errorf(http.StatusUnsupportedMediaType, response.Unsupported, "channel %s: %s: segment %d %w", channel, path, e.Number, err)
		}
		if s.Map != nil {
			if s.Map.URI != mapURI {
				mapURI = s.Map.URI
				if mapPath, err = paths.Resolve(channel, path, mapURI); err != nil {
					return nil, response.Errorf(http.StatusBadRequest, response.URIOutside, "channel %s: %s: EXT-X-MAP URI %s %w", channel, path, paths.QuoteURI(mapURI), err)
				}
			}
			e.InitPath = mapPath
		}
		if i >= skip {
			p.Entries = append(p.Entries, e)
			p.TargetDuration = max(p.TargetDuration, Seconds(e.Duration))
		}
	}
	if len(p.Entries) == 0 {
		return nil, nil
	}
	p.TargetDuration = max(1, min(p.TargetDuration, MaxRaised))
	return p, nil
}

// supported returns an error for a segment that cannot be published as listed.
func supported(s *playlist.Segment) error {
	switch {
	case s.ByteRange != nil || s.Map != nil && s.Map.ByteRange != nil:
		return fmt.Errorf("is a byte range: push a file for each segment (encoder option -hls_flags single_file off)")
	case s.Duration < 0 || s.Duration > MaxDuration:
		return fmt.Errorf("lasts %v: at most %v is taken", s.Duration, MaxDuration)
	}
	return nil
}

// Seconds rounds a duration to seconds as HLS does to compare it with the target duration.
func Seconds(d time.Duration) int { return int(d.Round(time.Second) / time.Second) }
