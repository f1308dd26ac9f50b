package pair

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"weir/internal/cmaf"
	"weir/internal/spool"
	"weir/internal/web"
	"weir/origin/internal/daterange"
	"weir/origin/internal/live"
	"weir/origin/internal/media"
	"weir/origin/internal/paths"
	"weir/origin/internal/recording"
	"weir/origin/internal/sequence"
	"weir/origin/internal/uploads"
	"weir/playlist"
)

// An Update brings a follower's channel to where the leader's is.
//
// On the wire it is its length in four bytes, itself as JSON, and then the media of its segments in order. So the
// follower knows which numbers the leader uses long before a large segment has arrived. Fields may be added; a
// missing one has its zero value.
type Update struct {
	Session      string                 `json:"session"`
	Channel      *ChannelUpdate         `json:"channel,omitempty"` // nil: unchanged, like the next two
	Ranges       *daterange.State       `json:"ranges,omitempty"`
	Multivariant *playlist.Multivariant `json:"multivariant,omitempty"`
	Renditions   []RenditionUpdate      `json:"renditions,omitempty"`
	Inits        map[string][]byte      `json:"inits,omitempty"`     // that its segments need, by name
	Current      bool                   `json:"current,omitempty"`   // with it the follower has everything
	InStep       bool                   `json:"in_step,omitempty"`   // and the leader shows nothing newer without waiting for it
	Outrun       bool                   `json:"outrun,omitempty"`    // the leader itself lacks what viewers have seen
	Joining      bool                   `json:"joining,omitempty"`   // a rendition still waits to join after a split
	Bridge       *Bridge                `json:"bridge,omitempty"`    // what the follower may publish until then
	Skips        bool                   `json:"skips,omitempty"`     // some of the past is left out
	HandOver     bool                   `json:"hand_over,omitempty"` // it leads from then on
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
	Name     string          `json:"name"`
	State    *RenditionState `json:"state,omitempty"`  // nil: unchanged
	Rewind   *uint64         `json:"rewind,omitempty"` // the follower first drops its segments from this number on
	Join     bool            `json:"join,omitempty"`   // the follower keeps what it published in a split, and joins with gaps
	Segments []Segment       `json:"segments,omitempty"`
	Open     *Segment        `json:"open,omitempty"` // the segment after them, as far as its parts go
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
	Next      uint64       `json:"next,omitempty"` // the number of its next segment; 0: the follower has not caught up
	Format    media.Format `json:"format"`
	Language  string       `json:"language,omitempty"`
	NewWindow bool         `json:"new_window,omitempty"`
}

// A Segment is a published segment or gap.
type Segment struct {
	Number   uint64                `json:"number"`
	Timeline uint64                `json:"timeline"`
	Epoch    string                `json:"epoch"`
	Ext      string                `json:"ext"`
	Date     time.Time             `json:"date"`
	Duration time.Duration         `json:"duration,omitempty"`
	Age      time.Duration         `json:"age,omitempty"` // since it was published
	Start    time.Duration         `json:"start,omitempty"`
	Timed    bool                  `json:"timed,omitempty"`
	Init     string                `json:"init,omitempty"`
	KeyFrame cmaf.KeyFrame         `json:"key_frame,omitzero"`
	Parts    Parts                 `json:"parts,omitempty"`
	Tags     *playlist.SegmentTags `json:"tags,omitempty"`
	Gap      bool                  `json:"gap,omitempty"`
	Size     int64                 `json:"size,omitempty"`
	Offset   int64                 `json:"offset,omitempty"` // the follower has the bytes before it, from the open segment

	// Media has a reference, which [Update.Close] gives up. It holds the segment's bytes from the first at the
	// leader, and from Offset at the follower.
	Media *spool.Buffer `json:"-"`
	// Load reads the media from the leader's disk, if memory lacks them. It returns nil where the disk does too.
	Load func() *spool.Buffer `json:"-"`
}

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
		if all[r.Name] = slices.Clone(r.Segments); r.Open != nil && r.Open.Offset == 0 {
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
			if s.Media = s.Load(); s.Media == nil {
				s.Gap, s.Size = true, 0
			}
		}
		if n := s.Size - s.Offset; n > 0 {
			body, size = append(body, io.LimitReader(web.NewReader(ctx, s.Media, s.Offset), n)), size+n
		}
	}
	head := bytes.NewBuffer(make([]byte, 4, 2<<10))
	if err := json.NewEncoder(head).Encode(u); err != nil {
		return nil, 0, err
	}
	binary.BigEndian.PutUint32(head.Bytes(), uint32(head.Len()-4))
	body[0] = head
	return filler{io.MultiReader(body...)}, size + int64(head.Len()), nil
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
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, 0, err
	}
	n := int64(binary.BigEndian.Uint32(length[:]))
	if n > maxHead {
		return nil, 0, fmt.Errorf("its description has %d bytes, at most %d are read", n, maxHead)
	}
	head := bytes.NewBuffer(make([]byte, 0, min(n, 64<<10)+bytes.MinRead))
	if _, err := io.CopyN(head, r, n); err != nil {
		return nil, 0, err
	}
	u = &Update{}
	if err := json.Unmarshal(head.Bytes(), u); err != nil {
		return nil, 0, err
	}
	if err := u.check(); err != nil {
		return nil, 0, err
	}
	size = 4 + n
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
	if len(u.Renditions) > uploads.MaxRenditions {
		return fmt.Errorf("it has %d renditions", len(u.Renditions))
	}
	for i := range u.Renditions {
		r := &u.Renditions[i]
		if !paths.ValidRendition(r.Name) || len(r.Segments) > MaxSegments || r.Open != nil && (r.Open.Gap || len(r.Open.Parts) == 0) ||
			r.State == nil && (len(r.Segments) > 0 || r.Rewind != nil) {
			return fmt.Errorf("rendition %d is invalid", i)
		}
	}
	for s := range u.segments() {
		if !s.valid() || s.Init != "" && s.Offset == 0 && len(u.Inits[s.Init]) == 0 {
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
