package transmux_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"testing"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/internal/transmux"
	"weir/internal/format/audio"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
	"weir/internal/format/mpegts/damagetest"
)

// inSync is how far apart audio and video may be.
const inSync = 40 * time.Millisecond

// A reference is some clips of one length, and where in them each frame is.
type reference struct {
	clips  []damagetest.Clip
	frames map[uint32]time.Duration // by fingerprint; negative: several frames have it
}

var clapperClips sync.Map // by Clapper

func newReference(t *testing.T, clappers ...damagetest.Clapper) *reference {
	t.Helper()
	r := &reference{frames: map[uint32]time.Duration{}}
	for _, c := range clappers {
		if _, ok := clapperClips.Load(c); !ok {
			clapperClips.Store(c, c.Clip(t))
		}
		clip, _ := clapperClips.Load(c)
		r.add(clip.(damagetest.Clip))
	}
	return r
}

func (r *reference) add(c damagetest.Clip) {
	r.clips = append(r.clips, c)
	d := mpegts.NewDemuxer(&indexer{reference: r}, mpegts.DemuxerOptions{})
	for _, datagram := range damagetest.Play(c.Data) {
		d.Write(datagram, time.Time{})
	}
	d.Flush()
}

func (r *reference) loop() damagetest.Feed { return damagetest.Loop(r.clips...) }

// fingerprint identifies a frame. The start of video differs between MPEG-TS and MP4.
func fingerprint(frame []byte, video bool) uint32 {
	if video {
		frame = frame[max(0, len(frame)-8):]
	}
	return crc32.ChecksumIEEE(frame)
}

// An indexer adds the frames of a clip to a reference.
type indexer struct {
	*reference
	video    uint16
	splitter audio.Splitter
}

func (x *indexer) Streams(list []mpegts.Stream) {
	if list[0].Coding.IsVideo() {
		x.video = list[0].PID
	}
}

func (x *indexer) Unit(u *mpegts.Unit) {
	at := time.Duration(mpegts.Since(u.PTS, 0))*time.Second/90000 + time.Second // audio may start before the clock
	note := func(frame []byte) {
		key := fingerprint(frame, u.PID == x.video)
		if before, seen := x.frames[key]; !seen {
			x.frames[key] = at
		} else if before != at {
			x.frames[key] = -1
		}
	}
	if u.PID == x.video {
		note(u.Data)
		return
	}
	_ = x.splitter.Write(u.Data, func(p audio.Piece) {
		note(p.Data)
		at += time.Duration(p.Samples) * time.Second / time.Duration(p.Config.Entry.Timescale)
	})
}

// A viewer plays a Muxer's chunks as a browser does: video by its timestamps, and audio frames back to back. It fails
// the test when the Muxer breaks a promise, and measures the lip sync of each audio frame that it recognises.
type viewer struct {
	t tester
	*reference
	header *fragment.Header
	ends   []int64 // of each track's last chunk in this header, in its timescale; 0: there was none
	newest time.Duration
	shown  []shownFrame // the last of the video

	headers         int
	played, heard   time.Duration // of the first track; of the audio that it recognised
	filled, dropped time.Duration
	events          []transmux.Event // all about changes and drift, and the first with each other text
	said            map[string]bool

	late, worst time.Duration // how much later than the video the audio is: now, and at most
	apart       time.Duration // for how long it was not in sync
	spell       time.Duration // likewise, since it last was
	longest     time.Duration // of those spells
	worstAt     time.Duration // in the feed

	now     time.Duration // in the feed
	keep    time.Duration // from this time on it makes files
	files   [][]byte      // MP4, one for each header
	settled time.Duration // lip sync counts from this time on
}

// A tester is a test, or one case of a property.
type tester interface {
	Helper()
	Log(...any)
	Errorf(string, ...any)
	Fatalf(string, ...any)
}

type shownFrame struct{ at, offset time.Duration }

func (r *reference) viewer(t tester) *viewer {
	return &viewer{t: t, reference: r, keep: 1 << 62, said: map[string]bool{}}
}

// watch passes a feed through a Demuxer and a Muxer.
func (v *viewer) watch(f damagetest.Feed) *viewer {
	m := transmux.New(transmux.Options{Chunk: time.Second, RealTime: true, Copied: func() bool { return true }, Write: v.write, Report: v.report})
	d, began := mpegts.NewDemuxer(m, mpegts.DemuxerOptions{Broadcast: true}), time.Unix(1e9, 0)
	f(func(at time.Duration, datagram []byte) bool {
		v.now = at
		d.Write(datagram, began.Add(at))
		return true
	})
	if m.Err() != nil {
		v.t.Errorf("the Muxer gave up: %v", m.Err())
	}
	v.t.Log(v)
	return v
}

func (v *viewer) String() string {
	return fmt.Sprintf("%v played with %d headers, %v of silence, %v dropped; audio is %v late, at worst %v at %v; out of sync for %v, at most %v in a row; %d reports of drift",
		v.played.Round(time.Second), v.headers, v.filled.Round(time.Millisecond), v.dropped.Round(time.Millisecond), v.late.Round(time.Millisecond), v.worst.Round(time.Millisecond),
		v.worstAt.Round(time.Second), v.apart.Round(time.Millisecond), v.longest.Round(time.Millisecond), v.count(transmux.Drifted))
}

func (v *viewer) report(e transmux.Event) {
	if e.Kind == transmux.Filled {
		v.filled += e.Amount
	} else if e.Kind == transmux.Dropped {
		v.dropped += e.Amount
	}
	if e.Amount == 0 || !v.said[e.Text] {
		v.said[e.Text] = true
		e.Text = fmt.Sprint(v.now.Round(time.Millisecond), ": ", e.Text)
		v.events = append(v.events, e)
	}
}

func (v *viewer) count(kind transmux.EventKind) (n int) {
	for _, e := range v.events {
		if e.Kind == kind {
			n++
		}
	}
	return n
}

func (v *viewer) write(h *fragment.Header, c fragment.Chunk) {
	track := &h.Tracks[c.Track]
	start, frames := readFragment(c.Bytes)
	at := func(n int64) time.Duration { return time.Duration(float64(n) * 1e9 / float64(track.Timescale)) }
	if h != v.header {
		if c.Track != 0 || !c.Key || c.Start < v.newest-inSync {
			v.t.Fatalf("at %v a header starts with track %d at %v, after %v; key frame: %v", v.now, c.Track, c.Start, v.newest, c.Key)
		}
		v.header, v.ends, v.shown = h, make([]int64, len(h.Tracks)), nil
		v.headers++
		if v.headers != 1+v.count(transmux.Changed) {
			v.t.Fatalf("at %v there are %d headers, and these reports: %v", v.now, v.headers, v.events)
		}
		if v.files != nil {
			v.files = append(v.files, slices.Clone(h.Init))
		}
	}
	if end := v.ends[c.Track]; end != 0 && start != end || (at(start)-c.Start).Abs() > time.Microsecond || len(frames) != c.Samples {
		v.t.Fatalf("at %v track %d continues at %v after %v, and its chunk says %v", v.now, c.Track, at(start), at(end), c.Start)
	}
	if c.Track == 0 {
		v.newest, v.played = c.End(), v.played+c.Duration
		v.shown = slices.Delete(v.shown, 0, max(0, len(v.shown)-1))
	} else if (c.End() - v.newest).Abs() > 100*time.Millisecond {
		v.t.Fatalf("at %v track %d ends at %v, and the first at %v", v.now, c.Track, c.End(), v.newest)
	}
	for _, f := range frames {
		place, known := v.frames[fingerprint(f.data, track.Kind == cmaf.Video)]
		switch {
		case f.duration <= 0, track.Kind == cmaf.Audio && !slices.Contains([]int64{1024, 1152, 1536}, f.duration):
			v.t.Fatalf("at %v a frame of track %d lasts %d", v.now, c.Track, f.duration)
		case !known || place < 0:
		case track.Kind == cmaf.Video:
			v.shown = append(v.shown, shownFrame{at(start), at(start+f.delay) - place})
		default:
			v.heard += at(f.duration)
			v.hear(at(start), at(start)-place, at(f.duration))
		}
		start += f.duration
	}
	v.ends[c.Track] = start
	if v.files == nil && v.now >= v.keep && c.Track == 0 && c.Key {
		v.files = [][]byte{slices.Clone(h.Init)}
	}
	if n := len(v.files); n > 0 {
		v.files[n-1] = append(v.files[n-1], c.Bytes...)
	}
}

// hear compares an audio frame with the video that is shown meanwhile.
func (v *viewer) hear(at, offset, length time.Duration) {
	for len(v.shown) > 1 && v.shown[1].at <= at {
		v.shown = v.shown[1:]
	}
	if len(v.shown) == 0 || (at-v.shown[0].at).Abs() > 100*time.Millisecond || v.now < v.settled { // the video stalls
		return
	}
	v.late = offset - v.shown[0].offset
	v.late -= v.late.Round(v.clips[0].Length)
	if v.late.Abs() > v.worst.Abs() {
		v.worst, v.worstAt = v.late, v.now
	}
	if v.late.Abs() <= inSync {
		v.spell = 0
		return
	}
	v.apart, v.spell = v.apart+length, v.spell+length
	v.longest = max(v.longest, v.spell)
}

// decodes has FFmpeg decode the viewer's files, which must have so many claps, all in sync.
func (v *viewer) decodes(least int) {
	v.t.Helper()
	var claps []damagetest.Clap
	for _, file := range v.files {
		claps = append(claps, damagetest.Claps(v.t.(*testing.T), file, file)...)
	}
	apart := slices.DeleteFunc(slices.Clone(claps), func(c damagetest.Clap) bool { return c.Late.Abs() <= inSync })
	if len(claps) < least || len(apart) > 0 {
		v.t.Errorf("FFmpeg finds %d claps, want %d or more; these are out of sync: %v", len(claps), least, apart)
	}
}

type mp4Frame struct {
	duration, delay int64
	data            []byte
}

// readFragment reads a moof with one run, and its mdat (ISO 14496-12 8.8).
func readFragment(p []byte) (start int64, frames []mp4Frame) {
	var rest []byte
	var flags uint32
	field := func(flag uint32, otherwise int64) int64 {
		if flags&flag == 0 {
			return otherwise
		}
		rest = rest[4:]
		return int64(int32(binary.BigEndian.Uint32(p[len(p)-len(rest)-4:])))
	}
	open := func(box string) {
		rest = p[bytes.Index(p, []byte(box))+4:]
		flags, rest = binary.BigEndian.Uint32(rest), rest[4:]
	}
	open("tfdt")
	start = int64(binary.BigEndian.Uint64(rest))
	open("tfhd")
	rest = rest[4:]
	_, duration, size := field(2, 0), field(8, 0), field(0x10, 0)
	open("trun")
	frames, rest = make([]mp4Frame, binary.BigEndian.Uint32(rest)), rest[4:]
	media, _ := p[field(1, 0):], field(4, 0)
	for i := range frames {
		lasts, n, _, delay := field(0x100, duration), field(0x200, size), field(0x400, 0), field(0x800, 0)
		frames[i], media = mp4Frame{lasts, delay, media[:n]}, media[n:]
	}
	return start, frames
}
