package encoder

import (
	"io"
	"time"

	"weir/encoder/internal/subtitle"
	"weir/encoder/internal/teletext"
	"weir/internal/format/mpegts"
)

// A relay is the [mpegts.Sink] that keeps a reading's DVB and teletext subtitles for viewers of MPEG-TS.
type relay struct {
	to       *subtitle.Relay                             // nil: they are not wanted
	time     func(timestamp int64) (time.Duration, bool) // converts the source's; false: not yet
	streams  map[uint16]bool                             // by PID
	teletext map[uint16]*teletext.Decoder                // which know the lines of subtitles
}

// newRelay returns one whose subtitles the feed's new followers get.
func newRelay(f *feed, timeOf func(timestamp int64) (time.Duration, bool)) *relay {
	x := &relay{time: timeOf}
	if !f.noRelay {
		x.to = new(subtitle.Relay)
		f.offerRelay(x.to)
	}
	return x
}

// Streams implements [mpegts.Sink].
func (x *relay) Streams(list []mpegts.Stream) {
	if x.to == nil {
		return
	}
	x.to.SetStreams(list)
	x.streams, x.teletext = map[uint16]bool{}, map[uint16]*teletext.Decoder{}
	for _, s := range mpegts.SubtitlesOf(list) {
		x.streams[s.PID] = true
		if s.Coding == mpegts.Teletext {
			x.teletext[s.PID] = teletext.NewDecoder(s.Pages)
		}
	}
}

// Unit implements [mpegts.Sink].
func (x *relay) Unit(u *mpegts.Unit) {
	if !x.streams[u.PID] {
		return
	}
	at, ok := x.time(shownAt(u))
	if !ok {
		return
	}
	if decoder := x.teletext[u.PID]; decoder != nil {
		decoder.Decode(at, u.Data)
		x.to.Add(u.PID, at, decoder.Subtitles())
	} else if !u.Cut {
		x.to.Add(u.PID, at, u.Data)
	}
}

// readFile reads the subtitles that FFmpeg copies from a file, whose timestamps are media times.
func (x *relay) readFile(pipe io.Reader) {
	var clock int64
	x.time = func(timestamp int64) (time.Duration, bool) {
		clock += mpegts.Since(timestamp, clock)
		return ticks(clock), true
	}
	d := mpegts.NewDemuxer(unclocked{x}, mpegts.DemuxerOptions{})
	for buf := make([]byte, 16<<10); ; {
		n, err := pipe.Read(buf)
		d.Write(buf[:n], time.Time{})
		if err != nil { // FFmpeg's end says why
			return
		}
	}
}

// unclocked passes units on without the programme's clock, which means nothing in a stream of subtitles alone.
type unclocked struct{ mpegts.Sink }

// Unit implements [mpegts.Sink].
func (x unclocked) Unit(u *mpegts.Unit) {
	u.PCR = -1
	x.Sink.Unit(u)
}
