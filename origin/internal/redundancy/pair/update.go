package pair

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/storage/recording"
	"weir/playlist"
)

// An Update brings a follower's channel to where the leader's is.
//
// On the wire it is its head (see head.go), and then the media of its segments in order. So the follower knows
// which numbers the leader uses long before a large segment has arrived.
type Update struct {
	Session      string
	Channel      *ChannelUpdate // nil: unchanged, like the next two
	Ranges       *daterange.State
	Multivariant *playlist.Multivariant
	Renditions   []RenditionUpdate
	Inits        []Init  // that its segments need
	Current      bool    // with it the follower has everything
	InStep       bool    // and the leader shows nothing newer without waiting for it
	Outrun       bool    // the leader itself lacks what viewers have seen
	Joining      bool    // a rendition still waits to join after a split
	Bridge       *Bridge // what the follower may publish until then
	Skips        bool    // some of the past is left out
	HandOver     bool    // it leads from then on
}

// An Init is an init segment.
type Init struct {
	Name string
	Raw  []byte
}

// Init returns the bytes of the init segment of that name; nil: the update lacks it.
func (u *Update) Init(name string) []byte {
	if i := slices.IndexFunc(u.Inits, func(x Init) bool { return x.Name == name }); i >= 0 {
		return u.Inits[i].Raw
	}
	return nil
}

// A ChannelUpdate is what all renditions of a channel have in common.
type ChannelUpdate struct {
	recording.ChannelState
	Names  string        `json:"names"` // the epoch of the next segments
	Block  time.Duration `json:"block"`
	Floor  *Floor        `json:"floor,omitempty"`
	AirFor time.Duration `json:"air_for"` // how long the encoder has been on air
}

// A Floor is what an origin may have published beyond the channel's last segments. The next encoder that goes on
// air begins above it. It never changes.
type Floor struct {
	Timeline  uint64            `json:"timeline"`
	Next      map[string]uint64 `json:"next"` // by rendition
	Date      time.Time         `json:"date,omitzero"`
	NewWindow bool              `json:"new_window,omitempty"` // too much is missing for gaps
}

// Raised returns a floor that is at least f, which may be nil, and at least g.
func (f *Floor) Raised(g Floor) *Floor {
	if f == nil {
		return &g
	}
	g.Timeline, g.Date, g.NewWindow = max(f.Timeline, g.Timeline), sequence.Later(f.Date, g.Date), f.NewWindow || g.NewWindow
	for name, n := range f.Next {
		g.Next[name] = max(n, g.Next[name])
	}
	return &g
}

// A RenditionUpdate is one new version of a rendition's playlist, or several.
type RenditionUpdate struct {
	Name     string
	State    *RenditionState // nil: unchanged
	Rewind   *uint64         // the follower first drops its segments from this number on
	Join     bool            // the follower keeps what it published in a split, and joins with gaps
	Segments []Segment
	Open     *Segment // the segment after them, as far as its parts go
}

// Parts returns how many parts the update has of the segment with that number.
func (u *RenditionUpdate) Parts(number uint64) int {
	if u.Open != nil && u.Open.Number == number {
		return len(u.Open.Parts)
	}
	if i := slices.IndexFunc(u.Segments, func(s Segment) bool { return s.Number == number }); i >= 0 {
		return len(u.Segments[i].Parts)
	}
	return 0
}

// A RenditionState is a rendition but for its segments.
type RenditionState struct {
	recording.RenditionState
	Next      uint64        `json:"next,omitempty"` // the number of its next segment; 0: the follower has not caught up
	Format    pushed.Format `json:"format"`
	Language  string        `json:"language,omitempty"`
	NewWindow bool          `json:"new_window,omitempty"`
}

// A Segment is a published segment or gap.
type Segment struct {
	Number   uint64
	Timeline uint64
	Epoch    string
	Ext      string
	Date     time.Time
	Slew     time.Duration
	Duration time.Duration
	Age      time.Duration // since it was published, but for the time that origins were off for long
	Idle     time.Duration // since its rendition's last media came, with that time; 0: the leader does not say
	Start    time.Duration
	Timed    bool
	Init     string
	KeyFrame cmaf.KeyFrame
	Parts    []live.Part
	Tags     *playlist.SegmentTags
	Gap      bool
	Size     int64
	Offset   int64 // the follower has the bytes before it, from the open segment

	// Media has a reference, which [Update.Close] gives up. It holds the segment's bytes from the first at the
	// leader, and from Offset at the follower.
	Media *spool.Buffer
	// Load reads the media from the leader's disk, if memory lacks them. It returns nil where the disk does too.
	Load func() *spool.Buffer
}

// Came returns when the segment's media came, at the latest.
func (s *Segment) Came(now time.Time) time.Time { return now.Add(-max(s.Age, s.Idle)) }

// Bounds of an update. The leader fills one to MaxBytes, but with a segment of each rendition at least.
const (
	MaxBytes    = 16 << 20
	MaxSegments = 256 // of one rendition
	maxHead     = 64 << 20
	maxEpoch    = 32
)

// segments yields all segments, in the order of their media on the wire.
func (u *Update) segments() iter.Seq[*Segment] {
	return func(yield func(*Segment) bool) {
		for i := range u.Renditions {
			r := &u.Renditions[i]
			for k := range r.Segments {
				if !yield(&r.Segments[k]) {
					return
				}
			}
			if r.Open != nil && !yield(r.Open) {
				return
			}
		}
	}
}

// Empty reports whether the update changes nothing.
func (u *Update) Empty() bool {
	return u.Channel == nil && u.Ranges == nil && u.Multivariant == nil && len(u.Renditions) == 0 && !u.HandOver
}

// Promised returns the segments whose numbers the update uses for the first time or completes, by rendition. Their
// media are not read yet.
func (u *Update) Promised() map[string][]Segment {
	all := map[string][]Segment{}
	for _, r := range u.Renditions {
		if r.Rewind != nil || r.Join {
			continue
		}
		all[r.Name] = slices.Clone(r.Segments)
		if r.Open != nil && r.Open.Offset == 0 {
			s := *r.Open
			s.Duration = live.Total(s.Parts)
			all[r.Name] = append(all[r.Name], s)
		}
	}
	return all
}

// Close gives up the references to media.
func (u *Update) Close() {
	for s := range u.segments() {
		if s.Media != nil {
			s.Media.Close()
			s.Media = nil
		}
	}
}

// hasMedia reports whether the update has bytes of any segment.
func (u *Update) hasMedia() bool {
	for s := range u.segments() {
		if s.Size > s.Offset {
			return true
		}
	}
	return false
}

// loads reports whether media of the update have to be read from the disk.
func (u *Update) loads() bool {
	for s := range u.segments() {
		if s.Load != nil {
			return true
		}
	}
	return false
}

// encode returns the update's form on the wire, and its length. It reads from the disk what memory lacks.
func (u *Update) encode(ctx context.Context) (io.Reader, int64, error) {
	body, size := []io.Reader{nil}, int64(0)
	for s := range u.segments() {
		if s.Load != nil {
			s.Media = s.Load()
			if s.Media == nil {
				s.Gap, s.Size = true, 0
				s.Offset, s.Parts = 0, nil
				s.KeyFrame = cmaf.KeyFrame{}
			}
		}
		if n := s.Size - s.Offset; n > 0 {
			body, size = append(body, io.LimitReader(web.NewReader(ctx, s.Media, s.Offset), n)), size+n
		}
	}
	head := codec{buf: make([]byte, 0, 1<<10)}
	record(&head, u, updateFields)
	if head.err != nil {
		return nil, 0, head.err
	}
	body[0] = bytes.NewReader(head.buf)
	return filler{io.MultiReader(body...)}, size + int64(len(head.buf)), nil
}

// A filler fills each buffer from a reader that never waits. The link makes a system call for each read, and each
// of those wakes the follower.
type filler struct{ io.Reader }

// Read implements [io.Reader].
func (f filler) Read(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var k int
		k, err = f.Reader.Read(p[n:])
		n += k
	}
	return n, err
}

// readHead reads an update without its media, and returns how many bytes it has with them.
func readHead(r io.Reader) (u *Update, size int64, err error) {
	var length [lengthSize]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, 0, err
	}
	n := int64(binary.BigEndian.Uint32(length[:]))
	if n > maxHead {
		return nil, 0, fmt.Errorf("its head has %d bytes, at most %d are read", n, maxHead)
	}
	head := bytes.NewBuffer(make([]byte, 0, min(n, 64<<10)+bytes.MinRead))
	if _, err := io.CopyN(head, r, n); err != nil {
		return nil, 0, err
	}
	u = &Update{}
	c := codec{reads: true, buf: head.Bytes()}
	updateFields(&c, u)
	if c.err != nil {
		return nil, 0, c.err
	}
	if err := u.check(); err != nil {
		return nil, 0, err
	}
	size = lengthSize + n
	for s := range u.segments() {
		size += s.Size - s.Offset
	}
	return u, size, nil
}

// readMedia reads the media that follow the head.
func (u *Update) readMedia(r io.Reader, slab *spool.Slab) error {
	for s := range u.segments() {
		if s.Gap {
			continue
		}
		n, begin := s.Size-s.Offset, slab.NewStandby
		if s.Offset > 0 || slices.ContainsFunc(u.Renditions, func(r RenditionUpdate) bool { return r.Open == s }) {
			begin = slab.NewScratch // the channel copies parts into the open segment
		}
		w, buf := begin(n)
		w.SetLen(n)
		s.Media = buf
		if _, err := w.ReadFrom(io.LimitReader(r, n)); err != nil {
			w.Abort(err)
			return err
		}
		if err := w.Complete(); err != nil {
			return err
		}
	}
	return nil
}

// check returns an error for an update that no leader sends.
func (u *Update) check() error {
	if c := u.Channel; c != nil && (c.Target < 0 || c.Target > sequence.MaxRaised || c.Part < 0 || c.Block < 0 || !isWord(c.Names, maxEpoch)) {
		return errors.New("the channel's target duration or epoch is invalid")
	}
	for i := range u.Renditions {
		r := &u.Renditions[i]
		if !paths.ValidRendition(r.Name) || r.Open != nil && (r.Open.Gap || len(r.Open.Parts) == 0) ||
			r.State == nil && (len(r.Segments) > 0 || r.Rewind != nil) {
			return fmt.Errorf("rendition %d is invalid", i)
		}
	}
	for s := range u.segments() {
		if !s.valid() || s.Init != "" && s.Offset == 0 && len(u.Init(s.Init)) == 0 {
			return fmt.Errorf("segment %d is invalid", s.Number)
		}
	}
	return nil
}

func (s *Segment) valid() bool {
	ext, dotted := strings.CutPrefix(s.Ext, ".")
	if !isWord(s.Epoch, maxEpoch) || !dotted || !isWord(strings.ToLower(ext), 8) || s.Duration < 0 || s.Duration > sequence.MaxDuration {
		return false
	}
	for _, p := range s.Parts {
		if p.From < 0 || p.To < p.From || p.To > s.Size || p.Of != "" && !paths.ValidRendition(p.Of) {
			return false
		}
	}
	return 0 <= s.Offset && s.Offset <= s.Size && s.Size < 1<<40 && (!s.Gap || s.Size == 0)
}

// isWord reports whether s has lower-case letters and digits only, at least one and at most n.
func isWord(s string, n int) bool {
	return s != "" && len(s) <= n && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789") == ""
}
