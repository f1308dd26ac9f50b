package publish

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts"
)

const (
	// trackWait is how long, in media time, the muxer waits for the tracks that the encoder announced. A track that
	// starts later costs a discontinuity, and players that have loaded the channel before do not learn of it.
	trackWait = 2 * time.Second
	maxTracks = 32
)

// A muxer remuxes the messages of an RTMP publisher to MPEG-TS, without buffering frames. The stream starts at the
// first key frame after the sequence headers of all announced tracks, which encoders send before any media. A
// track that starts later, or changes its codec, joins at the next key frame with a new PMT.
type muxer struct {
	out      bytes.Buffer    // unread MPEG-TS
	counters map[uint16]byte // the next continuity_counter of each PID

	announced struct{ known, video, audio bool } // by metadata
	stereo    bool                               // FFmpeg says so only in its metadata, and marks all frames of G.711 as mono
	tracks    map[trackID]*track
	ts        *mpegts.Writer // nil: the stream has not started
	stale     bool           // ts lacks a track
	clock     clock
	first     time.Duration // time of the first frame
	waiting   bool          // first is set
}

// A trackID is the number of a track among those of its kind: 0 but for those of enhanced RTMP.
type trackID struct {
	audio  bool
	number uint8
}

func newMuxer() *muxer {
	return &muxer{counters: map[uint16]byte{}, tracks: map[trackID]*track{}}
}

// add takes a message.
func (m *muxer) add(msg message.Message) error {
	switch msg := msg.(type) {
	case *message.DataAMF0:
		m.metadata(msg.Payload)
		return nil
	case *message.VideoExMultitrack:
		return m.addTo(trackID{false, msg.TrackID}, msg.Wrapped)
	case *message.AudioExMultitrack:
		return m.addTo(trackID{true, msg.TrackID}, msg.Wrapped)
	case *message.Audio:
		msg.IsStereo = msg.IsStereo || m.stereo
		return m.addTo(trackID{audio: true}, msg)
	case *message.AudioExSequenceStart, *message.AudioExCodedFrames:
		return m.addTo(trackID{audio: true}, msg)
	}
	return m.addTo(trackID{}, msg)
}

// addTo takes a header or a frame of a track.
func (m *muxer) addTo(id trackID, msg message.Message) error {
	header, err := headerOf(msg)
	if err != nil {
		return err
	}
	if header != nil {
		if err := m.header(id, header); err != nil {
			return err
		}
	}
	f, ok := frameOf(msg)
	t := m.tracks[id]
	if !ok || t == nil {
		return nil
	}
	f.at = m.clock.since(f.at)
	if m.stale && m.mayBegin(id, t, f) {
		if err := m.begin(); err != nil {
			return err
		}
	}
	if !t.written {
		return nil
	}
	from := m.out.Len()
	err = t.write(m.ts, f)
	m.amend(m.out.Bytes()[from:])
	return err
}

// amend continues the continuity counters of packets, which each new writer would start from 0, and completes the PMT.
func (m *muxer) amend(packets []byte) {
	for p := range slices.Chunk(packets, 188) {
		if len(p) == 188 && p[3]&0x10 != 0 { // it has a payload: ISO/IEC 13818-1, 2.4.3.3
			pid := uint16(p[1]&0x1f)<<8 | uint16(p[2])
			p[3] = p[3]&0xf0 | m.counters[pid]&0xf
			m.counters[pid]++
			if pid == pmtPID {
				registerPCM(p)
			}
		}
	}
}

// header handles the sequence header of a track.
func (m *muxer) header(id trackID, h *track) error {
	switch t := m.tracks[id]; {
	case t == nil && len(m.tracks) >= maxTracks:
		return fmt.Errorf("the encoder sends more than %d tracks", maxTracks)
	case t == nil || !t.update(h):
		m.tracks[id], m.stale = h, true
	}
	return nil
}

// metadata records which tracks onMetaData announces.
func (m *muxer) metadata(words amf0.Data) {
	for _, word := range words {
		object, ok := word.(amf0.Object)
		if array, isArray := word.(amf0.ECMAArray); isArray {
			object, ok = amf0.Object(array), true
		}
		if !ok || m.ts != nil {
			continue
		}
		has := func(key string) bool {
			v, ok := object.Get(key)
			return ok && v != nil && v != "" && v != float64(0)
		}
		m.announced.known = true
		m.announced.video = has("videocodecid")
		m.announced.audio = has("audiocodecid")
		encoder, _ := object.GetString("encoder")
		stereo, _ := object.Get("stereo")
		m.stereo = stereo == true && strings.HasPrefix(encoder, "Lavf")
		codec, _ := object.GetFloat64("audiocodecid")
		// MP3 and G.711 have no header of their own.
		if t, _ := headerOf(&message.Audio{Codec: uint8(codec)}); t != nil && codec < 16 && m.tracks[trackID{audio: true}] == nil {
			_ = m.header(trackID{audio: true}, t)
		}
	}
}

// mayBegin reports whether a new PMT may precede a frame.
func (m *muxer) mayBegin(id trackID, t *track, f frame) bool {
	if !m.waiting {
		m.waiting, m.first = true, f.at
	}
	video, audio := false, false
	for other := range m.tracks {
		video = video || !other.audio
		audio = audio || other.audio
	}
	if f.at-m.first < trackWait {
		if a := m.announced; (a.video || !a.known) && !video || (a.audio || !a.known) && !audio {
			return false
		}
	}
	// The first track that is written has the clock of the stream (PCR), and tables before its key frames.
	if video {
		return !id.audio && t.isKey(f)
	}
	return true
}

// begin makes a stream of the tracks that there are.
func (m *muxer) begin() error {
	ids := slices.SortedFunc(maps.Keys(m.tracks), func(a, b trackID) int {
		if a.audio != b.audio {
			if b.audio {
				return -1
			}
			return 1
		}
		return cmp.Compare(a.number, b.number)
	})
	ts := &mpegts.Writer{W: &m.out}
	for _, id := range ids {
		t := m.tracks[id]
		t.written, t.ts = true, mpegts.Track{Codec: t.ts.Codec} // without the state of the former writer
		ts.Tracks = append(ts.Tracks, &t.ts)
	}
	if err := ts.Initialize(); err != nil {
		return fmt.Errorf("make MPEG-TS of the publisher's tracks: %w", err)
	}
	m.ts, m.stale = ts, false
	return nil
}

// A clock unwraps RTMP timestamps. They wrap at 32 bits (49.7 days), and those of FFmpeg at 31 bits.
type clock struct {
	last  time.Duration
	begun bool
}

// since returns the unwrapped timestamp that is closest to the previous one.
func (c *clock) since(at time.Duration) time.Duration {
	if c.begun {
		ahead := int32(uint32(at.Milliseconds())-uint32(c.last.Milliseconds())) << 1 >> 1
		at = c.last + time.Duration(ahead)*time.Millisecond
	}
	c.last, c.begun = at, true
	return at
}
