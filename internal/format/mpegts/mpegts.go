// Package mpegts reads MPEG transport streams. It says what a segment holds: its tracks with codec strings, its times,
// and whether a decoder can start with it. A [Demuxer] reads a programme of an endless stream, and measures its health.
//
// It promises that bytes from anywhere never panic, that [Inspect] reads no more than the first and the last mebibyte,
// and that a Demuxer continues after any damage.
package mpegts

import (
	"errors"
	"fmt"
	"time"

	"weir/internal/format/cmaf"
)

// Bounds of what is read of a segment.
const (
	maxRead   = (1 << 20) / packetSize * packetSize // bytes at each end
	maxUnit   = 256 << 10                           // bytes of an access unit that are looked at
	maxTracks = 32
	maxSets   = 4 << 10 // bytes of parameter sets that are reported
)

// Info is what a transport stream segment says.
type Info struct {
	// Tracks are the video and audio tracks in the order of the program map; of several
	// programs, those of the first. Where no packet describes a track it is Guessed, and its
	// codec string bare (avc1).
	Tracks []cmaf.Track
	// FirstPTS and LastPTS are the lowest and highest presentation times of the first
	// video track, or of the first audio track where there is no video. A clock that
	// wraps (every 26.5 hours) within the segment leaves LastPTS above FirstPTS. The
	// last frame ends one frame after LastPTS.
	FirstPTS, LastPTS time.Duration
	// StartsIndependent says that the first frame is a key frame with its parameter
	// sets, or that there is no video.
	StartsIndependent bool
	// LacksSets says that the first frame is a random access point without parameter sets.
	// Open-GOP and intra-refresh encoders may send the sets once, at the start of the stream:
	// a decoder that begins with a later segment shows nothing. An [Inserter] adds them.
	LacksSets bool
	// Sets are the parameter sets of the first video track, with start codes (ITU-T H.264
	// annex B). They are a copy, and nil if there are none or more than 4 KiB.
	Sets []byte

	audio []audioTrack // for a Scanner
}

// Inspect reads a segment. What is no transport stream, has no program map or no media in
// its first mebibyte is an error.
func Inspect(p []byte) (*Info, error) {
	return InspectPieces(int64(len(p)), func(off int64) []byte { return p[off:] })
}

// InspectPieces is Inspect of a segment of size bytes that lies in several pieces of memory: at
// returns the bytes from an offset on, as many as lie together.
func InspectPieces(size int64, at func(off int64) []byte) (info *Info, err error) {
	defer func() {
		if r := recover(); r != nil {
			info, err = nil, fmt.Errorf("transport stream: the parser panicked: %v", r)
		}
	}()
	switch {
	case size < packetSize:
		return nil, fmt.Errorf("transport stream: %d bytes are less than a packet", size)
	case at(0)[0] != syncByte || size > packetSize && at(packetSize)[0] != syncByte:
		return nil, errors.New("transport stream: no packets of 188 bytes")
	}
	head := stretch{at, 0, min(size, maxRead)}
	tracks, err := programMap(head)
	if err != nil {
		return nil, fmt.Errorf("transport stream: %w", err)
	}
	collect(head, tracks)
	lead := leader(tracks)
	if lead == nil {
		return nil, errors.New("transport stream: no video and no audio")
	}
	span := clock{pid: lead.pid}
	span.scan(head)
	if tail := size / packetSize * packetSize; tail > head.to {
		span.scan(stretch{at, max(head.to, tail-maxRead), tail})
	}
	if !span.known {
		return nil, errors.New("transport stream: no presentation times")
	}
	info = &Info{StartsIndependent: lead.track.Kind != cmaf.Video || lead.independent, LacksSets: lead.lacks, Sets: lead.sets}
	info.FirstPTS, info.LastPTS = span.span()
	for _, t := range tracks {
		if t.track.Kind == cmaf.Video {
			t.track.FrameRate = span.frameRate(t.track.FrameRate, t.pid)
		}
		if t.track.Kind == cmaf.Audio {
			info.audio = append(info.audio, audioTrack{pid: t.pid, measured: t.coding == ADTS && !t.encrypted})
		}
		t.track.Guessed = !t.described
		info.Tracks = append(info.Tracks, t.track)
	}
	return info, nil
}

// leader is the track whose times count.
func leader(tracks []*track) *track {
	for _, t := range tracks {
		if t.track.Kind == cmaf.Video {
			return t
		}
	}
	if len(tracks) > 0 {
		return tracks[0]
	}
	return nil
}
