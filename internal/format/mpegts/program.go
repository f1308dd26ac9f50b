package mpegts

import (
	"context"
	"errors"

	"github.com/asticode/go-astits"

	"weir/internal/format/cmaf"
)

// track is an elementary stream while it is being found out about.
type track struct {
	pid         uint16
	coding      Coding
	track       cmaf.Track
	encrypted   bool // by SAMPLE-AES; set only for AAC
	described   bool
	independent bool   // the first unit is a key frame
	lacks       bool   // it would be, with parameter sets
	sets        []byte // those that were found, as a byte stream
	cut         bool   // the segment begins in the middle of a unit
	units       int    // that have been looked at
	buf         []byte // of the unit being collected
	random      bool   // random access is flagged on it
}

// maxTables bounds the packets that table sections are read from: astits copies what it has
// of a section again with each packet.
const maxTables = 64

// programMap finds the program map with astits, which sees no other packets: with media, it
// would copy each access unit once for every packet of it.
func programMap(head stretch) ([]*track, error) {
	maps := map[uint16]bool{}
	passed := 0
	dmx := astits.NewDemuxer(context.Background(), &reader{head},
		astits.DemuxerOptPacketSize(packetSize),
		astits.DemuxerOptPacketSkipper(func(k *astits.Packet) bool {
			if k.Header.PID != 0 && !maps[k.Header.PID] || passed == maxTables {
				return true
			}
			passed++
			return false
		}))
	for failed := 0; failed < maxTables; {
		d, err := dmx.NextData()
		switch {
		case errors.Is(err, astits.ErrNoMorePackets):
			return nil, errors.New("no program map")
		case err != nil:
			failed++
		case d == nil:
		case d.PAT != nil:
			for _, program := range d.PAT.Programs {
				if program.ProgramNumber != 0 && len(maps) < maxTables { // 0 is the network's
					maps[program.ProgramMapID] = true
				}
			}
		case d.PMT != nil:
			return tracksOf(d.PMT), nil
		}
	}
	return nil, errors.New("no readable program map")
}

func tracksOf(pmt *astits.PMTData) []*track {
	var tracks []*track
	for _, es := range pmt.ElementaryStreams {
		t := &track{pid: es.ElementaryPID, track: cmaf.Track{ID: uint32(es.ElementaryPID), Timescale: 90000}}
		t.coding, t.track.Kind, t.track.Codec = streamOf(es)
		t.encrypted = es.StreamType == encryptedADTS
		if t.coding == Other || len(tracks) == maxTracks {
			continue
		}
		t.track.Language = describeStream(es).Language
		tracks = append(tracks, t)
	}
	return tracks
}

// Stream types of SAMPLE-AES (MPEG-2 Stream Encryption Format for HTTP Live Streaming, 3.0). What
// describes a track is in the clear (2.0): parameter sets, the first 32 bytes of slices and the
// headers of audio frames.
const (
	encryptedH264 astits.StreamType = 0xdb
	encryptedADTS astits.StreamType = 0xcf
	encryptedAC3  astits.StreamType = 0xc1
	encryptedEAC3 astits.StreamType = 0xc2
)

// streamOf tells the coding by stream_type (ISO 13818-1 table 2-34) or, for private data, by
// its descriptors. The codec string is what is known without looking at the media.
func streamOf(es *astits.PMTElementaryStream) (Coding, string, string) {
	switch es.StreamType {
	case astits.StreamTypeH264Video, encryptedH264:
		return H264, cmaf.Video, "avc1"
	case astits.StreamTypeH265Video:
		return HEVC, cmaf.Video, "hvc1"
	case astits.StreamTypeMPEG1Video, astits.StreamTypeMPEG2Video:
		return MPEG2, cmaf.Video, "mp4v.61"
	case astits.StreamTypeADTS, encryptedADTS:
		return ADTS, cmaf.Audio, "mp4a.40.2"
	case astits.StreamTypeAACLATMAudio:
		return LATM, cmaf.Audio, "mp4a.40.2"
	case astits.StreamTypeMPEG1Audio, astits.StreamTypeMPEG2Audio:
		return MPEGAudio, cmaf.Audio, "mp4a.40.34"
	case astits.StreamTypeAC3Audio, encryptedAC3:
		return AC3, cmaf.Audio, "ac-3"
	case astits.StreamTypeEAC3Audio, encryptedEAC3:
		return EAC3, cmaf.Audio, "ec-3"
	case astits.StreamTypePrivateData:
		for _, d := range es.ElementaryStreamDescriptors {
			switch {
			case d.AC3 != nil:
				return AC3, cmaf.Audio, "ac-3"
			case d.EnhancedAC3 != nil:
				return EAC3, cmaf.Audio, "ec-3"
			case d.Registration == nil:
			case d.Registration.FormatIdentifier == 0x4f707573: // "Opus"
				return Opus, cmaf.Audio, "Opus"
			case d.Registration.FormatIdentifier == 0x41432d33: // "AC-3"
				return AC3, cmaf.Audio, "ac-3"
			case d.Registration.FormatIdentifier == 0x45414333: // "EAC3"
				return EAC3, cmaf.Audio, "ec-3"
			case d.Registration.FormatIdentifier == 0x48455643: // "HEVC"
				return HEVC, cmaf.Video, "hvc1"
			}
		}
	}
	return Other, "", ""
}
