// Package checkpoint encodes what an origin of a fleet leaves for the next origin of a channel.
//
// A checkpoint is JSON in gzip, whose checksum shows damage. Releases read each other's: a later one may add fields, and
// raises the version only if earlier ones must not use the rest.
package checkpoint

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/preamble"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/storage/recording"
	"weir/playlist"
)

const (
	version = 1
	// MaxBytes bounds an encoded checkpoint. Usual ones have one or two thousand bytes.
	MaxBytes = 8 << 10
	maxText  = 1 << 20
	// maxNumber bounds media sequence numbers and timelines: JavaScript counts exactly up to 2^53.
	maxNumber = 1 << 50
)

// A Checkpoint is the state of a channel at one time.
type Checkpoint struct {
	Version int             `json:"version"`
	Floor   recording.Floor `json:"floor"`
	Stores  []string        `json:"stores,omitempty"` // that may have claimed its archive

	// As in [recording.ChannelState].
	Target           int           `json:"target,omitempty"`
	Part             time.Duration `json:"part,omitempty"`
	TargetChosen     time.Time     `json:"target_chosen,omitzero"`
	TargetConfigured int           `json:"target_configured,omitempty"`

	// What the operator has set.
	Ended   bool                 `json:"ended,omitempty"`
	StateAt time.Time            `json:"state_at,omitzero"`
	Pinned  string               `json:"pinned,omitempty"`
	Ranges  []playlist.DateRange `json:"ranges,omitempty"`

	Preambles preamble.Channel `json:"preambles,omitempty"`

	// What its renditions list, by name, and their init segments.
	Windows map[string]Window `json:"windows,omitempty"`
	Inits   map[string][]byte `json:"inits,omitempty"`
}

// compressors are reused, since each takes a megabyte.
var compressors = sync.Pool{New: func() any {
	z, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return z
}}

// Encode returns at most [MaxBytes]. To fit, it leaves out the windows, the oldest date ranges, and then the preambles.
func (x Checkpoint) Encode() []byte {
	x.Version = version
	z := compressors.Get().(*gzip.Writer)
	defer compressors.Put(z)
	for {
		text, err := json.Marshal(x)
		var b bytes.Buffer
		z.Reset(&b)
		_, _ = z.Write(text) // a buffer takes everything
		_ = z.Close()
		switch {
		case err == nil && b.Len() <= MaxBytes && len(text) <= maxText:
			return b.Bytes()
		case len(x.Windows) > 0:
			x.Windows, x.Inits = nil, nil
		case len(x.Ranges) > 0:
			x.Ranges = x.Ranges[(len(x.Ranges)+1)/2:]
		case len(x.Preambles) > 0:
			x.Preambles = nil
		default:
			return nil
		}
	}
}

// A Memo saves encoding a channel's checkpoint again while that stays the same, as it does until the first segment.
type Memo struct{ last atomic.Pointer[encoded] }

type encoded struct {
	of   Checkpoint
	data []byte
}

// Encode is [Checkpoint.Encode]. Neither what x refers to nor the result may be changed afterwards.
func (m *Memo) Encode(x Checkpoint) []byte {
	if len(x.Windows) > 0 { // it is large, and the next one differs
		m.last.Store(nil)
		return x.Encode()
	}
	next := &encoded{of: x}
	if last := m.last.Load(); last != nil && reflect.DeepEqual(&last.of, &next.of) {
		return last.data
	}
	next.data = x.Encode()
	m.last.Store(next)
	return next.data
}

// Decode reads a checkpoint. It returns nil without an error for no bytes.
func Decode(p []byte) (*Checkpoint, error) {
	if len(p) == 0 {
		return nil, nil
	}
	z, err := gzip.NewReader(bytes.NewReader(p))
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(z, maxText))
	if err != nil {
		return nil, err
	}
	var x Checkpoint
	switch err := json.Unmarshal(text, &x); {
	case x.Version > version:
		return nil, fmt.Errorf("it has version %d, and this release reads version %d", x.Version, version)
	case err != nil:
		return nil, err
	case !x.valid():
		return nil, errors.New("it has values that no origin writes")
	}
	return &x, nil
}

func (x *Checkpoint) valid() bool {
	f := &x.Floor
	return x.Version == version && f.Until > 0 && f.Until < maxNumber && f.Timeline < maxNumber && !f.At.IsZero() && f.Wait == 0 && f.Pace >= time.Millisecond &&
		x.Target >= 0 && x.Target <= sequence.MaxRaised && (x.Part == 0 || x.Part >= live.MinPartTarget && x.Part <= live.MaxPartTarget) &&
		len(x.Preambles) <= preamble.MaxEncoders
}
