package hlsfolder

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"weir/internal/format/audio"
	"weir/internal/format/bom"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

const maxPackedAudio = 32 << 20

var errEmpty = errors.New("it is empty")

// A content is what the media of one segment say.
type content struct {
	tracks []cmaf.Track
	timed  bool
	start  time.Duration // of the video, or else of the first track
	// The segment lasts at least as long as its shortest track, and at most as long as its longest. 0: not known.
	shortest, longest time.Duration
	streams           map[uint16]*stream // of a transport stream
}

// addTrack takes in a track that lasts between least and most.
func (c *content) addTrack(start, least, most time.Duration, leads bool) {
	if !c.timed || least < c.shortest {
		c.shortest = least
	}
	if !c.timed || leads {
		c.start = start
	}
	c.timed, c.longest = true, max(c.longest, most)
}

// since returns how long after another segment this one begins.
func (c *content) since(before *content) time.Duration {
	d := c.start - before.start
	if wrap := ticks(1<<33, clockRate); (d + wrap).Abs() < d.Abs() { // the clock of a transport stream has 33 bits
		return d + wrap
	}
	return d
}

func ticks(n int64, rate uint32) time.Duration {
	return time.Duration(float64(n) / float64(rate) * float64(time.Second))
}

// A kind is a format of segments.
type kind uint8

const (
	unknown kind = iota
	transport
	fragments
	packedAudio
	subtitles
	image
)

// kindOf tells the format by the first bytes: packagers name files as they like.
func kindOf(p []byte) kind {
	begins := func(s string) bool { return bytes.HasPrefix(p, []byte(s)) }
	switch {
	case begins("\x47"):
		return transport
	case begins("WEBVTT") || begins(bom.Mark+"WEBVTT"):
		return subtitles
	case begins("\xff\xd8\xff") || begins("\x89PNG") || begins("RIFF"):
		return image
	case len(p) >= 8 && slices.Contains([]string{"ftyp", "styp", "sidx", "moof", "moov", "emsg", "prft", "free", "skip", "uuid"}, string(p[4:8])):
		return fragments
	case begins("ID3") || begins("\x0b\x77") || len(p) > 1 && p[0] == 0xff && p[1]&0xe0 == 0xe0:
		return packedAudio
	}
	return unknown
}

// inspect reads a segment to its end. It returns nil for a format without times. buf is scratch space.
func inspect(r io.Reader, init *cmaf.Init, wantTracks bool, buf []byte) (*content, error) {
	in := bufio.NewReaderSize(r, 16)
	head, err := in.Peek(16)
	if err != nil && err != io.EOF {
		return nil, err
	}
	switch kindOf(head) {
	case transport:
		return inspectTransport(in, wantTracks, buf)
	case fragments:
		return inspectFragments(in, init, buf)
	case packedAudio:
		return inspectAudio(in)
	case subtitles, image:
		return nil, nil
	}
	return nil, errors.New("it is neither MPEG-TS, fragmented MP4, packed audio nor WebVTT")
}

func inspectFragments(r io.Reader, init *cmaf.Init, buf []byte) (*content, error) {
	scanner, sums := cmaf.NewScanner(init), map[uint32]cmaf.Timing{}
	for {
		n, readErr := r.Read(buf)
		chunks, err := scanner.Write(buf[:n])
		if err != nil {
			return nil, fmt.Errorf("it is damaged: %w", err)
		}
		for _, chunk := range chunks {
			for _, t := range chunk.Tracks {
				if before, ok := sums[t.TrackID]; ok {
					t.BaseTime, t.Duration = before.BaseTime, t.BaseTime+t.Duration-before.BaseTime
				}
				sums[t.TrackID] = t
			}
		}
		if readErr == io.EOF {
			break
		}
		if readErr != nil {
			return nil, readErr
		}
	}
	init = scanner.Init()
	switch {
	case !scanner.Boundary() || len(sums) == 0:
		return nil, errors.New("it is truncated: it ends within a box of MP4, or has no fragment")
	case init == nil:
		return nil, errors.New("it is fragmented MP4, and the playlist has no EXT-X-MAP")
	}
	is := &content{tracks: init.Tracks}
	for _, id := range slices.Sorted(maps.Keys(sums)) {
		track := init.Track(id)
		if track == nil {
			return nil, fmt.Errorf("it has track %d, which its initialization section lacks", id)
		}
		if (track.Kind == cmaf.Video || track.Kind == cmaf.Audio) && track.Timescale > 0 {
			d := ticks(int64(sums[id].Duration), track.Timescale)
			is.addTrack(ticks(int64(sums[id].BaseTime), track.Timescale), d, d, track.Kind == cmaf.Video)
		}
	}
	return is, nil
}

func inspectAudio(r io.Reader) (*content, error) {
	p, err := io.ReadAll(io.LimitReader(r, maxPackedAudio))
	if err != nil {
		return nil, err
	}
	s, err := audio.Inspect(int64(len(p)), func(off int64) []byte { return p[off:] })
	if err != nil {
		return nil, fmt.Errorf("it is damaged: %w", err)
	}
	return &content{tracks: []cmaf.Track{s.Track}, timed: s.Timed, start: s.Start, shortest: s.Duration, longest: s.Duration}, nil
}

const (
	packetBytes = 188
	clockRate   = 90_000
	tracksBytes = 1 << 20 // of a transport stream, in which its tracks are looked for
)

// A stream is the packets of one audio or video track of a transport stream.
type stream struct {
	video               bool
	origin              int64 // the first presentation time
	low, high, step     int64 // the lowest and the highest since origin, and the largest rise of high
	firstCount, counter byte  // continuity counters of the first and the last packet with a payload
	left                int   // bytes that the last unit still lacks, if it has said its length
}

func inspectTransport(r io.Reader, wantTracks bool, buf []byte) (*content, error) {
	is, buf := &content{streams: map[uint16]*stream{}}, buf[:len(buf)-len(buf)%packetBytes]
	var head []byte
	for at, more := 0, true; more; {
		n, err := io.ReadFull(r, buf)
		more = err == nil
		if !more && err != io.EOF && err != io.ErrUnexpectedEOF {
			return nil, err
		}
		if wantTracks && len(head) < tracksBytes {
			head = append(head, buf[:n]...)
		}
		for p := range slices.Chunk(buf[:n], packetBytes) {
			switch {
			case p[0] != 0x47:
				return nil, fmt.Errorf("it is damaged: no packet of MPEG-TS begins at byte %d", at)
			case len(p) < packetBytes:
				return nil, errors.New("it is truncated: it ends within a packet of MPEG-TS")
			}
			is.addPacket(p)
			at += packetBytes
		}
	}
	for _, pid := range slices.Sorted(maps.Keys(is.streams)) {
		s := is.streams[pid]
		if s.left > 0 && s.video { // some packagers cut within a unit of audio
			return nil, errors.New("it is truncated: it ends within a frame")
		}
		// The last unit lasts as long as another; if it is the only one, it may have a second of audio.
		most := s.high - s.low + s.step
		if s.step == 0 {
			most = clockRate
		}
		is.addTrack(ticks(s.origin+s.low, clockRate), ticks(s.high-s.low, clockRate), ticks(most, clockRate), s.video)
	}
	if !is.timed {
		return nil, errors.New("it has neither video nor audio")
	}
	if wantTracks {
		if info, err := mpegts.Inspect(head); err == nil { // else the tracks of a later segment count
			is.tracks = info.Tracks
		}
	}
	return is, nil
}

// addPacket reads the header of a packet, and of a unit that begins in it (ISO 13818-1 2.4.3.2, 2.4.3.6).
func (c *content) addPacket(p []byte) {
	pid, counter, payload := uint16(p[1]&0x1f)<<8|uint16(p[2]), p[3]&0x0f, p[4:]
	if p[3]&0x10 == 0 {
		return
	}
	if p[3]&0x20 != 0 {
		payload = payload[min(len(payload), 1+int(p[4])):]
	}
	s := c.streams[pid]
	if u := payload; p[1]&0x40 != 0 && len(u) >= 14 && string(u[:3]) == "\x00\x00\x01" && (u[3] >= 0xc0 && u[3] <= 0xef || u[3] == 0xbd || u[3] == 0xfd) && u[7]&0x80 != 0 {
		pts := int64(u[9]&0x0e)<<29 | int64(u[10])<<22 | int64(u[11]&0xfe)<<14 | int64(u[12])<<7 | int64(u[13])>>1
		if s == nil {
			s = &stream{video: u[3]&0xf0 == 0xe0, origin: pts, firstCount: counter}
			c.streams[pid] = s
		}
		since := (pts - s.origin) << 31 >> 31 // of 33 bits, with a sign
		s.low, s.high, s.step = min(s.low, since), max(s.high, since), max(s.step, since-s.high)
		s.left = int(u[4])<<8 | int(u[5])
		if s.left > 0 {
			s.left += 6
		}
	}
	if s != nil {
		s.counter, s.left = counter, max(0, s.left-len(payload))
	}
}

// continues reports whether no packet is missing between a transport stream and the one before, by their counters.
func (c *content) continues(before *content) bool {
	if before == nil || len(before.streams) == 0 {
		return false
	}
	for pid, s := range before.streams {
		if next := c.streams[pid]; next == nil || next.firstCount != (s.counter+1)&0x0f {
			return false
		}
	}
	return true
}
