// Package matroska writes a file of Matroska (RFC 9559) in pieces whose sizes are fixed beforehand.
//
// It promises that the head needs only those sizes, and has an index of all pieces. So the file has a length, and players
// can seek in it, before any of its media are read.
package matroska

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"weir/internal/format/cmaf"
)

// The IDs of elements (section 5).
const (
	idEBML, idDocType, idDocTypeVersion, idDocTypeReadVersion                            = 0x1a45dfa3, 0x4282, 0x4287, 0x4285
	idSegment, idVoid                                                                    = 0x18538067, 0xec
	idInfo, idTimestampScale, idDuration, idMuxingApp, idWritingApp                      = 0x1549a966, 0x2ad7b1, 0x4489, 0x4d80, 0x5741
	idTracks, idTrackEntry, idTrackNumber, idTrackUID, idTrackType                       = 0x1654ae6b, 0xae, 0xd7, 0x73c5, 0x83
	idFlagDefault, idFlagForced, idFlagLacing, idName, idLanguage                        = 0x88, 0x55aa, 0x9c, 0x536e, 0x22b59c
	idCodecID, idCodecPrivate                                                            = 0x86, 0x63a2
	idVideo, idPixelWidth, idPixelHeight, idDisplayWidth, idDisplayHeight                = 0xe0, 0xb0, 0xba, 0x54b0, 0x54ba
	idAudio, idSamplingFrequency, idChannels                                             = 0xe1, 0xb5, 0x9f
	idCues, idCuePoint, idCueTime, idCueTrackPositions, idCueTrack, idCueClusterPosition = 0x1c53bb6b, 0xbb, 0xb3, 0xb7, 0xf7, 0xf1
	idCluster, idTimestamp, idSimpleBlock, idBlockGroup, idBlock, idBlockDuration        = 0x1f43b675, 0xe7, 0xa3, 0xa0, 0xa1, 0x9b
)

// What a piece needs beside the bytes of its blocks.
const (
	BlockBytes   = 9 // of video or audio
	ClusterBytes = 48
	// ClusterTime is for how long one cluster serves at least. The times of its blocks have 16 bits.
	ClusterTime = 30 * time.Second
)

const maxTracks = 126 // whose numbers take one byte

// A Track is video or audio from MP4, or else subtitles in the form of SubRip.
type Track struct {
	cmaf.Single     // its Language is that of the file
	Name            string
	Default, Forced bool
}

// A Piece is a part of the file at which players can start.
type Piece struct {
	Start time.Duration
	Size  int64
}

// Head returns what precedes the pieces. It returns an error for tracks that Matroska would not play as MP4 does.
func Head(tracks []Track, pieces []Piece, duration time.Duration) ([]byte, error) {
	if len(tracks) > maxTracks {
		return nil, fmt.Errorf("it has more than %d tracks", maxTracks)
	}
	var entries []byte
	for i := range tracks {
		entry, err := tracks[i].entry(uint64(i + 1))
		if err != nil {
			return nil, err
		}
		entries = append(entries, entry...)
	}
	head := slices.Concat(
		element(idInfo, number(idTimestampScale, uint64(time.Millisecond)), float(idDuration, float64(duration.Milliseconds())),
			element(idMuxingApp, []byte("weir")), element(idWritingApp, []byte("weir"))),
		element(idTracks, entries))
	lead := 1 + max(0, slices.IndexFunc(tracks, func(t Track) bool { return t.Kind == cmaf.Video }))
	index, _ := cues(pieces, lead, 0) // its size does not depend on the positions
	index, end := cues(pieces, lead, int64(len(head)+len(index)))
	return slices.Concat(
		element(idEBML, element(idDocType, []byte("matroska")), number(idDocTypeVersion, 2), number(idDocTypeReadVersion, 2)),
		appendHeader(nil, idSegment, end), head, index), nil
}

// cues returns the index of pieces that start at a position in the segment, and the position after them.
func cues(pieces []Piece, track int, at int64) (index []byte, end int64) {
	for _, p := range pieces {
		position := element(idCueClusterPosition, binary.BigEndian.AppendUint64(nil, uint64(at)))
		index = append(index, element(idCuePoint, number(idCueTime, uint64(p.Start.Milliseconds())),
			element(idCueTrackPositions, number(idCueTrack, uint64(track)), position))...)
		at += p.Size
	}
	return element(idCues, index), at
}

func (t *Track) entry(n uint64) ([]byte, error) {
	codec, private := t.codec()
	if codec == "" || t.Turned {
		return nil, fmt.Errorf("weir writes no %.40s in Matroska, nor video that is turned or in Dolby Vision", t.Codec)
	}
	kind, details := uint64(0x11), []byte(nil)
	switch t.Kind {
	case cmaf.Video:
		shown := math.Round(float64(t.Width) * cmp.Or(t.Shape, 1))
		kind, details = 1, element(idVideo, number(idPixelWidth, uint64(t.Width)), number(idPixelHeight, uint64(t.Height)),
			number(idDisplayWidth, uint64(shown)), number(idDisplayHeight, uint64(t.Height)))
	case cmaf.Audio:
		kind, details = 2, element(idAudio, float(idSamplingFrequency, float64(t.SampleRate)), number(idChannels, uint64(t.Channels)))
	}
	if len(private) > 0 {
		details = append(details, element(idCodecPrivate, private)...)
	}
	if t.Name != "" {
		details = append(details, element(idName, []byte(t.Name))...)
	}
	return element(idTrackEntry, number(idTrackNumber, n), number(idTrackUID, n), number(idTrackType, kind),
		flag(idFlagDefault, t.Default), flag(idFlagForced, t.Forced), flag(idFlagLacing, false),
		element(idLanguage, []byte(cmp.Or(t.Language, "und"))), element(idCodecID, []byte(codec)), details), nil
}

// codec returns the CodecID and the CodecPrivate of a track; no ID: it has none here.
func (t *Track) codec() (id string, private []byte) {
	if t.Kind == cmaf.Text && t.Codec == "" {
		return "S_TEXT/UTF8", nil
	}
	// Config has the name of the sample entry, and then those of its boxes, each with its content.
	if len(t.Config) <= 8 || t.Kind == cmaf.Video && slices.ContainsFunc([]string{"dvcC", "dvvC", "dvwC"}, func(box string) bool { return bytes.Contains(t.Config, []byte(box)) }) {
		return "", nil
	}
	switch box, content := string(t.Config[4:8]), t.Config[8:]; {
	case box == "avcC":
		return "V_MPEG4/ISO/AVC", content
	case box == "hvcC":
		return "V_MPEGH/ISO/HEVC", content
	case box == "av1C":
		return "V_AV1", content
	case box == "dac3":
		return "A_AC3", nil
	case box == "dec3":
		return "A_EAC3", nil
	case strings.HasPrefix(t.Codec, "mp4a.40."):
		return "A_AAC", content[1:]
	}
	return "", nil
}

// A Block is a frame, or a cue of subtitles.
type Block struct {
	Track    int           // index in those of the head
	Time     time.Duration // of its presentation
	Duration time.Duration // only of a cue
	Key      bool
	Data     []byte
}

// ErrNoRoom says that blocks are too large for their piece.
var ErrNoRoom = errors.New("its frames are too many for their place in Matroska")

// Clusters returns a piece with blocks in their order. Its last cluster is padded.
func Clusters(p Piece, blocks []Block) ([]byte, error) {
	const sizeBytes = 8
	out := make([]byte, 0, p.Size)
	var content int // the offset of that of the open cluster
	var base int64  // its time
	open := func(at int64) {
		out = appendID(out, idCluster)
		out = append(out, make([]byte, sizeBytes)...)
		content, base = len(out), max(0, at)
		out = append(out, number(idTimestamp, uint64(base))...)
	}
	finish := func() { binary.BigEndian.PutUint64(out[content-sizeBytes:], 1<<56|uint64(len(out)-content)) }
	open(p.Start.Milliseconds())
	for i := range blocks {
		b := &blocks[i]
		at := max(0, b.Time.Round(time.Millisecond).Milliseconds())
		if int64(int16(at-base)) != at-base {
			finish()
			open(at)
		}
		out = b.append(out, int16(at-base))
		if int64(len(out)) > p.Size {
			return nil, ErrNoRoom
		}
	}
	padding := p.Size - int64(len(out)) - 1 - sizeBytes
	if padding < 0 {
		return nil, ErrNoRoom
	}
	out = binary.BigEndian.AppendUint64(append(out, idVoid), 1<<56|uint64(padding))[:p.Size]
	finish()
	return out, nil
}

// append appends the block (section 10), so long after the start of its cluster.
func (b *Block) append(out []byte, after int16) []byte {
	head := []byte{0x80 | byte(b.Track+1), byte(after >> 8), byte(after), 0}
	if b.Duration > 0 {
		return append(out, element(idBlockGroup, element(idBlock, head, b.Data), number(idBlockDuration, uint64(b.Duration.Milliseconds())))...)
	}
	if b.Key {
		head[3] = 0x80
	}
	out = appendHeader(out, idSimpleBlock, int64(len(head)+len(b.Data)))
	return append(append(out, head...), b.Data...)
}

func element(id uint32, content ...[]byte) []byte {
	all := slices.Concat(content...)
	return append(appendHeader(nil, id, int64(len(all))), all...)
}

// appendHeader appends an ID, and a size in as few bytes as it takes (RFC 8794 section 4).
func appendHeader(out []byte, id uint32, size int64) []byte {
	n := 1
	for size >= 1<<(7*n)-1 { // all bits set would say that it is unknown
		n++
	}
	var field [8]byte
	binary.BigEndian.PutUint64(field[:], 1<<(7*n)|uint64(size))
	return append(appendID(out, id), field[8-n:]...)
}

func appendID(out []byte, id uint32) []byte { return append(out, shortest(uint64(id))...) }

func shortest(n uint64) []byte {
	p := binary.BigEndian.AppendUint64(nil, n)
	for len(p) > 1 && p[0] == 0 {
		p = p[1:]
	}
	return p
}

func number(id uint32, n uint64) []byte { return element(id, shortest(n)) }

func float(id uint32, f float64) []byte {
	return element(id, binary.BigEndian.AppendUint64(nil, math.Float64bits(f)))
}

func flag(id uint32, set bool) []byte {
	if set {
		return number(id, 1)
	}
	return number(id, 0)
}
