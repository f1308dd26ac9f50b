package encrypt

import (
	"context"

	"weir/internal/media"
)

// A Sealer is the source of a protected title, for an output that makes files of its own from the clear media.
type Sealer interface {
	// Clear returns the whole title in the clear. It is not for viewers.
	Clear() media.Source
	// Seal returns the function that encrypts a file which is made from a segment of Clear, and takes over its bytes.
	// It refuses a name without the mark of the key that the segment is listed with, and every scheme but AES-128.
	Seal(ctx context.Context, track, name string, from *media.Segment) (func([]byte) []byte, error)
}

// Clear implements [Sealer].
func (s *source) Clear() media.Source { return s.whole }

// Seal implements [Sealer].
func (s *source) Seal(ctx context.Context, track, name string, from *media.Segment) (_ func([]byte) []byte, err error) {
	_, scheme, id := media.CutMark(name)
	if scheme != media.AES128 || s.scheme != media.AES128 {
		return nil, s.refuse(name)
	}
	kind := media.SD // as a gap is listed that nothing describes
	if !from.Gap || from.Init != nil {
		if _, kind, err = s.inspect(ctx, track, from); err != nil {
			return nil, err
		}
	}
	if kind == "" {
		return nil, s.refuse(name)
	}
	key, err := s.keyFor(ctx, from, name, kind, id)
	if err != nil {
		return nil, err
	}
	return func(p []byte) []byte {
		p = encryptWhole(p, key)
		s.metrics.bytes.Add(float64(len(p)))
		return p
	}, nil
}
