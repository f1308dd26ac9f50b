package subscriber

import (
	"bytes"
	"context"
	"encoding/binary"
	"net/http"
	"strconv"
	"time"

	"weir/internal/transport/web"
)

// An origin that was restored, or has been off, lacks changes that edges have. Each subscriber and package has the stamp
// of its last change, so an edge notices that in a Reset. It keeps what it has, and offers it to the origin.

// MaxOffer is how many bytes of frames one offer may have. The listeners for viewers take no larger body.
const MaxOffer = 64 << 10

// A Stamp names the last change of a subscriber or a package.
type Stamp struct {
	Writer  uint32 // stands for the process that made it
	Version int64  // about its time, in Unix milliseconds
	Edits   string // when single fields were changed; only origins read it
}

const (
	writerBytes = 4
	maxEdits    = 128 // bytes
	maxVersion  = 1 << 60
)

// Append appends the stamp as [ParseStamp] reads it.
func (s Stamp) Append(dst []byte) []byte {
	if s.Version == 0 {
		return dst
	}
	dst = binary.BigEndian.AppendUint32(dst, s.Writer)
	dst = binary.AppendUvarint(dst, uint64(s.Version))
	return append(dst, s.Edits...)
}

// ParseStamp returns the zero Stamp for what is malformed.
func ParseStamp(text []byte) Stamp {
	s, rest := cutStamp(text)
	if s.Version == 0 || len(rest) > maxEdits {
		return Stamp{}
	}
	s.Edits = string(rest)
	return s
}

func cutStamp(text []byte) (s Stamp, rest []byte) {
	if len(text) <= writerBytes {
		return s, nil
	}
	version, size := binary.Uvarint(text[writerBytes:])
	if size <= 0 || version > maxVersion {
		return s, nil
	}
	return Stamp{Writer: binary.BigEndian.Uint32(text), Version: int64(version)}, text[writerBytes+size:]
}

// A Horizon has the highest version of each writer that an origin has seen.
type Horizon map[uint32]int64

const (
	// disorder is by how much the versions of one writer may be out of order, since they follow several clocks.
	disorder = time.Minute
	// maxHorizon keeps a Reset within a frame. Edges offer more than they need to of the writers that are left out.
	maxHorizon = 100_000
)

// Covers reports whether the origin has seen later changes of the same writer, and so most likely this one.
func (h Horizon) Covers(s Stamp) bool {
	return s.Version != 0 && s.Version+disorder.Milliseconds() < h[s.Writer]
}

func (h Horizon) append(dst []byte) []byte {
	if h == nil {
		return dst
	}
	dst = append(dst, 1) // an empty horizon is one too
	room := maxHorizon
	for writer, version := range h {
		if room == 0 {
			break
		}
		room--
		dst = Stamp{Writer: writer, Version: version}.Append(dst)
	}
	return dst
}

func parseHorizon(text []byte) Horizon {
	if len(text) == 0 {
		return nil
	}
	h := Horizon{}
	for s, rest := cutStamp(text[1:]); s.Version != 0; s, rest = cutStamp(rest) {
		h[s.Writer] = s.Version
	}
	return h
}

// Offer sends an origin the frames of what it may lack. It passes to apply what holds for each of them from now on, and
// then a Commit without a cursor.
func Offer(ctx context.Context, origin web.Handler, keys *Keys, frames []byte, apply func(*Change) error) error {
	header := web.NewHeader(CredentialField, keys.Credential(), "Content-Type", FeedType, "Content-Length", strconv.Itoa(len(frames)))
	return receive(ctx, origin, &web.Request{Method: http.MethodPost, Path: FeedPath, Header: header, Body: bytes.NewReader(frames)}, apply)
}
