package assets

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// What the libraries of two origins ask each other, by GET:
//
//	/asset/{name}/{id}                            a manifest
//	/asset/{name}/{id}/{rendition}/list/{number}  the next segments from that number on; none at the end
//	/asset/{name}/{id}/{rendition}/media/{number} the bytes of a segment; 204 if they are damaged on disk
//	/asset/{name}/{id}/{rendition}/init/{name}    the bytes of an init segment
//
// A programme that is not there any more is 410. Everything but media has its checksum in the header.

const (
	checksumField = "Weir-Checksum" // CRC-32C, hexadecimal
	maxMessage    = 2 * maxDescription
	maxSegment    = 4 << 30 // bytes
	maxBytes      = 1 << 50 // of a programme
	maxDuration   = 10 * 365 * 24 * time.Hour
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(p []byte) string { return strconv.FormatUint(uint64(crc32.Checksum(p, castagnoli)), 16) }

// A ref names one asset of all that have had a name.
type ref struct{ Name, ID string }

func (d *description) ref() ref { return ref{d.Info.Asset, d.ID} }

// A manifest begins the copy of a programme.
type manifest struct {
	description       // without files
	Segments    int64 `json:"segments"` // of all renditions
	Bytes       int64 `json:"bytes"`    // of their media
}

// check returns an error unless m describes the programme that was requested, and an origin can have made it.
func (m *manifest) check(of ref) error {
	switch info := &m.Info; {
	case m.ref() != of:
		return errors.New("it is of another asset")
	case !paths.ValidChannel(info.Channel) || !validEpoch(m.Epoch):
		return fmt.Errorf("channel %s, epoch %s", response.Quote(info.Channel), response.Quote(m.Epoch))
	case m.Target <= 0 || m.Target > 24*60*60 || info.Duration < 0 || info.Duration > maxDuration:
		return fmt.Errorf("duration %v, target duration %d", info.Duration, m.Target)
	case m.Segments < 0 || m.Segments > seglog.MaxEntries || m.Bytes < 0 || m.Bytes > maxBytes:
		return fmt.Errorf("%d segments of %d bytes", m.Segments, m.Bytes)
	case len(m.Renditions) == 0 || len(m.Renditions) > maxRenditions || len(info.Renditions) != len(m.Renditions):
		return fmt.Errorf("%d renditions with %d names", len(m.Renditions), len(info.Renditions))
	case len(m.Multivariant.IFrames) > 0,
		slices.ContainsFunc(m.Multivariant.Variants, func(v playlist.Variant) bool { return !m.has(v.URI) }),
		slices.ContainsFunc(m.Multivariant.Renditions, func(v playlist.Rendition) bool { return v.URI != "" && !m.has(v.URI) }):
		return errors.New("its multivariant playlist names a playlist that it does not have")
	}
	for i, r := range m.Renditions {
		if !paths.ValidRendition(r.Name) || slices.Index(m.Info.Renditions, r.Name) != i || r.First > r.Last || r.Last >= 1<<63 {
			return fmt.Errorf("rendition %s from %d to %d", response.Quote(r.Name), r.First, r.Last)
		}
	}
	return nil
}

// A listedSegment is all of a segment but its bytes.
type listedSegment struct {
	Number   uint64                `json:"number"`
	Timeline uint64                `json:"timeline"`
	Epoch    string                `json:"epoch"`
	Ext      string                `json:"ext"`
	Date     int64                 `json:"date"` // Unix nanoseconds
	Slew     time.Duration         `json:"slew,omitempty"`
	Duration time.Duration         `json:"duration"`
	Init     string                `json:"init,omitempty"`
	Tags     *playlist.SegmentTags `json:"tags,omitempty"`
	Gap      bool                  `json:"gap,omitempty"`
	Size     int64                 `json:"size,omitempty"`
	Sum      uint32                `json:"sum,omitempty"` // CRC-32C, as it was recorded
}

func listed(s *dvr.Stored) listedSegment {
	x := listedSegment{
		Number: s.Number, Timeline: s.Timeline, Epoch: s.Epoch, Ext: s.Ext, Date: s.Date.UnixNano(), Slew: s.Slew, Duration: s.Duration,
		Tags: s.Tags, Gap: s.Gap, Size: s.Body.Size, Sum: s.Body.Sum,
	}
	if s.Init != nil {
		x.Init = s.Init.Name
	}
	return x
}

// check returns an error unless a playlist can list the segment, and its number is between from and to.
func (s *listedSegment) check(from, to uint64) error {
	switch {
	case s.Number < from || s.Number > to:
		return fmt.Errorf("segment %d is not between %d and %d", s.Number, from, to)
	case !validEpoch(s.Epoch) || s.Ext != "" && (s.Ext[0] != '.' || !plain(s.Ext[1:])):
		return fmt.Errorf("a segment is named %s", response.Quote(dvr.SegmentName(s.Epoch, s.Number, s.Ext)))
	case s.Init != "" && (!strings.HasPrefix(s.Init, media.InitPrefix) || !plain(s.Init)):
		return fmt.Errorf("an init segment is named %s", response.Quote(s.Init))
	case s.Duration < 0 || s.Duration > maxDuration || s.Size < 0 || s.Size > maxSegment:
		return fmt.Errorf("segment %d lasts %v and has %d bytes", s.Number, s.Duration, s.Size)
	}
	return nil
}

// plain reports whether s can be a part of a URI as it is.
func plain(s string) bool { return paths.ValidRendition(s) }

func validEpoch(s string) bool { return plain(s) && !strings.Contains(s, "-") }
