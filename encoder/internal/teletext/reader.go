package teletext

import (
	"io"
	"slices"
	"time"

	"weir/internal/format/mpegts"
)

// A Reader reads a transport stream that has one stream of teletext, as FFmpeg copies it from a file. It is for one
// goroutine.
type Reader struct {
	from    io.Reader
	demuxer *mpegts.Demuxer
	sink    sink
	buf     [16 * 188]byte
}

type sink struct {
	pid      uint16
	decoder  *Decoder // nil: no stream is known yet
	clock    int64    // unwrapped PTS of the newest unit
	captions []Caption
}

// NewReader returns a Reader that has read nothing.
func NewReader(from io.Reader) *Reader {
	r := &Reader{from: from}
	r.demuxer = mpegts.NewDemuxer(&r.sink, mpegts.DemuxerOptions{})
	return r
}

// Pages returns the pages with subtitles. It waits for the first packets.
func (r *Reader) Pages() ([]mpegts.Page, error) {
	for r.sink.decoder == nil {
		if err := r.read(); err != nil {
			return nil, err
		}
	}
	return r.sink.decoder.Pages(), nil
}

// Next returns the next caption; [io.EOF] at the end.
func (r *Reader) Next() (Caption, error) {
	for len(r.sink.captions) == 0 {
		if err := r.read(); err != nil {
			return Caption{}, err
		}
	}
	c := r.sink.captions[0]
	r.sink.captions = r.sink.captions[1:]
	return c, nil
}

func (r *Reader) read() error {
	n, err := io.ReadAtLeast(r.from, r.buf[:], 1)
	r.demuxer.Write(r.buf[:n], time.Time{})
	return err
}

// Streams implements [mpegts.Sink].
func (s *sink) Streams(list []mpegts.Stream) {
	if i := slices.IndexFunc(list, func(x mpegts.Stream) bool { return x.Coding == mpegts.Teletext }); i >= 0 && s.decoder == nil {
		s.pid, s.decoder = list[i].PID, NewDecoder(list[i].Pages)
	}
}

// Unit implements [mpegts.Sink].
func (s *sink) Unit(u *mpegts.Unit) {
	if s.decoder != nil && u.PID == s.pid && u.Timed {
		s.clock += mpegts.Since(u.PTS, s.clock)
		s.captions = append(s.captions, s.decoder.Decode(time.Duration(s.clock)*100000/9, u.Data)...)
	}
}
